import Common
import Job
import MySQLClient
import MySQLWire

/// Executes those statements of a mysqldump that belong to the wanted databases.
///
/// A table of which the dump has only some rows, or none, is dropped again. So nobody can take it for the whole table.
struct DumpLoad {
    private let path: String
    private let session: MySQLSession
    private let wants: (String) -> Bool
    private var database: String
    /// Whether the dump's database is the session's. A dump of one database neither creates nor names it.
    private var isInDatabase = false
    /// The table or view of the last comment.
    private var current: TableName?
    /// Whether it is not known yet that the dump has all rows of that table.
    private var lacksRows = false
    private var incomplete: [TableName] = []

    /// - Parameter wants: whether a database is loaded.
    init(of path: String, _ head: DumpFile.Head, into session: MySQLSession, wants: @escaping (String) -> Bool) throws(ToolError) {
        self.path = path
        self.session = session
        self.wants = wants
        database = head.database
        for setting in head.settings { try session.rows(setting) }
        // A table of MySQL 5.7 does not name its collation if that is the default.
        if head.release?.major == 5, session.release.major > 5 {
            try session.rows("SET default_collation_for_utf8mb4 = utf8mb4_general_ci")
        }
    }

    /// Whether a statement only changes the session.
    static func isSetting(_ head: String) -> Bool { head.contains(/^(\/\*![0-9]+ )?SET\s/) }

    mutating func take(comment: String) throws(ToolError) {
        if let title = comment.wholeMatch(of: /(Table structure for table|Final view structure for view) (.*)/) {
            endTable()
            current = wants(database) ? TableSelection.name(parsing: "\(SQLText.identifier(database)).\(title.2)") : nil
            lacksRows = title.1.hasPrefix("Table")
        } else if comment.hasPrefix("Dumping data for table") {
            lacksRows = false
        } else if comment.hasPrefix("WHERE: ") {
            lacksRows = true
        }
    }

    mutating func take(statementOf reader: DumpReader) throws(ToolError) {
        if reader.begins(with: "INSERT ") { return wants(database) ? try execute(reader) : () }
        let head = reader.head()
        guard !head.contains(/^(CHANGE|START|STOP|FLUSH) |GTID_PURGED/) else { return }
        if Self.isSetting(head) { return try execute(reader, inDatabase: false) }
        let naming = /^(?:USE|(?:\/\*![0-9]+ )?(?:CREATE|DROP) DATABASE)[^`]*`((?:[^`]|``)+)`/
        if let named = head.firstMatch(of: naming.matchingSemantics(.unicodeScalar)) {
            database = SQLText.name(betweenBackticks: String(named.1))
            isInDatabase = false
            guard wants(database) else { return }
            try execute(reader, inDatabase: false)
            isInDatabase = head.hasPrefix("USE")
            return
        }
        guard wants(database) else { return }
        if head.hasPrefix("CREATE TABLE") { try prepareTable(reader.head(1 << 20)) }
        guard head.hasPrefix("/*!50001 CREATE ALGORITHM"), let current else { return try execute(reader) }
        // A view may read a database that is not loaded. No row depends on it, but the log may drop it.
        do { try execute(reader) } catch { try session.rows("CREATE VIEW \(current.quoted) AS SELECT '\(StoredObjects.missingView)'") }
    }

    /// - Returns: the tables that were dropped again.
    mutating func finish() throws(ToolError) -> [TableName] {
        endTable()
        try session.rows("COMMIT")
        try session.drop(incomplete)
        return incomplete
    }

    private mutating func endTable() {
        if lacksRows, let current { incomplete.append(current) }
        lacksRows = false
    }

    /// Keeps the table inside the server's own folder, and creates its tablespace, which a dump does not do.
    private mutating func prepareTable(_ statement: String) throws(ToolError) {
        // Its rows are those of other tables.
        if statement.contains("ENGINE=MRG_M") { lacksRows = false }
        try session.rows("SET sql_mode = CONCAT_WS(',', NULLIF(@@sql_mode, ''), 'NO_DIR_IN_CREATE')")
        guard statement.contains("TABLESPACE") else { return }
        for name in statement.matches(of: /TABLESPACE (?:= )?(`[^`]+`)/).map(\.1) where !name.hasPrefix("`innodb_") {
            _ = try session.refusal(of: "CREATE TABLESPACE \(name) ADD DATAFILE '\(UInt64.random(in: 0...UInt64.max)).ibd'")
        }
    }

    private mutating func execute(_ reader: DumpReader, inDatabase: Bool = true) throws(ToolError) {
        if inDatabase, !isInDatabase, !database.isEmpty {
            try session.rows("CREATE DATABASE IF NOT EXISTS \(SQLText.identifier(database))")
            try session.rows("USE \(SQLText.identifier(database))")
            isInDatabase = true
        }
        let text = reader.statement.unsafeBytes
        guard case .refused(let error) = try session.answer(to: text.bytes) else { return }
        throw .unusable(
            path, "cannot be loaded at line \(reader.line): \(error.message.prefix(300))",
            "name the backup's release with --mysqld; if the file is damaged, use another backup")
    }
}
