import Common

/// Where the dumps of a bounded login begin and end (``LoginName``).
///
/// Commit times are not ordered. The recovery point at a time is before the first transaction, in the order of the log, with this time or a
/// later one. Times are in microseconds since 1970.
struct DumpBounds: Hashable, Sendable {
    /// The dump begins at the recovery point at this time. Nil once that recovery point is known.
    var since: UInt64?
    /// The dump ends at the recovery point at this time.
    var until: UInt64?
    /// The dump ends before this transaction.
    var before: GTID?

    /// The transactions that a search has found to be before the recovery point at ``since``.
    var earlier = GTIDSet()
    /// The transaction that a search has found at the recovery point at ``until``.
    var untilGTID: GTID?

    enum Verdict {
        case beforeBeginning
        case inside
        /// The dump ends before this transaction.
        case end
    }

    /// Whether the log must be searched before a dump can begin.
    var hasTimes: Bool { since != nil || until != nil }

    /// Judges the next transaction. Call this for each one in the order of the log, also if the reader has it.
    mutating func take(_ gtid: GTID, committedAt time: UInt64) -> Verdict {
        if gtid == before || until.map({ time >= $0 }) == true { return .end }
        if earlier.contains(gtid) || since.map({ time < $0 }) == true { return .beforeBeginning }
        since = nil
        return .inside
    }

    /// The transaction before which the dump ends, if it is known and one of `gtids`.
    func end(in gtids: GTIDSet) -> GTID? { [before, untilGTID].compactMap(\.self).first(where: gtids.contains) }
}
