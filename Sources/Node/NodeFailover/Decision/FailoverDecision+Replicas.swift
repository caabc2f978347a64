import Common
import LogFormat
import MySQLClient

/// The steps for the servers other than the primary, shared by ``RejoinRules`` and ``ReplicaRules``: former primaries rejoin as replicas,
/// and a server whose rows may differ is *held*, which excludes it from failover. Equal GTID sets do not prove equal rows. So a server that
/// has skipped or added changes stays held until an operator acts, even if the cause is gone by then.
extension FailoverDecision {
    /// The next step for the first of these servers that needs one; nil if there is nothing to do.
    func reconcileReplicas() -> Action? {
        for server in view.settings.servers where ![.primary, .chosen].contains(view[server.name].state) {
            guard view[server.name].task == nil, mayReconcile(server.name), let facts = changeable(server.name),
                !awaitsComparison(server, facts)
            else { continue }
            if let action = ServerRules(decision: self, server: server, facts: facts).action { return action }
        }
        return fenceFormerPrimary
    }

    /// The next step that fences a former primary; nil if none is writable or waits for ACKs. Maintenance does not stop this, because the
    /// server's clients would wait forever. A server that is being detached from Kingbus is left out, because no task may change it.
    var fenceFormerPrimary: Action? {
        for server in view.settings.servers where !server.isLeaving && [.left, .fenced].contains(view[server.name].state) {
            guard view[server.name].isReady, let facts = observed(server.name), facts.actsAsPrimary, !awaitsComparison(server, facts)
            else { continue }
            return RejoinRules(self, server, facts).action
        }
        return nil
    }

    /// The task that gets a failed applier to run again; nil if it has not failed, or needs an operator.
    func repairApplier(of server: RegisteredServer, _ facts: ObservedServer) -> Action? {
        refetchRelayLog(at: server.name, facts) ?? restartApplier(of: server, facts)
    }

    /// Restarts an applier that a deadlock or a lock wait timeout has stopped. Until then, the server is not a candidate.
    ///
    /// The task waits during a backup, and after STOP REPLICA. It skips delayed replicas and those with priority 0, because a restart
    /// would drop an operator's UNTIL.
    private func restartApplier(of server: RegisteredServer, _ facts: ObservedServer) -> Action? {
        let record = view[server.name]
        guard let channel = facts.channel, channel.isStoppedByLock, channel.isReceiving, channel.delaySeconds == 0, server.priority > 0,
            facts.isReadOnly, !facts.hasLock, !record.justRanOptionalTask, record.evidence.refusedRestart != facts.executed
        else { return nil }
        return .perform(.restartApplier(after: facts.executed), on: server.name)
    }

    func hold(_ server: RegisteredServer, _ facts: ObservedServer, _ reason: String, cause: RegisteredServer.HoldCause = .other) -> Action {
        .change(.standing(.held, of: server.name, surplus: rolledBackGTIDs(at: server, facts), reason: reason, holdCause: cause))
    }

    /// Holds a server for a problem that only a re-clone solves.
    func holdForReclone(_ server: RegisteredServer, _ facts: ObservedServer, _ problem: String) -> Action {
        hold(server, facts, "\(problem). \(Remedy(needsCopy: true).hint(at: server.name))")
    }

    /// The transactions that were rolled back at the server, or that `servers trim` removed from its binlog. In the stage `left`, the log
    /// only records what the trim was allowed to remove. The trim may not have happened, or a later write may have reused a GTID. So a GTID
    /// that the server still has does not count, unless the log has it or Kingbus has reserved it there.
    func rolledBackGTIDs(at server: RegisteredServer, _ facts: ObservedServer) -> GTIDSet {
        guard server.standing == .left else { return server.surplus }
        let used = facts.executed.union(facts.owned).subtracting(view.log).subtracting(view[server.name].evidence.skipped)
        return server.surplus.subtracting(used)
    }

    /// The task that proves that these errant transactions are *expendable*: they were never confirmed to a client, or change no data. Nil
    /// if the proof is complete. If it fails, the server is held. Transactions that a rollback itself has committed need no proof. For
    /// `unprovedReason`, see ``ErrantExamination/reasonToKeep(unprovedReason:)``.
    func proveExpendable(_ errant: GTIDSet, at server: RegisteredServer, unprovedReason: String?) -> Action? {
        let own = errant.committed(at: "\(ErrantRollback.ownSource)")
        let unproved = errant.subtracting(own).subtracting(view[server.name].evidence.expendable)
        return unproved.isEmpty ? nil : .perform(.examine(unproved, unprovedReason: unprovedReason), on: server.name)
    }

    /// The task that commits empty transactions with a server's errant GTIDs at the primary; nil if it cannot run now. Afterwards the GTIDs
    /// are no longer errant, and no server can use them for other transactions.
    func cover(_ gtids: GTIDSet, of server: RegisteredServer) -> Action? {
        // Wait for a replica that has yet to be checked for these GTIDs, if its next poll is due. Now `gtid_executed` can show that it
        // never got the original transactions. Once it has replicated the empty ones, only its binlog can show that.
        let isCheckDue = view.settings.servers.contains { other in
            other.standing == .member && other.name != server.name && !other.unchecked.intersection(gtids).isEmpty
                && view[other.name].facts != nil && view[other.name].awaitsResponse && !view[other.name].hasFailed
        }
        guard canCover, !isCheckDue, let primary = view.settings.openPrimary else { return nil }
        return .perform(.cover(gtids, of: server.name), on: primary.name)
    }

    /// Whether the primary can commit empty transactions now. Unless the cluster reads its binlog, each attempt would hang without an ACK.
    var canCover: Bool {
        view.settings.openPrimary.flatMap { changeable($0.name) }?.isReadOnly == false && view.isReadingBinlog
            && !view.settings.isInheriting
    }

    /// Whether a former primary could still be promoted again with all its transactions, in case the chosen server fails, too.
    func mayReturn(_ server: RegisteredServer, _ facts: ObservedServer) -> Bool {
        view.settings.openPrimary == nil && view.required.isSubset(of: facts.executed.union(facts.owned))
            && server.surplus.isSubset(of: view.log) && server.reasonToCheck(facts) == nil
    }

    static let writtenToReplica = "a client wrote directly to this replica"

    /// The task that finds out whether a replica's errant transactions change no data. If so, the replica can be promoted with them.
    func examineErrantTransactions(of server: RegisteredServer) -> Action? {
        let record = view[server.name]
        guard server.standing == .member, server.priority > 0, let facts = changeable(server.name), record.isReady,
            record.evidence.reasonToHold == nil, !awaitsComparison(server, facts)
        else { return nil }
        let own = facts.executed.subtracting(view.log).committed(at: facts.serverUUID)
        if facts.isReadOnly { return proveExpendable(own, at: server, unprovedReason: Self.writtenToReplica) }
        // The replica is writable, perhaps only by a playbook. If its errant transactions change rows, an operator may have promoted it, so
        // it must not be held for them. Unlike the proof above, this task never leads to a hold.
        guard facts.isReplicating, own.intersection(record.evidence.inspected).isSubset(of: record.evidence.harmless),
            case let unknown = own.subtracting(record.evidence.inspected), !unknown.isEmpty
        else { return nil }
        return .perform(.findHarmless(unknown), on: server.name)
    }
}
