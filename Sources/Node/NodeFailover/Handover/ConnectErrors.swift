import MySQLClient

/// The `max_connect_errors` that Kingbus sets when it registers a server, so that health checks cannot get an application's host blocked.
///
/// MySQL counts each TCP health check through a proxy as a connection error of that host, and by default blocks the host after 100 in a
/// row. A replica without readers gets no successful login that resets the count, and it may be the next primary.
package enum ConnectErrors {
    static let setting = TunedVariable(name: "max_connect_errors", value: "\(UInt64.max)")

    /// For a host that is blocked already.
    package static let remedy: Remedy = Remedy([setting.statement, "TRUNCATE performance_schema.host_cache"])

    /// Without name lookups, MySQL blocks no host.
    static func isWanted(at facts: ObservedServer) -> Bool {
        facts.persisted != nil && facts["skip_name_resolve"] == "OFF" && facts[setting.name].map { $0 != setting.value } == true
    }
}
