import Common
import LogFormat
import MySQLClient

/// Recognizes a replica that was restored from an older copy, and cannot catch up by itself. ``ReplicaRules`` give it the standing `fenced`,
/// and ``RejoinRules`` then treat it as a former primary: it gets no clients until it has caught up.
///
/// A lack of transactions is not enough. An operator may have stopped the replica to load a dump, and Kingbus must not start it then.
extension FailoverDecision {
    /// Whether a replica has to rejoin.
    func isRestored(_ server: RegisteredServer, _ facts: ObservedServer) -> Bool {
        guard !server.mayLackRows(facts), twin(of: server.name) == nil, facts.executed.isSubset(of: view.log) else { return false }
        if needsTemporaryServerID(server.name) { return true }
        let lacksOwn = !lostTransactions(of: server, facts).isEmpty
        // It has started to replicate, and a node has stopped at the first of its own transactions.
        if lacksOwn, facts.channel?.isRefusedDump == true { return true }
        // The copy is from before its registration, so it may be writable, or have another source.
        if lacksOwn, facts.lacksSavedRole { return true }
        // The copy is from its time as the primary, so it does not start to replicate.
        let startsAsPrimary = facts.persisted?["skip_replica_start"] == "ON" && facts["skip_replica_start"] == "ON"
        guard startsAsPrimary, facts.isSuperReadOnly, !facts.isReplicating else { return false }
        // An operator may have saved skip_replica_start, too, but only Kingbus saves all settings of a primary.
        if facts.channel?.hasPosition != true { return lacksOwn || facts.startsSafely }
        // A primary keeps its old position if the Kingbus account lacks RELOAD. Nothing then shows whether the copy has rolled-back rows.
        let rolledBack = facts.executed.committed(at: facts.serverUUID).intersection(view.settings.undone).subtracting(facts.purged)
        return lacksOwn && rolledBack.isEmpty
    }

    /// Whether the server's next transaction carries its own `server_id`, or it has borrowed another one and has not given that back yet.
    func needsTemporaryServerID(_ name: String) -> Bool {
        view[name].progress.wouldSkipNext || observed(name)?.hasBorrowedServerID == true
    }
}
