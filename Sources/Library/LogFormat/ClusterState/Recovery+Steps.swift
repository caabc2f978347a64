import Common

/// The steps from a recovery to a cluster that works again. Each function returns whether its change fits the state.
///
///     waiting ── claim ──▶ inheriting ── inherit ──▶ each server is compared
extension ClusterSettings {
    /// Claims the generation, and names its first primary.
    ///
    /// - Parameters:
    ///   - keepsPrimary: whether the server is the log's primary, and needs no promotion.
    ///   - log: the committed transactions that the server is known to have with the same rows, or to lack.
    ///   - unregistered: the `server_uuid` of each other server that may have been a primary of the old cluster.
    package mutating func claim(for name: String, keepsPrimary: Bool, log: GTIDSet, unregistered: [String] = [], at now: UInt64) -> Bool {
        guard var recovery = failover.recovery, recovery.stage == .waiting, let last = failover.primary, let server = failover[name],
            !keepsPrimary || failover.openPrimary?.name == name
        else { return false }
        (recovery.stage, recovery.formerEpoch) = (.claimed, last.epoch)
        recovery.recovered = recovery.former == .first ? log : recovery.recovered.intersection(log)
        recovery.addSources(failover.servers.map(\.serverUUID), areRegistered: true)
        recovery.addSources(unregistered, areRegistered: false)
        (failover.recovery, failover.regions.move) = (recovery, nil)
        upstream.version += 1
        addEvent(HistoryEvent(.member, "the recovered cluster claimed generation \(recovery.generation)"))
        if keepsPrimary {
            keepPrimary(after: last, in: recovery.claimedEpoch)
        } else {
            beginChange(after: last, to: server, in: recovery.claimedEpoch, at: now)
        }
        return true
    }

    private mutating func keepPrimary(after last: PrimaryStep, in epoch: UInt64) {
        var primary = last
        (primary.epoch, primary.step, primary.target) = (epoch, .open, "")
        failover.primary = primary
        // The old cluster may have run the hook for another primary since this log ended.
        let name = primary.server
        let message = "\(name) remains the primary after the recovery"
        addEvent(HistoryEvent(.promoted, message, subject: name, from: name, to: name, cause: .request))
    }

    /// Replaces the log's step, even if that is a change of the primary: the old cluster has finished that change, or never will.
    private mutating func beginChange(after last: PrimaryStep, to server: RegisteredServer, in epoch: UInt64, at now: UInt64) {
        let former = last.step == .chosen ? last.former : last.server
        failover.primary = PrimaryStep(
            epoch: epoch, step: .closed, server: former, former: former, target: server.name, cause: .request, since: now)
        upstream.isStarted = false
        failover.endMaintenance { $0.server == server.name }
        // Its standing is as old as the log. It may have rejoined, and have been the primary since.
        let isOutdated = server.standing == .held ? server.holdCause == .ownTransactions : [.left, .fenced].contains(server.standing)
        if isOutdated, server.surplus.isEmpty { failover.setStanding(.member, of: server.name) }
        guard former != server.name else { return }
        if failover[former]?.standing == .member {
            failover.setStanding(.left, of: former, reason: "it was the primary before the cluster was recovered")
        }
        let message = "Kingbus no longer acknowledges commits from \(former): the recovered cluster continues with \(server.name)"
        addEvent(HistoryEvent(.closed, message, subject: former, from: former, to: server.name, cause: .request))
    }

    /// Sets ``Recovery/inherited``, once the log has all transactions of the primary.
    package mutating func inherit(_ log: GTIDSet, isPrimaryWritable: Bool) -> Bool {
        guard failover.isInheriting, !failover.awaitsClaim, let primary = failover.openPrimary else { return false }
        failover.recovery?.inherited = log
        failover.recovery?.continuingUUID = isPrimaryWritable ? primary.serverUUID : ""
        return recordComparison(of: primary.name)
    }

    /// Removes a server from ``Recovery/uncompared``.
    package mutating func recordComparison(of name: String) -> Bool {
        guard let server = failover[name] else { return false }
        failover.recovery?.uncompared.removeAll { $0 == server.serverUUID }
        return true
    }
}
