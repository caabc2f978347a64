import Common
import LogFormat
import LogStore
import NodeConsensus
import NodeFailover

/// The transactions that a ``Round`` reads. In a node, these are the committed ones of the cluster log.
protocol ComparisonLog {
    /// The present end of the log.
    var end: LogMark { get }
    /// Whether the log has these transactions.
    func contains(_ gtids: GTIDSet) -> Bool
    /// Passes the first events between two marks to `evidence`, beginning with their FORMAT_DESCRIPTION.
    ///
    /// - Returns: where the next call continues; nil if no event is left.
    func read(from start: LogMark, to end: LogMark, into evidence: inout LogEvidence) throws -> LogMark?
}

/// A place between two transactions of a ``ComparisonLog``.
struct LogMark {
    /// The transactions before it that servers must have.
    var executed: GTIDSet
    /// The file, by its first entry; the next entry; and that entry's offset in the file.
    var segment: UInt64, index: UInt64, offset: UInt64
}

/// Reads the cluster log of this node. Its reads block on the disk.
struct ClusterLog: ComparisonLog {
    /// Minutes of the log can be gigabytes. They are read in steps, so that the comparison can rest and stop in between.
    private static let stepBytes: UInt64 = 4 << 20
    private static let purged = LogError(.io, file: "", "a part of the cluster log was purged")

    let committed: CommittedLog
    let catalog: SegmentCatalog

    var end: LogMark {
        let state = committed.snapshot.state
        // The parts of a transaction that is still arriving come after the mark.
        let (index, offset) = state.openRun.map { ($0.index, $0.offset) } ?? (state.index + 1, state.segment.byteCount)
        return LogMark(executed: state.requiredOfServers, segment: state.segment.firstIndex, index: index, offset: offset)
    }

    func contains(_ gtids: GTIDSet) -> Bool { committed.contains(gtids) }

    func read(from start: LogMark, to end: LogMark, into evidence: inout LogEvidence) throws -> LogMark? {
        let last = min(committed.visibleIndex, end.index - 1)
        guard start.index <= last else { return nil }
        guard let segment = catalog.segment(beginningWith: start.segment) else { throw Self.purged }
        if case let format = segment.formatDescription, !format.isEmpty, start.index == segment.firstIndex || !evidence.knowsFormat {
            try evidence.add(format.span.bytes, header: EventHeader(decoding: format.span.bytes), checksum: segment.checksum)
        }
        var reader = SegmentReader(segment: segment, at: start.offset, index: start.index)
        var next = start
        while !evidence.isFinal, let entry = try reader.nextEntry(through: last) {
            (next.index, next.offset) = (entry.index, reader.entryOffset)
            guard next.offset - start.offset < Self.stepBytes else { return next }
            // The rows before an abort were never committed.
            if entry.kind == .abort { evidence.addUnknown() }
            guard entry.kind == .events else { continue }
            while try reader.verifyPayload() > 0 {}
            while reader.payloadRemaining > 0 { try reader.passEvent(to: &evidence) }
        }
        guard !evidence.isFinal, let later = catalog.segment(after: segment), later.firstIndex <= last else { return nil }
        guard segment.isFollowed(by: later) else { throw Self.purged }
        (next.segment, next.index, next.offset) = (later.firstIndex, later.firstIndex, later.firstEntryOffset)
        return next
    }
}

extension SegmentReader {
    /// Passes the next event of the current entry to `evidence`, and moves past it.
    fileprivate mutating func passEvent(to evidence: inout LogEvidence) throws {
        let (buffered, checksum) = (try fillPayload(atLeast: EventHeader.byteCount), segment.checksum)
        let header = try EventHeader(decoding: payload(buffered))
        let length = Int(header.eventLength)
        guard UInt64(length) <= payloadRemaining else {
            throw LogError(.corruption, file: segment.path, offset: offset, "an event extends past the end of its log entry")
        }
        let head = min(length, Self.bufferBytes)
        _ = try fillPayload(atLeast: head)
        if header.type == .transactionPayload { return try passCompressedEvents(length: length, to: &evidence) }
        guard length > head, length <= LogEvidence.maxEventBytes else {
            try evidence.add(payload(head), header: header, checksum: checksum)
            return consumePayload(length)
        }
        var event: [UInt8] = []
        while event.count < length {
            try withPayload { bytes in
                let piece = bytes.extracting(first: length - event.count)
                event.append(piece)
                return piece.byteCount
            }
        }
        try evidence.add(event.span.bytes, header: header, checksum: checksum)
    }

    /// The same for the events inside a TRANSACTION_PAYLOAD of `length` bytes, whose beginning is buffered.
    private mutating func passCompressedEvents(length: Int, to evidence: inout LogEvidence) throws {
        let checksum = segment.checksum
        let start = try TransactionPayloadEvent(decoding: payload(min(length, Self.bufferBytes)), checksum: checksum).payloadOffset
        var events = try TransactionPayloadReader(
            TransactionPayloadEvent(decoding: payload(min(length, Self.bufferBytes)), checksum: checksum),
            maxEventBytes: LogEvidence.maxEventBytes)
        var left = length - start - checksum.byteCount
        consumePayload(start)
        while true {
            let count = min(left, try fillPayload())
            let (used, step) = try Self.next(of: &events, in: payload(count))
            consumePayload(used)
            left -= used
            switch step {
            case .event(let header): try evidence.add(events.event, header: header, checksum: .none)
            case .needsInput: guard left > 0 else { throw CodecError(.truncated, at: 0, "a compressed transaction is incomplete") }
            case .end: return consumePayload(left + checksum.byteCount)
            }
        }
    }

    private static func next(of events: inout TransactionPayloadReader, in bytes: RawSpan) throws(CodecError) -> (
        used: Int, step: TransactionPayloadReader.Step
    ) {
        var input = ByteReader(bytes)
        let step = try events.next(&input)
        return (input.offset, step)
    }
}
