import Common
import LogFormat
import LogStore
import MySQLWire
import NIOCore
import NodeBase

/// Corrects the reader's count of its position, with events that are not in the log.
extension BinlogDumpWriter {
    /// Corrects the reader's position and checksum before the next event, as far as they are wrong.
    func correctPosition(nextIsFormat: Bool, into output: inout ByteBuffer) throws {
        let isSameFile = hasBegun && cursor.position.file == replica.file
        if !isSameFile || cursor.position.offset < replica.offset {
            replica.rotatedTo = nil
            // A reader that asked for a place gets that place, and one that asked only by GTID the beginning of the file, even if it skips
            // a part of the file.
            let next = selection.awaitedStart?.position ?? cursor.position
            replica.file = next.file
            replica.offset = request.place == nil ? BinlogDumpGTIDCommand.firstEventPosition : next.offset
            writeRotate(into: &output)
            let hasFormat = isSameFile && !request.needsFormatAfterRotate
            if !nextIsFormat, !hasFormat, !cursor.format.isEmpty { try writeFormat(endingAt: formatEnd, into: &output) }
        } else if cursor.position.offset > replica.offset, !selection.hasSkipped || request.held == nil, let start = request.place {
            // The log has no events in between. If they are missing in a later epoch's first file, they were in older files already. If
            // they are missing where the log begins, a reader that began earlier in the file would miss them.
            let isLogsFirstFile = cursor.segment.startState.isFirstContact && cursor.segment.startState.file == replica.file
            // The upstream's PREVIOUS_GTIDS may be smaller than the one that a dump would make.
            let lacksEvents = cursor.position.offset - replica.offset > cursor.segment.startState.previousGTIDsBytes
            if isLogsFirstFile, !selection.hasSkipped, start.file == replica.file, start.offset < replica.offset,
                start.offset > BinlogDumpGTIDCommand.firstEventPosition || (lacksEvents && !request.takesPartOfFile)
            {
                throw DumpFailure.beforeLog(cursor.position)
            }
            replica.offset = cursor.position.offset
            try writeJump(into: &output)
        }
        if !nextIsFormat, case .gtids = request.start { try writeSkipped(into: &output) }
        selection.hasSkipped = false
        isHeadDue = false
    }

    /// Appends an event that the stream has made.
    func write(_ event: [UInt8], into output: inout ByteBuffer) { packets.write(event.span.bytes, into: &output) }

    private func writeRotate(into output: inout ByteBuffer) {
        write(replica.rotate, into: &output)
        replica.excessBytes = 0
    }

    /// Appends a ROTATE inside the reader's file.
    private func writeJump(into output: inout ByteBuffer) throws {
        writeRotate(into: &output)
        // A replica does not count an event with the position 0.
        if request.needsFormatAfterRotate, !cursor.format.isEmpty { try writeFormat(endingAt: 0, into: &output) }
    }

    /// Appends a heartbeat, after a ROTATE if the reader has counted too far: it would stop for good at the heartbeat alone.
    ///
    /// The count is not corrected earlier, because a replica begins a new relay log at each ROTATE.
    func writePosition(into output: inout ByteBuffer) throws {
        if replica.excessBytes > 0 { try writeJump(into: &output) }
        write(replica.heartbeat, into: &output)
        replica.excessBytes = 0
    }

    /// Appends the file's FORMAT_DESCRIPTION, as a source does if the stream does not begin with the file.
    private func writeFormat(endingAt end: UInt32, into output: inout ByteBuffer) throws {
        try announceChecksum()
        let format = cursor.format
        var event: [UInt8] = []
        try FormatDescriptionEvent.encode(
            rewriting: format.span.bytes, created: 0, endPosition: end, serverID: replica.serverID, into: &event)
        write(event, into: &output)
        // A replica counts an event that has a position, and stops for good at a heartbeat from before its own position.
        replica.offset = max(replica.offset, UInt64(end))
    }

    /// The end position in a FORMAT_DESCRIPTION that the stream sends. For a replica, which asks only by GTID, a position other than 0
    /// means that a new connection begins. It then rolls back the transaction that was incomplete on the last one. With 0 it would wait
    /// forever for the rest.
    private var formatEnd: UInt32 {
        guard request.place == nil else { return 0 }
        return UInt32(truncatingIfNeeded: BinlogDumpGTIDCommand.firstEventPosition) + UInt32(truncatingIfNeeded: cursor.format.count)
    }

    /// Notes that the next event is a FORMAT_DESCRIPTION, which sets the checksum of the events after it.
    ///
    /// - Throws: ``DumpFailure`` if events have checksums and the reader does not support them.
    func announceChecksum() throws {
        guard cursor.checksum == .none || request.announcedChecksum != .unaware else { throw DumpFailure.checksums }
        replica.checksum = cursor.checksum
    }

    /// Moves the reader to the next event, from the beginning of the file or over events that it has.
    private func writeSkipped(into output: inout ByteBuffer) throws {
        // A reader may ask for any position, also for one after the next event.
        guard cursor.position.offset > replica.offset else { return }
        if isHeadDue, let fileHead = cursor.fileHead, cursor.position.offset - replica.offset >= UInt64(fileHead.count) {
            write(fileHead, into: &output)
            replica.offset += UInt64(fileHead.count)
        }
        if cursor.position.offset > replica.offset {
            replica.excessBytes = max(0, replica.excessBytes - Int64(clamping: cursor.position.offset - replica.offset))
            replica.offset = cursor.position.offset
            // A replica would stop at a truncated position.
            if replica.fitsHeartbeat { try writePosition(into: &output) }
        }
    }

    /// Appends the upstream's own ROTATE, with the name that readers see of the next file.
    func writeUpstreamRotate(_ header: EventHeader, _ event: RawSpan, into output: inout ByteBuffer) throws {
        let rotate = try RotateEvent(decoding: event, checksum: cursor.checksum)
        let next = UpstreamPosition(file: cursor.names.name(of: rotate.fileName.array), offset: rotate.position)
        replica.rotatedTo = next
        replica.excessBytes = 0
        guard !cursor.names.areUpstreams else { return packets.write(event, into: &output) }
        let envelope = EventEnvelope(
            timestamp: header.timestamp, serverID: header.serverID, flags: header.flags, position: .startingAt(cursor.position.offset),
            checksum: cursor.checksum)
        var renamed: [UInt8] = []
        RotateEvent.encode(fileName: next.file, position: next.offset, in: envelope, into: &renamed)
        write(renamed, into: &output)
    }

    /// Makes the PREVIOUS_GTIDS that the upstream's file has after its FORMAT_DESCRIPTION, if that was the last event. With it, a reader's
    /// copy of the file, and its position, are the same as with the upstream.
    ///
    /// - Parameter next: where the next event stands; nil if there is none yet. If it stands in the same file, but not after a gap of the
    ///   size of this PREVIOUS_GTIDS, none is made.
    func endFormat(before next: UpstreamPosition?, into output: inout ByteBuffer) throws {
        guard cursor.isAfterFormat, let header = cursor.formatHeader else { return }
        cursor.isAfterFormat = false
        let encoded = cursor.walked.encoded()
        let count = UInt64(EventHeader.byteCount + encoded.count + cursor.checksum.byteCount)
        if let next, next.file == cursor.position.file, next.offset != cursor.position.offset + count { return }
        var event: [UInt8] = []
        PreviousGTIDsEvent.encode(
            encodedSet: encoded,
            in: EventEnvelope(
                timestamp: header.timestamp, serverID: header.serverID, flags: .ignorable, position: .startingAt(cursor.position.offset),
                checksum: cursor.checksum), into: &event)
        // A place that leads to the next event comes after the PREVIOUS_GTIDS, whatever the size of the upstream's own.
        if selection.awaitedStart.map({ $0.isNextEvent || $0.isAhead }) != true,
            try selection.getsFileEvents(eventBytes: count, hasBegun: hasBegun)
        {
            if !hasBegun { try correctPosition(nextIsFormat: false, into: &output) }
            write(event, into: &output)
            replica.offset = cursor.position.offset + count
            isHeadDue = false
        } else {
            isHeadDue = true
        }
        cursor.fileHead = event
        cursor.position.offset += count
    }
}
