import Common
import LogStore
import MySQLWire
import NIOCore
import NodeBase

/// The part of a dump that writes: the selected events as packets, and the events that keep the reader's position right.
final class BinlogDumpWriter {
    let request: ReplicaRequest
    let cursor: LogCursor
    let selection: EventSelection

    var replica: ReplicaPosition
    var packets: EventPacketWriter
    /// Bytes of packets that a buffer aims for. A longer event is written in pieces. It may change between buffers.
    var fillBytes = ReplicaStream.fillBytes
    /// Whether the reader must get ``LogCursor/fileHead`` before anything else of the file.
    var isHeadDue = true
    /// Whether the last event that was sent is followed by others of its transaction.
    var isInTransaction = false
    /// The commit time of the last event that was sent and has one, in seconds since 1970; 0 if there is none.
    var lastTimestamp: UInt32 = 0

    /// - Parameter serverID: the `server_id` in the events that the writer makes.
    init(_ request: ReplicaRequest, serverID: UInt32, cursor: LogCursor, selection: EventSelection) {
        self.request = request
        self.cursor = cursor
        self.selection = selection
        replica = ReplicaPosition(
            request, offset: selection.awaitedStart?.position.offset ?? BinlogDumpGTIDCommand.firstEventPosition, serverID: serverID)
        packets = EventPacketWriter(isSemiSync: request.isSemiSync)
    }

    /// Whether the reader has been sent a file's name and a format.
    var hasBegun: Bool { !replica.file.isEmpty }

    // MARK: - Events of the log

    /// Appends the selected event at the cursor. The caller then moves the cursor.
    ///
    /// - Throws: ``DumpFailure`` if the reader cannot be led to the event, or does not support its checksum.
    func write(_ header: EventHeader, _ event: RawSpan, into output: inout ByteBuffer) throws {
        // A file's own FORMAT_DESCRIPTION may come again after the stream has sent one: the reader then counts from its place again.
        let isKnown = cursor.position.file == replica.file && cursor.position.offset == replica.offset
        if !hasBegun || selection.hasSkipped || !isKnown {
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
        replica.offset = cursor.position.offset + UInt64(header.eventLength)
        if header.timestamp != 0 { lastTimestamp = header.timestamp }
    }

    /// Copies the beginning of `bytes`, up to the first event that needs a decision, and moves the cursor after it.
    ///
    /// - Returns: how many bytes of events that was.
    func copyRun(_ bytes: RawSpan, into output: inout ByteBuffer) -> Int {
        guard hasBegun, selection.takesAll, cursor.position.offset == replica.offset,
            cursor.position.file == replica.file
        else { return 0 }
        let run = packets.copyRun(
            of: bytes, aimingFor: fillBytes - output.readableBytes, stopsAtPayloads: request.expandsPayloads, into: &output)
        guard run.eventBytes > 0 else { return 0 }
        isInTransaction = true
        cursor.position.offset += UInt64(run.eventBytes)
        replica.offset = cursor.position.offset
        if run.lastTimestamp != 0 { lastTimestamp = run.lastTimestamp }
        return run.eventBytes
    }

    // MARK: - ACKs and heartbeats

    /// Asks for an ACK before an event that does not belong to the last transaction; returns whether it did.
    ///
    /// MySQL asks a replica for each group of transactions, but only after it has caught up. Here a replica that is far behind is asked,
    /// too, because consumers hold the log until they have acknowledged it. It is asked once for each buffer that is half full: one small
    /// packet for 128 KiB of events. A replica that has caught up is asked for the last transaction of each buffer, as in MySQL.
    func askForACK(before next: EventType, in output: inout ByteBuffer) -> Bool {
        let isFileEvent = next == .rotate || next == .formatDescription
        guard isFileEvent || (next.opensGroup && output.readableBytes >= fillBytes / 2) else { return false }
        isInTransaction = false
        packets.askForACK(in: &output)
        return packets.hasAskedForACK
    }

    /// Asks for an ACK if the buffer ends with the last event of a transaction.
    ///
    /// - Parameter isAtEndOfEntry: whether all events of the current entry were read, and it ends a transaction.
    /// - Returns: the ACK that the buffer's last event asks for; nil if it asks for none.
    func finishRequest(isAtEndOfEntry: Bool, in output: inout ByteBuffer) -> UnacknowledgedTransactions.Request? {
        if !isInTransaction || isAtEndOfEntry, !packets.hasAskedForACK { packets.askForACK(in: &output) }
        guard packets.hasAskedForACK else { return nil }
        return UnacknowledgedTransactions.Request(
            end: replica.place, gtid: selection.lastGTID, transactions: selection.sentTransactions, segmentIndex: cursor.segment.firstIndex)
    }

    /// Appends a heartbeat with the reader's position. Call this only between events.
    func writeHeartbeat(into output: inout ByteBuffer) throws {
        if case .gtids = request.start, !hasBegun || selection.hasSkipped {
            let before = output.readableBytes
            try correctPosition(nextIsFormat: false, into: &output)
            guard output.readableBytes == before else { return }
        }
        // A ROTATE would divide the transaction between two relay logs.
        if hasBegun, replica.excessBytes <= 0 || !isInTransaction { try writePosition(into: &output) }
    }
}
