import Common

/// The statements of one COM_QUERY, if the client has set CLIENT_MULTI_STATEMENTS.
///
///     var list = SQLStatementList(text, version: 90704)
///     while !list.isEmpty { run(list.removeFirst()) }
///
/// It reads only as far as it must, so a mistake in a later statement does not keep the earlier ones from being answered. A text that cannot be
/// divided any further is one statement, and its parser reports the error.
package struct SQLStatementList: Sendable {
    private let source: [UInt8]
    private let version: Int
    private var start = 0
    /// Whether all statements were removed. A new list has at least one, which may be empty.
    package private(set) var isEmpty = false

    /// - Parameter version: the server's version, written as in version comments.
    package init(_ text: [UInt8], version: Int) {
        source = text
        self.version = version
    }

    /// The text of the next statement.
    package mutating func removeFirst() -> [UInt8] {
        precondition(!isEmpty)
        guard let next = startOfSecond() else {
            isEmpty = true
            return start == 0 ? source : Array(source[start...])
        }
        defer { start = next }
        return Array(source[start..<next])
    }

    /// The offset after the semicolons that end the first statement; nil if no statement follows.
    private func startOfSecond() -> Int? {
        guard source.count <= SQLLimits.maxStatementBytes, source[start...].contains(UInt8(ascii: ";")) else { return nil }
        var tokenizer = SQLTokenizer(source, version: version, at: start, keepsOtherEscapes: false)
        var hasBegun = false
        var end: Int?
        for _ in 0...SQLLimits.maxTokens {
            guard let token = try? tokenizer.next() else { return end }
            switch token.kind {
            case .end: return nil
            case .symbol(.semicolon): if hasBegun { end = token.end }
            default:
                if let end { return end }
                hasBegun = true
            }
        }
        return nil
    }
}
