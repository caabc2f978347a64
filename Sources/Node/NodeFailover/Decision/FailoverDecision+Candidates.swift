import Common
import LogFormat
import MySQLClient
import NodeBase

/// Which servers can be promoted, and why the others cannot. The rules use this to choose a server. The status and the commands show the
/// same reasons to the operator. FailoverDecision+Order.swift ranks the candidates.
extension FailoverDecision {
    /// The largest lag at which a candidate still counts as ``isNear(_:)``, in seconds.
    package static let nearSeconds: UInt64 = 10
    /// A lock or a stall counts after this time, in seconds. The global read lock of `mysqldump --single-transaction` is usually shorter.
    static let blockedSeconds: UInt64 = 3

    /// Servers that can become the primary, the best one first.
    package func candidates(besides excluded: Set<String>) -> [String] {
        let allowed = view.settings.servers.filter { server in
            adopted.map { $0 == server.name } ?? (server.name == view.settings.primary?.target || reasonInRegion(of: server) == nil)
        }
        return ordered(allowed.filter { !excluded.contains($0.name) && reasonNotToChoose($0) == nil })
    }

    /// The servers at which a task has failed in this epoch while they were chosen.
    var failedCandidates: Set<String> { view.names(where: \.hasFailed) }

    /// The servers that an automatic failover could promote, the best one first.
    package var automaticCandidates: [String] {
        candidates(besides: primaryName).filter { view.settings[$0].flatMap(reasonInPlace) == nil }
    }

    /// The zone of the primary, or of the former primary during a change; empty if it has none.
    var primaryZone: String { (view.settings.openPrimary ?? view.settings.primary.flatMap { view.settings[$0.former] })?.zone ?? "" }

    /// Why its region or `--no-cross-zones` keeps an automatic failover from choosing a server, as a clause; nil if they do not.
    package func reasonInPlace(of server: RegisteredServer) -> String? {
        if let reason = reasonInRegion(of: server) { return reason }
        guard !view.settings.policy.crossesZones, !primaryZone.isEmpty, server.zone != primaryZone else { return nil }
        return "it is not in zone \(primaryZone), so it can only be promoted manually"
    }

    /// The manually promoted server that `servers adopt` has named, until the log names it as the primary. Its clients may write even while
    /// Kingbus cannot reach it, so no other server may be chosen. The same holds for the server that is named after a recovery, because it
    /// may have confirmed commits that the log lacks.
    var adopted: String? {
        view.settings.primary?.cause == .adoption || view.settings.isInheriting && namedTarget != "" ? namedTarget : nil
    }

    /// The server that an operator has named as the next primary, or an empty name; nil while there is a current primary.
    private var namedTarget: String? { view.settings.openPrimary == nil ? view.settings.primary?.target : nil }

    /// Whether `failover --to` this server would accept a manual promotion, together with its errant transactions.
    package func wouldAdopt(_ name: String) -> Bool {
        guard let server = view.settings[name], let facts = changeable(name), name != view.settings.openPrimary?.name else { return false }
        return isAdopted(server, facts, isNamed: true)
    }

    /// Whether a server responds, and has executed all transactions that the next primary must have.
    func hasCaughtUp(_ name: String) -> Bool { view.required.isSubset(of: changeable(name)?.executed ?? GTIDSet()) }

    /// Whether a server has caught up, or can be expected to catch up within seconds.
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

    /// Why a server cannot be chosen for promotion now, as a clause; nil if it can. A server that lags can be chosen, because it catches up
    /// from the cluster first. `isNamed` means that an operator names the server with `failover --force`.
    package func reasonNotToChoose(_ server: RegisteredServer, isNamed: Bool = false) -> String? {
        if let reason = reasonNotToPromote(server, isNamed: isNamed) { return reason }
        guard let facts = changeable(server.name), !isAdopted(server, facts, isNamed: isNamed) else { return nil }
        guard !isHeir(server, facts, isNamed: isNamed) else { return nil }
        if server.standing != .member, facts.actsAsPrimary { return "it is a former primary and has not rejoined as a replica yet" }
        // The zone limits only an automatic failover that is under way, and not a server that an operator has named.
        let isAutomatic = view.settings.openPrimary == nil && view.settings.primary?.cause.isAutomatic == true
        if isAutomatic, !isNamed, server.name != namedTarget, let reason = reasonInPlace(of: server) { return reason }
        // A switchover reverts rather than promote a server whose rows differ, or that locks the application out.
        if mayRevert, !isNamed, server.name != namedTarget, server.name != view.settings.primary?.former,
            let reason = reasonInRows(of: server) ?? accountAccess.reasonToAvoid(server.name)
        {
            return reason
        }
        guard let channel = facts.channel, !channel.isApplying, !channel.error.isEmpty else { return nil }
        return "its replication has stopped: \(channel.error)"
    }

    /// The reasons of ``reasonNotToChoose(_:isNamed:)`` that also stop a server which is chosen already.
    func reasonNotToPromote(_ server: RegisteredServer, isNamed: Bool = false) -> String? {
        guard server.priority > 0 else { return "its priority is 0" }
        guard view.maintenance(of: server.name) == nil else { return "it is in maintenance" }
        guard !server.isLeaving else { return "it is being detached from Kingbus" }
        guard let facts = changeable(server.name) else {
            return view[server.name].facts.flatMap(server.reasonToLeaveAlone) ?? "it does not respond"
        }
        // Before a claim, the leader runs none of these checks. They would never end, so they only delay the promotion after it.
        if !view.settings.awaitsClaim, let reason = pendingCheck(of: server, facts) { return reason }
        guard server.keptInReset == nil else { return "its binlog is being reset" }
        if let reason = facts.obstacles.first?.problem ?? view.settings.reasonInFilter(of: server, facts) { return reason }
        // A server whose commits wait for an ACK is a primary already, and only its promotion ends that wait.
        guard facts.areBinlogFiltersKnown || facts.isAwaitingACK else {
            return "its binlog filters could not be checked because its commits are slow"
        }
        if isHeir(server, facts, isNamed: isNamed) { return reasonNotToInherit(from: server) }
        if isAdopted(server, facts, isNamed: isNamed) { return reasonNotToAdopt(server, facts) }
        return reasonInTransactions(of: server, facts, isNamed: isNamed)
    }

    /// Why a server's rows may differ from what its GTIDs show, as a clause; nil if nothing suggests that.
    func pendingCheck(of server: RegisteredServer, _ facts: ObservedServer) -> String? {
        if let reason = server.reasonToSuspect(facts) ?? server.reasonToCheck(facts) { return reason }
        return view.settings.isInheriting ? nil : view.settings.reasonToCompare(server)
    }

    /// Whether the server is named as the first primary after a recovery, and has all required transactions. Its later ones are then not
    /// errant: the old cluster may have confirmed them, and this cluster reads them after the promotion.
    func isHeir(_ server: RegisteredServer, _ facts: ObservedServer, isNamed: Bool = false) -> Bool {
        view.settings.isInheriting && (isNamed || server.name == namedTarget) && server.surplus.isSubset(of: view.log)
            && view.required.isSubset(of: facts.expected)
    }

    private func reasonNotToInherit(from server: RegisteredServer) -> String? {
        guard server.standing != .held || server.isHeldForOwnTransactions else { return "it is held until an operator acts" }
        guard server.standing != .undoing else { return "its errant transactions may be rolled back in part" }
        let progress = view[server.name].progress
        guard progress.forgotten.isEmpty else { return "it has lost transactions that it committed itself" }
        return progress.gap.isEmpty ? nil : "it has skipped transactions"
    }

    private func reasonNotToReset(_ server: RegisteredServer, _ facts: ObservedServer, isNamed: Bool) -> String? {
        guard facts.grants?.has("RELOAD") != false else {
            return "its binlog contains rolled-back transactions, and resetting it requires the RELOAD privilege for the Kingbus account"
        }
        if isNamed || server.name == namedTarget && server.isResetAllowed { return nil }
        return "its binlog contains rolled-back transactions, so only failover --force --to \(server.name) can promote it"
    }

    private func reasonInTransactions(of server: RegisteredServer, _ facts: ObservedServer, isNamed: Bool) -> String? {
        guard lostTransactions(of: server, facts).isEmpty, view[server.name].progress.forgotten.isEmpty else {
            return "it has lost transactions that it committed itself"
        }
        if let reason = reasonNotToReplicate(server, facts) { return reason }
        if needsReset(server) { return reasonNotToReset(server, facts, isNamed: isNamed) }
        // A replica may have errant transactions that change no data, such as a FLUSH. At a former primary, `expendable` also has
        // unconfirmed commits that do change rows, so it does not count there.
        let evidence = view[server.name].evidence
        let harmless = server.standing == .member ? evidence.expendable.union(evidence.harmless.committed(at: facts.serverUUID)) : nil
        let errant = facts.executed.subtracting(view.log).subtracting(harmless ?? GTIDSet())
        guard errant.isEmpty || canReturn(server, facts) else { return "it has errant transactions: \(errant.brief)" }
        guard server.surplus.isSubset(of: view.log) else {
            // The log does not have these GTIDs yet. As the primary, the server would use them for other transactions.
            return "Kingbus has yet to inject empty transactions for its rolled-back GTIDs: \(server.surplus.subtracting(view.log).brief)"
        }
        return server.standing == .held ? "it is held until an operator acts" : nil
    }

    /// Why a server could not catch up by replication; nil if it could.
    private func reasonNotToReplicate(_ server: RegisteredServer, _ facts: ObservedServer) -> String? {
        guard server.standing != .held else { return nil }
        guard view[server.name].progress.gap.isEmpty else { return "it has skipped transactions" }
        if twin(of: server.name) == nil, needsTemporaryServerID(server.name) { return "it is still recovering its own transactions" }
        guard let twin = twin(of: server.name), let uuid = view.settings[twin]?.serverUUID else { return nil }
        let skipped = view.required.subtracting(facts.executed).committed(at: uuid)
        return skipped.isEmpty ? nil : "it has the same server_id as \(twin) and skips that server's transactions"
    }

    /// Whether an operator has promoted this server manually, has named it as the next primary, and the server has all required
    /// transactions. Its errant transactions are then no obstacle: the cluster reads them after the promotion.
    private func isAdopted(_ server: RegisteredServer, _ facts: ObservedServer, isNamed: Bool) -> Bool {
        // A restart makes an adopted server read-only. It still has the commits of its clients, and no other server may be chosen.
        let isPromoted = isPromotedByHand(server.name) || server.name == adopted
        return (isNamed || server.name == namedTarget) && [.member, .held].contains(server.standing) && isPromoted
            && server.surplus.isEmpty && view.required.isSubset(of: facts.executed)
    }

    private func reasonNotToAdopt(_ server: RegisteredServer, _ facts: ObservedServer) -> String? {
        // A server that is held for another cause may lack rows, although it has their GTIDs.
        guard server.standing != .held || server.isHeldForOwnTransactions else { return "it is held until an operator acts" }
        guard view[server.name].progress.gap.isEmpty else { return "it has skipped transactions" }
        let purged = facts.purged.subtracting(view.log)
        return purged.isEmpty ? nil : "it has purged binlogs with transactions that the cluster needs: \(purged.brief)"
    }

    /// Whether a former primary can be promoted again with its errant transactions, which the cluster then reads from it. That requires
    /// that there is no new primary, that the server is fenced or has restarted, and that its rollback has not begun.
    private func canReturn(_ server: RegisteredServer, _ facts: ObservedServer) -> Bool {
        (server.standing == .left || server.standing == .fenced) && !facts.actsAsPrimary && view.settings.openPrimary == nil
            && view.required.isSubset(of: facts.executed)
    }

    /// The server's own transactions that it no longer has. Ordinary replication cannot restore them: MySQL ignores its own `server_id`.
    func lostTransactions(of server: RegisteredServer, _ facts: ObservedServer) -> GTIDSet {
        view.log.subtracting(facts.executed).subtracting(server.surplus).committed(at: facts.serverUUID)
    }
}
