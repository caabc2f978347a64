import Common

/// Checks the bytes of a segment file with a ``SegmentVerifier``, and makes the file's ``SegmentIndex`` in the same pass.
///
///     var builder = SegmentIndexBuilder()
///     while let piece = try file.next() {
///         var position = 0
///         while position < piece.byteCount { position += try builder.take(piece.extracting(position..<piece.byteCount)) }
///     }
///     try builder.verifier.end()
///     let index = builder.index
package struct SegmentIndexBuilder: Sendable {
    /// Bytes of the file between two marks.
    package static let defaultMarkDistance: UInt64 = 16 << 20
    /// Entries that are not ordinary get a mark of their own, so that a reader can skip those around them. Such a mark covers at least this
    /// fraction of the distance, which limits the number of marks.
    private static let extraMarkFraction: UInt64 = 16

    package private(set) var verifier: SegmentVerifier
    private let markDistance: UInt64
    private var marks: [SegmentIndex.Mark] = []
    /// After the last entry that does not end inside a transaction; nil before the end of the segment entry.
    private var end: SegmentIndex.Place?
    /// The events after ``end``.
    private var events = EventScanner()
    /// Nil before the end of the segment entry.
    private var files: FileParts?

    /// - Parameters:
    ///   - previous: see ``SegmentVerifier/init(after:)``.
    ///   - markDistance: in bytes.
    package init(after previous: LogState? = nil, markDistance: UInt64 = Self.defaultMarkDistance) {
        verifier = SegmentVerifier(after: previous)
        self.markDistance = markDistance
    }

    /// The index of the entries so far, without an incomplete transaction at their end; nil before the end of the segment entry.
    package var index: SegmentIndex? {
        end.map { SegmentIndex(firstIndex: (marks.first?.place ?? $0).index - 1, marks: marks, end: $0, parts: files?.parts) }
    }

    /// As ``SegmentVerifier/take(_:)``: takes all bytes, or those up to the end of an entry, and returns how many.
    package mutating func take(_ bytes: RawSpan) throws(SegmentFlaw) -> Int {
        let count = try verifier.take(bytes)
        if end != nil { events.take(bytes.extracting(0..<count)) }
        if count > 0, verifier.isAtEntryEnd { endEntry() }
        return count
    }

    private mutating func endEntry() {
        events.endEntry()
        if let header = verifier.entry?.header { files?.take(header, at: verifier.entryOffset) }
        guard let next = verifier.placeOutsideTransaction else { return }
        if let start = end {
            addMarkIfDue(at: start)
            events.move(into: &marks[marks.count - 1], isAborted: verifier.entry?.header.kind == .abort)
        } else {
            events.checksum = verifier.startState?.checksum ?? .none
            files = verifier.startState.map { FileParts(after: $0, next: (next.index, next.offset)) }
        }
        end = next
    }

    private mutating func addMarkIfDue(at place: SegmentIndex.Place) {
        if !marks.isEmpty {
            let (covered, isOrdinary) = (place.offset - marks[marks.count - 1].place.offset, marks[marks.count - 1].isOrdinary)
            let isAborted = verifier.entry?.header.kind == .abort
            let changes = isOrdinary != (events.isOrdinary && !isAborted)
            guard covered >= markDistance || changes && (isOrdinary || covered >= markDistance / Self.extraMarkFraction) else { return }
        }
        marks.append(SegmentIndex.Mark(place: place))
    }
}

extension SegmentVerifier {
    /// The place after the last whole entry; nil before the first, and inside a transaction.
    fileprivate var placeOutsideTransaction: SegmentIndex.Place? {
        guard let state, state.openRun == nil else { return nil }
        return SegmentIndex.Place(
            index: state.index + 1, offset: state.segment.byteCount, chain: state.chain, file: state.file, position: state.position,
            formatDescription: state.formatDescription)
    }
}

/// Gathers what a ``SegmentIndex/Mark`` says about events that arrive in pieces. For a segment file, the header of an entry is an event, too.
private struct EventScanner: Sendable {
    var checksum = ChecksumAlgorithm.none
    private(set) var isOrdinary = true
    private var times: ClosedRange<UInt64>?
    private var transactions: [(gtid: GTID?, serverID: UInt32)] = []
    /// The beginning of an event, if the last piece ended inside the part of it that is needed.
    private var partial: [UInt8] = []
    /// Bytes of the current event that are still to come, and are not needed.
    private var skipping: UInt64 = 0

    mutating func take(_ bytes: RawSpan) {
        var position = 0
        while position < bytes.byteCount {
            let rest = bytes.extracting(position..<bytes.byteCount)
            if skipping > 0 {
                let count = Int(min(skipping, UInt64(rest.byteCount)))
                skipping -= UInt64(count)
                position += count
            } else if partial.isEmpty, Self.neededBytes(of: rest) <= rest.byteCount {
                takeEvent(rest)
            } else {
                var head: [UInt8] = []
                swap(&head, &partial)
                let count = min(Self.neededBytes(of: head.span.bytes) - head.count, rest.byteCount)
                head.append(rest.extracting(0..<count))
                position += count
                if Self.neededBytes(of: head.span.bytes) == head.count {
                    takeEvent(head.span.bytes)
                    skipping -= UInt64(head.count)
                } else {
                    partial = head
                }
            }
        }
    }

    /// How many bytes of an event are needed, as far as its first bytes show it.
    private static func neededBytes(of event: RawSpan) -> Int {
        guard event.byteCount >= EventHeader.byteCount, let header = try? EventHeader(decoding: event),
            header.type.opensGroup || header.type == .query
        else { return EventHeader.byteCount }
        return min(Int(header.eventLength), TransactionBoundary.headByteCount)
    }

    /// Takes the event that the bytes begin with, and sets ``skipping`` to its length.
    private mutating func takeEvent(_ bytes: RawSpan) {
        // If no event begins here, the rest of the entry is skipped.
        skipping = .max
        do throws(CodecError) {
            let header = try EventHeader(decoding: bytes)
            skipping = UInt64(header.eventLength)
            let head = bytes.extracting(0..<min(bytes.byteCount, Int(header.eventLength), TransactionBoundary.headByteCount))
            if header.type.opensGroup {
                let event = try GTIDEvent(decoding: head, checksum: checksum)
                let time = header.commitTime(recorded: event.commitTime)
                times = SegmentIndex.hull(times, time...time)
                transactions.append((event.gtid, header.serverID))
            } else if try !header.isOrdinary(head, checksum: checksum) {
                isOrdinary = false
            }
        } catch { isOrdinary = false }
    }

    /// Entries end with an event.
    mutating func endEntry() {
        if skipping > 0 || !partial.isEmpty { (isOrdinary, skipping, partial) = (false, 0, []) }
    }

    /// Adds the events to a mark, and forgets them.
    mutating func move(into mark: inout SegmentIndex.Mark, isAborted: Bool) {
        mark.times = SegmentIndex.hull(mark.times, times)
        if !isOrdinary || isAborted { mark.isOrdinary = false }
        for (gtid, serverID) in transactions {
            if let gtid, !isAborted { mark.gtids.insert(gtid) }
            if mark.serverIDs.contains(serverID) { continue }
            if mark.serverIDs.count < SegmentIndex.Mark.maxServerIDs { mark.serverIDs.append(serverID) } else { mark.isOrdinary = false }
        }
        transactions.removeAll(keepingCapacity: true)
        (times, isOrdinary) = (nil, true)
    }
}

extension EventHeader {
    /// Whether an event matters only to a reader that wants its transaction: see ``SegmentIndex/Mark/isOrdinary``.
    ///
    /// - Parameter head: the event, or at least its first ``TransactionBoundary/headByteCount`` bytes. It is only read for a QUERY event.
    /// - Throws: ``CodecError`` if a QUERY event cannot be read.
    package func isOrdinary(_ head: RawSpan, checksum: ChecksumAlgorithm) throws(CodecError) -> Bool {
        switch type {
        case .gtid, .gtidTagged, .tableMap, .writeRows, .updateRows, .deleteRows, .xid, .ignorable, .partialUpdateRows, .rowsQuery,
            .transactionPayload, .writeRowsV1, .updateRowsV1, .deleteRowsV1, .intvar, .rand, .userVar, .largeTransactionHeader, .rotate:
            return true
        case .query:
            let query = try QueryEvent(decoding: head, checksum: checksum).query
            return query.spells("BEGIN") || !TableStatement.mayConcernTables(query) && XAStatement(query) == nil
        default: return false
        }
    }
}
