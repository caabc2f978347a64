import Common
import LogFormat
import LogStore
import ObjectStore
import TestSupport

@testable import NodeArchive
@testable import NodeBase
@testable import NodeConsensus

/// The product's writer, keeper and operations in one process. It stands in for the threads of `Archiver`, and for the clocks.
final class SimulatedArchiver: ArchiveHost, @unchecked Sendable {  // The simulation has one thread.
    private static let sealer = Sealer(key: [UInt8](repeating: 1, count: Sealer.keyBytes))

    let opener: ArchiveOpener
    /// Nil after the process has died.
    private(set) var operations: ArchiveOperations?
    private(set) var session: ArchiveSession?
    /// Nil during a step, in which the rest of the simulation may go on.
    private(set) var writer: ArchiveWriter?
    private(set) var keeper: ArchiveKeeper?
    private let consensus: Consensus
    private let store: SimulatedStore
    private unowned let cluster: ArchiveCluster
    private unowned let world: ArchiveSimulation
    /// Seconds by which this machine's clock is ahead.
    var skew: UInt64
    private var isDead = false

    init(_ consensus: Consensus, of cluster: ArchiveCluster, in world: ArchiveSimulation) {
        (self.consensus, self.cluster, self.world) = (consensus, cluster, world)
        skew = world.random.oneIn(4) ? UInt64(world.random.below(100)) : 0
        let root = SimulatedStore(ArchiveSimulation.url, world, for: cluster)
        if world.sabotage == .ignoresNewerTimelines {
            root.hides = { [unowned cluster] name in
                cluster.record.archive.map { name.hasPrefix("2") && name.prefix($0.timeline.id.count) > $0.timeline.id } ?? false
            }
        }
        if world.seed.isMultiple(of: 3), world.fails(50) { skew = 3 * ArchiveSimulation.yearSeconds }
        root.distorts = { [unowned world, skew] object in
            if world.sabotage == .trustsOwnClock { object.modifiedAt += skew }
            if world.sabotage == .trustsRecordedSize { object.bytes *= 2 }
        }
        store = root
        opener = ArchiveOpener(sealer: Self.sealer) { _, _ in root.handle(limits: nil) }
        operations = ArchiveOperations(host: self, opener: opener, clock: { [unowned self] in time }, wake: {})
    }

    func end() {
        isDead = true
        store.cancel()
        session?.cancel()
        // They refer to this host.
        (session, writer, keeper, operations) = (nil, nil, nil, nil)
    }

    // MARK: - The threads

    func work() {
        follow()
        guard let session else { return }
        for _ in 0..<4 where session.key.term != nil {
            guard session === self.session, var writer = writer.take() else { break }
            let hasWorked = step(&writer)
            if session === self.session { self.writer = writer }
            if !hasWorked { break }
        }
        for _ in 0..<4 {
            guard session === self.session, var keeper = keeper.take() else { break }
            let hasWorked = keeper.step()
            if session === self.session { self.keeper = keeper }
            if !hasWorked { break }
        }
    }

    private func follow() {
        let key = snapshot.state.settings.archive.map { ArchiveSession.Key(term: leadingTerm, $0) }
        guard key != session?.key, !isDead else { return }
        // A cancellation may come too late for the step that is under way.
        if world.random.oneIn(2) { session?.cancel() }
        session = key.map { ArchiveSession($0, host: self, opener: opener, logger: ArchiveCluster.logger) }
        let rules = ArchiveRetentionRules(
            clock: { [unowned self] in time }, allowed: { _, wanted in wanted },
            isDiskFull: { [unowned world] in world.sabotage == .passesProvedBackup })
        (writer, keeper) = (session.map(ArchiveWriter.init), session.map { ArchiveKeeper($0, rules: rules) })
    }

    private func step(_ writer: inout ArchiveWriter) -> Bool {
        guard var decision = writer.decision() else { return false }
        // A run is too short for so many pieces.
        decision.progress.pieceCount *= ArchiveDecision.maxPieces / 8
        let step = decision.next
        guard step != .wait else { return false }
        world.note("\(cluster.name) in term \(consensus.term): \(step), archived below \(decision.archive.archivedBelow)")
        switch (world.sabotage, step) {
        case (.recordsWithoutReadingBack, .readBack): writer.progress.stage = .verified
        case (.skipsComparison, .compare):
            writer.progress.comparedAt = uptime
            if writer.progress.stage == .verified { writer.progress.stage = .compared }
        case (.deletesPiecesEarly, .readBack):
            writer.perform(.deletePieces(below: decision.archive.archivedBelow + 1), decision)
            fallthrough
        default: writer.perform(step, decision)
        }
        if let failure = writer.failure { world.note("\(cluster.name) has failed: \(failure.message)") }
        return true
    }

    // MARK: - ArchiveHost

    var log: Log { consensus.log }
    var generations: GenerationWatch { consensus.generations }

    var snapshot: CommittedLog.Snapshot {
        var snapshot = consensus.committed.snapshot
        switch world.sabotage {
        case .archivesUncommitted: snapshot.visibleIndex = consensus.latestState.visibleIndex
        case .deletesBeforeCommit:
            if let floor = consensus.latestState.settings.archive?.floor, floor < snapshot.state.settings.archive?.archivedBelow ?? 0 {
                snapshot.state.settings.archive?.floor = floor
            }
        case .forcedClusterWrites where snapshot.state.settings.archive?.pause == .newCluster: snapshot.state.settings.archive?.pause = nil
        case .forgetsHoles: snapshot.state.settings.archive?.findings.clamp(to: 0..<0)
        default: break
        }
        return snapshot
    }

    var leadingTerm: UInt64? { isDead ? nil : ConsensusHost(consensus).leadingTerm }
    var uptime: UInt64 { world.uptime }
    var time: UInt64 { world.time + skew }

    func random() -> UInt32 { UInt32(truncatingIfNeeded: world.random.next()) }

    func propose(
        _ proposal: @escaping @Sendable (Consensus, @escaping @Sendable (Consensus.Outcome) -> Void) throws -> Void
    ) throws -> Consensus.Outcome {
        world.stall()
        guard !isDead else { return .rejected }
        let outcome = Reloadable<Consensus.Outcome?>(nil)
        try proposal(consensus) { outcome.set($0) }
        world.attempt(cluster.settle)
        for _ in 0..<10 where outcome.value == nil { world.pass(rounds: 1) }
        return outcome.value ?? .unknown
    }
}
