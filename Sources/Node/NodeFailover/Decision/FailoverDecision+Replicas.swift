import Common
import LogFormat
import MySQLClient
import NodeBase
import NodeUpstream

/// The servers beside the primary: former primaries are brought back, and a replica whose rows can differ is held.
///
/// Equal GTID sets do not prove equal rows. So the log remembers a server that has left out or added changes until a person has decided, also if the
/// cause is gone by then.
extension FailoverDecision {
    /// The next step for one of these servers; nil if there is nothing to do.
    func reconcileReplicas() -> Action? {
        for server in view.settings.servers where server.name != present && view.running[server.name] == nil {
            guard let facts = facts[server.name], mayTend(server.name) else { continue }
            // While there is no primary, hold nothing: this server may have to become the primary again.
            if let evidence = view.evidence[server.name], let reason = evidence.reasonToHold, view.settings.openPrimary != nil {
                return hold(server, facts, reason, cause: evidence.holdCause)
            }
            guard !view.backingOff.contains(server.name) else { continue }
            if let action = server.standing == .member ? keep(server, facts) : bringBack(server, facts) { return action }
        }
        return fenceFormerPrimary
    }

    /// The next step that closes a former primary; nil if none is open. Maintenance does not stop this: its clients would wait forever.
    /// A server that is being given back does not count, because no task may change it.
    var fenceFormerPrimary: Action? {
        for server in view.settings.servers where server.name != present && !server.isLeaving && [.left, .fenced].contains(server.standing)
        {
            guard view.running[server.name] == nil, !view.backingOff.contains(server.name), let facts = observed(server.name), facts.isOpen
            else { continue }
            return bringBack(server, facts)
        }
        return nil
    }

    /// The primary, or the server that is chosen.
    private var present: String? { view.settings.primary.flatMap { $0.step == .closed ? nil : $0.server } }

    private func hold(_ server: RegisteredServer, _ facts: ObservedServer, _ reason: String, cause: RegisteredServer.HoldCause = .other)
        -> Action
    {
        .change(.standing(.held, of: server.name, surplus: undone(at: server, facts), reason: reason, holdCause: cause))
    }

    /// The transactions that are undone at the server, or were cut from its binary log. It may still have those that it was only allowed to cut, or
    /// have used their GTIDs again.
    private func undone(at server: RegisteredServer, _ facts: ObservedServer) -> GTIDSet {
        guard server.standing == .left else { return server.surplus }
        let used = facts.executed.union(facts.owned).subtracting(view.log).subtracting(view.evidence[server.name]?.skipped ?? GTIDSet())
        return server.surplus.subtracting(used)
    }

    /// Proves that no client can miss these transactions, or holds the server.
    ///
    /// - Parameter unprovedReason: see ``SurplusExamination/reasonToKeep(unprovedReason:)``.
    /// - Returns: nil if it is proved.
    private func prove(_ surplus: GTIDSet, at server: RegisteredServer, unprovedReason: String?) -> Action? {
        let own = surplus.committed(at: "\(SurplusUndoing.ownSource)")
        let unproved = surplus.subtracting(own).subtracting(view.evidence[server.name]?.expendable ?? GTIDSet())
        return unproved.isEmpty ? nil : .perform(.examine(unproved, unprovedReason: unprovedReason), on: server.name)
    }

    /// No server may ever use these GTIDs for other transactions. So the primary commits empty transactions with them.
    private func cover(_ gtids: GTIDSet, of server: RegisteredServer) -> Action? {
        // Without a connection, each attempt would leave a session that waits for its ACK.
        guard let primary = view.settings.openPrimary, facts[primary.name]?.isReadOnly == false, view.isPulling else { return nil }
        return .perform(.cover(gtids, of: server.name), on: primary.name)
    }

    // MARK: - Replicas

    private static let writtenToReplica = "somebody has written to this replica"

    /// Finds out whether the transactions that only a candidate has change no data. Then it can become the primary, and the cluster pulls them.
    ///
    /// - Returns: nil if it has none, or if that is known.
    func examineOwnTransactions(of server: RegisteredServer) -> Action? {
        guard server.standing == .member, server.priority > 0, let facts = facts[server.name], facts.isReadOnly,
            view.running[server.name] == nil, !view.backingOff.contains(server.name), view.evidence[server.name]?.reasonToHold == nil
        else { return nil }
        return prove(
            facts.executed.subtracting(view.log).committed(at: facts.serverUUID), at: server, unprovedReason: Self.writtenToReplica)
    }

    func keep(_ server: RegisteredServer, _ facts: ObservedServer) -> Action? {
        if let gap = view.progress[server.name]?.gap, !gap.isEmpty {
            let copy = Remedy(needsCopy: true).hint(at: server.name)
            return hold(server, facts, "it has skipped transactions, and applied later ones: \(gap.brief). \(copy)")
        }
        if server.priority > 0, case let filters = facts.filters, !filters.isEmpty {
            return hold(server, facts, "it may have left out changes, because \(filters.problems). \(filters.hint(at: server.name))")
        }
        // After a restore of the cluster, replicas have transactions of the primary that the log has yet to get again.
        if let primary = view.settings.openPrimary.flatMap({ self.facts[$0.name] }),
            case let errant = facts.executed.subtracting(view.log).subtracting(primary.executed), !errant.isEmpty,
            // One that reads from the primary itself can be ahead of the primary's last answer.
            facts.channel?.sourceUUID != primary.serverUUID || errant != errant.committed(at: primary.serverUUID)
        {
            // FLUSH PRIVILEGES, for example, gets a GTID in spite of super_read_only.
            return prove(errant, at: server, unprovedReason: Self.writtenToReplica) ?? cover(errant, of: server)
        }
        if view.settings.openPrimary == nil || view.isPrimarySilent, let action = examineOwnTransactions(of: server) { return action }
        // A playbook may set read_only by an inventory in which this server is still the primary.
        if !facts.isReadOnly, server.priority > 0, !isPromotedByHand(server.name) { return .perform(.makeReadOnly, on: server.name) }
        if !server.mayLackRows(facts), let action = refetchRelayLog(at: server.name, facts) { return action }
        if let action = move(server, facts) ?? renewLogin(server, facts) ?? removeMark(at: server.name, facts) { return action }
        let isChanged = !facts.startsReadOnly || facts.isReadOnly && facts.waitsForACK
        return isChanged && facts.isReadOnly && !view.restored.contains(server.name) ? .perform(.restoreReplica, on: server.name) : nil
    }

    // MARK: - Former primaries

    private func bringBack(_ server: RegisteredServer, _ facts: ObservedServer) -> Action? {
        // It keeps its clients unless another primary has them.
        guard !isBypassed(facts) || view.settings.openPrimary.flatMap({ observed($0.name) })?.isReadOnly == false else { return nil }
        // A suspect server is only fenced. It may lack the rows that would be undone.
        guard facts.isOpen || !server.mayLackRows(facts) else { return nil }
        let undone = undone(at: server, facts)
        // In each later standing, a write that got one of these GTIDs would count as undone.
        if server.standing == .left, case let cut = undone.subtracting(facts.executed), !cut.isEmpty {
            return .perform(.skip(cut), on: server.name)
        }
        /// The transactions that only this server has, without those that are undone already.
        let surplus = facts.executed.subtracting(view.log).subtracting(undone)
        func next(_ standing: RegisteredServer.Standing, reason: String = "") -> Action {
            .change(.standing(standing, of: server.name, surplus: undone, reason: reason))
        }
        func undo(ifProved proof: @autoclosure () -> Action?) -> Action? {
            // While there is no primary, undo nothing: this server may have to become the primary again.
            view.settings.openPrimary == nil ? nil : proof() ?? next(.undoing, reason: "\(surplus)")
        }
        if [.left, .fenced].contains(server.standing), !facts.isOpen, case let forgotten = view.forgotten(by: server.name),
            !forgotten.isEmpty
        {
            let copy = Remedy(needsCopy: true).hint(at: server.name)
            return hold(server, facts, "its GTIDs were reset, so they no longer show which rows it has: \(forgotten.brief). \(copy)")
        }
        switch server.standing {
        case .member, .held: return nil
        // A task has ended during its ``ExclusiveWrites``.
        case .undoing where facts.waitsForACK, .undone where facts.waitsForACK: return .perform(.fence, on: server.name)
        case .left:
            // From here on, commits that wait at the server may reach its tables.
            if facts.isOpen { return next(.fenced) }
            if !surplus.isEmpty {
                let shutdown = facts.hasReportedWithoutACK ? "it was shut down while commits waited, or they have stopped waiting" : nil
                let reason = !server.reason.isEmpty ? server.reason : facts.wasBypassed ? ObservedServer.bypassRisk : shutdown
                return undo(ifProved: prove(surplus, at: server, unprovedReason: reason))
            }
            // The surplus was removed from its binary log before the server started.
            if !undone.isEmpty { return next(.undone) }
        case .fenced:
            if facts.isOpen { return .perform(.fence, on: server.name) }
            if !surplus.isEmpty {
                let isAccepted = !server.reason.isEmpty
                return undo(
                    ifProved: isAccepted ? nil : prove(surplus, at: server, unprovedReason: "Kingbus has not seen their commits wait"))
            }
        case .undoing:
            if let done = view.evidence[server.name]?.undone {
                return .change(.standing(.undone, of: server.name, surplus: undone.union(done)))
            }
            // Whatever was written since then is a new surplus, which needs its own proof.
            return .perform(.undo(server.undoing.map(surplus.intersection) ?? surplus), on: server.name)
        case .undone: if !surplus.isEmpty { return next(.fenced) }
        }
        return replicate(server, facts)
    }

    /// The next step for a former primary without a surplus.
    private func replicate(_ server: RegisteredServer, _ facts: ObservedServer) -> Action? {
        let unused = server.surplus.subtracting(view.log)
        guard unused.isEmpty else { return cover(unused, of: server) }
        let lost = lostTransactions(of: server, facts)
        guard lost.isEmpty || facts.canGetBack(lost) && lost.isSubset(of: view.required) else {
            let copy = Remedy(needsCopy: true).hint(at: server.name)
            return hold(server, facts, "it has lost transactions that it committed itself, and may have later ones: \(lost.brief). \(copy)")
        }
        // It would skip the transactions of the other server, and apply later ones.
        guard twin(of: server.name) == nil || facts.isReplicating else { return nil }
        // If the cluster has refused the server because of its surplus, its applier still runs, but its receiver does not.
        guard lost.isEmpty, facts.channel?.isReceiving == true, !facts.isOffline, server.surplus.isSubset(of: facts.executed) else {
            return .perform(.replicate(recovering: lost), on: server.name)
        }
        return .change(.standing(.member, of: server.name))
    }
}
