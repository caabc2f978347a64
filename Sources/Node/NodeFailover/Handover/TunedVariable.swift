import LogFormat
import MySQLClient
import MySQLWire

/// A MySQL variable that Kingbus persists once, when it registers a server, and that `leave` reverts. An operator may change it afterwards.
package struct TunedVariable: Hashable, Sendable {
    static let all = [ApplierWorkers.setting, ConnectErrors.setting]

    package let name: String
    let value: String

    var statement: String { "SET PERSIST \(name) = \(value)" }

    /// The statements that restore the value from the server's `own` settings before Kingbus; none if Kingbus has not set the variable, or
    /// an operator has persisted another value since.
    func statements(revertingTo own: FormerSettings?, at facts: ObservedServer) -> [String] {
        guard let former = own?.variables[name], facts.persisted?[name] == value else { return [] }
        let saving = Handback.statements(saving: name, as: former.persisted, at: facts)
        return (facts[name] == value ? ["SET GLOBAL \(name) = \(former.value)"] : []) + saving
    }
}

/// The `replica_parallel_workers` that Kingbus sets when it registers a server, so that the server replicates faster. Each worker spends
/// much of its time waiting for fsyncs, so MySQL's default of four leaves the processors idle.
enum ApplierWorkers {
    static let setting = TunedVariable(name: variable, value: "16")
    private static let variable = "replica_parallel_workers"
    private static let mysqlDefault = "4"
    private static let orderVariable = "replica_preserve_commit_order"

    /// Whether the server has MySQL's default, which nobody has configured, and more workers cannot change the order of its commits.
    static func areWanted(at inventory: ServerInventory) -> Bool {
        let facts = inventory.facts
        guard facts[variable] == mysqlDefault, facts[orderVariable] == "ON", let persisted = facts.persisted else { return false }
        return [variable, ReplicationWords.oldName(of: variable)].allSatisfy { persisted[$0] == nil && !inventory.options.contains($0) }
    }

    /// Reads the variables that this needs. The regular polls leave them out.
    static func variables(at connection: MySQLConnection) throws(ClientError) -> [String: String] {
        let rows = try connection.query("SHOW GLOBAL VARIABLES WHERE Variable_name IN ('\(variable)', '\(orderVariable)')")
        return rows.rows.indices.reduce(into: [:]) { $0[rows.text(row: $1, column: 0) ?? ""] = rows.text(row: $1, column: 1) }
    }
}

/// The `max_connect_errors` that Kingbus sets when it registers a server, so that health checks cannot get an application's host blocked.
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
