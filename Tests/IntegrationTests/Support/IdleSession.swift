/// A session that stays open, and runs no statement, for as long as this object lives.
final class IdleSession {
    private var session: SQLSession

    /// - Throws: `CommandFailed` if the server refuses the login or a statement.
    init(at server: MySQLServer, as user: String = "root", after sql: String = "DO 1") throws {
        var session = try SQLSession.open(as: user, host: "127.0.0.1", port: server.port, in: nil, within: .seconds(60))
        _ = try session.query(sql, within: .seconds(60))
        self.session = session
    }

    /// Whether nobody has killed it.
    var isOpen: Bool { (try? session.query("DO 1", within: .seconds(60))) != nil }
}
