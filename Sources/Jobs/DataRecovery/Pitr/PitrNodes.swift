import BinlogInput
import BinlogReader
import ClusterAPI
import Common
import Job
import LogFormat
import MySQLClient
import MySQLWire

/// The MySQL ports from which a restored server may read. The command logs in there first, as the server will.
struct PitrNodes {
    /// What a node has, as it reports it to replicas. This includes the archive.
    struct Log {
        var executed: GTIDSet
        var purged: GTIDSet
        /// The upstream's `lower_case_table_names`; 0 if it is not known.
        var lowerCaseTableNames: Int = 0
        /// The upstream's `system_time_zone`, such as `CET`; nil if it is not known.
        var systemTimeZone: String?
        /// The upstream's `binlog_format`; nil if it is not known.
        var binlogFormat: String?
        /// The upstream's release, as the node advertises it; nil if it is not known.
        var release: ServerVersion?
        /// The upstream's `collation_server`; nil if it is not known.
        var serverCollation: String?
    }

    let ports: [HostPort]
    /// The `server_uuid` of all nodes.
    let clusterUUID: String?
    /// Nil if the cluster has none.
    let clusterName: String?
    let user: String
    let password: String
    /// For the connections of this machine.
    let tls: LinkTLS

    /// The transactions of the first node that answers.
    func log() throws(ToolError) -> Log { try first(of: ports, log(at:)) }

    /// The first node that has the log up to the recovery point, and was seen to end a dump there.
    ///
    /// - Parameter failed: the node that is tried last.
    func node(for plan: PitrPlan, after failed: HostPort? = nil) throws(ToolError) -> HostPort {
        let index = failed.flatMap(ports.firstIndex).map { $0 + 1 } ?? 0
        return try first(of: Array(ports[index...] + ports[..<index])) { node throws(ToolError) in
            try check(node, for: plan)
            return node
        }
    }

    /// Reads the log at a node.
    func scan(at node: HostPort) throws(ToolError) -> LogScan {
        LogScan(node: try url(node, before: nil), password: secret)
    }

    /// The first transaction after a position in the nodes' files; nil if the position is at the end of the log.
    ///
    /// - Throws: also if the position is not between two transactions.
    func transaction(after position: BinlogPosition) throws(ToolError) -> GTID? {
        try first(of: ports) { node throws(ToolError) in
            try LogPosition.transaction(after: position, on: try session(at: node).connection)
        }
    }

    /// The primary's databases, with an empty table, and its tables in those of `databases`; nil if the node does not show them to the user.
    ///
    /// - Parameter server: the server that has `databases`.
    func primaryTables(at node: HostPort, in databases: Set<String>, of server: some NameFolding) -> Set<TableName>? {
        guard let session = try? session(at: node) else { return nil }
        func names(_ question: String) -> [String]? {
            try? session.rows(question).compactMap(\.first)
        }
        guard let all = names("SHOW DATABASES")?.filter({ !SQLText.systemDatabases.contains($0) }), !all.isEmpty else { return nil }
        var found = Set(all.map { TableName(database: $0, table: "") })
        for database in all where databases.contains(server.folded(database)) {
            guard let tables = names("SHOW TABLES FROM \(SQLText.identifier(database))") else { return nil }
            found.formUnion(tables.map { TableName(database: database, table: $0) })
        }
        return found
    }

    /// - Throws: the error of a node that has answered, if there is one.
    private func first<Value>(of nodes: [HostPort], _ ask: (HostPort) throws(ToolError) -> Value) throws(ToolError) -> Value {
        var errors: [ToolError] = []
        for node in nodes {
            do throws(ToolError) { return try ask(node) } catch { errors.append(error) }
        }
        throw errors.first { $0.code != .unreachable } ?? errors.first
            ?? ToolError(.failure, "the MySQL address of the Kingbus nodes is unknown")
    }

    private func log(at node: HostPort) throws(ToolError) -> Log {
        let session = try session(at: node)
        let answer = try session.query(
            "SELECT @@GLOBAL.server_uuid, @@GLOBAL.gtid_executed, @@GLOBAL.gtid_purged, @@GLOBAL.lower_case_table_names, @@GLOBAL.version,"
                + " @@GLOBAL.collation_server"
        )
        let format = try session.query("SHOW GLOBAL VARIABLES LIKE 'binlog_format'")
        let zone = session.connection.upstreamSystemTimeZone()
        guard answer.text(row: 0, column: 0) == clusterUUID, let executed = try? GTIDSet(parsing: answer.text(row: 0, column: 1) ?? ""),
            let purged = try? GTIDSet(parsing: answer.text(row: 0, column: 2) ?? "")
        else {
            throw ToolError(
                .failure, "a node advertises \(node), but another server responds there", hint: "set --mysql-advertise on the nodes")
        }
        return Log(
            executed: executed, purged: purged, lowerCaseTableNames: answer.text(row: 0, column: 3).flatMap { Int($0) } ?? 0,
            systemTimeZone: zone, binlogFormat: format.rows.isEmpty ? nil : format.text(row: 0, column: 1),
            release: answer.text(row: 0, column: 4).map { ServerVersion(parsing: $0) }, serverCollation: answer.text(row: 0, column: 5))
    }

    /// A node that has a user with the whole name of the bounded login accepts that login, and ignores the bound.
    private func check(_ node: HostPort, for plan: PitrPlan) throws(ToolError) {
        let executed = try log(at: node).executed
        guard plan.goal.isSubset(of: executed), plan.before.map(executed.contains) ?? true else {
            throw ToolError(.unreachable, "\(node) does not have the cluster log up to the recovery point yet")
        }
        guard let before = plan.before else { return }
        let sendsMore: Bool
        do { sendsMore = try sendsTransaction(node, after: plan.goal, before: before) } catch {
            throw (error as? ClientError).map(explained) ?? ToolError(.unreachable, "\(node): \(error)")
        }
        guard !sendsMore else {
            throw ToolError(.failure, "\(node) does not stop the binlog dump at the recovery point")
        }
    }

    /// Whether a node sends a transaction to a reader that has `gtids`.
    private func sendsTransaction(_ node: HostPort, after gtids: GTIDSet, before: GTID) throws -> Bool {
        let binlog = try ServerBinlog(
            at: url(node, before: before), password: secret, wanted: .init(excluded: gtids), follows: false, options: Self.options)
        while let file = try binlog.nextFile() {
            var reader = try EventReader(ByteInput(path: file.file, of: binlog))
            while let header = try reader.next() {
                if header.type.opensGroup { return true }
                try reader.finish(verifying: false)
            }
        }
        return false
    }

    private func session(at node: HostPort) throws(ToolError) -> MySQLSession {
        try MySQLSession(to: url(node, before: nil), password: secret, profile: .serverDefaults, options: Self.options) { error, _ in
            explained(error)
        }
    }

    private static var options: MySQLConnection.Options {
        var options = MySQLConnection.Options()
        options.connectTimeoutMilliseconds = 5000
        return options
    }

    private var secret: SecretBytes { SecretBytes(Array(password.utf8)) }

    private func url(_ node: HostPort, before: GTID?) throws(ToolError) -> MySQLURL {
        guard var url = try? MySQLURL(parsing: "mysql://\(node)") else {
            throw ToolError(.unreachable, file: "\(node)", "invalid address")
        }
        url.user = PitrPlan.login(of: user, before: before)
        return url.completed(by: tls)
    }

    private func explained(_ error: ClientError) -> ToolError {
        var result = ToolError(server: error)
        guard case .refused(.accessDenied) = error.code else { return result }
        result.hint =
            error.needsCertificate
            ? "the nodes require a client certificate; set ssl-cert and ssl-key under tls in the cluster configuration file"
            : "specify the cluster's replication user with --replica-user, and its password with --replica-password-file"
                + (clusterName.map { "; or, \(NodeBundle.passwordHint(cluster: $0))" } ?? "")
        return result
    }
}
