import Common
import MySQLClient
import MySQLWire

/// A session on the primary that has been writing for a second or more, and so can delay a switchover or be aborted by it. `SET GLOBAL
/// super_read_only = ON` waits for the session's statement or lock, and its transaction cannot commit after that.
package struct RunningWrite: Hashable, Sendable {
    package var id: UInt64
    package var user: String
    package var seconds: UInt64
    /// The rows that its transaction has changed.
    package var rows: UInt64
    /// The first word of its statement; nil if none runs. The rest may contain data or a password.
    package var statement: String?

    static let maxCount = 20

    /// Statements that count as writes even before they have changed a row, or without a transaction.
    private static let verbs: Set = [
        "INSERT", "UPDATE", "DELETE", "REPLACE", "LOAD", "ALTER", "CREATE", "DROP", "RENAME", "TRUNCATE", "OPTIMIZE", "REPAIR",
    ]

    /// The sessions that hold the lock for which a read-only setting waits. The list is empty without the performance schema.
    private static let lockQuery = """
        SELECT t.processlist_id FROM performance_schema.metadata_locks l JOIN performance_schema.threads t ON t.thread_id = l.owner_thread_id
        WHERE l.object_type = 'GLOBAL' AND l.lock_type = 'INTENTION_EXCLUSIVE' AND l.lock_status = 'GRANTED'
        """

    private static let sessionQuery = """
        SELECT p.id, p.user, GREATEST(p.time, COALESCE(TIMESTAMPDIFF(SECOND, t.trx_started, NOW()), 0)) AS seconds,
        COALESCE(t.trx_rows_modified, 0), LEFT(p.info, 1000)
        FROM information_schema.processlist p LEFT JOIN information_schema.innodb_trx t ON t.trx_mysql_thread_id = p.id
        HAVING seconds >= 1 ORDER BY seconds DESC, p.id
        """

    /// Queries a server for its running writes, the oldest first. This blocks the thread.
    static func all(at target: ServerTarget) throws(ServerTaskError) -> [RunningWrite] {
        let session = try ServerSession(at: target)
        // InnoDB shows the start of a transaction in the system's time zone.
        try session.run("SET SESSION time_zone = 'SYSTEM', max_execution_time = 1000")
        let holders: [String?] = (try? session.run(lockQuery))?.firstColumn ?? []
        let sessions = try session.run(sessionQuery)
        let writes = sessions.rows.indices.compactMap { row -> RunningWrite? in
            func number(_ column: Int) -> UInt64 { sessions.text(row: row, column: column).flatMap { UInt64($0) } ?? 0 }
            let verb = sessions.text(row: row, column: 4).map { StatementWords(Array($0.utf8).span.bytes).first }
            guard number(3) > 0 || verbs.contains(verb ?? "") || holders.contains(sessions.text(row: row, column: 0)) else { return nil }
            return RunningWrite(
                id: number(0), user: sessions.text(row: row, column: 1) ?? "", seconds: number(2), rows: number(3), statement: verb)
        }
        return Array(writes.prefix(maxCount))
    }
}
