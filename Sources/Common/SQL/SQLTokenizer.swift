/// Splits a statement into tokens: MySQL manual, "Lexical Structure" and "Comments".
///
/// Comments are skipped. But the text inside `/*! … */` and `/*!80026 … */` is part of the statement if the server's version is high
/// enough.
package struct SQLTokenizer {
    /// The rules that depend on the session's sql_mode and on the kind of server.
    package struct Mode: Hashable, Sendable {
        /// ANSI_QUOTES: `"…"` is a name and not a string.
        var quotesNames = false
        /// Whether a backslash begins an escape sequence in a string. False with NO_BACKSLASH_ESCAPES.
        var hasEscapes = true
        /// Whether the text inside `/*M! … */` is part of the statement.
        var isMariaDB = false
        /// Whether a string keeps a backslash before a character that needs no escape, as in `C:\Users`.
        var keepsOtherEscapes = false
        /// Whether words are looked up among the keywords.
        var findsKeywords = true

        package init(
            quotesNames: Bool = false, hasEscapes: Bool = true, isMariaDB: Bool = false, keepsOtherEscapes: Bool = false,
            findsKeywords: Bool = true
        ) {
            self.quotesNames = quotesNames
            self.hasEscapes = hasEscapes
            self.isMariaDB = isMariaDB
            self.keepsOtherEscapes = keepsOtherEscapes
            self.findsKeywords = findsKeywords
        }
    }

    private let source: [UInt8]
    /// As in version comments: 80026 for 8.0.26.
    private let version: Int
    private let mode: Mode
    private var at = 0
    private var isInsideVersionComment = false
    /// The text that ends a statement, if the client's command DELIMITER has set another one than `;`. It is read as a semicolon.
    private(set) var delimiter: [UInt8]?

    init(_ source: [UInt8], version: Int, mode: Mode = Mode()) {
        self.source = source
        self.version = version
        self.mode = mode
    }

    /// - Parameters:
    ///   - at: the byte of `source` to begin at.
    ///   - keepsOtherEscapes: see ``Mode/keepsOtherEscapes``.
    package init(_ source: [UInt8], version: Int, at: Int, keepsOtherEscapes: Bool) {
        self.init(source, version: version, mode: Mode(keepsOtherEscapes: keepsOtherEscapes))
        self.at = at
    }

    /// All tokens; the last one is ``SQLToken/Kind/end``.
    package static func tokens(of source: [UInt8], version: Int, mode: Mode = Mode()) throws(SQLError) -> [SQLToken] {
        var tokenizer = SQLTokenizer(source, version: version, mode: mode)
        var tokens: [SQLToken] = []
        while true {
            let token = try tokenizer.next()
            tokens.append(token)
            if token.kind == .end { return tokens }
            if tokens.count > SQLLimits.maxTokens { throw .tooComplex("more than \(SQLLimits.maxTokens) tokens") }
        }
    }

    private func byte(_ distance: Int = 0) -> UInt8? {
        at + distance < source.count ? source[at + distance] : nil
    }

    private func begins(with bytes: [UInt8]) -> Bool {
        at + bytes.count <= source.count && source[at..<at + bytes.count].elementsEqual(bytes)
    }

    /// Reads the text after the word DELIMITER.
    mutating func takeDelimiter() {
        let rest: ArraySlice<UInt8> = source[at...].drop { $0 == UInt8(ascii: " ") || $0 == UInt8(ascii: "\t") }
        let text: ArraySlice<UInt8> = rest.prefix { !$0.isSQLSpace }
        delimiter = text.isEmpty || text == [UInt8(ascii: ";")] ? nil : Array(text)
        at = text.endIndex
    }

    /// Whether the ``delimiter`` begins at a byte. It also ends a word: `END$$`.
    private func isDelimiter(at offset: Int) -> Bool {
        guard let delimiter else { return false }
        return source[offset...].starts(with: delimiter)
    }

    /// The next token.
    package mutating func next() throws(SQLError) -> SQLToken {
        try skipSpaceAndComments()
        let start = at
        let kind = try kindOfNext()
        return SQLToken(kind: kind, start: start, end: at)
    }

    private mutating func kindOfNext() throws(SQLError) -> SQLToken.Kind {
        guard let first = byte() else { return .end }
        if let delimiter, isDelimiter(at: at) {
            at += delimiter.count
            return .symbol(.semicolon)
        }
        switch first {
        case UInt8(ascii: "\"") where mode.quotesNames: return .quotedName(try quoted(by: first, hasEscapes: false))
        case UInt8(ascii: "'"), UInt8(ascii: "\""): return .string(try quoted(by: first, hasEscapes: mode.hasEscapes))
        case UInt8(ascii: "`"): return .quotedName(try quoted(by: first, hasEscapes: false))
        case UInt8(ascii: "@"):
            if byte(1) == first { break }
            at += 1
            return .userVariable(try userVariableName())
        case UInt8(ascii: "."):
            if byte(1)?.isASCIIDigit == true, !isAfterName { return number() }
        case let digit where digit.isASCIIDigit: return number()
        case let letter where letter.isIdentifier: return try word()
        default: break
        }
        for (symbol, bytes) in SQLSymbol.table[Int(first)] where begins(with: bytes) {
            at += bytes.count
            return .symbol(symbol)
        }
        at += 1
        return .unknown
    }

    /// Whether the byte before is the end of a name. In `schema.5tables`, the dot does not begin a number.
    private var isAfterName: Bool { at > 0 && (source[at - 1].isIdentifier || source[at - 1] == UInt8(ascii: "`")) }
}

// MARK: - Words and numbers

extension SQLTokenizer {
    private mutating func word() throws(SQLError) -> SQLToken.Kind {
        let start = at
        while byte()?.isIdentifier == true, !isDelimiter(at: at) { at += 1 }
        if at - start == 1, byte() == UInt8(ascii: "'") {
            switch source[start] | 0x20 {
            case UInt8(ascii: "n"): return .string(try quoted(by: UInt8(ascii: "'"), hasEscapes: mode.hasEscapes))
            case UInt8(ascii: "x"): return try radixString(16, from: start)
            case UInt8(ascii: "b"): return try radixString(2, from: start)
            default: break
            }
        }
        let text = String(decoding: source[start..<at], as: UTF8.self)
        return .word(text, mode.findsKeywords ? SQLKeyword(rawValue: text.inLowercase) : nil)
    }

    /// Reads an unquoted name that begins with digits, as in `2026_orders`, after its digits were read as a number. `start` is the offset
    /// of that number. Returns nil if it is only a number.
    mutating func name(from start: Int) -> String? {
        var end = start
        while end < source.count, source[end].isIdentifier, !isDelimiter(at: end) { end += 1 }
        guard source[start..<end].contains(where: { !$0.isASCIIDigit }) else { return nil }
        at = end
        return String(decoding: source[start..<end], as: UTF8.self)
    }

    /// A token as it is written.
    func bytes(of token: SQLToken) -> ArraySlice<UInt8> { source[token.start..<token.end] }

    /// `x'1F'` and `b'101'`, read as numbers.
    private mutating func radixString(_ radix: Int, from start: Int) throws(SQLError) -> SQLToken.Kind {
        let digits = try quoted(by: UInt8(ascii: "'"), hasEscapes: false)
        // A literal that does not fit 64 bits is not an error here, so that the caller can skip it, for example as the default of a BINARY
        // column.
        guard let value = UInt64(digits, radix: radix), digits.utf8.first?.isIdentifier == true else { return .unknown }
        return .integer(value)
    }

    private mutating func number() -> SQLToken.Kind {
        let start = at
        for (prefix, radix) in [(UInt8(ascii: "x"), 16), (UInt8(ascii: "b"), 2)] where byte() == 0x30 && byte(1) == prefix {
            var end = at + 2
            while end < source.count, source[end].isIdentifier { end += 1 }
            let digits = String(decoding: source[at + 2..<end], as: UTF8.self)
            let value = UInt64(digits, radix: radix)
            guard value != nil || !digits.isEmpty && digits.allSatisfy({ $0.hexDigitValue ?? radix < radix }) else { continue }
            at = end
            // As with x'…', a literal that does not fit 64 bits is not an error here.
            return value.map { .integer($0) } ?? .unknown
        }
        skipDigits()
        var isWhole = true
        if byte() == UInt8(ascii: ".") {
            isWhole = false
            at += 1
            skipDigits()
        }
        if let letter = byte(), letter | 0x20 == UInt8(ascii: "e") {
            let sign = byte(1) == UInt8(ascii: "-") || byte(1) == UInt8(ascii: "+") ? 1 : 0
            if byte(1 + sign)?.isASCIIDigit == true {
                isWhole = false
                at += 1 + sign
                skipDigits()
            }
        }
        let text = String(decoding: source[start..<at], as: UTF8.self)
        if isWhole, let value = UInt64(text) { return .integer(value) }
        return .decimal(text)
    }

    private mutating func skipDigits() {
        while byte()?.isASCIIDigit == true { at += 1 }
    }

    private mutating func userVariableName() throws(SQLError) -> String {
        if let quote = byte(), quote == UInt8(ascii: "'") || quote == UInt8(ascii: "\"") || quote == UInt8(ascii: "`") {
            return try quoted(by: quote, hasEscapes: quote != UInt8(ascii: "`"))
        }
        let start = at
        while let letter = byte(), letter.isIdentifier || letter == UInt8(ascii: "."), !isDelimiter(at: at) { at += 1 }
        guard at > start else { throw syntaxError(at: start - 1) }
        return String(decoding: source[start..<at], as: UTF8.self)
    }
}

// MARK: - Quotes

extension SQLTokenizer {
    /// Reads a text in quotes. Two quotes inside it stand for one. Backslashes have the meaning that the manual describes in "String
    /// Literals".
    private mutating func quoted(by quote: UInt8, hasEscapes: Bool) throws(SQLError) -> String {
        let start = at
        at += 1
        var bytes: [UInt8] = []
        // The bytes from here on are not in `bytes` yet.
        var rest = at
        while let next = byte() {
            at += 1
            if next == quote {
                guard byte() == quote else {
                    let end = source[rest..<at - 1]
                    return bytes.isEmpty ? String(decoding: end, as: UTF8.self) : String(decoding: bytes + end, as: UTF8.self)
                }
                bytes += source[rest..<at]
                at += 1
                rest = at
            } else if hasEscapes, next == UInt8(ascii: "\\"), let escaped = byte() {
                bytes += source[rest..<at - 1]
                at += 1
                append(escaped: escaped, to: &bytes)
                rest = at
            }
        }
        throw syntaxError(at: start)
    }

    private func append(escaped: UInt8, to bytes: inout [UInt8]) {
        switch escaped {
        case UInt8(ascii: "0"): bytes.append(0)
        case UInt8(ascii: "b"): bytes.append(0x08)
        case UInt8(ascii: "n"): bytes.append(0x0a)
        case UInt8(ascii: "r"): bytes.append(0x0d)
        case UInt8(ascii: "t"): bytes.append(0x09)
        case UInt8(ascii: "Z"): bytes.append(0x1a)
        case UInt8(ascii: "%"), UInt8(ascii: "_"): bytes += [UInt8(ascii: "\\"), escaped]  // left for LIKE
        case UInt8(ascii: "'"), UInt8(ascii: "\""), UInt8(ascii: "\\"): bytes.append(escaped)
        default: bytes += mode.keepsOtherEscapes ? [UInt8(ascii: "\\"), escaped] : [escaped]
        }
    }
}

// MARK: - Space and comments

extension SQLTokenizer {
    private static let versionCommentStart = Array("/*!".utf8)
    private static let mariaDBCommentStart = Array("/*M!".utf8)
    private static let commentStart = Array("/*".utf8)
    private static let commentEnd = Array("*/".utf8)
    private static let dashes = Array("--".utf8)

    private mutating func skipSpaceAndComments() throws(SQLError) {
        while let next = byte() {
            if next.isSQLSpace {
                at += 1
            } else if next != UInt8(ascii: "#"), next != UInt8(ascii: "-"), next != UInt8(ascii: "/"), next != UInt8(ascii: "*") {
                return
            } else if next == UInt8(ascii: "#") || isDashComment {
                while let other = byte(), other != 0x0a { at += 1 }
            } else if begins(with: Self.versionCommentStart) {
                try enterVersionComment(behind: Self.versionCommentStart.count)
            } else if mode.isMariaDB, begins(with: Self.mariaDBCommentStart) {
                try enterVersionComment(behind: Self.mariaDBCommentStart.count)
            } else if begins(with: Self.commentStart) {
                try skipComment()
            } else if isInsideVersionComment, begins(with: Self.commentEnd) {
                at += 2
                isInsideVersionComment = false
            } else {
                return
            }
        }
        if isInsideVersionComment { throw syntaxError(at: at) }
    }

    /// Two dashes begin a comment only before a space, a control character or the end.
    private var isDashComment: Bool { begins(with: Self.dashes) && (byte(2).map { $0 <= 0x20 } ?? true) }

    private mutating func enterVersionComment(behind mark: Int) throws(SQLError) {
        if isInsideVersionComment { throw syntaxError(at: at) }
        var digits = 0
        var needed = 0
        while digits < 6, let digit = byte(mark + digits), digit.isASCIIDigit {
            needed = needed * 10 + Int(digit - 0x30)
            digits += 1
        }
        if digits < 5 { (digits, needed) = (0, 0) }
        if needed > version {
            try skipComment()
        } else {
            at += mark + digits
            isInsideVersionComment = true
        }
    }

    private mutating func skipComment() throws(SQLError) {
        let start = at
        at += 2
        while at < source.count {
            if begins(with: Self.commentEnd) {
                at += 2
                return
            }
            at += 1
        }
        throw syntaxError(at: start)
    }

    private func syntaxError(at offset: Int) -> SQLError { .syntax(in: source, at: offset) }
}

extension SQLError {
    /// 1064 for the text from `offset` on.
    package static func syntax(in source: [UInt8], at offset: Int) -> SQLError {
        let line = source[..<offset].reduce(1) { $1 == 0x0a ? $0 + 1 : $0 }
        // A character has at most four bytes, so these are enough for the message.
        let near = String(decoding: source[offset...].prefix(4 * SQLLimits.maxQuotedCharacters), as: UTF8.self)
        return .syntax(near: near, line: line)
    }
}

extension UInt8 {
    package var isASCIIDigit: Bool { self &- 0x30 < 10 }
    /// A byte of an unquoted identifier: letters, digits, `_`, `$` and everything beyond ASCII (MySQL manual, "Schema Object Names").
    package var isIdentifier: Bool { isASCIIDigit || (self | 0x20) &- 0x61 < 26 || self == 0x5f || self == 0x24 || self >= 0x80 }
    package var isSQLSpace: Bool { self == 0x20 || self &- 0x09 < 5 }
}
