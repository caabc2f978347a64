import ClusterAPI
import Common
import Log
import Logging
import NIOCore
import NIOPosix
import NodeAdmin
import NodeBase
import NodeConsensus
import NodePeers
import NodeServing
import Raft

/// Purges the beginning of the log, as the retention settings or a request demand. Only the leader decides what is purged.
struct Purger: Sendable {
    private let log: Log
    private let consensus: Consensus
    private let peers: Peers
    private let mysql: MySQLService
    private let diskGuard: DiskGuard
    private let observer: ClusterObserver
    private let proposer: SettingsProposer
    private let logger: Logger

    init(
        log: Log, consensus: Consensus, peers: Peers, mysql: MySQLService, diskGuard: DiskGuard, observer: ClusterObserver,
        proposer: SettingsProposer, logger: Logger
    ) {
        self.log = log
        self.consensus = consensus
        self.peers = peers
        self.mysql = mysql
        self.diskGuard = diskGuard
        self.observer = observer
        self.proposer = proposer
        self.logger = logger
    }

    /// Purges everything that exceeds the limits, once.
    func keepRetention() async {
        endStuckReaders()
        guard consensus.currentRole.isLeader, !Task.isCancelled else { return }
        await rememberConsumers()
        let settings = consensus.committed.snapshot.state.settings
        guard settings.retainBytes != nil || settings.retainAge != nil else { return }
        do throws(AdminError) {
            let plan = try await purgePlan { self.surplus(of: $0, settings) }
            try await carryOut(plan)
        } catch {
            logger.debug("nothing is purged: \(error.message)")
        }
    }

    /// How many of the first segments exceed the limits. May block.
    private func surplus(of parts: [LogPart], _ settings: ClusterSettings) -> Int {
        max(settings.retainBytes.map(parts.surplus) ?? 0, settings.retainAge.map { expired(parts, age: $0) } ?? 0)
    }

    /// The size of the segments that exceed the limits and are kept for a consumer, by its name. May block.
    func bytesHeldForConsumers(_ state: LogState) -> [String: UInt64] {
        guard !state.settings.consumers.isEmpty else { return [:] }
        let parts = log.catalog.segments().filter { $0.firstIndex <= state.index }.map(LogPart.init)
        let holders = state.settings.consumers.moved(to: observer.clusterView().consumerPlaces).map {
            LogHolder(kind: .consumer, name: $0.name, neededIndex: $0.neededIndex, maxBytes: $0.holdBytes)
        }
        let plan = PurgePlan(of: parts, purging: surplus(of: parts, state.settings), holders: holders)
        return Dictionary((plan.holding + plan.exceeded).map { ($0.holder.name, $0.byteCount) }) { first, _ in first }
    }

    /// Disconnects readers that are stuck. Their purged files stay on the disk as long as they are being read.
    private func endStuckReaders() {
        for reader in mysql.registry.closeDumps(holdingMoreThan: diskGuard.space.isLow ? 0 : LogHolder.defaultMaxBytes) {
            let reason = "it reads too slowly, and keeps purged files on the disk"
            logger.warning(
                "a replica's connection is closed: \(reason)",
                metadata: ["connection": "\(reader.id)", "user": "\(reader.user)", "address": "\(reader.address)"])
            mysql.refusals.note(Refusals.Reader(reader), code: .writeTimeout, reason: reason)
        }
    }

    /// Stores in the log which segments connected consumers have reached, if that has changed.
    private func rememberConsumers() async {
        let places = observer.clusterView().consumerPlaces
        let consumers = consensus.committed.snapshot.state.settings.consumers
        guard consumers.moved(to: places) != consumers else { return }
        // This fails if the node no longer leads. The new leader then stores them.
        try? await proposer.change { $0.consumers = $0.consumers.moved(to: places) }
    }

    // MARK: - Purging

    func purge(_ request: PurgeRequest) async throws(AdminError) -> PurgeAnswer {
        let goal = try request.goal
        let isDryRun = request.dryRun ?? false
        await hearMembers()
        let plan = try await purgePlan { parts in
            switch goal {
            case .gtidSet(let set): parts.covered(by: set)
            case .bytes(let count): parts.surplus(beyondBytes: count)
            case .age(let seconds): self.expired(parts, age: seconds)
            }
        }
        let snapshot = consensus.committed.snapshot
        if !isDryRun { try await carryOut(plan) }
        let first = plan.floor.flatMap { log.catalog.segment(holding: $0) }
        return PurgeAnswer(
            plan, isDryRun: isDryRun, purged: first.map { snapshot.purged.union($0.startState.executed) } ?? snapshot.purged)
    }

    /// Waits until all connected members have reported again what their readers need. Older reports may name readers that are gone, which
    /// would prevent the purge.
    private func hearMembers() async {
        let asked = NIODeadline.now()
        while NIODeadline.now() - asked < ClusterReports.maxSilence, !Task.isCancelled {
            let heard = observer.reports.all
            if peers.reachable.allSatisfy({ member in heard[member].map { $0.at > asked } ?? false }) { return }
            try? await Task.sleep(for: .milliseconds(20))
        }
    }

    /// How many of the first segments received their last event more than `age` seconds ago. May block.
    private func expired(_ parts: [LogPart], age: UInt64) -> Int {
        // Use the median of the members' clocks: with a wrong one, the node would purge too much, which cannot be undone.
        let heard = observer.reports.all.values.filter { $0.isFresh(.now()) }.compactMap(\.report.clock)
        let clocks = (heard + [UnixTime.now.seconds]).sorted()
        return parts.expired(olderThan: age, at: clocks[(clocks.count - 1) / 2]) {
            log.catalog.segment(beginningWith: $0.firstIndex)?.fileTime
        }
    }

    /// - Parameter wanted: returns how many segments may be purged; may block.
    private func purgePlan(_ wanted: @escaping @Sendable ([LogPart]) -> Int) async throws(AdminError) -> PurgePlan {
        let state = consensus.committed.snapshot.state
        let holders = try observer.clusterView().logHolders(connected: Set(peers.reachable), state.settings.consumers)
        // The log must not begin with a segment whose first entry is not committed yet.
        let parts = log.catalog.segments().filter { $0.firstIndex <= state.index }.map(LogPart.init)
        let plan = try? await NIOThreadPool.singleton.runIfActive { PurgePlan(of: parts, purging: wanted(parts), holders: holders) }
        guard let plan else { throw .internalError }
        return plan
    }

    /// Returns once the purge is committed.
    private func carryOut(_ plan: PurgePlan) async throws(AdminError) {
        guard let floor = plan.floor, !Task.isCancelled else { return }
        let first = log.catalog.segments().first?.firstIndex ?? floor
        let promise = consensus.makeOutcomePromise()
        consensus.loop.execute { [consensus] in consensus.purge(below: floor) { promise.succeed($0) } }
        try AdminError.check((try? await promise.futureResult.get()) ?? .unknown)
        logger.change("purge", from: "log_begins_at=\(first)", to: "log_begins_at=\(floor), \(plan.byteCount) bytes removed")
        for hold in plan.exceeded where hold.holder.kind == .consumer {
            logger.warning(
                "the log that a consumer needs was purged: the consumer is behind by more than its hold_bytes",
                metadata: ["consumer": "\(hold.holder.name)", "hold_bytes": "\(hold.holder.maxBytes)", "bytes": "\(hold.byteCount)"])
        }
    }
}

extension PurgeRequest {
    /// Which segments to purge.
    enum Goal: Hashable, Sendable {
        /// Those whose transactions are all in this set.
        case gtidSet(GTIDSet)
        /// The oldest, while the log is larger.
        case bytes(UInt64)
        /// Those whose last event arrived more than this many seconds ago.
        case age(UInt64)
    }

    /// - Throws: 400 unless the request has exactly one goal.
    var goal: Goal {
        get throws(AdminError) {
            var goals: [Goal] = []
            if let toGTIDSet {
                do throws(CodecError) { goals.append(.gtidSet(try GTIDSet(parsing: toGTIDSet))) } catch {
                    throw .badRequest("\"to_gtid_set\" is not a GTID set: \(error.reason)")
                }
            }
            if let keepBytes { goals.append(.bytes(keepBytes.count)) }
            if let keepAge { goals.append(.age(keepAge.seconds)) }
            guard goals.count == 1 else {
                throw .badRequest("the body must have one of \"to_gtid_set\", \"keep_bytes\" and \"keep_age\"")
            }
            return goals[0]
        }
    }
}

extension PurgeAnswer {
    fileprivate init(_ plan: PurgePlan, isDryRun: Bool, purged: GTIDSet) {
        func holds(_ holds: [PurgePlan.Hold]) -> [PurgeHold] {
            holds.map { PurgeHold(kind: PurgeHold.Kind(rawValue: $0.holder.kind.rawValue), name: $0.holder.name, bytes: $0.byteCount) }
        }
        self.init(
            dryRun: isDryRun, segments: UInt64(plan.count), bytes: plan.byteCount, firstIndex: plan.floor, purgedGTIDSet: "\(purged)",
            heldBy: holds(plan.holding), exceeded: holds(plan.exceeded))
    }
}

extension [ClusterSettings.Consumer] {
    /// The same consumers at the places that they have reached, by name.
    fileprivate func moved(to places: [String: UInt64]) -> Self {
        map { consumer in
            var consumer = consumer
            consumer.neededIndex = places[consumer.name] ?? consumer.neededIndex
            return consumer
        }
    }
}
