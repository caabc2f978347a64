import Common
import LogFormat
import MySQLClient
import NodeUpstream

/// The servers beside the primary: former primaries are brought back, and a replica whose rows can differ is held.
///
/// Equal GTID sets do not prove equal rows. So the log remembers a server that has left out or added changes until a person has decided, also if the
/// cause is gone by then.
extension FailoverDecision {
    /// The next step for one of these servers; nil if there is nothing to do.
    func reconcileReplicas() -> Action? {
        for server in view.settings.servers where ![.primary, .chosen].contains(view[server.name].state) {
            guard view[server.name].task == nil, mayTend(server.name), let facts = changeable(server.name) else { continue }
            if let action = ServerRules(decision: self, server: server, facts: facts).action { return action }
        }
        return fenceFormerPrimary
    }

    /// The next step that closes a former primary; nil if none is open. Maintenance does not stop this: its clients would wait forever.
    /// A server that is being given back does not count, because no task may change it.
    var fenceFormerPrimary: Action? {
        for server in view.settings.servers where !server.isLeaving && [.left, .fenced].contains(view[server.name].state) {
            guard view[server.name].isReady, let facts = observed(server.name), facts.isOpen else { continue }
            return RejoinRules(self, server, facts).action
        }
        return nil
    }

    func hold(_ server: RegisteredServer, _ facts: ObservedServer, _ reason: String, cause: RegisteredServer.HoldCause = .other)
        -> Action
    {
        .change(.standing(.held, of: server.name, surplus: undone(at: server, facts), reason: reason, holdCause: cause))
    }

    /// Holds a server for a problem that only a new copy of the data solves.
    func holdForCopy(_ server: RegisteredServer, _ facts: ObservedServer, _ problem: String) -> Action {
        hold(server, facts, "\(problem). \(Remedy(needsCopy: true).hint(at: server.name))")
    }

    /// The transactions that are undone at the server, or were cut from its binary log. It may still have those that it was only allowed to cut, or
    /// have used their GTIDs again.
    func undone(at server: RegisteredServer, _ facts: ObservedServer) -> GTIDSet {
        guard server.standing == .left else { return server.surplus }
        let used = facts.executed.union(facts.owned).subtracting(view.log).subtracting(view[server.name].evidence.skipped)
        return server.surplus.subtracting(used)
    }

    /// Proves that no client can miss these transactions, or holds the server.
    ///
    /// - Parameter unprovedReason: see ``SurplusExamination/reasonToKeep(unprovedReason:)``.
    /// - Returns: nil if it is proved.
    func prove(_ surplus: GTIDSet, at server: RegisteredServer, unprovedReason: String?) -> Action? {
        let own = surplus.committed(at: "\(SurplusUndoing.ownSource)")
        let unproved = surplus.subtracting(own).subtracting(view[server.name].evidence.expendable)
        return unproved.isEmpty ? nil : .perform(.examine(unproved, unprovedReason: unprovedReason), on: server.name)
    }

    /// No server may ever use these GTIDs for other transactions. So the primary commits empty transactions with them.
    func cover(_ gtids: GTIDSet, of server: RegisteredServer) -> Action? {
        // After it has got the empty ones, only a replica's binlog could show that it never had the others.
        let isCheckDue = view.settings.servers.contains { other in
            other.standing == .member && other.name != server.name && !other.unchecked.intersection(gtids).isEmpty
                && view[other.name].facts != nil && view[other.name].awaitsAnswer && !view[other.name].hasFailed
        }
        guard canCover, !isCheckDue, let primary = view.settings.openPrimary else { return nil }
        return .perform(.cover(gtids, of: server.name), on: primary.name)
    }

    /// Without a dump, each attempt would leave a session that waits for its ACK.
    var canCover: Bool { view.settings.openPrimary.flatMap { changeable($0.name) }?.isReadOnly == false && view.isPulling }

    /// Whether a former primary may have to become the primary again, with all that it has. The chosen server may fail, too.
    func mayReturn(_ server: RegisteredServer, _ facts: ObservedServer) -> Bool {
        view.settings.openPrimary == nil && view.required.isSubset(of: facts.executed.union(facts.owned))
            && server.surplus.isSubset(of: view.log) && server.reasonToCheck(facts) == nil
    }

    static let writtenToReplica = "a client wrote directly to this replica"

    /// Finds out whether the transactions that only a candidate has change no data. Then it can become the primary, and the cluster pulls them.
    ///
    /// - Returns: nil if it has none, or if that is known.
    func examineOwnTransactions(of server: RegisteredServer) -> Action? {
        let record = view[server.name]
        guard server.standing == .member, server.priority > 0, let facts = changeable(server.name), record.isReady,
            record.evidence.reasonToHold == nil
        else { return nil }
        let own = facts.executed.subtracting(view.log).committed(at: facts.serverUUID)
        if facts.isReadOnly { return prove(own, at: server, unprovedReason: Self.writtenToReplica) }
        // A playbook has made it writable. If it has rows of its own, an operator may have promoted it, so it must not be held for them.
        guard facts.isReplicating, own.intersection(record.evidence.inspected).isSubset(of: record.evidence.harmless),
            case let unknown = own.subtracting(record.evidence.inspected), !unknown.isEmpty
        else { return nil }
        return .perform(.findHarmless(unknown), on: server.name)
    }
}
