import Common
import LogFormat
import MySQLClient
import NodeBase

/// Chooses the *heir* of a recovery: the server that becomes the first primary, and whose later transactions the log inherits.
///
/// The leader claims the generation by itself only if nothing can be lost, and nothing shows that the old cluster runs. Otherwise the status
/// shows the ``obstaclesToClaim(for:)``, and an operator claims it with `failover --force`.
extension FailoverDecision {
    /// For how long the leader watches for the old cluster before it claims the generation by itself, in seconds.
    package static let watchSeconds: Double = 10
    /// One of the ``consequencesOfClaim(for:)``.
    static let abandonedLogNotice: String =
        "this log may have transactions that another recovery has abandoned, so prefer that cluster's data or archive"

    /// The servers whose transactions are not known.
    package var silentServers: [String] { view.settings.servers.filter { !$0.isLeaving && observed($0.name) == nil }.map(\.name) }

    /// The one of the ``consequencesOfClaim(for:)`` that names the ``silentServers``; nil if there are none.
    package var silenceNotice: String? {
        silentServers.isEmpty ? nil : "it abandons all transactions that only \(silentServers.joined(separator: " or ")) has"
    }

    /// The server for which the generation should be claimed; nil if none that responds can be a primary.
    package var bestHeir: String? {
        let possible = view.settings.servers.filter { reasonNeverToInherit(from: $0) == nil }
        let order = ordered(possible)
        func rank(_ server: RegisteredServer) -> [UInt64] {
            let facts = observed(server.name) ?? ObservedServer()
            let lost = view.settings.servers.reduce(GTIDSet()) {
                $0.union(transactions(of: $1, lackedBy: server).subtracting(local(to: $1)))
            }
            let worse = [
                !facts.purged.isSubset(of: view.log), pendingCheck(of: server, facts) != nil, facts.isReadOnly,
                // A primary that was promoted later has empty transactions for those that were rolled back at the log's primary. The
                // binlog of the log's primary still has their rows, and release 0.8.0 has left no ``RollbackMark`` there.
                !(facts.wasPrimary && facts.persisted != nil && server.standing == .member && !isPrimaryOfLog(server)),
                !keepsPrimary(server), !facts.wasPrimary,
            ]
            let place = UInt64(order.firstIndex(of: server.name) ?? 0)
            return [reasonNotToPromoteHeir(server) == nil ? 0 : 1, lost.count] + worse.map { $0 ? 1 : 0 } + [place]
        }
        return possible.map { (rank: rank($0), name: $0.name) }.min { $0.rank.lexicographicallyPrecedes($1.rank) }?.name
    }

    /// The heir for an operator who wants a server as the primary. If another one has later transactions, or may still commit some, that one
    /// comes first, so that a switchover can follow without a loss.
    package func heir(preferring wanted: RegisteredServer) -> String? {
        let isNewest = view.settings.servers.allSatisfy { other in
            transactions(of: other, lackedBy: wanted).isEmpty && (other.name == wanted.name || !keepsPrimary(other))
        }
        return isNewest && reasonNotToClaim(for: wanted) == nil ? wanted.name : bestHeir
    }

    /// The entry that claims the generation for a server.
    package func claim(for name: String) -> Change {
        .claim(
            name, keepsPrimary: view.settings[name].map(keepsPrimary) == true, log: hasFollowedOtherRecovery(name) ? GTIDSet() : view.log,
            unregistered: unregisteredSources)
    }

    /// Why even `failover --force` does not claim the generation for a server, as a clause; nil if it does. If no server can be promoted at
    /// once, any will do: the repairs, such as a rollback, need the claim.
    package func reasonNotToClaim(for server: RegisteredServer) -> String? {
        if let reason = reasonNeverToInherit(from: server) { return reason }
        guard let best = bestHeir.flatMap({ view.settings[$0] }), reasonNotToPromoteHeir(best) == nil else { return nil }
        return reasonNotToPromoteHeir(server)
    }

    /// Why only an operator may claim the generation for a server, as clauses; empty if the leader may.
    package func obstaclesToClaim(for name: String) -> [String] {
        guard let server = view.settings[name], let facts = observed(name) else { return ["\(name) does not respond"] }
        let earlierSign = view.settings.recovery.flatMap { $0.signOfLife.isEmpty ? nil : "earlier, \($0.signOfLife)" }
        var obstacles = view.signsOfLife.isEmpty ? [earlierSign].compactMap(\.self) : view.signsOfLife
        obstacles += silentServers.map { "\($0) does not respond" } + [unknownPrimary(besides: server)].compactMap(\.self)
        if hasFollowedOtherRecovery(name) { obstacles.append("\(name) has followed a recovery that this log does not know") }
        for other in view.settings.servers where other.name != name && !other.isLeaving {
            if case let lacked = transactions(of: other, lackedBy: server), !lacked.isEmpty {
                obstacles.append("\(other.name) has transactions that \(name) lacks")
            } else if let seen = observed(other.name), !seen.isReadOnly && (other.priority > 0 || !seen.isReplicating) || isBypassed(seen) {
                obstacles.append("\(other.name) may have clients")
            }
        }
        if server.standing == .held || !local(to: server).isEmpty { obstacles.append("\(name) may have errant transactions") }
        // A primary that has restarted is checked by the usual rules before it becomes writable.
        let isKept = keepsPrimary(server)
        if let reason = delayAfterClaim(for: server, ignoringChecks: isKept) { obstacles.append("\(name) is not ready: \(reason)") }
        if !isKept || facts.isReadOnly, let maintenance = view.clusterMaintenance ?? view.maintenance(of: name) {
            obstacles.append("\(maintenance.subject) is in maintenance")
        }
        return obstacles
    }

    /// What a claim for a server gives up or leaves to the operator, as clauses.
    package func consequencesOfClaim(for name: String) -> [String] {
        guard let server = view.settings[name] else { return [] }
        var clauses: [String] = []
        if !view.signsOfLife.isEmpty || view.settings.recovery?.signOfLife ?? "" != "" {
            clauses.append("it stops the cluster from before the recovery, which was seen running")
        }
        if let sign = unknownPrimary(besides: server) {
            clauses.append("it cannot fence a primary that was registered after the end of this log, so stop that one first: \(sign)")
        }
        for bypassed in view.bypasses.compactMap(self.server(of:)) where silentServers.contains(bypassed.name) {
            clauses.append("\(bypassed.name) has a bypass and confirms commits as long as it runs, so stop it first")
        }
        if hasFollowedOtherRecovery(name) { clauses.append(Self.abandonedLogNotice) }
        if needsReset(server) { clauses.append("it deletes the binlog files of \(name)") }
        for other in view.settings.servers where other.name != name {
            let lacked = transactions(of: other, lackedBy: server)
            if !lacked.isEmpty { clauses.append("it abandons these transactions of \(other.name): \(lacked.brief)") }
        }
        if let silenceNotice { clauses.append(silenceNotice) }
        if case let own = local(to: server), !own.isEmpty { clauses.append("it accepts what was written to \(name) alone: \(own.brief)") }
        if let reason = delayAfterClaim(for: server, ignoringChecks: false) { clauses.append("\(name) is not ready: \(reason)") }
        return clauses
    }

    /// Whether a server has the first transaction of a generation that the log lacks, or such a generation has rolled back transactions of
    /// the log there. That generation may have abandoned the end of the log.
    private func hasFollowedOtherRecovery(_ name: String) -> Bool {
        guard let facts = observed(name) else { return false }
        let isRolledBack = !facts.rolledBack.intersection(view.log).isSubset(of: view.settings.covered)
        return !Generation.firstTransactions(in: facts.received).isSubset(of: view.log)
            || isRolledBack && facts.generation.map { $0 > view.settings.generation } == true
    }

    /// The `server_uuid` of each unregistered server from which a registered one has more than the log.
    private var unregisteredSources: [String] {
        let later = view.settings.servers.reduce(GTIDSet()) { $0.union(observed($1.name)?.received ?? GTIDSet()) }.subtracting(view.log)
        let sources = later.subtracting(Generation.firstTransactions(in: later)).entries.map { "\($0.source)" }
        return Set(sources).subtracting(view.settings.servers.map(\.serverUUID) + ["\(ErrantRollback.ownSource)"]).sorted()
    }

    /// What suggests that the last primary is a server that the log does not know, as a clause; nil if nothing does.
    private func unknownPrimary(besides heir: RegisteredServer) -> String? {
        guard observed(heir.name).map({ $0.isReadOnly || $0.isReplicating }) == true else { return nil }
        if let source = unregisteredSources.first { return "the servers have new transactions of the unregistered server \(source)" }
        return view.settings.servers.allSatisfy { observed($0.name)?.isReplicating == true } ? "all registered servers are replicas" : nil
    }

    /// Why a server would not accept writes soon after the claim, as a clause; nil if it would.
    private func delayAfterClaim(for server: RegisteredServer, ignoringChecks: Bool) -> String? {
        guard let facts = observed(server.name) else { return nil }
        if case let purged = facts.purged.subtracting(view.log), !purged.isEmpty {
            return "it has purged binlogs with transactions that the cluster needs: \(purged.brief)"
        }
        return reasonNotToPromoteHeir(server) ?? (ignoringChecks ? nil : pendingCheck(of: server, facts))
    }

    /// Why no claim can name a server, as a clause; nil if one can.
    package func reasonNeverToInherit(from server: RegisteredServer) -> String? {
        guard !server.isLeaving else { return "it is being detached from Kingbus" }
        guard let facts = observed(server.name) else {
            return view[server.name].facts.flatMap(server.reasonToLeaveAlone) ?? "it does not respond"
        }
        guard !keepsPrimary(server) else { return nil }
        return server.priority == 0 ? "its priority is 0" : facts.obstacles.first?.problem
    }

    /// Why the usual rules would not promote a server after the claim, which ends its maintenance.
    private func reasonNotToPromoteHeir(_ server: RegisteredServer) -> String? {
        if keepsPrimary(server), observed(server.name).map({ view.required.isSubset(of: $0.expected) }) == true { return nil }
        var after = view
        after.settings.endMaintenance { $0.server == server.name }
        // They are examined after the claim, and are usually a FLUSH.
        after[server.name].evidence.harmless.formUnion(local(to: server))
        return FailoverDecision(after).reasonNotToChoose(server, isNamed: true)
    }

    private func isPrimaryOfLog(_ server: RegisteredServer) -> Bool { view.settings.openPrimary?.name == server.name }

    /// Whether a server is the log's primary, and still is one. A switchover of the old cluster may have made it read-only or a replica.
    private func keepsPrimary(_ server: RegisteredServer) -> Bool {
        guard isPrimaryOfLog(server), let facts = observed(server.name), !facts.isReplicating,
            !facts.isReadOnly || facts.isYetToBeMadeWritable
        else { return false }
        // ``PrimaryRules`` let it recover transactions that it has lost.
        return view.required.isSubset(of: facts.expected) || facts.isReadOnly && facts.executed.isSubset(of: view.log)
    }

    /// The transactions of a server that neither the log nor the heir has, apart from those that were to be rolled back.
    private func transactions(of other: RegisteredServer, lackedBy heir: RegisteredServer) -> GTIDSet {
        guard other.name != heir.name, let facts = observed(other.name), let own = observed(heir.name) else { return GTIDSet() }
        let lacked = facts.received.subtracting(view.log).subtracting(own.expected).subtracting(other.surplus)
            .subtracting(other.undoing ?? GTIDSet())
        // A replica can be ahead of a writable server's last response.
        return own.isReadOnly ? lacked : lacked.subtracting(lacked.committed(at: heir.serverUUID))
    }

    /// The transactions that a replica has committed itself, and that no other responding server has.
    private func local(to server: RegisteredServer) -> GTIDSet {
        guard let facts = observed(server.name), facts.isReplicating else { return GTIDSet() }
        let others = view.settings.servers.filter { $0.name != server.name }.compactMap { observed($0.name)?.received }
        return others.reduce(facts.executed.committed(at: server.serverUUID).subtracting(view.log)) { $0.subtracting($1) }
    }
}
