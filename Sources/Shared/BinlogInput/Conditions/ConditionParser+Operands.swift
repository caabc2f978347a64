import Common

extension ConditionParser {
    enum Operand {
        /// The index of a column in the condition.
        case column(Int)
        case value(ConditionValue)
    }

    /// The context of a value, which decides where the value ends if it has no quotes.
    enum ValuePlace { case comparison, bound, list, pattern }

    /// Reads the left side of a comparison. The name of a column may have spaces in it, and so may a value.
    mutating func operand() throws(RowCondition.ParseError) -> Operand {
        skipSpaces()
        let start = at
        if let value = try quotedValue() { return .value(value) }
        var parts: [[UInt8]] = [[]]
        var parentheses = 0
        var hasBackticks = false
        while let byte = byte(), !endsName(begunAt: start, isInside: parentheses > 0) {
            if byte == UInt8(ascii: "`") {
                guard let token = token(at: at), case .quotedName(let name) = token.kind else {
                    throw error(at: at, "this backtick is never closed")
                }
                parts[parts.count - 1] += name.utf8
                at = token.end
                hasBackticks = true
                continue
            }
            if byte == UInt8(ascii: "(") { parentheses += 1 }
            if byte == UInt8(ascii: ")") { parentheses -= 1 }
            if byte == UInt8(ascii: ".") { parts.append([]) } else { parts[parts.count - 1].append(byte) }
            at += 1
        }
        let text = Self.spaced(String(decoding: source[start..<at], as: UTF8.self))
        guard !text.isEmpty else { throw error(at: start, "a column name is missing here; \(Self.example)") }
        if !hasBackticks, let content = Self.literal(text) { return .value(ConditionValue(content: content, place: start)) }
        return .column(add(ConditionColumn(parts: parts.map { Self.spaced(String(decoding: $0, as: UTF8.self)) }, place: start)))
    }

    /// The words of a text with one space between them.
    private static func spaced(_ text: String) -> String { text.split(whereSeparator: \.isWhitespace).joined(separator: " ") }

    /// The meaning of a text that is not the name of a column.
    private static func literal(_ text: String) -> ConditionValue.Content? {
        switch text.lowercased() {
        case "null": .null
        case "true", "false": .plain(text)
        default: ExactNumber(Array(text.utf8)) != nil || ConditionValue.bytes(of: text) != nil ? .plain(text) : nil
        }
    }

    private func endsName(begunAt start: Int, isInside: Bool) -> Bool {
        switch source[at] {
        case UInt8(ascii: "="), UInt8(ascii: "<"), UInt8(ascii: ">"): return true
        case UInt8(ascii: "!"): return byte(1) == UInt8(ascii: "=")
        case UInt8(ascii: ")"): return !isInside
        default: break
        }
        if joins(at: at) { return true }
        guard at > start, source[at].isIdentifier, source[at - 1].isSQLSpace || source[at - 1] == UInt8(ascii: "`"),
            let word = token(at: at), word.start == at
        else {
            return false
        }
        switch word.keyword {
        case .like, .between: return true
        // A column can be called `time in office`. So `in` is an operator only if a parenthesis follows it.
        case .in: return token(soonAfter: word)?.kind == .symbol(.openParenthesis)
        case .is:
            let next = token(soonAfter: word)
            return [.not, .null, .true, .false].contains(next?.keyword) || next?.isWord("unknown") == true
        case .not:
            let next = token(soonAfter: word)
            return [.in, .like, .between].contains(next?.keyword) || next?.isWord("regexp") == true || next?.isWord("rlike") == true
        default: return word.isWord("regexp") || word.isWord("rlike")
        }
    }

    /// The next token, if it ends within ``nearBytes``. Without this limit, a comment that is never closed would be read to the end of the
    /// condition after each of many words.
    private func token(soonAfter word: SQLToken) -> SQLToken? {
        let near = source[word.end..<min(word.end + Self.nearBytes, source.count)]
        var tokenizer = SQLTokenizer(Array(near), version: 0, at: 0, keepsOtherEscapes: true)
        return try? tokenizer.next()
    }

    private static var nearBytes: Int { 1 << 10 }

    /// Whether AND, OR, XOR, `&&` or `||` is at this place, outside of quotes.
    private func joins(at place: Int) -> Bool {
        switch source[place] {
        case UInt8(ascii: "&"), UInt8(ascii: "|"): return place + 1 < source.count && source[place + 1] == source[place]
        case UInt8(ascii: "a"), UInt8(ascii: "A"), UInt8(ascii: "o"), UInt8(ascii: "O"), UInt8(ascii: "x"), UInt8(ascii: "X"):
            guard place > 0, source[place - 1].isSQLSpace, let word = token(at: place), word.joint != nil else { return false }
            // In `rock and-roll`, the word `and` is part of the text.
            return word.end == source.count || source[word.end].isSQLSpace || "('\"`@!".utf8.contains(source[word.end])
        default: return false
        }
    }

    // MARK: - Values

    /// Reads the value that a column is compared with.
    mutating func value(in place: ValuePlace) throws(RowCondition.ParseError) -> ConditionValue {
        skipSpaces()
        if let value = try quotedValue() { return value }
        let start = at
        guard byte() != UInt8(ascii: "`") else {
            throw error(at: at, "two columns cannot be compared with each other; quote a string that contains backticks")
        }
        var parentheses = 0
        var hidesJoint = false
        while let byte = byte(), parentheses > 0 || !endsValue(in: place) {
            if byte == UInt8(ascii: "(") { parentheses += 1 }
            if byte == UInt8(ascii: ")"), parentheses > 0 { parentheses -= 1 }
            if parentheses > 0, joins(at: at) { hidesJoint = true }
            at += 1
        }
        if parentheses > 0, hidesJoint { throw error(at: start, "a parenthesis is never closed; quote a string that contains one") }
        var end = at
        while end > start, source[end - 1].isSQLSpace { end -= 1 }
        let text = String(decoding: source[start..<end], as: UTF8.self)
        // An empty value is the empty text, as in `v=`. In a longer condition it is more likely that something was forgotten.
        let isAlone = place == .comparison && columns.count == 1 && openGroups == 0 && at == source.count
        guard !text.isEmpty || isAlone else { throw error(at: start, "a value is missing here; use '' for an empty string") }
        // The shell may have removed the quotes of BINARY 'a'. The word would silently become a part of the value.
        if text.hasPrefix("BINARY ") {
            throw error(at: start, "quote the string after BINARY, or the whole value if it starts with this word")
        }
        if text.utf8.contains(UInt8(ascii: "(")), text.prefixMatch(of: /[A-Za-z_]+\(\s*['"]/) != nil {
            throw error(at: start, "functions are not supported; quote a string that looks like a function call")
        }
        return ConditionValue(content: text.lowercased() == "null" ? .null : .plain(text), place: start)
    }

    private func endsValue(in place: ValuePlace) -> Bool {
        switch source[at] {
        case UInt8(ascii: ")"): return place == .list || openGroups > 0
        case UInt8(ascii: ","): return place == .list
        default: break
        }
        if place == .pattern, at > 0, source[at].isIdentifier, source[at - 1].isSQLSpace, let word = token(at: at), word.keyword == .escape
        {
            return true
        }
        return place != .list && joins(at: at)
    }

    /// Reads a value in quotes: `'…'`, `"…"`, `x'…'`, `b'…'`, `N'…'`, `_utf8mb4'…'`, `DATE '…'`, `BINARY '…'`; nil if none is next.
    private mutating func quotedValue() throws(RowCondition.ParseError) -> ConditionValue? {
        let start = at
        guard let first = byte() else { return nil }
        if Self.isQuote(first) { return ConditionValue(content: .quoted(try strings()), place: start) }
        if byte(1) == UInt8(ascii: "'"), let end = source[(at + 2)...].firstIndex(of: UInt8(ascii: "'")), isBreak(at: end + 1),
            let bytes = ConditionValue.bytes(of: String(decoding: source[at...end], as: UTF8.self))
        {
            at = end + 1
            return ConditionValue(content: .bytes(bytes), place: start)
        }
        // The other values in quotes begin with a word. The tokenizer must not read other characters: in `colour=#fff`, it would take the
        // rest of the condition for a comment.
        guard first.isIdentifier, let token = token(at: at) else { return nil }
        // A quote inside a word, as in `n'est`, does not begin a string.
        if case .string(let text) = token.kind, isBreak(at: token.end) {
            at = token.end
            return ConditionValue(content: .quoted(text), place: start)
        }
        guard case .word(let word, _) = token.kind, let charset = Self.introduced(by: word) else { return nil }
        at = token.end
        skipSpaces()
        guard byte().map(Self.isQuote) == true || byte(1) == UInt8(ascii: "'"), let value = try quotedValue() else {
            at = start
            return nil
        }
        let isASCII = value.text?.utf8.allSatisfy { $0 < 0x80 } ?? value.bytes?.allSatisfy { $0 < 0x80 } ?? true
        guard isASCII || [.utf8mb4, .utf8mb3, .binary].contains(charset) else {
            throw error(at: start, "text is always compared in UTF-8; omit \(word)")
        }
        return ConditionValue(content: value.content, place: start, isBinary: token.isWord("binary"))
    }

    /// The character set of the text after `_utf8mb4` and similar words, and after DATE, TIME, TIMESTAMP and BINARY; nil for other words.
    private static func introduced(by word: String) -> Charset? {
        if ["date", "time", "timestamp", "binary"].contains(word.lowercased()) { return .utf8mb4 }
        return word.hasPrefix("_") ? Charset(name: word.dropFirst()) : nil
    }

    private static func isQuote(_ byte: UInt8) -> Bool { byte == UInt8(ascii: "'") || byte == UInt8(ascii: "\"") }

    /// Whether a value can end here: at the end, before a space, or before a character that is never part of a value.
    private func isBreak(at place: Int) -> Bool {
        place >= source.count || source[place].isSQLSpace || "),=<>!&|".utf8.contains(source[place])
    }

    /// Reads strings that follow each other. Together they are one value.
    private mutating func strings() throws(RowCondition.ParseError) -> String {
        var text = ""
        var end = at
        while let quote = byte(), Self.isQuote(quote) {
            guard let token = token(at: at), case .string(let part) = token.kind else { throw error(at: at, "this quote is never closed") }
            text += part
            end = token.end
            noteEscapes(source[at..<end])
            guard isBreak(at: end) else {
                throw error(at: end, "unexpected character after the string; to include a quote in a string, double it")
            }
            at = end
            skipSpaces()
        }
        at = end
        return text
    }

    /// Notes that a backslash began an escape. The user may have meant a Windows path.
    private mutating func noteEscapes(_ string: ArraySlice<UInt8>) {
        for (byte, next) in zip(string, string.dropFirst()) where byte == UInt8(ascii: "\\") && "0bnrtZ\\".utf8.contains(next) {
            return hints.append(
                "in quotes, \\t, \\n and \\\\ stand for a tab, a newline and one backslash, as in SQL; without quotes, they are taken "
                    + "literally"
            )
        }
    }
}
