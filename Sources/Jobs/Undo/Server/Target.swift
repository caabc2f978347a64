import BinlogInput
import Common
import MySQLClient
import MySQLWire

/// The server on which changes are undone, or rows are compared.
final class Target {
    private(set) var session: MySQLSession
    let credentials: Credentials
    /// For messages. It has no password.
    let name: String
    /// The database for the progress of ``RunProgress``.
    let progressDatabase: String
    /// Whether changes are written to the server's binary log.
    let isLogged: Bool
    /// The server's limit for one statement.
    private(set) var maxStatementBytes = 0
    /// The tables as ``schema(of:_:logLine:)`` has read them.
    private(set) var definitions = DatabaseSchema(tables: [], knowsForeignKeys: false)
    /// The user and the host of the session, as a literal.
    private(set) var quotedUser = "''"
    /// The session's `foreign_key_checks`; nil if it is not known.
    var checksForeignKeys: Bool? = false

    /// What ``reconnectIfLost()`` has found at its first call.
    private var identity: [[String]]?

    /// The time zone of the session.
    var zone = SessionZone(writers: .utc)

    var isMariaDB: Bool { session.connection.isMariaDB }
    var isMySQL8OrLater: Bool { !isMariaDB && !session.connection.serverVersion.hasPrefix("5.") }
    /// What its responses show. MariaDB prints -0 as 0, and MySQL 5.7 prints `1.0` in JSON as `1`.
    var shownDetails: ReadBack.Details { isMariaDB ? [] : isMySQL8OrLater ? [.signOfZero, .zerosInJSON] : .signOfZero }

    /// The command's byte, and the header of the packet.
    private static let statementOverheadBytes = 64
    /// A firewall may drop an idle connection without closing it.
    private static let probeMilliseconds: UInt64 = 10_000

    /// Connects, and sets the session variables that the statements need.
    ///
    /// - Parameters:
    ///   - uuid: the `server_uuid` that the server must have; nil for any server.
    ///   - issuer: what the server is known by; nil for any server.
    ///   - isLogged: whether changes are written to the server's binary log.
    ///   - writerZone: nil for the zone with which the server's sessions begin.
    init(
        _ text: String, uuid: String? = nil, issuer: Issuer? = nil, passwordFile: String?, isLogged: Bool = true, writerZone: WriterZone?,
        logLine: (String) -> Void
    ) throws(ToolError) {
        self.isLogged = isLogged
        progressDatabase = isLogged ? RunProgress.database : RunProgress.localDatabase
        let profile = SessionProfile.changingRows(isLogged: isLogged)
        do throws(ClientError) {
            let url: MySQLURL
            do { url = try MySQLURL(parsing: text) } catch { throw ClientError(.unsupported, at: "the target", error.reason) }
            let credentials = try Credentials(for: url.expecting(issuer), passwordFile: passwordFile)
            self.credentials = credentials
            if let warning = credentials.warning { logLine(warning) }
            session = try Self.connect(credentials, profile)
            name = credentials.url.withoutPassword
        } catch { throw ToolError(error) }
        if let uuid {
            let found = try session.value("SELECT @@GLOBAL.server_uuid LIMIT 1")
            guard found.lowercased() == uuid.lowercased() else {
                throw ToolError(
                    .unreachable, file: session.endpoint, "a different server responds at this address, with server_uuid \(found)",
                    hint: "check which server the address points to")
            }
        }
        zone = SessionZone(writers: try checked(writerZone))
        try setSession()
        try session.use(profile)
        let limit = try query("SELECT @@SESSION.max_allowed_packet").text(row: 0, column: 0).flatMap { Int($0) } ?? 0
        maxStatementBytes = limit - Self.statementOverheadBytes
        quotedUser = SQLText.quoted(try session.value("SELECT USER()"))
    }

    private static func connect(_ credentials: Credentials, _ profile: SessionProfile) throws(ClientError) -> MySQLSession {
        var options = profile.options
        options.programName = "flashback"
        // A refused login must not get the hints for statements.
        let connection = try MySQLConnection(to: credentials.url, password: credentials.password, options: options)
        return MySQLSession(connection) { error, _ in Target.error(error) }
    }

    /// Connects again if a proxy has closed the idle connection. Call it only before anything is locked or written.
    ///
    /// - Throws: `unreachable` if another server answers then.
    func reconnectIfLost() throws(ToolError) {
        let question = "SELECT @@GLOBAL.server_id" + (isMariaDB ? "" : ", @@GLOBAL.server_uuid")
        guard let identity else { return identity = try session.rows(question) }
        let timeout = exchange(&session.connection.answerTimeoutMilliseconds, with: Self.probeMilliseconds)
        let isAlive = (try? session.rows(question)) == identity
        session.connection.answerTimeoutMilliseconds = timeout
        guard !isAlive else { return }
        let profile = SessionProfile.changingRows(isLogged: isLogged)
        do throws(ClientError) { session = try Self.connect(credentials, profile) } catch { throw ToolError(error) }
        guard try session.rows(question) == identity else {
            throw ToolError(
                .unreachable, file: name, "a different server now responds at this address; nothing was changed",
                hint: "run the command again")
        }
        try setSession()
        try session.use(profile)
    }

    /// - Throws: unless the session with this id holds the lock of the nodes' tasks. After a restart, another session may have the id.
    func checkSession(_ id: UInt64) throws(ToolError) {
        let isHolder = "ID = \(id) AND COMMAND <> 'Killed' AND IS_USED_LOCK('kingbus.change') = \(id)"
        guard try query("SELECT 1 FROM information_schema.PROCESSLIST WHERE \(isHolder)").rows.isEmpty else { return }
        throw ToolError(.unreachable, file: session.endpoint, "session \(id), which started the rollback, no longer holds its lock")
    }

    /// The zone if the server knows it, or the server's default.
    private func checked(_ writerZone: WriterZone?) throws(ToolError) -> WriterZone {
        if let writerZone {
            do { try query(writerZone.setting) } catch {
                guard session.lastRefusal != nil else { throw error }
                throw ToolError(
                    .usage, file: "--writer-time-zone", error.reason,
                    hint: "specify a time zone that the server knows, or an offset such as +08:00")
            }
            return writerZone
        }
        let names = try query("SELECT @@GLOBAL.time_zone, @@GLOBAL.system_time_zone")
        let name = names.text(row: 0, column: 0) ?? ""
        if (name == "SYSTEM" ? names.text(row: 0, column: 1) : name) == "UTC" { return .utc }
        return WriterZone(name: name) ?? .serverDefault
    }

    private func setSession() throws(ToolError) {
        zone.reset()
        for statement in UndoScript.session { try query(statement) }
    }

    /// The server's tables as they are now.
    ///
    /// - Parameters:
    ///   - names: The tables that are needed; nil for all.
    ///   - rewrite: The new names of the binlog's databases.
    func schema(of names: Set<TableName>?, _ rewrite: DatabaseRewrite, logLine: @escaping (String) -> Void) throws(ToolError) -> SchemaStore
    {
        let schema = try session.read { (connection) throws(ClientError) in
            let some = try connection.databaseSchema(of: names)
            // An empty schema would be reported as one that the user cannot see.
            return some.tables.isEmpty && names != nil ? try connection.databaseSchema() : some
        }
        // Reading the schema has changed the character set, and a later query must not read the same snapshot.
        try setSession()
        try query("COMMIT")
        definitions = schema
        return SchemaStore(schema, of: name, isLive: true, rewrite: rewrite, logLine: logLine)
    }

    /// Executes one statement.
    @discardableResult
    func query(_ sql: String) throws(ToolError) -> ResultSet { try session.query(sql) }

    /// Rolls the session's transaction back after an error, and keeps ``MySQLSession/lastRefusal``, also if that fails.
    ///
    /// - Parameter savepoint: nil for the whole transaction.
    func rollBack(to savepoint: String? = nil) throws(ToolError) {
        let refusal = session.lastRefusal
        defer { session.lastRefusal = refusal }
        try query("ROLLBACK" + (savepoint.map { " TO \($0)" } ?? ""))
    }

    /// The privileges of the user.
    func grants() throws(ToolError) -> Grants { try session.read(Grants.init(of:)) }

    func statementIsTooLong(_ byteCount: Int) -> ToolError {
        ToolError(
            .failure, file: session.endpoint, "a statement of \(byteCount) bytes exceeds the server's max_allowed_packet",
            hint: "increase max_allowed_packet, and run the same command again")
    }

    private static func error(_ error: ClientError) -> ToolError {
        var converted = ToolError(error)
        if converted.code == .notPermitted {
            converted.hint =
                "--verify requires SELECT on the tables; --repair also requires INSERT, UPDATE, DELETE and TRIGGER, plus CREATE, SELECT, "
                + "INSERT and UPDATE on \(RunProgress.database).* (with --disable-log-bin, on \(RunProgress.localDatabase).*)"
        }
        if case .server(.optionPreventsStatement) = error.code {
            converted.hint = "if this server is no longer the primary, run the same command on the new primary"
        }
        return converted
    }
}
