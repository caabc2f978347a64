/// Reads definitions of tables in dumps and in the statements of a binlog. It reads one word or symbol at a time, because the text may be large.
struct DefinitionReader {
    /// The text of every version comment is read. A dump may come from the newest server, and a binlog keeps only the version comments that the
    /// server executed.
    static let version = 999_999

    private var tokenizer: SQLTokenizer
    private(set) var token = SQLToken(kind: .end, start: 0, end: 0)
    /// The database of tables that are named without one.
    var database = ""
    /// Whether REAL is another name of FLOAT, as with the sql_mode REAL_AS_FLOAT, and not of DOUBLE.
    var readsRealAsFloat = false
    /// Whether the text is read as MariaDB reads it.
    let isMariaDB: Bool
    /// The first part of a column's definition that is not understood, and is skipped; nil if there is none.
    private(set) var unknownPart: String?

    init(_ text: [UInt8], mode: SQLTokenizer.Mode = SQLTokenizer.Mode()) {
        var mode = mode
        mode.findsKeywords = false
        tokenizer = SQLTokenizer(text, version: Self.version, mode: mode)
        isMariaDB = mode.isMariaDB
    }

    mutating func advance() throws(SQLError) {
        token = try Self.read(&tokenizer)
        word = token.word
    }

    /// The token after this one.
    func next() throws(SQLError) -> SQLToken {
        var tokenizer = tokenizer
        return try Self.read(&tokenizer)
    }

    /// - Throws: an error that does not quote the text, which may contain passwords.
    private static func read(_ tokenizer: inout SQLTokenizer) throws(SQLError) -> SQLToken {
        do { return try tokenizer.next() } catch { throw SQLError(1064, "42000", "unterminated quote or comment") }
    }

    /// In small letters; nil if the token is not a word without quotes.
    private(set) var word: String?

    /// The token as it is written.
    var tokenBytes: ArraySlice<UInt8> { tokenizer.bytes(of: token) }

    func isWord(_ word: String) -> Bool { self.word == word }

    func isSymbol(_ symbol: SQLSymbol) -> Bool { if case .symbol(symbol) = token.kind { true } else { false } }

    /// Whether the statement ends here.
    var isAtEnd: Bool { token.kind == .end || isSymbol(.semicolon) }

    /// Moves past the client's command DELIMITER, which begins here. From then on, its text is read as a semicolon.
    mutating func takeDelimiter() throws(SQLError) {
        tokenizer.takeDelimiter()
        try advance()
    }

    /// The text that ends a statement, if DELIMITER has set another one than `;`.
    var delimiter: [UInt8]? { tokenizer.delimiter }

    /// Moves past the token if it is this word.
    @discardableResult
    mutating func skip(_ word: String) throws(SQLError) -> Bool {
        guard isWord(word) else { return false }
        try advance()
        return true
    }

    /// Moves past all words in a row that are in the set.
    mutating func skip(anyOf words: Set<String>) throws(SQLError) {
        while let word, words.contains(word) { try advance() }
    }

    func unexpected(_ what: String) -> SQLError { SQLError(1064, "42000", what) }

    /// The error for a token that cannot stand here.
    var notUnderstood: SQLError { unexpected(Self.notUnderstood(tokenText)) }

    static func notUnderstood(_ part: String?) -> String { part.map { "`\($0)` cannot be parsed" } ?? "the statement is incomplete" }

    mutating func noteUnknownPart() { unknownPart = unknownPart ?? tokenText ?? "" }

    /// Nil at the end.
    private var tokenText: String? {
        switch token.kind {
        case .word(let text, _), .quotedName(let text), .decimal(let text): text
        // It may be a password.
        case .string: "'…'"
        case .integer(let number): "\(number)"
        case .symbol(let symbol): symbol.rawValue
        case .userVariable(let name): "@\(name)"
        case .unknown: "?"
        case .end: nil
        }
    }

    // MARK: - Names

    /// What the token names, however it is quoted.
    var name: String? {
        switch token.kind {
        case .word(let text, _), .quotedName(let text), .string(let text): text
        default: nil
        }
    }

    /// Reads the name that begins here; nil if none does.
    mutating func takeName() throws(SQLError) -> String? {
        var found = name
        switch token.kind {
        case .integer, .decimal: found = tokenizer.name(from: token.start)
        default: break
        }
        if found != nil { try advance() }
        return found
    }

    /// Reads a table's name, with or without a database before it; nil if none begins here. Without one, ``database`` is used.
    mutating func takeTableName() throws(SQLError) -> TableName? {
        guard let first = try takeName() else { return nil }
        guard isSymbol(.dot) else { return TableName(database: database, table: first) }
        try advance()
        guard let second = try takeName() else { return nil }
        return TableName(database: first, table: second)
    }

    /// Reads the names in parentheses, and moves past the closing one.
    mutating func names() throws(SQLError) -> [String] {
        var names: [String] = []
        repeat {
            try advance()
            guard let name else { throw unexpected("expected a column name in a foreign key") }
            names.append(name)
            try advance()
        } while isSymbol(.comma)
        guard isSymbol(.closeParenthesis) else { throw unexpected("expected ')' after the foreign key columns") }
        try advance()
        return names
    }

    // MARK: - What is passed over

    /// Moves past the parenthesis that closes the one at the current token.
    mutating func skipParentheses() throws(SQLError) {
        var depth = 0
        repeat {
            if isSymbol(.openParenthesis) { depth += 1 }
            if isSymbol(.closeParenthesis) { depth -= 1 }
            if token.kind == .end { throw unexpected("unclosed parenthesis") }
            try advance()
        } while depth > 0
    }

    /// Moves to the end of an element of a list: a comma, a closing parenthesis or the end of the statement.
    mutating func skipElement() throws(SQLError) {
        while !isAtEnd, !isSymbol(.comma), !isSymbol(.closeParenthesis) {
            if isSymbol(.openParenthesis) { try skipParentheses() } else { try advance() }
        }
    }
}

extension SQLToken {
    /// In small letters; nil for anything but a word without quotes.
    var word: String? { if case .word(let text, _) = kind { text.inLowercase } else { nil } }
}
