import BinlogReader
import Common
import LogFormat

/// Reads a file event by event, and keeps track of the current log entry and the current transaction.
package struct FileWalk: ~Copyable {
    /// The first entry of a segment follows FORMAT_DESCRIPTION and PREVIOUS_GTIDS.
    private static let firstEntryNumber = 3

    package var reader: EventReader
    /// Which of the file's entries may be read; nil for all.
    package var bounds: LogBounds?
    let progress: EntryProgress
    /// Nil without an index, and after its last mark.
    var marks: RemainingMarks?
    /// Where the next of these marks begins, in bytes. This is needed for every entry, and a test of ``marks`` would copy them.
    var nextMarkOffset: UInt64

    /// The content of the last FORMAT_DESCRIPTION.
    package private(set) var description: FormatDescriptionEvent?
    /// Whether MariaDB wrote that event.
    package private(set) var isMariaDB: Bool = false
    package internal(set) var eventCount = 0
    package private(set) var transactionCount = 0
    /// Whether the end positions in the event headers are positions in this file. In a relay log, they are positions in a file of the
    /// source.
    private var hasOwnPositions = false
    /// How many bytes the positions skip before the first transaction; see ``checkPosition(_:)``.
    private var skippedBytes: UInt32 = 0
    private var hasPreviousGTIDs = false

    /// The entry that the walk is in; nil before the first, and in a file without entries.
    package private(set) var entry: StoredHeader? {
        didSet { isBehindEntry = entry != nil }
    }
    /// Whether ``entry`` is not nil. This is needed for every event. It has its own property because a test of ``entry`` copies the entry,
    /// which would take most of the time.
    private(set) var isBehindEntry = false
    /// Bytes of the entry's events that were not read yet.
    package internal(set) var payloadLeft: UInt64 = 0
    /// Whether all of an entry was read and the next has not begun.
    package var isAtEntryEnd: Bool { payloadLeft == 0 && isBehindEntry }
    /// Whether everything that is committed was read. The rest of the file may be an entry that is being written, or was never finished.
    package var isAtCommittedEnd: Bool {
        guard let bounds, let entry else { return false }
        return payloadLeft == 0 && entry.header.index >= bounds.visible
    }
    /// Whether the entry is not committed.
    package private(set) var isUncommitted = false

    private var boundary = TransactionBoundary()
    var relay = RelayLogState()
    /// Whether the current event belongs to a transaction that begins in a relay log which was not read. ``advance(_:)`` returns `outside`
    /// for such an event.
    package private(set) var lacksBeginning = false
    /// Whether the open transaction continues with the current event, after a FORMAT_DESCRIPTION of a relay log.
    package private(set) var resumes = false
    /// Whether a transaction has begun and not ended.
    package private(set) var isInTransaction = false
    /// The transaction that has begun last; nil before the first.
    package private(set) var transaction: TransactionHead?
    /// Whether that transaction is wanted.
    package private(set) var isWanted = false
    private var unfinished: String?
    private var unknownType: UInt8?
    private var reportedTypes: Set<UInt8> = []

    /// - Parameters:
    ///   - progress: shared by the files of a log.
    ///   - timeIndex: that of the file, if it is a segment: see ``skipMarks(_:)``.
    ///   - split: the ``splitTransaction`` of the file before.
    package init(
        reader: consuming EventReader, bounds: LogBounds?, progress: EntryProgress = EntryProgress(), timeIndex: SegmentIndex? = nil,
        continuing split: SplitTransaction? = nil
    ) {
        let path = reader.path
        self.reader = reader
        self.bounds = bounds
        self.progress = progress
        marks = timeIndex.map { RemainingMarks(index: $0) }
        nextMarkOffset = timeIndex?.marks.first?.place.offset ?? .max
        guard let split else { return }
        boundary = split.boundary
        relay = split.relay
        transaction = split.head
        isWanted = split.isWanted
        isInTransaction = true
        relay.begin(path)
    }

    /// A transaction that is open at the end of a relay log. It may continue in the next one: see ``RelayLogState``.
    package struct SplitTransaction {
        fileprivate let boundary: TransactionBoundary
        fileprivate let relay: RelayLogState
        package let head: TransactionHead?
        fileprivate let isWanted: Bool
        /// Its name for messages.
        package let name: String
    }

    /// At the end of the file: the transaction that may continue in the next file; nil if there is none.
    package var splitTransaction: SplitTransaction? {
        guard relay.isRelayLog, let name = openTransaction else { return nil }
        return SplitTransaction(boundary: boundary, relay: relay, head: transaction, isWanted: isWanted, name: name)
    }

    /// The role of an event in the file.
    package enum Place {
        /// It holds the header of a log entry: see ``FileWalk/entryEvent()``.
        case entry
        case event
    }

    /// Finds out the role of the current event. Call this first for each event.
    package mutating func place(_ header: EventHeader) throws(CodecError) -> Place {
        eventCount += 1
        guard eventCount > 1 || header.type == .formatDescription || header.type == .startV3 else {
            throw CodecError(.invalid, at: 0, "the file does not begin with a FORMAT_DESCRIPTION event")
        }
        if payloadLeft > 0 {
            guard UInt64(header.eventLength) <= payloadLeft else {
                throw CodecError(.invalid, at: 0, "an event of \(header.eventLength) bytes is longer than the rest of its Raft log entry")
            }
            payloadLeft -= UInt64(header.eventLength)
        } else if StoredHeader.matches(header, head: reader.head) {
            guard isBehindEntry || eventCount == Self.firstEntryNumber else {
                throw CodecError(.invalid, at: 0, "a Raft log entry follows other events: the segment's first entry is damaged")
            }
            return .entry
        } else if isBehindEntry {
            throw CodecError(.invalid, at: 0, "expected a Raft log entry header, but found a \(header.type) event")
        }
        switch header.type {
        case .formatDescription, .startV3: try adopt(header)
        case .startEncryption: try StartEncryptionEvent(decoding: reader.head, checksum: reader.checksum).checkReadable()
        default: break
        }
        return .event
    }

    /// Reads the header of a log entry from the current event.
    ///
    /// - Returns: nil if the entry is beyond ``bounds``: the file is not read any further.
    /// - Throws: `invalid` if the entry is not the next one of the log.
    package mutating func entryEvent() throws(CodecError) -> StoredHeader? {
        let next = try StoredHeader(decoding: reader.head, serverID: entry?.serverID, checksum: reader.checksum, sharing: entry?.header)
        let index = next.header.index
        if let bounds {
            guard index <= bounds.visible || bounds.showsRest else { return nil }
            isUncommitted = index > bounds.visible
        }
        guard progress.last == 0 || index == progress.last &+ 1 else {
            throw CodecError(.invalid, at: 0, "Raft log entry \(index) follows entry \(progress.last)")
        }
        return next
    }

    private mutating func adopt(_ header: EventHeader) throws(CodecError) {
        let description = try FormatDescriptionEvent(decoding: reader.head)
        reader.adopt(description)
        self.description = description
        isMariaDB = ServerVersion(parsing: description.serverVersion).isMariaDB
        relay.take(description, header, isFirst: eventCount == 1)
        if eventCount == 1 {
            let end = UInt32(truncatingIfNeeded: reader.offset + UInt64(header.eventLength))
            hasOwnPositions = header.endPosition == end && !header.flags.contains(.relayLog)
        }
    }

    /// Checks that the event ends where its header says. A relay log and a segment have the positions of another server.
    ///
    /// After a failover, a node serves the new primary's file without the transactions that its log had already, and without
    /// PREVIOUS_GTIDS. The positions in a copy of that file skip these bytes before the first GTID event.
    package mutating func checkPosition(_ header: EventHeader) throws(CodecError) {
        guard hasOwnPositions, entry == nil, header.endPosition != 0, !header.flags.contains(.artificial) else { return }
        let end = reader.offset + UInt64(header.eventLength)
        if transaction == nil {
            if header.type == .previousGTIDs { hasPreviousGTIDs = true }
            if !hasPreviousGTIDs, header.type.opensGroup || header.type == .rotate, header.endPosition > end {
                skippedBytes = header.endPosition - UInt32(end)
            }
        }
        guard header.endPosition == UInt32(truncatingIfNeeded: end) &+ skippedBytes else {
            throw CodecError(.invalid, at: 0, "the event ends at byte \(end), but its header says \(header.endPosition)")
        }
    }

    /// Begins the entry that ``entryEvent()`` has returned.
    package mutating func enter(_ entry: StoredHeader) {
        self.entry = entry
        progress.last = entry.header.index
        payloadLeft = entry.header.kind.hasEventPayload ? entry.header.payloadLength : 0
        guard entry.header.kind == .abort else { return }
        unfinished = openTransaction
        boundary.reset()
        isInTransaction = false
    }

    /// Records that the current entry was read completely. Call this after each event for which ``isAtEntryEnd`` is true.
    package func noteEntryEnd() { progress.complete = progress.last }

    /// Loads the whole event.
    ///
    /// - Throws: `truncated` if the file ends inside the event; `unsupported` if the event is too large or the file cannot be read.
    package mutating func loadWhole() throws(CodecError) {
        do { try reader.loadWhole() } catch { throw CodecError(reader.isTruncated ? .truncated : .unsupported, at: 0, error.reason) }
    }

    /// Loads a whole statement.
    ///
    /// - Returns: false if it is too long. The reader then has only its beginning, and a compressed statement cannot be read.
    package mutating func loadStatement() throws(CodecError) -> Bool {
        guard reader.header.map({ Int($0.eventLength) <= ByteInput.maxPieceBytes }) == true else { return false }
        try loadWhole()
        return true
    }

    // MARK: - Transactions

    /// Takes the event into account to find out where transactions begin and end.
    package mutating func advance(_ header: EventHeader) throws(CodecError) -> TransactionBoundary.Action {
        // An abort entry has ended the transaction already. The events in its payload do the same for tools that do not know log entries.
        if isBehindEntry, entry?.header.kind == .abort { return .outside }
        defer { isInTransaction = boundary.isOpen }
        if relay.isRelayLog, try !isOfKnownTransaction(header) { return .outside }
        do throws(CodecError) {
            let action = try boundary.consume(header, head: reader.head, checksum: reader.checksum)
            guard action == .aborts else { return action }
            unfinished = openTransaction
            boundary.reset()
            return try boundary.consume(header, head: reader.head, checksum: reader.checksum)
        } catch {
            guard error.code == .unsupported else { throw error }
            if reportedTypes.insert(header.type.rawValue).inserted { unknownType = header.type.rawValue }
            return boundary.isOpen ? .continues : .outside
        }
    }

    /// Takes an event of a relay log.
    ///
    /// - Returns: Whether the boundary must take it.
    private mutating func isOfKnownTransaction(_ header: EventHeader) throws(CodecError) -> Bool {
        var role = try relay.role(of: header, head: reader.head, checksum: reader.checksum, after: boundary)
        if role == .interrupts {
            unfinished = openTransaction
            boundary.reset()
            role = try relay.role(of: header, head: reader.head, checksum: reader.checksum, after: boundary)
        }
        lacksBeginning = role == .lacksBeginning
        resumes = role == .resumes
        return role == .usual || role == .resumes
    }

    /// The transaction that begins with the current event; nil if none does.
    ///
    /// - Parameter action: the result of ``advance(_:)`` for the event.
    package func begunTransaction(_ header: EventHeader, _ action: TransactionBoundary.Action) throws(CodecError) -> TransactionHead? {
        switch header.type {
        case .gtid, .anonymousGTID, .gtidTagged:
            let event = try GTIDEvent(decoding: reader.head, checksum: reader.checksum)
            return TransactionHead(header, event)
        case .mariaDBGTID:
            return TransactionHead(header, mariaDBGTID: try MariaDBGTIDEvent(decoding: reader.head, checksum: reader.checksum).gtid)
        default: return action == .begins || action == .whole ? TransactionHead(header) : nil
        }
    }

    package mutating func beginTransaction(_ transaction: TransactionHead, isWanted: Bool) {
        self.transaction = transaction
        self.isWanted = isWanted
    }

    /// Counts the transaction that has ended.
    package mutating func endTransaction() { transactionCount += 1 }

    /// The name of the transaction that has begun and not ended.
    package var openTransaction: String? {
        guard boundary.isOpen else { return nil }
        return transaction?.name.map { "transaction \($0)" } ?? "a transaction without a GTID"
    }

    /// Whether ``takeUnfinished()`` or ``takeUnknownType()`` have something new to return, or ``resumes`` or ``lacksBeginning`` is true.
    package var hasNews: Bool { unfinished != nil || unknownType != nil || resumes || lacksBeginning }

    /// Returns the name of a transaction that never ended, because an abort entry, another transaction or a FORMAT_DESCRIPTION followed it.
    /// Each name is returned once.
    package mutating func takeUnfinished() -> String? {
        defer { unfinished = nil }
        return unfinished
    }

    /// Returns the number of an event type that no known server version writes. Each type is returned once.
    package mutating func takeUnknownType() -> UInt8? {
        defer { unknownType = nil }
        return unknownType
    }
}
