import Common
import LogFormat
import MySQLWire
import NodeBase

/// Serves an operator's rotation of two passwords: that of Kingbus's account on the MySQL servers, and that of the replicas at the nodes.
/// The first uses MySQL's dual passwords, so that no login fails meanwhile: the primary accepts the new password in addition, the cluster
/// stores it, and the primary then discards the old one. The *stored* password is the one in the cluster's settings.
/// The admin API calls these functions from any task. Each can be repeated.
extension Failover {
    /// Less than the six seconds for which a follower waits after it has forwarded a request to the leader.
    private static let changeTimeout = Duration.seconds(3)
    private static let loginTimeout = Duration.milliseconds(1500)

    /// The accounts on the primary that have Kingbus's user name and a password. There may be several, one for the host of each node.
    package func ownAccounts(at primary: RegisteredServer) async throws(NodeError) -> [String] {
        try await withTarget(primary, within: Self.loginTimeout) { (target) throws(ServerTaskError) in
            try ServerSession(at: target).ownAccounts().names
        }
    }

    /// Whether a login with the password works now.
    package func accepts(_ password: String, at server: RegisteredServer) async -> Bool {
        let accepts = try? await withTarget(server, within: Self.loginTimeout) { (target) throws(ServerTaskError) in
            var target = target
            target.password = SecretBytes(password.utf8)
            return (try? ServerSession(at: target)) != nil
        }
        return accepts == true
    }

    /// Makes the primary accept a new password in addition to the stored one. The replicas get the change from the primary's binlog.
    package func addPassword(_ password: String, at primary: RegisteredServer) async throws(NodeError) {
        try await withTarget(primary, within: Self.changeTimeout) { (target) throws(ServerTaskError) in
            let session = try ServerSession(at: target)
            try session.confirm()
            let accounts = try session.ownAccounts()
            if accounts.hasSecondPassword { try session.putStoredPasswordFirst(accounts.names) }
            try session.alter(accounts.names, "IDENTIFIED BY \(SQLText.quoted(password)) RETAIN CURRENT PASSWORD")
        }
    }

    /// Makes the primary accept only the stored password.
    package func discardOldPassword(at primary: RegisteredServer) async throws(NodeError) {
        try await withTarget(primary, within: Self.changeTimeout) { (target) throws(ServerTaskError) in
            let session = try ServerSession(at: target)
            try session.confirm()
            let accounts = try session.ownAccounts()
            guard accounts.hasSecondPassword else { return }
            try session.putStoredPasswordFirst(accounts.names)
            try session.alter(accounts.names, "DISCARD OLD PASSWORD")
        }
    }

    /// Gives a replica the current password for the nodes, if it logs in to them as ``ClusterSettings/serverUser``.
    package func renewLogin(at server: RegisteredServer) async throws(NodeError) {
        let login = environment.nodeLogin(of: server.name)
        try await withLockedSession(server, within: Self.changeTimeout) { (session) throws(ServerTaskError) in try session.renew(login) }
    }
}

extension ServerSession {
    fileprivate func alter(_ accounts: [String], _ change: String) throws(ServerTaskError) {
        try runTogether(["ALTER USER " + accounts.map { "\($0) \(change)" }.joined(separator: ", ")])
    }

    /// Makes the stored password the first of an account's two. RETAIN CURRENT PASSWORD and DISCARD OLD PASSWORD both drop the second.
    /// After an interrupted rotation, the stored password is the second, and MySQL does not show that. Dropping it locks the nodes out.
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
