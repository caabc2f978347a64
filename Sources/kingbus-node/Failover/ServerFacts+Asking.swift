import Common
import MySQLClient

/// The queries that read a server's state.
extension ServerFacts {
    /// Asks for everything.
    init(of connection: MySQLConnection) throws(ClientError) { try self.init(of: connection, after: nil) }

    /// - Parameter earlier: an earlier answer over the same connection, from which ``obstacles`` and other facts that hardly ever change are taken;
    ///   nil to ask for these too.
    init(of connection: MySQLConnection, after earlier: ServerFacts?) throws(ClientError) {
        self.init()
        version = connection.serverVersion
        // These two statements look up no privileges. While a CREATE USER or GRANT waits for its ACK, such a look-up waits too.
        try askForState(connection)
        try askForChannels(connection)
        if let earlier {
            (semiSyncReplicas, obstacles, limits) = (earlier.semiSyncReplicas, earlier.obstacles, earlier.limits)
            (hasToldWithoutACK, persisted, startedWaiting) = (earlier.hasToldWithoutACK, earlier.persisted, earlier.startedWaiting)
        } else {
            try askForLastingFacts(connection)
        }
    }

    // MARK: - What changes often

    private mutating func askForState(_ connection: MySQLConnection) throws(ClientError) {
        let names = ["server_uuid", "server_id", "gtid_executed", "read_only", "super_read_only", "offline_mode", "skip_replica_start"]
        let question = "SELECT " + names.map { "@@GLOBAL.\($0)" }.joined(separator: ", ")
        let row = try connection.query("\(question), @@GLOBAL.\(Self.semiSyncSwitch)", orIfUnknown: question)
        serverUUID = row.text(row: 0, column: 0) ?? ""
        serverID = row.text(row: 0, column: 1).flatMap { UInt32($0) } ?? 0
        do { executed = try GTIDSet(parsing: row.text(row: 0, column: 2) ?? "") } catch {
            throw ClientError(.malformed, at: connection.endpoint, "its gtid_executed cannot be read: \(error)")
        }
        isReadOnly = row.text(row: 0, column: 3) == "1"
        isSuperReadOnly = row.text(row: 0, column: 4) == "1"
        isOffline = row.text(row: 0, column: 5) == "1"
        startsWithoutReplication = row.text(row: 0, column: 6) == "1"
        waitsForACK = row.text(row: 0, column: 7) == "1"
    }

    private mutating func askForChannels(_ connection: MySQLConnection) throws(ClientError) {
        let rows: ResultSet
        do throws(ClientError) { rows = try connection.query("SHOW REPLICA STATUS") } catch {
            // The missing privilege is one of the obstacles.
            guard error.code == .server(.specificAccessDenied) else { throw error }
            return
        }
        channels = rows.rows.indices.map { Channel(rows, row: $0) }
    }

    // MARK: - What lasts

    private mutating func askForLastingFacts(_ connection: MySQLConnection) throws(ClientError) {
        let names = (Self.settings.map(\.name) + [Self.semiSyncSwitch]).map { "'\($0)'" }.joined(separator: ", ")
        let rows = try connection.query("SHOW GLOBAL VARIABLES WHERE Variable_name IN (\(names))")
        var variables: [String: String] = [:]
        for row in rows.rows.indices { variables[rows.text(row: row, column: 0)?.lowercased() ?? ""] = rows.text(row: row, column: 1) }
        let rowsOfGrants = try connection.query("SHOW GRANTS")
        let grants = Grants(rowsOfGrants.rows.indices.compactMap { rowsOfGrants.text(row: $0, column: 0) })
        obstacles = Self.obstacles(variables: variables, grants: grants, channels: channels)
        limits = Self.limits(grants: grants)
        semiSyncReplicas =
            try connection.query("SHOW GLOBAL STATUS LIKE 'Rpl_semi_sync_source_clients'").text(row: 0, column: 1).flatMap { Int($0) } ?? 0
        do throws(ClientError) {
            hasToldWithoutACK = try connection.query(Self.forcedShutdowns).text(row: 0, column: 0) != "0"
            let rows = try connection.query(Self.persistedSettings)
            persisted = Set(rows.rows.indices.compactMap { rows.text(row: $0, column: 0) })
            startedWaiting = try connection.query(Self.savedSwitch).text(row: 0, column: 0) == "1"
        } catch {
            guard error.code == .server(.tableAccessDenied) else { throw error }
            obstacles.append("its user lacks a privilege: run GRANT SELECT ON performance_schema.* TO \(grants.account), on the primary")
        }
    }

    /// The settings without which a server cannot be the primary, or cannot be a replica of the next one.
    private static let settings: [(name: String, value: String)] = [
        ("gtid_mode", "ON"), ("enforce_gtid_consistency", "ON"), ("log_bin", "ON"), ("log_replica_updates", "ON"), ("binlog_format", "ROW"),
    ]

    private static let privileges = [
        "REPLICATION SLAVE", "REPLICATION CLIENT", "PROCESS", "SYSTEM_VARIABLES_ADMIN", "PERSIST_RO_VARIABLES_ADMIN", "CONNECTION_ADMIN",
        "REPLICATION_SLAVE_ADMIN", "SYSTEM_USER",
    ]

    /// The privileges that `flashback` needs to undo transactions there.
    private static let undoPrivileges = ["SELECT", "INSERT", "UPDATE", "DELETE", "CREATE", "DROP", "TRIGGER", "EVENT"]

    /// Counts how often the server was shut down while commits waited, since Kingbus opened it: ``ServerTask/open`` sets this variable again each
    /// time. Each of these commits was reported to its client without an ACK.
    private static let forcedShutdowns = """
        SELECT COUNT(*) FROM performance_schema.error_log e JOIN performance_schema.variables_info v ON e.LOGGED >= v.SET_TIME \
        WHERE e.ERROR_CODE = 'MY-011145' AND v.VARIABLE_NAME = 'super_read_only'
        """

    private static let persistedSettings =
        "SELECT VARIABLE_NAME FROM performance_schema.persisted_variables WHERE (VARIABLE_NAME, VARIABLE_VALUE) IN ("
        + startSettings.map { "('\($0.key)', '\($0.value)')" }.joined(separator: ", ") + ")"

    /// Returns 1 if ``semiSyncSwitch`` still has the value from the server's start. Every SET GLOBAL changes its source to DYNAMIC.
    private static let savedSwitch = """
        SELECT COUNT(*) FROM performance_schema.variables_info
        WHERE VARIABLE_NAME = '\(semiSyncSwitch)' AND VARIABLE_SOURCE <> 'DYNAMIC'
        """

    /// - Parameter variables: the values of variables, by their names. Those that the server does not have are missing.
    static func obstacles(variables: [String: String], grants: Grants, channels: [Channel]) -> [String] {
        var obstacles: [String] = []
        for (name, value) in settings {
            guard let found = variables[name], found != value else { continue }
            obstacles.append("\(name) is \(found): write \(name)=\(value) into its my.cnf, and restart it")
        }
        if variables[semiSyncSwitch] == nil {
            obstacles.append(
                "semi-synchronous replication is missing: write plugin_load_add=semisync_source.so into its my.cnf, and restart it")
        }
        for channel in channels where !channel.name.isEmpty {
            obstacles.append(
                "it also replicates from \(channel.source): run STOP REPLICA and RESET REPLICA ALL FOR CHANNEL '\(channel.name)'")
        }
        if let statement = grants.statement(for: privileges) {
            obstacles.append("its user lacks privileges: run \(statement), on the primary")
        }
        return obstacles
    }

    static func limits(grants: Grants) -> [String] {
        grants.statement(for: undoPrivileges).map {
            ["its user could not undo transactions there after a failover: run \($0), on the primary"]
        } ?? []
    }
}

extension ServerFacts.Channel {
    /// Reads a row of SHOW REPLICA STATUS.
    init(_ rows: ResultSet, row: Int) {
        func text(_ column: String) -> String { rows.text(row: row, column: column) ?? "" }
        self.init()
        name = text("Channel_Name")
        source = HostPort(host: text("Source_Host"), port: UInt16(text("Source_Port")) ?? 0)
        sourceUUID = text("Source_UUID")
        let receiver = text("Replica_IO_Running")
        isReceiving = receiver != "No"
        isConnected = receiver == "Yes"
        isApplying = text("Replica_SQL_Running") == "Yes"
        error = text("Last_SQL_Error").isEmpty ? text("Last_IO_Error") : text("Last_SQL_Error")
        lagSeconds = UInt64(text("Seconds_Behind_Source"))
    }
}

extension MySQLConnection {
    /// Runs the statement `other` if the server does not know a variable in `sql`.
    fileprivate func query(_ sql: String, orIfUnknown other: String) throws(ClientError) -> ResultSet {
        do throws(ClientError) { return try query(sql) } catch {
            guard error.code == .server(.unknownSystemVariable) else { throw error }
            return try query(other)
        }
    }
}
