import MySQLClient

/// Finds a `FLUSH TABLES` on a replica that waits for a long query, such as a report. mysqldump flushes before its global read lock.
/// Failover treats the flush as a backup lock, even if it does not block the applier. After a promotion, writes to the report's tables
/// would wait for the flush, and then all commits would wait for the backup.
enum WaitingFlush {
    /// The state of the flushing session, and of all sessions that the flush blocks.
    static let state: String = "Waiting for table flush"

    private static let flushes: String =
        "performance_schema.threads WHERE name LIKE '%/one_connection' AND processlist_state = '\(state)' AND processlist_info LIKE '%FLUSH%'"

    /// Whether a server has a waiting flush; false without performance_schema.
    static func exists(at connection: MySQLConnection) throws(ClientError) -> Bool {
        try !connection.sessionIDs("processlist_id FROM \(flushes)").isEmpty
    }

    /// The flushing sessions, and the sessions for which they wait, as far as performance_schema shows them. Killing only the flush would
    /// leave the tables of those queries blocked.
    static func sessions(at connection: MySQLConnection) throws(ClientError) -> Set<UInt32> {
        let flushing = try SessionList(ofReplica: connection).clients.filter { $0.state == state && $0.text.uppercased().contains("FLUSH") }
        guard let seconds = flushing.map(\.seconds).max() else { return [] }
        let reports = """
            processlist_id FROM performance_schema.threads WHERE name LIKE '%/one_connection' AND processlist_command <> 'Sleep' \
            AND NOT processlist_state <=> '\(state)' AND processlist_time >= \(seconds) AND thread_id IN (SELECT owner_thread_id \
            FROM performance_schema.metadata_locks WHERE object_type = 'TABLE' AND object_schema <> 'performance_schema')
            """
        return try connection.sessionIDs(reports).union(flushing.map(\.id))
    }
}
