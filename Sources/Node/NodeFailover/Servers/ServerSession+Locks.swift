import MySQLWire

/// The sessions that keep a chosen server from becoming the primary.
extension ServerSession {
    private static let replicaThreads = "(SELECT thread_id FROM performance_schema.threads WHERE name LIKE 'thread/sql/replica%')"

    /// A query for the `thread_id` of the sessions that hold a backup lock or a global read lock, or wait for one.
    private static let backups = """
        SELECT owner_thread_id FROM performance_schema.metadata_locks \
        WHERE object_type IN ('BACKUP LOCK', 'BACKUP TABLES', 'GLOBAL') AND lock_type = 'SHARED'
        """

    /// The same for those that block the applier.
    private static let blockers = [
        // They hold a global read lock.
        "\(backups) AND object_type = 'GLOBAL'",
        // They hold a lock on a table for which the applier waits. Plain readers block only its DDL.
        """
        SELECT h.owner_thread_id FROM performance_schema.metadata_locks w JOIN performance_schema.metadata_locks h \
        USING (object_type, object_schema, object_name) \
        WHERE w.lock_status = 'PENDING' AND h.lock_status = 'GRANTED' AND w.owner_thread_id IN \(replicaThreads) \
        AND (w.lock_type <> 'SHARED_WRITE' OR h.lock_type NOT IN ('SHARED', 'SHARED_HIGH_PRIO', 'SHARED_READ', 'SHARED_WRITE'))
        """,
        // The same for a row.
        "SELECT blocking_thread_id FROM performance_schema.data_lock_waits WHERE requesting_thread_id IN \(replicaThreads)",
    ]

    /// A query without SELECT for the ids of the sessions that block the applier.
    static let applierBlockers: String = sessions(of: blockers)

    private static func sessions(of queries: [String]) -> String {
        "processlist_id FROM performance_schema.threads WHERE thread_id NOT IN \(replicaThreads) "
            + "AND thread_id IN (SELECT * FROM (\(queries.joined(separator: " UNION "))) blockers)"
    }

    /// Ends the sessions of a backup, and those that block the applier.
    ///
    /// - Returns: their ids.
    func endLocks() throws(ServerTaskError) -> [String] {
        let holders = try run("SELECT \(Self.sessions(of: [Self.backups] + Self.blockers))")
        let ids = holders.rows.indices.compactMap { holders.text(row: $0, column: 0) }
        for id in ids { kill(id) }
        return ids
    }
}
