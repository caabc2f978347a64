import Common
import LogFormat
import MySQLClient
import NodeConsensus

@testable import NodeFailover
@testable import Proxy

/// The faults, and an operator who recovers at will, and otherwise does what the status advises.
extension RecoverySimulation {
    /// More clusters would add time, and nothing new. The operator exceeds it only to end an outage.
    private static let maxClusters = 4

    // MARK: - Faults

    func causeFault() {
        guard !isHealed else { return }
        later(draw(1...8) * Self.second) { $0.causeFault() }
        guard let cluster = pick(clusters.filter { !$0.isLost }) ?? clusters.last, let server = pick(servers), let proxy = pick(proxies)
        else {
            return
        }
        switch draw(0...11) {
        case 0, 1: crash(server, for: draw(1...25))
        case 2: if let primary = cluster.failover.openPrimary.flatMap({ self.server($0.name) }) { crash(primary, for: draw(1...25)) }
        case 3: stop(cluster, for: draw(0...10))
        case 4, 5:
            let ends = [server.name, proxy.name, "archive", pick(clusters)?.name ?? ""]
            cut([cluster.name], from: ends.filter { _ in chance(50) }, isOneWay: chance(30), for: draw(3...40))
        case 6: restart(proxy)
        case 7: if cluster.isRunning { sendInventedGeneration(to: cluster) }
        case 8: if chance(30), !server.hasLostTail { flush(server) }
        case 9: if cluster.hasAuthority { switchOver(cluster, to: server) }
        case 10: if chance(50) { beginMaintenance(in: cluster, of: chance(50) ? "" : server.name) }
        default: if clusters.count > 1, clusters.count < Self.maxClusters { recover() }
        }
    }

    /// A cluster fails together with some servers, or is only cut off with them. Or nothing fails, and somebody restores a copy.
    func causeDisaster() {
        guard !isHealed, clusters.count < Self.maxClusters else { return }
        if chance(40) { later(draw(15...35) * Self.second) { $0.causeDisaster() } }
        let cluster = clusters.last(where: \.hasAuthority)
        if let cluster, cluster.standby != nil, chance(80) { return loseRegion(of: cluster) }
        let hit = servers.filter { _ in chance(35) }
        let kind = draw(0...9)
        if let cluster, kind < 6 {
            stop(cluster, for: chance(isPatient ? 80 : 40) ? nil : draw(10...50))
            for server in hit { crash(server, for: isPatient ? draw(1...10) : chance(25) ? nil : draw(1...45)) }
            if chance(20) { later(Self.second) { $0.bypass(cluster) } }
        }
        later(draw(1...6) * Self.second) { simulation in
            guard let new = simulation.recover(), let cluster, kind < 8, simulation.chance(kind < 6 ? 40 : 100) else { return }
            let (seconds, others) = (simulation.draw(20...60), simulation.servers.map(\.name).filter { !hit.map(\.name).contains($0) })
            simulation.cut([new.name], from: hit.map(\.name) + [cluster.name], isOneWay: false, for: seconds)
            simulation.cut([cluster.name], from: others + (simulation.chance(60) ? ["archive"] : []), isOneWay: false, for: seconds)
            // By chance, few proxies restart just when they lose the new cluster and find the old one.
            if simulation.sabotage == .proxyGoesBack { simulation.moveProxies(from: new, to: cluster, after: seconds * 2 / 3) }
        }
    }

    private func moveProxies(from new: SimulatedCluster, to old: SimulatedCluster, after seconds: UInt64) {
        cut([old.name], from: proxies.map(\.name), isOneWay: false, for: seconds)
        later(seconds * Self.second) { simulation in
            simulation.cut([new.name], from: simulation.proxies.map(\.name), isOneWay: false, for: seconds)
            for proxy in simulation.proxies { simulation.restart(proxy) }
        }
    }

    private func restart(_ proxy: SimulatedProxy) {
        note("\(proxy.name) restarts")
        proxy.restart(endpoints: clusters.map(\.name), readsFile: sabotage != .proxyGoesBack)
    }

    /// - Parameter seconds: nil for good.
    func crash(_ server: SharedServer, for seconds: UInt64?) {
        guard server.mysql.isRunning else { return }
        // A disk can lose the last commit, whose GTID the server then uses again.
        let losesTail = chance(10) && !server.mysql.isBypassing
        if losesTail { server.mysql.crashLosingTail() } else { server.mysql.kill() }
        if losesTail { server.hasLostTail = true }
        server.mysql.isLost = seconds == nil && servers.count { !$0.mysql.isLost } > 1
        note("\(server.name) \(server.mysql.isLost ? "is lost" : "crashes")\(losesTail ? ", perhaps without its last commit" : "")")
        later((seconds ?? 30) * Self.second) { $0.start(server) }
    }

    private func flush(_ server: SharedServer) {
        note("FLUSH at \(server.name)")
        server.mysql.flush()
    }

    private func start(_ server: SharedServer) {
        guard !server.mysql.isRunning, !server.mysql.isLost else { return }
        note("\(server.name) starts")
        server.mysql.restart()
    }

    /// - Parameter seconds: nil for good.
    func stop(_ cluster: SimulatedCluster, for seconds: UInt64?) {
        guard cluster.isRunning else { return }
        (cluster.isRunning, cluster.isLost, cluster.dumping) = (false, seconds == nil, nil)
        note("\(cluster.name) \(cluster.isLost ? "is lost" : "stops")")
        later((seconds ?? 0) * Self.second) { $0.start(cluster) }
    }

    private func start(_ cluster: SimulatedCluster) {
        guard !cluster.isRunning, !cluster.isLost else { return }
        note("\(cluster.name) starts")
        cluster.restart(forgetsReplacement: sabotage == .forgetsReplacement)
    }

    func cut(_ names: [String], from others: [String], isOneWay: Bool, for seconds: UInt64) {
        guard !isHealed else { return }
        let links = names.flatMap { name in others.flatMap { ["\(name)>\($0)"] + (isOneWay ? [] : ["\($0)>\(name)"]) } }
        note("cut for \(seconds) s: \(links.joined(separator: " "))")
        cutLinks.formUnion(links)
        later(seconds * Self.second) { $0.cutLinks.subtract(links) }
    }

    func heal() {
        note("the faults end")
        (isHealed, cutLinks) = (true, [])
        for server in servers { start(server) }
        for cluster in clusters { start(cluster) }
    }

    // MARK: - Commands

    private func switchOver(_ cluster: SimulatedCluster, to server: SharedServer) {
        let decision = FailoverDecision(FailoverDecision.View(observe(cluster)))
        guard decision.candidates(besides: decision.primaryName).contains(server.name), decision.view.bypasses.isEmpty,
            cluster.commit(at: now, { $0.leavePrimary(to: server.name, at: wallClock) })
        else { return }
        note("\(cluster.name): switchover to \(server.name)")
        cluster.ownStep = cluster.failover.primary
        if chance(30) { backups.append(cluster.contents) }
    }

    private func beginMaintenance(in cluster: SimulatedCluster, of name: String) {
        let epoch = FailoverDecision.View(observe(cluster)).completeEpoch
        let maintenance = Maintenance(server: name, since: wallClock, until: wallClock + draw(5...30), reason: "work", epoch: epoch)
        let isBegun = cluster.commit(at: now) { settings in
            settings.failover.begin(maintenance)
            return true
        }
        if isBegun { note("\(cluster.name): maintenance of \(maintenance.subject)") }
    }

    /// The operator lets the primary of a dead cluster commit alone.
    private func bypass(_ cluster: SimulatedCluster) {
        guard !cluster.isRunning, let primary = cluster.failover.openPrimary.flatMap({ server($0.name) }), !primary.mysql.isReadOnly,
            servers.allSatisfy({ $0.mysql.isRunning && $0.generation ?? .first <= cluster.failover.generation })
        else { return }
        note("bypass at \(primary.name)")
        var record = BypassRecord(id: now, primaryUUID: "\(primary.mysql.uuid)")
        (record.since, record.until) = (wallClock, wallClock + 3600)
        for server in servers { (server.mysql.mark, server.mysql.lockHolder) = (BypassMark(record), nil) }
        primary.mysql.bypass()
    }

    /// Runs `recover` with a node's data, a backup or the archive, and starts the node.
    @discardableResult
    private func recover(from node: SimulatedCluster? = nil) -> SimulatedCluster? {
        let node = node ?? (chance(40) ? pick(clusters) : nil)
        guard let contents = node?.contents ?? (chance(30) ? timeline : nil) ?? pick(backups) else { return nil }
        return recover(contents, in: contents.state.membership.members.first { $0.role == .voter }?.name, after: node)
    }

    private var timeline: SimulatedCluster.Contents? { archive.max { $0.key < $1.key }?.value }

    /// - Parameters:
    ///   - region: the region of the new cluster's only member; nil without regions.
    ///   - node: the cluster whose saved replacement is in the data directory.
    func recover(_ contents: SimulatedCluster.Contents, in region: String?, after node: SimulatedCluster?) -> SimulatedCluster {
        var contents = contents
        let archived = timeline.flatMap { $0.log.starts(with: contents.log) && $0.log.count > contents.log.count ? $0 : nil }
        if let archived, sabotage != .skipsArchive { contents = archived }
        if let archived, !archived.state.executed.isSubset(of: contents.state.executed) {
            fail("a recovery lacks transactions of its own history that the archive has")
        }
        let failover = contents.state.settings.failover
        let seen =
            [failover.recovery?.generation, archive.keys.max(), node?.watch.replacement?.generation].compactMap(\.self).max() ?? .first
        let time = wallClock + (isHealed ? 1 : pick([0, 1, 1, 1, 2]) ?? 1) * 86400 - 86400
        let generation =
            sabotage == .countsGenerations
            ? Generation(after: failover.generation, at: 0, random: 0) : Generation(after: seen, at: time, random: draw(0...UInt64.max))
        contents.state.settings.failover.recovery = Recovery(generation: generation, of: failover, forkIndex: contents.state.index)
        if let region { contents.state.membership.members = [Member(named: region, .voter)] }
        let cluster = SimulatedCluster(number: clusters.count, contents: contents)
        clusters.append(cluster)
        note("\(cluster.name) is recovered from \(contents.lineage.map { "n\($0 + 2)" }) with \(cluster.executed), as \(generation)")
        for proxy in proxies { proxy.knowledge.setEndpoints(clusters.map(\.name), at: clock) }
        (actedAt, totals.recoveries) = (now, totals.recoveries + 1)
        begin(cluster)
        return cluster
    }

    // MARK: - Following the status

    func operate() {
        later(draw(1...5) * Self.second) { $0.operate() }
        let running = clusters.filter { $0.isRunning && !$0.isReplaced }
        if isHealed, running.isEmpty {
            recover(from: clusters.max { $0.watch.current < $1.watch.current })
            return
        }
        for cluster in running {
            if !cluster.failover.awaitsClaim {
                repair(cluster)
            } else if isHealed ? !running.contains(where: \.hasAuthority) && now - actedAt > 15 * Self.second : !isPatient && chance(15) {
                claim(cluster)
            }
        }
    }

    /// `failover --force --to`, as `FailoverAPI` carries it out before a claim. It usually names the server that the status advises.
    private func claim(_ cluster: SimulatedCluster) {
        let decision = FailoverDecision(FailoverDecision.View(observe(cluster)))
        guard let server = (isHealed || chance(80) ? decision.bestHeir : pick(servers)?.name).flatMap({ cluster.failover[$0] }) else {
            return
        }
        claim(cluster, for: server, decision)
    }

    /// - Returns: false if the node refuses.
    @discardableResult
    func claim(_ cluster: SimulatedCluster, for server: RegisteredServer, _ decision: FailoverDecision) -> Bool {
        guard decision.reasonNotToClaim(for: server) == nil else { return false }
        note("\(cluster.name): the operator claims for \(server.name), in spite of \(decision.obstaclesToClaim(for: server.name))")
        cluster.hasAcceptedAbandoned = decision.consequencesOfClaim(for: server.name).contains(FailoverDecision.abandonedLogNotice)
        if decision.needsReset(server) { cluster.contents.state.settings.allowReset(of: server) }
        (actedAt, totals.forcedClaims) = (now, totals.forcedClaims + 1)
        return commit(decision.claim(for: server.name), in: cluster, epoch: cluster.failover.epoch)
    }

    private func repair(_ cluster: SimulatedCluster) {
        let view = FailoverDecision.View(observe(cluster))
        if isHealed, !view.bypasses.isEmpty {
            cluster.commit(at: now) { settings in
                settings.record(bypasses: view.bypasses.map { $0.at(.ending) })
                return true
            }
        }
        for known in cluster.failover.servers where known.standing == .held && (isHealed || chance(30)) {
            guard let server = server(known.name), reaches(cluster, server), server.mysql.isReadOnly else { continue }
            if known.isHeldForOwnTransactions, chance(80) { rejoin(known, in: cluster) } else { clone(server, in: cluster) }
        }
        // A switchover of the old cluster has made the primary read-only just before the claim. The operator follows `primary_closed`.
        if isHealed, !cluster.failover.isInheriting, let primary = cluster.failover.openPrimary, cluster.failover.primary?.step == .open,
            let server = server(primary.name), server.frozenBy.map({ $0 < cluster.failover.generation }) == true, server.mysql.waitsForACK
        {
            note("\(cluster.name): the operator makes \(server.name) writable")
            server.frozenBy = nil
            server.mysql.makeWritable()
        }
        guard cluster.dumping == nil, now - actedAt > 15 * Self.second, isHealed || chance(20) else { return }
        forceFailover(in: cluster, view)
    }

    private func rejoin(_ server: RegisteredServer, in cluster: SimulatedCluster) {
        note("\(cluster.name): the operator rejoins \(server.name)")
        cluster.consents.insert(server.name)
        cluster.commit(at: now) { $0.setStanding(.fenced, of: server.name, surplus: server.surplus, reason: server.reason) }
    }

    /// `servers add --clone`, which registers the server again.
    private func clone(_ server: SharedServer, in cluster: SimulatedCluster) {
        guard cluster.dumping != nil, !cluster.failover.isInheriting, server.generation ?? .first <= cluster.failover.generation,
            let known = cluster.failover[server.name]
        else { return }
        note("\(cluster.name): the operator re-clones \(server.name)")
        listed.formUnion(known.errant(in: server.mysql.logged, log: cluster.executed))
        server.mysql.clone(cluster.contents.log)
        server.mysql.restart()
        (server.relayLog, server.rolledBack) = ([], [])
        for task in [ServerTask.replicate(recovering: GTIDSet()), .receive(from: cluster.address)] {
            _ = server.perform(task, of: cluster.failover.generation, log: [])
        }
        cluster.responses[server.name] = nil
        let new = RegisteredServer(name: known.name, url: known.url, sealedPassword: [], serverUUID: known.serverUUID)
        cluster.commit(at: now) { settings in
            guard settings.unregister(new.name) else { return false }
            settings.failover.forgetRemoval(of: new.serverUUID)
            settings.register(new, at: wallClock)
            return settings.recordComparison(of: new.name)
        }
    }

    /// `failover --force --to`, as `FailoverAPI` carries it out after a claim.
    private func forceFailover(in cluster: SimulatedCluster, _ view: FailoverDecision.View) {
        let decision = FailoverDecision(view)
        let others = cluster.failover.servers.filter { $0.name != cluster.failover.openPrimary?.name }
        guard let target = pick(others.filter { decision.reasonNotToChoose($0, isNamed: true) == nil }) else { return }
        note("\(cluster.name): the operator forces \(target.name)")
        let closing = FailoverDecision.Change.stopAcknowledging(.request, target: target.name, lossRisk: view.lossRisk)
        let epoch = cluster.failover.epoch
        actedAt = now
        cluster.commit(at: now) { settings in
            settings.record(bypasses: view.bypasses.map { $0.at(.ended) })
            if decision.needsReset(target) { settings.allowReset(of: target) }
            return settings.redirectPrimary(to: target.name, of: epoch) || closing.apply(to: &settings, epoch: epoch, at: wallClock)
        }
    }
}
