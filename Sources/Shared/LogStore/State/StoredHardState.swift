/// The term, vote and indexes that a node must never forget. They are written before any answer that depends on them. The core's
/// `HardState` is a part of it.
package struct StoredHardState: Hashable, Sendable {
    package var term: UInt64
    /// Id of the member that this node voted for in the term; 0 for none.
    package var vote: UInt64
    /// Every entry up to this index is durable on this node. The log sets it.
    package var durable: UInt64
    /// Highest index that this node knew committed.
    package var commit: UInt64
    /// The segment entry that the log begins with since an older log was given up: older entries do not count. 0 if that never happened.
    /// The log sets it.
    package var beginning: UInt64
    /// The segment entry of a new log that replaces this one as soon as the entry's file is complete. 0 for none. The log sets it.
    package var nextBeginning: UInt64

    package init(
        term: UInt64 = 0, vote: UInt64 = 0, durable: UInt64 = 0, commit: UInt64 = 0, beginning: UInt64 = 0, nextBeginning: UInt64 = 0
    ) {
        self.term = term
        self.vote = vote
        self.durable = durable
        self.commit = commit
        self.beginning = beginning
        self.nextBeginning = nextBeginning
    }

    /// Twice the term, plus one if a vote was cast in it. It never falls: a directory with a lower one has lost a vote or a term.
    package var ballot: UInt64 { term << 1 | (vote == 0 ? 0 : 1) }

    /// Whether `other` has the same term and vote.
    func hasSameVote(as other: StoredHardState) -> Bool { term == other.term && vote == other.vote }
}
