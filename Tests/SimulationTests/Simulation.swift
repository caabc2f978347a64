import Common
import LogFormat
import LogStore
import Logging
import NIOCore
import NIOEmbedded
import Raft
import TestSupport

@testable import NodeConsensus

/// One run: a cluster with the product's consensus and logs, on simulated disks, networks and clocks, first with faults and then without.
///
/// Everything happens on one thread, in the order of ``EventQueue``. All random choices come from the seed, so the same seed repeats the
/// same run.
final class Simulation: @unchecked Sendable {  // One thread.
    let seed: UInt64
    let plan: Plan
    let sabotage: Sabotage?
    let trace: Trace
    var random: SeededGenerator
    let source: Source
    var nodes: [SimulatedNode] = []
    var oracle = Oracle()
    var violation: Violation?

    var queue = EventQueue<Simulation>()
    /// Microseconds since the beginning.
    var now: UInt64 = 0
    /// The faults have ended.
    var isHealed = false
    /// Transactions that clients still have to write after the end of all faults.
    var lastWrites = 6
    private var isOver = false

    /// Links on which no message arrives.
    var cuts: Set<Link> = []
    var lastArrival: [Link: UInt64] = [:]
    /// When the next append's entries may be read and sent.
    var appendTurn: [Link: UInt64] = [:]
    /// The first entry of every log.
    let firstEntry: LogEntry
    /// For each failure of the link in a move, the regions that have committed entries during it.
    var committersInCuts: [Set<String>] = []

    struct Link: Hashable {
        var from: Int
        var to: Int
    }

    /// The cluster must be complete again this long after the end of the faults, in microseconds.
    private static let livenessTimeout: UInt64 = 60_000_000
    private static let checkInterval: UInt64 = 200_000

    /// - Parameter adjust: changes the plan that comes from the seed.
    init(
        seed: UInt64, sabotage: Sabotage? = nil, trace: Trace = Trace(isOn: false), adjust: (inout Plan) -> Void = { _ in }
    ) throws {
        self.seed = seed
        self.sabotage = sabotage
        self.trace = trace
        random = SeededGenerator(seed: seed)
        var plan = Plan(&random)
        plan.isEncrypted = seed % 2 == 1
        plan.hasFlowControl = sabotage == nil && seed % 4 == 2
        if RegionSeeds.contains(seed) || sabotage == .promotesRemoteLearner { plan.spread(over: RegionPlan(&random)) }
        adjust(&plan)
        self.plan = plan
        source = Source(plan)
        for number in 0..<plan.nodes {
            let disk = SimulatedFileSystem(seed: random.next(), shortTransfers: plan.hasShortTransfers, isEncrypted: plan.isEncrypted)
            if let sabotage { Self.damage(disk, sabotage) }
            nodes.append(
                SimulatedNode(
                    number: number, incarnation: UInt64(number) + 1, disk: disk, clockRate: UInt64.random(in: 850...1150, using: &random),
                    level: plan.hasOlderBuilds ? .oldestWritten : .supported))
        }
        var settings = ClusterSettings(segmentSize: plan.segmentSize)
        settings.featureLevel = .oldestWritten
        var members = nodes.map { Self.member($0, .voter) }
        if let regions = plan.regions, !regions.isSetLater {
            settings.raiseFeatureLevel(to: .supported)
            Self.setRegions(regions, of: nodes, in: &settings)
            for index in regions.eastNodes..<plan.nodes { members[index].role = .learner }
        }
        let empty = LogState(
            clusterID: SourceID(high: 7, low: seed), serverID: 77, serverUUID: SourceID(high: 7, low: 8),
            membership: Membership(members: members), settings: settings)
        var factory = EntryFactory(state: empty)
        firstEntry = try factory.segment(empty, term: 1, commitIndex: 0)
        oracle.found(Mark(term: 1, chain: factory.state.chain))
        for node in nodes { oracle.records[node.id] = node.record }
    }

    static func member(_ node: SimulatedNode, _ role: Member.Role) -> Member {
        Member(
            name: node.name, incarnation: node.incarnation, role: role, peerAddress: "\(node.name):1", mysqlAddress: "\(node.name):2",
            adminAddress: "\(node.name):3")
    }

    // MARK: - Running

    /// - Returns: the first rule that was violated, or nil.
    func run() -> Violation? {
        TrapReport.begin(seed)
        trace.note(0, "--", "seed \(seed): \(plan)")
        for node in nodes { start(node) }
        later(plan.faultGap) { $0.causeFault() }
        later(300_000) { $0.operate() }
        later(0) { $0.write() }
        for node in nodes where node.level < .supported { at(draw(0...plan.duration)) { $0.upgrade(node) } }
        beginRegions()
        at(plan.duration) { $0.heal() }
        while violation == nil, !isOver, let (time, action) = queue.next() {
            now = time
            oracle.totals.steps += 1
            action(self)
        }
        for node in nodes {
            node.life?.end()
            node.life = nil
        }
        oracle.totals.runs = 1
        oracle.totals.seconds = Double(now) / 1_000_000
        oracle.totals.transactions = Int(source.lastGTID - plan.purgedAtStart)
        return violation
    }

    func fail(_ error: any Error) {
        guard violation == nil else { return }
        violation = error as? Violation ?? Violation("\(error)")
        trace.note(now, "--", "VIOLATION: \(violation!)")
    }

    // MARK: - Chance and time

    func chance(_ percent: Int) -> Bool { Int.random(in: 0..<100, using: &random) < percent }
    func draw(_ range: ClosedRange<UInt64>) -> UInt64 { UInt64.random(in: range, using: &random) }

    func at(_ time: UInt64, _ action: @escaping (Simulation) -> Void) { queue.add(at: time, action) }

    func later(_ delay: UInt64, _ action: @escaping (Simulation) -> Void) { at(now + delay, action) }

    /// Does something on a node later, unless this life of the node has ended by then. Waits while the node is stopped.
    func later(_ delay: UInt64, on life: Life, _ action: @escaping (Simulation, Life) -> Void) {
        later(delay) { simulation in
            simulation.perform(on: life, action)
        }
    }

    private func perform(on life: Life, _ action: @escaping (Simulation, Life) -> Void) {
        guard life.node.life === life else { return }
        guard life.node.pausedUntil <= now else { return at(life.node.pausedUntil) { $0.perform(on: life, action) } }
        action(self, life)
        settle(life)
    }

    /// Runs a node's event loop, checks the node, and starts to write.
    func settle(_ life: Life) {
        guard life.node.life === life else { return }
        life.loop.run()
        sabotage(life)
        // A node that was stopped by its dead disk only waits for its end.
        guard !life.consensus.isStopped else { return }
        do {
            try observeRegions(at: life)
            try oracle.observe(life)
        } catch { return fail(error) }
        startWriting(life)
    }

    func note(_ node: SimulatedNode, _ text: @autoclosure () -> String) { trace.note(now, node.name, text()) }

    // MARK: - The end

    /// Ends all faults, and starts the nodes that do not run.
    private func heal() {
        guard oracle.totals.faults >= plan.leastFaults else { return later(1_000_000) { $0.heal() } }
        isHealed = true
        trace.note(now, "--", "the faults end")
        cuts = []
        for node in nodes {
            node.disk.mend()
            node.diskSlowness = 1
            node.diskStalledUntil = 0
            node.pausedUntil = min(node.pausedUntil, now)
            upgrade(node)
            start(node)
        }
        later(2_000_000) { $0.finish() }
    }

    /// Checks liveness: without faults, all nodes agree after a while, and no client waits forever.
    private func finish() {
        wait(until: { $0.unfinished() }) { $0.commitWithoutLink { $0.resetSource { $0.isOver = true } } }
    }

    /// - Parameter missing: returns nil if nothing is missing any more.
    func wait(until missing: @escaping (Simulation) -> String?, since start: UInt64? = nil, then next: @escaping (Simulation) -> Void) {
        guard let what = missing(self) else { return next(self) }
        let start = start ?? now
        guard now < start + Self.livenessTimeout else {
            return fail(Violation("liveness: \(what), \(Self.livenessTimeout / 1_000_000) s after the end of all faults"))
        }
        later(Self.checkInterval) { $0.wait(until: missing, since: start, then: next) }
    }

    /// What the clients still have to do; nil if nothing.
    var waitingClients: String? {
        guard lastWrites > 0 || source.clients.waitingCount > 0 else { return nil }
        return "\(source.clients.waitingCount) clients wait for their commits, and \(max(0, lastWrites)) transactions are not written yet"
    }

    /// What is missing at the end of the run; nil if nothing is.
    func unfinished() -> String? {
        let lives = nodes.compactMap(\.life)
        guard lives.count == nodes.count else { return "a node does not run" }
        let leaders = lives.filter(\.isLeader)
        guard leaders.count == 1, let leader = leaders.first else { return "\(leaders.count) nodes lead" }
        let state = leader.consensus.committed.snapshot.state
        guard state.settings.featureLevel == .supported else { return "the feature level is still \(state.settings.featureLevel)" }
        let all = Source.set(through: source.lastGTID)
        guard state.executed == all else { return "\(leader.node.name) leads and has executed \(state.executed) of \(source.lastGTID)" }
        if let waitingClients { return waitingClients }
        guard !isMoving(leader.consensus.latestState.settings), !isMoving(state.settings) else { return "the primary still changes" }
        for life in lives {
            let own = life.consensus.committed.snapshot
            guard own.state.index == state.index, own.state.chain == state.chain, own.state == state, own.visibleIndex == state.index else {
                return "\(life.node.name) is at entry \(own.state.index) and shows \(own.visibleIndex), the leader at \(state.index)"
            }
            read(life)
            guard life.follower.byteCount == source.bytes.count else {
                return "a reader of \(life.node.name) has \(life.follower.byteCount) bytes of \(source.bytes.count)"
            }
        }
        oracle.count(log: leader.log)
        let members = state.membership.members
        guard members.count == nodes.count, Set(members) == finalMembers(with: state.settings) else {
            return "the members are \(members.map { "\($0.name) (\($0.role))" })"
        }
        return nil
    }
}
