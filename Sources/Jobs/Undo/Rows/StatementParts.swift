/// Divides rows among statements that fit into the server's `max_allowed_packet`.
struct StatementParts<Row> {
    private var rest: ArraySlice<Row>
    private var maxCount: Int
    private let maxBytes: Int

    /// - Parameter maxCount: the most rows in one statement; at least 1.
    init(_ rows: [Row], maxCount: Int, maxBytes: Int) { (rest, self.maxCount, self.maxBytes) = (rows[...], maxCount, maxBytes) }

    /// The rows of the next statement; nil after the last one.
    var current: ArraySlice<Row>? { rest.isEmpty ? nil : rest.prefix(maxCount) }

    /// Moves on if the statement for ``current`` fits, or has only one row. Otherwise it halves ``current``, and returns false.
    mutating func accept(bytes: Int) -> Bool {
        let count = min(rest.count, maxCount)
        let isAccepted = bytes <= maxBytes || count == 1
        if isAccepted { rest = rest.dropFirst(count) } else { maxCount = count / 2 }
        return isAccepted
    }
}
