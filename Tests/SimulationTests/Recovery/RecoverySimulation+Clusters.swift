import Common
import LogFormat
import MySQLClient
import NIOCore
import NodeConsensus

@testable import NodeFailover

/// What each cluster does: it polls, reads the primary, uploads, calls its former members, and decides.
extension RecoverySimulation {
    private static let silence: UInt64 = 3 * second
    private static let signLifetime: UInt64 = 5 * second

    func begin(_ cluster: SimulatedCluster) {
        later(0) { $0.pull(cluster) }
        later(0) { $0.poll(cluster) }
        later(0) { $0.useArchive(cluster) }
    }

    private func poll(_ cluster: SimulatedCluster) {
        later(draw(200_000...800_000)) { $0.poll(cluster) }
        guard cluster.isRunning, !cluster.isReplaced else { return }
        if cluster.hasAuthority { cluster.activeAt = now }
        for server in servers { poll(server, from: cluster) }
        callFormerMembers(of: cluster)
        decide(cluster)
        useLink(of: cluster)
    }

    func poll(_ server: SharedServer, from cluster: SimulatedCluster) {
        guard reaches(cluster, server) else { return }
        let facts = server.facts
        var progress = cluster.responses[server.name]?.progress ?? ServerProgress()
        progress.record(facts, log: LogMoment(required: cluster.executed), at: clock)
        cluster.responses[server.name] = ServerMonitor.Response(
            facts: facts, queriedAt: clock, progress: progress, hasTask: server.mysql.lockHolder != nil)
        (cluster.respondedAt[server.name], cluster.polled[server.name]) = (now, server.received)
        if let generation = facts.generation { cluster.meet(generation, at: "server \(server.name)") }
        if clusters.contains(where: { $0 !== cluster && $0.dumping == server.name }) { cluster.signs["a dump at \(server.name)"] = now }
    }

    private func callFormerMembers(of cluster: SimulatedCluster) {
        for former in clusters where former !== cluster && cluster.contents.lineage.contains(former.number) {
            guard former.isRunning, reaches(cluster.name, former.name) else { continue }
            cluster.meet(former.watch.current, at: "node \(former.name)")
            if former.hasAuthority { cluster.signs["\(former.name) has a quorum"] = now }
            guard cluster.hasAuthority else { continue }
            former.meet(cluster.failover.generation, at: "node \(cluster.name)")
            guard former.isReplaced, let recovery = cluster.failover.recovery else { continue }
            // As in a `FormerMemberCall`.
            let shared = recovery.shared(with: cluster.executed) ?? cluster.executed
            cluster.reports["node \(former.name)"] = former.executed.subtracting(shared)
        }
    }

    private func useArchive(_ cluster: SimulatedCluster) {
        later(draw(1...4) * Self.second) { $0.useArchive(cluster) }
        if cluster.isRunning, chance(20) { backups.append(cluster.contents) }
        guard hasArchive, cluster.isRunning, !cluster.isReplaced, reaches(cluster.name, "archive") else { return }
        if let highest = archive.keys.max() { cluster.meet(highest, at: "the archive") }
        if clusters.contains(where: { $0 !== cluster && $0.uploadedAt.map { now - $0 < Self.signLifetime } == true }) {
            cluster.signs["an upload"] = now
        }
        guard cluster.hasAuthority else { return }
        (archive[cluster.failover.generation], cluster.uploadedAt) = (cluster.contents, now)
    }

    /// The leader reads from the primary, stores what it gets, and acknowledges it.
    private func pull(_ cluster: SimulatedCluster) {
        later(draw(50_000...250_000)) { $0.pull(cluster) }
        cluster.dumping = nil
        guard cluster.hasAuthority, cluster.settings.upstream.isStarted,
            let source = cluster.failover.openPrimary.flatMap({ server($0.name) }),
            reaches(cluster, source), !source.mysql.isReplicating, cluster.executed.isSubset(of: source.mysql.logged)
        else { return }
        cluster.dumping = source.name
        let batch = source.mysql.unsent(after: cluster.executed, limit: 10)
            .map { sabotage == .readsRolledBackRows ? $0 : source.stored($0) }
        check(batch, from: source, at: cluster)
        for transaction in batch {
            check(transaction, at: cluster.append(transaction, from: source.binlog, namesGeneration: sabotage != .reusesFileNames))
        }
        guard let last = cluster.contents.log.last, reaches(source.name, cluster.name) || chance(50) else { return }
        checkACK(of: cluster)
        source.mysql.acknowledge(last.gtid)
    }

    // MARK: - Decisions

    /// What a node sees, without the leader's memory.
    func observe(_ cluster: SimulatedCluster) -> FailoverObservation {
        func isSilent(_ name: String) -> Bool { cluster.respondedAt[name].map { now - $0 > Self.silence } ?? true }
        let primary = cluster.failover.primary?.server ?? ""
        let last = cluster.responses[primary]?.facts
        let risk = last.map { $0.weaknesses.first ?? ($0.executed.isSubset(of: cluster.executed) ? nil : "the log lacks its transactions") }
        let witnesses = SimulatedWitnesses(
            isSilent: isSilent(primary), isRefusing: false, quietSeconds: isSilent(primary) ? .infinity : 0,
            lossRisk: cluster.failover.openPrimary == nil ? nil : risk ?? "it has not responded", answeredAt: nil,
            sources: ReplicaSources(serving: [cluster.address], all: [cluster.address]))
        let signs = sabotage == .claimsBesideLiveCluster ? [] : cluster.signs.filter { now - $0.value < Self.signLifetime }.keys.sorted()
        let reports = cluster.reports.sorted { $0.key < $1.key }
            .map { AbandonedTransactions(generation: cluster.failover.generation, holder: $0.key, gtids: $0.value) }
        return FailoverObservation(
            settings: cluster.settings, votingRegion: cluster.votingRegion, log: cluster.executed, required: cluster.executed,
            purged: GTIDSet(),
            responses: cluster.responses.filter { !isSilent($0.key) }, lastResponses: cluster.responses, formerReaders: [:],
            refusingLogins: [], requested: [], witnesses: witnesses,
            dump: FailoverObservation.Dump(isReading: cluster.dumping != nil, isBroken: cluster.dumping == nil, quietSeconds: 0),
            isPortClosed: false, address: cluster.address, now: wallClock,
            generations: FailoverObservation.Generations(isReplaced: cluster.isReplaced, signsOfLife: signs, reports: reports))
    }

    private func decide(_ cluster: SimulatedCluster) {
        guard cluster.isRunning, !cluster.isBusy else { return }
        var hooks = HookSchedule(for: nil)
        let view = cluster.memory.view(of: observe(cluster), ownStep: cluster.ownStep, hooks: &hooks, at: clock)
        let trace = RuleTrace()
        let action = FailoverDecision(view, trace: trace).next
        totals.rules.formUnion(trace.rules(of: action) + trace.rules(of: .idle))
        cluster.memory.recordDecision(action)
        cluster.waitsFor = action.waitsFor
        check(action, of: cluster)
        switch action {
        case .idle, .wait: return
        case .change(let change): record(change, in: cluster)
        case .perform(let task, let name): if let server = server(name) { perform(task, at: server, for: cluster) }
        }
    }

    private func record(_ change: FailoverDecision.Change, in cluster: SimulatedCluster) {
        cluster.isBusy = true
        let (run, epoch) = (cluster.run, cluster.failover.epoch)
        later(draw(1000...(chance(3) ? Self.second : 50_000))) { simulation in
            guard cluster.run == run else { return }
            cluster.isBusy = false
            guard simulation.commit(simulation.falsified(change, in: cluster), in: cluster, epoch: epoch) else { return }
            if case .claim = change { simulation.totals.automaticClaims += 1 }
            simulation.decide(cluster)
        }
    }

    private func falsified(_ change: FailoverDecision.Change, in cluster: SimulatedCluster) -> FailoverDecision.Change {
        guard case .abandon(let found, _, let hold?) = change else { return change }
        if sabotage == .trustsCoveredGTIDs, found.gtids.isSubset(of: cluster.executed) {
            cluster.contents.state.settings.recordCheck(of: found.gtids, at: hold.name)
            return .compared(hold.name, rejoins: true)
        }
        guard sabotage == .undoesAbandoned else { return change }
        _ = cluster.contents.state.settings.recordComparison(of: hold.name)
        return .standing(.undoing, of: hold.name, reason: "\(found.gtids)")
    }

    @discardableResult
    func commit(_ change: FailoverDecision.Change, in cluster: SimulatedCluster, epoch: UInt64) -> Bool {
        let step = cluster.failover.primary
        guard cluster.commit(at: now, { change.apply(to: &$0, epoch: epoch, at: wallClock) }) else { return false }
        note("\(cluster.name): \(describe(change))")
        if cluster.failover.primary != step { cluster.ownStep = cluster.failover.primary }
        claimed.insert(cluster.failover.generation)
        if case .promote(let name) = change, name == cluster.wanted {
            (cluster.wanted, totals.movesAfterLoss) = (nil, totals.movesAfterLoss + 1)
        }
        recordListing(after: change, in: cluster)
        // Some backups end in the middle of a change.
        if chance(10) { backups.append(cluster.contents) }
        return true
    }

    private func describe(_ change: FailoverDecision.Change) -> String {
        guard case .abandon(let found, _, let hold) = change else { return "\(change)" }
        return "abandon \(found.gtids) of \(found.holder)\(hold?.isCompared == false ? ", for a re-clone" : "")"
    }

    private func perform(_ task: ServerTask, at server: SharedServer, for cluster: SimulatedCluster) {
        let (run, epoch, session, owner) = (cluster.run, cluster.failover.epoch, nextSession, task.owner(at: server.name))
        let bypass = cluster.responses[server.name]?.facts.bypass
        nextSession += 1
        cluster.memory.recordTaskStart(task, for: owner)
        func end(_ outcome: ServerTask.Outcome) {
            if server.mysql.lockHolder == session { server.mysql.lockHolder = nil }
            note("\(cluster.name) at \(server.name): \(task.name)\(outcome.failure.map { " failed: \($0.reason)" } ?? "")")
            guard cluster.run == run, cluster.isRunning else { return }
            cluster.memory.recordTaskEnd(for: owner, with: outcome, at: clock)
            later(1000) { simulation in
                guard cluster.run == run, cluster.isRunning else { return }
                simulation.poll(server, from: cluster)
                simulation.decide(cluster)
            }
        }
        func giveUp(_ reason: String, isOutdated: Bool = false) {
            end(ServerTask.Outcome(failure: ServerTaskError(reason: reason, isOutdated: isOutdated)))
        }
        // The login with the checks of `ServerSession.acquireLock()`, and then the statements.
        later(draw(500...(chance(3) ? 2 * Self.second : 20_000))) { [self] _ in
            guard cluster.run == run, cluster.hasAuthority, cluster.failover.epoch == epoch else {
                return giveUp("outdated", isOutdated: true)
            }
            guard reaches(cluster, server) else { return giveUp("it does not respond") }
            guard server.generation ?? .first <= cluster.failover.generation else { return giveUp("a higher mark", isOutdated: true) }
            guard !task.needsLock || server.mysql.mark == bypass else { return giveUp("a bypass has begun", isOutdated: true) }
            let start = server.mysql.runCount
            if task.needsLock { server.mysql.lockHolder = session }
            later(draw(500...(chance(3) ? 2 * Self.second : 20_000))) { [self] _ in
                guard task.needsLock ? server.mysql.lockHolder == session : server.mysql.runCount == start else {
                    return giveUp("its session was killed")
                }
                if case .rollBack(let gtids) = task { checkRollback(of: gtids, at: server, by: cluster) }
                end(server.perform(task, of: cluster.failover.generation, log: cluster.contents.log))
            }
        }
    }
}
