/// The beginning of a statement for messages: on one line, and without text that may be secret.
///
/// Passwords are in strings, and in very many places: `IDENTIFIED BY '…'`, `CONNECTION='mysql://user:password@host/…'`, `SERVER … OPTIONS
/// (PASSWORD '…')`, and options that storage engines define themselves. So every string is shown as `'…'`, except the values of ENUM, SET and
/// DEFAULT, by which people recognise the definition of a column.
enum StatementExcerpt {
    private static let maxCharacters = 80
    /// Bytes of a statement that are read. A character has up to four bytes, and the text may have much white space, which is shown as one
    /// space.
    static let maxBytes = 8 * maxCharacters
    /// Strings after these words are shown.
    private static let plainWords: Set<String> = ["enum", "set", "default"]

    /// - Parameter statement: In UTF-8.
    static func text(of statement: [UInt8], _ mode: SQLTokenizer.Mode) -> String {
        let head = Array(statement.prefix(maxBytes))
        var tokens = SQLTokenizer(head, version: DefinitionReader.version, mode: mode)
        var shown: [UInt8] = []
        var end = 0
        var isTruncated = head.count < statement.count
        /// The last word that shows what the next string is.
        var word = ""
        // Unicode's rules for characters and white space take most of the time, and ASCII needs none of them.
        let isPlain = head.withUnsafeBytes(isASCII)
        var visibleCount = 0
        do throws(SQLError) {
            while !isPlain || visibleCount <= maxCharacters {
                let token = try tokens.next()
                let space = head[end..<token.start]
                if isOfStatement(space) { shown += space } else { shown.append(UInt8(ascii: " ")) }
                if token.kind == .end { break }
                end = token.end
                var isHidden = false
                switch token.kind {
                // `_latin1 'a'`
                case .word(let text, _) where text.hasPrefix("_"): break
                case .word(let text, _): word = text.inLowercase
                // An unknown token with more than one character is a string of hexadecimal digits.
                case .string, .unknown: isHidden = token.end - token.start > 1 && !plainWords.contains(word)
                case .integer where isDigitString(head[token.start..<token.end]): isHidden = !plainWords.contains(word)
                case .symbol(.openParenthesis): break
                // VALUES (DEFAULT, '…')
                case .symbol(.comma) where word != "default": break
                default: word = ""
                }
                if isHidden {
                    shown += "'…'".utf8
                } else {
                    shown += head[token.start..<token.end]
                    visibleCount += head[token.start..<token.end].count { !$0.isSQLSpace }
                }
            }
        } catch {
            // A quote is not closed, so the rest may be secret.
            isTruncated = true
        }
        let line =
            isPlain
            ? String(decoding: Array(shown.split { $0.isSQLSpace }.joined(separator: [UInt8(ascii: " ")])), as: UTF8.self)
            : String(decoding: shown, as: UTF8.self).split(whereSeparator: \.isWhitespace).joined(separator: " ")
        return (line.count > maxCharacters ? "\(line.prefix(maxCharacters))…" : isTruncated ? "\(line)…" : line).onOneLine
    }

    /// Whether there is only white space between two tokens, or the beginning or end of `/*! … */`. Other comments may contain anything.
    private static func isOfStatement(_ space: ArraySlice<UInt8>) -> Bool {
        if space.allSatisfy({ $0.isSQLSpace }) { return true }
        return String(decoding: space, as: UTF8.self).split(whereSeparator: \.isWhitespace).allSatisfy { word in
            let start = ["/*!", "/*M!", "*/"].first { word.hasPrefix($0) }
            return start.map { word.dropFirst($0.count).allSatisfy(\.isNumber) } ?? false
        }
    }

    /// Whether a number is written as a string of bits or bytes: `0x…`, `x'…'`, `0b…`, `b'…'`.
    private static func isDigitString(_ number: ArraySlice<UInt8>) -> Bool {
        number.dropFirst().first.map { !(UInt8(ascii: "0")...UInt8(ascii: "9")).contains($0) } ?? false
    }
}
