import ClusterAPI
import Common
import LogFormat
import MySQLClient
import NIOCore
import TestSupport

@testable import NodeFailover
@testable import NodeStatus
@testable import Proxy

/// One run of MySQL servers whose primary dies, is cut off and is changed on request, with the product's ``FailoverDecision``.
///
/// The log is a list here, because ``Simulation`` checks the real one. Its leader can die at any time, and what it has asked of a server may
/// happen long after that.
///
/// The seeds from 50,000 to 99,999 restore replicas from older copies, and remove semi-sync plugins. Those from 100,000 to 199,999 have two
/// regions, as do some higher ones. A run that begins with seed 1 adds a tenth as many seeds with regions.
final class FailoverSimulation {
    typealias Transaction = SimulatedServer.Transaction

    let sabotage: FailoverSabotage?
    var text: [String] = []
    var random: SeededGenerator
    var queue = EventQueue<FailoverSimulation>()
    /// Microseconds since the beginning.
    var now: UInt64 = 0
    let servers: [SimulatedServer]
    var violation: String?

    // The log.
    var settings = ClusterSettings(segmentSize: 1 << 20)
    var log: [Transaction] = []
    var executed = GTIDSet()
    var purged = GTIDSet()
    /// Transactions of the log that no server has or gets. An operator has accepted that before the servers were registered.
    let acceptedLoss: GTIDSet
    /// The rows of the log.
    var rows: Set<Int> = []

    // The leader.
    var term = 1
    var hasLeader = true
    var memory = FailoverMemory()
    let proxyDrain = ProxyDrain()
    var hook: FailoverHook?
    var hooks = HookSchedule(for: nil)
    var runningHooks: [HookCall] = []
    var requests = RequestedChanges()
    var ownStep: PrimaryStep?
    /// It waits for the commit of a step.
    var isBusy = false
    var isPulling = false
    /// What the status says that it waits for.
    var waitsFor = ""
    /// The last term whose leader has relied on an answer of each server.
    var trustedIn: [String: Int] = [:]
    var nextSession = 1
    /// The connection on which a batch is being stored.
    var inFlight: (version: UInt64, term: Int)?

    /// The last dump that has begun, and when it last brought a transaction.
    var dump: (version: UInt64, term: Int, run: Int, isCut: Bool)?
    var lastArrival: UInt64 = 0

    /// What the nodes know about the servers.
    var ports: [String: ClosedPort] = [:]
    var hosts: [String: SimulatedHost] = [:]
    var refusedSince: [String: UInt64] = [:]
    var answers: [String: ServerMonitor.Response] = [:]
    var lostNodes: Set<HostPort> = []
    var lastSign: [String: UInt64] = [:]
    /// The servers that have reported a shutdown to a node, and have not answered since.
    var seenShutdowns: Set<String> = []
    /// The servers whose shutdown has ended the present dump after all of their transactions.
    var drained: Set<String> = []
    /// The former primaries whose commits at a shutdown may be lost: no node had seen one when they were closed, or a person has forced that.
    var givenUp: Set<String> = []

    /// The microseconds in a second of ``wallClock``. An hour passes within seconds, so that the limit of automatic changes is rarely an obstacle.
    var wallSecond: UInt64 = 1000
    /// When each primary was closed automatically, in the seconds of ``wallClock``.
    var automaticChanges: [UInt64] = []
    /// The epoch of the last primary that Kingbus has opened for writes.
    var openedEpoch: UInt64 = 0

    /// Whether people run `bypass` in this run.
    let hasBypasses: Bool
    /// Whether the first server runs without syncs.
    let hasUnsyncedServer: Bool
    /// Whether the run has the rarer faults of ``causeMishap()``.
    let hasMishaps: Bool
    var runningBypasses = 0
    /// Whether a person has overruled a bypass with `--force` or by hand, so that its commits may be lost.
    var isBypassOverruled = false
    /// The replicas that a person has promoted by hand, and then given a bypass. Kingbus holds them, and a copy overrules the bypass.
    var bypassedReplicas: Set<String> = []

    /// Whether servers can be lost for good in this run.
    let losesServers: Bool
    /// Whether a replica can get transactions of a primary that the log never gets.
    let hasLeaks: Bool
    /// Whether the comparison of rows has results, and filters are removed.
    let comparesRows: Bool

    /// Whether the application has an account that db3 locks out.
    let hasOldAccount: Bool
    /// Whether the run has the faults of ``causeRestoreOrUpgrade()``.
    let hasRestores: Bool

    /// Whether the nodes probe the primary's host, and the run has the faults of ``causeSilence()``.
    let probesHosts: Bool

    /// Whether the servers and nodes are in two regions.
    let hasRegions: Bool
    var membership = Membership(members: [Member(named: "n1", .voter)])
    var isLinkCut = false

    var proxy = ClusterKnowledge(endpoints: ["n1"], rules: .init(maxLagSeconds: 5, zone: nil), saved: nil)
    /// When the proxy last led to the right server, or there was none.
    var routedAt: UInt64 = 0
    var entryCount: UInt64 = 0

    var nextRow = 1
    /// When the last commit was reported.
    var reportedAt: UInt64 = 0
    var isHealed = false
    var reportedAtEnd = 0
    var totals = Totals()

    struct Totals {
        var changes = 0
        var reported = 0
        var kills = 0
        var undone = 0
        var adoptions = 0
        var maintenances = 0
        var bypasses = 0
        var crashes = 0
        /// Primaries that were replaced for a silent host.
        var silentHosts = 0
        /// Requested moves of the votes, those that the leader gave up, and faults just during one.
        var moves = 0
        var movesGivenUp = 0
        var faultsInMoves = 0
        /// Promotions of a server in the other region.
        var regionChanges = 0
        /// The names of the rules that have decided something.
        var rules: Set<String> = []
    }

    /// The addresses at which replicas connect to the first leader and to a follower.
    static let nodes = ["n1", "n2"].map { HostPort(host: $0, port: 3307) }
    static let silence: UInt64 = 3_000_000
    static let duration: UInt64 = 60_000_000
    static let livenessTimeout: UInt64 = 120_000_000

    init(seed: UInt64, sabotage: FailoverSabotage? = nil) {
        self.sabotage = sabotage
        let isUsual = !Self.restoreSeeds.contains(seed)
        hasRestores = !isUsual
        hasBypasses = sabotage?.needsBypass ?? (isUsual && seed.isMultiple(of: 3))
        hasUnsyncedServer = sabotage.map { $0 == .trustsUnsyncedServer } ?? (isUsual && seed % 6 == 1)
        hasMishaps = sabotage == nil && isUsual && seed % 4 >= 2
        losesServers = sabotage.map { $0 == .skipsReset } ?? (isUsual && seed % 5 < 2)
        hasLeaks = sabotage.map { $0 == .trustsCoveredGTIDs } ?? (isUsual && seed % 6 == 5)
        comparesRows = sabotage.map { $0 == .forgetsFilter || $0 == .ignoresDifferences || $0 == .excludesDiffering } ?? (seed % 9 == 5)
        hasOldAccount = sabotage.map { $0 == .forgetsLogins } ?? (isUsual && seed % 100 == 99 && seed > 300)
        hasRegions = sabotage.map { $0 == .ignoresRegions || $0 == .forgetsMove } ?? RegionSeeds.contains(seed)
        probesHosts = sabotage.map { $0 == .trustsOneProbe || $0 == .ignoresStall } ?? Self.silenceSeeds.contains(seed)
        acceptedLoss = try! GTIDSet(parsing: sabotage == nil && seed % 7 < 2 ? "ffffffff-ffff-ffff-ffff-ffffffffffff:1-3" : "")
        random = SeededGenerator(seed: seed)
        servers = (0..<Int.random(in: 2...3, using: &random)).map(SimulatedServer.init)
        settings.failover.isAutomatic = true
        for server in servers {
            settings.register(
                RegisteredServer(name: server.name, url: "mysql://k@\(server.name)", sealedPassword: [], serverUUID: "\(server.uuid)"),
                at: 0)
            server.isReplicating = server.number > 0
            (lastSign[server.name], server.savesStart) = (0, hasBypasses || hasMishaps || hasRestores)
        }
        servers[1].hasFilter = chance(comparesRows ? 30 : 10)
        // A gap needs this and much more, so its mutant always has it.
        if servers.count == 3, isUsual, chance(20) || sabotage == .ignoresGaps { servers[2].serverID = servers[0].serverID }
        // By chance, few runs have a switchover to a server with a backup.
        servers[1].hasBackupLock = sabotage == .ignoresBackups
        if chance(20) { wallSecond = 10_000 }
        // Some clusters still have a member of release 0.8.0, perhaps until some time in the run.
        settings.featureLevel = .oldestWritten
        if chance(50) || hasLeaks || comparesRows || hasRegions || hasOldAccount || hasRestores || probesHosts {
            settings.raiseFeatureLevel(to: .supported)
        } else if chance(50) {
            later(draw(0...Self.duration)) { $0.settings.raiseFeatureLevel(to: .supported) }
        }
        if probesHosts { beginProbing() }
        if chance(80) { choosePolicy() } else { later(draw(0...Self.duration)) { $0.choosePolicy() } }
        if hasUnsyncedServer { relax(servers[0]) }
        if sabotage.map({ $0 == .holdsHarmless }) ?? (isUsual && seed.isMultiple(of: 4)) { flush() }
        if hasMishaps { beginMishaps() }
        if hasRegions { beginRegions() }
        if hasRestores { later(draw(1_000_000...6_000_000)) { $0.causeRestoreOrUpgrade() } }
        guard comparesRows else { return }
        later(0) { $0.compareRows() }
        later(draw(1_000_000...20_000_000)) { $0.removeFilter(at: $0.servers[1]) }
    }

    // MARK: - Running

    /// - Returns: the first rule that was violated, or nil.
    func run() -> String? {
        for server in servers { later(0) { $0.ask(server) } }
        for server in servers { later(0) { $0.feed(server) } }
        later(0) { $0.pull() }
        later(0) { $0.decide() }
        if sabotage == nil { later(0) { $0.followNodes() } }
        later(100_000) { $0.write() }
        later(draw(1_000_000...6_000_000)) { $0.causeFault() }
        later(draw(1_000_000...40_000_000)) { $0.beginMaintenance() }
        for _ in 0..<3 where hasBypasses { later(draw(1_000_000...Self.duration)) { $0.bypass() } }
        at(Self.duration) { $0.heal() }
        while violation == nil, let (time, action) = queue.next() {
            trackHosts(until: time)
            now = time
            action(self)
            checkReports()
            if isHealed, reportedAtEnd > 0, unfinished() == nil { break }
            if now > Self.duration + Self.livenessTimeout {
                for alert in overview.alerts { note("alert: \(alert.message) -> \(alert.hint)") }
                fail("liveness: \(unfinished() ?? "no commit is reported"); the leader waits for \(waitsFor)")
            }
        }
        return violation
    }

    func at(_ time: UInt64, _ action: @escaping (FailoverSimulation) -> Void) { queue.add(at: time, action) }
    func later(_ delay: UInt64, _ action: @escaping (FailoverSimulation) -> Void) { at(now + delay, action) }
    func draw(_ range: ClosedRange<UInt64>) -> UInt64 { UInt64.random(in: range, using: &random) }
    func chance(_ percent: Int) -> Bool { Int.random(in: 0..<100, using: &random) < percent }
    func note(_ text: @autoclosure () -> String) { self.text.append("\(Double(now / 1000) / 1000) \(text())") }

    func fail(_ reason: String) {
        guard violation == nil else { return }
        violation = reason
        note("VIOLATION: \(reason)")
    }

    var clock: NIODeadline { .uptimeNanoseconds((now + 1) * 1000) }

    /// Seconds since 1970.
    var wallClock: UInt64 { now / wallSecond }

    // MARK: - Rules

    func checkReports() {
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
                reportedAt = now
                if isHealed { reportedAtEnd += 1 }
                guard rows.contains(row) else {
                    return fail("\(server.name) reports row \(row) to its client, and the log does not have it")
                }
            }
        }
    }

    /// What is missing after all faults have ended; nil if nothing is.
    func unfinished() -> String? {
        guard let primary = settings.failover.openPrimary, settings.failover.primary?.step == .open else {
            return "no server is the primary: \(settings.failover.primary.map { "\($0.server) is \($0.step)" } ?? "")"
        }
        guard settings.failover.maintenance.isEmpty else { return "a maintenance has not ended" }
        let remaining = servers.filter { !$0.isLost }
        guard remaining.contains(where: { $0.name == primary.name }) else { return "the primary \(primary.name) is lost" }
        guard runningBypasses == 0, remaining.allSatisfy({ $0.mark == nil }) else { return "a bypass has not ended" }
        for server in remaining {
            guard settings.failover[server.name]?.standing == .member else {
                return "\(server.name) is \(settings.failover[server.name].map { "\($0.standing)" } ?? "gone")"
            }
            guard !settings.failover.rows["\(server.uuid)"].hadFilter else { return "\(server.name) has had a filter" }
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
        return unfinishedInRegions()
    }

    // MARK: - Clients

    /// Clients write to the primary. Some have not noticed that it has changed.
    func write() {
        for server in servers where chance(server.name == settings.failover.openPrimary?.name ? 90 : 30) {
            server.commit(row: nextRow)
            nextRow += 1
        }
        // After the faults there must be times without transactions in flight.
        later(isHealed ? draw(1_000_000...3_000_000) : draw(20_000...300_000)) { $0.write() }
    }

    /// Cron runs FLUSH at all servers, first before they are registered.
    func flush() {
        guard !isHealed else { return }
        note("cron runs FLUSH")
        for server in servers { server.flush() }
        later(draw(2_000_000...20_000_000)) { $0.flush() }
    }

    // MARK: - The log and the servers

    func server(_ name: String) -> SimulatedServer? { servers.first { $0.name == name } }

    var source: SimulatedServer? {
        guard settings.upstream.isStarted else { return nil }
        return servers.first { settings.upstream.urls == ["mysql://k@\($0.name)"] }
    }

    /// The leader reads from the primary, stores what it gets, and acknowledges it.
    func pull() {
        defer { later(draw(5000...30_000)) { $0.pull() } }
        isPulling = false
        let (version, term) = (settings.upstream.version, term)
        if dump?.version != version || dump?.term != term || !hasLeader { (dump, drained) = (nil, []) }
        guard hasLeader, let source else { return }
        if source.resets || dump?.run != source.runCount { dump?.isCut = true }
        guard source.answers || source.isRunning && source.isReachable && dump?.isCut == false, !source.isReplicating else { return }
        guard !isBarred(source) else { return }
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
    func feed(_ server: SimulatedServer) {
        later(draw(10_000...100_000)) { $0.feed(server) }
        guard server.answers, server.isReplicating, server.canApply, !lostNodes.contains(server.source) else { return }
        guard settings.failover[server.name]?.unchecked.intersection(server.executed).isEmpty == true else { return }
        let isChosen = settings.failover.primary?.step == .chosen && settings.failover.primary?.server == server.name
        let undone = settings.failover[server.name].flatMap { isChosen && $0.standing != .left ? $0.surplus : nil } ?? GTIDSet()
        guard settings.failover[server.name]?.standing == .member || server.executed.subtracting(undone).isSubset(of: executed) else {
            server.isReplicating = false
            return
        }
        guard server.executed != executed else { return }
        server.replicate(from: log, limit: 20, stopsAtOwnID: hasRestores)
    }

    func ask(_ server: SimulatedServer) {
        later(draw(50_000...500_000)) { $0.ask(server) }
        refusedSince[server.name] = server.refuses ? refusedSince[server.name] ?? now : nil
        if server.refuses { ports[server.name, default: .init()].recordRefusal(at: clock) } else { ports[server.name]?.reset() }
        // The mutants of the dump's rules matter only if the nodes miss that error.
        if server.isRunning, server.isReachable, server.isShuttingDown, sabotage != .ignoresDraining, sabotage != .ignoresDump {
            seenShutdowns.insert(server.name)
        }
        guard server.answers else { return }
        seenShutdowns.remove(server.name)
        drained.remove(server.name)
        let (facts, askedAt, hasTask) = (server.facts, clock, server.lockHolder != nil && sabotage != .ignoresEarlierTasks)
        later(draw(100...30_000)) { simulation in
            var progress = simulation.answers[server.name]?.progress ?? ServerProgress()
            let next = facts.channel?.isRefusedDump == true ? simulation.log.first { !facts.executed.contains($0.gtid) } : nil
            let log = LogMoment(required: simulation.executed, serverIDOfFirst: { [id = next.map { UInt32($0.serverID + 1) }] _ in id })
            progress.record(facts, log: log, at: simulation.clock)
            simulation.answers[server.name] = ServerMonitor.Response(facts: facts, queriedAt: askedAt, progress: progress, hasTask: hasTask)
            simulation.lastSign[server.name] = simulation.now
            simulation.hosts[server.name]?.recordContact(at: simulation.clock)
        }
    }

    func isSilent(_ name: String) -> Bool { now > (lastSign[name] ?? 0) + Self.silence || isHostSilent(name) }

    func isRefusing(_ name: String) -> Bool {
        guard var port = ports[name], let time = settings.failover.policy.crashMilliseconds else { return false }
        port.crashTime = sabotage == .ignoresRefusalTime ? .zero : .milliseconds(Int64(time))
        return port.isLasting
    }
}
