import Common
import LogFormat
import MySQLClient
import NIOCore
import TestSupport

@testable import NodeFailover
@testable import NodeServing

/// One run of several clusters that share MySQL servers, because an operator recovers from any past, with any clock.
///
/// It runs the product's ``FailoverDecision``, `GenerationWatch`, the proxy's `ClusterKnowledge`, the names of files, and the refusals of
/// readers. `recover` and the archive are models. These rules must hold:
/// - A cluster acknowledges nothing after it has met a higher generation, and changes nothing before its claim.
/// - No cluster claims its generation by itself beside a running one, or if that loses a commit. No proxy goes back.
/// - Each confirmed commit on a surviving disk is at the primary, or was listed. Only an operator has it rolled back.
/// - Replicating servers have equal rows. No GTID or position is served with two meanings.
/// - After the faults, exactly one cluster has authority, and each proxy leads to its primary. With regions, the votes are there, too.
final class RecoverySimulation {
    typealias Transaction = SimulatedServer.Transaction

    struct Totals {
        var recoveries = 0
        var automaticClaims = 0
        var forcedClaims = 0
        var holds = 0
        var refusedReaders = 0
        /// Runs that have ended because the operator has knowingly forced a log with abandoned rows.
        var accepted = 0
        /// Recoveries from a standby node, and those at which the voters had replaced a transaction at the end of its log.
        var lostRegions = 0
        var replacedTails = 0
        /// Switchovers from the heir to the server that the operator had named.
        var movesAfterLoss = 0
        var rules: Set<String> = []
    }

    static let second: UInt64 = 1_000_000
    static let duration: UInt64 = 70 * second
    static let livenessTimeout: UInt64 = 240 * second

    let sabotage: RecoverySabotage?
    var text: [String] = []
    var random: SeededGenerator
    var queue = EventQueue<RecoverySimulation>()
    /// Microseconds since the beginning.
    var now: UInt64 = 0
    var violation: String?
    var isHealed = false
    var totals = Totals()

    let servers: [SharedServer]
    /// A server whose applier lags until the faults end, so that its relay log has transactions at a recovery.
    let slowServer: SharedServer?
    var clusters: [SimulatedCluster] = []
    var proxies: [SimulatedProxy] = []
    var reader = SimulatedReader()
    /// The links that have failed, each in one direction, as "from>to".
    var cutLinks: Set<String> = []
    let hasArchive: Bool
    let hasRegions: Bool
    /// Whether the operator forces nothing until the faults have ended.
    let isPatient: Bool
    /// The newest upload of each timeline.
    var archive: [Generation: SimulatedCluster.Contents] = [:]
    var backups: [SimulatedCluster.Contents] = []
    var nextSession = 1
    var nextRow = 1
    /// When the operator last changed the primary or recovered.
    var actedAt: UInt64 = 0

    // What only the judge knows.
    var claimed: Set<Generation> = [.first]
    var positions: [String: Transaction] = [:]
    /// The transactions that any cluster has shown to the operator, as abandoned or as those of a held server.
    var listed = GTIDSet()

    init(seed: UInt64, sabotage: RecoverySabotage? = nil) {
        self.sabotage = sabotage
        random = SeededGenerator(seed: seed)
        hasArchive = !seed.isMultiple(of: 3)
        hasRegions = sabotage.map { $0 == .keepsLearnerTail } ?? RegionSeeds.contains(seed)
        isPatient = seed % 5 < 2
        servers = (0..<Int.random(in: 2...3, using: &random)).map(SharedServer.init)
        slowServer = seed.isMultiple(of: 4) ? servers.last : nil
        var state = LogState(
            clusterID: .zero, serverID: 1, serverUUID: .zero, membership: Membership(), settings: ClusterSettings(segmentSize: 1 << 20))
        state.settings.raiseFeatureLevel(to: .supported)
        for server in servers.map(\.mysql) {
            let url = "mysql://k@\(server.name):3306"
            state.settings.register(RegisteredServer(name: server.name, url: url, sealedPassword: [], serverUUID: "\(server.uuid)"), at: 0)
            server.isReplicating = server.number > 0
        }
        state.settings.failover.isAutomatic = true
        if hasRegions { setRegions(in: &state) }
        state.beginEpoch(state.nextEpoch, with: Array("binlog.000001".utf8))
        clusters = [SimulatedCluster(number: 0, contents: SimulatedCluster.Contents(state: state, source: servers[0].binlog))]
        proxies = ["app1", "app2"].map { SimulatedProxy(name: $0, endpoints: [clusters[0].name]) }
    }

    /// - Parameter script: schedules what happens instead of the random faults.
    /// - Returns: the first rule that was violated, or nil.
    func run(script: ((RecoverySimulation) -> Void)? = nil) -> String? {
        begin(clusters[0])
        for server in servers { later(0) { $0.feed(server) } }
        for proxy in proxies { later(0) { $0.pollNodes(for: proxy) } }
        later(0) { $0.read() }
        later(Self.second) { $0.write() }
        if let script { script(self) } else { beginFaults() }
        later(0) { $0.operate() }
        later(Self.duration) { $0.heal() }
        later(Self.duration + 5 * Self.second) { $0.checkEnd() }
        while violation == nil, totals.accepted == 0, !isFinished, let (time, action) = queue.next() {
            now = time
            action(self)
        }
        return violation
    }

    private func beginFaults() {
        later(draw(2...8) * Self.second) { $0.causeFault() }
        later(draw(5...20) * Self.second) { $0.causeDisaster() }
        if hasRegions { later(draw(2...20) * Self.second) { $0.requestMoves() } }
    }

    var isFinished = false

    func later(_ delay: UInt64, _ action: @escaping (RecoverySimulation) -> Void) { queue.add(at: now + delay, action) }
    func draw(_ range: ClosedRange<UInt64>) -> UInt64 { UInt64.random(in: range, using: &random) }
    func chance(_ percent: Int) -> Bool { Int.random(in: 0..<100, using: &random) < percent }
    func pick<Element>(_ elements: [Element]) -> Element? { elements.randomElement(using: &random) }
    func note(_ text: String) { self.text.append("\(Double(now / 1000) / 1000) \(text)") }

    func fail(_ reason: String) {
        guard violation == nil else { return }
        violation = reason
        note("VIOLATION: \(reason)")
    }

    var clock: NIODeadline { .uptimeNanoseconds((now + 1) * 1000) }
    /// Seconds since 1970.
    var wallClock: UInt64 { 1_800_000_000 + now / Self.second }

    func server(_ name: String) -> SharedServer? { servers.first { $0.name == name } }
    func reaches(_ from: String, _ to: String) -> Bool { cutLinks.isEmpty || !cutLinks.contains("\(from)>\(to)") }
    func reaches(_ cluster: SimulatedCluster, _ server: SharedServer) -> Bool {
        server.mysql.isRunning && reaches(cluster.name, server.name)
    }

    // MARK: - Servers and their clients

    /// Clients write through the proxies. Some are connected directly to a server that was the primary once.
    private func write() {
        later(isHealed ? 2 * Self.second : draw(200_000...900_000)) { $0.write() }
        let targets = proxies.compactMap(destination) + servers.filter { _ in chance(20) }
        for server in targets {
            server.mysql.commit(row: nextRow)
            nextRow += 1
        }
    }

    /// A replica receives from the node that is its source, under the conditions of `MySQLService`, and applies its relay log.
    private func feed(_ server: SharedServer) {
        later(draw(100_000...500_000)) { $0.feed(server) }
        server.applyRelayLog(limit: server === slowServer && !isHealed ? (chance(40) ? 1 : 0) : chance(20) ? 0 : 20)
        server.isConnected = false
        let mysql = server.mysql
        guard mysql.isRunning, mysql.isReplicating, let cluster = clusters.first(where: { $0.address == mysql.source }), cluster.isRunning,
            !cluster.isReplaced, reaches(server.name, cluster.name), let known = cluster.failover[server.name]
        else { return }
        let held = server.received
        guard request(of: held, uuid: known.serverUUID).refusal(afterRecoveryOf: cluster.contents.state) == nil,
            known.unchecked.intersection(held).isEmpty
        else { return }
        let isChosen = cluster.failover.state(of: known) == .chosen && known.standing != .left
        guard known.standing == .member || held.subtracting(isChosen ? known.surplus : GTIDSet()).isSubset(of: cluster.executed) else {
            return mysql.isReplicating = false
        }
        server.isConnected = true
        guard !cluster.executed.isSubset(of: held) else { return }
        server.relayLog += cluster.contents.log.lazy.filter { !held.contains($0.gtid) && $0.serverID != mysql.serverID }.prefix(20)
    }
}
