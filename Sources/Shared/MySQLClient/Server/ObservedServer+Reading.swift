import Common
import LogFormat
import MySQLWire

/// The questions that read a server's state, for every release. They change nothing but the settings of their own session.
extension ObservedServer {
    /// Asks for everything. MariaDB, a node of Kingbus and MySQL without GTIDs are asked only for their variables.
    ///
    /// While a CREATE USER or GRANT waits for its ACK, MySQL looks up no privileges, and these questions wait.
    ///
    /// - Throws: ``ClientError`` if an answer does not come or cannot be read. A missing privilege is a finding, not an error.
    package init(of connection: MySQLConnection) throws(ClientError) { try self.init(of: connection, isUnattended: false, known: nil) }

    /// The same, with a value for ``isUnattended``.
    ///
    /// - Parameter known: an earlier answer since the server's start, with the same plugins. It saves the two most expensive questions.
    package init(of connection: MySQLConnection, isUnattended: Bool, known: ObservedServer?) throws(ClientError) {
        self.init()
        (version, self.isUnattended) = (connection.serverVersion, isUnattended)
        var refusal: ClientError?
        do throws(ClientError) { if isMySQL { try connection.use(.standard) } } catch {
            // A node of Kingbus greets with the version of its upstream. Only version_comment shows what it is.
            guard error.code == .server(.unknownSystemVariable) else { throw error }
            refusal = error
        }
        if let known { variables = known.variables } else { variables = try connection.query(Self.showVariables).namedValues }
        version = variables["version"] ?? version
        guard isMySQL else { return }
        if let refusal { throw refusal }
        (hasNativePassword, certificate) = (connection.hasNativePassword, connection.certificate)
        if known == nil, isPercona {
            let own = try connection.query("SHOW GLOBAL VARIABLES WHERE Variable_name IN (\(Self.list(Requirement.perconaVariables)))")
            variables.merge(own.namedValues) { $1 }
        }
        try readGrants(connection)
        let sessions = try readSlowCommits(connection)
        // The status of the binary log waits for as long as a commit waits for the disk, or a rotation waits behind a commit without an ACK.
        // The server would seem unreachable, and a recovered cluster would never send that ACK.
        areBinlogFiltersKnown = slowCommits.isEmpty && !sessions.hasOverdueACK
        if self["log_bin"] == "ON", areBinlogFiltersKnown,
            let rows = try connection.permitted(ReplicationWords(of: release).showBinlogStatus), !rows.rows.isEmpty
        {
            binlogFile = rows.text(row: 0, column: "File") ?? ""
            for column in ["Binlog_Do_DB", "Binlog_Ignore_DB"] {
                if let value = rows.text(row: 0, column: column), !value.isEmpty { binlogFilters[column.lowercased()] = value }
            }
        }
        if release >= ServerVersion(8, 0, 22) {
            let switchName = name(of: Requirement.semiSyncSwitch)
            hasReportedWithoutACK = try connection.permitted(Self.forcedShutdowns)?.text(row: 0, column: 0).map { $0 != "0" } ?? false
            try readRole(connection)
            // Only a restart makes it true again.
            if known?.hasSavedSwitch != false {
                hasSavedSwitch = try connection.permitted(Self.savedSwitch(switchName))?.text(row: 0, column: 0) == "1"
            }
        }
        try readChanging(connection, waits: true)
        checkRequirements()
        try readEvents(over: connection)
    }

    /// Asks a new connection only for what can differ from node to node, and from connection to connection: who answers, the user's
    /// privileges, and whether a primary has free connections. ``findings`` stay as they are.
    ///
    /// - Parameter known: gives all other facts.
    package init(loginOf connection: MySQLConnection, known: ObservedServer) throws(ClientError) {
        self = known
        (grants, lacksRole, hasNativePassword, certificate) = (nil, false, connection.hasNativePassword, connection.certificate)
        try connection.use(.standard)
        serverUUID = try connection.query("SELECT @@GLOBAL.server_uuid").text(row: 0, column: 0) ?? ""
        try readGrants(connection)
        if release >= ServerVersion(8, 0, 22) { try readRole(connection) }
        if isPrimary { try readStatus(connection, waits: true) }
    }

    private mutating func readGrants(_ connection: MySQLConnection) throws(ClientError) {
        do throws(ClientError) { grants = try Grants(of: connection) } catch {
            // A server with --skip-grant-tables allows everything.
            guard error.code == .server(.optionPreventsStatement) else { throw error }
        }
    }

    private mutating func readRole(_ connection: MySQLConnection) throws(ClientError) {
        if grants != nil { lacksRole = try connection.query("SELECT CURRENT_ROLE()").text(row: 0, column: 0) == "NONE" }
    }

    /// Asks only for what a bypass needs: the role, the GTID sets, the replication and the mark. MySQL looks up no privileges for that.
    ///
    /// - Parameter connection: it has a standard session.
    /// - Throws: ``ClientError``, also if the user may not ask for the replication.
    package init(forBypass connection: MySQLConnection) throws(ClientError) {
        self.init()
        version = connection.serverVersion
        let switches = ["read_only", "super_read_only", "offline_mode"]
        variables = Dictionary(
            uniqueKeysWithValues: (["server_uuid"] + Self.mysqlSyncVariables).map { ($0, "") } + switches.map { ($0, "OFF") })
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
        record(try ServerMarks(at: connection))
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
    package mutating func refresh(over connection: MySQLConnection) throws(ClientError) {
        try readChanging(connection, waits: false)
        checkRequirements()
    }

    /// How much a node asks at its regular ``poll(over:_:)``.
    package enum Scope: Sendable {
        /// What ``refresh(over:)`` asks for.
        case all
        /// The GTID sets, the role and the replication; at a primary also all that shows whether its commits wait. Everything that this
        /// leaves out is in the ``digest``.
        case brief
    }

    /// Like ``refresh(over:)``, but also asks for the marks. It checks the requirements only if a ``steady`` fact has changed.
    package mutating func poll(over connection: MySQLConnection, _ scope: Scope) throws(ClientError) {
        let before = steady
        try readChanging(connection, waits: false, scope, withMark: ServerMarks.arePossible(in: release))
        if steady != before { checkRequirements() }
    }

    /// Asks a primary for its scheduled events. There may be thousands, so ``refresh(over:)`` does not. If the server refuses, or needs too long,
    /// ``events`` keeps its value.
    package mutating func readEvents(over connection: MySQLConnection) throws(ClientError) {
        guard showsEvents, release >= ServerVersion(8, 0, 26) else { return }
        do throws(ClientError) {
            events = ServerEvents(try connection.query("\(Self.timedSelect) \(ServerEvents.columns)"))
        } catch { guard case .server = error.code else { throw error } }
    }

    /// Only the events of a primary matter. Without the privilege, the list would be empty whatever events there are.
    private var showsEvents: Bool { isPrimary && grants?.hasAnywhere("EVENT") != false }

    private var isPrimary: Bool { !isReadOnly || waitsForACK }

    /// Takes what ``refresh(over:)`` does not always ask for from a newer answer of the same server.
    package mutating func adopt(_ newer: ObservedServer) {
        let before = steady
        (variables, readers, events) = (newer.variables, newer.readers, newer.events ?? events)
        if let found = newer.accounts, found != accounts { accounts = found }
        if newer.areBinlogFiltersKnown { (binlogFilters, areBinlogFiltersKnown) = (newer.binlogFilters, true) }
        (hasReportedWithoutACK, hasSavedSwitch, persisted) = (
            newer.hasReportedWithoutACK, newer.hasSavedSwitch, newer.persisted ?? (newer.isUnattended ? persisted : nil)
        )
        if steady != before { checkRequirements() }
        adopt(loginOf: newer)
    }

    /// Takes the certificate, and what is known about the user, from a newer answer of the same server.
    package mutating func adopt(loginOf newer: ObservedServer) {
        certificate = newer.certificate
        guard (grants, lacksRole, hasNativePassword) != (newer.grants, newer.lacksRole, newer.hasNativePassword) else { return }
        (grants, lacksRole, hasNativePassword) = (newer.grants, newer.lacksRole, newer.hasNativePassword)
        checkRequirements()
    }

    private mutating func readChanging(_ connection: MySQLConnection, waits: Bool, _ scope: Scope = .all, withMark: Bool = false)
        throws(ClientError)
    {
        let (before, isBriefAtReplica) = (executed, scope == .brief && !isPrimary)
        try readVariables(connection, only: isBriefAtReplica ? Self.roleVariables : nil, withMark: withMark)
        if isBriefAtReplica, isPrimary { try readVariables(connection) }
        if events != nil, !showsEvents { events = nil }
        // The list of all sessions can be long, so it is not read while commits end.
        if !waits {
            (slowCommits, isAwaitingACK, waitingAccountChange) = ([], false, nil)
            if !isReadOnly, executed == before { try readSlowCommits(connection) }
        }
        channels = try connection.permitted(ReplicationWords(of: release).showStatus).map(ReplicationChannel.all) ?? []
        channels = channels.map(connection.withWorkerError)
        do throws(ClientError) {
            if scope == .all || isPrimary { try readStatus(connection, waits: waits) }
            guard release >= Self.firstWithTables else { return }
            if scope == .all {
                try readTables(connection, waits: waits)
            } else if isPrimary {
                isLocked = try Self.hasGlobalLock(at: connection)
            }
        } catch { guard error.code == .server(Self.timeIsOver) else { throw error } }
    }

    // MARK: - Questions that look up no privileges

    private static let stateVariables = [
        "version", "version_comment", "server_uuid", "server_id", "read_only", "super_read_only", "offline_mode", "max_connections",
        "skip_replica_start", "replica_net_timeout", "slave_net_timeout", EncryptionSettings.serverVariable,
    ]

    private static let roleVariables = ["server_uuid", "read_only", "super_read_only", "offline_mode", Requirement.semiSyncSwitch]

    private static let oldNames: [String: String] = (Requirement.variables + Requirement.perconaVariables + stateVariables).reduce(into: [:]
    ) {
        $0[$1] = ReplicationWords.oldName(of: $1)
    }

    /// ``ReplicationWords/oldName(of:)``, from a table for the variables that are asked for every second.
    static func oldName(of variable: String) -> String { oldNames[variable] ?? ReplicationWords.oldName(of: variable) }

    private static let showVariables: String = {
        let names = Requirement.variables.flatMap { [$0, oldName(of: $0)] } + stateVariables
        return "SHOW GLOBAL VARIABLES WHERE Variable_name IN (\(list(Set(names))))"
    }()

    /// The names of ``variables``. Since 8.0.26, an old name beside the new one is the same variable, and its use is a warning.
    private var distinctNames: [String] {
        let aliases = Set(variables.keys.compactMap { name in Self.oldNames[name].flatMap { $0 == name ? nil : $0 } })
        return variables.keys.filter { !aliases.contains($0) }.sorted()
    }

    /// - Parameter wanted: by their names in the newest MySQL; nil for all that the server has.
    private mutating func readVariables(_ connection: MySQLConnection, only wanted: [String]? = nil, withMark: Bool = false)
        throws(ClientError)
    {
        let names = wanted?.map(name).filter { variables[$0] != nil } ?? distinctNames
        // SHOW VARIABLES would cut long GTID sets.
        let row = try connection.query(
            "SELECT " + (["gtid_executed", "gtid_owned", "gtid_purged"] + names).map { "@@GLOBAL.\($0)" }.joined(separator: ", ")
                + ", UNIX_TIMESTAMP()" + (withMark ? ", @@GLOBAL.\(ServerMarks.variable)" : ""))
        time = row.text(row: 0, column: names.count + 3).flatMap { UInt64($0) }
        do {
            executed = try GTIDSet(parsing: row.text(row: 0, column: 0) ?? "")
            owned = try GTIDSet(parsingOwned: row.text(row: 0, column: 1) ?? "")
            purged = try GTIDSet(parsing: row.text(row: 0, column: 2) ?? "")
        } catch { throw ClientError(.malformed, at: connection.endpoint, "cannot parse the server's GTID sets: \(error)") }
        for (index, name) in names.enumerated() {
            let (text, last) = (row.text(row: 0, column: index + 3) ?? "", variables[name])
            let isSwitch = last == "ON" || last == "OFF"
            let value = isSwitch && text == "1" ? "ON" : isSwitch && text == "0" ? "OFF" : text
            // An unchanged dictionary is neither copied nor compared.
            if value != last { variables[name] = value }
        }
        serverUUID = self["server_uuid"] ?? ""
        if withMark { record(ServerMarks(parsing: row.text(row: 0, column: names.count + 4) ?? "")) }
        serverID = self["server_id"].flatMap { UInt32($0) } ?? 0
        (isReadOnly, isSuperReadOnly, isOffline) = (
            self["read_only"] == "ON", self["super_read_only"] == "ON", self["offline_mode"] == "ON"
        )
        waitsForACK = self[Requirement.semiSyncSwitch] == "ON"
    }

    /// - Returns: the result of SHOW PROCESSLIST.
    @discardableResult
    private mutating func readSlowCommits(_ connection: MySQLConnection) throws(ClientError) -> ResultSet {
        // Without this privilege, the session that waits for an ACK could be hidden.
        let isVisible = release >= ServerVersion(8, 0, 26) && grants?.has("PROCESS") == true
        let sessions = isVisible ? try connection.query("SHOW PROCESSLIST") : ResultSet(columns: [])
        (slowCommits, isAwaitingACK, waitingAccountChange) = (sessions.slowCommits, sessions.isAwaitingACK, sessions.waitingAccountChange)
        guard !slowCommits.isEmpty else { return sessions }
        do throws(ClientError) {
            let rows = try connection.query(
                "\(Self.timedSelect) SUM_NUMBER_OF_BYTES_WRITE FROM performance_schema.file_summary_by_event_name "
                    + "WHERE EVENT_NAME = 'wait/io/file/sql/binlog'")
            if !rows.rows.isEmpty, let bytes = rows.text(row: 0, column: 0).flatMap({ UInt64($0) }) { binlogBytes = bytes }
        } catch { guard case .server = error.code else { throw error } }
        return sessions
    }

    // MARK: - Questions to performance_schema

    // These tables have rows also with performance_schema=OFF, except error_log.

    /// The time limit also ends the wait for the lock of the privileges. SHOW has no such limit.
    static let timedSelect = "SELECT /*+ MAX_EXECUTION_TIME(300) */"
    private static let timeIsOver = ErrorCode(rawValue: 3024)

    private static let statusVariables = ["Rpl_semi_sync_source_clients", "Rpl_semi_sync_source_status", "Threads_connected"].flatMap {
        [$0, ReplicationWords.oldName(of: $0)]
    }

    private static let statusList = list(statusVariables)
    private static let firstWithTables = ServerVersion(8, 0, 11)

    private static func selectValues(from table: String, waits: Bool) -> String {
        "\(waits ? "SELECT" : timedSelect) VARIABLE_NAME, VARIABLE_VALUE FROM performance_schema.\(table)"
    }

    private mutating func readTables(_ connection: MySQLConnection, waits: Bool) throws(ClientError) {
        // This table looks up a privilege in spite of the time limit. So it is left out while a commit may wait for its ACK.
        // Without a role, a question that a GRANT has caught there also blocks SHOW PROCESSLIST and new dumps, and so the ACK for that GRANT.
        let mayDeadlock = isUnattended && lacksRole && waitsForACK
        if !mayDeadlock, waits || !waitsForACK || owned.isEmpty {
            persisted = try connection.permitted(Self.selectValues(from: "persisted_variables", waits: waits))?.namedValues
        }
        isLocked = try Self.hasGlobalLock(at: connection)
        // A busy primary has very many locks, and a backup there delays no failover.
        guard isReadOnly, self["performance_schema"] == "ON" else { return hasBackupLock = false }
        // XtraBackup takes LOCK TABLES FOR BACKUP at Percona Server, which has a type of its own (storage/perfschema/pfs_column_types.cc).
        let type = isPercona ? "IN ('BACKUP LOCK', 'BACKUP TABLES')" : "= 'BACKUP LOCK'"
        let holders = try connection.permitted(
            "\(Self.timedSelect) 1 FROM performance_schema.metadata_locks WHERE OBJECT_TYPE \(type) AND LOCK_TYPE = 'SHARED'")
        hasBackupLock = holders?.rows.isEmpty == false
    }

    /// Asks for ``isLocked``.
    package static func hasGlobalLock(at connection: MySQLConnection) throws(ClientError) -> Bool {
        // The statement reads and locks no row, but waits for a global read lock as every write does. The holder of such a lock is not visible
        // without performance_schema.
        do throws(ClientError) { try connection.query("\(timedSelect) 1 FROM performance_schema.setup_objects LIMIT 0 FOR UPDATE") } catch {
            guard case .server(let code) = error.code else { throw error }
            return code == timeIsOver
        }
        return false
    }

    private mutating func readStatus(_ connection: MySQLConnection, waits: Bool) throws(ClientError) {
        let question =
            release < Self.firstWithTables
            ? "SHOW GLOBAL STATUS WHERE Variable_name" : "\(Self.selectValues(from: "global_status", waits: waits)) WHERE VARIABLE_NAME"
        let values = try connection.query("\(question) IN (\(Self.statusList))").namedValues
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
        var (rest, plain) = (text.utf8[...], [UInt8]())
        while let mark = rest.firstIndex(of: UInt8(ascii: "#")) {
            plain += rest[..<mark]
            let word = rest[mark...].prefix { !":,-".utf8.contains($0) }
            rest = rest[word.endIndex...]
            if rest.first == UInt8(ascii: "-") {
                plain += [UInt8(ascii: ",")] + word.suffix(8)
            } else {
                plain += word.dropFirst().drop { (UInt8(ascii: "0")...UInt8(ascii: "9")).contains($0) }
            }
        }
        try self.init(parsing: String(decoding: plain + rest, as: UTF8.self))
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
