import Common
import LogFormat
import MySQLClient
import NodeBase
import NodeUpstream

/// Which servers can become the primary, and in which order.
extension FailoverDecision {
    /// A candidate is near if its lag is at most this, in seconds.
    package static let nearSeconds: UInt64 = 10
    /// A lock or a stall counts after this time, in seconds. The global read lock of `mysqldump --single-transaction` is usually shorter.
    static let blockedSeconds: UInt64 = 3

    /// Servers that can become the primary, the best one first.
    package func candidates(besides excluded: Set<String>) -> [String] {
        let allowed = view.settings.servers.filter { adopted == nil || $0.name == adopted }
        return ordered(allowed.filter { !excluded.contains($0.name) && reasonNotToChoose($0) == nil })
    }

    /// The servers at which a task has failed in this epoch while they were chosen.
    var failedCandidates: Set<String> { view.names(where: \.hasFailed) }

    /// The servers that could replace the open primary without a person, the best one first.
    package var automaticCandidates: [String] {
        candidates(besides: primaryName).filter { view.settings[$0].flatMap(zoneToStayIn) == nil }
    }

    /// The zone of the primary, or of the one that was closed; empty if it has none.
    var primaryZone: String { (view.settings.openPrimary ?? view.settings.primary.flatMap { view.settings[$0.former] })?.zone ?? "" }

    /// Why only a person may choose a server, as a clause; nil if its zone is no reason.
    package func zoneToStayIn(_ server: RegisteredServer) -> String? {
        guard !view.settings.policy.crossesZones, !primaryZone.isEmpty, server.zone != primaryZone else { return nil }
        return "it is not in zone \(primaryZone), so it can only be promoted manually"
    }

    /// The server of an adoption that is under way. Its clients may write while it does not answer Kingbus, so no other one may be chosen.
    var adopted: String? {
        guard view.settings.openPrimary == nil, let primary = view.settings.primary, primary.cause == .adoption else { return nil }
        return primary.target
    }

    /// Whether making this server the primary is an adoption.
    package func wouldAdopt(_ name: String) -> Bool {
        guard let server = view.settings[name], let facts = changeable(name), name != view.settings.openPrimary?.name else { return false }
        return isAdopted(server, facts, isNamed: true)
    }

    func hasEverything(_ name: String) -> Bool { view.required.isSubset(of: changeable(name)?.executed ?? GTIDSet()) }

    /// Whether a server has everything, or can be expected to have it within seconds.
    package func isNear(_ name: String) -> Bool {
        guard let facts = changeable(name) else { return false }
        let lag = max(view[name].progress.behindSeconds, facts.channel?.lagSeconds ?? 0)
        return lag <= Self.nearSeconds || view.required.isSubset(of: facts.executed)
    }

    /// The name of another server with the same `server_id`; nil if there is none.
    package func twin(of name: String) -> String? {
        guard let id = view[name].serverID else { return nil }
        return view.settings.servers.first { $0.name != name && view[$0.name].serverID == id }?.name
    }

    /// Why a server cannot become the primary now; nil if it can. A server that lacks transactions can become the primary, because it gets them from
    /// the cluster first.
    ///
    /// - Parameter isNamed: whether a person names it with `failover --force`.
    package func reasonNotToChoose(_ server: RegisteredServer, isNamed: Bool = false) -> String? {
        if let reason = reasonNotToOpen(server, isNamed: isNamed) { return reason }
        guard let facts = changeable(server.name), !isAdopted(server, facts, isNamed: isNamed) else { return nil }
        guard server.standing == .member || !facts.isOpen else { return Self.notBack }
        if view.settings.openPrimary == nil, let primary = view.settings.primary, primary.cause.isAutomatic, !isNamed,
            primary.target != server.name, let reason = zoneToStayIn(server)
        {
            return reason
        }
        if let channel = facts.channel, !channel.isApplying, !channel.error.isEmpty {
            return "its replication has stopped: \(channel.error)"
        }
        return nil
    }

    private static let notBack = "it is a former primary and has not rejoined as a replica yet"

    /// The reasons of ``reasonNotToChoose(_:isNamed:)`` that also stop a server which is chosen already.
    func reasonNotToOpen(_ server: RegisteredServer, isNamed: Bool = false) -> String? {
        guard server.priority > 0 else { return "its priority is 0" }
        guard view.maintenance(of: server.name) == nil else { return "it is in maintenance" }
        guard !server.isLeaving else { return "it is being detached from Kingbus" }
        guard let facts = changeable(server.name) else {
            return view[server.name].facts.flatMap(server.reasonToLeaveAlone) ?? "it does not respond"
        }
        if let reason = server.reasonToSuspect(facts) { return reason }
        if let reason = server.reasonToCheck(facts) { return reason }
        guard server.keptInReset == nil else { return "its binlog is being reset" }
        if let obstacle = facts.obstacles.first { return obstacle.problem }
        guard facts.areBinlogFiltersKnown else { return "its binlog filters could not be checked because its commits are slow" }
        return isAdopted(server, facts, isNamed: isNamed)
            ? reasonNotToAdopt(server, facts) : reasonInTransactions(of: server, facts, isNamed: isNamed)
    }

    /// Why a server that ``needsReset(_:)`` cannot become the primary; nil if it can.
    private func reasonNotToReset(_ server: RegisteredServer, _ facts: ObservedServer, isNamed: Bool) -> String? {
        guard facts.grants?.has("RELOAD") != false else {
            return "its binlog contains rolled-back transactions, and resetting it requires the RELOAD privilege for the Kingbus account"
        }
        let isTarget = view.settings.openPrimary == nil && view.settings.primary?.target == server.name
        if isNamed || isTarget && server.isResetAllowed { return nil }
        return "its binlog contains rolled-back transactions, so only failover --force --to \(server.name) can promote it"
    }

    /// Why the transactions of a server keep it from becoming the primary; nil if they do not.
    private func reasonInTransactions(of server: RegisteredServer, _ facts: ObservedServer, isNamed: Bool) -> String? {
        guard lostTransactions(of: server, facts).isEmpty, view[server.name].progress.forgotten.isEmpty else {
            return "it has lost transactions that it committed itself"
        }
        if let reason = reasonNotToReplicate(server, facts) { return reason }
        if needsReset(server) { return reasonNotToReset(server, facts, isNamed: isNamed) }
        // At a replica, only transactions that change no data are expendable.
        let evidence = view[server.name].evidence
        let harmless = server.standing == .member ? evidence.expendable.union(evidence.harmless.committed(at: facts.serverUUID)) : nil
        let surplus = facts.executed.subtracting(view.log).subtracting(harmless ?? GTIDSet())
        guard surplus.isEmpty || canReturn(server, facts) else {
            return "it has errant transactions: \(surplus.brief)"
        }
        guard server.surplus.isSubset(of: view.log) else {
            // As the primary, it would use these GTIDs for other transactions.
            return "Kingbus has yet to inject empty transactions for its rolled-back GTIDs: \(server.surplus.subtracting(view.log).brief)"
        }
        return server.standing == .held ? "it is held until an operator acts" : nil
    }

    /// Why a server could not get the transactions that it lacks; nil if it could.
    private func reasonNotToReplicate(_ server: RegisteredServer, _ facts: ObservedServer) -> String? {
        guard server.standing != .held else { return nil }
        guard view[server.name].progress.gap.isEmpty else { return "it has skipped transactions" }
        if let twin = twin(of: server.name), let uuid = view.settings[twin]?.serverUUID,
            !view.required.subtracting(facts.executed).committed(at: uuid).isEmpty
        {
            return "it has the same server_id as \(twin) and skips that server's transactions"
        }
        return nil
    }

    /// Whether a person wants to go on with a server that was promoted by hand. The cluster then pulls the transactions that only it has.
    private func isAdopted(_ server: RegisteredServer, _ facts: ObservedServer, isNamed: Bool) -> Bool {
        let isTarget = view.settings.openPrimary == nil && view.settings.primary?.target == server.name
        return (isNamed || isTarget) && [.member, .held].contains(server.standing) && isPromotedByHand(server.name)
            && server.surplus.isEmpty && view.required.isSubset(of: facts.executed)
    }

    private func reasonNotToAdopt(_ server: RegisteredServer, _ facts: ObservedServer) -> String? {
        // It may lack rows, although it has their GTIDs.
        guard server.standing != .held || server.isHeldForOwnTransactions else { return "it is held until an operator acts" }
        guard view[server.name].progress.gap.isEmpty else { return "it has skipped transactions" }
        let purged = facts.purged.subtracting(view.log)
        return purged.isEmpty ? nil : "it has purged binlogs with transactions that the cluster needs: \(purged.brief)"
    }

    /// Whether a former primary can become the primary again with transactions that only it has. The cluster then pulls them from it.
    private func canReturn(_ server: RegisteredServer, _ facts: ObservedServer) -> Bool {
        (server.standing == .left || server.standing == .fenced) && !facts.isOpen && view.settings.openPrimary == nil
            && view.required.isSubset(of: facts.executed)
    }

    /// Transactions that the server committed itself and does not have any more. If they come back from the cluster, MySQL ignores them, because
    /// they have its own server_id.
    func lostTransactions(of server: RegisteredServer, _ facts: ObservedServer) -> GTIDSet {
        view.log.subtracting(facts.executed).subtracting(server.surplus).committed(at: facts.serverUUID)
    }
}
