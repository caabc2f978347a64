import Common
import MySQLWire

/// The questions that read a server's state, for every release. They change nothing but the settings of their own session.
extension ObservedServer {
    /// Asks for everything. MariaDB, a node of Kingbus and MySQL without GTIDs are asked only for their variables.
    ///
    /// While a CREATE USER or GRANT waits for its ACK, MySQL looks up no privileges, and these questions wait.
    ///
    /// - Throws: ``ClientError`` if an answer does not come or cannot be read. A missing privilege is a finding, not an error.
    package init(of connection: MySQLConnection) throws(ClientError) { try self.init(of: connection, isUnattended: false) }

    /// The same, with a value for ``isUnattended``.
    package init(of connection: MySQLConnection, isUnattended: Bool) throws(ClientError) {
        self.init()
        (version, self.isUnattended) = (connection.serverVersion, isUnattended)
        var refusal: ClientError?
        do throws(ClientError) { if isMySQL { try connection.use(.standard) } } catch {
            // A node of Kingbus greets with the version of its upstream. Only version_comment shows what it is.
            guard error.code == .server(.unknownSystemVariable) else { throw error }
            refusal = error
        }
        let names = Requirement.variables.flatMap { [$0, ReplicationWords.oldName(of: $0)] } + Self.stateVariables
        variables = try connection.query("SHOW GLOBAL VARIABLES WHERE Variable_name IN (\(Self.list(Set(names))))").namedValues
        version = variables["version"] ?? version
        guard isMySQL else { return }
        if let refusal { throw refusal }
        hasNativePassword = connection.hasNativePassword
        if isPercona {
            let own = try connection.query("SHOW GLOBAL VARIABLES WHERE Variable_name IN (\(Self.list(Requirement.perconaVariables)))")
            variables.merge(own.namedValues) { $1 }
        }
        do throws(ClientError) { grants = try Grants(of: connection) } catch {
            // A server with --skip-grant-tables allows everything.
            guard error.code == .server(.optionPreventsStatement) else { throw error }
        }
        try readSlowCommits(connection)
        // The status of the binary log waits for as long as a commit waits for the disk.
        areBinlogFiltersKnown = slowCommits.isEmpty
        if self["log_bin"] == "ON", areBinlogFiltersKnown,
            let rows = try connection.permitted(ReplicationWords(of: release).showBinlogStatus), !rows.rows.isEmpty
        {
            for column in ["Binlog_Do_DB", "Binlog_Ignore_DB"] {
                if let value = rows.text(row: 0, column: column), !value.isEmpty { binlogFilters[column.lowercased()] = value }
            }
        }
        if release >= ServerVersion(8, 0, 22) {
            let switchName = name(of: Requirement.semiSyncSwitch)
            hasReportedWithoutACK = try connection.permitted(Self.forcedShutdowns)?.text(row: 0, column: 0).map { $0 != "0" } ?? false
            if grants != nil { lacksRole = try connection.query("SELECT CURRENT_ROLE()").text(row: 0, column: 0) == "NONE" }
            hasSavedSwitch = try connection.permitted(Self.savedSwitch(switchName))?.text(row: 0, column: 0) == "1"
        }
        try refresh(over: connection, waits: true)
        try readEvents(over: connection)
    }

    /// Asks only for what a bypass needs: the role, the GTID sets, the replication and the mark. MySQL looks up no privileges for that.
    ///
    /// - Parameter connection: it has a standard session.
    /// - Throws: ``ClientError``, also if the user may not ask for the replication.
    package init(forBypass connection: MySQLConnection) throws(ClientError) {
        self.init()
        version = connection.serverVersion
        let switches = ["read_only", "super_read_only", "offline_mode"]
        variables = ["server_uuid": "", "sync_binlog": ""].merging(switches.map { ($0, "OFF") }) { $1 }
        for name in [Requirement.semiSyncSwitch, ReplicationWords.oldName(of: Requirement.semiSyncSwitch)] {
            do throws(ClientError) { try connection.query("SELECT @@GLOBAL.\(name)") } catch {
                guard error.code == .server(.unknownSystemVariable) else { throw error }
                continue
            }
            variables[name] = "OFF"
            break
        }
        try readVariables(connection)
        channels = ReplicationChannel.all(in: try connection.query(ReplicationWords(of: release).showStatus))
        bypass = try BypassMark.read(at: connection)
    }

    private var isMySQL: Bool { !release.isMariaDB && release >= ServerVersion(5, 6, 5) && !isKingbus }

    /// Whether it is a node of a Kingbus cluster.
    var isKingbus: Bool { version.contains("kingbus") || variables["version_comment"]?.hasPrefix("Kingbus") == true }

    /// Asks again for all that can change at any moment: everything but privileges, options that need a restart, and the error log.
    ///
    /// It does not wait while MySQL looks up no privileges. Then ``persisted``, ``isLocked`` and the status of semi-synchronous replication keep their
    /// values.
    ///
    /// - Parameter connection: the one from which these facts were read.
    /// - Throws: ``ClientError``, with the code `server(.unknownSystemVariable)` if a plugin was removed in the meantime.
    package mutating func refresh(over connection: MySQLConnection) throws(ClientError) { try refresh(over: connection, waits: false) }

    /// Asks a primary for its scheduled events. There may be thousands, so ``refresh(over:)`` does not. If the server refuses, or needs too long,
    /// ``events`` keeps its value.
    package mutating func readEvents(over connection: MySQLConnection) throws(ClientError) {
        guard showsEvents, release >= ServerVersion(8, 0, 26) else { return }
        do throws(ClientError) {
            events = ServerEvents(try connection.query("\(Self.timedSelect) \(ServerEvents.columns)"))
        } catch { guard case .server = error.code else { throw error } }
    }

    /// Only the events of a primary matter. Without the privilege, the list would be empty whatever events there are.
    private var showsEvents: Bool { (!isReadOnly || waitsForACK) && grants?.hasAnywhere("EVENT") != false }

    /// Takes what ``refresh(over:)`` does not always ask for from a newer answer of the same server.
    package mutating func adopt(_ newer: ObservedServer) {
        (variables, grants, lacksRole, readers) = (newer.variables, newer.grants, newer.lacksRole, newer.readers)
        (events, hasNativePassword) = (newer.events ?? events, newer.hasNativePassword)
        if newer.areBinlogFiltersKnown { (binlogFilters, areBinlogFiltersKnown) = (newer.binlogFilters, true) }
        (hasReportedWithoutACK, hasSavedSwitch, persisted) = (
            newer.hasReportedWithoutACK, newer.hasSavedSwitch, newer.persisted ?? (newer.isUnattended ? persisted : nil)
        )
    }

    private mutating func refresh(over connection: MySQLConnection, waits: Bool) throws(ClientError) {
        let before = executed
        try readVariables(connection)
        if !showsEvents { events = nil }
        // The list of all sessions can be long, so it is not read while commits end.
        if !waits {
            (slowCommits, isAwaitingACK, waitingAccountChange) = ([], false, nil)
            if !isReadOnly, executed == before { try readSlowCommits(connection) }
        }
        channels = try connection.permitted(ReplicationWords(of: release).showStatus).map(ReplicationChannel.all) ?? []
        if release < ServerVersion(8, 0, 11) {
            takeStatus(try connection.query("SHOW GLOBAL STATUS WHERE Variable_name IN (\(Self.list(Self.statusVariables)))"))
        } else {
            do throws(ClientError) { try readTables(connection, waits: waits) } catch {
                guard error.code == .server(Self.timeIsOver) else { throw error }
            }
        }
        checkRequirements()
    }

    // MARK: - Questions that look up no privileges

    private static let stateVariables = [
        "version", "version_comment", "server_uuid", "server_id", "read_only", "super_read_only", "offline_mode", "max_connections",
        "skip_replica_start", "replica_net_timeout", "slave_net_timeout",
    ]

    private mutating func readVariables(_ connection: MySQLConnection) throws(ClientError) {
        // Since 8.0.26, an old name beside the new one is the same variable, and its use is a warning.
        let aliases = Set(variables.keys.compactMap { name in [ReplicationWords.oldName(of: name)].first { $0 != name } })
        let names = variables.keys.filter { !aliases.contains($0) }.sorted()
        // SHOW VARIABLES would cut long GTID sets.
        let row = try connection.query(
            "SELECT " + (["gtid_executed", "gtid_owned", "gtid_purged"] + names).map { "@@GLOBAL.\($0)" }.joined(separator: ", ")
                + ", UNIX_TIMESTAMP()")
        time = row.text(row: 0, column: names.count + 3).flatMap { UInt64($0) }
        do {
            executed = try GTIDSet(parsing: row.text(row: 0, column: 0) ?? "")
            owned = try GTIDSet(parsingOwned: row.text(row: 0, column: 1) ?? "")
            purged = try GTIDSet(parsing: row.text(row: 0, column: 2) ?? "")
        } catch { throw ClientError(.malformed, at: connection.endpoint, "its GTID sets cannot be read: \(error)") }
        for (index, name) in names.enumerated() {
            let value = row.text(row: 0, column: index + 3) ?? ""
            let isSwitch = variables[name] == "ON" || variables[name] == "OFF"
            variables[name] = isSwitch && value == "1" ? "ON" : isSwitch && value == "0" ? "OFF" : value
        }
        serverUUID = self["server_uuid"] ?? ""
        serverID = self["server_id"].flatMap { UInt32($0) } ?? 0
        (isReadOnly, isSuperReadOnly, isOffline) = (
            self["read_only"] == "ON", self["super_read_only"] == "ON", self["offline_mode"] == "ON"
        )
        waitsForACK = self[Requirement.semiSyncSwitch] == "ON"
    }

    private mutating func readSlowCommits(_ connection: MySQLConnection) throws(ClientError) {
        // Without this privilege, the session that waits for an ACK could be hidden.
        let isVisible = release >= ServerVersion(8, 0, 26) && grants?.has("PROCESS") == true
        let sessions = isVisible ? try connection.query("SHOW PROCESSLIST") : ResultSet(columns: [])
        (slowCommits, isAwaitingACK, waitingAccountChange) = (sessions.slowCommits, sessions.isAwaitingACK, sessions.waitingAccountChange)
        guard !slowCommits.isEmpty else { return }
        do throws(ClientError) {
            let rows = try connection.query(
                "\(Self.timedSelect) SUM_NUMBER_OF_BYTES_WRITE FROM performance_schema.file_summary_by_event_name "
                    + "WHERE EVENT_NAME = 'wait/io/file/sql/binlog'")
            if !rows.rows.isEmpty, let bytes = rows.text(row: 0, column: 0).flatMap({ UInt64($0) }) { binlogBytes = bytes }
        } catch { guard case .server = error.code else { throw error } }
    }

    // MARK: - Questions to performance_schema

    // These tables have rows also with performance_schema=OFF, except error_log.

    /// The time limit also ends the wait for the lock of the privileges. SHOW has no such limit.
    private static let timedSelect = "SELECT /*+ MAX_EXECUTION_TIME(300) */"
    private static let timeIsOver = ErrorCode(rawValue: 3024)

    private static let statusVariables = ["Rpl_semi_sync_source_clients", "Rpl_semi_sync_source_status", "Threads_connected"].flatMap {
        [$0, ReplicationWords.oldName(of: $0)]
    }

    private mutating func readTables(_ connection: MySQLConnection, waits: Bool) throws(ClientError) {
        let values = "\(waits ? "SELECT" : Self.timedSelect) VARIABLE_NAME, VARIABLE_VALUE FROM performance_schema"
        takeStatus(try connection.query("\(values).global_status WHERE VARIABLE_NAME IN (\(Self.list(Self.statusVariables)))"))
        // This table looks up a privilege in spite of the time limit. So it is left out while a commit may wait for its ACK.
        // Without a role, a question that a GRANT has caught there also blocks SHOW PROCESSLIST and new dumps, and so the ACK for that GRANT.
        let mayDeadlock = isUnattended && lacksRole && waitsForACK
        if !mayDeadlock, waits || !waitsForACK || owned.isEmpty {
            persisted = try connection.permitted("\(values).persisted_variables")?.namedValues
        }
        // The statement reads and locks no row, but waits for a global read lock as every write does. The holder of such a lock is not visible
        // without performance_schema.
        do throws(ClientError) {
            try connection.query("\(Self.timedSelect) 1 FROM performance_schema.setup_objects LIMIT 0 FOR UPDATE")
            isLocked = false
        } catch {
            guard case .server(let code) = error.code else { throw error }
            isLocked = code == Self.timeIsOver
        }
        // A busy primary has very many locks, and a backup there delays no failover.
        guard isReadOnly, self["performance_schema"] == "ON" else { return hasBackupLock = false }
        // XtraBackup takes LOCK TABLES FOR BACKUP at Percona Server, which has a type of its own (storage/perfschema/pfs_column_types.cc).
        let type = isPercona ? "IN ('BACKUP LOCK', 'BACKUP TABLES')" : "= 'BACKUP LOCK'"
        let holders = try connection.permitted(
            "\(Self.timedSelect) 1 FROM performance_schema.metadata_locks WHERE OBJECT_TYPE \(type) AND LOCK_TYPE = 'SHARED'")
        hasBackupLock = holders?.rows.isEmpty == false
    }

    private mutating func takeStatus(_ rows: ResultSet) {
        let values = rows.namedValues
        func value(_ name: String) -> String? { values[name] ?? values[ReplicationWords.oldName(of: name)] }
        semiSyncReplicas = value("rpl_semi_sync_source_clients").flatMap { Int($0) } ?? 0
        hasStoppedWaiting = waitsForACK && value("rpl_semi_sync_source_status") == "OFF"
        let connected = value("threads_connected").flatMap { Int($0) } ?? 0
        let limit = self["max_connections"].flatMap { Int($0) } ?? .max
        (isFull, hasFreeConnection) = (connected > limit, connected < limit)
    }

    /// Counts the warnings about a shutdown while commits waited (MY-011145), and about a wait that has timed out (MY-011153).
    private static let forcedShutdowns = """
        SELECT COUNT(*) FROM performance_schema.error_log e JOIN performance_schema.variables_info v ON e.LOGGED >= v.SET_TIME \
        WHERE e.ERROR_CODE IN ('MY-011145', 'MY-011153') AND v.VARIABLE_NAME = 'super_read_only'
        """

    /// Returns 1 if a variable still has the value from the server's start. Every SET GLOBAL changes its source to DYNAMIC.
    package static func savedSwitch(_ name: String) -> String {
        "SELECT COUNT(*) FROM performance_schema.variables_info WHERE VARIABLE_NAME = '\(name)' AND VARIABLE_SOURCE <> 'DYNAMIC'"
    }

    private static func list(_ names: some Sequence<String>) -> String { names.sorted().map { "'\($0)'" }.joined(separator: ", ") }
}

extension ResultSet {
    /// ``ObservedServer/slowCommits``, from the answer to SHOW PROCESSLIST.
    ///
    /// A commit that waits for a full or hanging disk has the same state as one that only waits for its turn. One that waits for a lock, or for an
    /// ACK, has another state.
    package var slowCommits: Set<UInt64> {
        guard !isAwaitingACK else { return [] }
        var ids: Set<UInt64> = []
        for row in rows.indices {
            let state = text(row: row, column: "State") ?? ""
            // The time of an applier is its lag.
            guard text(row: row, column: "User") != "system user" else { continue }
            guard state == "waiting for handler commit", text(row: row, column: "Time") != "0",
                let id = text(row: row, column: "Id").flatMap({ UInt64($0) })
            else { continue }
            ids.insert(id)
        }
        return ids
    }

    /// ``ObservedServer/isAwaitingACK``, from the answer to SHOW PROCESSLIST.
    package var isAwaitingACK: Bool {
        rows.indices.contains { text(row: $0, column: "State")?.hasPrefix("Waiting for semi-sync ACK") == true }
    }

    /// ``ObservedServer/waitingAccountChange``, from the answer to SHOW PROCESSLIST. The rest of the statement may have a password.
    package var waitingAccountChange: String? {
        guard isAwaitingACK else { return nil }
        let statements = [
            "CREATE USER", "ALTER USER", "DROP USER", "RENAME USER", "CREATE ROLE", "DROP ROLE", "GRANT", "REVOKE", "SET PASSWORD",
            "SET DEFAULT ROLE",
        ]
        for row in rows.indices {
            let state = text(row: row, column: "State") ?? ""
            guard state.hasPrefix("Waiting for semi-sync ACK") || state == "waiting for handler commit" else { continue }
            let words = (text(row: row, column: "Info") ?? "").uppercased().split(whereSeparator: \.isWhitespace).joined(separator: " ")
            if let statement = statements.first(where: { words.hasPrefix($0) }) { return statement }
        }
        return nil
    }

    /// The values in the second column, by the names in the first one in lower case.
    fileprivate var namedValues: [String: String] {
        rows.indices.reduce(into: [:]) { $0[text(row: $1, column: 0)?.lowercased() ?? ""] = text(row: $1, column: 1) ?? "" }
    }
}

extension GTIDSet {
    /// Reads `gtid_owned`. In `uuid:5#12:6#13`, the thread 12 owns the number 5.
    ///
    /// The next UUID follows the digits of a thread without a separator (`Owned_gtids::to_string` in sql/rpl_gtid.h). So it is found by its first
    /// hyphen.
    package init(parsingOwned text: String) throws(CodecError) {
        guard !text.isEmpty else { self.init(); return }
        try self.init(
            parsing: text.replacing(/[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}/) { ",\($0.output)" }.replacing(/#[0-9]+/, with: ""))
    }
}

extension MySQLConnection {
    /// The answer to a question; nil if the user lacks the privilege for it.
    package func permitted(_ sql: String) throws(ClientError) -> ResultSet? {
        do throws(ClientError) { return try query(sql) } catch {
            guard [.server(.specificAccessDenied), .server(.accessDenied), .server(.tableAccessDenied)].contains(error.code) else {
                throw error
            }
            return nil
        }
    }
}
