import Common
import LogStore
import NIOCore
import NodeBase

/// Passes the events of an entry from the cursor through the selection to the writer.
extension ReplicaStream {
    /// Copies events of the current entry: those that are buffered, or the beginning of one that is too large for the buffer.
    func copyEvents(into output: inout ByteBuffer) throws {
        let first = try cursor.reader.peekEvent()
        let length = Int(first.eventLength)
        if first.type == .transactionPayload, try beginExpansion(first, into: &output) { return }
        if length > writer.fillBytes { return try beginLargeEvent(first, into: &output) }
        try cursor.reader.withPayload(atLeast: length) { bytes in try copy(bytes, into: &output) }
    }

    /// Reads whole events and copies those that the reader gets; returns how many bytes they were.
    private func copy(_ bytes: RawSpan, into output: inout ByteBuffer) throws -> Int {
        var consumed = 0
        while consumed < bytes.byteCount {
            let rest = bytes.extracting(consumed..<bytes.byteCount)
            let isFull = output.readableBytes >= writer.fillBytes
            let copied = isFull ? 0 : writer.copyRun(rest, into: &output)
            if copied > 0 {
                consumed += copied
                continue
            }
            guard rest.byteCount >= EventHeader.byteCount else { break }
            let header = try EventHeader(decoding: rest)
            if request.asksForACKs, writer.askForACK(before: header.type, in: &output) { return consumed }
            let length = Int(header.eventLength)
            guard !isFull, length <= min(rest.byteCount, writer.fillBytes),
                consumed == 0 || !request.expandsPayloads || header.type != .transactionPayload
            else {
                break
            }
            let event = rest.extracting(0..<length)
            if header.type == .gtid || header.type == .gtidTagged { writer.isInTransaction = false }
            if try selection.isWanted(header, event, hasBegun: writer.hasBegun) {
                try writer.write(header, event, into: &output)
            } else if selection.isAtEnd {
                return consumed
            }
            cursor.position.offset += UInt64(length)
            consumed += length
        }
        guard consumed > 0 else { throw cursor.damaged("an event extends past the end of its log entry") }
        return consumed
    }

    private func beginLargeEvent(_ header: EventHeader, into output: inout ByteBuffer) throws {
        let length = Int(header.eventLength)
        guard UInt64(length) <= cursor.reader.payloadRemaining, !header.type.opensGroup else {
            throw cursor.damaged("an event of \(length) bytes does not fit in its log entry")
        }
        guard !selection.isSkippingTransaction, try selection.hasReachedStart(eventBytes: UInt64(length)) else {
            if selection.isSkippingTransaction { selection.hasSkipped = true }
            cursor.position.offset += UInt64(length)
            cursor.reader.consumePayload(length)
            return
        }
        if cursor.isArchived { try cursor.checkArchived(byteCount: length) }
        if !writer.hasBegun || cursor.position.file != writer.replica.file {
            try writer.correctPosition(nextIsFormat: false, into: &output)
        }
        // The beginning of the event is sent before its end is read. So decide now whether the event ends the transaction.
        let isLast = header.type == .transactionPayload || (!cursor.isInRun && UInt64(length) == cursor.reader.payloadRemaining)
        writer.packets.begin(eventBytes: length, asksForACK: request.asksForACKs && isLast, into: &output)
        writer.isInTransaction = true
        if header.timestamp != 0 { writer.lastTimestamp = header.timestamp }
        cursor.position.offset += UInt64(length)
        writer.replica.offset = cursor.position.offset
    }

    /// Copies a part of an event that is larger than a buffer.
    func copyLargeEvent(into output: inout ByteBuffer) throws {
        let room = writer.fillBytes - output.readableBytes
        try cursor.reader.withPayload(atLeast: 1) { bytes in writer.packets.writePiece(bytes.extracting(first: room), into: &output) }
    }

    /// Begins to replace a compressed transaction with its events, if the reader wants that and gets the transaction at all.
    private func beginExpansion(_ header: EventHeader, into output: inout ByteBuffer) throws -> Bool {
        let length = Int(header.eventLength)
        guard request.expandsPayloads, !selection.isSkippingTransaction, try selection.hasReachedStart(eventBytes: UInt64(length)) else {
            return false
        }
        guard UInt64(length) <= cursor.reader.payloadRemaining else {
            throw cursor.damaged("an event of \(length) bytes does not fit in its log entry")
        }
        if !writer.hasBegun || cursor.position.file != writer.replica.file {
            try writer.correctPosition(nextIsFormat: false, into: &output)
        }
        let end = cursor.position.offset + UInt64(length)
        try cursor.reader.withPayload(atLeast: min(length, SegmentReader.bufferBytes)) { bytes in
            let event = bytes.extracting(first: min(length, bytes.byteCount))
            let payload = try TransactionPayloadEvent(decoding: event, checksum: cursor.checksum)
            expansion = try PayloadExpansion(payload, checksum: cursor.checksum, endPosition: end)
            return payload.payloadOffset
        }
        cursor.position.offset = end
        writer.replica.offset = end
        writer.replica.excessBytes -= Int64(length)
        writer.isInTransaction = true
        writer.replica.rotatedTo = nil
        return true
    }

    /// Copies events out of a compressed transaction.
    func copyEvents(of expansion: PayloadExpansion, into output: inout ByteBuffer) throws {
        try cursor.reader.withPayload { bytes in
            var input = ByteReader(bytes.extracting(first: Int(min(UInt64(bytes.byteCount), expansion.compressedBytesLeft))))
            while output.readableBytes < writer.fillBytes, let header = try expansion.next(&input) {
                writer.packets.write(expansion.event.span.bytes, into: &output)
                writer.replica.excessBytes += Int64(header.eventLength)
                if header.timestamp != 0 { writer.lastTimestamp = header.timestamp }
            }
            return input.offset
        }
        guard expansion.isAtEnd else { return }
        cursor.reader.consumePayload(cursor.checksum.byteCount)
        self.expansion = nil
    }
}

extension SegmentReader {
    /// The header of the next event of the current entry. The reader stays before the event.
    fileprivate mutating func peekEvent() throws -> EventHeader {
        let count = try fillPayload(atLeast: EventHeader.byteCount)
        return try EventHeader(decoding: payload(count))
    }
}
