import MySQLWire

/// The named lock that a session holds while it changes a server. With it, a former leader can change nothing, however long it or its packets were
/// delayed.
///
/// 1. A session first takes the lock, and then lets a majority confirm that its node leads. Only after that does it change anything.
/// 2. So a session that can still change something has held the lock since before the next leader was elected, and that leader sees it.
/// 3. A leader uses no answer of a server at which another session holds the lock. It ends that session first.
///
/// A task that has missed its time limit is ended in the same way, because its statement may still wait at the server, or in the network.
///
/// A bypass holds the same lock, so that it cannot succeed together with a failover.
package enum TaskLock {
    private static let name = "'kingbus.change'"

    package static let release: String = "DO RELEASE_LOCK(\(name))"

    /// Returns 0 if the session has got the lock within `seconds`. Otherwise it returns the id of the holder, or NULL if that has just ended.
    package static func take(within seconds: Int) -> String { "SELECT IF(GET_LOCK(\(name), \(seconds)), 0, IS_USED_LOCK(\(name)))" }

    /// Ask this before the other questions. Their answers then show all that an earlier holder has changed.
    package static func isHeld(at connection: MySQLConnection) throws(ClientError) -> Bool {
        // The LIMIT overrides the server's sql_select_limit.
        let rows = try connection.query("SELECT IS_USED_LOCK(\(name)) LIMIT 1")
        return !rows.rows.isEmpty && rows.text(row: 0, column: 0) != nil
    }
}
