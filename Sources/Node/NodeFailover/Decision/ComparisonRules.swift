import Common
import LogFormat
import MySQLClient
import NodeBase

/// The rules that find out whether a server has transactions that only the cluster from before a recovery had. ``RecoveryRules`` call them.
/// No other rules change the server before that, and the nodes send it no events.
///
/// The old cluster may have confirmed any of these transactions. So neither a fence nor the binlog can prove that they are expendable, as
/// they do for a former primary of this cluster: the server is held, and only `servers rejoin` rolls them back.
struct ComparisonRules: ServerRuleList {
    static let rules: [Rule<Self>] = [
        Rule("fence a primary of the old cluster", \.fence),
        Rule("record that a server has nothing abandoned", \.recordClean),
        Rule("leave a server alone that needs a re-clone", \.leaveHeld),
        Rule("wait until the log has the primary's transactions", \.waitForInheritance),
        Rule("disconnect a replica from the old cluster", \.disconnect),
        Rule("let a replica apply its relay log") { $0.facts.unapplied.intersection($0.extra).isEmpty ? nil : .idle },
        Rule("search a binlog for abandoned transactions", \.inspect),
        Rule("save abandoned transactions", \.save),
        Rule("hold a server with abandoned transactions", \.hold),
    ]

    let decision: FailoverDecision
    let server: RegisteredServer
    let facts: ObservedServer
    /// See ``FailoverDecision/extraTransactions(of:_:)``.
    private let extra: GTIDSet

    init(_ decision: FailoverDecision, _ server: RegisteredServer, _ facts: ObservedServer) {
        self.decision = decision
        self.server = server
        self.facts = facts
        extra = decision.extraTransactions(of: server, facts)
    }

    /// Beyond a fork, the log has some of the ``extra`` GTIDs from the primary, and probably with the same rows. So they are not listed.
    private var abandoned: GTIDSet {
        guard let recovery = view.settings.recovery, recovery.isForked(facts.received, log: view.log) else { return extra }
        return extra.subtracting(recovery.inherited ?? view.log)
    }

    /// This cluster does not acknowledge such a primary's commits. A writable replica with priority 0, as for reports, is not fenced.
    private var fence: Action? {
        guard facts.actsAsPrimary, record.state != .primary, !decision.isHeir(server, facts), server.priority > 0 || !facts.isReplicating
        else { return nil }
        return perform(.fence)
    }

    /// The usual case. Transactions that change no data, such as a FLUSH, are left to the rules for replicas and former primaries.
    private var recordClean: Action? {
        // Beyond a fork, GTIDs that the log knows to be covered are left to the ``CoverRules``.
        guard abandoned.isSubset(of: record.evidence.harmless), decision.reused(among: extra).isEmpty else { return nil }
        // A writable first primary may still commit in a bypass, so it counts as compared only when the log inherits from it.
        guard !decision.isFirstPrimary(server) || !facts.actsAsPrimary else { return .idle }
        // A named server may have to recover lost transactions first, and an operator may still name another one.
        let rejoins = server.standing == .member && record.state != .primary && facts.wasPrimary
        return .change(.compared(name, rejoins: rejoins && (facts.persisted != nil || facts.isOffline)))
    }

    /// The server stays uncompared, so that `servers rejoin` cannot end this hold.
    private var leaveHeld: Action? {
        let listed = view.settings.recovery?.abandonedGTIDs ?? GTIDSet()
        let isHeld = server.standing == .held && !server.isHeldForOwnTransactions
        return isHeld && decision.needsRecloneAfterRecovery(server) && abandoned.isSubset(of: listed) ? .idle : nil
    }

    /// The first primary may have the same transactions. The exception is a named server that also lacks transactions of the log: it has
    /// another history, which the log cannot inherit, and it cannot be promoted before its rollback.
    private var waitForInheritance: Action? {
        guard view.settings.isInheriting else { return record.state == .primary ? .idle : nil }
        return name == decision.adopted && !view.required.isSubset(of: facts.expected) ? nil : .idle
    }

    /// A node of the old cluster may go on sending transactions.
    private var disconnect: Action? {
        guard let source = facts.channel?.source, view.sources.lost.contains(source), decision.changeable(name) != nil else { return nil }
        return decision.moveToAnotherNode(server, facts)
    }

    private var inspect: Action? {
        let unknown = abandoned.subtracting(record.evidence.inspected)
        return unknown.isEmpty ? nil : perform(.findHarmless(unknown))
    }

    private var save: Action? { abandoned.isEmpty || abandoned == record.evidence.savedGTIDs ? nil : perform(.saveAbandoned(abandoned)) }

    private var hold: Action? {
        let saved = record.evidence.saved
        let transactions = AbandonedTransactions(
            generation: view.settings.generation, holder: "server \(name)", gtids: abandoned, times: saved.times, copy: saved.copy)
        var hold = FailoverDecision.Hold(
            name: name, surplus: decision.rolledBackGTIDs(at: server, facts),
            reason: "it has transactions that only the cluster from before the recovery had: \(extra.brief)", cause: .ownTransactions)
        if case let reused = decision.reused(among: extra), !reused.isEmpty {
            // A rollback would leave it with the GTIDs, so it would never get the transactions that the log has under them.
            hold.reason =
                "it has transactions from before the recovery, and the cluster may have others with the same GTIDs: \(reused.brief). "
                + Remedy(needsCopy: true).hint(at: name)
            (hold.cause, hold.isCompared) = (.other, false)
        } else if server.standing == .held, !server.isHeldForOwnTransactions {
            (hold.reason, hold.cause) = (server.reason, .other)
        }
        guard !abandoned.isEmpty else { return .change(.standing(.held, of: name, surplus: hold.surplus, reason: hold.reason)) }
        return .change(.abandon(transactions, emptied: decision.emptied(among: abandoned), hold: hold))
    }
}

extension FailoverDecision {
    /// Whether the ``ComparisonRules`` apply to a server instead of all others. They apply again to a replica that has received more from
    /// a node of the old cluster, which MySQL does by itself if it loses its source.
    func awaitsComparison(_ server: RegisteredServer, _ facts: ObservedServer) -> Bool {
        guard let recovery = view.settings.recovery else { return false }
        guard !view.settings.isUncompared(server.serverUUID) else { return true }
        guard [.replica, .held].contains(view[server.name].state) else { return false }
        let unlisted = extraTransactions(of: server, facts).subtracting(recovery.abandonedGTIDs)
        return !unlisted.isSubset(of: view[server.name].evidence.harmless)
    }

    /// Whether a server has transactions from before the recovery that no rollback can repair.
    package func needsRecloneAfterRecovery(_ server: RegisteredServer) -> Bool {
        guard view.settings.isUncompared(server.serverUUID), let facts = observed(server.name) else { return false }
        return !reused(among: extraTransactions(of: server, facts)).isEmpty
    }

    /// The transactions of a server that this generation has not inherited, apart from those that Kingbus has rolled back there.
    fileprivate func extraTransactions(of server: RegisteredServer, _ facts: ObservedServer) -> GTIDSet {
        guard let recovery = view.settings.recovery else { return GTIDSet() }
        let all = facts.received.subtracting(rolledBackGTIDs(at: server, facts)).subtracting(server.undoing ?? GTIDSet())
        guard view.settings.isUncompared(server.serverUUID) else { return lateTransactions(among: all, of: server, recovery) }
        // The log gets the generations that the first primary has followed, but that server cannot make up for one that it has missed.
        let isAhead = isFirstPrimary(server) && Generation.firstTransactions(in: view.log).isSubset(of: facts.received)
        guard !recovery.isForked(facts.received, log: view.log) || isAhead else {
            return all.subtracting(recovery.beforeFork(of: facts.received, log: view.log))
        }
        return recovery.unshared(among: facts.received, log: view.log, primaryUUID: view.settings.openPrimary?.serverUUID).intersection(all)
    }

    /// The transactions that a compared server can only have got from the old cluster: those of a server that has not been a primary since.
    private func lateTransactions(among all: GTIDSet, of server: RegisteredServer, _ recovery: Recovery) -> GTIDSet {
        guard let inherited = recovery.inherited, case let errant = server.errant(in: all, log: view.log), !errant.isEmpty else {
            return GTIDSet()
        }
        let later = view.log.subtracting(inherited).subtracting(recovery.abandonedGTIDs)
        let current = [server.serverUUID, view.settings.primary.flatMap { view.settings[$0.server] }?.serverUUID]
        return recovery.sources.filter { !current.contains($0) && later.committed(at: $0).isEmpty }
            .reduce(GTIDSet()) { $0.union(errant.committed(at: $1)) }
    }

    /// The abandoned GTIDs that this generation has given to other transactions, or may do so: the primary had lost them.
    fileprivate func reused(among abandoned: GTIDSet) -> GTIDSet {
        let own = abandoned.committed(at: view.settings.openPrimary?.serverUUID ?? "")
        return abandoned.intersection(view.log).union(own).subtracting(view.settings.covered)
    }

    /// The abandoned GTIDs that the log has as empty transactions, or will get as such.
    func emptied(among abandoned: GTIDSet) -> GTIDSet { abandoned.subtracting(reused(among: abandoned)) }
}

extension FailoverSettings {
    /// Why a server must neither serve clients nor be promoted after a recovery, as a clause; nil if it was compared.
    package func reasonToCompare(_ server: RegisteredServer) -> String? {
        isUncompared(server.serverUUID) ? "it has not been compared with the recovered cluster yet" : nil
    }
}

extension AbandonedTransactions {
    /// Such as "server db1 had 2 transactions that the recovered cluster lacks: …; saved in …".
    package var summary: String {
        let count = gtids.count == 1 ? "1 transaction" : "\(gtids.count) transactions"
        let period = times.map { ", committed from \(UnixTime.text($0.lowerBound)) to \(UnixTime.text($0.upperBound))" } ?? ""
        return "\(holder) had \(count) that the recovered cluster lacks: \(gtids.brief)\(period)"
            + (copy.inputs.isEmpty ? "" : "; saved \(copy.node.isEmpty ? "" : "on node \(copy.node) ")in \(copy.inputs)")
            + (copy.inputsAfterReturn.isEmpty ? "" : ", and after the node's return in \(copy.inputsAfterReturn)")
    }
}
