import LogFormat
import TestSupport

/// The random choices for one run. Times are in microseconds.
struct Plan {
    var nodes: Int
    /// How long faults last.
    var duration: UInt64
    var heartbeatTicks: Int
    var tick: UInt64
    var segmentSize: UInt64
    var maxAppendEntries: Int
    var maxInflightMessages: Int
    /// Batches that may be in flight on one connection with the source.
    var window: Int
    /// See ``BatchBuilder/targetBytes``.
    var batchBytes: Int
    /// Clients of the source. Each writes again when its last commit is acknowledged.
    var clients: Int
    /// Whether the leader delays its ACKs at changing rates.
    var hasFlowControl = false

    // The network.
    var lossPercent: Int
    var repeatPercent: Int
    var latency: ClosedRange<UInt64>
    /// How many of a thousand messages take up to ten times an election timeout.
    var stragglerPerThousand: Int
    /// Some messages arrive after later ones.
    var reorders: Bool

    // The disks.
    var writeTime: ClosedRange<UInt64>
    var hasShortTransfers: Bool
    /// Whether the nodes encrypt their logs.
    var isEncrypted: Bool = false

    /// The faults, each as often as it is in this list. A run has only some kinds: with all of them a cluster makes no progress.
    var faults: [Fault]
    /// How many faults must have hit nodes, disks and networks before the end.
    var leastFaults = 0
    /// The average time between two faults.
    var faultGap: UInt64
    /// The average time between two groups of transactions.
    var transactionGap: UInt64
    /// The nodes begin with builds of feature level 8, and are upgraded one by one.
    var hasOlderBuilds: Bool
    /// Transactions that the source has purged before the first connection.
    var purgedAtStart: UInt64
    /// Nil if all nodes are at one site.
    private(set) var regions: RegionPlan?

    var electionTimeoutTicks: Int { 10 * heartbeatTicks }
    var electionTimeout: UInt64 { UInt64(electionTimeoutTicks) * tick }

    /// Makes the run longer than a minute, with the default timing of nodes.
    mutating func lengthen() {
        duration += 60_000_000
        tick = 100_000 / UInt64(heartbeatTicks)
        faultGap *= 4
        transactionGap *= 4
        // Some kinds of faults do not count.
        faults += [.death, .partition]
        leastFaults = 3
    }

    /// Spreads the nodes over two regions.
    mutating func spread(over regions: RegionPlan) {
        (self.regions, nodes) = (regions, regions.eastNodes + regions.westNodes)
        hasOlderBuilds = hasOlderBuilds && regions.isSetLater
        // With one entry for each round trip, the standby region would never catch up.
        maxInflightMessages = max(8, maxInflightMessages)
        // These faults can cost a node its data directory much later, when it may be the only voter.
        if regions.westNodes == 1 { faults = faults.map { $0 == .rot || $0 == .oldCopy ? .wipe : $0 } }
    }

    init(_ random: inout SeededGenerator) {
        func pick<Value>(_ values: [Value]) -> Value { values.randomElement(using: &random)! }
        nodes = pick([1, 3, 3, 3, 3, 3, 3, 5, 5])
        duration = UInt64.random(in: 4_000_000...8_000_000, using: &random)
        heartbeatTicks = Int.random(in: 1...4, using: &random)
        tick = UInt64.random(in: 20_000...50_000, using: &random) / UInt64(heartbeatTicks)
        segmentSize = pick([4096, 16 << 10, 64 << 10])
        maxAppendEntries = pick([1, 3, 16, 1024])
        maxInflightMessages = pick([1, 2, 8, 256])
        window = pick([1, 2, 4, 8])
        batchBytes = pick([1000, 3000, 10_000])
        clients = pick([1, 4, 1000, 1000])
        lossPercent = pick([0, 0, 1, 5, 15, 30])
        repeatPercent = pick([0, 1, 10])
        latency = pick([100...500, 200...3000, 1000...20_000, 100...60_000])
        stragglerPerThousand = pick([0, 2, 10])
        reorders = Bool.random(using: &random)
        writeTime = pick([50...300, 200...4000, 1000...30_000])
        hasShortTransfers = pick([false, false, true])
        let kinds = Fault.allCases.filter { _ in Bool.random(using: &random) }
        faults = (kinds.isEmpty ? [.death] : kinds).flatMap { Array(repeating: $0, count: $0.weight) }
        faultGap = pick([200_000, 400_000, 800_000, 1_500_000])
        transactionGap = pick([25_000, 60_000, 150_000])
        purgedAtStart = pick([0, 0, 4])
        hasOlderBuilds = Bool.random(using: &random)
    }
}
