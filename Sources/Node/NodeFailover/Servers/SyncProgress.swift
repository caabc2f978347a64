import Common
import MySQLClient
import NIOCore

/// Detects when a server that ran with non-durable settings has all its earlier commits on disk. Only then does the leader clear the record
/// that a crash could have lost rows there. Setting `sync_binlog` and `innodb_flush_log_at_trx_commit` to 1 flushes nothing. The next
/// commit does, because it syncs the whole binlog file and redo log.
struct SyncProgress: Hashable, Sendable {
    /// An idle server needs this long: Linux writes its page cache back after 30 seconds.
    private static let writeBackTime = TimeAmount.seconds(60)

    private(set) var areEarlierCommitsOnDisk = false
    /// The time of the first poll with durable settings, and the transactions that had begun their commit by then.
    private var syncedSince: NIODeadline?
    private var earlier = GTIDSet()

    mutating func record(_ facts: ObservedServer, at now: NIODeadline) {
        guard !facts.isUnsynced else { return self = SyncProgress() }
        guard let syncedSince else {
            syncedSince = now
            earlier = facts.executed.union(facts.owned)
            return
        }
        if now - syncedSince >= Self.writeBackTime || !facts.executed.isSubset(of: earlier) { areEarlierCommitsOnDisk = true }
    }
}
