import Common
import MySQLWire

/// The sets of errant transactions whose rollback has started on a former primary. They are stored in a table on that server, so that any
/// leader can continue an interrupted ``ErrantRollback``. `flashback` can continue a run only with the same set; with a larger one, it
/// would roll back some transactions twice. So errant transactions that appear later become a part of their own.
struct RollbackProgress {
    static let database = "kingbus_flashback_local"
    /// The privileges that the node and `flashback` need in that database.
    static let privileges = ["SELECT", "INSERT", "UPDATE", "CREATE", "DROP"]
    private static let table = "\(database).surplus"

    /// The transactions of one `flashback` run.
    struct Part: Hashable {
        /// Counts from 1, in the order in which the parts are rolled back.
        var number: Int
        var gtids: GTIDSet
        var isRolledBack = false
    }

    let session: ServerSession

    func parts() throws(ServerTaskError) -> [Part] {
        let tables = try session.run(
            "SELECT 1 FROM information_schema.TABLES WHERE TABLE_SCHEMA = '\(Self.database)' AND TABLE_NAME = 'surplus'")
        guard !tables.rows.isEmpty else { return [] }
        let rows = try session.run("SELECT number, gtids, is_undone FROM \(Self.table) ORDER BY number")
        return try rows.rows.indices.map { row throws(ServerTaskError) in
            guard let number = rows.text(row: row, column: 0).flatMap({ Int($0) }),
                let gtids = try? GTIDSet(parsing: rows.text(row: row, column: 1) ?? "")
            else { throw ServerTaskError(reason: "its table \(Self.table) cannot be read") }
            return Part(number: number, gtids: gtids, isRolledBack: rows.text(row: row, column: 2) == "1")
        }
    }

    /// Flushes all earlier commits to disk, whatever `innodb_flush_log_at_trx_commit` is. InnoDB does that for each new table, and FLUSH
    /// would need another privilege. The session must have ``ExclusiveWrites``.
    func flush() throws(ServerTaskError) {
        try session.run("CREATE TABLE IF NOT EXISTS \(Self.database).flushed (id INT PRIMARY KEY) ENGINE = InnoDB")
        try session.run("DROP TABLE \(Self.database).flushed")
    }

    /// The session must have ``ExclusiveWrites``.
    func store(_ part: Part) throws(ServerTaskError) {
        try session.run("CREATE DATABASE IF NOT EXISTS \(Self.database)")
        try session.run(
            "CREATE TABLE IF NOT EXISTS \(Self.table) (number INT PRIMARY KEY, gtids LONGTEXT CHARACTER SET ascii NOT NULL, "
                + "is_undone BOOL NOT NULL) ENGINE = InnoDB")
        try session.run(
            "INSERT INTO \(Self.table) VALUES (\(part.number), '\(part.gtids)', \(part.isRolledBack)) "
                + "ON DUPLICATE KEY UPDATE is_undone = \(part.isRolledBack)")
    }
}

extension ServerSession {
    /// Drops the database with the ``RollbackProgress``. Call this only after the cluster log has recorded that the rollback is complete.
    func removeRollbackProgress() throws(ServerTaskError) {
        let writes = ExclusiveWrites(session: self)
        // With skip_show_database, SHOW DATABASES needs a privilege.
        if try !run("SELECT 1 FROM information_schema.SCHEMATA WHERE SCHEMA_NAME = '\(RollbackProgress.database)'").rows.isEmpty {
            try writes.begin()
            try run("DROP DATABASE IF EXISTS \(RollbackProgress.database)")
        }
        // This is needed even without the database: an earlier leader may have failed before it restored the variables.
        try writes.end()
    }
}
