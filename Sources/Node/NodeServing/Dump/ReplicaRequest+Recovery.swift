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
        guard let recovery = failover.recovery else { return nil }
        // The leader compares a registered server itself. After a rollback, such a server still has the abandoned GTIDs.
        guard !failover.servers.contains(where: { $0.serverUUID == replicaUUID }) else {
            return failover.awaitsClaim || failover.isUncompared(replicaUUID) ? .uncompared : nil
        }
        let first = recovery.generation.firstTransaction
        // A tool without a server_id keeps no state. Its GTID set only selects transactions.
        guard let held, serverID != 0, !first.isSubset(of: held) else { return nil }
        // The reader's own transactions, and those of its other sources, are not the old cluster's.
        let sources = Set(recovery.sources + failover.servers.map(\.serverUUID)).subtracting([replicaUUID])
        // The log may have other transactions under GTIDs that it has got since the recovery.
        let continued = state.executed.committed(at: recovery.continuingUUID)
        let common = recovery.isForked(held, log: state.executed) ? recovery.recovered : recovery.inherited?.union(continued)
        let ahead = held.subtracting(common ?? state.executed)
        let unknown = sources.reduce(GTIDSet()) { $0.union(ahead.committed(at: $1)) }
        let abandoned = failover.abandoned(atReader: held).union(first.isSubset(of: state.executed) ? unknown : GTIDSet())
        guard abandoned.isEmpty else { return .abandoned(abandoned) }
        // The log may still get these transactions from the primary.
        return failover.isInheriting && !unknown.isEmpty ? .aheadOfRecovery : nil
    }
}
