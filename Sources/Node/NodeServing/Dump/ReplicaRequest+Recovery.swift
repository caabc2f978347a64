import Common
import LogFormat
import MySQLClient

extension ReplicaRequest {
    /// Why a cluster that was recovered must not send events to this reader; nil if it may.
    ///
    /// The reader may have followed the old cluster beyond the recovered log. If it continued here, it would keep rows that no server has,
    /// and nobody would notice.
    func refusal(afterRecoveryOf state: LogState) -> DumpFailure? {
        let failover = state.settings.failover
        guard failover.recovery != nil else { return nil }
        // The leader compares a registered server itself. After a rollback, such a server still has the abandoned GTIDs.
        guard !failover.servers.contains(where: { $0.serverUUID == replicaUUID }) else {
            return failover.awaitsClaim || failover.isUncompared(replicaUUID) ? .uncompared : nil
        }
        // A tool without a server_id keeps no state. Its GTID set only selects transactions.
        guard let held, serverID != 0 else { return nil }
        // The next generation that the reader would enter may also be an earlier one than this cluster's.
        let isSettled = !Generation.firstTransactions(in: state.executed).isSubset(of: held)
        let abandoned = failover.abandoned(atReader: held).union(isSettled ? transactionsOfOldCluster(beyond: state) : GTIDSet())
        return abandoned.isEmpty ? nil : .abandoned(abandoned)
    }

    /// Sets ``isCheckPostponed`` if the log may still get the reader's last transactions from the primary. Such a reader is not refused
    /// meanwhile, because a replica stops for good after a few refusals. Also sets ``knownGenerations``.
    mutating func postponeCheck(afterRecoveryOf state: LogState) {
        if serverID != 0, held != nil {
            let latest = state.settings.failover.recovery?.generation.firstTransaction ?? GTIDSet()
            knownGenerations = Generation.firstTransactions(in: state.executed).union(latest)
        }
        guard serverID != 0, let first = state.settings.failover.recovery?.generation.firstTransaction, !first.isSubset(of: state.executed),
            !transactionsOfOldCluster(beyond: state).isEmpty
        else { return }
        isCheckPostponed = true
    }

    /// Whether the reader must connect again before it gets a transaction. A node that is still copying the log may have admitted it before
    /// the entries of a recovery arrived.
    func needsCheck(before gtid: GTID) -> Bool {
        Generation.isFirstTransaction(gtid) && held?.contains(gtid) != true
            && (isCheckPostponed || knownGenerations?.contains(gtid) == false)
    }

    /// The reader's transactions that the log lacks, unless it has followed this generation. Its own transactions, and those of its other
    /// sources, do not count.
    private func transactionsOfOldCluster(beyond state: LogState) -> GTIDSet {
        let failover = state.settings.failover
        guard let held, let recovery = failover.recovery, !recovery.generation.firstTransaction.isSubset(of: held) else { return GTIDSet() }
        let common =
            recovery.isForked(held, log: state.executed)
            ? recovery.beforeFork(of: held, log: state.executed) : recovery.shared(with: state.executed)
        let ahead = held.subtracting(common ?? state.executed)
        return Set(recovery.sources + failover.servers.map(\.serverUUID)).subtracting([replicaUUID])
            .reduce(GTIDSet()) { $0.union(ahead.committed(at: $1)) }
    }
}
