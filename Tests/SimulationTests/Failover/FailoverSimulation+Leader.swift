import Common
import LogFormat
import MySQLClient
import NIOCore

@testable import NodeFailover

/// The leader's decisions, its entries and its tasks.
extension FailoverSimulation {
    func makeView() -> FailoverDecision.View {
        var view = memory.view(of: observe(), ownStep: ownStep, hooks: &hooks, at: clock)
        view.waitsForProxies = proxyDrain.isAwaited(at: clock)
        if sabotage == .opensTooEarly { view.required = GTIDSet() }
        for (name, var facts) in view.allFacts where sabotage != nil {
            if sabotage == .ignoresFilters { facts.channels[0].filters = [:] }
            if sabotage == .ignoresWritableReplicas, isReplica(name) { facts.isReadOnly = true }
            if sabotage == .ignoresBackups { facts.hasBackupLock = false }
            if !facts.findings.isEmpty { facts.checkRequirements() }
            view[name].facts = facts
            if sabotage == .ignoresGaps { view[name].progress = ServerProgress() }
        }
        for server in servers where sabotage == .ignoresServerIDs { view[server.name].serverID = nil }
        return view
    }

    private func observe() -> FailoverObservation {
        let recent = answers.filter { !isSilent($0.key) && !isRefusing($0.key) }
        var (known, last) = (settings, answers)
        sabotage?.falsify(&known, at: wallClock)
        for name in last.keys where sabotage == .ignoresMarks { last[name]?.facts.bypass = nil }
        for name in last.keys where hasOldAccount { last[name]?.facts.accounts = accounts(at: name) }
        let primary = settings.failover.primary?.server ?? ""
        let witnesses = SimulatedWitnesses(
            isSilent: isSilent(primary), isRefusing: isRefusing(primary), isHostSilent: isHostSilent(primary),
            quietSeconds: sabotage == .ignoresDetectTime ? .infinity : quietSeconds,
            lossRisk: sabotage == .ignoresLossRisk ? nil : lossRisk,
            answeredAt: sabotage == .forgetsLastAnswer ? nil : answeredAt, sources: sources)
        let seenDump = FailoverObservation.Dump(
            isReading: isPulling, isBroken: dump?.isCut == true || sabotage == .ignoresDump, quietSeconds: seconds(since: lastArrival))
        return FailoverObservation(
            settings: known, votingRegion: votingRegion, log: executed.union(acceptedLoss), required: executed, purged: purged,
            responses: recent, lastResponses: last,
            formerReaders: hasMishaps ? ["db1": [DirectReader(serverID: 7, serverUUID: "")]] : [:],
            refusingLogins: Set(servers.filter { $0.answers && $0.refusesLogins }.map(\.name)), requested: requests.servers(in: recent),
            witnesses: witnesses, dump: seenDump, isPortClosed: sabotage != .ignoresDraining && ports[primary]?.isClosed == true,
            address: nodes[0], now: wallClock, generations: FailoverObservation.Generations())
    }

    func seconds(since time: UInt64) -> Double { Double(now - time) / 1e6 }

    var quietSeconds: Double { seconds(since: settings.failover.primary.flatMap { lastSign[$0.server] } ?? 0) }

    var answeredAt: UInt64? { settings.failover.openPrimary.flatMap { lastSign[$0.name] }.map { $0 / 1_000_000 } }

    var lossRisk: String? {
        guard let name = settings.failover.openPrimary?.name, let facts = answers[name]?.facts else { return nil }
        if seenShutdowns.contains(name), !drained.contains(name), sabotage != .ignoresShutdown { return FailoverReport.Shutdown.risk }
        return facts.weaknesses.first ?? (facts.executed.isSubset(of: executed) ? nil : "it has transactions that the log lacks")
    }

    func isReplica(_ name: String) -> Bool {
        settings.failover.primary?.server != name && [.member, .held].contains(settings.failover[name]?.standing)
    }

    /// Checks a step against what the servers have answered.
    func check(_ change: FailoverDecision.Change, _ view: FailoverDecision.View) {
        if case .stopAcknowledging(.silence, _, _, _, _) = change, let lossRisk {
            fail("the primary is replaced automatically, although \(lossRisk)")
        }
        if case .stopAcknowledging = change, let name = settings.failover.primary?.server, !seenShutdowns.contains(name) {
            givenUp.insert(name)
        }
        // A former primary has its commits that wait for an ACK, although `gtid_executed` does not show them yet.
        if case .choose(let name) = change, let server = server(name), case let logged = server.logged,
            log.contains(where: { $0.row != nil && $0.serverID == server.serverID && !logged.contains($0.gtid) })
        {
            fail("\(name) is chosen, and skips transactions that it needs")
        }
        if case .stopAcknowledging(.request, _, _, _, _) = change, view.bypasses.isEmpty, let primary = settings.failover.primary,
            view[primary.server].facts != nil
        {
            let next = view.allFacts.keys.filter { $0 != primary.server && (primary.target.isEmpty || $0 == primary.target) }
            if next.allSatisfy({ answers[$0]?.facts.hasBackupLock == true }) { fail("a sound primary is closed while a backup runs") }
        }
        // A planned change may go back to what was there before.
        guard case .promote(let next) = change, next != settings.failover.primary?.former || view.switchoverAge == nil else { return }
        for name in view.allFacts.keys where isReplica(name) && answers[name]?.facts.isReadOnly == false {
            fail("a server is opened while \(name) accepts writes")
        }
    }

    func decide() {
        defer { later(draw(20_000...250_000)) { $0.decide() } }
        guard hasLeader, !isBusy else { return }
        let view = makeView()
        let epoch = settings.failover.primary?.epoch ?? 0
        for name in view.allFacts.keys where view[name].task == nil { trustedIn[name] = term }
        let trace = RuleTrace()
        let action = FailoverDecision(view, trace: trace).next
        totals.rules.formUnion(trace.rules(of: action) + trace.rules(of: .idle))
        memory.recordDecision(action)
        _ = proxyDrain.update(after: action, in: view, at: clock)
        defer { tendHooks() }
        waitsFor = if case .wait(let reason) = action { reason } else { "" }
        let refusedAt = source.flatMap { refusedSince[$0.name] }
        let isDraining = isPulling && source?.isShuttingDown == true && refusedAt != nil
        let rules = ControlRules(
            settings: settings.failover, now: wallClock, quietSeconds: quietSeconds, refusedSeconds: seconds(since: refusedAt ?? now),
            outageSeconds: Double(settings.failover.primary.flatMap { hosts[$0.server]?.outageTime } ?? 0) / 1e6,
            drainSeconds: isDraining ? seconds(since: lastArrival) : nil, automaticChanges: automaticChanges,
            isOpened: openedEpoch == epoch, view: view)
        if let violation = rules.violation(in: action) { fail(violation) }
        checkRows(action, view)
        checkRegions(action, view)
        checkAccounts(view)
        switch action {
        case .idle, .wait: return
        case .change(let change):
            check(change, view)
            record(change, FailoverDecision(view).event(for: change), epoch)
        case .perform(let task, let name): perform(task, at: name, seeing: view[name].facts)
        }
    }

    /// Commits an entry, as `Consensus.changeSettings(_:completion:)` does.
    ///
    /// - Parameter change: returns false if it does not fit.
    @discardableResult
    func commit(by author: String = "", _ change: (inout ClusterSettings) -> Bool) -> Bool {
        var next = settings
        guard change(&next) else { return false }
        if sabotage != .skipsHistory || chance(90) { next.recordChanges(since: settings, at: now / 1000, by: author) }
        if let violation = ControlRules.violation(inEntry: next, after: settings) { fail(violation) }
        for server in servers where settings.failover[server.name]?.standing == .member {
            guard next.failover[server.name]?.standing == .held, !server.hasFilter, !server.hasSkipped else { continue }
            if server.differences(from: log).allSatisfy({ $0.row == nil }) { fail("\(server.name) is held, and has no rows of its own") }
        }
        settings = next
        entryCount += 1
        return true
    }

    func record(_ change: FailoverDecision.Change, _ event: HistoryEvent?, _ epoch: UInt64) {
        isBusy = true
        let term = term
        later(draw(1000...(chance(5) ? 5_000_000 : 300_000))) { simulation in
            guard simulation.term == term, simulation.hasLeader else { return }
            simulation.isBusy = false
            let isCommitted = simulation.commit { settings in
                if let event { settings.addEvent(event) }
                return change.apply(to: &settings, epoch: epoch, at: simulation.wallClock)
            }
            guard isCommitted else { return }
            if case .stopAcknowledging(let cause, _, _, _, _) = change, cause.isAutomatic {
                simulation.automaticChanges.append(simulation.wallClock)
            }
            simulation.ownStep = simulation.settings.failover.primary
            if case .stopAcknowledging = change { simulation.leakToReplica() }
            if case .stopAcknowledging(_, _, _, _, .crash?) = change { simulation.totals.crashes += 1 }
            if case .stopAcknowledging(_, _, _, _, .silentHost?) = change { simulation.totals.silentHosts += 1 }
            if case .promote(let name) = change {
                simulation.totals.changes += 1
                simulation.givenUp.remove(name)
                simulation.loseSoon(name)
            }
            simulation.note("\(change)")
            simulation.recordMove(after: change)
            if case .choose(let name) = change, let server = simulation.server(name) { simulation.disturb(chosen: server) }
            // People are most likely to ask for it while a failover keeps them waiting.
            if simulation.hasBypasses, simulation.settings.failover.primary?.step != .open || change.isOpening, simulation.chance(25) {
                simulation.later(simulation.draw(0...300_000)) { $0.bypass() }
                if simulation.sabotage == nil, simulation.chance(30) { simulation.changeLeader(within: 25_000_000) }
            }
        }
    }

    func perform(_ task: ServerTask, at name: String, seeing facts: ObservedServer?) {
        guard let server = server(name) else { return }
        if sabotage == .keepsCutGTIDsFree, case .skip(let cut) = task {
            _ = settings.setStanding(.undone, of: name, surplus: cut)
            return
        }
        if sabotage == .keepsGTIDs, case .cover(let gtids, _) = task {
            // As if they were there.
            executed.formUnion(gtids)
            return
        }
        let (term, epoch, session) = (term, settings.failover.primary?.epoch, nextSession)
        nextSession += 1
        memory.recordTaskStart(task, for: task.owner(at: name))
        // The leader may stop before the login, or after it. The next one repeats most tasks, but gives up a planned change.
        let stopsAt = isHealed || !chance(task == .makeReadOnly ? 30 : 4) ? nil : draw(0...1)
        if stopsAt == 0 { changeLeader() }
        func end(_ outcome: ServerTask.Outcome) {
            if server.lockHolder == session { server.lockHolder = nil }
            note("\(name): \(task.name)\(outcome.failure.map { " failed: \($0.reason)" } ?? "")")
            if self.term == term, hasLeader { memory.recordTaskEnd(for: task.owner(at: name), with: outcome, at: clock) }
        }
        // The login, and then the statements.
        step(of: term) { [self] in
            guard server.answers, !server.refusesLogins else { return end(.init(failure: ServerTaskError(reason: "it does not answer"))) }
            guard self.term == term && hasLeader && settings.failover.primary?.epoch == epoch || sabotage == .skipsConfirmation else {
                return end(.init(failure: ServerTaskError(reason: "it is outdated", isOutdated: true)))
            }
            let run = server.runCount
            if task.needsLock { server.lockHolder = session }
            if task.needsLock, let facts, facts.bypass != server.mark, sabotage != .taskIgnoresMark {
                return end(.init(failure: ServerTaskError(reason: "a bypass has begun", isOutdated: true)))
            }
            if stopsAt == 1 { changeLeader() }
            step(of: term) { [self] in
                guard task.needsLock ? server.lockHolder == session : server.runCount == run else {
                    return end(.init(failure: ServerTaskError(reason: "its session was ended")))
                }
                end(execute(task, at: server, of: term))
            }
        }
    }

    /// Runs the next step of a task. A leader that was paused continues at any later time.
    func step(of term: Int, _ action: @escaping () -> Void) {
        later(draw(500...(chance(5) ? 3_000_000 : 25_000))) { simulation in
            let isPaused = (simulation.term != term || !simulation.hasLeader) && simulation.chance(70)
            simulation.later(isPaused ? simulation.draw(0...20_000_000) : 0) { _ in action() }
        }
    }

    func execute(_ task: ServerTask, at server: SimulatedServer, of term: Int) -> ServerTask.Outcome {
        let outcome = server.perform(task, log: log, answeredAt: settings.failover[server.name]?.answeredAt, sabotage)
        guard outcome.failure == nil else { return outcome }
        if task.needsLock, task != .killEarlierTask, trustedIn[server.name] ?? 0 > term {
            fail("a former leader changes \(server.name), on whose answer the next one has relied: \(task.name)")
        }
        if task == .makeWritable, settings.failover.openPrimary?.name == server.name { openedEpoch = settings.failover.primary?.epoch ?? 0 }
        if case .rollBack(let surplus) = task { undone(surplus, at: server) }
        return outcome
    }

    func undone(_ surplus: GTIDSet, at server: SimulatedServer) {
        totals.undone += 1
        if let row = server.reportedAlone.subtracting(server.rows).subtracting(rows).first {
            fail("\(server.name) has reported row \(row) to its client, and it is undone without a person")
        }
        guard !isHealed, settings.failover[server.name]?.standing == .undoing, chance(10) else { return }
        // Without rows to undo, the server stays read-only.
        guard !server.changes(in: surplus).isEmpty else { return }
        note("somebody writes at \(server.name) during the undoing")
        server.commitDuringUndoing(row: nextRow)
        nextRow += 1
        if sabotage == .countsLaterWrites {
            _ = settings.setStanding(.undone, of: server.name, surplus: server.executed.subtracting(executed))
        }
    }
}

/// What the nodes have seen of the primary.
struct SimulatedWitnesses: PrimaryWitnesses {
    var isSilent: Bool
    var isRefusing: Bool
    var isHostSilent = false
    var quietSeconds: Double
    var lossRisk: String?
    var answeredAt: UInt64?
    var sources: ReplicaSources

    func isUnreachable(_ server: String) -> Bool { isSilent }
    func isRefusing(_ server: String) -> Bool { isRefusing }
    func isHostSilent(_ server: String) -> Bool { isHostSilent }
    func quietSeconds(of server: String) -> Double { quietSeconds }
    func lossRisk(about primary: String, log: GTIDSet) -> String? { lossRisk }
    func timeOfLastResponse(of primary: String) -> UInt64? { answeredAt }
}

extension FailoverDecision.Change {
    fileprivate var isOpening: Bool { if case .promote = self { true } else { false } }
}

extension ServerTask {
    var needsLock: Bool {
        switch self {
        case .examine, .findCrash, .findHarmless, .saveAbandoned, .cover: false
        default: true
        }
    }
}
