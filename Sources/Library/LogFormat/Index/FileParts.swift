import Common
import MySQLWire

/// Events of one of the upstream's binlog files that follow each other in a segment without a gap.
package struct FilePart: Hashable, Sendable {
    /// An entry of events, and the position of the first one.
    package struct Event: Hashable, Sendable {
        package var position: UInt64
        /// The entry's index, and where it begins in the segment's file.
        package var index: UInt64
        package var offset: UInt64
    }

    /// The first event after the PREVIOUS_GTIDS of a file.
    package struct Opening: Hashable, Sendable {
        /// Where the file's FORMAT_DESCRIPTION ends.
        package var formatEnd: UInt64
        package var event: Event
    }

    /// As readers see it.
    package var file: [UInt8]
    package var start: UInt64
    package var end: UInt64
    /// Index of the first entry.
    package var firstIndex: UInt64
    /// The entry with the last event.
    package var last: Event
    /// Whether there is only the file's FORMAT_DESCRIPTION. The PREVIOUS_GTIDS after it is not stored, which leaves a gap.
    package var isHead: Bool
    /// The first event after that gap, if it is in this part.
    package var opening: Opening?
}

/// Finds the ``FilePart``s of a segment in the headers of its entries. It takes some hundred bytes for each file.
///
/// Index files store the result. So a change of these rules needs a new version of ``SegmentIndex/encoded()``.
package struct FileParts: Sendable {
    /// An entry, and where it begins in the segment's file, in bytes.
    package typealias Entry = (index: UInt64, offset: UInt64)

    /// In the order of the log, without an incomplete transaction at the end.
    package private(set) var parts: [FilePart]
    /// The entry that is to be taken next; nil for the segment entry.
    package private(set) var next: Entry?
    /// The first entry of a transaction whose last entry has not been taken yet.
    private var run: FilePart.Event?
    private var names: ServedNames
    private let checksum: ChecksumAlgorithm
    private let segmentIndex: UInt64
    private let isFirstContact: Bool
    private let previousGTIDsBytes: UInt64
    /// The end of a FORMAT_DESCRIPTION, if the segment begins there.
    private let formatBefore: (file: [UInt8], end: UInt64)?

    /// - Parameters:
    ///   - start: the state that the segment entry carries.
    ///   - parts: those before `next`, as far as they are wanted.
    ///   - next: the entry to begin with, which is not inside a transaction; nil for the segment entry.
    package init(after start: LogState, parts: [FilePart] = [], next: Entry? = nil) {
        self.parts = parts
        self.next = next
        names = ServedNames(start)
        checksum = start.checksum
        segmentIndex = start.index &+ 1
        isFirstContact = start.isFirstContact
        previousGTIDsBytes = start.previousGTIDsBytes
        formatBefore = start.isAfterFormat ? (start.servedFile, start.position) : nil
    }

    /// Takes note of the next entry.
    ///
    /// - Parameter offset: where it begins in the segment's file, in bytes.
    package mutating func take(_ header: EntryHeader, at offset: UInt64) {
        next = (header.index &+ 1, offset + header.storedByteCount(checksum: checksum))
        let event = FilePart.Event(position: header.position, index: header.index, offset: offset)
        switch (header.kind, header.chunk) {
        case (.events, .whole): append(event, through: header, event)
        case (.events, .begin): run = event
        case (.events, .end):
            if let run { append(run, through: header, event) }
            run = nil
        // The transaction comes again, at the same position.
        case (.abort, _): run = nil
        default: break
        }
    }

    private mutating func append(_ first: FilePart.Event, through header: EntryHeader, _ lastEntry: FilePart.Event) {
        var part = FilePart(
            file: names.name(of: header.file), start: first.position, end: header.position &+ header.payloadLength, firstIndex: first.index,
            last: lastEntry, isHead: first.position == BinlogDumpGTIDCommand.firstEventPosition)
        guard let last = parts.last else {
            if let formatBefore, part.file == formatBefore.file { part.opening = opening(first, after: formatBefore.end) }
            return parts.append(part)
        }
        guard last.file == part.file, last.end == part.start || (last.isHead && last.end < part.start) else { return parts.append(part) }
        if last.isHead, last.end < part.start {
            part.opening = FilePart.Opening(formatEnd: last.end, event: first)
            // The segment begins with the file: the entry before the first one of events is the segment's own.
            if last.firstIndex == segmentIndex &+ 1 {
                part.opening = opening(first, after: last.end)
                // Events are missing in between. If the log begins here, a reader of the whole file would miss them. In a later epoch's
                // first file, they were in older files already. Then the file's beginning may lead to this position.
                let isExact = part.start - last.end == previousGTIDsBytes
                if isFirstContact, !isExact { return parts[parts.count - 1] = part }
                if part.opening == nil { return parts.append(part) }
            }
            parts[parts.count - 1].opening = part.opening
        }
        parts[parts.count - 1].end = part.end
        parts[parts.count - 1].last = part.last
        parts[parts.count - 1].isHead = false
    }

    /// - Returns: nil if there is more than a PREVIOUS_GTIDS event between the FORMAT_DESCRIPTION and the event.
    private func opening(_ event: FilePart.Event, after formatEnd: UInt64) -> FilePart.Opening? {
        guard event.position >= formatEnd, event.position - formatEnd <= previousGTIDsBytes else { return nil }
        return FilePart.Opening(formatEnd: formatEnd, event: event)
    }
}

extension LogState {
    /// Whether nothing of an upstream was stored before, although it had transactions.
    package var isFirstContact: Bool { epoch == 1 && !lost.isEmpty && lost == executed }

    /// Whether the next event is the first one after a file's FORMAT_DESCRIPTION and PREVIOUS_GTIDS. The latter is not stored.
    package var isAfterFormat: Bool { position == BinlogDumpGTIDCommand.firstEventPosition + UInt64(formatDescription.count) }

    /// If a file begins after this state: the largest size that its PREVIOUS_GTIDS event may have.
    ///
    /// Mostly it is the exact size. But an upstream that was made from a backup leaves out transactions that its binlog never had, and we
    /// do not know which ones.
    package var previousGTIDsBytes: UInt64 { UInt64(EventHeader.byteCount + executed.encoded().count + checksum.byteCount) }
}
