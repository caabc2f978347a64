import Common
import LogFormat
import LogStore
import MySQLWire

/// Which parts of the upstream's binlog files a segment has, according to the headers of its entries.
///
/// It takes some hundred bytes for each file.
struct SegmentIndex: Sendable {
    /// Events of one file that follow each other without a gap.
    struct Part: Sendable {
        /// As readers see it.
        var file: [UInt8]
        var start: UInt64
        var end: UInt64
        /// Index of the first entry.
        var firstIndex: UInt64
        /// The entry with the last event.
        var last: Event
        /// Whether there is only the file's FORMAT_DESCRIPTION. The PREVIOUS_GTIDS after it is not stored, which leaves a gap.
        var isHead: Bool
        /// The first event after that gap, if it is in this part.
        var opening: Opening?
    }

    /// The first event after the PREVIOUS_GTIDS of a file.
    struct Opening: Sendable {
        /// Where the file's FORMAT_DESCRIPTION ends.
        var formatEnd: UInt64
        var event: Event
    }

    /// An entry of events, and the position of the first one.
    struct Event: Sendable {
        var position: UInt64
        /// The entry's index, and where it begins in the segment's file.
        var index: UInt64
        var offset: UInt64
    }

    private(set) var parts: [Part] = []
    /// Where the next entry begins; nil at the segment's beginning.
    var offset: UInt64?
    private(set) var nextIndex: UInt64
    /// The first part of a transaction whose last part has not been read yet.
    private var run: Event?
    private var names: ServedNames

    /// - Parameter checkpoint: where to begin; nil for the segment's beginning.
    init(_ segment: Segment, from checkpoint: DumpCheckpoint? = nil) {
        offset = checkpoint?.offset
        nextIndex = checkpoint?.index ?? segment.firstIndex
        names = ServedNames(segment.startState)
    }

    /// Bytes of the segment's file that have not been read yet; 0 if they contain no visible entry.
    func unreadBytes(of segment: Segment, through visible: UInt64) -> UInt64 {
        let (read, size) = (offset ?? 0, segment.byteCount)
        return nextIndex <= visible && size > read ? size - read : 0
    }

    /// Takes note of the next entry.
    ///
    /// - Parameter offset: where it begins in the segment's file.
    mutating func take(_ header: EntryHeader, at offset: UInt64, in segment: Segment) {
        nextIndex = header.index + 1
        let event = Event(position: header.position, index: header.index, offset: offset)
        switch (header.kind, header.chunk) {
        case (.events, .whole): append(event, through: header, event, segment.startState)
        case (.events, .begin): run = event
        case (.events, .end):
            if let run { append(run, through: header, event, segment.startState) }
            run = nil
        // The transaction comes again, at the same position.
        case (.abort, _): run = nil
        default: break
        }
    }

    private mutating func append(_ first: Event, through header: EntryHeader, _ lastEntry: Event, _ state: LogState) {
        var part = Part(
            file: names.name(of: header.file), start: first.position, end: header.position + header.payloadLength, firstIndex: first.index,
            last: lastEntry, isHead: first.position == BinlogDumpGTIDCommand.firstEventPosition)
        guard let last = parts.last else {
            if state.isAfterFormat, part.file == state.servedFile { part.opening = state.opening(first, after: state.position) }
            return parts.append(part)
        }
        guard last.file == part.file, last.end == part.start || (last.isHead && last.end < part.start) else { return parts.append(part) }
        if last.isHead, last.end < part.start {
            part.opening = Opening(formatEnd: last.end, event: first)
            // The segment begins with the file: the entry before the first one of events is the segment's own.
            if last.firstIndex == state.index + 2 {
                part.opening = state.opening(first, after: last.end)
                // Events are missing in between. If the log begins here, a reader of the whole file would miss them. In a later epoch's
                // first file, they were in older files already. Then the file's beginning may lead to this position.
                let isExact = part.start == last.end + state.previousGTIDsBytes
                if state.isFirstContact, !isExact { return parts[parts.count - 1] = part }
                if part.opening == nil { return parts.append(part) }
            }
            parts[parts.count - 1].opening = part.opening
        }
        parts[parts.count - 1].end = part.end
        parts[parts.count - 1].last = part.last
        parts[parts.count - 1].isHead = false
    }
}

extension LogState {
    /// Whether nothing of an upstream was stored before, although it had transactions.
    var isFirstContact: Bool { epoch == 1 && !lost.isEmpty && lost == executed }

    /// Whether the next event is the first one after a file's FORMAT_DESCRIPTION and PREVIOUS_GTIDS. The latter is not stored.
    var isAfterFormat: Bool { position == BinlogDumpGTIDCommand.firstEventPosition + UInt64(formatDescription.count) }

    /// If a file begins after this state: the largest size that its PREVIOUS_GTIDS event may have.
    ///
    /// Mostly it is the exact size. But an upstream that was made from a backup leaves out transactions that its binlog never had, and we
    /// do not know which ones.
    var previousGTIDsBytes: UInt64 { UInt64(EventHeader.byteCount + executed.encoded().count + checksum.byteCount) }

    /// - Returns: nil if there is more than a PREVIOUS_GTIDS event between the FORMAT_DESCRIPTION and the event.
    fileprivate func opening(_ event: SegmentIndex.Event, after formatEnd: UInt64) -> SegmentIndex.Opening? {
        guard event.position >= formatEnd, event.position - formatEnd <= previousGTIDsBytes else { return nil }
        return SegmentIndex.Opening(formatEnd: formatEnd, event: event)
    }
}
