import Common
import MySQLClient
import NIOCore

/// Finds out when the commits from a server's time without syncs are on its disk, too. It is a value without a clock.
///
/// Switching the syncs on does not do that. The next commit does, because it syncs the whole binlog file and redo log.
struct SyncProgress: Hashable, Sendable {
    /// An idle server needs this long: Linux writes its page cache back after 30 seconds.
    private static let writeBackTime = TimeAmount.seconds(60)

    private(set) var coverEarlierCommits = false
    /// The time of the first answer with syncs, and the transactions that had begun their commit by then.
    private var syncedSince: NIODeadline?
    private var earlier = GTIDSet()

    mutating func take(_ facts: ObservedServer, at now: NIODeadline) {
        guard !facts.isUnsynced else { return self = SyncProgress() }
        guard let syncedSince else { return (syncedSince, earlier) = (now, facts.executed.union(facts.owned)) }
        coverEarlierCommits = coverEarlierCommits || now - syncedSince >= Self.writeBackTime || !facts.executed.isSubset(of: earlier)
    }
}
