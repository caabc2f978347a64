import Common
import MySQLWire

extension SQLEvaluator {
    mutating func resultSet(of show: SQLShow) throws(SQLError) -> SQLResultSet {
        let all = try unfiltered(show.subject)
        var rows: [[SQLValue]] = []
        for values in all.rows where try isShown(values, of: all, show) {
            if isCompared(values, in: show), !facts.isCaughtUp { throw interruption(for: .committed) }
            for value in values { try charge(value.text?.utf8.count ?? 0) }
            rows.append(values)
        }
        return SQLResultSet(columns: all.columns, rows: rows)
    }

    /// Whether a row is a variable that clients compare with another server's. This applies only if the statement selects variables: clients that
    /// read all of them need other ones.
    private func isCompared(_ values: [SQLValue], in show: SQLShow) -> Bool {
        guard case .variables = show.subject, show.like != nil || show.filter != nil else { return false }
        return values.first?.text.flatMap { SystemVariable.table[$0] }?.isCompared ?? false
    }

    /// LIKE applies to the first column, and WHERE to any.
    private mutating func isShown(_ values: [SQLValue], of all: SQLResultSet, _ show: SQLShow) throws(SQLError) -> Bool {
        if let like = show.like, let pattern = try value(of: like).text {
            return try matches(values.first?.text ?? "", pattern, "\\")
        }
        guard let filter = show.filter else { return true }
        row = SQLRow(columns: all.columns, values: values)
        defer { row = nil }
        return try value(of: filter).truth ?? false
    }

    private func unfiltered(_ subject: SQLShow.Subject) throws(SQLError) -> SQLResultSet {
        switch subject {
        case .variables(let scope): return variables(scope)
        case .status(let scope): return status(scope)
        case .binaryLogStatus: return binaryLogStatus
        case .binaryLogs: return binaryLogs
        case .replicas(let isOldName): return replicas(isOldName: isOldName)
        case .replicaStatus(let isOldName): return replicaStatus(isOldName: isOldName)
        case .grants: return grants
        case .warnings: return SQLResultSet(columns: [.text("Level"), .integer("Code"), .text("Message")], rows: [])
        case .processList: return processList
        case .databases:
            // A client would take an empty list for a server without tables, and would make an empty backup without an error.
            throw SQLError(
                1227, "42000",
                "Access denied; you need (at least one of) the SHOW DATABASES privilege(s) for this operation; this is a Kingbus binlog server,"
                    + " which has no databases")
        case .engines:
            return SQLResultSet(
                columns: [.text("Engine"), .text("Support"), .text("Comment"), .text("Transactions"), .text("XA"), .text("Savepoints")],
                rows: [])
        case .firstBinlogEvent: return firstBinlogEvent
        case .collations: return collations
        case .characterSets: return characterSets
        case .unsupported(let words): throw .unsupported("SHOW \(words)")
        }
    }

    // MARK: - Variables

    private func variables(_ scope: SQLVariableScope) -> SQLResultSet {
        let isGlobal = scope == .global
        let shown = SystemVariable.sorted.filter { $0.exists(in: facts) && !(isGlobal && $0.scope == .session) }
        return pairs(shown.map { ($0.name, $0.shown(serverOrSessionValue(of: $0, isGlobal: isGlobal))) })
    }

    private func status(_ scope: SQLVariableScope) -> SQLResultSet {
        // MySQL does not show the compression in SHOW GLOBAL STATUS.
        pairs(
            (scope == .global ? [] : compressionStatus) + semiSyncStatus + [
                ("Ssl_cipher", .text(facts.connection.tls?.cipher ?? "")),
                ("Ssl_version", .text(facts.connection.tls?.version ?? "")),
                ("Threads_connected", .integer(Int64(facts.processes.count))),
                ("Threads_running", .integer(Int64(facts.processes.count { $0.command != "Sleep" }))),
                ("Uptime", SQLValue(facts.uptimeSeconds)),
            ])
    }

    private var compressionStatus: [(String, SQLValue)] {
        let compression = facts.connection.compression
        let isOn = ("Compression", SQLValue.text(compression == nil ? "OFF" : "ON"))
        // MySQL added the other two with zstd.
        guard facts.version.isMySQL(from: 80018) else { return [isOn] }
        return [
            isOn, ("Compression_algorithm", .text(compression?.algorithm.rawValue ?? "")),
            ("Compression_level", SQLValue(UInt64(compression?.level ?? 0))),
        ]
    }

    /// Under both of MySQL's names, because some monitors know only one of them.
    private var semiSyncStatus: [(String, SQLValue)] {
        ["master", "source"].flatMap { name in
            [
                ("Rpl_semi_sync_\(name)_clients", SQLValue(facts.semiSyncReplicas)), ("Rpl_semi_sync_\(name)_status", .text("ON")),
            ]
        }
    }

    private func pairs(_ pairs: [(String, SQLValue)]) -> SQLResultSet {
        SQLResultSet(
            columns: [.text("Variable_name"), .text("Value")],
            rows: pairs.map { [.text($0.0), .text($0.1.text ?? "")] })
    }

    // MARK: - Connections

    private var grants: SQLResultSet {
        let user = facts.connection.user
        return SQLResultSet(
            columns: [.text("Grants for \(user)@%")],
            rows: [[.text("GRANT PROCESS, REPLICATION SLAVE, REPLICATION CLIENT ON *.* TO \(SQLText.identifier(user))@`%`")]])
    }

    var processList: SQLResultSet {
        SQLResultSet(
            columns: [
                .integer("Id"), .text("User"), .text("Host"), .text("db"), .text("Command"), .integer("Time"), .text("State"),
                .text("Info"),
            ],
            rows: facts.processes.map {
                [
                    SQLValue($0.id), .text($0.user), .text($0.host), $0.database.map(SQLValue.text) ?? .null, .text($0.command),
                    SQLValue($0.seconds), .text($0.state), $0.info.map(SQLValue.text) ?? .null,
                ]
            })
    }

    // MARK: - Character sets

    private var collations: SQLResultSet {
        SQLResultSet(
            columns: [
                .text("Collation"), .text("Charset"), .integer("Id"), .text("Default"), .text("Compiled"), .integer("Sortlen"),
            ],
            rows: CharacterSet.all(in: facts.version).map {
                [.text($0.collation), .text($0.name), SQLValue(UInt64($0.collationID)), .text("Yes"), .text("Yes"), .integer(1)]
            })
    }

    private var characterSets: SQLResultSet {
        SQLResultSet(
            columns: [.text("Charset"), .text("Description"), .text("Default collation"), .integer("Maxlen")],
            rows: CharacterSet.all(in: facts.version).map {
                [.text($0.name), .text($0.name), .text($0.collation), SQLValue(UInt64($0.maxBytesPerCharacter))]
            })
    }
}
