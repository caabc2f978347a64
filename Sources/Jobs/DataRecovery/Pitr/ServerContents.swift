import Common
import MySQLClient
import MySQLWire

/// What a restored server has of the things that the log needs. Names are in lower case if the server ignores their letter case.
struct ServerContents {
    /// A foreign key from one database to another.
    struct Reference: Hashable {
        var child: TableName
        var parent: TableName
    }

    var databases: Set<String> = []
    /// Its tables and views.
    var tables: Set<TableName> = []
    var references: [Reference] = []
    /// The XIDs of its prepared XA transactions, as `XA COMMIT` takes them.
    var preparedXA: [String] = []
}

extension ServerContents {
    /// Asks the server. Nothing is changed there.
    ///
    /// - Parameter keys: its foreign keys, if ``references`` is wanted.
    init(of connection: MySQLConnection, _ server: some NameFolding, keys: [ServerForeignKey]) throws(ClientError) {
        func names(_ question: String) throws(ClientError) -> [[String]] {
            let rows = try connection.query(question)
            return rows.rows.indices.map { row in
                rows.columns.indices.map { rows.text(row: row, column: $0) ?? "" }.map { server.folded($0) }
            }
        }
        databases = Set(try names("SHOW DATABASES").joined())
        tables = Set(
            try names("SELECT table_schema, table_name FROM information_schema.tables").map { TableName(database: $0[0], table: $0[1]) })
        preparedXA = try connection.preparedTransactions()
        references = keys.map { Reference(child: server.folded($0.child), parent: server.folded($0.parent)) }
            .filter { $0.child.database != $0.parent.database }
    }
}

extension RestoredServer {
    /// The database and the text of each trigger, stored routine and view; nil if the account may not see them all.
    func storedPrograms(on mysql: MySQLSession) throws(ToolError) -> [(database: String, text: String)]? {
        guard ["TRIGGER", "SHOW VIEW"].allSatisfy({ facts.grants?.has($0) ?? true }) else { return nil }
        var programs: [(database: String, text: String)] = []
        for (table, schema, text) in [
            ("triggers", "trigger_schema", "action_statement"), ("routines", "routine_schema", "routine_definition"),
            ("views", "table_schema", "view_definition"),
        ] {
            let query = "SELECT \(schema), \(text) FROM information_schema.\(table) WHERE \(schema) NOT IN"
            programs += try mysql.rows("\(query) (\(SQLText.list(SQLText.systemDatabases)))").map {
                (ignoresLetterCase ? $0[0].lowercased() : $0[0], $0[1])
            }
        }
        return programs.contains(where: \.text.isEmpty) ? nil : programs
    }
}

extension TableName {
    /// `shop.orders`; `shop.*` for a database.
    var plainText: String { "\(database).\(table.isEmpty ? "*" : table)" }
}

extension [String] {
    /// The first names, for a message.
    var briefList: String { prefix(10).joined(separator: ", ") + (count > 10 ? ", and \(count - 10) more" : "") }
}

extension MySQLConnection {
    /// The XIDs of the XA transactions that are prepared and not ended, as `XA COMMIT` takes them.
    func preparedTransactions() throws(ClientError) -> [String] {
        let rows = try query("XA RECOVER CONVERT XID")
        return rows.rows.indices.map { row in
            let digits = (rows.text(row: row, column: "data") ?? "").dropFirst("0x".count)
            let split = 2 * Int(rows.text(row: row, column: "gtrid_length").flatMap { UInt8($0) } ?? 0)
            return "X'\(digits.prefix(split))',X'\(digits.dropFirst(split))',\(rows.text(row: row, column: "formatID") ?? "1")"
        }
    }
}
