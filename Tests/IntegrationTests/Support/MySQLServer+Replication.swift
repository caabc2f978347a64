extension MySQLServer {
    /// An account for replicas and for mysqlbinlog.
    struct Account: Sendable {
        var name = "repl"
        var password = "a password of the tests"
    }

    /// The GTIDs of all that was committed here, without line ends.
    func executedGTIDSet() async throws -> String {
        try await value("SELECT REPLACE(@@GLOBAL.gtid_executed, '\\n', '')")
    }

    /// The name of the binlog file that it writes, and that file's length in bytes.
    func binlogEnd() async throws -> (file: String, position: UInt64) {
        let row = try await query(release.spelling(of: "SHOW BINARY LOG STATUS")).first ?? []
        guard row.count > 1, let position = UInt64(row[1]) else { throw CommandFailed(description: "\(name) writes no binlog") }
        return (row[0], position)
    }

    /// Creates an account that may replicate. This is not in the binlog, so the first GTID belongs to the test itself.
    ///
    /// - Parameter host: from where it may log in.
    func create(_ account: Account = Account(), at host: String = "127.0.0.1") async throws {
        try await execute(
            """
            SET sql_log_bin = 0;
            CREATE USER \(account.name)@'\(host)' IDENTIFIED BY '\(account.password)';
            GRANT REPLICATION SLAVE, REPLICATION CLIENT ON *.* TO \(account.name)@'\(host)';
            """)
    }

    /// Begins to replicate by GTID from the server that listens on a port. If no server does, the replica tries again every second.
    ///
    /// - Parameters:
    ///   - settings: more options of `CHANGE REPLICATION SOURCE TO`, for example `SOURCE_HEARTBEAT_PERIOD = 1`. If an option occurs twice, the last
    ///     one counts.
    ///   - channel: the name of the replication channel, for a replica with several sources.
    ///   - starts: whether it begins at once.
    func replicate(
        fromPort source: Int, of host: String = "127.0.0.1", as account: Account = Account(), retries: Int = 86400,
        settings: [String] = [], channel: String = "", starts: Bool = true
    ) async throws {
        let all =
            [
                "SOURCE_HOST = '\(host)'", "SOURCE_PORT = \(source)", "SOURCE_USER = '\(account.name)'",
                "SOURCE_PASSWORD = '\(account.password)'", "SOURCE_AUTO_POSITION = 1", "SOURCE_CONNECT_RETRY = 1",
                "SOURCE_RETRY_COUNT = \(retries)",
            ] + (release >= .v80 ? ["GET_SOURCE_PUBLIC_KEY = 1"] : []) + settings
        let sql = """
            CHANGE REPLICATION SOURCE TO \(all.joined(separator: ", ")) FOR CHANNEL '\(channel)';
            \(starts ? "START REPLICA FOR CHANNEL '\(channel)'" : "")
            """
        try await execute(release.spelling(of: sql))
    }

    /// Begins to replicate from the first of several nodes. If the replica loses its node, and three attempts to connect again, a second apart, have
    /// failed, it changes to another node by itself. MySQL 5.7 cannot do that.
    ///
    /// All nodes have the same weight. Otherwise a replica would leave its node, even in the middle of a transaction, when a node with a higher
    /// weight is available again.
    func replicate(
        fromAnyOf sources: [(host: String, port: Int)], as account: Account = Account(), settings: [String] = [], starts: Bool = true
    ) async throws {
        guard let first = sources.first else { return }
        let list = sources.map { "DO asynchronous_connection_failover_add_source('', '\($0.host)', \($0.port), '', 50);" }
        try await execute(list.joined(separator: "\n"))
        try await replicate(
            fromPort: first.port, of: first.host, as: account, retries: 3, settings: ["SOURCE_CONNECTION_AUTO_FAILOVER = 1"] + settings,
            starts: starts)
    }

    func replicate(fromAnyOf nodes: [NodeProcess], as account: Account = Account(), settings: [String] = [], starts: Bool = true)
        async throws
    {
        let sources = nodes.map { (host: $0.address, port: $0.mysqlPort) }
        try await replicate(fromAnyOf: sources, as: account, settings: settings, starts: starts)
    }

    /// The port of the source that it reads from, or tries to connect to.
    func sourcePort() async throws -> Int? {
        Int(try await value("SELECT port FROM performance_schema.replication_connection_configuration"))
    }

    /// The reasons why it has stopped replicating: an error of an applier thread, or a receiver thread that does not connect again.
    func replicationProblems() async throws -> [[String]] {
        try await query(
            """
            SELECT service_state, last_error_number, last_error_message FROM performance_schema.replication_connection_status
            WHERE service_state = 'OFF'
            UNION ALL SELECT service_state, last_error_number, last_error_message
            FROM performance_schema.replication_applier_status_by_worker WHERE last_error_number <> 0 OR service_state = 'OFF'
            UNION ALL SELECT service_state, last_error_number, last_error_message
            FROM performance_schema.replication_applier_status_by_coordinator WHERE last_error_number <> 0 OR service_state = 'OFF'
            """)
    }

    /// Waits until this replica has applied a GTID set.
    ///
    /// - Parameter deadline: how long the replica may apply none of the missing transactions. Its speed depends on the other tests.
    /// - Throws: `CommandFailed` with the output of `SHOW REPLICA STATUS`.
    func waitToApply(_ gtidSet: String, within deadline: Duration = .seconds(120)) async throws {
        let seconds = deadline.components.seconds
        let missing = "SELECT HEX(GTID_SUBTRACT('\(gtidSet)', @@global.gtid_executed))"
        while true {
            let wait = "\(missing); SELECT WAIT_FOR_EXECUTED_GTID_SET('\(gtidSet)', \(seconds))"
            let rows = try await query(wait, within: deadline + .seconds(10))
            if rows.last == ["0"] { return }
            guard try await query(missing).first == rows.first else { continue }
            let executed = try await executedGTIDSet()
            throw CommandFailed(
                description: "\(name) has applied nothing of \(gtidSet) for \(deadline); it has \(executed). \(try await replicaStatus())")
        }
    }

    /// The values of `SHOW REPLICA STATUS`, for messages.
    func replicaStatus() async throws -> String {
        try await query(release.spelling(of: "SHOW REPLICA STATUS")).map { $0.joined(separator: " ") }.joined(separator: "\n")
    }

    /// `CHECKSUM TABLE` of every table of some databases, by `database.table`.
    func tableChecksums(_ databases: String...) async throws -> [String: String] { try await checksums(of: databases) }

    func checksums(of databases: [String]) async throws -> [String: String] {
        let names = databases.map { "'\($0)'" }.joined(separator: ", ")
        let tables = try await query(
            """
            SELECT CONCAT('`', table_schema, '`.`', table_name, '`') FROM information_schema.tables
            WHERE table_type = 'BASE TABLE' AND table_schema IN (\(names))
            """
        ).flatMap { $0 }
        guard !tables.isEmpty else { return [:] }
        let rows = try await query("CHECKSUM TABLE \(tables.joined(separator: ", "))")
        return Dictionary(uniqueKeysWithValues: rows.map { ($0[0], $0[1]) })
    }

    func value(_ sql: String) async throws -> String {
        guard let value = try await query(sql).first?.first else { throw CommandFailed(description: "\(sql) on \(name) gave nothing") }
        return value
    }
}
