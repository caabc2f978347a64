import BinlogInput
import Common
import MySQLClient
import MySQLWire

/// The statements of a session that changes rows.
extension Target {
    /// How long a session that is killed may need to end, and to release its locks.
    private static let runLockSeconds = 10
    private static let runLock = "kingbus.flashback"

    /// Executes one statement.
    ///
    /// - Parameter takeRow: Takes each row of the answer while it arrives.
    /// - Returns: The number of rows that the statement has found to change.
    /// - Throws: `conflict` if a constraint refuses it, `timedOut` if another session has a lock.
    @discardableResult
    func execute(_ statement: borrowing ByteSink, takeRow: ([[UInt8]?]) -> Void = { _ in }) throws(ToolError) -> Int {
        guard statement.count <= maxStatementBytes else { throw statementIsTooLong(statement.count) }
        var batch = StatementBatch()
        batch.append(statement.bytes)
        var answer: MySQLConnection.Answer?
        try session.run(batch, streamingFrom: 0, takeRow: { takeRow($1) }) { answer = $1 }
        return try rowCount(in: answer)
    }

    /// The number of rows that a statement has found to change.
    ///
    /// - Throws: as ``execute(_:takeRow:)``.
    func rowCount(in answer: MySQLConnection.Answer?) throws(ToolError) -> Int {
        switch answer {
        case .ok(let packet): return Int(clamping: packet.affectedRows)
        case .refused(let packet):
            var error = session.error(for: packet)
            if packet.code == .lockNotGranted { error.code = .timedOut }
            throw packet.isConstraintViolation ? ToolError(.conflict, file: "", packet.message) : error
        case .rows, nil: return 0
        }
    }

    /// Sets `foreign_key_checks`, unless the session has that value.
    func checkForeignKeys(_ isOn: Bool) throws(ToolError) {
        guard isOn != checksForeignKeys else { return }
        try query("SET @@SESSION.foreign_key_checks=\(isOn ? 1 : 0), @@SESSION.timestamp=DEFAULT")
        checksForeignKeys = isOn
    }

    /// Sets the zone to that of the writers, or to UTC, unless the session has it.
    func setZone(isWriters: Bool) throws(ToolError) {
        if let setting = zone.setting(isWriters: isWriters) { try query(setting) }
    }

    /// The end of a locking query that does not wait; empty if the server has none.
    var noWait: String { isMariaDB ? " /*M!100300 NOWAIT */" : " /*!80001 NOWAIT */" }

    /// Prepares the session for an undoing beside other sessions.
    ///
    /// - Parameter isExclusive: Whether to wait until no other run of flashback changes rows there.
    func beginUndoing(isExclusive: Bool) throws(ToolError) {
        try query("COMMIT")
        // If the server logged statements instead of rows, and several rows are equal, a replica might change another one of them.
        if let format = try query("SHOW SESSION VARIABLES LIKE 'binlog_format'").text(row: 0, column: 1), format != "ROW" {
            do throws(ToolError) { try query("SET @@SESSION.binlog_format='ROW'") } catch {
                // With MIXED and READ COMMITTED, the server itself logs rows.
                guard format == "MIXED" else { throw error }
            }
        }
        // Queries see the children that were committed a moment ago, and lock no gaps in which the application inserts rows.
        try query("SET SESSION TRANSACTION ISOLATION LEVEL READ COMMITTED")
        // Behind LOCK TABLES, the default is to wait for a year.
        try query("SET @@SESSION.lock_wait_timeout=LEAST(@@SESSION.innodb_lock_wait_timeout, @@SESSION.lock_wait_timeout)")
        guard isExclusive, try query("SELECT GET_LOCK('\(Self.runLock)', \(Self.runLockSeconds))").text(row: 0, column: 0) != "1" else {
            return
        }
        let holder = try query("SELECT IS_USED_LOCK('\(Self.runLock)')").text(row: 0, column: 0) ?? "0"
        throw ToolError(
            .failure, file: session.endpoint, "another process is undoing changes on this server, in session \(holder)",
            hint: "wait until that process finishes; if its host is down, run KILL \(holder)")
    }

    /// The sessions that may hold a lock for which a statement has waited, as text for the user.
    func lockHolders() -> String {
        let refusal = session.lastRefusal
        defer { session.lastRefusal = refusal }
        let tables = try? session.rows(
            "SELECT PROCESSLIST_ID, OBJECT_SCHEMA, OBJECT_NAME FROM performance_schema.metadata_locks JOIN performance_schema.threads ON "
                + "THREAD_ID=OWNER_THREAD_ID WHERE OBJECT_TYPE='TABLE' AND LOCK_TYPE IN ('SHARED_READ_ONLY', 'SHARED_NO_WRITE', "
                + "'SHARED_NO_READ_WRITE', 'EXCLUSIVE') LIMIT 1")
        let table = tables?.first.map { "session \($0[0]) holds a lock on \(TableName(database: $0[1], table: $0[2]).quoted); " }
        return (table ?? "") + rowLockHolders()
    }

    private func rowLockHolders() -> String {
        let found = try? query(
            "SELECT trx_mysql_thread_id FROM information_schema.INNODB_TRX WHERE trx_rows_locked>0 AND trx_state<>'LOCK WAIT' AND "
                + "trx_mysql_thread_id<>CONNECTION_ID() ORDER BY trx_started LIMIT 3")
        guard let found else { return "the PROCESS privilege is required to identify the session that holds the lock" }
        let ids = found.rows.indices.compactMap { found.text(row: $0, column: 0) }
        guard !ids.isEmpty else { return "no other transaction holds row locks now" }
        let sessions = ids.map { $0 == "0" ? "a prepared XA transaction" : "session \($0)" }
        return "the oldest transactions that hold row locks are: \(sessions.joined(separator: ", "))"
    }

    /// Whether the last statement has failed because of another session's lock.
    var hasMetLock: Bool { [.lockWaitTimeout, .deadlock, .lockNotGranted].contains(session.lastRefusal) }
}

extension ErrorCode {
    /// ER_LOCK_NOWAIT.
    fileprivate static let lockNotGranted = ErrorCode(rawValue: 3572)
}

extension ErrorPacket {
    private static let checkViolated: UInt16 = 3819

    /// Whether a row conflicts with existing rows: SQLSTATE class 23, and ER_CHECK_CONSTRAINT_VIOLATED, which is not in that class.
    fileprivate var isConstraintViolation: Bool { sqlState.hasPrefix("23") || code.rawValue == Self.checkViolated }
}
