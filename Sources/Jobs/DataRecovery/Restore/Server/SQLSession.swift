import ClusterAPI
import Common
import Job
import MySQLClient
import MySQLWire

/// A connection whose settings do not depend on the server's defaults. Values are read as they are stored, and times are in UTC.
struct SQLSession {
    /// The server's own databases.
    static let systemDatabases: Set<String> = ["mysql", "sys", "information_schema", "performance_schema"]

    /// A statement may read a whole table, so only a silent machine ends the waiting.
    static var options: MySQLConnection.Options {
        var options = MySQLConnection.Options()
        options.answerTimeoutMilliseconds = 30 * 86_400_000
        options.linkTimeoutMilliseconds = 120_000
        options.maxResultBytes = 1 << 30
        return options
    }

    /// The mode takes every value that a table can have. The checksums show if a value was changed.
    static let settings: String =
        "SET NAMES utf8mb4, time_zone = '+00:00', sql_mode = 'NO_AUTO_VALUE_ON_ZERO,ALLOW_INVALID_DATES,NO_ENGINE_SUBSTITUTION', autocommit = 1"

    let connection: MySQLConnection
    /// The server in messages.
    let name: String

    init(_ connection: MySQLConnection, name: String? = nil) throws(ToolError) {
        self.connection = connection
        self.name = name ?? connection.endpoint
        try rows(
            Self.settings + ", character_set_results = binary, sql_select_limit = 18446744073709551615, max_join_size = DEFAULT,"
                + " sql_big_selects = 1, sql_safe_updates = 0, max_execution_time = 0, sql_quote_show_create = 1, net_write_timeout = 86400,"
                + " completion_type = 0")
    }

    /// Logs in at a user's server.
    init(_ credentials: Credentials) throws(ToolError) {
        let connection: MySQLConnection
        do { connection = try MySQLConnection(to: credentials.url, password: credentials.password, options: Self.options) } catch {
            throw ToolError(server: error)
        }
        guard !connection.isMariaDB else { throw ToolError(.failure, "\(connection.endpoint) runs MariaDB, and not MySQL") }
        try self.init(connection)
    }

    var release: ServerVersion { ServerVersion(parsing: connection.serverVersion) }

    /// The server's answer, also if it is a refusal.
    func answer(to statement: RawSpan) throws(ToolError) -> MySQLConnection.Answer {
        var batch = StatementBatch()
        batch.append(statement)
        var answer = MySQLConnection.Answer.rows(ResultSet(columns: []))
        do { try connection.run(batch) { answer = $1 } } catch { throw failure(error) }
        return answer
    }

    /// The server's error for a statement; nil if it was executed.
    func refusal(of statement: String) throws(ToolError) -> ErrorPacket? {
        let bytes = Array(statement.utf8)
        guard case .refused(let packet) = try answer(to: bytes.span.bytes) else { return nil }
        return packet
    }

    func result(_ statement: String) throws(ToolError) -> ResultSet {
        do { return try connection.query(statement) } catch { throw failure(error, of: statement) }
    }

    /// The rows of the answer, with an empty text for NULL.
    @discardableResult
    func rows(_ statement: String) throws(ToolError) -> [[String]] {
        try result(statement).rows.map { $0.map { String(decoding: $0 ?? [], as: UTF8.self) } }
    }

    /// The first value of the answer; empty if there is none.
    func value(_ statement: String) throws(ToolError) -> String { try rows(statement).first?.first ?? "" }

    /// - Parameter expression: of SQL, with a GTID set as its value.
    func gtids(_ expression: String = "@@GLOBAL.gtid_executed") throws(ToolError) -> GTIDSet {
        let text = try value("SELECT \(expression)")
        do { return try GTIDSet(parsing: text) } catch { throw ToolError(.failure, "\(name): its GTIDs cannot be read: \(error)") }
    }

    /// The users' databases that the session may see.
    func databases() throws(ToolError) -> Set<String> {
        // MySQL 5.7 takes each folder of its data directory for a database.
        Set(try rows("SHOW DATABASES").compactMap(\.first).filter { !$0.hasPrefix("#mysql50#") }).subtracting(Self.systemDatabases)
    }

    /// The tables in those databases, each with its engine. Views are left out.
    func tables() throws(ToolError) -> [TableName: String] {
        let system = Self.systemDatabases.sorted().map(SQLText.quoted).joined(separator: ", ")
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

    func failure(_ error: ClientError, of statement: String? = nil) -> ToolError {
        let place = statement.map { " in \($0.prefix(100).split(separator: "\n").first ?? "")" } ?? ""
        return ToolError(ToolError(server: error).code, "\(name): \(error.reason)\(place)", hint: error.hint)
    }
}

extension TableName {
    /// `shop.coupons`, or `shop` for a database.
    var plain: String { table.isEmpty ? database : "\(database).\(table)" }
}
