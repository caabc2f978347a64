import Common
import MySQLClient
import MySQLWire

/// Prepared XA transactions on the server. None of this uses XA RECOVER, which needs a privilege of its own.
///
/// An XID is given as in statements: `X'6b',X'',1`. The session must not be in a transaction.
extension Target {
    /// Whether the server has a transaction with this XID.
    func isPrepared(_ xid: String) throws(ToolError) -> Bool {
        guard try run("XA START \(xid)", unless: [.duplicateXID]) else { return true }
        try query("XA END \(xid)")
        try query("XA ROLLBACK \(xid)")
        return false
    }

    /// Rolls a prepared transaction back, if the server still has it.
    func rollBack(_ xid: String) throws(ToolError) { _ = try run("XA ROLLBACK \(xid)", unless: [.unknownXID, .rolledBackXID]) }

    /// Whether there are other transactions, and all of them are prepared and without a session. These do not end by themselves.
    func hasOnlyPreparedTransactions() throws(ToolError) -> Bool {
        let answer = try query(
            "SELECT MIN(trx_mysql_thread_id=0 AND trx_state='RUNNING') FROM information_schema.INNODB_TRX "
                + "WHERE trx_mysql_thread_id<>CONNECTION_ID() AND trx_lock_structs>0")
        return answer.text(row: 0, column: 0) == "1"
    }

    /// - Returns: false if the server refuses the statement with one of these errors.
    private func run(_ sql: String, unless expected: Set<ErrorCode>) throws(ToolError) -> Bool {
        do throws(ToolError) { try query(sql) } catch {
            guard let code = session.lastRefusal, expected.contains(code) else { throw error }
            return false
        }
        return true
    }
}

extension ErrorCode {
    /// XAER_NOTA, XA_RBROLLBACK and XAER_DUPID.
    fileprivate static let unknownXID = ErrorCode(rawValue: 1397)
    fileprivate static let rolledBackXID = ErrorCode(rawValue: 1402)
    fileprivate static let duplicateXID = ErrorCode(rawValue: 1440)
}
