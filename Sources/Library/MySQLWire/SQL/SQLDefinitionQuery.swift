import Common

/// A client's question about databases and the definitions of tables, which a node can pass to the upstream.
///
///     if let query = try SQLDefinitionQuery(parsing: text, version: 90704, sqlMode: mode, database: nil) {
///         let answer = try upstream.query(query.subject.statement)
///     }
///
/// Only names reach the upstream, inside statements that are written here. LIKE and WHERE stay at the node: an expression could read tables
/// and call functions.
package struct SQLDefinitionQuery: Hashable, Sendable {
    package struct Table: Hashable, Sendable {
        package var database: String
        package var name: String
    }

    package enum Subject: Hashable, Sendable {
        case databases
        case tables(database: String, isFull: Bool)
        case createTable(Table)
        /// SHOW COLUMNS and DESCRIBE.
        case columns(Table, isFull: Bool)
        case indexes(Table)
        /// The table's line in information_schema.TABLES. After an error, go-mysql asks for it to learn whether the table was dropped.
        case catalogEntry(Table)
    }

    /// More than MySQL allows in any character set, so that the error for a long name is usually the upstream's own.
    static let maxNameBytes = 1 << 10

    package var subject: Subject
    /// The pattern for the first column.
    package var like: String?
    package var filter: SQLExpression?

    /// Returns nil for every other statement, also for one with a mistake in its syntax.
    ///
    /// - Parameters:
    ///   - statement: one statement.
    ///   - version: the server's version, written as in version comments.
    ///   - sqlMode: the client's `sql_mode`, which decides how quotes and backslashes are read.
    ///   - database: the client's default database.
    /// - Throws: 1046 if no database is named, 1059 for a name that no server can have, and 1300 if the statement is not UTF-8.
    package init?(parsing statement: [UInt8], version: Int, sqlMode: String, database: String?) throws(SQLError) {
        let modes = sqlMode.uppercased().split(separator: ",")
        let mode = SQLTokenizer.Mode(
            quotesNames: modes.contains("ANSI_QUOTES") || modes.contains("ANSI"), hasEscapes: !modes.contains("NO_BACKSLASH_ESCAPES"))
        guard statement.count <= SQLLimits.maxStatementBytes, let parser = try? SQLParser(statement, version: version, mode: mode) else {
            return nil
        }
        var reader = DefinitionParser(parser: parser, defaultDatabase: database)
        guard let query = try? reader.query() else { return nil }
        if reader.lacksDatabase { throw SQLError(1046, "3D000", "No database selected") }
        // With replacement characters, the upstream would report that a table does not exist.
        guard String(validating: statement, as: UTF8.self) != nil else {
            throw SQLError(1300, "HY000", "Invalid utf8mb4 character string; a Kingbus binlog server reads names as UTF-8")
        }
        for name in query.subject.names where name.utf8.count > Self.maxNameBytes || name.utf8.contains(0) {
            throw SQLError(
                1059, "42000", "Identifier name '\(name.prefix(SQLLimits.maxQuotedCharacters))' is too long, or contains a NUL byte")
        }
        self = query
    }

    fileprivate init(_ subject: Subject, _ selection: (like: String?, filter: SQLExpression?) = (nil, nil)) {
        self.subject = subject
        (like, filter) = selection
    }
}

extension SQLDefinitionQuery.Subject {
    /// The statement for the upstream. It means the same in every `sql_mode`. The connection's character set must be utf8mb4: in gbk or
    /// sjis, a backtick can be the second byte of a character.
    package var statement: String {
        let quoted = names.map(SQLText.identifier).joined(separator: ".")
        return switch self {
        case .databases: "SHOW DATABASES"
        case .tables(_, let isFull): "SHOW \(isFull ? "FULL " : "")TABLES FROM \(quoted)"
        case .createTable: "SHOW CREATE TABLE \(quoted)"
        case .columns(_, let isFull): "SHOW \(isFull ? "FULL " : "")COLUMNS FROM \(quoted)"
        case .indexes: "SHOW INDEX FROM \(quoted)"
        case .catalogEntry(let table):
            "SELECT * FROM information_schema.TABLES WHERE TABLE_SCHEMA = \(Self.literal(table.database))"
                + " AND TABLE_NAME = \(Self.literal(table.name)) LIMIT 1"
        }
    }

    fileprivate var names: [String] {
        switch self {
        case .databases: []
        case .tables(let database, _): [database]
        case .createTable(let table), .columns(let table, _), .indexes(let table), .catalogEntry(let table): [table.database, table.name]
        }
    }

    /// Hexadecimal digits need no escapes, whose rules depend on `sql_mode`.
    private static func literal(_ text: String) -> String {
        "_utf8mb4 X'" + text.utf8.map { ($0 < 16 ? "0" : "") + String($0, radix: 16) }.joined() + "'"
    }
}

/// The grammar of these statements: MySQL manual, "SHOW Statements" and "EXPLAIN Statement".
private struct DefinitionParser {
    var parser: SQLParser
    let defaultDatabase: String?
    var lacksDatabase = false

    /// Reserved words after DESCRIBE that begin a query plan. With ANALYZE, a server runs the query.
    private static let planWords = ["analyze", "delete", "insert", "replace", "table", "update", "values", "with"]

    /// - Throws: a syntax error for every other statement.
    mutating func query() throws(SQLError) -> SQLDefinitionQuery {
        let query: SQLDefinitionQuery
        if parser.skip(.show) {
            query = try show()
        } else if skip("desc", "describe", "explain") {
            query = try describe()
        } else {
            query = try catalogEntry()
        }
        while parser.skip(.semicolon) {}
        guard parser.current.kind == .end else { throw parser.syntaxError }
        return query
    }

    private mutating func show() throws(SQLError) -> SQLDefinitionQuery {
        if skip("databases", "schemas") { return SQLDefinitionQuery(.databases, try parser.selection()) }
        if skip("create") {
            try require("table")
            return SQLDefinitionQuery(.createTable(try table()))
        }
        if skip("index", "indexes", "keys") {
            try require("from", "in")
            let table = try table(takesFrom: true)
            guard parser.current.keyword != .like else { throw parser.syntaxError }
            return SQLDefinitionQuery(.indexes(table), try parser.selection())
        }
        let isFull = skip("full")
        if skip("tables") {
            let database = resolve(skip("from", "in") ? try name() : nil)
            return SQLDefinitionQuery(.tables(database: database, isFull: isFull), try parser.selection())
        }
        try require("columns", "fields")
        try require("from", "in")
        let table = try table(takesFrom: true)
        return SQLDefinitionQuery(.columns(table, isFull: isFull), try parser.selection())
    }

    private mutating func describe() throws(SQLError) -> SQLDefinitionQuery {
        guard !isAt(Self.planWords) else { throw parser.syntaxError }
        var query = SQLDefinitionQuery(.columns(try table(), isFull: false))
        if parser.current.kind != .end, parser.current.kind != .symbol(.semicolon) { query.like = try parser.nameOrString() }
        return query
    }

    /// `SELECT * FROM information_schema.TABLES WHERE TABLE_SCHEMA = '…' AND TABLE_NAME = '…' LIMIT 1`, and nothing else.
    private mutating func catalogEntry() throws(SQLError) -> SQLDefinitionQuery {
        try require("select")
        try parser.require(.star)
        try require("from")
        try require("information_schema")
        try parser.require(.dot)
        try require("tables")
        try require("where")
        let database = try comparedText("table_schema")
        try require("and")
        let name = try comparedText("table_name")
        try require("limit")
        guard parser.current.kind == .integer(1) else { throw parser.syntaxError }
        parser.advance()
        return SQLDefinitionQuery(.catalogEntry(SQLDefinitionQuery.Table(database: database, name: name)))
    }

    private mutating func comparedText(_ column: String) throws(SQLError) -> String {
        try require(column)
        try parser.require(.equal)
        guard case .string(let text) = parser.current.kind else { throw parser.syntaxError }
        parser.advance()
        return text
    }

    /// - Parameter takesFrom: whether `FROM database` may follow. It replaces a database before the table's name.
    private mutating func table(takesFrom: Bool = false) throws(SQLError) -> SQLDefinitionQuery.Table {
        var database: String?
        var table = try name()
        if parser.skip(.dot) { (database, table) = (table, try name(mayBeReserved: true)) }
        if takesFrom, skip("from", "in") { database = try name() }
        return SQLDefinitionQuery.Table(database: resolve(database), name: table)
    }

    private mutating func name(mayBeReserved: Bool = false) throws(SQLError) -> String {
        // A name such as 2026_orders has two tokens.
        if case .integer = parser.current.kind, case let (number, rest) = (parser.current, parser.tokens[parser.at + 1]),
            case .word = rest.kind, rest.start == number.end
        {
            parser.at += 2
            return String(decoding: parser.source[number.start..<rest.end], as: UTF8.self)
        }
        return mayBeReserved ? try parser.anyName() : try parser.name()
    }

    private mutating func resolve(_ database: String?) -> String {
        if let name = database ?? defaultDatabase { return name }
        lacksDatabase = true
        return ""
    }

    private func isAt(_ words: [String]) -> Bool {
        if case .word(let word, _) = parser.current.kind { words.contains(word.lowercased()) } else { false }
    }

    private mutating func skip(_ words: String...) -> Bool {
        guard isAt(words) else { return false }
        parser.advance()
        return true
    }

    private mutating func require(_ words: String...) throws(SQLError) {
        guard isAt(words) else { throw parser.syntaxError }
        parser.advance()
    }
}
