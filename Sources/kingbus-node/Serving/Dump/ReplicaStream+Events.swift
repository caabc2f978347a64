import Common
import Log
import NIOCore

/// Decides which events of the log the reader gets, and copies them.
extension ReplicaStream {
    /// Copies events of the current entry: those that are buffered, or the beginning of one that is too large for the buffer.
    func copyEvents(into output: inout ByteBuffer) throws {
        let count = try reader.fillPayload(atLeast: EventHeader.byteCount)
        let first = try EventHeader(decoding: reader.payload(count))
        let length = Int(first.eventLength)
        if first.type == .transactionPayload, try beginExpansion(first, into: &output) { return }
        if length > SegmentReader.bufferBytes { return try beginLargeEvent(first, into: &output) }
        try reader.withPayload(atLeast: length) { bytes in try copy(bytes, into: &output) }
    }

    /// Reads whole events and copies those that the reader gets; returns how many bytes they were.
    private func copy(_ bytes: RawSpan, into output: inout ByteBuffer) throws -> Int {
        var consumed = 0
        while consumed < bytes.byteCount {
            let rest = bytes.extracting(consumed..<bytes.byteCount)
            let isFull = output.readableBytes >= Self.fillBytes
            let copied = isFull ? 0 : copyRun(rest, into: &output)
            if copied > 0 {
                consumed += copied
                continue
            }
            guard rest.byteCount >= EventHeader.byteCount else { break }
            let header = try EventHeader(decoding: rest)
            if request.asksForACKs, askForACK(before: header.type, in: &output) { return consumed }
            let length = Int(header.eventLength)
            guard !isFull, length <= rest.byteCount, consumed == 0 || !request.expandsPayloads || header.type != .transactionPayload else {
                break
            }
            let event = rest.extracting(0..<length)
            if try isWanted(header, event) {
                // A file's own FORMAT_DESCRIPTION may come again after the stream has sent one: the reader then counts from its place
                // again.
                let isKnown = position.file == replica.file && position.offset == replica.offset
                if !hasBegun || hasSkipped || !isKnown {
                    try correctPosition(nextIsFormat: header.type == .formatDescription, into: &output)
                }
                if header.type == .formatDescription { try announceChecksum() }
                if header.type == .rotate {
                    try writeUpstreamRotate(header, event, into: &output)
                } else {
                    isInTransaction = header.type != .formatDescription
                    packets.write(event, isInTransaction: isInTransaction, into: &output)
                    replica.rotatedTo = nil
                }
                replica.offset = position.offset + UInt64(length)
                if header.timestamp != 0 { lastTimestamp = header.timestamp }
            }
            position.offset += UInt64(length)
            consumed += length
        }
        guard consumed > 0 else { throw damaged("an event does not fit its entry") }
        return consumed
    }

    /// Copies the beginning of `bytes`, up to the first event that needs a decision; returns how many bytes of events that was.
    private func copyRun(_ bytes: RawSpan, into output: inout ByteBuffer) -> Int {
        guard hasBegun, !isSkippingTransaction, !hasSkipped, awaitedStart == nil, position.offset == replica.offset,
            position.file == replica.file
        else { return 0 }
        let run = packets.copyRun(
            of: bytes, aimingFor: Self.fillBytes - output.readableBytes, stopsAtPayloads: request.expandsPayloads, into: &output)
        guard run.eventBytes > 0 else { return 0 }
        isInTransaction = true
        position.offset += UInt64(run.eventBytes)
        replica.offset = position.offset
        if run.lastTimestamp != 0 { lastTimestamp = run.lastTimestamp }
        return run.eventBytes
    }

    private func beginLargeEvent(_ header: EventHeader, into output: inout ByteBuffer) throws {
        let length = Int(header.eventLength)
        guard UInt64(length) <= reader.payloadRemaining, !header.type.opensGroup else {
            throw damaged("an event of \(length) bytes does not fit its entry")
        }
        guard !isSkippingTransaction, try hasReachedStart(eventBytes: UInt64(length)) else {
            if isSkippingTransaction { hasSkipped = true }
            position.offset += UInt64(length)
            reader.consumePayload(length)
            return
        }
        if !hasBegun || position.file != replica.file { try correctPosition(nextIsFormat: false, into: &output) }
        // The beginning of the event is sent before its end is read. So decide now whether the event ends the transaction.
        let isLast = header.type == .transactionPayload || (!isInRun && UInt64(length) == reader.payloadRemaining)
        packets.begin(eventBytes: length, asksForACK: request.asksForACKs && isLast, into: &output)
        isInTransaction = true
        position.offset += UInt64(length)
        replica.offset = position.offset
    }

    /// Copies a part of an event that is larger than the read buffer.
    func copyLargeEvent(into output: inout ByteBuffer) throws {
        try reader.withPayload(atLeast: 1) { bytes in packets.writePiece(bytes, into: &output) }
    }

    /// Begins to replace a compressed transaction with its events, if the reader wants that and gets the transaction at all.
    private func beginExpansion(_ header: EventHeader, into output: inout ByteBuffer) throws -> Bool {
        let length = Int(header.eventLength)
        guard request.expandsPayloads, !isSkippingTransaction, try hasReachedStart(eventBytes: UInt64(length)) else { return false }
        guard UInt64(length) <= reader.payloadRemaining else { throw damaged("an event of \(length) bytes does not fit its entry") }
        if !hasBegun || position.file != replica.file { try correctPosition(nextIsFormat: false, into: &output) }
        let end = position.offset + UInt64(length)
        try reader.withPayload(atLeast: min(length, SegmentReader.bufferBytes)) { bytes in
            let event = bytes.extracting(first: min(length, bytes.byteCount))
            let payload = try TransactionPayloadEvent(decoding: event, checksum: checksum)
            expansion = try PayloadExpansion(payload, checksum: checksum, endPosition: end)
            return payload.payloadOffset
        }
        position.offset = end
        replica.offset = end
        replica.rotatedTo = nil
        return true
    }

    /// Copies events out of a compressed transaction.
    func copyEvents(of expansion: PayloadExpansion, into output: inout ByteBuffer) throws {
        try reader.withPayload { bytes in
            var input = ByteReader(bytes.extracting(first: Int(min(UInt64(bytes.byteCount), expansion.compressedBytesLeft))))
            while output.readableBytes < Self.fillBytes, let header = try expansion.next(&input) {
                packets.write(expansion.event.span.bytes, into: &output)
                if header.timestamp != 0 { lastTimestamp = header.timestamp }
            }
            return input.offset
        }
        guard expansion.isAtEnd else { return }
        reader.consumePayload(checksum.byteCount)
        self.expansion = nil
        // The reader has added up the lengths of these events, which together are longer than the compressed event.
        write(replica.rotate, into: &output)
    }

    // MARK: - Deciding

    /// Whether the reader gets the event.
    private func isWanted(_ header: EventHeader, _ event: RawSpan) throws -> Bool {
        switch header.type {
        case .gtid, .gtidTagged:
            isSkippingTransaction = false
            isInTransaction = false
            guard let gtid = try GTIDEvent(decoding: event, checksum: checksum).gtid else { throw damaged("a transaction has no GTID") }
            walked.insert(gtid)
            guard try hasReachedStart(eventBytes: UInt64(header.eventLength)) else { return false }
            if case .gtids(let held) = request.start {
                isSkippingTransaction = held.contains(gtid)
                if isSkippingTransaction {
                    if isInRun { isSkippingRun = true }
                    hasSkipped = true
                    return false
                }
            }
            lastGTID = gtid
            sentTransactions += 1
            return true
        case .formatDescription:
            isSkippingTransaction = false
            format = event.array
            checksum = try FormatDescriptionEvent(decoding: event).checksum ?? .none
            isAfterFormat = true
            fileHead = nil
            hasReadHead = true
            return try getsFileEvents(eventBytes: UInt64(header.eventLength))
        case .rotate:
            isSkippingTransaction = false
            return try getsFileEvents(eventBytes: UInt64(header.eventLength))
        default:
            // If a heartbeat was sent inside this transaction, it moved the reader only over the part before it.
            if isSkippingTransaction { hasSkipped = true }
            return try !isSkippingTransaction && hasReachedStart(eventBytes: UInt64(header.eventLength))
        }
    }

    /// Whether the reader gets the events that begin and end a file. If it asked only by GTID and has the transactions around them, it does
    /// not: a replica would begin two relay logs for each file that it skips.
    func getsFileEvents(eventBytes: UInt64) throws -> Bool {
        guard request.place != nil else { return hasBegun && !hasSkipped }
        return try hasReachedStart(eventBytes: eventBytes)
    }

    /// Whether the event at ``position`` is at or after the place that the reader asked for.
    ///
    /// - Parameter eventBytes: the event's size.
    /// - Throws: ``DumpFailure`` if the reader asked for a place inside the event, or after the end of a file.
    private func hasReachedStart(eventBytes: UInt64) throws -> Bool {
        guard let start = awaitedStart else { return true }
        guard entryIndex >= start.firstIndex else { return false }
        if start.isNextEvent {
            // This is the event.
        } else if position.file == start.position.file {
            guard position.offset >= start.position.offset else {
                guard position.offset + eventBytes <= start.position.offset else { throw DumpFailure.insideEvent }
                return false
            }
            guard !start.isAhead || position.offset == start.position.offset else { throw DumpFailure.passed }
        } else if start.isAhead {
            guard !position.isAtOrAfter(start.position) else { throw DumpFailure.passed }
            return false
        }
        awaitedStart = nil
        return true
    }

    private func damaged(_ reason: String) -> LogError {
        LogError(.corruption, file: segment.path, reason)
    }
}
