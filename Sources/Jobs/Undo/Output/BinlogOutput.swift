import BinlogInput
import Common

/// Writes the reversed transactions as a binlog file for `mysqlbinlog` or `mariadb-binlog`.
///
/// The file has no GTID events. A server would skip transactions with the original GTIDs, because it has executed them, and it refuses
/// anonymous ones if gtid_mode is ON (error 1782). Without GTID events, the server assigns its own GTIDs.
struct BinlogOutput: SharedOutput, ~Copyable {
    private static let flushBytes = 2 << 20
    /// `mysqlbinlog` sends all events of a statement in one packet, which must fit into the server's max_allowed_packet. So a statement
    /// ends after this many bytes, and the transaction continues with another one.
    private static let maxStatementBytes = 256 << 10

    private let file: BinlogOutputFile
    private let queue: WorkQueue
    private var number = 0
    private var sink = ByteSink(capacity: flushBytes)
    private var format: FileFormat?
    private var layout = EventLayout(FormatDescriptionEvent(serverVersion: "", postHeaderLengths: [], checksum: nil))
    private var checksum = ChecksumAlgorithm.none
    private var reversal = RowsReversal()
    private var isInTransaction = false
    private var isInStatement = false
    /// The beginning and the end of a transaction in this format.
    private var beginEvent: [UInt8] = []
    private var xidEvent: [UInt8] = []
    /// TABLE_MAP events of the statement, which are written before its first row event.
    private var tables = ByteSink(capacity: 1 << 10)
    /// The offset in ``sink`` of the last row event, as long as this may be the last one of its statement.
    private var pending: Int?
    /// The size of the row events of the statement up to now.
    private var statementBytes = 0
    private var serverID: UInt32 = 0

    /// - Parameters:
    ///   - queue: Gives each thread its turn to write to the file.
    ///   - keepsLaterRows: See ``Plan/keepsLaterRows``.
    init(_ file: BinlogOutputFile, _ queue: WorkQueue, keepsLaterRows: Bool) {
        self.file = file
        self.queue = queue
        reversal.foreignKeys.keepsLaterRows = keepsLaterRows
        reversal.foreignKeys.checksParents = keepsLaterRows
    }

    // MARK: - Events

    mutating func begin(_ number: Int) { self.number = number }

    mutating func enter(_ format: FileFormat) {
        self.format = format
        layout = format.layout
        checksum = BinlogOutputFile.checksum(format)
        reversal.foreignKeys.isMariaDB = format.isMariaDB
        beginEvent = made(.query, flags: .suppressUse, Self.begin)
        // ``BinlogOutputFile`` writes the number of the transaction.
        xidEvent = made(.xid, [UInt8](repeating: 0, count: 8))
    }

    mutating func beginStatement() {
        tables.removeAll()
        isInStatement = false
    }

    mutating func addTable(_ event: RawSpan, id: UInt64, checksum: ChecksumAlgorithm) {
        let start = tables.count
        tables.append(event.extracting(0..<event.byteCount - checksum.byteCount))
        Self.appendRoom(for: self.checksum, to: &tables)
        let length = UInt32(tables.count - start)
        tables.overwrite(start..<tables.count) {
            $0.storeBytes(of: length.littleEndian, toByteOffset: EventHeader.eventLengthOffset, as: UInt32.self)
        }
    }

    mutating func undo(
        _ event: RawSpan, _ header: EventHeader, _ plan: (event: RowsEvent, plan: RowPlan)
    ) throws(CodecError) {
        serverID = header.serverID
        beginTransaction()
        if !isInStatement {
            sink.append(tables)
            statementBytes = 0
        }
        isInStatement = true
        let start = sink.count
        try reversal.append(event, header, plan, layout: layout, checksum: checksum, into: &sink)
        Self.appendRoom(for: checksum, to: &sink)
        pending = start
        statementBytes += sink.count - start
    }

    private static func appendRoom(for checksum: ChecksumAlgorithm, to sink: inout ByteSink) {
        _ = sink.append(capacity: checksum.byteCount) { _ in checksum.byteCount }
    }

    mutating func endStatement() {
        if let pending {
            let type = EventType(rawValue: sink.bytes.byte(at: pending + EventHeader.typeOffset))
            let flags = pending + layout.rowFlagsOffset(type)
            sink.overwrite(flags..<flags + 1) { $0[0] |= UInt8(RowsEvent.Flags.statementEnd.rawValue) }
        }
        pending = nil
        isInStatement = false
    }

    mutating func endTransaction() {
        endStatement()
        guard isInTransaction else { return }
        isInTransaction = false
        Self.append(xidEvent, serverID: serverID, to: &sink)
    }

    mutating func makeRoom() throws(ToolError) {
        if statementBytes >= Self.maxStatementBytes { endStatement() }
        // The statement has another event. So the last one does not get the flag for the end of the statement.
        pending = nil
        if sink.count >= Self.flushBytes { try flush() }
    }

    mutating func finish() throws(ToolError) {
        endTransaction()
        try flush()
    }

    private mutating func flush() throws(ToolError) {
        precondition(pending == nil, "an event is not whole")
        guard let format, sink.count > 0 else { return }
        try queue.awaitTurn(of: number)
        try file.append(&sink, of: format)
        sink.removeAll(keeping: Self.flushBytes)
    }

    // MARK: - Events around row events

    /// The status variable of sql_mode with NO_AUTO_VALUE_ON_ZERO, which is needed to insert a row whose AUTO_INCREMENT column is 0.
    private static let sqlMode: [UInt8] = [1, 0, 0, 8, 0, 0, 0, 0, 0]

    /// The status variable of character sets, with utf8mb4_general_ci for the client, the connection and the server. MySQL 5.7 reads the
    /// expressions of generated columns in the character set of the session that opens the table.
    private static let charsets: [UInt8] = [4, 45, 0, 45, 0, 45, 0]
    private static let status = sqlMode + charsets

    /// A BEGIN by thread 0, with an execution time of 0 seconds, without a database, and with error 0.
    private static let begin: [UInt8] =
        [UInt8](repeating: 0, count: 4 + 4 + 1 + 2) + [UInt8(status.count), 0] + status + [0] + Array("BEGIN".utf8)

    /// A new event, with space for its checksum.
    private func made(_ type: EventType, flags: EventFlags = [], _ body: [UInt8]) -> [UInt8] {
        var event: [UInt8] = []
        let length = EventHeader.byteCount + body.count + checksum.byteCount
        EventHeader(type: type, serverID: 0, eventLength: UInt32(length), flags: flags).encode(into: &event)
        return event + body + [UInt8](repeating: 0, count: checksum.byteCount)
    }

    private mutating func beginTransaction() {
        guard !isInTransaction else { return }
        isInTransaction = true
        Self.append(beginEvent, serverID: serverID, to: &sink)
    }

    /// Appends a new event with a server id.
    private static func append(_ event: [UInt8], serverID: UInt32, to sink: inout ByteSink) {
        let start = sink.count
        sink.append(contentsOf: event)
        sink.overwrite(start..<sink.count) {
            $0.storeBytes(of: serverID.littleEndian, toByteOffset: EventHeader.serverIDOffset, as: UInt32.self)
        }
    }
}
