import Common

/// A client's SELECT from a table of `information_schema` that has definitions, written again for the upstream.
///
///     SELECT [DISTINCT] item, … FROM table [alias] [WHERE condition] [ORDER BY column [ASC | DESC], …] [LIMIT …]
///
/// The upstream selects and sorts the rows: the whole table can be very large, and only the upstream knows how its names compare. The grammar
/// has no function, variable, subquery or second table, so a statement cannot read anything else.
struct CatalogQuery: Hashable, Sendable {
    /// Other tables of the schema have values of rows, such as COLUMN_STATISTICS, or the statements of other clients.
    private static let tables: Set<String> = ["schemata", "tables", "columns", "statistics", "key_column_usage"]

    /// It is ASCII, and means the same in every `sql_mode`.
    let statement: String

    /// Whether the rows of this table come from the upstream.
    static func passes(schema: String?, table: String) -> Bool {
        schema?.lowercased() == "information_schema" && tables.contains(table.lowercased())
    }

    /// Returns nil for every other statement, and if the text is not UTF-8.
    ///
    /// - Parameters:
    ///   - version: the server's version, written as in version comments.
    ///   - sqlMode: the client's `sql_mode`, which decides how quotes and backslashes are read.
    ///   - database: the client's default database.
    init?(parsing text: [UInt8], version: Int, sqlMode: String, database: String?) {
        let modes: [Substring] = sqlMode.uppercased().split(separator: ",")
        let hasEscapes: Bool = !modes.contains("NO_BACKSLASH_ESCAPES")
        let mode = SQLTokenizer.Mode(quotesNames: modes.contains("ANSI_QUOTES") || modes.contains("ANSI"), hasEscapes: hasEscapes)
        guard text.count <= SQLLimits.maxStatementBytes, String(validating: text, as: UTF8.self) != nil,
            let tokens = try? SQLTokenizer.tokens(of: text, version: version, mode: mode)
        else { return nil }
        var parser = CatalogParser(source: text, tokens: tokens[...], database: database, hasEscapes: hasEscapes)
        guard let statement = try? parser.select() else { return nil }
        self.statement = statement
    }
}

/// Each method reads one part of the grammar (MySQL manual, "SELECT Statement"), and returns its text for the upstream.
private struct CatalogParser {
    /// The statement is not in the grammar.
    private struct Mismatch: Error {}

    private static let comparisons: [SQLSymbol] = [
        .equal, .nullSafeEqual, .notEqual, .bangEqual, .less, .lessOrEqual, .greater, .greaterOrEqual,
    ]

    let source: [UInt8]
    /// Those that have not been read.
    var tokens: ArraySlice<SQLToken>
    let database: String?
    let hasEscapes: Bool

    mutating func select() throws -> String {
        try require("select")
        var text: String = skip("distinct") ? "SELECT DISTINCT " : "SELECT "
        text += try list { try $0.item() }
        try require("from")
        text += " FROM \(try table())"
        if skip("where") { text += " WHERE \(try condition(depth: 0))" }
        if skip("order") {
            try require("by")
            text += " ORDER BY \(try list { try $0.sortKey() })"
        }
        if skip("limit") {
            text += " LIMIT \(try list { try $0.number() })"
            if skip("offset") { text += " OFFSET \(try number())" }
        }
        while skip(.semicolon) {}
        guard current == .end else { throw Mismatch() }
        return text
    }

    private mutating func item() throws -> String {
        if skip(.star) { return "*" }
        // The word as the client wrote it is in the name of the result's column.
        if case .word(let word, _) = current, skip("count") {
            guard skip(.openParenthesis), skip(.star), skip(.closeParenthesis) else { throw Mismatch() }
            return "\(word)(*)\(try alias())"
        }
        return "\(try columnOrNumber())\(try alias())"
    }

    private mutating func table() throws -> String {
        var schema: String? = database
        var table: String = try name()
        if skip(.dot) { (schema, table) = (table, try name()) }
        guard CatalogQuery.passes(schema: schema, table: table) else { throw Mismatch() }
        return "information_schema.`\(table)`\(try alias())"
    }

    /// Empty if there is none.
    private mutating func alias() throws -> String {
        if skip("as") { return " AS `\(try name())`" }
        guard !isAt("order"), let alias = try? name() else { return "" }
        return " AS `\(alias)`"
    }

    private mutating func sortKey() throws -> String {
        let key: String = try columnOrNumber()
        return !skip("asc") && skip("desc") ? "\(key) DESC" : key
    }

    // MARK: - Conditions

    private mutating func condition(depth: Int) throws -> String {
        var text: String = try predicate(depth: depth)
        while let word = ["and", "or"].first(where: { skip($0) }) { text += " \(word.uppercased()) \(try predicate(depth: depth))" }
        return text
    }

    private mutating func predicate(depth: Int) throws -> String {
        guard depth < SQLLimits.maxNesting else { throw Mismatch() }
        // Without the parentheses, the meaning would depend on HIGH_NOT_PRECEDENCE.
        if skip("not") { return "NOT (\(try predicate(depth: depth + 1)))" }
        if current == .symbol(.openParenthesis) { return try enclosed { try $0.condition(depth: depth + 1) } }
        let left: String = try operand()
        if let symbol = Self.comparisons.first(where: { skip($0) }) { return "\(left) \(symbol.rawValue) \(try operand())" }
        let isNullTest: Bool = skip("is")
        let not: String = skip("not") ? "NOT " : ""
        if isNullTest {
            try require("null")
            return "\(left) IS \(not)NULL"
        }
        if skip("in") {
            let values: String = try enclosed { parser in try parser.list { try $0.operand() } }
            return "\(left) \(not)IN \(values)"
        }
        try require("like")
        guard var pattern = string() else { throw Mismatch() }
        let backslash = UInt8(ascii: "\\")
        if !hasEscapes { pattern = pattern.flatMap { $0 == backslash ? [$0, $0] : [$0] } }
        return "\(left) \(not)LIKE \(Self.literal(pattern)) ESCAPE \(Self.literal([backslash]))"
    }

    private mutating func operand() throws -> String {
        if let bytes = string() { return Self.literal(bytes) }
        guard skip("database") || skip("schema") else { return try columnOrNumber() }
        guard skip(.openParenthesis), skip(.closeParenthesis) else { throw Mismatch() }
        return database.map { Self.literal(Array($0.utf8)) } ?? "NULL"
    }

    /// Hexadecimal digits need no escapes, whose rules depend on `sql_mode`.
    private static func literal(_ bytes: [UInt8]) -> String {
        let digits: [String] = bytes.map { ($0 < 16 ? "0" : "") + String($0, radix: 16) }
        return "_utf8mb4 X'\(digits.joined())'"
    }

    // MARK: - Tokens

    private var current: SQLToken.Kind { tokens.first?.kind ?? .end }

    private mutating func list(_ element: (inout CatalogParser) throws -> String) throws -> String {
        var text: String = try element(&self)
        while skip(.comma) { text += ", \(try element(&self))" }
        return text
    }

    private mutating func enclosed(_ inside: (inout CatalogParser) throws -> String) throws -> String {
        guard skip(.openParenthesis) else { throw Mismatch() }
        let text: String = try inside(&self)
        guard skip(.closeParenthesis) else { throw Mismatch() }
        return "(\(text))"
    }

    private mutating func columnOrNumber() throws -> String {
        if case .integer = current { return try number() }
        let first: String = try name()
        return skip(.dot) ? "`\(first)`.`\(try name())`" : "`\(first)`"
    }

    /// Only ASCII letters, digits, `_` and `$`, so that it cannot end its quotes.
    private mutating func name() throws -> String {
        let name: String
        switch current {
        case .word(let word, let keyword) where keyword?.isReserved != true: name = word
        case .quotedName(let word): name = word
        default: throw Mismatch()
        }
        guard !name.isEmpty, name.utf8.allSatisfy({ $0.isIdentifier && $0 < 0x80 }) else { throw Mismatch() }
        tokens.removeFirst()
        return name
    }

    /// Only decimal digits. The tokenizer also reads `x'61'` as a number, but for a server that is a string.
    private mutating func number() throws -> String {
        guard case .integer(let value) = current, let token = tokens.popFirst(), source[token.start..<token.end].allSatisfy(\.isASCIIDigit)
        else { throw Mismatch() }
        return "\(value)"
    }

    private mutating func string() -> [UInt8]? {
        guard case .string(let text) = current else { return nil }
        tokens.removeFirst()
        return Array(text.utf8)
    }

    private func isAt(_ word: String) -> Bool {
        if case .word(let found, _) = current { found.lowercased() == word } else { false }
    }

    private mutating func skip(_ word: String) -> Bool { isAt(word) && tokens.popFirst() != nil }

    private mutating func skip(_ symbol: SQLSymbol) -> Bool { current == .symbol(symbol) && tokens.popFirst() != nil }

    private mutating func require(_ word: String) throws {
        guard skip(word) else { throw Mismatch() }
    }
}
