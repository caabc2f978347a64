import Common
import LogFormat

/// The state with which a segment begins. It stores the fields that change with most segments, and shares all others with the segment before it.
///
/// A whole ``LogState`` has the history and several GTID sets. One for each segment would take gigabytes in an old log.
struct CompactState: Sendable {
    private final class Shared: Sendable {
        /// The fields that a ``CompactState`` stores itself do not count.
        let state: LogState

        init(_ state: LogState) { self.state = state }
    }

    private var shared: Shared
    private let index: UInt64
    private let term: UInt64
    private let chain: Chain
    private let file: [UInt8]
    private let position: UInt64
    private let purgeFloor: UInt64
    private let consumers: [ClusterSettings.Consumer]
    /// Without its purged set, which is `archivePurged`.
    private let archive: ArchiveSettings?
    private let archivePurged: CompactGTIDSet
    let formatDescription: [UInt8]
    let executed: CompactGTIDSet
    let abortedRunIndex: UInt64
    let segment: SegmentExtent
    let segmentBeganAt: UInt64

    /// - Parameter earlier: any state. It only decides how much memory this one takes.
    init(_ state: LogState, after earlier: CompactState?) {
        var state = state
        executed = CompactGTIDSet(state.executed, after: earlier?.executed)
        archivePurged = CompactGTIDSet(state.settings.archive?.purged ?? GTIDSet(), after: earlier?.archivePurged)
        state.executed = GTIDSet()
        state.settings.archive?.purged = GTIDSet()
        let before = earlier?.withoutSets
        if let before { state.shareStorage(with: before) }
        (index, term, chain, file, position) = (state.index, state.term, state.chain, state.file, state.position)
        (purgeFloor, consumers, archive) = (state.purgeFloor, state.settings.consumers, state.settings.archive)
        (formatDescription, abortedRunIndex) = (state.formatDescription, state.abortedRunIndex)
        (segment, segmentBeganAt) = (state.segment, state.segmentBeganAt)
        shared = earlier?.shared ?? Shared(state)
        if withoutSets != state { shared = Shared(state) }
    }

    var clusterID: SourceID { shared.state.clusterID }
    var epoch: UInt64 { shared.state.epoch }

    /// The whole state. This takes time and memory for each source of its GTID sets.
    var whole: LogState {
        var state = withoutSets
        state.executed = executed.whole
        state.settings.archive?.purged = archivePurged.whole
        return state
    }

    private var withoutSets: LogState {
        var state = shared.state
        (state.index, state.term, state.chain, state.file, state.position) = (index, term, chain, file, position)
        (state.purgeFloor, state.abortedRunIndex) = (purgeFloor, abortedRunIndex)
        (state.segment, state.segmentBeganAt) = (segment, segmentBeganAt)
        state.settings.consumers = consumers
        state.settings.archive = archive
        // An assignment decodes the event.
        if state.formatDescription != formatDescription { state.formatDescription = formatDescription }
        return state
    }
}

extension LogState {
    /// Lets the fields that may be large use the memory of equal ones in another state. No value changes.
    fileprivate mutating func shareStorage(with other: LogState) {
        func share<Value: Equatable>(_ value: inout Value, _ equal: Value) { if value == equal { value = equal } }
        share(&membership, other.membership)
        share(&lost, other.lost)
        share(&file, other.file)
        share(&formatDescription, other.formatDescription)
        share(&settings.upstream, other.settings.upstream)
        share(&settings.users, other.settings.users)
        share(&settings.consumers, other.settings.consumers)
        share(&settings.failover, other.settings.failover)
        share(&settings.history, other.settings.history)
        share(&settings.drill, other.settings.drill)
        share(&settings.tls, other.settings.tls)
        share(&settings.formerSettings, other.settings.formerSettings)
        guard var archive = settings.archive, let earlier = other.settings.archive else { return }
        share(&archive.sealedCredentials, earlier.sealedCredentials)
        share(&archive.sealedKeys, earlier.sealedKeys)
        share(&archive.timelines, earlier.timelines)
        share(&archive.findings, earlier.findings)
        settings.archive = archive
    }
}
