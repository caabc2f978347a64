import LogFormat
import LogStore
import Logging
import NIOCore
import NIOEmbedded

@testable import NodeConsensus
@testable import NodePeers
@testable import Raft

/// A node's process from its start to its death, and its state at the last check.
final class Life: @unchecked Sendable {  // The simulation has one thread.
    let node: SimulatedNode
    let loop: EmbeddedEventLoop
    let log: Log
    let run: PeerRun
    let consensus: Consensus
    let upstream = SimulatedUpstream()
    var follower: SegmentFollower
    /// The feature levels that other nodes have reported, and when, in microseconds.
    var levels: [MemberID: (level: FeatureLevel, term: UInt64, time: UInt64)] = [:]
    /// Segments that the node knows to be damaged.
    var damaged: Set<UInt64> = []
    /// Reads the entries for appends that are not in memory.
    var storedEntries: StoredEntries

    /// All entries of the log, written or not; `view[0]` is entry 1.
    var view: [Mark]
    /// The disk is writing.
    var isWriting = false
    var term: UInt64
    var commitIndex: UInt64
    var appliedIndex: UInt64
    var visibleIndex: UInt64
    /// The members after the last step. They decide about everything that is committed in the next step.
    var configuration: ConfigurationEntry

    /// The parts of a `Consensus`, besides the log.
    struct Parts {
        var committed: CommittedLog
        /// The state after the last entry that is known to be committed.
        var known: LogState
        var raft: Raft
    }

    init(_ node: SimulatedNode, _ loop: EmbeddedEventLoop, _ log: Log, _ run: PeerRun, _ state: LogState, view: [Mark], _ parts: Parts) {
        self.node = node
        self.loop = loop
        self.log = log
        self.run = run
        self.view = view
        var logger = Logger(label: "simulation", factory: { _ in SwiftLogNoOpLogHandler() })
        logger.logLevel = .critical
        consensus = Consensus(
            loop: loop, log: log, state: state, committedState: parts.known, raft: parts.raft, committed: parts.committed, logger: logger,
            clock: { 1_700_000_000_000 + loop.now.uptimeNanoseconds / 1_000_000 })
        follower = SegmentFollower(log.catalog)
        storedEntries = StoredEntries(catalog: log.catalog)
        term = parts.raft.term
        commitIndex = parts.raft.commitIndex
        appliedIndex = parts.known.index
        visibleIndex = parts.committed.visibleIndex
        configuration = parts.raft.configurations.current
    }

    var isLeader: Bool { consensus.raft.role == .leader }

    /// Ends the process. It sends nothing more.
    func end() {
        consensus.stop()
        try? loop.syncShutdownGracefully()
    }
}
