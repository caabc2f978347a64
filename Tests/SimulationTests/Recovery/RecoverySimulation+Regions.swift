import Common
import LogFormat

@testable import NodeFailover

/// Two regions, each with a node of its name: planned moves, the loss of the voting region, and `failover --region-lost`.
extension RecoverySimulation {
    /// The end of the link at which a cluster has its standby node.
    private static let standbyEnd: String = "its standby node"

    /// Puts the last server into west, and the others into east.
    func setRegions(in state: inout LogState) {
        let names = servers.map(\.name)
        state.settings.failover.regions.names = ["east": Set(names.dropLast() + ["east"]), "west": Set(names.suffix(1) + ["west"])]
        state.membership.members = [Member(named: "east", .voter), Member(named: "west", .learner)]
    }

    private func servers(in region: String, of cluster: SimulatedCluster) -> [SharedServer] {
        servers.filter { cluster.failover.regions.region(of: $0.name) == region }
    }

    /// What a leader does over the link: it sends its log, adds the other region's node again, and moves the votes.
    func useLink(of cluster: SimulatedCluster) {
        guard cluster.hasAuthority, let voting = cluster.votingRegion, let other = cluster.failover.regions.other(than: voting),
            reaches(cluster.name, Self.standbyEnd)
        else { return }
        if cluster.contents.state.membership.members.count == 1 {
            guard !cluster.failover.isInheriting, isHealed || chance(10) else { return }
            cluster.contents.state.membership.members.append(Member(named: other, .learner))
        }
        if let next = cluster.failover.nextMembership(after: cluster.contents.state.membership, hasCaughtUp: { _ in true }) {
            note("\(cluster.name): the votes move to \(other)")
            cluster.contents.state.membership = next
            cluster.restart(forgetsReplacement: false)
        }
        sendLog(of: cluster)
    }

    private func sendLog(of cluster: SimulatedCluster) {
        guard let node = cluster.failover.regions.standby(in: cluster.contents.state.membership).first else { return }
        let source = cluster.dumping.flatMap(server)
        let proposed = source.map { $0.mysql.unsent(after: cluster.executed, limit: 10).map($0.stored) }
        cluster.standby = SimulatedCluster.Standby(region: node.name, committed: cluster.contents, tail: proposed ?? [])
    }

    func requestMoves() {
        guard !isHealed else { return }
        later(draw(5...25) * Self.second) { $0.requestMoves() }
        requestMove()
    }

    /// An operator switches over to a server of the standby region.
    func requestMove() {
        guard let cluster = clusters.last(where: \.hasAuthority), let region = cluster.standby?.region,
            let target = pick(servers(in: region, of: cluster)), cluster.failover.primary?.step == .open,
            cluster.failover.primaryRegion != region, cluster.failover.regions.move == nil, !cluster.failover.isInheriting
        else { return }
        note("\(cluster.name): move to \(target.name)")
        cluster.commit(at: now) { settings in
            settings.failover.regions.move = Regions.Move(to: target.name, at: wallClock)
            return true
        }
    }

    // MARK: - The lost region

    /// The link fails, often just after the standby node has got a transaction that the voters never commit. They then replace the primary,
    /// and roll that transaction back. Later, their region is lost, or only its nodes are, or the operator wrongly thinks so.
    func loseRegion(of cluster: SimulatedCluster) {
        guard let voting = cluster.votingRegion, let region = cluster.standby?.region else { return }
        let (near, far) = (servers(in: voting, of: cluster), servers(in: region, of: cluster).map(\.name))
        var delay = draw(0...3)
        if near.count > 1, chance(90), reaches(cluster.name, Self.standbyEnd), let primary = cluster.dumping.flatMap(server) {
            primary.mysql.commit(row: nextRow)
            nextRow += 1
            sendLog(of: cluster)
            crash(primary, for: draw(5...7))
            delay = draw(12...18)
        }
        let (seconds, kind) = (draw(20...50), draw(0...9))
        cut([cluster.name], from: [Self.standbyEnd] + far, isOneWay: false, for: delay + seconds)
        later(delay * Self.second) { simulation in
            guard !simulation.isHealed, let standby = cluster.standby, standby.region == region, let wanted = simulation.pick(far) else {
                return
            }
            if kind < 8 { simulation.stop(cluster, for: simulation.chance(40) ? nil : seconds) }
            for server in near where kind < 3 { simulation.crash(server, for: simulation.chance(20) ? nil : seconds) }
            let new = simulation.recover(from: standby, of: cluster, to: wanted)
            if kind >= 8 { simulation.cut([new.name], from: near.map(\.name) + [cluster.name], isOneWay: false, for: seconds) }
        }
    }

    /// `failover --region-lost --to`.
    func recover(from standby: SimulatedCluster.Standby, of cluster: SimulatedCluster, to wanted: String) -> SimulatedCluster {
        var contents = standby.committed
        if standby.tail.contains(where: { cluster.executed.contains($0.gtid) && !cluster.contents.log.contains($0) }) {
            totals.replacedTails += 1
        }
        if !contents.state.recoveryDropsTail(of: standby.region) || sabotage == .keepsLearnerTail {
            for transaction in standby.tail { contents.append(transaction) }
        }
        totals.lostRegions += 1
        let new = recover(contents, in: standby.region, after: nil)
        claimSoon(new, preferring: wanted)
        return new
    }

    /// Repeats the last step of `RegionRecovery`, as the command does for a minute.
    private func claimSoon(_ cluster: SimulatedCluster, preferring wanted: String, attempts: Int = 40) {
        later(draw(1...2) * Self.second) { simulation in
            guard cluster.failover.awaitsClaim, attempts > 0, !simulation.claim(cluster, preferring: wanted) else { return }
            simulation.claimSoon(cluster, preferring: wanted, attempts: attempts - 1)
        }
    }

    private func claim(_ cluster: SimulatedCluster, preferring name: String) -> Bool {
        let decision = FailoverDecision(FailoverDecision.View(observe(cluster)))
        guard let wanted = cluster.failover[name], decision.reasonNeverToInherit(from: wanted) == nil,
            !isPatient || decision.view.signsOfLife.isEmpty,
            let heir = cluster.failover[decision.heir(preferring: wanted) ?? name],
            // The operator does not accept this warning.
            !decision.consequencesOfClaim(for: heir.name).contains(FailoverDecision.abandonedLogNotice), claim(cluster, for: heir, decision)
        else { return false }
        note("\(cluster.name): the operator has given up the other region for \(name)")
        if let best = decision.bestHeir { checkClaim(of: cluster, for: heir.name, insteadOf: best) }
        guard heir.name != name else { return true }
        cluster.wanted = name
        return cluster.commit(at: now) { settings in
            settings.failover.regions.move = Regions.Move(to: name, at: wallClock)
            return true
        }
    }

    // MARK: - Rules

    /// The operator's wish for a server costs no confirmed commit that the best heir was seen to have.
    private func checkClaim(of cluster: SimulatedCluster, for name: String, insteadOf best: String) {
        guard let other = server(best), let heir = server(name), let seen = cluster.polled[best] else { return }
        let lacked = seen.subtracting(cluster.polled[name] ?? GTIDSet()).subtracting(cluster.executed).subtracting(listed)
        for lost in other.mysql.changes(in: lacked) where !other.rolledBack.contains(lost) && confirmed.contains(lost.row ?? 0) {
            // A writable server may have committed it after its own last poll.
            if lost.gtid.source != heir.mysql.uuid { fail("\(cluster.name) claims for \(name), and loses \(lost.gtid) of \(best)") }
        }
    }
}
