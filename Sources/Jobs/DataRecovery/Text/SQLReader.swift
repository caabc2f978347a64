import Common

/// Reads the words and names of a statement that a server or a dump has written. Text that cannot be read counts as its end.
///
///     var reader = SQLReader(bytes)
///     if reader.take("USE"), let database = reader.takeName() { … }
struct SQLReader {
    /// What follows CREATE, ALTER or DROP, up to the object's name.
    struct ObjectHead: Hashable {
        /// Such as `TABLE`, in capitals; empty if there is no such word.
        var kind: String = ""
        /// The account as SQL.
        var definer: String?
        var isTemporary: Bool = false
        /// Whether it has IF EXISTS or IF NOT EXISTS.
        var isConditional: Bool = false
    }

    /// A server logs only the version comments that it has executed, and a dump has only those that its server knows.
    private static let version = 999_999

    private var tokenizer: SQLTokenizer
    /// The next token.
    private(set) var kind: SQLToken.Kind = .end
    /// The bytes of the next token.
    private(set) var range: Range<Int> = 0..<0
    /// How many parentheses are open before the next token.
    private(set) var depth: Int = 0

    init(_ text: [UInt8]) {
        tokenizer = SQLTokenizer(text, version: Self.version, at: 0, keepsOtherEscapes: false)
        advance()
    }

    var isAtEnd: Bool { kind == .end }

    /// The next token in capitals, if it is a word without quotes.
    var word: String? { if case .word(let text, _) = kind { text.uppercased() } else { nil } }

    mutating func advance() {
        depth += kind == .symbol(.openParenthesis) ? 1 : kind == .symbol(.closeParenthesis) ? -1 : 0
        let token = try? tokenizer.next()
        (kind, range) = (token?.kind ?? .end, token.map { $0.start..<$0.end } ?? range)
    }

    /// Passes the next token if it is one of these words, which are in capitals.
    @discardableResult
    mutating func take(_ words: String...) -> Bool {
        guard let word, words.contains(word) else { return false }
        advance()
        return true
    }

    @discardableResult
    mutating func take(_ symbol: SQLSymbol) -> Bool {
        guard kind == .symbol(symbol) else { return false }
        advance()
        return true
    }

    /// Also takes a string, because with ANSI_QUOTES that is a name.
    mutating func takeName() -> String? {
        switch kind {
        case .word(let name, _), .quotedName(let name), .string(let name):
            advance()
            return name
        default: return nil
        }
    }

    /// - Parameter database: that of a name without one.
    mutating func takeTable(in database: String) -> TableName? {
        guard let first = takeName() else { return nil }
        guard take(.dot) else { return TableName(database: database, table: first) }
        return takeName().map { TableName(database: first, table: $0) }
    }

    /// Reads `(a, b)`.
    mutating func takeNames() -> [String] {
        guard take(.openParenthesis) else { return [] }
        var names: [String] = []
        while let name = takeName() {
            names.append(name)
            take(.comma)
        }
        take(.closeParenthesis)
        return names
    }

    /// Reads `OR REPLACE ALGORITHM=MERGE DEFINER=app@host SQL SECURITY INVOKER VIEW IF NOT EXISTS`, or a part of that.
    mutating func takeObjectHead() -> ObjectHead {
        var head = ObjectHead()
        while let word, head.kind.isEmpty {
            advance()
            switch word {
            case "OR", "REPLACE", "SQL", "SECURITY", "INVOKER": break
            case "TEMPORARY": head.isTemporary = true
            case "ALGORITHM": if take(.equal) { advance() }
            case "DEFINER": if take(.equal) { head.definer = takeAccount() }
            default: head.kind = word
            }
        }
        head.isConditional = take("IF")
        if head.isConditional {
            take("NOT")
            take("EXISTS")
        }
        return head
    }

    private mutating func takeAccount() -> String? {
        guard let user = takeName(), case .userVariable(let host) = kind else {
            // CURRENT_USER()
            _ = takeNames()
            return nil
        }
        advance()
        return "\(SQLText.quoted(user))@\(SQLText.quoted(host))"
    }
}
