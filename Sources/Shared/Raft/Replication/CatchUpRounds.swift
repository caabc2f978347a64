/// Shows whether a peer keeps up with a log that grows (Raft thesis, 4.2.1).
///
/// A round ends when the peer has all entries that the log had at the beginning of the round. If a round took no longer than an election timeout, the
/// cluster will not have to wait longer than that for the peer as a voter. It is not enough to check whether the peer has all entries: while the log
/// grows, one may be missing at each check.
struct CatchUpRounds: Hashable, Sendable {
    /// The log's end when the round began.
    private var end: LogIndex = 0
    private var ticks = 0
    private var lastTicks: Int?

    mutating func tick() { ticks += 1 }

    /// The peer holds the log up to `index`, and the log ends at `lastIndex`.
    mutating func reached(_ index: LogIndex, lastIndex: LogIndex) {
        guard index >= end else { return }
        // The first call only begins a round. There is no earlier round to measure.
        if end > 0 { lastTicks = ticks }
        end = max(lastIndex, 1)
        ticks = 0
    }

    /// Whether the last round, and the one that is not over yet, took no longer than `limit` ticks.
    func isQuick(within limit: Int) -> Bool { ticks <= limit && lastTicks.map { $0 <= limit } ?? false }
}
