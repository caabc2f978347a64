import MySQLClient

/// The connections and row lock waits on a primary. A commit that flow control delays keeps its connection and its row locks, so flow
/// control monitors both numbers, and pauses throttling if sessions pile up.
struct SessionCounts: Hashable, Sendable {
    /// `Threads_connected`.
    var connections: Int
    /// `Innodb_row_lock_current_waits`.
    var rowLockWaits: Int
    var maxConnections: Int

    /// Smaller rises happen by chance. Kingbus itself opens and closes a few connections.
    private static let minRise: (connections: Int, rowLockWaits: Int) = (10, 3)

    /// Whether there are clearly more connections or row lock waits than before, or half of the free connections are gone.
    func hasPiledUp(since before: SessionCounts) -> Bool {
        let allowed = min(max(Self.minRise.connections, before.connections / 10), (maxConnections - before.connections) / 2)
        return connections - before.connections >= allowed
            || rowLockWaits - before.rowLockWaits >= max(Self.minRise.rowLockWaits, before.rowLockWaits / 2)
    }

    /// The query has a time limit because it can wait for the privilege cache lock, which a GRANT holds until it gets its ACK.
    private static let query: String = """
        SELECT /*+ MAX_EXECUTION_TIME(300) */ VARIABLE_VALUE FROM performance_schema.global_status \
        WHERE VARIABLE_NAME IN ('Innodb_row_lock_current_waits', 'Threads_connected') ORDER BY VARIABLE_NAME
        """

    /// Queries a server. Returns nil if the server refuses the query or needs too long, and throws if the connection fails.
    static func read(of facts: ObservedServer, over connection: MySQLConnection) throws(ClientError) -> SessionCounts? {
        do throws(ClientError) {
            // InnoDB counts the waits without a lock. The number can drift below zero, and is then shown as a huge one.
            let values = try connection.query(query).firstColumn.compactMap { UInt64($0) }.map { Int(Int32(truncatingIfNeeded: $0)) }
            guard values.count == 2, let limit = facts["max_connections"].flatMap({ Int32($0) }) else { return nil }
            return SessionCounts(connections: values[1], rowLockWaits: values[0], maxConnections: Int(limit))
        } catch {
            guard case .server = error.code else { throw error }
            return nil
        }
    }
}
