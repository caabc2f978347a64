import Common
import LogFormat
import LogStore
import NIOCore
import NodeBase
import NodeConsensus
import Synchronization

/// What the archive needs from its node: the log, consensus and clocks. The simulation has its own.
protocol ArchiveHost: Sendable {
    var log: Log { get }
    var snapshot: CommittedLog.Snapshot { get }
    var generations: GenerationWatch { get }
    /// The term in which this node leads and has applied its own first entry. From then on it has applied all that earlier leaders have archived.
    var leadingTerm: UInt64? { get }
    /// Milliseconds of a clock that is never set.
    var uptime: UInt64 { get }
    /// Seconds since 1970.
    var time: UInt64 { get }

    func random() -> UInt32

    /// Calls `proposal` on the loop of consensus, and blocks until the outcome is known or the time for that is over.
    ///
    /// - Throws: what `proposal` throws.
    func propose(
        _ proposal: @escaping @Sendable (Consensus, @escaping @Sendable (Consensus.Outcome) -> Void) throws -> Void
    ) throws -> Consensus.Outcome
}

extension ArchiveHost {
    var catalog: SegmentCatalog { log.catalog }

    /// The last generation that the committed log has claimed.
    var generation: Generation { snapshot.state.settings.failover.generation }

    /// The first segment of the log that no committed entry has purged.
    var firstLocalIndex: UInt64 { catalog.purgeFloor(snapshot.state) }

    /// Changes the archive's settings, as ``changeSettings(in:_:)`` does.
    func changeArchive(in term: UInt64, _ change: @escaping @Sendable (inout ArchiveSettings?, LogState) throws -> Void) throws {
        try changeSettings(in: term) { try change(&$0.archive, $1) }
    }

    /// Changes the cluster's settings, if this node still leads in `term`, and blocks until the change is committed.
    ///
    /// - Parameter change: gets the last settings in the log, committed or not, and the state that they are a part of.
    /// - Throws: what `change` throws; ``ArchiveRefusal`` if the change is not known to be committed.
    func changeSettings(in term: UInt64, _ change: @escaping @Sendable (inout ClusterSettings, LogState) throws -> Void) throws {
        let outcome = try propose { consensus, completion in
            // What a leader has seen in the store is outdated if another one has led since.
            guard consensus.term == term, !consensus.isTransferring else { return completion(.rejected) }
            let state = consensus.latestState
            try consensus.changeSettings({ try change(&$0, state) }, completion: completion)
        }
        switch outcome {
        case .committed: return
        case .rejected: throw ArchiveRefusal.notLeader
        case .unknown: throw ArchiveRefusal.undecided
        }
    }

    /// Changes the settings of the archive that `seen` describes.
    ///
    /// - Parameter drill: the record that the change depends on; nil if it does not.
    /// - Throws: as ``changeArchive(in:_:)`` does; ``ArchiveRefusal`` if the archive has another place, timeline or pause by now, or the cluster
    ///   has another record.
    func change(
        _ seen: ArchiveSettings, in term: UInt64, given drill: DrillRecord? = nil,
        _ change: @escaping @Sendable (inout ArchiveSettings) throws -> Void
    ) throws {
        try changeArchive(in: term) { archive, state in
            guard drill == nil || drill == state.settings.drill else { throw ArchiveRefusal.changed }
            guard var next = archive, next.url == seen.url, next.timeline == seen.timeline, next.pause == seen.pause else {
                throw ArchiveRefusal.changed
            }
            try change(&next)
            archive = next
        }
    }
}

/// The ``ArchiveHost`` of a running node. Its calls must not be made on an event loop.
final class ConsensusHost: ArchiveHost {
    /// Without a majority, a proposal may never be decided.
    private static let proposalMilliseconds: UInt64 = 8000

    private let consensus: Consensus
    private let isClosed = Mutex(false)

    init(_ consensus: Consensus) { self.consensus = consensus }

    var log: Log { consensus.log }
    var snapshot: CommittedLog.Snapshot { consensus.committed.snapshot }
    var generations: GenerationWatch { consensus.generations }

    var leadingTerm: UInt64? {
        let role = consensus.currentRole
        return role.isLeader && snapshot.state.term == role.term ? role.term : nil
    }

    var uptime: UInt64 { NIODeadline.now().uptimeNanoseconds / 1_000_000 }
    var time: UInt64 { UnixTime.now.seconds }

    func random() -> UInt32 { .random(in: 0 ... .max) }

    func propose(
        _ proposal: @escaping @Sendable (Consensus, @escaping @Sendable (Consensus.Outcome) -> Void) throws -> Void
    ) throws -> Consensus.Outcome {
        let answer = Answer()
        let isSent = isClosed.withLock { isClosed in
            guard !isClosed else { return false }
            consensus.loop.execute { [consensus, origin = ChangeOrigin.current] in
                ChangeOrigin.$current.withValue(origin) {
                    do { try proposal(consensus) { answer.set(.success($0)) } } catch { answer.set(.failure(error)) }
                }
            }
            return true
        }
        return isSent ? try answer.wait(until: .inMilliseconds(Self.proposalMilliseconds)) : .rejected
    }

    /// Rejects all later proposals. A thread that the store has held up may make one when the node's event loop has ended.
    func close() { isClosed.withLock { $0 = true } }

    private final class Answer: @unchecked Sendable {  // The monitor protects the result.
        private let monitor = Monitor()
        private var result: Result<Consensus.Outcome, any Error>?

        func set(_ result: Result<Consensus.Outcome, any Error>) {
            monitor.locked {
                self.result = result
                monitor.changed()
            }
        }

        func wait(until deadline: MonotonicTime) throws -> Consensus.Outcome {
            try monitor.locked {
                while result == nil, monitor.wait(until: deadline) {}
                return try result?.get() ?? .unknown
            }
        }
    }
}
