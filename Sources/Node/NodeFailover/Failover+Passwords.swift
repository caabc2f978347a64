import Common
import LogFormat
import MySQLClient
import MySQLWire
import NodeBase

/// Changes passwords at the servers, for a person. Each function may be called from any task, can be repeated, and throws a ``NodeError`` with
/// the reason as a clause.
extension Failover {
    /// The node that has passed a request on waits for six seconds.
    private static let changeTime = Duration.seconds(3)
    private static let loginTime = Duration.milliseconds(1500)

    /// The accounts at the primary that have the name of Kingbus's user, and a password. Each node may log in as another one.
    package func ownAccounts(at primary: RegisteredServer) async throws(NodeError) -> [String] {
        try await visit(primary, within: Self.loginTime) { (target) throws(ServerTaskError) in
            try ServerSession(at: target).ownAccounts().names
        }
    }

    /// Whether a login with the password works now.
    package func accepts(_ password: String, at server: RegisteredServer) async -> Bool {
        let accepts = try? await visit(server, within: Self.loginTime) { (target) throws(ServerTaskError) in
            target.accepts(password)
        }
        return accepts == true
    }

    /// Lets the primary accept another password beside the stored one. The replicas get that from its binlog.
    package func addPassword(_ password: String, at primary: RegisteredServer) async throws(NodeError) {
        try await visit(primary, within: Self.changeTime) { (target) throws(ServerTaskError) in
            let session = try ServerSession(at: target)
            try target.confirm()
            let accounts = try session.ownAccounts()
            if accounts.hasSecondPassword { try session.putStoredPasswordFirst(accounts.names) }
            try session.alter(accounts.names, "IDENTIFIED BY \(SQLText.quoted(password)) RETAIN CURRENT PASSWORD")
        }
    }

    /// Lets the primary accept only the stored password.
    package func discardOldPassword(at primary: RegisteredServer) async throws(NodeError) {
        try await visit(primary, within: Self.changeTime) { (target) throws(ServerTaskError) in
            let session = try ServerSession(at: target)
            try target.confirm()
            let accounts = try session.ownAccounts()
            guard accounts.hasSecondPassword else { return }
            try session.putStoredPasswordFirst(accounts.names)
            try session.alter(accounts.names, "DISCARD OLD PASSWORD")
        }
    }

    /// Gives a replica the present password for the nodes, if it logs in there as ``ClusterSettings/serverUser``.
    package func renewLogin(at server: RegisteredServer) async throws(NodeError) {
        let login = nodeLogin()
        try await change(server, within: Self.changeTime) { (session) throws(ServerTaskError) in try session.renew(login) }
    }
}

extension ServerTarget {
    fileprivate func accepts(_ password: String) -> Bool {
        var target = self
        target.password = SecretBytes(password.utf8)
        return (try? ServerSession(at: target)) != nil
    }
}

extension ServerSession {
    fileprivate func alter(_ accounts: [String], _ change: String) throws(ServerTaskError) {
        try runTogether(["ALTER USER " + accounts.map { "\($0) \(change)" }.joined(separator: ", ")])
    }

    /// Each change keeps only the first of two passwords. After an interrupted change the stored one is the second, and nothing shows that.
    fileprivate func putStoredPasswordFirst(_ accounts: [String]) throws(ServerTaskError) {
        try alter(accounts, "IDENTIFIED BY \(SQLText.quoted(target.password.withBytes { String(decoding: $0, as: UTF8.self) }))")
    }

    /// - Returns: the names as in a GRANT statement, and whether one of the accounts has two passwords.
    fileprivate func ownAccounts() throws(ServerTaskError) -> (names: [String], hasSecondPassword: Bool) {
        let rows = try run(
            "SELECT User, Host, JSON_CONTAINS_PATH(User_attributes, 'one', '$.additional_password') FROM mysql.user "
                + "WHERE User = \(SQLText.quoted(target.url.user)) AND plugin LIKE '%password' ORDER BY Host")
        guard !rows.rows.isEmpty else { throw ServerTaskError(reason: "\(target.url.user) does not use a password stored in MySQL") }
        let names = rows.rows.indices.map { row in
            [0, 1].map { SQLText.quoted(rows.text(row: row, column: $0) ?? "") }.joined(separator: "@")
        }
        return (names, rows.rows.indices.contains { rows.text(row: $0, column: 2) == "1" })
    }
}
