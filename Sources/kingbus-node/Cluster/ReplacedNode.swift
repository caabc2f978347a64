import ClusterAPI
import Common
import LogFormat
import LogStore
import Logging
import NIOCore
import NIOPosix
import NodeBase
import NodeConsensus
import NodePeers
import NodeServing
import NodeStatus

/// What a node does after a higher generation has replaced its cluster: it saves that, responds to the new leader, and returns when that
/// leader admits it. `Consensus` has stopped before, so the log no longer changes.
///
/// To return, the node restarts its process, and copies the whole log under a new identity. Segments with entries after the fork, or with
/// transactions that the new log lacks, move to `abandoned/`. The earlier ones are deleted to make room, unless the new cluster's archive
/// has a gap or begins later.
actor ReplacedNode {
    /// The time for the response to leave, before the process restarts.
    private static let restartDelay: Duration = .milliseconds(200)
    /// The leader repeats its call, and the next search continues with the indexes that this one has made.
    private static let searchTime: Duration = .seconds(1)

    private let log: Log
    private let consensus: Consensus
    private let indexes: SegmentIndexCache
    /// `--force-new-cluster`.
    private let forcesNewCluster: Bool
    private let logger: Logger
    private var saved: Replacement?
    private var isSaving: Bool = false
    private var isFailureLogged: Bool = false
    private var logged: Generation?
    private var lastTimes: (gtids: GTIDSet, times: ClosedRange<UInt64>)?

    init(log: Log, consensus: Consensus, indexes: SegmentIndexCache, forcesNewCluster: Bool, logger: Logger) {
        (self.log, self.consensus, self.indexes, self.forcesNewCluster, self.logger) = (log, consensus, indexes, forcesNewCluster, logger)
        saved = log.recovered.replacement.flatMap { $0.applies(to: log.recovered.identity) ? $0 : nil }
    }

    private var isAdmitted: Bool { saved.map { $0.stage != .replaced } ?? false }

    /// Saves the replacement, unless the data directory has it already. Repeat this, because the disk may be full.
    func save() async {
        guard let sighting = consensus.generations.replacement else { return }
        if exchange(&logged, with: sighting.generation) != sighting.generation {
            let alert = sighting.alert(at: log.recovered.identity.name)
            logger.error("\(alert.message)", metadata: ["hint": "\(alert.hint)"])
        }
        if saved?.generation != sighting.generation, !isAdmitted { await save(sighting, stage: .replaced) }
    }

    private func save(_ sighting: GenerationKnowledge.Sighting, stage: Replacement.Stage) async {
        guard !isSaving else { return }
        isSaving = true
        defer { isSaving = false }
        let replacement = Replacement(
            generation: sighting.generation, source: sighting.source, incarnation: log.recovered.identity.incarnation, stage: stage)
        do {
            try await NIOThreadPool.singleton.runIfActive { [log] in try log.save(replacement) }
            saved = replacement
        } catch {
            if !exchange(&isFailureLogged, with: true) { logger.error("failed to save that the cluster was replaced: \(error)") }
        }
    }

    /// Responds to the leader of a recovered cluster.
    func respond(to call: FormerMemberCall, from caller: String) async -> FormerMemberCall.Response {
        consensus.generations.record(call.claimed, at: "node \(caller)")
        var response = FormerMemberCall.Response()
        guard let sighting = consensus.generations.replacement else {
            response.hasLeader = consensus.hasLeader
            return response
        }
        response.isReplaced = true
        // The caller may have been replaced itself. The state is read on the loop, so that consensus has stopped by then.
        guard call.claimed == sighting.generation,
            let state = try? await consensus.loop.submit({ [consensus] in consensus.latestState }).get()
        else { return response }
        let segments = log.catalog.segments()
        let own = call.stored.map { state.executed.subtracting(state.lost).subtracting($0) }
        let holding = own.map { Self.segments(holding: $0, among: segments, end: state) } ?? segments
        var times: ClosedRange<UInt64>?
        // The empty transactions for what an earlier recovery has abandoned would make the loss seem much longer.
        if let dated = own?.subtracting(state.settings.failover.covered), !dated.isEmpty { times = await self.times(of: dated, in: state) }
        if call.admits {
            // After the fork, even equal GTIDs do not prove equal transactions: a server may have been restored from a backup.
            // The earlier segments are deleted, unless they may be the only copy.
            let isOnlyCopy = segments.first.map { $0.firstIndex < call.completeFrom } ?? false
            let fork = isOnlyCopy ? 0 : call.lastSharedIndex(with: state.settings.failover)
            let afterFork = state.index > fork ? segments.last { $0.firstIndex <= fork + 1 } ?? segments.first : nil
            response.obstacle = await admit(sighting, abandoning: [holding.first, afterFork].compactMap { $0?.firstIndex }.min() ?? .max)
        }
        response.isReturning = isAdmitted
        guard let own else { return response }
        response.report(own, times: times, copy: copy(of: holding, for: sighting.generation))
        return response
    }

    /// The new cluster stores this once, so it also has the place after the node's return.
    private func copy(of segments: [Segment], for generation: Generation) -> AbandonedTransactions.Copy {
        guard let path = segments.first?.path, let slash = path.lastIndex(of: "/") else { return AbandonedTransactions.Copy() }
        func inputs(in directory: String) -> String {
            ShellText.word(directory) + (segments.count == 1 ? String(path[slash...]) : "/*.binlog")
        }
        return AbandonedTransactions.Copy(
            inputs: inputs(in: String(path[..<slash])), inputsAfterReturn: inputs(in: log.abandonedDirectory(for: generation)))
    }

    /// - Returns: why the node cannot return; nil if it restarts in a moment.
    private func admit(_ sighting: GenerationKnowledge.Sighting, abandoning firstIndex: UInt64) async -> String? {
        guard !isAdmitted else { return nil }
        guard !forcesNewCluster else { return "it runs with --force-new-cluster; start it without that option" }
        while isSaving { try? await Task.sleep(for: .milliseconds(10)) }
        await save(sighting, stage: .admitted(abandonsFrom: firstIndex))
        guard isAdmitted else { return "it cannot write to \(log.directory)" }
        logger.notice("the new cluster has admitted this node, so it restarts, and copies the new cluster log")
        Task {
            try? await Task.sleep(for: Self.restartDelay)
            restartProcess()
        }
        return nil
    }

    private static func segments(holding gtids: GTIDSet, among segments: [Segment], end: LogState) -> [Segment] {
        segments.indices.filter { number in
            let after = number + 1 < segments.count ? segments[number + 1].executedBefore.whole : end.executed
            return !after.intersection(gtids).isSubset(of: segments[number].executedBefore.whole)
        }.map { segments[$0] }
    }

    /// The seconds of the first and the last commit. The whole log is searched: the leader may have confirmed what this node has not applied.
    private func times(of gtids: GTIDSet, in state: LogState) async -> ClosedRange<UInt64>? {
        if let lastTimes, lastTimes.gtids == gtids { return lastTimes.times }
        let deadline = ContinuousClock.now + Self.searchTime
        let snapshot = CommittedLog.Snapshot(state: state, visibleIndex: state.visibleIndex, purged: GTIDSet())
        let search = RecoveryPointSearch(log.catalog, snapshot, indexes, isOver: { .now >= deadline })
        let times = try? await NIOThreadPool.singleton.runIfActive { () -> ClosedRange<UInt64>? in
            guard let first = try search.time(ofFirstOf: gtids) else { return nil }
            let last = try search.transactions(1, before: search.end).last?.time ?? first
            return first / 1_000_000...max(first, last) / 1_000_000
        }
        lastTimes = times.map { (gtids, $0) }
        return times
    }
}
