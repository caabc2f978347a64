/// Finds the beginning and the end of each transaction in a stream of events.
///
///     var boundary = TransactionBoundary()
///     switch try boundary.consume(header, head: bytes, checksum: .crc32) {
///     case .ends, .whole: commit()
///     …
///     }
///
/// For QUERY events and MariaDB's GTID events, the first ``headByteCount`` bytes are enough. For all other events, the header is enough.
///
/// The rules are those of `Transaction_boundary_parser` in MySQL's `trx_boundary_parser.cpp`, with one difference. If events come in an
/// impossible order, MySQL logs a warning, but this type throws and keeps its state. Otherwise, Kingbus could acknowledge events that
/// are not a transaction.
///
/// MariaDB's groups of events begin with a GTID event, which replaces their BEGIN or XA START, and end as on MySQL. If the GTID event has
/// the standalone flag, the group is only the next statement (`Gtid_log_event` in MariaDB's `log_event.h`).
public struct TransactionBoundary: Hashable, Sendable {
    /// The role of an event in a transaction.
    public enum Action: Hashable, Sendable {
        /// The event does not belong to a transaction, even if one is open: ROTATE, FORMAT_DESCRIPTION, STOP, a heartbeat, …
        case outside
        /// The first event of a transaction. More events follow.
        case begins
        /// Inside the open transaction.
        case continues
        /// The last event of the open transaction.
        case ends
        /// A whole transaction: a statement without a GTID event before it, or an INCIDENT between groups.
        case whole
        /// The open transaction is incomplete, because a new group or a new file begins. The event is not consumed. First end the open
        /// transaction (``TransactionBoundary/xaRun`` is still set), then call ``TransactionBoundary/reset()`` and consume the event again.
        case aborts
    }

    /// Bytes of an event that are always enough. They include its header, the longest session state that a server writes, and the first
    /// words of its statement.
    @inlinable public static var headByteCount: Int { 8192 }

    private enum State {
        case outside
        /// After a GTID event. BEGIN or a single statement follows.
        case opened
        /// After events that belong to the next statement: INTVAR, RAND, USER_VAR, the blocks of a loaded file.
        case preparing
        /// After BEGIN or XA START, or after a GTID event that replaces them. Only an event such as XID or COMMIT ends the transaction.
        case inside
    }

    private var state = State.outside
    /// The XA transaction that is open, between its XA START and its last event.
    public private(set) var xaRun: XARun?

    public init() {}

    /// Whether a transaction has begun and not ended.
    public var isOpen: Bool { state != .outside }

    /// Whether the open transaction has had its BEGIN or XA START. Then only an event such as XID or COMMIT ends it, not a statement.
    public var isInside: Bool { state == .inside }

    /// Forgets the open transaction.
    public mutating func reset() { self = TransactionBoundary() }

    /// Takes the next event.
    ///
    /// - Parameters:
    ///   - header: The event's header.
    ///   - head: The event from its header on: all of it, or at least the first ``headByteCount`` bytes. Read for QUERY events and MariaDB's
    ///     GTID events only.
    ///   - checksum: The checksum that the whole event ends with.
    /// - Throws: `invalid` if the event is not allowed after the events before it; `truncated` if `head` is too short; `unsupported` for an
    ///   event of an unknown type without the ignorable flag.
    public mutating func consume(_ header: EventHeader, head: RawSpan, checksum: ChecksumAlgorithm) throws(CodecError) -> Action {
        switch header.type {
        case .tableMap, .writeRows, .updateRows, .deleteRows, .writeRowsV1, .updateRowsV1, .deleteRowsV1, .writeRowsV0, .updateRowsV0,
            .deleteRowsV0, .partialUpdateRows, .rowsQuery, .annotateRows, .writeRowsCompressedV1, .updateRowsCompressedV1,
            .deleteRowsCompressedV1, .writeRowsCompressed, .updateRowsCompressed, .deleteRowsCompressed, .partialRowData:
            guard state == .inside else { throw misplaced(header) }
            return .continues
        case .query:
            return try consumeQuery(header, head: head, checksum: checksum)
        case .gtid, .anonymousGTID, .gtidTagged:
            guard !isOpen else { return .aborts }
            state = .opened
            return .begins
        case .mariaDBGTID:
            return try consumeGroup(head: head, checksum: checksum)
        case .xid, .xaPrepare:
            guard state == .inside else { throw misplaced(header) }
            return end()
        case .transactionPayload:
            guard state == .opened || state == .outside else { throw misplaced(header) }
            return end()
        case .intvar, .rand, .userVar, .beginLoadQuery, .appendBlock, .createFile:
            return prepare()
        case .executeLoadQuery, .deleteFile, .viewChange, .load, .newLoad, .execLoad, .queryCompressed:
            // A compressed QUERY event is never a BEGIN, COMMIT or ROLLBACK: MariaDB does not compress these.
            return statement()
        case .incident:
            return end()
        case .formatDescription:
            return isOpen ? .aborts : .outside
        case .rotate, .stop, .previousGTIDs, .heartbeat, .heartbeatV2, .ignorable, .binlogCheckpoint, .gtidList, .startEncryption:
            return .outside
        case .transactionContext, .largeTransactionHeader:
            return isOpen ? .continues : .outside
        default:
            guard header.flags.contains(.ignorable) else {
                throw CodecError(.unsupported, at: EventHeader.typeOffset, "unknown event type \(header.type.rawValue)")
            }
            return isOpen ? .continues : .outside
        }
    }

    private mutating func consumeGroup(head: RawSpan, checksum: ChecksumAlgorithm) throws(CodecError) -> Action {
        guard !isOpen else { return .aborts }
        let event = try MariaDBGTIDEvent(decoding: head, checksum: checksum)
        if event.flags.contains(.standalone) {
            state = .opened
            return .begins
        }
        state = .inside
        if event.flags.contains(.preparedXA) {
            var xid: [UInt8] = []
            event.appendXID(to: &xid)
            xaRun = XARun(xid: xid)
        }
        return .begins
    }

    private mutating func consumeQuery(
        _ header: EventHeader, head: RawSpan, checksum: ChecksumAlgorithm
    ) throws(CodecError) -> Action {
        let event = try QueryEvent(decoding: head, checksum: checksum)
        var reader = TransactionStatementReader(event.query)
        let kind = reader.statement()
        if kind != .other, !event.isComplete, reader.isAtTextEnd {
            throw CodecError(.truncated, at: head.byteCount, "the first \(head.byteCount) bytes are not enough to classify the statement")
        }
        switch kind {
        case .begin:
            return try begin(header)
        case .xaStart:
            let xid = reader.argument()
            guard event.isComplete, 1...XARun.maxXIDByteCount ~= xid.byteCount else {
                throw CodecError(.invalid, at: head.byteCount, "invalid XID of \(xid.byteCount) bytes in XA START")
            }
            let action = try begin(header)
            xaRun = XARun(xid: xid.array)
            return action
        case .xaEnd:
            xaRun?.hasEnded = true
            return statement()
        case .end:
            return end()
        case .other:
            return statement()
        }
    }

    private mutating func begin(_ header: EventHeader) throws(CodecError) -> Action {
        guard state == .outside || state == .opened else { throw misplaced(header) }
        let action = isOpen ? Action.continues : .begins
        state = .inside
        return action
    }

    private mutating func prepare() -> Action {
        let action = isOpen ? Action.continues : .begins
        if state != .inside { state = .preparing }
        return action
    }

    /// A statement is a transaction by itself unless BEGIN comes before it.
    private mutating func statement() -> Action { state == .inside ? .continues : end() }

    private mutating func end() -> Action {
        let action = isOpen ? Action.ends : .whole
        reset()
        return action
    }

    private func misplaced(_ header: EventHeader) -> CodecError {
        let place =
            switch state {
            case .outside: "outside any transaction"
            case .opened: "directly after a GTID event"
            case .preparing: "between a statement's context events and the statement"
            case .inside: "inside an open transaction"
            }
        return CodecError(.invalid, at: EventHeader.typeOffset, "unexpected \(header.type) event \(place)")
    }
}
