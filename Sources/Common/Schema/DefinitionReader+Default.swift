extension DefinitionReader {
    /// The names of the function that gives the time of the statement.
    private static let currentTime: Set<String> = ["current_timestamp", "now", "localtime", "localtimestamp"]

    /// Reads the value after DEFAULT, and moves past it.
    mutating func takeDefault(of column: inout DeclaredColumn) throws(SQLError) {
        var reader = self
        column.initialValue = try reader.initialValue()
        column.defaultValue = try defaultValue()
    }

    /// Reads the value that a DEFAULT gives to new rows, and moves past it.
    private mutating func defaultValue() throws(SQLError) -> ColumnFill {
        var text = ""
        while isSymbol(.minus) || isSymbol(.plus) {
            if isSymbol(.minus) { text += "-" }
            try advance()
        }
        // `_latin1 'a'`, `DATE '2026-11-21'`
        if let word, case .string = try next().kind {
            text += word
            try advance()
        }
        var value = ColumnFill.changing
        switch token.kind {
        case .string(let string): value = .constant("\(text)'\(string)'")
        case .integer(let number): value = .constant("\(text)\(number)")
        case .decimal(let number): value = .constant(text + number)
        case .word(let word, _) where ["null", "true", "false"].contains(word.lowercased()): value = .constant(word.lowercased())
        default: break
        }
        try skipValue()
        return value
    }

    /// Moves past a default: a literal, a function's call, or an expression in parentheses.
    mutating func skipValue() throws(SQLError) {
        while isSymbol(.minus) || isSymbol(.plus) { try advance() }
        if isSymbol(.openParenthesis) { return try skipParentheses() }
        // NEXT VALUE FOR a sequence of MariaDB's.
        if isWord("next") { try skip(anyOf: ["next", "value", "for"]) }
        let isWord = word != nil
        if token.kind != .end { try advance() }
        if isSymbol(.dot) {
            try advance()
            try advance()
        }
        // The arguments of a function, or the string after `_latin1`, `DATE` and similar words.
        if isWord, isSymbol(.openParenthesis) { return try skipParentheses() }
        while case .string = token.kind { try advance() }
    }

    // MARK: - The value of existing rows

    /// Reads the value that a DEFAULT gives to the rows that exist. It may stop anywhere in the value.
    private mutating func initialValue() throws(SQLError) -> InitialValue {
        if let word, Self.currentTime.contains(word) {
            try advance()
            guard isSymbol(.openParenthesis), case .integer(let digits) = try next().kind else { return .now(digits: nil) }
            return .now(digits: Int(clamping: digits))
        }
        guard isSymbol(.openParenthesis) else { return try literal() }
        // MySQL needs parentheses around the default of a TEXT or BLOB.
        try advance()
        let value = try literal()
        return isSymbol(.closeParenthesis) ? value : .unknown
    }

    private mutating func literal() throws(SQLError) -> InitialValue {
        let sign = isSymbol(.minus) ? "-" : ""
        if isSymbol(.minus) || isSymbol(.plus) { try advance() }
        var introducer: String?
        if let word, word.hasPrefix("_") {
            introducer = word
            try advance()
        }
        let digits = digitString
        let kind = token.kind
        guard kind != .end else { return .unknown }
        try advance()
        // Strings in a row are one string.
        if case .string = token.kind { return .unknown }
        if let digits { return sign.isEmpty && introducer == nil ? .bytes(digits) : .unknown }
        switch kind {
        case .integer(let number): return .number("\(sign)\(number)")
        case .decimal(let number): return .number(sign + number)
        case .string(let text) where sign.isEmpty:
            // An introducer says how the bytes of the statement are read, and these are not kept.
            guard let introducer else { return .text(text) }
            return text.isASCII && Charset(name: introducer.dropFirst())?.isASCIISuperset == true ? .text(text) : .unknown
        case .word(let word, _) where sign.isEmpty:
            return ["null": .null, "true": .number("1"), "false": .number("0")][word.lowercased()] ?? .unknown
        default: return .unknown
        }
    }

    /// The bytes of the token if it is `x'…'`, `0x…`, `b'…'` or `0b…` of up to 64 bits; nil for other tokens.
    private var digitString: [UInt8]? {
        guard case .integer(let number) = token.kind, case let text = tokenBytes, text.count > 2 else { return nil }
        let isQuoted = text.last == UInt8(ascii: "'")
        let letter = text[text.startIndex + (isQuoted ? 0 : 1)] | 0x20
        guard letter == UInt8(ascii: "x") || letter == UInt8(ascii: "b") else { return nil }
        let bitCount = (text.count - (isQuoted ? 3 : 2)) * (letter == UInt8(ascii: "x") ? 4 : 1)
        return (0..<(bitCount + 7) / 8).reversed().map { UInt8(truncatingIfNeeded: number >> (8 * $0)) }
    }
}
