import Common
import LogFormat
import MySQLClient
import NIOCore
import TestSupport

@testable import NodeFailover

/// One run of MySQL servers whose primary dies, is cut off and is changed on request, with the product's ``FailoverDecision``.
///
/// The log is a list here, because ``Simulation`` checks the real one. Its leader can die at any time, and what it has asked of a server may
/// happen long after that.
final class FailoverSimulation {
    private typealias Transaction = SimulatedServer.Transaction

    let sabotage: FailoverSabotage?
    private(set) var text: [String] = []
    private var random: SeededGenerator
    private var queue = EventQueue<FailoverSimulation>()
    /// Microseconds since the beginning.
    private var now: UInt64 = 0
    private let servers: [SimulatedServer]
    private(set) var violation: String?

    // The log.
    private var settings = ClusterSettings(segmentSize: 1 << 20)
    private var log: [Transaction] = []
    private var executed = GTIDSet()
    /// The rows of the log.
    private var rows: Set<Int> = []

    // The leader.
    private var term = 1
    private var hasLeader = true
    private var memory = FailoverMemory()
    private var ownStep: PrimaryStep?
    /// It waits for the commit of a step.
    private var isBusy = false
    private var isPulling = false
    /// What the status says that it waits for.
    private var waitsFor = ""
    /// The last term whose leader has relied on an answer of each server.
    private var trustedIn: [String: Int] = [:]
    private var nextSession = 1
    /// The connection on which a batch is being stored.
    private var inFlight: (version: UInt64, term: Int)?

    /// The last dump that has begun, and when it last brought a transaction.
    private var dump: (version: UInt64, term: Int, run: Int, isCut: Bool)?
    private var lastArrival: UInt64 = 0

    /// What the nodes know about the servers.
    private var ports: [String: ClosedPort] = [:]
    private var refusedSince: [String: UInt64] = [:]
    private var answers: [String: ServerMonitor.Answer] = [:]
    private var progress: [String: ServerProgress] = [:]
    private var lastSign: [String: UInt64] = [:]
    /// The servers that have reported a shutdown to a node, and have not answered since.
    private var seenShutdowns: Set<String> = []
    /// The servers whose shutdown has ended the present dump after all of their transactions.
    private var drained: Set<String> = []
    /// The former primaries whose commits at a shutdown may be lost: no node had seen one when they were closed, or a person has forced that.
    private var givenUp: Set<String> = []

    /// The microseconds in a second of ``wallClock``. An hour passes within seconds, so that the limit of automatic changes is rarely an obstacle.
    private var wallSecond: UInt64 = 1000
    /// When each primary was closed automatically, in the seconds of ``wallClock``.
    private var automaticChanges: [UInt64] = []
    /// The epoch of the last primary that Kingbus has opened for writes.
    private var openedEpoch: UInt64 = 0

    /// Whether people run `bypass` in this run.
    private let hasBypasses: Bool
    /// Whether the first server runs without syncs.
    private let hasUnsyncedServer: Bool
    private var runningBypasses = 0
    /// Whether a person has overruled a bypass with `--force` or by hand, so that its commits may be lost.
    private var isBypassOverruled = false
    /// The replicas that a person has promoted by hand, and then given a bypass. Kingbus holds them, and a copy overrules the bypass.
    private var bypassedReplicas: Set<String> = []

    private var nextRow = 1
    private var isHealed = false
    private var reportedAtEnd = 0
    private(set) var totals = Totals()

    struct Totals {
        var changes = 0
        var reported = 0
        var kills = 0
        var undone = 0
        var adoptions = 0
        var maintenances = 0
        var bypasses = 0
        var crashes = 0
    }

    private static let silence: UInt64 = 3_000_000
    private static let duration: UInt64 = 60_000_000
    private static let livenessTimeout: UInt64 = 120_000_000

    init(seed: UInt64, sabotage: FailoverSabotage? = nil) {
        self.sabotage = sabotage
        hasBypasses = sabotage?.needsBypass ?? seed.isMultiple(of: 3)
        hasUnsyncedServer = sabotage.map { $0 == .trustsUnsyncedServer } ?? (seed % 6 == 1)
        random = SeededGenerator(seed: seed)
        servers = (0..<Int.random(in: 2...3, using: &random)).map(SimulatedServer.init)
        settings.failover.isAutomatic = true
        for server in servers {
            settings.register(
                RegisteredServer(name: server.name, url: "mysql://k@\(server.name)", sealedPassword: [], serverUUID: "\(server.uuid)"),
                at: 0)
            server.isReplicating = server.number > 0
            (lastSign[server.name], server.savesStart) = (0, hasBypasses)
        }
        servers[1].hasFilter = chance(10)
        // A gap needs this and much more, so its mutant always has it.
        if servers.count == 3, chance(20) || sabotage == .ignoresGaps { servers[2].serverID = servers[0].serverID }
        // By chance, few runs have a switchover to a server with a backup.
        servers[1].hasBackupLock = sabotage == .ignoresBackups
        if chance(20) { wallSecond = 10_000 }
        // Otherwise a member runs release 0.4.0, perhaps until some time in the run.
        settings.featureLevel = .four
        if chance(70) || hasBypasses || hasUnsyncedServer {
            upgrade()
        } else if chance(50) {
            later(draw(0...Self.duration)) { $0.upgrade() }
        }
        if hasUnsyncedServer { relax(servers[0]) }
        if sabotage.map({ $0 == .holdsHarmless }) ?? seed.isMultiple(of: 4) { flush() }
    }

    // MARK: - Running

    /// - Returns: the first rule that was violated, or nil.
    func run() -> String? {
        for server in servers { later(0) { $0.ask(server) } }
        for server in servers { later(0) { $0.feed(server) } }
        later(0) { $0.pull() }
        later(0) { $0.decide() }
        later(100_000) { $0.write() }
        later(draw(1_000_000...6_000_000)) { $0.causeFault() }
        later(draw(1_000_000...40_000_000)) { $0.beginMaintenance() }
        for _ in 0..<3 where hasBypasses { later(draw(1_000_000...Self.duration)) { $0.bypass() } }
        at(Self.duration) { $0.heal() }
        while violation == nil, let (time, action) = queue.next() {
            now = time
            action(self)
            checkReports()
            if isHealed, reportedAtEnd > 0, unfinished() == nil { break }
            if now > Self.duration + Self.livenessTimeout {
                fail("liveness: \(unfinished() ?? "no commit is reported"); the leader waits for \(waitsFor)")
            }
        }
        return violation
    }

    private func at(_ time: UInt64, _ action: @escaping (FailoverSimulation) -> Void) { queue.add(at: time, action) }
    private func later(_ delay: UInt64, _ action: @escaping (FailoverSimulation) -> Void) { at(now + delay, action) }
    private func draw(_ range: ClosedRange<UInt64>) -> UInt64 { UInt64.random(in: range, using: &random) }
    private func chance(_ percent: Int) -> Bool { Int.random(in: 0..<100, using: &random) < percent }
    private func note(_ text: @autoclosure () -> String) { self.text.append("\(Double(now / 1000) / 1000) \(text())") }

    private func fail(_ reason: String) {
        guard violation == nil else { return }
        violation = reason
        note("VIOLATION: \(reason)")
    }

    private var clock: NIODeadline { .uptimeNanoseconds((now + 1) * 1000) }

    /// Seconds since 1970.
    private var wallClock: UInt64 { now / wallSecond }

    // MARK: - Rules

    private func checkReports() {
        if hasBypasses, !isBypassOverruled, let bypassing = servers.first(where: { $0.isBypassing && $0.isRunning && !$0.isReadOnly }),
            let other = servers.first(where: { $0 !== bypassing && $0.isRunning && !$0.isReadOnly && ($0.isBypassing || $0 === source) })
        {
            return fail("\(bypassing.name) reports commits in a bypass, and so does \(other.name)")
        }
        for server in servers {
            if givenUp.contains(server.name) { server.reportedAtShutdown = [] }
            if !server.lostRows.isEmpty, server.isRunning, !server.isReadOnly, server.waitsForACK {
                return fail("\(server.name) is opened, and has lost rows in a crash")
            }
            while server.checkedReports < server.reported.count {
                let row = server.reported[server.checkedReports]
                server.checkedReports += 1
                totals.reported += 1
                if isHealed { reportedAtEnd += 1 }
                guard rows.contains(row) else {
                    return fail("\(server.name) reports row \(row) to its client, and the log does not have it")
                }
            }
        }
    }

    /// What is missing after all faults have ended; nil if nothing is.
    private func unfinished() -> String? {
        guard let primary = settings.failover.openPrimary, settings.failover.primary?.step == .open else {
            return "no server is the primary: \(settings.failover.primary.map { "\($0.server) is \($0.step)" } ?? "")"
        }
        guard settings.failover.maintenance.isEmpty else { return "a maintenance has not ended" }
        guard runningBypasses == 0, servers.allSatisfy({ $0.mark == nil }) else { return "a bypass has not ended" }
        for server in servers {
            guard settings.failover[server.name]?.standing == .member else {
                return "\(server.name) is \(settings.failover[server.name].map { "\($0.standing)" } ?? "gone")"
            }
            guard server.executed == executed else { return "\(server.name) has \(server.executed), and the log \(executed)" }
            guard server.rows == rows else {
                let other = server.differences(from: log).map { "\($0.gtid) with row \($0.row.map(String.init) ?? "none")" }
                fail("\(server.name) has other rows than the log: \(other.joined(separator: ", "))")
                return nil
            }
            guard !server.isOutOfOrder else {
                fail("\(server.name) has applied rows after later ones")
                return nil
            }
            guard server.isReadOnly == (server.name != primary.name) else { return "\(server.name) has the wrong role" }
            if let row = server.reportedAtShutdown.subtracting(rows).first {
                fail("\(server.name) has reported row \(row) at its shutdown, and it is lost")
            }
            if !isBypassOverruled, let row = server.bypassedRows.subtracting(rows).first {
                fail("\(server.name) has reported row \(row) in a bypass, and it is lost")
            }
        }
        return nil
    }

    // MARK: - Clients

    /// Clients write to the primary. Some have not noticed that it has changed.
    private func write() {
        for server in servers where chance(server.name == settings.failover.openPrimary?.name ? 90 : 30) {
            server.commit(row: nextRow)
            nextRow += 1
        }
        // After the faults there must be times without transactions in flight.
        later(isHealed ? draw(1_000_000...3_000_000) : draw(20_000...300_000)) { $0.write() }
    }

    /// Cron runs FLUSH at all servers, first before they are registered.
    private func flush() {
        guard !isHealed else { return }
        note("cron runs FLUSH")
        for server in servers { server.flush() }
        later(draw(2_000_000...20_000_000)) { $0.flush() }
    }

    // MARK: - The log and the servers

    private func server(_ name: String) -> SimulatedServer? { servers.first { $0.name == name } }

    private var source: SimulatedServer? {
        guard settings.upstream.isStarted else { return nil }
        return servers.first { settings.upstream.urls == ["mysql://k@\($0.name)"] }
    }

    /// The leader reads from the primary, stores what it gets, and acknowledges it.
    private func pull() {
        defer { later(draw(5000...30_000)) { $0.pull() } }
        isPulling = false
        let (version, term) = (settings.upstream.version, term)
        if dump?.version != version || dump?.term != term || !hasLeader { (dump, drained) = (nil, []) }
        guard hasLeader, let source else { return }
        if source.resets || dump?.run != source.runCount { dump?.isCut = true }
        guard source.answers || source.isRunning && source.isReachable && dump?.isCut == false, !source.isReplicating else { return }
        (isPulling, dump) = (true, (version, term, source.runCount, false))
        // One batch at a time on a connection.
        guard inFlight?.version != version || inFlight?.term != term else { return }
        let batch = source.unsent(after: executed, limit: 3)
        guard let last = batch.last else { return }
        (inFlight, lastArrival) = ((version, term), now)
        later(draw(500...(chance(5) ? 5_000_000 : 50_000))) { simulation in
            if simulation.inFlight?.version == version, simulation.inFlight?.term == term { simulation.inFlight = nil }
            guard simulation.term == term, simulation.hasLeader else { return }
            guard simulation.settings.upstream.version == version || simulation.sabotage == .storesAfterClosing else { return }
            for transaction in batch where !simulation.executed.contains(transaction.gtid) {
                simulation.log.append(transaction)
                simulation.executed.insert(transaction.gtid)
                if let row = transaction.row { simulation.rows.insert(row) }
            }
            simulation.later(simulation.draw(500...20_000)) { _ in if source.isReachable { source.acknowledge(last.gtid) } }
        }
    }

    /// A server replicates from the log. Unless it is a member, it is refused while it has transactions of its own.
    private func feed(_ server: SimulatedServer) {
        later(draw(10_000...100_000)) { $0.feed(server) }
        guard server.answers, server.isReplicating else { return }
        guard settings.failover[server.name]?.standing == .member || server.executed.isSubset(of: executed) else {
            server.isReplicating = false
            return
        }
        guard server.executed != executed else { return }
        server.replicate(from: log, limit: 20)
    }

    private func ask(_ server: SimulatedServer) {
        later(draw(50_000...500_000)) { $0.ask(server) }
        refusedSince[server.name] = server.refuses ? refusedSince[server.name] ?? now : nil
        if server.refuses { ports[server.name, default: .init()].refused(at: clock) } else { ports[server.name]?.end() }
        // The mutants of the dump's rules matter only if the nodes miss that error.
        if server.isRunning, server.isReachable, server.isShuttingDown, sabotage != .ignoresDraining, sabotage != .ignoresDump {
            seenShutdowns.insert(server.name)
        }
        guard server.answers else { return }
        seenShutdowns.remove(server.name)
        drained.remove(server.name)
        let (facts, askedAt, hasTask) = (server.facts, clock, server.lockHolder != nil && sabotage != .ignoresEarlierTasks)
        later(draw(100...30_000)) { simulation in
            simulation.answers[server.name] = ServerMonitor.Answer(facts: facts, askedAt: askedAt, hasTask: hasTask)
            simulation.progress[server.name, default: ServerProgress()].take(
                facts, log: LogMoment(required: simulation.executed), at: simulation.clock)
            simulation.lastSign[server.name] = simulation.now
        }
    }

    private func isSilent(_ name: String) -> Bool { now > (lastSign[name] ?? 0) + Self.silence }

    private func isRefusing(_ name: String) -> Bool {
        guard var port = ports[name], let time = settings.failover.policy.crashMilliseconds else { return false }
        port.crashTime = sabotage == .ignoresRefusalTime ? .zero : .milliseconds(Int64(time))
        return port.isLasting
    }

    // MARK: - The leader

    private func makeView() -> FailoverDecision.View {
        let recent = answers.filter { !isSilent($0.key) && !isRefusing($0.key) }
        var view = FailoverDecision.View(settings: settings.failover, log: executed, required: executed)
        view.facts = recent.mapValues(\.facts)
        view.isPrimarySilent = settings.failover.primary.map { isSilent($0.server) } ?? false
        view.isPrimaryRefusing = settings.failover.primary.map { isRefusing($0.server) } ?? false
        view.isDumpCut = dump?.isCut == true || sabotage == .ignoresDump
        if sabotage != .ignoresDraining, let source, ports[source.name]?.isClosed == true {
            view.drainSeconds = seconds(since: lastArrival)
        }
        if sabotage != .ignoresLossRisk { view.lossRisk = lossRisk }
        if sabotage != .forgetsLastAnswer { view.answeredAt = answeredAt }
        view.primaryQuietSeconds = sabotage == .ignoresDetectTime ? .infinity : quietSeconds
        if sabotage != .ignoresGaps { view.progress = progress }
        if sabotage != .ignoresServerIDs { view.serverIDs = answers.mapValues(\.facts.serverID) }
        view.isPulling = isPulling
        view.isOwnStep = ownStep != nil && ownStep == settings.failover.primary
        view.address = HostPort(host: "n1", port: 3307)
        view.now = wallClock
        view.featureLevel = settings.featureLevel
        if sabotage != .ignoresMarks { view.take(marks: answers.values.compactMap(\.facts.bypass)) }
        sabotage?.falsify(&view)
        memory.complete(&view, with: recent, at: clock)
        if sabotage == .opensTooEarly { view.required = GTIDSet() }
        for (name, var facts) in view.facts where sabotage == .ignoresFilters || sabotage == .ignoresWritableReplicas {
            if sabotage == .ignoresFilters { facts.channels[0].filters = [:] }
            if sabotage == .ignoresWritableReplicas, isReplica(name) { facts.isReadOnly = true }
            if !facts.findings.isEmpty { facts.checkRequirements() }
            view.facts[name] = facts
        }
        for name in view.facts.keys where sabotage == .ignoresBackups { view.facts[name]?.hasBackupLock = false }
        return view
    }

    private func seconds(since time: UInt64) -> Double { Double(now - time) / 1e6 }

    private var quietSeconds: Double { seconds(since: settings.failover.primary.flatMap { lastSign[$0.server] } ?? 0) }

    private var answeredAt: UInt64? { settings.failover.openPrimary.flatMap { lastSign[$0.name] }.map { $0 / 1_000_000 } }

    private var lossRisk: String? {
        guard let name = settings.failover.openPrimary?.name, let facts = answers[name]?.facts else { return nil }
        if seenShutdowns.contains(name), !drained.contains(name), sabotage != .ignoresShutdown { return FailoverReport.Shutdown.risk }
        return facts.weaknesses.first ?? (facts.executed.isSubset(of: executed) ? nil : "it has transactions that the log lacks")
    }

    private func isReplica(_ name: String) -> Bool {
        settings.failover.primary?.server != name && [.member, .held].contains(settings.failover[name]?.standing)
    }

    /// Checks a step against what the servers have answered.
    private func check(_ change: FailoverDecision.Change, _ view: FailoverDecision.View) {
        if case .close(.silence, _, _, _, _) = change, let lossRisk { fail("the primary is replaced automatically, although \(lossRisk)") }
        if case .close = change, let name = settings.failover.primary?.server, !seenShutdowns.contains(name) { givenUp.insert(name) }
        if case .choose(let name) = change, let server = server(name),
            log.contains(where: { $0.row != nil && $0.serverID == server.serverID && !server.executed.contains($0.gtid) })
        {
            fail("\(name) is chosen, and skips transactions that it needs")
        }
        if case .close(.request, _, _, _, _) = change, view.bypasses.isEmpty, let primary = settings.failover.primary,
            view.facts[primary.server] != nil
        {
            let next = view.facts.keys.filter { $0 != primary.server && (primary.target.isEmpty || $0 == primary.target) }
            if next.allSatisfy({ answers[$0]?.facts.hasBackupLock == true }) { fail("a sound primary is closed while a backup runs") }
        }
        // A planned change may go back to what was there before.
        guard case .open(let next) = change, next != settings.failover.primary?.former || view.plannedAge == nil else { return }
        for name in view.facts.keys where isReplica(name) && answers[name]?.facts.isReadOnly == false {
            fail("a server is opened while \(name) accepts writes")
        }
    }

    private func decide() {
        defer { later(draw(20_000...250_000)) { $0.decide() } }
        guard hasLeader, !isBusy else { return }
        let view = makeView()
        let epoch = settings.failover.primary?.epoch ?? 0
        for name in view.facts.keys where view.running[name] == nil { trustedIn[name] = term }
        let action = FailoverDecision(view).next
        waitsFor = if case .wait(let reason) = action { reason } else { "" }
        let refusedAt = source.flatMap { refusedSince[$0.name] }
        let isDraining = isPulling && source?.isShuttingDown == true && refusedAt != nil
        let rules = ControlRules(
            settings: settings.failover, now: wallClock, quietSeconds: quietSeconds, refusedSeconds: seconds(since: refusedAt ?? now),
            drainSeconds: isDraining ? seconds(since: lastArrival) : nil, automaticChanges: automaticChanges,
            isOpened: openedEpoch == epoch, view: view)
        if let violation = rules.violation(in: action) { fail(violation) }
        switch action {
        case .wait: return
        case .change(let change):
            check(change, view)
            record(change, FailoverDecision(view).event(for: change), epoch)
        case .perform(let task, let name): perform(task, at: name, seeing: view.facts[name])
        }
    }

    /// Commits an entry, as `Consensus.changeSettings(_:completion:)` does.
    ///
    /// - Parameter change: returns false if it does not fit.
    @discardableResult
    private func commit(by author: String = "", _ change: (inout ClusterSettings) -> Bool) -> Bool {
        var next = settings
        guard change(&next) else { return false }
        if sabotage == .writesHistoryTooEarly { next.featureLevel = .five }
        if sabotage != .skipsHistory || chance(90) { next.recordChanges(since: settings, at: now / 1000, by: author) }
        next.featureLevel = settings.featureLevel
        if let violation = ControlRules.violation(inEntry: next, after: settings) { fail(violation) }
        for server in servers where settings.failover[server.name]?.standing == .member {
            guard next.failover[server.name]?.standing == .held, !server.hasFilter, !server.hasSkipped else { continue }
            if server.differences(from: log).allSatisfy({ $0.row == nil }) { fail("\(server.name) is held, and has no rows of its own") }
        }
        settings = next
        return true
    }

    private func record(_ change: FailoverDecision.Change, _ event: HistoryEvent?, _ epoch: UInt64) {
        isBusy = true
        let term = term
        later(draw(1000...(chance(5) ? 5_000_000 : 300_000))) { simulation in
            guard simulation.term == term, simulation.hasLeader else { return }
            simulation.isBusy = false
            let isCommitted = simulation.commit { settings in
                if let event { settings.note(event) }
                return change.apply(to: &settings, epoch: epoch, at: simulation.wallClock)
            }
            guard isCommitted else { return }
            if case .close(let cause, _, _, _, _) = change, cause.isAutomatic { simulation.automaticChanges.append(simulation.wallClock) }
            simulation.ownStep = simulation.settings.failover.primary
            if case .close(_, _, _, _, true) = change { simulation.totals.crashes += 1 }
            if case .open(let name) = change {
                simulation.totals.changes += 1
                simulation.givenUp.remove(name)
            }
            simulation.note("\(change)")
            // People are most likely to ask for it while a failover keeps them waiting.
            if simulation.hasBypasses, simulation.settings.failover.primary?.step != .open || change.isOpening, simulation.chance(25) {
                simulation.later(simulation.draw(0...300_000)) { $0.bypass() }
            }
        }
    }

    private func perform(_ task: ServerTask, at name: String, seeing facts: ObservedServer?) {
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
        memory.began(task, for: task.owner(at: name))
        // The leader may stop before the login, or after it. The next one repeats most tasks, but gives up a planned change.
        let stopsAt = isHealed || !chance(task == .makeReadOnly ? 30 : 4) ? nil : draw(0...1)
        if stopsAt == 0 { changeLeader() }
        func end(_ outcome: ServerTask.Outcome) {
            if server.lockHolder == session { server.lockHolder = nil }
            note("\(name): \(task.name)\(outcome.failure.map { " failed: \($0.reason)" } ?? "")")
            if self.term == term, hasLeader { memory.ended(for: task.owner(at: name), with: outcome, at: clock) }
        }
        // The login, and then the statements.
        step(of: term) { [self] in
            guard server.answers else { return end(.init(failure: ServerTaskError(reason: "it does not answer"))) }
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
    private func step(of term: Int, _ action: @escaping () -> Void) {
        later(draw(500...(chance(5) ? 3_000_000 : 25_000))) { simulation in
            let isPaused = (simulation.term != term || !simulation.hasLeader) && simulation.chance(70)
            simulation.later(isPaused ? simulation.draw(0...20_000_000) : 0) { _ in action() }
        }
    }

    private func execute(_ task: ServerTask, at server: SimulatedServer, of term: Int) -> ServerTask.Outcome {
        let outcome = server.perform(task, answeredAt: settings.failover[server.name]?.answeredAt, sabotage)
        guard outcome.failure == nil else { return outcome }
        if task.needsLock, task != .endEarlierTask, trustedIn[server.name] ?? 0 > term {
            fail("a former leader changes \(server.name), on whose answer the next one has relied: \(task.name)")
        }
        if task == .open, settings.failover.openPrimary?.name == server.name { openedEpoch = settings.failover.primary?.epoch ?? 0 }
        if case .undo(let surplus) = task { undone(surplus, at: server) }
        return outcome
    }

    private func undone(_ surplus: GTIDSet, at server: SimulatedServer) {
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

    // MARK: - Faults

    private func causeFault() {
        guard !isHealed else { return }
        later(draw(1_000_000...8_000_000)) { $0.causeFault() }
        let primary = settings.failover.openPrimary.flatMap { self.server($0.name) }
        let server = chance(70) ? primary ?? servers[0] : servers[Int.random(in: servers.indices, using: &random)]
        switch Int.random(in: 0..<15, using: &random) {
        case 0...3 where server.isRunning:
            note("\(server.name) is killed")
            totals.kills += 1
            server.kill()
            later(draw(200_000...15_000_000)) { $0.restart(server) }
        case 4...5 where server.isReachable:
            (server.isReachable, server.isRejected) = (false, chance(30))
            note("\(server.name) is cut off\(server.isRejected ? " by a firewall that rejects" : "")")
            server.hasDDL = chance(10)
            later(draw(200_000...15_000_000)) { _ in server.isReachable = true }
            if server === primary, settings.featureLevel >= .seven { later(12_000_000) { $0.crashAfterReporting(server) } }
        case 6...7: changeLeader()
        case 10...11 where server.isRunning && settings.failover.primary?.step == .open: tamper(with: server)
        case 12 where server === primary: promoteByHand(insteadOf: server)
        case 13 where server.isRunning:
            note("a backup begins at \(server.name)")
            server.hasBackupLock = true
            later(draw(1_000_000...40_000_000)) { _ in server.hasBackupLock = false }
        case 14 where server.answers:
            // At a reboot, the leader stops together with the server.
            if chance(50) { changeLeader() }
            shutDownSlowly(server)
        default: requestChange()
        }
    }

    /// A clean shutdown closes the port first, and reports the waiting commits at its end.
    private func shutDownSlowly(_ server: SimulatedServer) {
        note("\(server.name) begins to shut down")
        server.isShuttingDown = true
        later(draw(200_000...8_000_000)) { simulation in
            guard server.isRunning, server.isShuttingDown else { return }
            simulation.shutDown(server)
            simulation.later(simulation.draw(200_000...15_000_000)) { $0.restart(server) }
        }
    }

    private func shutDown(_ server: SimulatedServer) {
        note("\(server.name) has shut down")
        if isPulling, server === source, server.isReachable, server.unsent(after: executed, limit: 1).isEmpty {
            drained.insert(server.name)
        }
        server.shutDown()
    }

    /// A server has run without syncs for long enough that the log notes it.
    private func relax(_ server: SimulatedServer) {
        server.isUnsynced = true
        commit { $0.changeDurability(of: server.name, from: .synced, to: server.facts.durability ?? .synced) }
    }

    /// A person lets the commits of a former primary go on while it is still cut off, and it crashes.
    private func crashAfterReporting(_ server: SimulatedServer) {
        guard server.isRunning, !server.isReadOnly, settings.failover[server.name]?.standing == .left,
            now > (lastSign[server.name] ?? 0) + 11_000_000
        else { return }
        note("\(server.name) stops waiting, and crashes")
        server.crash(afterReporting: nextRow, at: now / 1_000_000)
        nextRow += 1
        later(1_000_000) { $0.restart(server) }
    }

    /// A person does something at a server after which commits end without an ACK.
    private func tamper(with server: SimulatedServer) {
        guard server.name == settings.failover.openPrimary?.name else {
            guard settings.failover[server.name]?.standing == .member else { return }
            note("\(server.name) is made writable")
            server.setWritable(true)
            return later(draw(200_000...10_000_000)) { if $0.isReplica(server.name), !server.isReadOnly { server.setWritable(false) } }
        }
        let shutsDown = chance(50)
        note("\(server.name) is cut off, and \(shutsDown ? "shut down" : "stops waiting")")
        // Kingbus may or may not see that commits have stopped waiting.
        later(draw(0...600_000)) { _ in server.isReachable = false }
        later(draw(0...(shutsDown ? 2_000_000 : 600_000))) { simulation in
            guard server.isRunning else { return }
            if shutsDown { simulation.shutDown(server) } else { server.switchWaitingOff() }
        }
        later(draw(3_000_000...15_000_000)) { simulation in
            server.isReachable = true
            simulation.restart(server)
        }
    }

    private func restart(_ server: SimulatedServer) {
        guard !server.isRunning else { return }
        let standing = settings.failover[server.name]?.standing
        if standing == .left, settings.failover[server.name]?.reason == "", server.isReachable, settings.failover.openPrimary != nil,
            chance(50)
        {
            let surplus = server.trim(to: executed)
            note("\(server.name) is trimmed by \(surplus)")
            if !surplus.isEmpty { _ = settings.setStanding(.left, of: server.name, surplus: surplus) }
            if !surplus.isEmpty, chance(sabotage == .keepsCutGTIDsFree ? 100 : 30) {
                later(draw(0...1_000_000)) { $0.writeAfterTrim(server) }
            }
        }
        note("\(server.name) starts")
        server.restart()
    }

    private func writeAfterTrim(_ server: SimulatedServer) {
        guard !isHealed, server.isRunning, server.isReadOnly, [.left, .undone].contains(settings.failover[server.name]?.standing) else {
            return
        }
        note("somebody writes at the trimmed \(server.name)")
        server.commitByHand(row: nextRow)
        nextRow += 1
    }

    private func changeLeader() {
        guard hasLeader else { return }
        note("the leader dies, or is paused")
        hasLeader = false
        later(draw(50_000...2_000_000)) { simulation in
            simulation.term += 1
            simulation.hasLeader = true
            simulation.isBusy = false
            simulation.memory = FailoverMemory()
            simulation.ownStep = nil
        }
    }

    private func requestChange() {
        guard hasLeader, let target = servers.randomElement(using: &random) else { return }
        let epoch = settings.failover.primary?.epoch ?? 0
        let (isForced, lossRisk) = (chance(30), lossRisk)
        // The node refuses a change if no other server can become the primary.
        guard !FailoverDecision(makeView()).candidates(besides: [settings.failover.primary?.server ?? ""]).isEmpty else { return }
        let ended = isForced ? makeView().bypasses.map { $0.at(.ended) } : []
        if !ended.isEmpty { isBypassOverruled = true }
        let isAccepted = commit(by: "ann") { settings in
            settings.note(bypasses: ended)
            return isForced
                ? FailoverDecision.Change.close(.request, target: target.name, lossRisk: lossRisk, answeredAt: answeredAt).apply(
                    to: &settings, epoch: epoch, at: wallClock)
                : settings.leavePrimary(to: target.name, at: wallClock)
        }
        guard isAccepted else { return }
        if isForced, let name = settings.failover.primary?.former { givenUp.insert(name) }
        ownStep = settings.failover.primary
        note("a person wants \(target.name)\(isForced ? " at once" : "")")
    }

    // MARK: - What an operator decides

    /// The last member is upgraded, and a person uses what that allows.
    private func upgrade() {
        settings.featureLevel = hasUnsyncedServer ? .eight : chance(80) || hasBypasses ? .seven : .five
        let crossesZones = settings.featureLevel < .six || chance(70)
        let (zones, detectSeconds) = (servers.map { _ in ["", "east", "east", "west"][Int(draw(0...3))] }, chance(30) ? draw(4...8) : 3)
        let times: [FailoverPolicy.RefusalTime] = [.usual, .usual, .unset, .never, .after(milliseconds: draw(50...2000))]
        let refusalTime = settings.featureLevel < .seven ? .unset : times[Int(draw(0...4))]
        let maxPerHour = wallSecond > 1000 ? 1 : draw(1...3)
        commit(by: "ann") { settings in
            (settings.failover.policy.detectSeconds, settings.failover.policy.maxPerHour) = (detectSeconds, maxPerHour)
            (settings.failover.policy.crossesZones, settings.failover.policy.refusalTime) = (crossesZones, refusalTime)
            for (var server, zone) in zip(settings.failover.servers, zones) {
                server.zone = zone
                settings.register(server, at: wallClock)
            }
            return true
        }
    }

    /// A person runs `bypass`. The command can be slow, or die after any step.
    private func bypass() {
        guard !isHealed else { return }
        let run = SimulatedBypass(at: servers, session: nextSession, until: chance(20) ? wallClock + 20_000_000 / wallSecond : 0, sabotage)
        nextSession += 1
        runningBypasses += 1
        advance(run)
    }

    private func advance(_ run: SimulatedBypass) {
        if chance(3) { run.end("dies") } else { run.advance() }
        guard let outcome = run.outcome else { return later(draw(500...(chance(10) ? 4_000_000 : 20_000))) { $0.advance(run) } }
        note("a bypass \(outcome)")
        runningBypasses -= 1
        guard outcome == "has begun" else { return }
        totals.bypasses += 1
        for server in servers where server.isBypassing && server.isTampered && isReplica(server.name) {
            bypassedReplicas.insert(server.name)
        }
        if chance(90) { later(draw(0...15_000_000)) { $0.endBypass() } }
    }

    private func endBypass() {
        guard hasLeader else { return later(1_000_000) { $0.endBypass() } }
        let ending = makeView().bypasses.map { $0.at(sabotage == .endsBypassAtOnce ? .ended : .ending) }
        note("a person wants the bypass to end")
        commit(by: "ann") { settings in
            settings.note(bypasses: ending)
            return true
        }
    }

    private func beginMaintenance() {
        guard !isHealed else { return }
        later(draw(5_000_000...40_000_000)) { $0.beginMaintenance() }
        guard hasLeader, settings.featureLevel >= .five else { return }
        if settings.featureLevel >= .six, chance(25) { return beginLeaving() }
        let name = chance(50) ? "" : servers[Int.random(in: servers.indices, using: &random)].name
        let maintenance = Maintenance(
            server: name, since: wallClock, until: wallClock + draw(1_000_000...20_000_000) / wallSecond, reason: "work",
            epoch: settings.failover.maintenance(of: name, at: wallClock)?.epoch ?? makeView().completeEpoch)
        note("\(maintenance.subject) is in maintenance until \(Double(maintenance.until * wallSecond) / 1e6)")
        totals.maintenances += 1
        commit(by: "ann") { settings in
            settings.failover.begin(maintenance)
            return true
        }
    }

    /// A person begins to give a replica back, is interrupted, and registers it again later.
    private func beginLeaving() {
        let name = servers[Int.random(in: servers.indices, using: &random)].name
        guard settings.failover[name]?.standing == .member, commit(by: "ann", { $0.setLeaving(true, of: name) }) else { return }
        note("\(name) is being given back")
        later(draw(1_000_000...20_000_000)) { $0.commit(by: "ann") { $0.setLeaving(false, of: name) } }
    }

    /// The primary is cut off, and a person makes a replica writable and asks Kingbus to adopt it.
    private func promoteByHand(insteadOf primary: SimulatedServer) {
        let replicas = servers.filter { $0 !== primary && $0.answers && settings.failover[$0.name]?.standing == .member }
        guard primary.isReachable, let server = replicas.randomElement(using: &random) else { return }
        note("\(primary.name) is cut off, and \(server.name) is to be promoted by hand")
        primary.isReachable = false
        later(draw(3_000_000...15_000_000)) { _ in primary.isReachable = true }
        // The person may not wait for the replica to have everything.
        if chance(30) { server.isReplicating = false }
        later(draw(0...500_000)) { simulation in
            guard server.isRunning, simulation.isReplica(server.name) else { return }
            server.isReplicating = false
            server.setWritable(true)
            if server.mark != nil || simulation.runningBypasses > 0 { simulation.isBypassOverruled = true }
            simulation.later(simulation.draw(600_000...3_000_000)) { $0.adopt(server) }
            simulation.later(simulation.draw(8_000_000...15_000_000)) {
                // If it was not adopted, or is not opened, the person gives up.
                if $0.settings.failover.openPrimary?.name != server.name, !server.isReadOnly, !server.waitsForACK {
                    server.setWritable(false)
                }
            }
        }
    }

    private func adopt(_ server: SimulatedServer) {
        var view = makeView()
        view.required = sabotage == .adoptsIncomplete ? GTIDSet() : executed
        guard hasLeader, let registered = settings.failover[server.name], let adoption = try? Adoption(of: registered, view),
            commit(by: "ann", { adoption.apply(to: &$0, required: view.required, at: wallClock) })
        else { return }
        note("a person has \(server.name) adopted")
        if let name = settings.failover.primary?.former, !seenShutdowns.contains(name) { givenUp.insert(name) }
        totals.adoptions += 1
        ownStep = settings.failover.primary
        if !executed.isSubset(of: server.executed) { fail("\(server.name) is adopted, and lacks \(executed.subtracting(server.executed))") }
    }

    private func heal() {
        isHealed = true
        note("the faults end")
        for server in servers {
            server.isReachable = true
            restart(server)
        }
        help()
    }

    /// A person copies the primary's data to servers that cannot be brought back automatically, and starts replication that somebody has stopped.
    private func help() {
        later(1_000_000) { $0.help() }
        for server in servers where !server.isRunning { restart(server) }
        // A person reads the alert about a duplicate server_id some time later.
        for server in servers where now > Self.duration + 30_000_000 { server.serverID = server.number }
        let primary = settings.failover.primary
        // Kingbus does not end the writes at a server that a person has made writable. That person reads the status.
        for server in servers where now > Self.duration + 20_000_000 && server.isTampered {
            guard waitsFor == "\(server.name) to become read-only" else { continue }
            note("\(server.name) is made read-only")
            server.setWritable(false)
        }
        // A slow write begins the steady minute again, so a person loses patience. That person also overrules the bypass of a held server.
        if hasBypasses, now > Self.duration + 90_000_000, case let running = makeView().bypasses, !running.isEmpty {
            let isStuck = waitsFor.hasPrefix("the server of the bypass")
            isBypassOverruled = isBypassOverruled || isStuck
            settings.note(bypasses: running.map { $0.at(isStuck ? .ended : .ending) })
        }
        // Only a person gives up an adoption.
        if let primary, primary.cause == .adoption, now > Self.duration + 20_000_000 {
            _ = settings.redirectPrimary(to: primary.former, of: primary.epoch)
        }
        for server in servers where settings.failover[server.name]?.standing == .member && primary?.server != server.name {
            if primary?.step == .open, server.executed.isSubset(of: executed) { server.isReplicating = true }
        }
        for server in servers where settings.failover[server.name]?.durability == .suspect {
            note("\(server.name) gets its rows back, and is accepted")
            server.restoreRows()
            commit(by: "ann") { $0.changeDurability(of: server.name, from: .suspect, to: server.facts.durability ?? .synced) }
        }
        for server in servers where settings.failover[server.name]?.standing == .held {
            note("\(server.name) gets a copy")
            if bypassedReplicas.remove(server.name) != nil { isBypassOverruled = true }
            server.clone(log)
            _ = settings.setStanding(.fenced, of: server.name, surplus: settings.failover[server.name]?.surplus ?? GTIDSet())
        }
    }
}

extension FailoverDecision.Change {
    fileprivate var isOpening: Bool { if case .open = self { true } else { false } }
}

extension ServerTask {
    fileprivate var needsLock: Bool {
        switch self {
        case .examine, .findCrash, .cover: false
        default: true
        }
    }
}
