import MySQLClient

/// A lock or a table flush for which a replica's applier waits. It explains a replica's lag in an alert, and shows which sessions a
/// failover must kill on the chosen server.
/// SHOW PROCESSLIST always shows that the applier waits. Only performance_schema shows the blocking sessions. They are hidden if
/// performance_schema is off, if an instrument is disabled, or if the account may not read it.
struct ApplierWait {
    /// The state of the waiting thread, such as "Waiting for table flush"; nil if it waits for a row lock.
    var state: String?
    /// The ids of the blocking sessions; empty if they are hidden. For a hidden holder of a row lock: all sessions with locked rows.
    var holders: Set<UInt32>

    /// Whether the applier waits for the sessions that had a table open before a FLUSH TABLES.
    var isFlush: Bool { state == WaitingFlush.state }

    /// - Returns: nil if the applier does not wait for a lock or a flush.
    static func find(among sessions: SessionList, over connection: MySQLConnection) throws(ClientError) -> ApplierWait? {
        let appliers = sessions.all.filter(\.isReplication)
        guard !appliers.isEmpty else { return nil }
        let ids = appliers.map { "\($0.id)" }.joined(separator: ", ")
        let state = appliers.first(where: \.isBlocked)?.state
        let rowWaits =
            "trx_mysql_thread_id FROM information_schema.innodb_trx WHERE trx_state = 'LOCK WAIT' AND trx_mysql_thread_id IN (\(ids))"
        if state == nil, try connection.sessionIDs(rowWaits).isEmpty { return nil }
        var blocking = try connection.sessionIDs(queryForBlockers(of: ids))
        if state == nil, blocking.isEmpty {
            blocking = try connection.sessionIDs("trx_mysql_thread_id FROM information_schema.innodb_trx WHERE trx_lock_structs > 0")
        }
        blocking.subtract(appliers.map(\.id))
        // A worker that waits for the row of another worker is only slow.
        return state == nil && blocking.isEmpty ? nil : ApplierWait(state: state, holders: blocking)
    }

    /// The query for the sessions that block the threads with these ids. `sessionIDs` adds the leading SELECT.
    private static func queryForBlockers(of ids: String) -> String {
        let applier = "(SELECT thread_id FROM performance_schema.threads WHERE processlist_id IN (\(ids)))"
        // `w` is the waiting lock, and `h` another lock on that object. The global read lock and the backup lock have NULL as names.
        let pairs = """
            SELECT h.owner_thread_id FROM performance_schema.metadata_locks w JOIN performance_schema.metadata_locks h \
            ON h.object_type = w.object_type AND h.object_schema <=> w.object_schema AND h.object_name <=> w.object_name
            """
        let ordinary = "('SHARED_HIGH_PRIO', 'SHARED_READ', 'SHARED_WRITE', 'INTENTION_EXCLUSIVE')"
        // Ordinary readers block only the applier's DDL. A stronger lock blocks all its changes, even while that lock is only requested.
        // The exception is SHARED on a table, which only protects the table's definition.
        let ofLocks = """
            \(pairs) WHERE w.lock_status = 'PENDING' AND w.owner_thread_id IN \(applier) \
            AND (w.lock_type NOT IN \(ordinary) AND h.lock_status = 'GRANTED' \
            OR h.lock_type NOT IN \(ordinary) AND (h.lock_type <> 'SHARED' OR h.object_type <> 'TABLE'))
            """
        // After FLUSH TABLES, the applier has its lock, but waits for the sessions that opened the table before the flush. Two kinds of
        // sessions do not block it: later readers, which wait for the flush too, and idle transactions, which have closed the table. An
        // idle session with a stronger lock, as from LOCK TABLES, counts.
        let ofFlush = """
            \(pairs) JOIN performance_schema.threads wt ON wt.thread_id = w.owner_thread_id \
            JOIN performance_schema.threads ht ON ht.thread_id = h.owner_thread_id \
            WHERE wt.processlist_id IN (\(ids)) AND wt.processlist_state = '\(WaitingFlush.state)' AND h.object_type = 'TABLE' \
            AND h.lock_status = 'GRANTED' AND NOT ht.processlist_state <=> '\(WaitingFlush.state)' \
            AND (ht.processlist_command <> 'Sleep' OR h.lock_type NOT IN \(ordinary))
            """
        let ofRows = "SELECT blocking_thread_id FROM performance_schema.data_lock_waits WHERE requesting_thread_id IN \(applier)"
        return
            "processlist_id FROM performance_schema.threads WHERE thread_id IN (SELECT * FROM (\(ofLocks) UNION \(ofFlush) UNION \(ofRows)) b)"
    }
}
