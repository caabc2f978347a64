import LogFormat
import MySQLClient

/// What the comparison of rows needs from failover: the logins of the registered servers, and a way to commit its findings.
extension Failover {
    /// Whether flow control has slowed the writers in the last seconds.
    package var isThrottling: Bool { flowControl.report != nil }

    /// Opens a connection to a registered server, and checks that no other server responds at its address. This blocks.
    package func connect(to server: RegisteredServer, options: MySQLConnection.Options) throws(ClientError) -> MySQLConnection {
        guard let target = environment.target(server) else {
            throw ClientError(.unsupported, at: server.address, "its password cannot be decrypted")
        }
        let connection = try MySQLConnection(to: target.url, password: target.password, options: options)
        try target.checkIdentity(of: connection)
        return connection
    }

    /// Commits a change of the settings if this node still leads in `term`, and returns whether that has succeeded. This blocks.
    /// - Parameter change: returns false if it no longer fits the settings. It is called twice, first on a trial copy.
    package func commit(term: UInt64, _ change: @escaping @Sendable (inout ClusterSettings) -> Bool) -> Bool {
        StepWriter(consensus: consensus, logger: environment.logger).commit(term: term, change)
    }
}
