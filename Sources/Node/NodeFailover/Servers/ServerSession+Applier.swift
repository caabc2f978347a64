import Common
import MySQLClient
import MySQLWire

extension ReplicationChannel {
    /// Whether the applier has given up on a deadlock or a lock wait timeout. Neither shows that the server's rows differ.
    package var isStoppedByLock: Bool { !isApplying && [.deadlock, .lockWaitTimeout].contains(applierErrorCode) }
}

extension ServerSession {
    /// Finds a table whose engine cannot roll back. The server's own ones, such as its log tables, are not replicated.
    private static let tableWithoutRollback: String = """
        SELECT CONCAT(table_schema, '.', table_name) FROM information_schema.tables \
        WHERE table_schema NOT IN (\(SQLText.list(SQLText.systemDatabases))) \
        AND engine IN (SELECT engine FROM information_schema.engines WHERE transactions = 'NO') LIMIT 1
        """

    /// Starts an applier that ``ReplicationChannel/isStoppedByLock``. The applier repeats the transactions that it has rolled back. A
    /// non-transactional table keeps their rows, and could get them twice.
    /// - Throws: an error with a ``ServerTaskError/refusal`` if the server may have such a table.
    func restartApplier() throws(ServerTaskError) {
        let code = try defaultChannel().applierErrorCode
        let grants: Grants
        do throws(ClientError) { grants = try Grants(of: connection) } catch { throw ServerTaskError(reason: error.reason) }
        guard grants.statementToSeeAllTables == nil else {
            throw ServerTaskError(reason: "the Kingbus account cannot see all tables, and some may be non-transactional", refusal: code)
        }
        if case let tables = try run(Self.tableWithoutRollback), !tables.rows.isEmpty {
            let table = tables.text(row: 0, column: 0) ?? ""
            throw ServerTaskError(reason: "the non-transactional table \(table) could get rows twice", refusal: code)
        }
        // An operator may have run STOP REPLICA since the task was decided.
        guard case let channel = try defaultChannel(), channel.isStoppedByLock, channel.isReceiving else {
            throw ServerTaskError(reason: "its replication was stopped or started manually", isOutdated: true)
        }
        try run(DefaultChannel.startApplier)
    }
}
