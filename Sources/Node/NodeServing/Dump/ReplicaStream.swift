import LogFormat
import LogStore
import NIOCore
import NodeBase
import NodeConsensus

/// Reads committed transactions from segment files and writes them as packets, for one replica or other reader.
///
///     let stream = try ReplicaStream(request, catalog: catalog, committed: committed, files: files)
///     while try stream.fill(&buffer) == .more { … }
///
/// Events are sent byte for byte as the upstream wrote them. Only its ROTATE is changed if readers see another name of the next file
/// (``ServedNames``). The stream adds the events that a MySQL source makes for each of its readers: ROTATE, FORMAT_DESCRIPTION if the
/// reader does not begin with one, and heartbeats (``ReplicaPosition``).
///
/// It drives three parts: ``LogCursor`` reads, ``EventSelection`` selects, and ``BinlogDumpWriter`` writes.
final class ReplicaStream {
    /// Bytes of packets that one call of ``fill(_:)`` aims for, with large buffers. It must not be more than a segment's reader holds.
    static let fillBytes = 256 << 10
    /// The same with small buffers.
    static let smallFillBytes = 60 << 10
    /// Bytes of segment files that one call of ``fill(_:)`` reads at most, apart from one entry or buffer. The log can have long parts that the
    /// reader already has.
    static let walkBytes: UInt64 = 2 << 20

    enum Progress {
        /// There is more.
        case more
        /// There is more when another thread has read it (``ReadAhead``).
        case awaitsBlock
        /// Everything visible has been written.
        case caughtUp
        /// Everything inside the reader's bounds has been written. There will never be more.
        case ended
    }

    let request: ReplicaRequest
    let cursor: LogCursor
    let selection: EventSelection
    let writer: BinlogDumpWriter

    /// Whether the reader gets events of the current entry.
    private var isInEvents = false
    /// Whether the current entry was verified. Damaged events must not be sent: a replica stops for good at one, although another attempt might
    /// succeed.
    private var isVerified = false
    /// The compressed transaction that is being replaced with its events.
    var expansion: PayloadExpansion?
    /// The node stops: the stream ends after the current entry, or after the transaction that it belongs to.
    var stopsBetweenTransactions = false
    /// The ACK that the last event of the last buffer asks for; nil if it asks for none.
    private(set) var requestedACK: UnacknowledgedTransactions.Request?

    /// Finds where to begin in the node's log.
    ///
    /// - Parameter searched: the snapshot in which the request's times were searched; nil if it has none.
    /// - Throws: as ``ReplicaStart/init(_:in:_:_:)``.
    convenience init(
        _ request: ReplicaRequest, catalog: SegmentCatalog, committed: CommittedLog, in searched: CommittedLog.Snapshot? = nil,
        files: BinlogFiles
    ) throws {
        let start = try ReplicaStart(request, in: catalog, searched ?? committed.snapshot, files)
        self.init(request, at: start, committed: committed, checkpoints: files.checkpoints)
    }

    init(_ request: ReplicaRequest, at start: ReplicaStart, committed: CommittedLog, checkpoints: DumpCheckpoints) {
        self.request = request
        cursor = LogCursor(at: start, committed: committed, checkpoints: checkpoints)
        let state = committed.snapshot.state
        selection = EventSelection(request, awaiting: start.awaited, at: cursor, servers: state.settings.failover)
        writer = BinlogDumpWriter(request, serverID: state.serverID, cursor: cursor, selection: selection)
    }

    /// Whether the reader asked for a place that this node had not applied, and still waits for the events there.
    var isAhead: Bool { selection.awaitedStart?.isAhead ?? false }

    /// Whether the last event that was begun has been written completely.
    var isBetweenEvents: Bool { writer.packets.eventBytesLeft == 0 && expansion == nil }

    // MARK: - Filling

    /// Appends packets to an empty buffer until it is full, ``walkBytes`` were read, nothing visible is left, or the last event
    /// asks for an ACK. It blocks on the archive's store if the cursor ``LogCursor/isArchived``.
    func fill(_ output: inout ByteBuffer) throws -> Progress {
        writer.packets.beginBuffer()
        requestedACK = nil
        let progress = try copyEntries(into: &output)
        if request.asksForACKs {
            let isAtEndOfEntry = !cursor.isInRun && isInEvents && cursor.reader.payloadRemaining == 0
            requestedACK = writer.finishRequest(isAtEndOfEntry: isAtEndOfEntry, in: &output)
        }
        guard progress == .caughtUp || progress == .ended else { return progress }
        // A reader by position would get a ROTATE for each transaction that is skipped while it waits for its beginning.
        let mustCorrect = !writer.hasBegun || (selection.hasSkipped && request.held != nil)
        guard mustCorrect || progress == .ended else { return progress }
        // Nothing may follow an event that asks for an ACK.
        if writer.packets.hasAskedForACK { return .more }
        if mustCorrect { try writer.correctPosition(nextIsFormat: false, into: &output) }
        // All later heartbeats are the same, so the reader's count must be right from now on.
        if progress == .ended, writer.replica.excessBytes > 0, !request.isNonBlocking, request.heartbeatNanoseconds != nil {
            try writer.writePosition(into: &output)
        }
        return progress
    }

    private func copyEntries(into output: inout ByteBuffer) throws -> Progress {
        var walkedBytes: UInt64 = 0
        while output.readableBytes < writer.fillBytes, walkedBytes < Self.walkBytes, !writer.packets.hasAskedForACK, !selection.isAtEnd {
            let (before, place) = (cursor.segment.firstIndex, cursor.reader.offset)
            defer { if cursor.segment.firstIndex == before { walkedBytes += cursor.reader.offset - place } }
            if writer.packets.eventBytesLeft > 0 {
                try copyLargeEvent(into: &output)
            } else if let expansion {
                try copyEvents(of: expansion, into: &output)
            } else if isInEvents, !isVerified {
                let count = try cursor.reader.verifyPayload()
                walkedBytes += UInt64(count)
                isVerified = count == 0
            } else if isInEvents, cursor.reader.payloadRemaining > 0 {
                try copyEvents(into: &output)
            } else {
                let progress = try nextEntry(&output)
                guard progress == .more else { return progress }
            }
        }
        return selection.isAtEnd ? .ended : .more
    }

    /// Moves to the next entry that is visible, if there is one.
    private func nextEntry(_ output: inout ByteBuffer) throws -> Progress {
        if !cursor.isInRun { writer.isInTransaction = false }
        if stopsBetweenTransactions, !cursor.isInRun { return .caughtUp }
        isInEvents = false
        guard let header = try cursor.nextEntry() else {
            if cursor.isAwaitingBlock { return .awaitsBlock }
            return try nextSegment(&output) ? .more : .caughtUp
        }
        guard header.kind == .events else { return .more }
        let start = cursor.enter(header)
        selection.enter(header)
        try writer.endFormat(before: start, into: &output)
        cursor.move(to: start, in: header)
        // An aborted run has no end, so this is a transaction that the reader has.
        if selection.isSkippingRun, header.chunk == .end {
            cursor.position.offset += header.payloadLength
            selection.hasSkipped = true
        }
        // Events before the place that was asked for are read, too: their GTIDs belong into the next file's PREVIOUS_GTIDS.
        isInEvents = !selection.isSkippingRun
        // The archive has checksums of its own. To read an entry twice, its frames would be decompressed three times.
        isVerified = cursor.isArchived
        return .more
    }

    /// Moves to the next segment, unless the bounds end before it; false if none is visible yet.
    private func nextSegment(_ output: inout ByteBuffer) throws -> Bool {
        guard let (next, supply) = try cursor.nextSegment() else {
            try writer.endFormat(before: nil, into: &output)
            return false
        }
        // The file ended here, and the next one may have another format.
        if next.start.file != cursor.position.file { try writer.endFormat(before: nil, into: &output) }
        selection.checkEnd(before: next)
        if selection.isAtEnd { return true }
        try selection.checkNothingIsSkipped(before: next)
        cursor.enter(next, from: supply)
        return true
    }

    // MARK: - Other packets

    /// Appends a heartbeat with the reader's position; nothing inside an event.
    func writeHeartbeat(into output: inout ByteBuffer) throws {
        if isBetweenEvents { try writer.writeHeartbeat(into: &output) }
    }

    /// Appends a packet without an event: the end of the stream, or an error.
    func write(payload: [UInt8], into output: inout ByteBuffer) { writer.packets.write(payload: payload, into: &output) }
}
