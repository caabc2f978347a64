import Common
import Log
import NIOCore

/// Reads committed transactions from segment files and writes them as packets, for one replica or other reader.
///
///     let stream = try ReplicaStream(request, catalog: catalog, committed: committed, files: files)
///     while try stream.fill(&buffer) == .more { … }
///
/// Events are sent byte for byte as the upstream wrote them. Only its ROTATE is changed if readers see another name of the next file
/// (``ServedNames``). The stream adds the events that a MySQL source makes for each of its readers: ROTATE, FORMAT_DESCRIPTION if the
/// reader does not begin with one, and heartbeats (``ReplicaPosition``).
final class ReplicaStream {
    /// Bytes of packets that one call of ``fill(_:)`` aims for.
    static let fillBytes = 256 << 10
    /// Bytes of segment files that one call of ``fill(_:)`` reads at most, apart from one entry or buffer. The log can have long parts that the
    /// reader already has.
    static let walkBytes: UInt64 = 2 << 20

    enum Progress {
        /// There is more.
        case more
        /// Everything visible has been written.
        case caughtUp
    }

    let request: ReplicaRequest
    private let catalog: SegmentCatalog
    private let committed: CommittedLog
    private let checkpoints: DumpCheckpoints

    // MARK: Where the stream reads

    private(set) var segment: Segment
    var reader: SegmentReader
    var entryIndex: UInt64 = 0
    /// Whether the reader gets events of the current entry.
    private var isInEvents = false
    /// Whether the current entry was verified. Damaged events must not be sent: a replica stops for good at one, although another attempt might
    /// succeed.
    private var isVerified = false
    /// Where the next event of the current entry stands.
    var position: UpstreamPosition
    /// The names that readers see of the files in ``segment``.
    var names: ServedNames
    /// The place that the reader asked for; nil once it was reached, and if there is none.
    var awaitedStart: BinlogFiles.Place?
    /// Whether the reader already has the current transaction.
    var isSkippingTransaction = false
    /// Whether the current entry is a part of a transaction that has more parts.
    var isInRun = false
    /// Whether the parts of the current transaction are left out, because the reader has it or it was aborted.
    var isSkippingRun = false
    /// The visible index at the last look.
    private(set) var lastVisible: UInt64 = 0
    /// Every transaction before the current place.
    var walked: GTIDSet
    /// From here on in the segment's file, the next checkpoint is due.
    private var checkpointOffset: UInt64

    // MARK: The current file

    var format: [UInt8]
    /// The checksum of the file's events.
    var checksum: ChecksumAlgorithm
    /// Whether the last event was a FORMAT_DESCRIPTION. In the upstream's file, a PREVIOUS_GTIDS follows it, which is not stored.
    var isAfterFormat = false
    /// The PREVIOUS_GTIDS at the beginning of the file; nil if it is not known.
    var fileHead: [UInt8]?
    /// Whether the reader must get ``fileHead`` before anything else of the file.
    var isHeadDue = true
    /// Whether ``fileHead`` is the same as for a dump that began with the segment.
    var hasReadHead: Bool

    // MARK: What the reader has

    var replica: ReplicaPosition
    var packets: EventPacketWriter
    /// The compressed transaction that is being replaced with its events.
    var expansion: PayloadExpansion?
    /// Whether something was left out since the last event that was sent. Then the reader's position is too low.
    var hasSkipped = false
    /// Whether the last event that was sent is followed by others of its transaction.
    var isInTransaction = false
    /// The node stops: the stream ends after the current entry, or after the transaction that it belongs to.
    var stopsBetweenTransactions = false
    var sentTransactions: UInt64 = 0
    var lastGTID: GTID?
    var lastTimestamp: UInt32 = 0
    /// The ACK that the last event of the last buffer asks for; nil if it asks for none.
    private(set) var requestedACK: UnacknowledgedTransactions.Request?

    /// Finds where to begin.
    ///
    /// - Throws: as ``ReplicaStart/init(_:in:_:_:)``.
    init(_ request: ReplicaRequest, catalog: SegmentCatalog, committed: CommittedLog, files: BinlogFiles) throws {
        let snapshot = committed.snapshot
        let start = try ReplicaStart(request, in: catalog, snapshot, files)
        self.request = request
        self.catalog = catalog
        self.committed = committed
        checkpoints = files.checkpoints
        let (segment, checkpoint) = (start.segment, start.checkpoint)
        self.segment = segment
        reader = SegmentReader(segment: segment, at: checkpoint.offset, index: checkpoint.index)
        names = ServedNames(segment.startState)
        awaitedStart = start.awaited
        position = checkpoint.position
        walked = checkpoint.executed
        checkpointOffset = checkpoint.offset + files.checkpoints.distance
        format = checkpoint.format
        checksum = checkpoint.checksum
        fileHead = checkpoint.fileHead
        hasReadHead = start.awaited?.end == nil
        replica = ReplicaPosition(
            request, offset: start.awaited?.position.offset ?? BinlogDumpGTIDCommand.firstEventPosition, serverID: snapshot.state.serverID)
        packets = EventPacketWriter(isSemiSync: request.isSemiSync)
    }

    /// Whether the reader has been sent a file's name and a format.
    var hasBegun: Bool { !replica.file.isEmpty }

    /// Whether the reader asked for a place that this node had not applied, and still waits for the events there.
    var isAhead: Bool { awaitedStart?.isAhead ?? false }

    /// Whether more is visible than has been read.
    var isBehind: Bool { lastVisible < committed.visibleIndex }

    /// Whether the last event that was begun has been written completely.
    var isBetweenEvents: Bool { packets.eventBytesLeft == 0 && expansion == nil }

    // MARK: - Filling

    /// Appends packets to an empty buffer until it has ``fillBytes``, ``walkBytes`` were read, nothing visible is left, or the last event
    /// asks for an ACK.
    func fill(_ output: inout ByteBuffer) throws -> Progress {
        packets.beginBuffer()
        requestedACK = nil
        let progress = try copyEntries(into: &output)
        if request.asksForACKs { finishRequest(in: &output) }
        guard progress == .caughtUp, !hasBegun || hasSkipped else { return progress }
        // Nothing may follow an event that asks for an ACK.
        if packets.hasAskedForACK { return .more }
        try correctPosition(nextIsFormat: false, into: &output)
        return .caughtUp
    }

    private func copyEntries(into output: inout ByteBuffer) throws -> Progress {
        var walkedBytes: UInt64 = 0
        while output.readableBytes < Self.fillBytes, walkedBytes < Self.walkBytes, !packets.hasAskedForACK {
            let (before, place) = (segment.firstIndex, reader.offset)
            defer { if segment.firstIndex == before { walkedBytes += reader.offset - place } }
            if packets.eventBytesLeft > 0 {
                try copyLargeEvent(into: &output)
            } else if let expansion {
                try copyEvents(of: expansion, into: &output)
            } else if isInEvents, !isVerified {
                let count = try reader.verifyPayload()
                walkedBytes += UInt64(count)
                isVerified = count == 0
            } else if isInEvents, reader.payloadRemaining > 0 {
                try copyEvents(into: &output)
            } else if try !nextEntry(&output) {
                return .caughtUp
            }
        }
        return .more
    }

    /// Moves to the next entry that is visible; false if there is none yet.
    private func nextEntry(_ output: inout ByteBuffer) throws -> Bool {
        if !isInRun { isInTransaction = false }
        if stopsBetweenTransactions, !isInRun { return false }
        isInEvents = false
        let visible = committed.visibleIndex
        lastVisible = visible
        guard let header = try reader.nextEntry(through: visible) else {
            guard let next = catalog.segment(after: segment), next.firstIndex <= visible else {
                try endFormat(before: nil, into: &output)
                return false
            }
            // A follower that lacked what the cluster has purged has begun a new log.
            guard segment.isFollowed(by: next) else { throw DumpFailure.gap }
            // The file ended here, and the next one may have another format.
            if next.start.file != position.file { try endFormat(before: nil, into: &output) }
            try checkNothingIsSkipped(before: next)
            // This includes skipped transactions, which have no events.
            walked = next.startState.executed
            segment = next
            reader = SegmentReader(segment: next)
            checkpointOffset = checkpoints.distance
            names = ServedNames(next.startState)
            format = next.startState.formatDescription
            checksum = next.startState.checksum
            return true
        }
        guard header.kind == .events else { return true }
        entryIndex = header.index
        switch header.chunk {
        case .whole: isSkippingRun = false
        case .begin: isSkippingRun = segment.abortedRunIndex == header.index
        case .middle, .end: break
        }
        isInRun = header.chunk == .begin || header.chunk == .middle
        if header.chunk == .whole || header.chunk == .begin { isSkippingTransaction = false }
        let start = UpstreamPosition(file: names.name(of: header.file), offset: header.position)
        try endFormat(before: start, into: &output)
        position = start
        if reader.entryOffset >= checkpointOffset, header.chunk == .whole || header.chunk == .begin { noteCheckpoint(header) }
        // An aborted run has no end, so this is a transaction that the reader has.
        if isSkippingRun, header.chunk == .end {
            position.offset += header.payloadLength
            hasSkipped = true
        }
        // Events before the place that was asked for are read, too: their GTIDs belong into the next file's PREVIOUS_GTIDS.
        isInEvents = !isSkippingRun
        isVerified = false
        return true
    }

    /// Lets later dumps begin with the current entry, of which nothing has been read yet.
    private func noteCheckpoint(_ header: EntryHeader) {
        checkpointOffset = reader.entryOffset + checkpoints.distance
        guard hasReadHead else { return }
        checkpoints.note(
            DumpCheckpoint(
                segmentIndex: segment.firstIndex, index: header.index, offset: reader.entryOffset, position: position, executed: walked,
                format: format, checksum: checksum, fileHead: fileHead))
    }

    /// After transactions that an operator has skipped, a segment begins. A replica that continued there would lack them without an error.
    ///
    /// - Throws: ``DumpFailure``, as the replica would get it when it connects the next time.
    private func checkNothingIsSkipped(before next: Segment) throws {
        guard case .gtids(let held) = request.start, request.place == nil, next.startState.lost != segment.startState.lost else { return }
        let missing = next.startState.lost.subtracting(segment.startState.lost).subtracting(held)
        guard missing.isEmpty else { throw DumpFailure.purged(missing, held: held) }
    }

    // MARK: - ACKs

    /// Asks for an ACK before an event that does not belong to the last transaction; returns whether it did.
    ///
    /// MySQL asks a replica for each group of transactions, but only after it has caught up. Here a replica that is far behind is asked,
    /// too, because consumers hold the log until they have acknowledged it. It is asked once for each buffer that is half full: one small
    /// packet for 128 KiB of events. A replica that has caught up is asked for the last transaction of each buffer, as in MySQL.
    func askForACK(before next: EventType, in output: inout ByteBuffer) -> Bool {
        let isFileEvent = next == .rotate || next == .formatDescription
        guard isFileEvent || (next.opensGroup && output.readableBytes >= Self.fillBytes / 2) else { return false }
        isInTransaction = false
        packets.askForACK(in: &output)
        return packets.hasAskedForACK
    }

    /// Asks for an ACK if the buffer ends with the last event of a transaction, and takes note of what was asked for.
    private func finishRequest(in output: inout ByteBuffer) {
        let isAtEnd = !isInTransaction || (!isInRun && isInEvents && reader.payloadRemaining == 0)
        if isAtEnd, !packets.hasAskedForACK { packets.askForACK(in: &output) }
        guard packets.hasAskedForACK else { return }
        requestedACK = UnacknowledgedTransactions.Request(
            end: replica.place, gtid: lastGTID, transactions: sentTransactions, segmentIndex: segment.firstIndex)
    }

    // MARK: - Other packets

    /// Appends a heartbeat with the reader's position; nothing inside an event.
    func writeHeartbeat(into output: inout ByteBuffer) throws {
        guard isBetweenEvents else { return }
        if case .gtids = request.start, !hasBegun || hasSkipped {
            let before = output.readableBytes
            try correctPosition(nextIsFormat: false, into: &output)
            guard output.readableBytes == before else { return }
        }
        if hasBegun { write(replica.heartbeat, into: &output) }
    }

    /// Appends a packet without an event: the end of the stream, or an error.
    func write(payload: [UInt8], into output: inout ByteBuffer) { packets.write(payload: payload, into: &output) }
}
