import Common
import LogFormat
import LogStore
import NodeBase
import NodeConsensus

/// The part of a dump that reads: its place in the committed log, and what is known there about the upstream's file.
///
/// It is a class, because its other properties are used while ``reader`` lends out bytes.
final class LogCursor {
    private let committed: CommittedLog
    private let checkpoints: DumpCheckpoints

    // MARK: The place in the log

    private(set) var segment: Segment
    private(set) var supply: SegmentSupply
    var reader: SegmentReader
    /// The entry to which ``position`` belongs. With a later one, the end of an earlier file would count as a reader's beginning.
    private(set) var entryIndex: UInt64 = 0
    /// Whether the current entry is a part of a transaction that has more parts.
    private(set) var isInRun = false
    /// Where the next event of the current entry stands.
    var position: UpstreamPosition
    /// The names that readers see of the files in ``segment``.
    var names: ServedNames
    /// The visible index at the last call of ``nextEntry()``.
    private(set) var lastVisible: UInt64 = 0
    /// Every transaction before the current place.
    var walked: GTIDSet
    /// From here on in the segment's file, the next checkpoint is due.
    private var checkpointOffset: UInt64

    // MARK: Entries in blocks

    /// If it is set, later entries do not count as visible. It must not be below ``lastVisible``.
    var limit: UInt64?
    /// How the cursor may read ahead; nil if it may not.
    var readAheadOptions: ReadAhead.Options? { didSet { readAhead = nil } }
    private var readAhead: ReadAhead?
    /// The cursor reads the segment's file itself up to here. Otherwise each entry that is too large for a block would begin a new attempt.
    private var readAheadOffset: UInt64 = 0
    /// Whether the last call of ``nextEntry()`` has returned nil because another thread still reads the entry.
    private(set) var isAwaitingBlock = false

    // MARK: The upstream's file

    private(set) var format: [UInt8]
    /// The checksum of the file's events.
    private(set) var checksum: ChecksumAlgorithm
    /// Whether the last event was a FORMAT_DESCRIPTION. In the upstream's file, a PREVIOUS_GTIDS follows it, which is not stored.
    var isAfterFormat = false
    /// The PREVIOUS_GTIDS at the beginning of the file; nil if it is not known.
    var fileHead: [UInt8]?
    /// Whether ``fileHead`` is the same as for a dump that began with the segment.
    private var hasReadHead: Bool

    init(at start: ReplicaStart, committed: CommittedLog, checkpoints: DumpCheckpoints) {
        supply = start.supply
        self.committed = committed
        self.checkpoints = checkpoints
        let (segment, checkpoint) = (start.segment, start.checkpoint)
        self.segment = segment
        reader = SegmentReader(segment: segment, at: checkpoint.offset, index: checkpoint.index)
        names = ServedNames(segment.startState)
        position = checkpoint.position
        walked = checkpoint.executed
        checkpointOffset = checkpoint.offset + checkpoints.distance
        format = checkpoint.format
        checksum = checkpoint.checksum
        fileHead = checkpoint.fileHead
        hasReadHead = checkpoint.hasReadHead
    }

    /// Whether ``segment`` is read from the archive, so that reading blocks on its store.
    var isArchived: Bool { supply.archive != nil }

    /// Whether more is visible than has been read.
    var isBehind: Bool { lastVisible < limit ?? committed.visibleIndex }

    // MARK: - Entries

    /// Moves to the next entry of the segment.
    ///
    /// - Returns: nil if the segment has no further entry that is visible, or ``isAwaitingBlock``.
    /// - Throws: ``LogError`` if the file cannot be read or is damaged.
    func nextEntry() throws(LogError) -> EntryHeader? {
        let visible = limit ?? committed.visibleIndex
        lastVisible = visible
        isAwaitingBlock = false
        if readAheadOptions != nil, let place = reader.placeToRead(through: visible) { takeBlock(at: place) }
        return isAwaitingBlock ? nil : try reader.nextEntry(through: visible)
    }

    private func takeBlock(at place: EntryBlock.Place) {
        if readAhead == nil, let options = readAheadOptions, place.offset >= readAheadOffset,
            place.offset + ReadAhead.minBytes <= segment.byteCount
        {
            readAhead = ReadAhead(segment, from: place, committed: committed, options: options)
        }
        switch readAhead?.next() {
        case .block(let block): if block.contains(place) { reader.use(block) } else { readAhead = nil }
        case .notYet: isAwaitingBlock = true
        case .ended: (readAhead, readAheadOffset) = (nil, place.offset + 4 * ReadAhead.minBytes)
        case nil: break
        }
    }

    /// Frees what was read and not used yet. It is read again when it is needed.
    func releaseBuffers() {
        readAhead = nil
        reader.releaseBuffer()
    }

    /// Begins an entry with events that ``nextEntry()`` has returned. ``position`` stays before it until ``move(to:in:)``.
    ///
    /// - Returns: where its first event stands.
    func enter(_ header: EntryHeader) -> UpstreamPosition {
        isInRun = header.chunk == .begin || header.chunk == .middle
        return UpstreamPosition(file: names.name(of: header.file), offset: header.position)
    }

    /// Moves to the first event of the current entry.
    func move(to start: UpstreamPosition, in header: EntryHeader) {
        (entryIndex, position) = (header.index, start)
        if reader.entryOffset >= checkpointOffset, header.chunk == .whole || header.chunk == .begin { noteCheckpoint(header) }
    }

    /// Lets later dumps begin with the current entry, of which nothing has been read yet.
    private func noteCheckpoint(_ header: EntryHeader) {
        checkpointOffset = reader.entryOffset + checkpoints.distance
        guard hasReadHead, !isArchived else { return }
        checkpoints.note(
            DumpCheckpoint(
                segmentIndex: segment.firstIndex, index: header.index, offset: reader.entryOffset, position: position, executed: walked,
                format: format, checksum: checksum, fileHead: fileHead))
    }

    // MARK: - Segments

    /// The segment after the current one; nil if none was visible at the last call of ``nextEntry()``.
    ///
    /// - Throws: as ``SegmentSupply/next(after:through:)``.
    func nextSegment() throws -> (segment: Segment, supply: SegmentSupply)? {
        try supply.next(after: segment, through: lastVisible)
    }

    /// See ``SegmentSupply/fetchAhead(of:)``.
    func fetchAhead() { supply.fetchAhead(of: reader.offset) }

    /// Moves to the beginning of a segment that ``nextSegment()`` has returned.
    func enter(_ next: Segment, from supply: SegmentSupply) {
        self.supply = supply
        // This includes skipped transactions, which have no events.
        walked = next.startState.executed
        segment = next
        reader = SegmentReader(segment: next)
        (readAhead, readAheadOffset) = (nil, 0)
        checkpointOffset = checkpoints.distance
        names = ServedNames(next.startState)
        format = next.startState.formatDescription
        checksum = next.startState.checksum
        hasReadHead = true
    }

    // MARK: - Events

    /// Makes sure that the next bytes of an archived entry can be read. No error can be sent once their event has begun.
    ///
    /// - Throws: ``LogError`` if they are damaged, or the store fails.
    func checkArchived(byteCount: Int) throws(LogError) {
        let step = SegmentReader.bufferBytes
        let buffered = try reader.fillPayload(atLeast: min(byteCount, step))
        guard buffered < byteCount else { return }
        // To read one byte, the archive checks the whole frame with it, which is larger than a step.
        let byte = UnsafeMutableRawBufferPointer.allocate(byteCount: 1, alignment: 1)
        defer { byte.deallocate() }
        for distance in stride(from: buffered, to: byteCount + step, by: step) {
            try segment.read(at: reader.offset + UInt64(min(distance, byteCount - 1)), into: byte)
        }
    }

    /// The header of ``format``; nil if there is none.
    var formatHeader: EventHeader? {
        let format = format
        return try? EventHeader(decoding: format.span.bytes)
    }

    /// Takes note of the FORMAT_DESCRIPTION with which one of the upstream's files begins.
    ///
    /// - Throws: ``CodecError`` if the event cannot be read.
    func beginFile(with event: RawSpan) throws(CodecError) {
        format = event.array
        checksum = try FormatDescriptionEvent(decoding: event).checksum ?? .none
        isAfterFormat = true
        fileHead = nil
        hasReadHead = true
    }

    /// The error for bytes of the current segment that cannot be right.
    func damaged(_ reason: String) -> LogError {
        LogError(.corruption, file: segment.path, reason)
    }
}
