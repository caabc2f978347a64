import Common

extension GTIDSet {
    /// The longest part of a set in one line of the log.
    package static let maxLoggedBytes = 1 << 10

    /// The set as text for a message, without the end of a long one.
    package var brief: String { text(upTo: Self.maxLoggedBytes) }

    /// The set as text, cut after `maxBytes` and then ended by "…".
    ///
    /// Only that part of the set is converted: a client may send one with millions of ranges.
    package func text(upTo maxBytes: Int) -> String {
        var beginning = GTIDSet()
        // Each range takes at least two bytes.
        var rangesLeft = maxBytes / 2 + 1
        for entry in entries where rangesLeft > 0 {
            for range in entry.ranges.prefix(rangesLeft) {
                beginning.insert(source: entry.source, tag: entry.tag, range: range)
                rangesLeft -= 1
            }
        }
        let text = beginning.description
        return text.utf8.count <= maxBytes ? text : "\(text.prefix(maxBytes))…"
    }
}
