import Common

/// Removes the values from statements, for `--redact`.
enum StatementValues {
    /// After these words, a definition has a query or a program, with any values.
    private static let bodyWords: Set<String> = ["select", "do", "row", "begin"]

    /// A statement without values. One that changes rows ends before its first value, because the text does not show for which column a
    /// value is, and because the end of a string depends on the session's settings.
    ///
    /// - Parameter statement: In UTF-8.
    static func removed(from statement: [UInt8]) -> [UInt8] {
        let words = StatementWords(statement.span.bytes)
        guard var hasRows = ChangeKind(words).map({ $0 == .statement }) else { return statement }
        var tokens = SQLTokenizer(statement, version: 999_999, at: 0, keepsOtherEscapes: false)
        var (shown, end) = ([UInt8](), 0)
        // The number of open parentheses in the head of a procedure or a function. Its body needs no BEGIN, and follows the parameters.
        var routineDepth: Int?
        while let token = try? tokens.next() {
            // A comment may have anything.
            let space = statement[end..<token.start]
            shown += space.allSatisfy { $0 <= UInt8(ascii: " ") } || !hasRows ? space : [UInt8(ascii: " ")]
            switch token.kind {
            case .end: return shown
            case .word(let text, _):
                let word = text.lowercased()
                hasRows = hasRows || bodyWords.contains(word) && (words.first == "CREATE" || words.first == "ALTER")
                if ["procedure", "function"].contains(word), words.first == "CREATE" { routineDepth = routineDepth ?? 0 }
            case .symbol(.openParenthesis): routineDepth? += 1
            case .symbol(.closeParenthesis):
                routineDepth? -= 1
                hasRows = hasRows || routineDepth == 0
            case .string, .integer, .decimal, .unknown: if hasRows { return shown + Redaction.mark.utf8 }
            default: break
            }
            shown += statement[token.start..<token.end]
            end = token.end
        }
        // A quote is not closed.
        return shown + Redaction.mark.utf8
    }
}
