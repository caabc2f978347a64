import Common
import Job
import MySQLClient
import MySQLWire

/// The sessions of `restore`. Values are read as they are stored, and times are in UTC.
extension MySQLSession {
    /// Gives a connection the variables for copying. Its errors have ``name`` as their place.
    static func copying(over connection: MySQLConnection) throws(ToolError) -> MySQLSession {
        let name = Self.name(of: connection)
        let session = MySQLSession(connection) { error, statement in
            let place = statement.map { " in \($0.prefix(100).split(separator: "\n").first ?? "")" } ?? ""
            return ToolError(ToolError(server: error).code, file: name, error.reason + place, hint: error.hint)
        }
        try session.use(.copying)
        // A session is idle while another one loads or replays, and while a person reads the plan. That may take a week.
        try session.rows("SET wait_timeout = 604800")
        return session
    }

    /// Logs in at a user's server.
    ///
    /// - Throws: also if it runs MariaDB.
    static func copying(at credentials: Credentials) throws(ToolError) -> MySQLSession {
        let connection: MySQLConnection
        do {
            connection = try MySQLConnection(to: credentials.url, password: credentials.password, options: SessionProfile.copying.options)
        } catch {
            throw ToolError(server: error)
        }
        guard !connection.isMariaDB else { throw ToolError(.failure, "\(connection.endpoint) runs MariaDB, not MySQL") }
        return try copying(over: connection)
    }

    /// The server in messages.
    var name: String { Self.name(of: connection) }

    private static func name(of connection: MySQLConnection) -> String {
        connection.endpoint == PrivateServer.endpoint ? PrivateServer.name : connection.endpoint
    }

    /// The server's answer, also if it is a refusal.
    func answer(to statement: RawSpan) throws(ToolError) -> MySQLConnection.Answer {
        var batch = StatementBatch()
        batch.append(statement)
        var answer = MySQLConnection.Answer.rows(ResultSet(columns: []))
        try run(batch) { answer = $1 }
        return answer
    }

    /// The users' databases that the session may see.
    func databases() throws(ToolError) -> Set<String> {
        // MySQL 5.7 takes each folder of its data directory for a database.
        Set(try rows("SHOW DATABASES").compactMap(\.first).filter { !$0.hasPrefix("#mysql50#") }).subtracting(SQLText.systemDatabases)
    }

    /// The tables in those databases, each with its engine. Views are left out.
    func tables() throws(ToolError) -> [TableName: String] {
        let system = SQLText.list(SQLText.systemDatabases)
        let found = try rows(
            "SELECT table_schema, table_name, engine FROM information_schema.tables WHERE table_type = 'BASE TABLE'"
                + " AND table_schema NOT IN (\(system))")
        return Dictionary(found.map { (TableName(database: $0[0], table: $0[1]), $0[2]) }) { first, _ in first }
    }

    /// Drops tables of the private server, also if others refer to them.
    func drop(_ tables: some Sequence<TableName>) throws(ToolError) {
        try rows("SET foreign_key_checks = 0")
        for table in tables { try rows("DROP TABLE IF EXISTS \(table.quoted)") }
    }

    /// Whether a table or a view has this name.
    ///
    /// - Throws: also if the user may not know that.
    func has(_ table: TableName) throws(ToolError) -> Bool {
        guard let error = try refusal(of: "SELECT 1 FROM \(table.quoted) LIMIT 0") else { return true }
        // No such database or table.
        guard [1049, 1146].contains(error.code.rawValue) else { throw ToolError(.notPermitted, "\(name): \(error.message)") }
        return false
    }
}
