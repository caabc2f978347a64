import Common
import LogFormat
import LogStore
import NodeBase

/// The part of a dump that selects: which events at a ``LogCursor`` the reader gets. It leaves out aborted transactions, those that the
/// reader has, everything before the place that it asked for, and everything outside its bounds.
final class EventSelection {
    private let request: ReplicaRequest
    private let cursor: LogCursor

    private var bounds: DumpBounds?
    private var ownTransactions: OwnTransactionGuard?
    /// Whether the cursor stands where the bounds end the dump. It must not move any further.
    private(set) var isAtEnd = false
    /// The place that the reader asked for; nil once it was reached, and if there is none.
    private(set) var awaitedStart: BinlogFiles.Place?
    /// Whether the reader already has the current transaction.
    private(set) var isSkippingTransaction = false
    /// Whether the parts of the current transaction are left out, because the reader has it or it was aborted.
    private(set) var isSkippingRun = false
    /// Whether something was left out since the last event that was sent. Then the reader's position is too low.
    var hasSkipped = false
    /// The number of transactions that were selected.
    private(set) var sentTransactions: UInt64 = 0
    /// The last transaction that was selected.
    private(set) var lastGTID: GTID?

    init(_ request: ReplicaRequest, awaiting start: BinlogFiles.Place?, at cursor: LogCursor, servers: FailoverSettings) {
        self.request = request
        self.cursor = cursor
        awaitedStart = start
        bounds = request.bounds
        ownTransactions = OwnTransactionGuard(request, servers)
    }

    /// Whether the reader gets all events up to the next one that begins a transaction or a file, and has missed none before them.
    var takesAll: Bool { !isSkippingTransaction && !hasSkipped && awaitedStart == nil }

    // MARK: - Entries

    /// Takes note of the next entry with events. Afterwards, ``isSkippingRun`` says whether all of it is left out.
    func enter(_ header: EntryHeader) {
        switch header.chunk {
        case .whole: isSkippingRun = false
        case .begin: isSkippingRun = cursor.segment.abortedRunIndex == header.index
        case .middle, .end: break
        }
        if header.chunk == .whole || header.chunk == .begin { isSkippingTransaction = false }
    }

    /// Ends a bounded dump before a segment if an operator has skipped the transaction at its end, which then has no events.
    func checkEnd(before next: Segment) {
        if bounds?.end(in: next.startState.executed) != nil { isAtEnd = true }
    }

    /// After transactions that an operator has skipped, a segment begins. A replica that continued there would lack them without an error.
    ///
    /// - Throws: ``DumpFailure``, as the replica would get it when it connects the next time.
    func checkNothingIsSkipped(before next: Segment) throws {
        guard case .gtids(let held) = request.start, request.place == nil, next.startState.lost != cursor.segment.startState.lost else {
            return
        }
        let missing = next.startState.lost.subtracting(cursor.segment.startState.lost).subtracting(held)
        guard missing.isEmpty else { throw DumpFailure.purged(missing, held: held) }
    }

    // MARK: - Events

    /// Whether the reader gets the event at the cursor. Call this once for each event: it also passes GTIDs and formats to the cursor.
    ///
    /// - Parameter hasBegun: whether the reader has been sent a file's name and a format.
    /// - Throws: ``DumpFailure`` as ``hasReachedStart(eventBytes:)`` and ``OwnTransactionGuard``, and the error of an event that cannot
    ///   be read.
    func isWanted(_ header: EventHeader, _ event: RawSpan, hasBegun: Bool) throws -> Bool {
        switch header.type {
        case .gtid, .gtidTagged:
            isSkippingTransaction = false
            let opening = try GTIDEvent(decoding: event, checksum: cursor.checksum)
            guard let gtid = opening.gtid else { throw cursor.damaged("a transaction has no GTID") }
            let verdict = bounds?.take(gtid, committedAt: header.commitTime(recorded: opening.commitTime))
            let hasReached = try hasReachedStart(eventBytes: UInt64(header.eventLength))
            if verdict == .end {
                guard hasReached, request.held?.contains(gtid) != true else { throw DumpFailure.pastEnd(gtid) }
                isAtEnd = true
                return false
            }
            if request.needsCheck(before: gtid) { throw DumpFailure.recovered }
            cursor.walked.insert(gtid)
            guard hasReached else { return false }
            if case .gtids(let held) = request.start { isSkippingTransaction = held.contains(gtid) }
            if isSkippingTransaction || verdict == .beforeBeginning {
                isSkippingTransaction = true
                if cursor.isInRun { isSkippingRun = true }
                hasSkipped = true
                return false
            }
            try ownTransactions?.check(gtid, writer: header.serverID, walked: cursor.walked)
            lastGTID = gtid
            sentTransactions += 1
            return true
        case .formatDescription:
            isSkippingTransaction = false
            try cursor.beginFile(with: event)
            return try getsFileEvents(eventBytes: UInt64(header.eventLength), hasBegun: hasBegun)
        case .rotate:
            isSkippingTransaction = false
            return try getsFileEvents(eventBytes: UInt64(header.eventLength), hasBegun: hasBegun)
        default:
            // If a heartbeat was sent inside this transaction, it moved the reader only over the part before it.
            if isSkippingTransaction { hasSkipped = true }
            return try !isSkippingTransaction && hasReachedStart(eventBytes: UInt64(header.eventLength))
        }
    }

    /// Whether the reader gets the events that begin and end a file. If it asked only by GTID and has the transactions around them, it does
    /// not: a replica would begin two relay logs for each file that it skips.
    func getsFileEvents(eventBytes: UInt64, hasBegun: Bool) throws -> Bool {
        guard request.place != nil else { return hasBegun && !hasSkipped }
        return try hasReachedStart(eventBytes: eventBytes)
    }

    /// Whether the event at the cursor is at or after the place that the reader asked for.
    ///
    /// - Parameter eventBytes: the event's size.
    /// - Throws: ``DumpFailure`` if the reader asked for a place inside the event, or after the end of a file.
    func hasReachedStart(eventBytes: UInt64) throws -> Bool {
        guard let start = awaitedStart else { return true }
        guard cursor.entryIndex >= start.firstIndex else { return false }
        if start.isNextEvent {
            // This is the event.
        } else if cursor.position.file == start.position.file {
            guard cursor.position.offset >= start.position.offset else {
                guard cursor.position.offset + eventBytes <= start.position.offset else { throw DumpFailure.insideEvent }
                return false
            }
            guard !start.isAhead || cursor.position.offset == start.position.offset else { throw DumpFailure.passed }
        } else if start.isAhead {
            guard !cursor.position.isAtOrAfter(start.position) else { throw DumpFailure.passed }
            return false
        }
        awaitedStart = nil
        return true
    }
}
