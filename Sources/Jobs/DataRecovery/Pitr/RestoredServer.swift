import Common
import MySQLClient
import MySQLWire

/// A MySQL server on which a backup was restored.
struct RestoredServer: NameFolding {
    /// The variables that a recovery changes only while it runs.
    static let changedVariables: [String] = [
        "replica_parallel_type", "replica_parallel_workers", "replica_preserve_commit_order", "sync_binlog",
        "innodb_flush_log_at_trx_commit", "innodb_log_writer_threads",
    ]

    var replica: ReplicaServer
    /// The values of those ``changedVariables`` that it has, by these names.
    var values: [String: String] = [:]
    /// The value of ``PitrNote/variable``.
    var noteText: String = ""
    /// Whether it has a database besides MySQL's own.
    var hasDatabases: Bool = false
    /// Whether `Orders` and `orders` are one table there.
    var ignoresLetterCase: Bool = false
    /// Whether `relay_log_space_limit` is set.
    var limitsRelayLogs: Bool = false
    /// Its `system_time_zone`.
    var systemTimeZone: String = "UTC"
    /// Whether it can read from a node with TLS. Some builds of MySQL 5.7 have no TLS 1.2.
    var hasTLS: Bool = true
    /// How many names of the recovery's channel it has refused in this run: see ``ApplierFailure/isBlockedByFile``.
    var blockedChannelCount: Int = 0

    var facts: ObservedServer { replica.facts }
    var dialect: PitrDialect {
        let present = facts.channels.compactMap { PitrDialect.number(ofChannel: $0.name) }.first
        return PitrDialect(of: facts.release, channelNumber: (present ?? 1) + blockedChannelCount)
    }

    /// Whether a parallel applier can wait forever there: if the relay logs are full, and a lost connection has truncated a transaction
    /// (MySQL's bug 117407). From 9.3 on, the applier always has workers.
    var mayHangWithWorkers: Bool { limitsRelayLogs && facts.release >= ServerVersion(8, 0, 38) && facts.release < ServerVersion(9, 3, 0) }

    /// Nil unless a recovery was begun and not finished.
    var note: PitrNote? { lastNote.flatMap { $0.hasEnded ? nil : $0 } }

    /// The note, also if its recovery has ended.
    var lastNote: PitrNote? { PitrNote(parsing: noteText) }

    /// The filter with which it has got transactions; nil if all its tables are at its GTIDs.
    var usedFilter: ReplayFilter? { lastNote.flatMap { facts.executed.isSubset(of: $0.unfiltered) ? nil : $0.filter } }

    /// The transactions that earlier runs have skipped. Their rows stay protected in all later runs.
    var skipped: GTIDSet { lastNote?.skipped.intersection(facts.executed) ?? GTIDSet() }

    /// The channel of an unfinished recovery. Without a note, a channel with this name is not the command's.
    var ownChannel: ReplicationChannel? { note == nil ? nil : facts.channels.first { $0.name == dialect.channel } }

    /// The `server_id` that a recovery gives it. A replica silently skips transactions with its own number, so it must not keep the number
    /// of the server from which the backup was made. Hints of other commands suggest `unusedServerID` itself.
    var newServerID: UInt32 { facts.unusedServerID | 1 << 31 }
}

extension RestoredServer {
    /// A killed command keeps its lock until its last statement ends.
    private static let lockSeconds = 10

    /// Makes sure that no other `pitr` works on the server. The lock ends with the session, or at once in a dry run.
    static func lock(in session: MySQLSession, isDryRun: Bool) throws(ToolError) {
        guard try session.value("SELECT GET_LOCK('\(PitrPlan.channel)', \(lockSeconds))") == "1" else {
            throw .refusal(
                "another kingbus-ctl pitr is already running against it",
                "wait for that command, or stop it; SELECT IS_USED_LOCK('\(PitrPlan.channel)') on the server shows its connection ID")
        }
        if isDryRun { try session.query("DO RELEASE_LOCK('\(PitrPlan.channel)')") }
    }

    /// Asks the server. Nothing is changed there.
    init(of connection: MySQLConnection) throws(ClientError) {
        replica = try ReplicaServer(of: connection)
        guard facts.release >= PitrPlan.oldestRelease else { return }
        let names = (Self.changedVariables.map(dialect.name(of:)) + ["tls_version"]).map(SQLText.quoted).joined(separator: ", ")
        let rows = try connection.query("SHOW GLOBAL VARIABLES WHERE Variable_name IN (\(names))")
        var found: [String: String] = [:]
        for row in rows.rows.indices { found[rows.text(row: row, column: 0) ?? ""] = rows.text(row: row, column: 1) }
        for name in Self.changedVariables { values[name] = found[dialect.name(of: name)] }
        hasTLS = !dialect.isOld || found["tls_version"]?.contains("TLSv1.2") == true
        // SHOW VARIABLES would truncate a long note.
        let answer = try connection.query(
            """
            SELECT @@GLOBAL.\(dialect.name(of: PitrNote.variable)), \
            EXISTS (SELECT 1 FROM information_schema.schemata \
            WHERE schema_name NOT IN (\(SQLText.list(SQLText.systemDatabases)))), \
            @@GLOBAL.lower_case_table_names <> 0, @@GLOBAL.relay_log_space_limit <> 0, @@GLOBAL.system_time_zone
            """)
        noteText = answer.text(row: 0, column: 0) ?? ""
        hasDatabases = answer.text(row: 0, column: 1) == "1"
        ignoresLetterCase = answer.text(row: 0, column: 2) == "1"
        limitsRelayLogs = answer.text(row: 0, column: 3) == "1"
        systemTimeZone = answer.text(row: 0, column: 4) ?? ""
    }
}
