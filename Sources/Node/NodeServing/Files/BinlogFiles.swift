import Common
import LogFormat
import LogStore
import MySQLWire
import NodeBase
import NodeConsensus

/// Finds the upstream's binlog files, and positions in them, in the log.
///
/// All names are those that readers see (``ServedNames``). In a log that an older release began, two files may have the same name, because
/// another server became the primary. Then the newer file counts.
///
/// The answers follow from the ``FilePart``s of the segments, which the ``SegmentIndexCache`` reads when they are first needed.
final class BinlogFiles: Sendable {
    /// Where a dump by file and position begins.
    struct Place: Sendable {
        /// The segment to begin with.
        var segment: Segment
        /// No entry before this one has the event that was asked for.
        var firstIndex: UInt64
        var position: UpstreamPosition
        /// Whether this node has not applied the log up to this place yet.
        var isAhead = false
        /// Whether the dump begins with the first event from ``firstIndex`` on, at whatever position.
        var isNextEvent = false
        /// The log's end, if nothing before it has to be read.
        var end: DumpCheckpoint?

        /// Whether a reader gets everything after this place if its dump begins with an entry of the segment.
        ///
        /// - Parameter start: the position of the next event there.
        func isReached(fromEntry index: UInt64, at start: UpstreamPosition) -> Bool {
            if index <= firstIndex { return true }
            // From the first entry on, there are only events of the same file up to the place. A file that begins after that entry is a later
            // one with the same name.
            return !isNextEvent && start.file == position.file && start.offset <= position.offset
                && start.offset > BinlogDumpGTIDCommand.firstEventPosition
        }
    }

    struct File: Hashable, Sendable {
        var name: [UInt8]
        /// The position of the first event that the log has of the file.
        var start: UInt64
        /// In bytes, as far as the size is known.
        var byteCount: UInt64
    }

    /// Thrown if more than ``maxReadBytes`` of a segment may have to be read for an answer.
    struct Unread: Error {
        var segment: Segment
        var visibleIndex: UInt64
    }

    /// The most that is read for an answer on the caller's thread. More is read on another thread.
    static let maxReadBytes: UInt64 = 2 << 20

    let checkpoints: DumpCheckpoints
    private let indexes: SegmentIndexCache
    private let readers: FilePartReaders
    private let onFailure: @Sendable (any Error) -> Void

    /// - Parameter onFailure: called on any thread when a segment cannot be read and its files are listed without it.
    init(
        _ indexes: SegmentIndexCache, checkpoints: DumpCheckpoints = DumpCheckpoints(),
        onFailure: @escaping @Sendable (any Error) -> Void = { _ in }
    ) {
        self.indexes = indexes
        self.checkpoints = checkpoints
        self.onFailure = onFailure
        readers = FilePartReaders(indexes, onFailure: onFailure)
    }

    // MARK: - Places

    /// Finds where a dump from `target` on begins.
    ///
    /// The positions at which the segments begin show which of them may have the target. Mostly only that one is read.
    ///
    /// - Parameters:
    ///   - segments: those with events, ascending; at least one.
    ///   - canWait: whether the dump may wait for a place that the log has not reached yet.
    /// - Throws: ``DumpFailure`` with MySQL's error if there is no such place; ``LogError`` if the log cannot be read; ``Unread`` if much
    ///   has to be read first: call ``read(_:then:)``, and then this function again.
    func find(_ target: UpstreamPosition, in segments: [Segment], _ snapshot: CommittedLog.Snapshot, canWait: Bool) throws -> Place {
        readers.forgetFailures(before: segments[0])
        let visible = snapshot.visibleIndex
        return try Self.find(target, in: segments, snapshot, canWait: canWait) { segment in
            guard indexes.knownParts(of: segment, through: visible).unreadBytes > Self.maxReadBytes else {
                return try indexes.readParts(of: segment, through: visible)
            }
            throw readers.takeFailure(of: segment) ?? Unread(segment: segment, visibleIndex: visible)
        }
    }

    /// The last mark in a closed segment's index file from which a dump reaches a place; nil if there is none. It reads that file.
    func mark(before place: Place, through visible: UInt64) -> DumpCheckpoint? {
        guard let index = indexes.stored(place.segment, through: visible) else { return nil }
        var names = ServedNames(place.segment.startState)
        for (number, mark) in index.marks.enumerated().reversed() {
            let start = UpstreamPosition(file: names.name(of: mark.place.file), offset: mark.place.position)
            guard place.isReached(fromEntry: mark.place.index, at: start) else { continue }
            if let checkpoint = DumpCheckpoint(mark: number, of: index, in: place.segment) { return checkpoint }
        }
        return nil
    }

    private static func find(
        _ target: UpstreamPosition, in segments: [Segment], _ snapshot: CommittedLog.Snapshot, canWait: Bool,
        parts: (Segment) throws -> [FilePart]
    ) throws -> Place {
        guard target.offset >= BinlogDumpGTIDCommand.firstEventPosition else { throw DumpFailure.positionTooLow }
        let end = snapshot.binlogEnd
        var place = Place(segment: segments[segments.count - 1], firstIndex: snapshot.visibleIndex + 1, position: target)
        // A node that has just started, or runs an older release, may have shown a position inside an incomplete transaction as the end.
        // The reader gets the whole transaction.
        place.isNextEvent =
            target == end || target == snapshot.state.binlogEnd
            || (target.file == end.file && snapshot.state.isInPreviousGTIDs(target.offset))
        let state = snapshot.state
        if state.index == snapshot.visibleIndex, state.segment.firstIndex == place.segment.firstIndex {
            place.end = DumpCheckpoint(state, in: place.segment, at: state.segment.byteCount)
        }
        if place.isNextEvent { return place }
        place.isAhead = true
        if target.file == end.file, target.offset > end.offset {
            guard canWait else { throw DumpFailure.positionTooHigh }
            return place
        }
        var isFirst = true
        // The next position that the log has in the file, if that is after the target.
        var next: UInt64?
        var segmentEnd: UpstreamPosition? = end
        for (index, segment) in segments.enumerated().reversed() {
            defer { segmentEnd = index > 0 ? segments[index - 1].end(before: segment) : nil }
            let start = segment.start
            // The transaction after an aborted one begins at the same position, which is before the segment's own start.
            let mayBeginEarlier = segment.startState.abortedRunIndex != 0 && start.file == target.file
            let mayHold = isFirst ? target.isAtOrAfter(start) : segment.mayHold(target, before: segmentEnd)
            guard mayHold || mayBeginEarlier else {
                if start.file == target.file, start.offset > target.offset { next = start.offset }
                continue
            }
            isFirst = false
            if let found = try find(target, in: segment, parts(segment), &next, snapshot) { return found }
        }
        // No later file will have one of the upstream's own names.
        guard state.otherName(ofUpstreamFile: target.file) == nil, !state.isOfReplacedCluster(target.file) else {
            throw DumpFailure.unknownFile
        }
        guard canWait, next == nil, target.isComparable(to: end), target.isAtOrAfter(end) else { throw DumpFailure.unknownFile }
        return place
    }

    /// Finds where a dump from `target` on begins in one closed segment. It reads only the part around the target, on this thread.
    ///
    /// - Parameters:
    ///   - checkpoints: places in the segment, ascending.
    ///   - next: the state with which the next segment begins.
    /// - Returns: also the checkpoint to begin at; nil for the segment's beginning.
    /// - Throws: as ``find(_:in:_:canWait:)``, but never ``Unread``.
    static func find(
        _ target: UpstreamPosition, in segment: Segment, between checkpoints: [DumpCheckpoint], before next: LogState
    ) throws -> (place: Place, checkpoint: DumpCheckpoint?) {
        let ordered = checkpoints.filter { $0.position.isComparable(to: target) }
        let earlier = ordered.prefix { !$0.position.isAtOrAfter(target) }
        let later = ordered.dropFirst(earlier.count).first { $0.position != target }
        // Not the last one: a target shortly after a file's end is only known by the events before it.
        var found = FileParts(after: segment.startState, next: earlier.dropLast().last.map { ($0.index, $0.offset) })
        let snapshot = CommittedLog.Snapshot(state: next, visibleIndex: later.map { $0.index - 1 } ?? next.index, purged: GTIDSet())
        try found.read(segment, through: snapshot.visibleIndex)
        let place = try find(target, in: [segment], snapshot, canWait: false) { _ in found.parts }
        return (place, earlier.last { place.isReached(fromEntry: $0.index, at: $0.position) })
    }

    /// - Parameter next: the next position that the log has in the target's file after this segment; set to the one in the segment.
    /// - Returns: nil if an older segment may have the target, or none.
    private static func find(
        _ target: UpstreamPosition, in segment: Segment, _ parts: [FilePart], _ next: inout UInt64?, _ snapshot: CommittedLog.Snapshot
    ) throws -> Place? {
        let (state, end) = (snapshot.state, snapshot.binlogEnd)
        for part in parts.reversed() {
            // This part belongs to another file, or to an older one with the same name. A gap inside a file is not an error: an operator has skipped
            // transactions there.
            if let next, part.file != target.file || part.end > next { throw DumpFailure.unknownFile }
            guard part.file == target.file else {
                guard try leads(part, to: target, in: segment, snapshot) else { continue }
                return Place(segment: segment, firstIndex: part.last.index + 1, position: target)
            }
            let previousGTIDsBytes = max(segment.startState.previousGTIDsBytes, state.previousGTIDsBytes)
            if let opening = part.opening, target.offset > opening.formatEnd, target.offset <= opening.formatEnd + previousGTIDsBytes,
                try target.offset <= opening.event.position || !isEvent(at: target.offset, after: opening, in: segment, snapshot)
            {
                return Place(segment: segment, firstIndex: opening.event.index, position: target, isNextEvent: true)
            }
            guard target.offset >= part.start else {
                next = part.start
                continue
            }
            if target.offset <= part.end { return Place(segment: segment, firstIndex: part.firstIndex, position: target) }
            if part.isHead, target.offset <= part.end + previousGTIDsBytes {
                return Place(segment: segment, firstIndex: part.firstIndex + 1, position: target, isNextEvent: true)
            }
            guard next == nil else { throw DumpFailure.unknownFile }
            // The upstream closed the file with a STOP, which is not stored.
            let stopBytes = UInt64(EventHeader.byteCount + segment.checksum.byteCount)
            guard part.file == end.file || target.offset <= part.end + stopBytes else { throw DumpFailure.positionTooHigh }
            return Place(segment: segment, firstIndex: part.firstIndex, position: target)
        }
        // The reader has the part of the file that is in earlier segments.
        let start = segment.startState
        guard target == segment.start, !start.isFirstContact || start.beginsFirstFile, !start.isAfterFormat else { return nil }
        return Place(segment: segment, firstIndex: segment.firstIndex, position: target, isNextEvent: true)
    }

    /// Whether an event begins or ends at `position`, which is shortly after a file's first event.
    ///
    /// A reader may know the end of the PREVIOUS_GTIDS from a time when the file had no other event. The upstream's own PREVIOUS_GTIDS may
    /// be smaller. Then this position may be inside an event.
    private static func isEvent(
        at position: UInt64, after opening: FilePart.Opening, in segment: Segment, _ snapshot: CommittedLog.Snapshot
    ) throws -> Bool {
        var reader = SegmentReader(segment: segment, at: opening.event.offset, index: opening.event.index)
        var place = opening.event.position
        while place < position, let entry = try reader.nextEntry(through: snapshot.visibleIndex) {
            guard entry.kind == .events else { continue }
            guard entry.position >= place else { return false }
            place = entry.position
            while place < position, reader.payloadRemaining > 0 {
                let header = try nextEvent(&reader)
                reader.consumePayload(Int(header.eventLength))
                place += UInt64(header.eventLength)
            }
        }
        return place == position
    }

    /// Whether a part ends with the ROTATE that leads to `target`, and the log has nothing of that file, because the upstream began it and then died
    /// or was restarted. A reader at this position gets the next events of the log.
    private static func leads(
        _ part: FilePart, to target: UpstreamPosition, in segment: Segment, _ snapshot: CommittedLog.Snapshot
    ) throws -> Bool {
        guard target.offset == BinlogDumpGTIDCommand.firstEventPosition, target.isInNextFile(after: part.file) else { return false }
        var reader = SegmentReader(segment: segment, at: part.last.offset, index: part.last.index)
        guard try reader.nextEntry(through: snapshot.visibleIndex) != nil else { return false }
        while reader.payloadRemaining > 0 {
            let header = try nextEvent(&reader)
            let length = Int(header.eventLength)
            if header.type == .rotate, length <= SegmentReader.bufferBytes {
                _ = try reader.fillPayload(atLeast: length)
                var names = ServedNames(segment.startState)
                let rotate = try RotateEvent(decoding: reader.payload(length), checksum: segment.checksum)
                return names.name(of: rotate.fileName.array) == target.file
            }
            reader.consumePayload(length)
        }
        return false
    }

    /// The header of the next event in the current entry.
    static func nextEvent(_ reader: inout SegmentReader) throws -> EventHeader {
        let count = try reader.fillPayload(atLeast: EventHeader.byteCount)
        let header = try EventHeader(decoding: reader.payload(count))
        guard UInt64(header.eventLength) <= reader.payloadRemaining else {
            throw LogError(.corruption, file: reader.segment.path, offset: reader.offset, "an event extends past the end of its log entry")
        }
        return header
    }

    /// Reads what ``find(_:in:_:canWait:)`` lacked, on another thread. A segment is read once for all clients that need it.
    ///
    /// - Parameter completion: called on any thread.
    func read(_ unread: Unread, then completion: @escaping @Sendable () -> Void) {
        readers.read(unread.segment, through: unread.visibleIndex, keepsFailure: true, then: completion)
    }

    // MARK: - The list

    /// Every file that a dump may begin with, in the order of the log.
    ///
    /// For segments that have not been read yet, it has all names but not all sizes; see ``readAll(_:_:then:)``.
    func files(in segments: [Segment], _ snapshot: CommittedLog.Snapshot) -> [File] {
        let (visible, end) = (snapshot.visibleIndex, snapshot.binlogEnd)
        if !mustReadLong(segments, snapshot) {
            for segment in segments { do { try indexes.readParts(of: segment, through: visible) } catch { onFailure(error) } }
        }
        var list = BinlogFileList()
        for (index, segment) in segments.enumerated() {
            let known = indexes.knownParts(of: segment, through: visible)
            if segment.startState.beginsFirstFile { list.append(segment.start) }
            for part in known.parts { list.append(part) }
            guard known.unreadBytes > 0 else { continue }
            if known.parts.isEmpty { list.append(segment.start) }
            let isLast = index == segments.count - 1
            if let end = isLast ? end : segment.end(before: segments[index + 1]) { list.fill(to: end, logBytes: segment.byteCount) }
        }
        return list.files(endingAt: end)
    }

    /// Whether the sizes of all files may need so much reading that an event loop should not do it.
    func mustReadLong(_ segments: [Segment], _ snapshot: CommittedLog.Snapshot) -> Bool {
        segments.reduce(0) { $0 + indexes.knownParts(of: $1, through: snapshot.visibleIndex).unreadBytes } > Self.maxReadBytes
    }

    /// Reads what is needed for the sizes of all files, on another thread, and once for all clients that ask.
    ///
    /// - Parameter completion: called on any thread.
    func readAll(_ segments: [Segment], _ snapshot: CommittedLog.Snapshot, then completion: @escaping @Sendable () -> Void) {
        readers.readAll(segments, through: snapshot.visibleIndex, then: completion)
    }
}

extension Segment {
    /// The position of the segment's first event, as readers see it.
    var start: UpstreamPosition { startState.start }

    /// A position, as readers see it, at which all of the segment's events have ended.
    ///
    /// - Parameter next: the segment that follows.
    /// - Returns: nil if it is not known, because the names in `next` are those of another server.
    fileprivate func end(before next: Segment) -> UpstreamPosition? {
        next.epoch == epoch || !ServedNames(next.startState).areUpstreams ? next.startState.binlogEnd : nil
    }

    /// Whether the segment may have the event at a position, judging by its beginning and end.
    fileprivate func mayHold(_ place: UpstreamPosition, before end: UpstreamPosition?) -> Bool {
        let start = start
        guard let end, end.isComparable(to: start) else { return place.isAtOrAfter(start) }
        // The files' numbers begin again inside the segment, so they do not show whether it has the position.
        guard end.isAtOrAfter(start) else { return true }
        // Release 0.1.0 wrote another server's files to the same segment. Their numbers may be lower.
        if startState.settings.featureLevel < .two { return place.isAtOrAfter(start) }
        return place.isComparable(to: start) && place.isAtOrAfter(start) && end.isAtOrAfter(place)
    }
}

extension CommittedLog.Snapshot {
    /// The position of the upstream's next transaction, as readers see it.
    ///
    /// The end of the log may be inside a transaction. A reader that began there would get only the rest of it.
    var binlogEnd: UpstreamPosition {
        guard let incomplete, incomplete.epoch == state.epoch, incomplete.file == state.file, incomplete.position < state.position else {
            return state.binlogEnd
        }
        return UpstreamPosition(file: state.servedFile, offset: incomplete.position)
    }
}

extension LogState {
    /// The position of the first event after this state, as readers see it.
    var start: UpstreamPosition { UpstreamPosition(file: servedFile, offset: position) }

    /// The end of the log, as readers see it. In a new file, that is after the PREVIOUS_GTIDS, which is not stored.
    var binlogEnd: UpstreamPosition {
        UpstreamPosition(file: servedFile, offset: isAfterFormat ? position + previousGTIDsBytes : position)
    }

    /// Whether the next event is the FORMAT_DESCRIPTION of the log's first file, whose first transactions the log may lack.
    fileprivate var beginsFirstFile: Bool { isFirstContact && position == BinlogDumpGTIDCommand.firstEventPosition }

    /// Whether only the FORMAT_DESCRIPTION of the last file is stored, and `offset` is in the PREVIOUS_GTIDS after it, or at its end.
    fileprivate func isInPreviousGTIDs(_ offset: UInt64) -> Bool {
        isAfterFormat && offset > position && offset <= position + previousGTIDsBytes
    }
}
