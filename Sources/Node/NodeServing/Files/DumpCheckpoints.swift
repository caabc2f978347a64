import Common
import LogFormat
import LogStore
import NodeBase
import Synchronization

/// A place before an entry, with all that a dump must know to begin there.
struct DumpCheckpoint: Sendable {
    /// The index of the segment's first entry. A reference to the segment would keep its file on the disk after a purge.
    var segmentIndex: UInt64
    /// The entry's index, and where it begins in the segment's file.
    var index: UInt64
    var offset: UInt64
    /// The position of the next event, as readers see it.
    var position: UpstreamPosition
    /// Every transaction before the entry.
    var executed: GTIDSet
    /// The last FORMAT_DESCRIPTION before the entry, and the checksum of its events.
    var format: [UInt8]
    var checksum: ChecksumAlgorithm
    /// The PREVIOUS_GTIDS with which the file begins; nil if it is not known.
    var fileHead: [UInt8]?
    /// Whether ``fileHead`` is the same as for a dump that began with the segment.
    var hasReadHead = true
}

extension DumpCheckpoint {
    /// - Parameters:
    ///   - state: the state before the entry.
    ///   - offset: where the entry begins in the segment's file.
    init(_ state: LogState, in segment: Segment, at offset: UInt64) {
        segmentIndex = segment.firstIndex
        index = state.index + 1
        self.offset = offset
        position = state.start
        executed = state.executed
        format = state.formatDescription
        checksum = state.checksum
        hasReadHead = offset == segment.firstEntryOffset
    }

    /// The place of a mark of the segment's index; nil for the first mark, which saves nothing, and if no dump can begin there.
    init?(mark number: Int, of index: SegmentIndex, in segment: Segment) {
        let state = index.state(atMark: number, after: segment.startState)
        // A dump must see a FORMAT_DESCRIPTION itself to make the PREVIOUS_GTIDS after it.
        guard number > 0, !state.isAfterFormat else { return nil }
        self.init(state, in: segment, at: index.marks[number].place.offset)
    }
}

/// Places that dumps have passed, and at which later dumps can begin.
///
/// Without them, each dump would begin at the start of its segment, and read up to 1 GiB that its reader already has. The marks of an
/// index cannot replace them: the last segment has no index file, and a mark lacks the ``DumpCheckpoint/fileHead``.
final class DumpCheckpoints: Sendable {
    /// Each may keep a GTID set in memory.
    private static let maxCount = 16

    /// Bytes of a segment's file between two places.
    let distance: UInt64
    /// Ascending.
    private let list = Mutex<[DumpCheckpoint]>([])

    init(distance: UInt64 = SegmentIndexBuilder.defaultMarkDistance) { self.distance = distance }

    /// Keeps a place, unless there is another one near it or there are enough newer ones.
    func note(_ checkpoint: DumpCheckpoint) {
        list.withLock { list in
            let next = list.firstIndex { $0.index >= checkpoint.index } ?? list.count
            let neighbours = list[max(0, next - 1)..<min(list.count, next + 1)]
            let isNear = neighbours.contains {
                $0.segmentIndex == checkpoint.segmentIndex
                    && max($0.offset, checkpoint.offset) - min($0.offset, checkpoint.offset) < distance
            }
            guard !isNear else { return }
            list.insert(checkpoint, at: next)
            if list.count > Self.maxCount { list.removeFirst() }
        }
    }

    /// The last place in a segment from which a reader gets everything that it lacks.
    func last(in segment: Segment, holding held: GTIDSet) -> DumpCheckpoint? {
        last(in: segment) { $0.executed.isSubset(of: held) }
    }

    /// The last place from which a reader gets everything after the place that it asked for.
    func last(before place: BinlogFiles.Place) -> DumpCheckpoint? {
        last(in: place.segment) { place.isReached(fromEntry: $0.index, at: $0.position) }
    }

    private func last(in segment: Segment, where isBefore: (DumpCheckpoint) -> Bool) -> DumpCheckpoint? {
        list.withLock { $0 }.last { $0.segmentIndex == segment.firstIndex && isBefore($0) }
    }
}
