import Common
import MySQLClient

/// How the GTIDs of a MySQL server differ from those of the cluster log. `kingbus-ctl upstream switch` uses this to decide whether the
/// server can replace the one from which the leader replicates.
///
///     let difference = HistoryDifference(log: state.executed, server: facts, source: factsInUse)
///     if !difference.extra.isEmpty { … }  // errant transactions, which all replicas would get
package struct HistoryDifference: Hashable, Sendable {
    /// Transactions of the log that the server lacks.
    package var missing: GTIDSet
    /// The part of ``missing`` that the server committed itself. It was restored or reset, and will use these GTIDs again.
    package var forgotten: GTIDSet
    /// Transactions that only the server has.
    package var extra: GTIDSet
    /// Transactions that the log lacks, and that the server cannot send because it has purged them.
    package var purged: GTIDSet

    /// `acceptedLoss` has the transactions of the `log` that the new `server` may lack, unless it committed them itself. `source` is the
    /// server from which the log's last events come.
    package init(log: GTIDSet, acceptedLoss: GTIDSet = GTIDSet(), server: UpstreamPreparation.Facts, source: UpstreamPreparation.Facts) {
        let executed = server.executed ?? GTIDSet()
        let lacking = log.subtracting(executed.union(server.owned))
        forgotten = lacking.committed(at: server.serverUUID)
        missing = lacking.subtracting(acceptedLoss).union(forgotten)
        purged = server.purged.subtracting(log)
        extra = executed.subtracting(log).subtracting((source.executed ?? GTIDSet()).union(source.owned))
        // Transactions that were committed at the source, or at a server that it replicates from, are not extra: the new server may only
        // have got them first.
        for serverUUID in [source.serverUUID] + (source.sources ?? [:]).keys { extra.subtract(extra.committed(at: serverUUID)) }
    }
}
