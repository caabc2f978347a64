import Common
import LogFormat
import MySQLClient
import NodeConsensus

@testable import NodeBase
@testable import NodeFailover

/// One of the clusters of a ``RecoverySimulation``. Its nodes are one actor here, because ``Simulation`` checks how they agree.
final class SimulatedCluster {
    typealias Transaction = SimulatedServer.Transaction

    /// What a node's data directory, a backup or the archive contains.
    struct Contents {
        var state: LogState
        var log: [Transaction] = []
        /// The number of events in the current file.
        var offset: Int = 0
        /// The ``SharedServer/binlog`` from which the current file is.
        var source: String = ""
        /// The cluster that has written it, and those from which that one was recovered.
        var lineage: [Int] = []

        mutating func append(_ transaction: Transaction) {
            log.append(transaction)
            state.executed.insert(transaction.gtid)
            offset += 1
        }
    }

    /// The data directory of the standby region's node.
    struct Standby {
        var region: String
        var committed: Contents
        /// The transactions that the leader had proposed, and may never commit.
        var tail: [Transaction]
    }

    private static let sealer = Sealer(key: [UInt8](repeating: 7, count: 32))

    let number: Int
    let name: String
    var contents: Contents
    var standby: Standby?
    /// The server that `failover --region-lost` has named, until it has taken over from the heir.
    var wanted: String?
    var isRunning: Bool = true
    /// Whether it never starts again.
    var isLost: Bool = false
    /// The highest claimed generation that it has met, in any of its runs. The judge keeps this, and not the product.
    var met: Generation = .first
    /// When it last had authority, and when it last uploaded to the archive.
    var activeAt: UInt64?
    var uploadedAt: UInt64?
    /// The servers whose errant transactions an operator has given up.
    var consents: Set<String> = []
    /// Whether an operator has claimed its generation in spite of the notice that another recovery may have abandoned a part of its log.
    var hasAcceptedAbandoned: Bool = false
    /// What each server really had at its last poll. The judge keeps this.
    var polled: [String: GTIDSet] = [:]

    // What a restart forgets.
    private(set) var run: Int = 0
    private(set) var watch: GenerationWatch
    var memory = FailoverMemory()
    var ownStep: PrimaryStep?
    /// Whether it waits for the commit of a step.
    var isBusy: Bool = false
    /// The server whose binlog it reads.
    var dumping: String?
    var responses: [String: ServerMonitor.Response] = [:]
    var respondedAt: [String: UInt64] = [:]
    /// When each sign of life was last seen.
    var signs: [String: UInt64] = [:]
    var reports: [String: GTIDSet] = [:]
    var waitsFor: String = ""

    init(number: Int, contents: Contents) {
        (self.number, self.contents, name) = (number, contents, "n\(number + 2)")
        self.contents.lineage.append(number)
        watch = GenerationWatch(sealer: Self.sealer)
        follow()
    }

    var address: HostPort { HostPort(host: name, port: 3307) }
    var settings: ClusterSettings { contents.state.settings }
    var failover: FailoverSettings { contents.state.settings.failover }
    var executed: GTIDSet { contents.state.executed }
    var votingRegion: String? { failover.regions.voting(in: contents.state.membership) }
    var isReplaced: Bool { watch.replacement != nil }
    var hasAuthority: Bool { isRunning && !isReplaced && !failover.awaitsClaim }

    func meet(_ generation: Generation, at source: String) {
        met = max(met, generation)
        watch.record(generation, at: source)
    }

    func restart(forgetsReplacement: Bool) {
        watch = GenerationWatch(sealer: Self.sealer, replacement: forgetsReplacement ? nil : watch.replacement)
        (run, isRunning, memory, ownStep, isBusy, dumping) = (run + 1, true, FailoverMemory(), nil, false, nil)
        (responses, respondedAt, signs, reports) = ([:], [:], [:], [:])
        follow()
    }

    /// Commits an entry, as `StepWriter` does.
    ///
    /// - Parameter change: returns false if it does not fit.
    @discardableResult
    func commit(at time: UInt64, _ change: (inout ClusterSettings) -> Bool) -> Bool {
        var next = settings
        guard isRunning, !isReplaced, change(&next) else { return false }
        if failover.awaitsClaim, !next.failover.awaitsClaim {
            let signature = watch.signature(for: next.failover.generation)
            next.failover.recovery?.signature = signature
        }
        next.recordChanges(since: settings, at: time, by: "")
        contents.state.settings = next
        contents.state.index += 1
        follow()
        return true
    }

    /// Stores a transaction of a server, and returns the position at which readers find it.
    func append(_ transaction: Transaction, from server: String, namesGeneration: Bool) -> String {
        if contents.source != server || namesGeneration && contents.state.needsNamesOfGeneration {
            let recovery = failover.recovery
            if !namesGeneration { contents.state.settings.failover.recovery = nil }
            contents.state.beginEpoch(contents.state.nextEpoch, with: Array("binlog.000001".utf8))
            contents.state.settings.failover.recovery = recovery
            (contents.source, contents.offset) = (server, 0)
        }
        contents.append(transaction)
        return "\(String(decoding: contents.state.servedFile, as: UTF8.self)):\(contents.offset)"
    }

    private func follow() { watch.follow(latest: contents.state, committed: contents.state, isMember: true) }
}
