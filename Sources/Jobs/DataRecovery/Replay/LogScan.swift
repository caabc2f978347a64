import BinlogInput
import BinlogReader
import Common
import MySQLClient
import MySQLWire

/// A statement of the log.
struct ScannedStatement: Hashable {
    let gtid: GTID
    /// Its commit time, in microseconds since 1970.
    let microseconds: UInt64
    /// Its beginning, on one line and without passwords. It is truncated, so it is only for messages.
    let text: String
    let outline: StatementOutline
    let threadID: UInt32

    init(_ query: borrowing QueryEvent, of gtid: GTID, at microseconds: UInt64) {
        self.gtid = gtid
        self.microseconds = microseconds
        text = query.excerpt
        outline = StatementOutline(query)
        threadID = query.threadID
    }

    /// Whether one connection has sent both.
    func hasConnection(of other: ScannedStatement) -> Bool { threadID == other.threadID && gtid.tsid == other.gtid.tsid }
}

/// Gets what a ``LogScan`` finds, in the order of the log.
protocol LogVisitor {
    /// Whether it gets a table again in each transaction that changes it. The default is false.
    var needsTablesOfEachTransaction: Bool { get }

    /// Gets each statement, also `BEGIN`.
    mutating func take(_ query: borrowing QueryEvent, of gtid: GTID, at microseconds: UInt64)
    /// Gets a table whose rows a transaction changes. A table is left out if no other one, and no statement but `BEGIN`, came since its last time.
    mutating func take(rowsOf table: TableName, of gtid: GTID, at microseconds: UInt64)

    /// Whether it gets the next TABLE_MAP or row event of a transaction as a whole. The default is false.
    func needsEvent(_ type: EventType, of gtid: GTID) -> Bool
    /// Gets such an event.
    mutating func take(event: RawSpan, _ type: EventType, _ checksum: ChecksumAlgorithm, of gtid: GTID) throws(CodecError)
}

extension LogVisitor {
    var needsTablesOfEachTransaction: Bool { false }
    func needsEvent(_ type: EventType, of gtid: GTID) -> Bool { false }
    func take(event: RawSpan, _ type: EventType, _ checksum: ChecksumAlgorithm, of gtid: GTID) {}
}

/// Reads the statements and the names of changed tables at a node's MySQL port. A visitor that needs rows decodes them itself.
struct LogScan {
    /// Only so many bytes of a statement are read.
    private static let maxEventBytes = 16 << 20

    /// The node, with the user. If the login is bounded, the scan ends at its recovery point.
    let node: MySQLURL
    let password: SecretBytes

    /// Reads the transactions that are neither in `excluded` nor purged, up to the present end of the log. Blocks.
    ///
    /// - Parameters:
    ///   - before: the scan ends before this transaction; nil for the end.
    ///   - maxCount: the scan also ends after so many transactions.
    ///   - maxBytes: the scan also ends after the transaction that exceeds this size.
    ///   - countBytes: gets the size of each event.
    /// - Returns: the transactions that were read.
    @discardableResult
    func read(
        after excluded: GTIDSet, before: GTID?, maxCount: UInt64 = .max, maxBytes: UInt64 = .max, into visitor: inout some LogVisitor,
        countBytes: (Int) -> Void = { _ in }
    ) throws(ToolError) -> GTIDSet {
        var (state, count, bytes) = (State(), UInt64(0), UInt64(0))
        let binlog: ServerBinlog
        do { binlog = try ServerBinlog(at: node, password: password, wanted: .init(excluded: excluded), follows: false) } catch {
            throw ToolError(error)
        }
        while let file = try Self.nextFile(of: binlog) {
            var reader = try EventReader(ByteInput(path: file, of: binlog))
            while let header = try reader.next() {
                bytes += UInt64(header.eventLength)
                countBytes(Int(header.eventLength))
                guard header.type != .transactionPayload else {
                    try state.takePayload(&reader, &visitor)
                    continue
                }
                if header.type == .query || header.type == .executeLoadQuery { try reader.loadHead(upTo: Self.maxEventBytes) }
                if state.isNeeded(header, by: visitor) { try reader.loadWhole() }
                do throws(CodecError) {
                    if header.type == .formatDescription { reader.adopt(try FormatDescriptionEvent(decoding: reader.head)) }
                    try state.take(header, reader.head, reader.checksum, &visitor)
                } catch { throw reader.damage(error.reason) }
                if header.type.opensGroup, let gtid = state.gtid {
                    guard gtid != before, count < maxCount, bytes <= maxBytes else { return state.seen }
                    count += 1
                    state.seen.insert(gtid)
                }
                try reader.finish(verifying: false)
            }
        }
        return state.seen
    }

    /// A decoder for the events that a visitor gets. All releases of MySQL with GTIDs write them in the same format.
    static func makeRowDecoder() -> RowDecoder {
        let lengths = FormatDescriptionEvent.currentPostHeaderLengths
        return RowDecoder(
            format: FormatDescriptionEvent(serverVersion: "8.0.0", postHeaderLengths: lengths, checksum: ChecksumAlgorithm.none))
    }

    private static func nextFile(of binlog: ServerBinlog) throws(ToolError) -> String? {
        do { return try binlog.nextFile()?.file } catch { throw ToolError(error) }
    }

    private struct State {
        var seen = GTIDSet()
        var gtid: GTID?
        private var microseconds: UInt64 = 0
        /// The names in the last TABLE_MAP, with their lengths.
        private var lastNames: [UInt8] = []

        mutating func take(
            _ header: EventHeader, _ event: RawSpan, _ checksum: ChecksumAlgorithm, _ visitor: inout some LogVisitor
        ) throws(CodecError) {
            if header.type == .gtid || header.type == .gtidTagged {
                let first = try GTIDEvent(decoding: event, checksum: checksum)
                (gtid, microseconds) = (first.gtid, TransactionHead(header, commitTime: first.commitTime).commitTime)
            }
            guard let gtid else { return }
            if isNeeded(header, by: visitor) { try visitor.take(event: event, header.type, checksum, of: gtid) }
            switch header.type {
            case .query:
                let query = try QueryEvent(decoding: event, checksum: checksum)
                if !query.isFrame || visitor.needsTablesOfEachTransaction { lastNames.removeAll(keepingCapacity: true) }
                visitor.take(query, of: gtid, at: microseconds)
            case .executeLoadQuery:
                let load = try ExecuteLoadQueryEvent(decoding: event, checksum: checksum)
                visitor.take(load.statement, of: gtid, at: microseconds)
            case .tableMap: if let table = try newTable(event) { visitor.take(rowsOf: table, of: gtid, at: microseconds) }
            default: break
            }
        }

        /// Whether an event is a TABLE_MAP or a row event that the visitor needs as a whole.
        func isNeeded(_ header: EventHeader, by visitor: borrowing some LogVisitor) -> Bool {
            guard header.type == .tableMap || header.rowsType != nil, let gtid else { return false }
            return visitor.needsEvent(header.type, of: gtid)
        }

        /// Reads all of a compressed transaction, and finishes its event. Its last rows may be of any table.
        mutating func takePayload(_ reader: inout EventReader, _ visitor: inout some LogVisitor) throws(ToolError) {
            var events: TransactionPayloadReader
            let start: Int
            do throws(CodecError) {
                let payload = try TransactionPayloadEvent(decoding: reader.head, checksum: reader.checksum)
                start = payload.payloadOffset
                events = try TransactionPayloadReader(payload)
            } catch { throw reader.damage(error.reason) }
            try reader.finish(from: start) { piece throws(CodecError) in
                var input = ByteReader(piece)
                while case .event(let inner) = try events.next(&input) {
                    guard inner.type == .query || inner.type == .tableMap || inner.rowsType != nil else { continue }
                    try take(inner, events.event, .none, &visitor)
                }
            }
        }

        /// The table of a TABLE_MAP; nil if it is that of the last one.
        private mutating func newTable(_ event: RawSpan) throws(CodecError) -> TableName? {
            var reader = ByteReader(event)
            // The id is followed by two bytes of flags, and each name by a zero.
            try reader.skip(EventHeader.byteCount + 6 + 2)
            let start = reader.offset
            try reader.skip(Int(try reader.uint8()) + 1)
            let middle = reader.offset
            try reader.skip(Int(try reader.uint8()) + 1)
            let names = event.extracting(start..<reader.offset)
            guard !names.withUnsafeBytes({ $0.elementsEqual(lastNames) }) else { return nil }
            lastNames = names.array
            return TableName(
                database: event.extracting(start + 1..<middle - 1).string, table: event.extracting(middle + 1..<reader.offset - 1).string)
        }
    }
}

extension QueryEvent {
    /// Whether it only begins or commits a transaction.
    var isFrame: Bool { query.withUnsafeBytes { $0.elementsEqual("BEGIN".utf8) || $0.elementsEqual("COMMIT".utf8) } }
}
