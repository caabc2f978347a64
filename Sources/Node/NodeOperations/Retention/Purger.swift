import ClusterAPI
import Common
import LogFormat
import LogStore
import Logging
import MySQLWire
import NIOCore
import NIOPosix
import NodeAdmin
import NodeArchive
import NodeBase
import NodeConsensus
import NodePeers
import NodeResources
import NodeServing
import NodeStatus

/// Purges the beginning of the log, as the retention settings or a request demand. Only the leader decides what is purged.
package struct Purger: Sendable {
    private let log: Log
    private let consensus: Consensus
    private let peers: Peers
    private let mysql: MySQLService
    private let diskGuard: DiskGuard
    private let observer: ClusterObserver
    private let proposer: SettingsProposer
    private let logger: Logger

    package init(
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
    package func keepRetention() async {
        endStuckReaders()
        guard consensus.currentRole.isLeader, !Task.isCancelled else { return }
        if consensus.committed.snapshot.state.settings.archive != nil {
            observer.archiver.value?.setReportedSuspects(observer.clusterView().archiveSuspects)
        }
        await rememberConsumers()
        await rememberHold()
        let settings = consensus.committed.snapshot.state.settings
        do throws(AdminError) {
            guard try await !dropArchived(settings), settings.sizeLimit != nil || settings.retainAge != nil else { return }
            let plan = try await purgePlan { self.backupHold(of: $0, settings).count }
            try await carryOut(plan)
            if plan.floor == nil, settings.archive?.whenFull == .purge, plan.holding.contains(where: { $0.holder.kind == .archive }) {
                try await makeRoom(settings)
            }
        } catch {
            logger.debug("nothing was purged: \(error.message)")
        }
    }

    /// Purges as many archived segments as give all members enough free space, whatever the limits and the consumers say. Readers get them from
    /// the archive.
    ///
    /// - Returns: whether it has purged any.
    private func dropArchived(_ settings: ClusterSettings) async throws(AdminError) -> Bool {
        // The retention of the archive may have deleted segments that the nodes are meant to keep.
        guard let archive = settings.archive, case let lacking = observer.clusterView().lackingBytes, lacking > 0,
            let first = log.catalog.segments().first, archive.floor <= first.firstIndex
        else { return false }
        let plan = try await purgePlan(passesConsumers: true) { $0.count(freeing: lacking) }
        try await carryOut(plan)
        return plan.floor != nil
    }

    /// Longer than a node needs to delete purged files and to measure its disk again.
    private static let deletionTime = Duration.seconds(1)

    /// Purges as few segments that are not archived as give all members enough free space. Only those that exceed the limits are purged.
    private func makeRoom(_ settings: ClusterSettings) async throws(AdminError) {
        guard observer.clusterView().lackingBytes > 0 else { return }
        // The reports may be from before the last purge. Its bytes would then be purged a second time, and be lost without need.
        try? await Task.sleep(for: Self.deletionTime)
        await hearMembers()
        let lacking = observer.clusterView().lackingBytes
        guard consensus.committed.snapshot.state.settings.archive?.whenFull == .purge else { return }
        try await carryOut(try await purgePlan(acceptsGap: true) { min(self.excessCount(of: $0, settings), $0.count(freeing: lacking)) })
    }

    /// How many of the first segments exceed the limits. May block.
    private func excessCount(of parts: [LogPart], _ settings: ClusterSettings) -> Int {
        max(settings.sizeLimit.map(parts.excess) ?? 0, settings.retainAge.map { expired(parts, age: $0) } ?? 0)
    }

    /// How many of the first segments exceed the limits, and are not kept for the proved backup. May block.
    private func backupHold(of parts: [LogPart], _ settings: ClusterSettings) -> BackupHold {
        let drill = settings.isBackupInArchive ? DrillRecord() : settings.drill
        return BackupHold(
            drill, of: parts, purging: excessCount(of: parts, settings), at: observer.reports.medianClock,
            isDiskFull: drill.heldSince != nil && observer.clusterView().lackingBytes > 0)
    }

    /// Stores in the log whether the nodes exceed their limits for the proved backup, if that has changed.
    private func rememberHold() async {
        let state = consensus.committed.snapshot.state
        let seen = state.settings.drill
        guard seen.selections.contains(where: { $0.passed != nil }), !state.settings.isBackupInArchive else { return }
        let hold = try? await NIOThreadPool.singleton.runIfActive { backupHold(of: parts(upTo: state), state.settings) }
        guard let record = hold?.record, record != seen else { return }
        // This fails if the node no longer leads. The new leader then stores it.
        try? await proposer.change { if $0.drill == seen { $0.drill = record } }
    }

    /// The segments whose first entries are committed. The log must not begin with another one.
    private func parts(upTo state: LogState) -> [LogPart] {
        log.catalog.segments().filter { $0.firstIndex <= state.index }.map(LogPart.init)
    }

    /// The size of the segments that exceed the limits and are kept for a consumer, by its name. May block.
    package func bytesHeldForConsumers(_ state: LogState) -> [String: UInt64] {
        guard !state.settings.consumers.isEmpty else { return [:] }
        let parts = parts(upTo: state)
        let holders = state.settings.consumers.moved(to: observer.clusterView().consumerPlaces).map {
            LogHolder(kind: .consumer, name: $0.name, neededIndex: $0.neededIndex, maxBytes: $0.holdBytes)
        }
        let plan = PurgePlan(of: parts, purging: excessCount(of: parts, state.settings), holders: holders)
        return Dictionary((plan.holding + plan.exceeded).map { ($0.holder.name, $0.byteCount) }) { first, _ in first }
    }

    /// Disconnects readers that are stuck. Their purged files stay on the disk as long as they are being read.
    private func endStuckReaders() {
        for reader in mysql.registry.closeDumps(holdingMoreThan: diskGuard.space.isLow ? 0 : LogHolder.defaultMaxBytes) {
            let reason = "it reads too slowly and keeps purged segments on disk"
            logger.warning(
                "closed the connection of a binlog client: \(reason)",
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
        let isForced = request.force ?? false
        let plan = try await purgePlan(acceptsGap: isForced, passesBackup: isForced, isDryRun: isDryRun, below: request.belowIndex) {
            parts in
            switch goal {
            case .gtidSet(let set): parts.covered(by: set)
            case .bytes(let count): parts.excess(beyondBytes: count)
            case .age(let seconds): self.expired(parts, age: seconds)
            }
        }
        let snapshot = consensus.committed.snapshot
        if !isDryRun { try await carryOut(plan) }
        let settings = snapshot.state.settings
        let gone = plan.floor.flatMap { floor in
            settings.firstReadable(withLogFrom: floor) < floor
                ? settings.archive?.purged : log.catalog.segment(holding: floor)?.startState.executed
        }
        return PurgeAnswer(plan, isDryRun: isDryRun, purged: snapshot.purged.union(gone ?? GTIDSet()))
    }

    /// The clock and the readers that the archive's retention must respect.
    package var archiveRules: ArchiveRetentionRules {
        ArchiveRetentionRules(
            clock: { observer.reports.medianClock }, allowed: { try archivePlan(of: $0, purging: $1).count },
            isDiskFull: { observer.archiver.value?.report.writing?.failure != nil && observer.clusterView().lackingBytes > 0 })
    }

    /// Which of the oldest archived segments no reader needs. Members get what they lack from each other.
    ///
    /// - Parameter passesBackup: whether segments may be deleted that the proved backup needs; nil if ``BackupHold`` has decided that.
    func archivePlan(
        of parts: [LogPart], purging wanted: Int, passesBackup: Bool? = nil, below limit: UInt64? = nil
    ) throws(AdminError) -> PurgePlan {
        let settings = consensus.committed.snapshot.state.settings
        var holders = try observer.clusterView().archiveHolders(connected: Set(peers.reachable), settings.consumers)
        if let passesBackup, let backup = LogHolder(backupOf: settings.drill, in: parts, isForced: passesBackup) { holders.append(backup) }
        holders += LogHolder.recoveries(settings.recoveryHolds, at: observer.reports.medianClock, isForced: passesBackup == true)
        var plan = PurgePlan(of: parts, purging: wanted, holders: holders, below: limit)
        plan.spareConsumers(from: log.catalog.segments().first?.firstIndex ?? .max)
        return plan
    }

    /// Waits until all connected members have reported again what their readers need. Older reports may name readers that are gone, which
    /// would prevent the purge.
    private func hearMembers() async {
        let asked = NIODeadline.now()
        while NIODeadline.now() - asked < ClusterReports.reportTimeout, !Task.isCancelled {
            let heard = observer.reports.all
            if peers.reachable.allSatisfy({ member in heard[member].map { $0.at > asked } ?? false }) { return }
            try? await Task.sleep(for: .milliseconds(20))
        }
    }

    /// How many of the first segments received their last event more than `age` seconds ago. May block.
    private func expired(_ parts: [LogPart], age: UInt64) -> Int {
        parts.expired(olderThan: age, at: observer.reports.medianClock) {
            log.catalog.segment(beginningWith: $0.firstIndex)?.fileTime
        }
    }

    /// - Parameters:
    ///   - acceptsGap: whether segments may be purged that are not archived.
    ///   - passesBackup: whether segments may be purged that the proved backup needs; nil if `wanted` decides that.
    ///   - passesConsumers: whether segments may be purged that consumers need within their limits.
    ///   - isDryRun: whether archived segments count as sound if there is no time to check them. The plan must not be carried out then.
    ///   - limit: see ``PurgeRequest/belowIndex``.
    ///   - wanted: returns how many segments may be purged; may block.
    private func purgePlan(
        acceptsGap: Bool = false, passesBackup: Bool? = nil, passesConsumers: Bool = false, isDryRun: Bool = false,
        below limit: UInt64? = nil,
        _ wanted: @escaping @Sendable ([LogPart]) -> Int
    ) async throws(AdminError) -> PurgePlan {
        let state = consensus.committed.snapshot.state
        let view = observer.clusterView()
        let parts = parts(upTo: state)
        var holders = try view.logHolders(connected: Set(peers.reachable), passesConsumers ? [] : state.settings.consumers)
        if let passesBackup, !state.settings.isBackupInArchive,
            let backup = LogHolder(backupOf: state.settings.drill, in: parts, isForced: passesBackup)
        {
            holders.append(backup)
        }
        // A recovery gets from the archive what the nodes purge.
        let recoveries = state.settings.recoveryHolds.filter { $0.neededIndex < state.settings.archive?.floor ?? .max }
        holders += LogHolder.recoveries(
            recoveries, at: observer.reports.medianClock, isForced: passesBackup == true || view.lackingBytes > 0)
        // A store that is down must not fill a disk with segments that were read back from it.
        let trustsRecord = view.lackingBytes > 0
        let plan = try? await NIOThreadPool.singleton.runIfActive { [holders, archiver = observer.archiver.value] () -> PurgePlan in
            let count = wanted(parts)
            let plan = PurgePlan(of: parts, purging: count, holders: holders, below: limit)
            guard let archive = state.settings.archive else { return plan }
            // The nodes may have the last copy of a segment, so the store is asked before it is purged.
            let proof =
                archiver?.proof(checkingBelow: acceptsGap ? nil : plan.floor, trustsRecord: trustsRecord)
                ?? ArchiveProof(neededIndex: archive.archivedBelow)
            let needed = isDryRun ? proof.expectedIndex : proof.neededIndex
            var checked = PurgePlan(
                of: parts, purging: count, holders: holders + [LogHolder(archiveNeeding: needed, acceptsGap: acceptsGap)], below: limit)
            checked.isUnfinished = needed < proof.expectedIndex && checked.floor != nil
            return checked
        }
        guard var plan else { throw .internalError }
        if let floor = plan.floor { plan.spareConsumers(from: state.settings.firstReadable(withLogFrom: floor)) }
        return plan
    }

    /// Returns once the purge is committed.
    private func carryOut(_ plan: PurgePlan) async throws(AdminError) {
        guard let floor = plan.floor, !Task.isCancelled else { return }
        let first = log.catalog.segments().first?.firstIndex ?? floor
        let promise = consensus.makeOutcomePromise()
        let gap = plan.exceeded.first { $0.holder.kind == .archive }
        consensus.loop.execute { [consensus] in consensus.purge(below: floor, force: gap != nil) { promise.succeed($0) } }
        try AdminError.check((try? await promise.futureResult.get()) ?? .unknown)
        logger.change("purge", from: "log_begins_at=\(first)", to: "log_begins_at=\(floor), \(plan.byteCount) bytes removed")
        if let gap { logger.warning("segments were purged before they were archived", metadata: ["bytes": "\(gap.byteCount)"]) }
        for hold in plan.exceeded where hold.holder.kind == .consumer {
            logger.warning(
                "purged segments that a consumer still needs: the consumer lags by more than its hold_bytes",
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

extension ArchivePurgeRequest {
    /// - Throws: 400 unless the request has exactly one goal.
    var goal: ArchivePurgeGoal {
        get throws(AdminError) {
            switch try PurgeRequest(toGTIDSet: toGTIDSet, keepBytes: keepBytes, keepAge: keepAge, dryRun: true).goal {
            case .gtidSet(let set): .gtidSet(set)
            case .bytes(let count): .bytes(count)
            case .age(let seconds): .age(seconds)
            }
        }
    }
}

extension PurgeAnswer {
    init(_ plan: PurgePlan, isDryRun: Bool, purged: GTIDSet) {
        func holds(_ holds: [PurgePlan.Hold]) -> [PurgeHold] {
            holds.map { PurgeHold(kind: PurgeHold.Kind(rawValue: $0.holder.kind.rawValue), name: $0.holder.name, bytes: $0.byteCount) }
        }
        self.init(
            dryRun: isDryRun, segments: UInt64(plan.count), bytes: plan.byteCount, firstIndex: plan.floor, purgedGTIDSet: "\(purged)",
            heldBy: holds(plan.holding), exceeded: holds(plan.exceeded))
        unfinished = plan.isUnfinished ? true : nil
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
