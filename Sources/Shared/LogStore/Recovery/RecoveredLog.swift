import LogFormat

/// The contents of the data directory when the log was opened.
package struct RecoveredLog: Sendable {
    package var identity: MemberIdentity
    package var hardState: StoredHardState
    /// The state after the last entry, committed or not; nil for an empty log.
    package var state: LogState?
    /// The state after a committed entry. It may be shown, because its executed set has no uncommitted transaction.
    ///
    /// If ``commitIndex`` is in the last segment, it is the state there. Otherwise it is the state after the newest committed segment
    /// entry, and the entries from there to the commit index must be folded in. Its `index` says which. Nil if nothing is known to be
    /// committed.
    package var committedState: LogState?
    /// Index of the segment entry that the log begins with; 1 for an empty log.
    package var firstIndex: UInt64
    /// Index of the last entry; 0 for an empty log. It is durable, with all entries before it.
    package var lastIndex: UInt64
    /// Terms of all entries, ascending, and of the entry before the first if the log does not begin with entry 1.
    package var termRuns: [TermRun]
    /// The highest commit index that a valid record or the hard state names, at most ``lastIndex``.
    package var commitIndex: UInt64
    /// Why the end of the log was removed after a crash, as text for the node's own log; nil if it was not.
    package var truncation: String?
    /// The members of clusters that this node has left, also itself with its former incarnations. Empty if it never left one: see
    /// ``Log/forceNewCluster(incarnation:endsFormerMembers:settings:)``.
    package var formerMembers: [Member] = []
    /// Nil if the node has never met a higher generation. See ``Replacement/applies(to:)``.
    package var replacement: Replacement?

    /// Whether the node has given up the log of a replaced cluster, and waits for that of the new one.
    package var isReturning: Bool { state == nil && replacement?.stage == .returning }
}
