import LogFormat
import ObjectStore
import TestSupport

@testable import NodeArchive

/// Clusters that archive into one bucket, under faults. The same seed gives the same run.
///
/// The product's steps block, so the simulation goes on *inside* their requests: while one waits for the store, whole rounds pass in which other
/// nodes work, lead and die.
final class ArchiveSimulation: @unchecked Sendable {  // It has one thread.
    struct Object {
        var bytes: [UInt8]
        var version: Int
        var modifiedAt: UInt64
        var isSound: Bool
        /// Whether it has lost its end, which every reader of its trailer notices.
        var isCut = false
        /// Whether it is in a storage class that cannot be read.
        var isCold = false
    }

    /// How often things have happened, to show that the runs reach them.
    typealias Totals = [String: Int]

    // The text is a valid URL.
    // swift-format-ignore: NeverUseForceTry
    static let url = try! StoreURL(parsing: "file:///archive")
    static let faultyRounds = 200
    private static let roundMilliseconds: UInt64 = 250
    /// So many steps can wait inside each other.
    private static let maxDepth = 3

    let seed: UInt64
    let sabotage: ArchiveSabotage?
    var random: SeededGenerator
    var totals = Totals()
    private(set) var text: [String] = []
    private(set) var violation: Violation?

    private(set) var round = 0
    var uptime: UInt64 = 0
    /// The uptime that each request to the store takes.
    var requestMilliseconds: UInt64 = 0
    /// Seconds since 1970.
    var time: UInt64 { 1_700_000_000 + uptime / 1000 }
    var clusters: [ArchiveCluster] = []
    /// Copies of data directories, from which second clusters begin.
    var backups: [Backup] = []
    var isHealed = false
    var isWriting = true
    /// The size of a transaction's rows.
    var rowBytes = 400
    var isInConsensus = false
    private var depth = 0

    var objects: [String: Object] = [:]
    let pageNames: Int
    var storeDownUntil = 0
    /// The credentials may not delete objects whose names contain this.
    var undeletable: String?
    private(set) var requests = 0
    /// Changes of the store whose senders have given up.
    private var lateChanges: [(round: Int, change: () -> Void)] = []
    var oracle = ArchiveOracle()

    init(seed: UInt64, sabotage: ArchiveSabotage? = nil) {
        (self.seed, self.sabotage) = (seed, sabotage)
        random = SeededGenerator(seed: seed)
        pageNames = random.oneIn(3) ? 3 : ListQuery.pageNames
    }

    /// - Returns: the first rule that was violated, or nil.
    func run() -> Violation? {
        attempt {
            var settings = ClusterSettings(segmentSize: UInt64(3000 + random.below(9000)))
            // Only a single node can return to an older copy without being noticed.
            let count = seed.isMultiple(of: 2) ? 1 : 3
            let hasOlderBuild = count == 3 && random.oneIn(4)
            settings.featureLevel = hasOlderBuild ? .oldestWritten : .supported
            let nodes = try ArchiveCluster.found(count, settings: settings, seed: seed)
            if hasOlderBuild { nodes[0].level = .oldestWritten }
            if seed.isMultiple(of: 7) { undeletable = "/segments/" }
            clusters = [ArchiveCluster("A", nodes, ArchiveRecord(), in: self)]
            while round < Self.faultyRounds, violation == nil { pass(rounds: 1) }
            if violation == nil { try recover() }
        }
        for cluster in clusters { cluster.lose() }
        lateChanges = []
        return violation
    }

    func pass(rounds: Int) {
        depth += 1
        defer { depth -= 1 }
        for _ in 0..<rounds {
            round += 1
            uptime += Self.roundMilliseconds
            guard violation == nil else { continue }
            attempt { try playRound() }
        }
    }

    private func playRound() throws {
        let due = lateChanges.filter { $0.round <= round || isHealed }
        lateChanges.removeAll { $0.round <= round || isHealed }
        for late in due { late.change() }
        for cluster in clusters {
            try cluster.tick()
            if isWriting, random.below(100) < 60 { try cluster.write() }
        }
        if !isHealed { try causeFaults() }
        guard depth <= Self.maxDepth else { return }
        for archiver in clusters.flatMap(\.processes).compactMap(\.archiver).shuffled(using: &random) { archiver.work() }
        if !isHealed, round < Self.faultyRounds { try operate() }
    }

    // MARK: - For the store

    var isStoreDown: Bool { !isHealed && round < storeDownUntil }

    /// True in so many of 100 calls, until the faults end.
    func fails(_ percent: Int) -> Bool { !isHealed && random.below(100) < percent }

    func beginRequest() {
        requests += 1
        if isInConsensus { fail(Violation("consensus waits for the store")) }
    }

    /// Sometimes lets the rest of the simulation go on.
    func stall() {
        guard depth <= Self.maxDepth, round < Self.faultyRounds, fails(3) else { return }
        pass(rounds: random.oneIn(6) ? 10 + random.below(20) : 1 + random.below(3))
    }

    func later(_ change: @escaping () -> Void) {
        totals["late changes", default: 0] += 1
        lateChanges.append((round + random.below(40), change))
    }

    // MARK: - Results

    func note(_ line: @autoclosure () -> String) { if violation == nil { text.append("\(round): \(line())") } }

    /// Notes something that the totals count.
    func count(_ event: String, _ details: String = "") {
        totals[event, default: 0] += 1
        note("\(event) \(details)")
    }

    func fail(_ error: any Error) { violation = violation ?? error as? Violation ?? Violation("\(error)") }

    func attempt(_ body: () throws -> Void) { do { try body() } catch { fail(error) } }
}
