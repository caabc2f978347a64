/// The index and the term of an entry. If two logs have an entry with the same index and term, they are equal up to that entry.
package struct LogPosition: Hashable, Sendable {
    package var index: LogIndex
    package var term: Term

    package init(index: LogIndex, term: Term) {
        self.index = index
        self.term = term
    }

    /// Before the first entry of a new log.
    package static let origin = LogPosition(index: 0, term: 0)

    /// Whether a voter whose log ends at `other` may vote for a candidate whose log ends here. By Raft's rule, the later term wins, then the longer
    /// log.
    package func isAtLeastAsUpToDate(as other: LogPosition) -> Bool {
        term != other.term ? term > other.term : index >= other.index
    }
}

extension LogPosition: CustomStringConvertible {
    package var description: String { "\(term)/\(index)" }
}

/// An entry as the Raft core knows it. Its index follows from its place in the log. Its payload is stored by the caller.
package struct Entry: Hashable, Sendable {
    package var term: Term
    /// The encoded size, for limits on messages and on what is in flight.
    package var byteCount: Int

    package init(term: Term, byteCount: Int) {
        self.term = term
        self.byteCount = byteCount
    }
}
