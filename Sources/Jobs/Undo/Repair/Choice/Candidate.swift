import BinlogInput
import Common

/// What a selected transaction has changed, and who made it.
struct Candidate {
    /// The changes of one kind in one table. Transactions with equal kinds count as alike.
    struct Kind: Hashable {
        var table: TableName
        /// INSERT, UPDATE or DELETE.
        var statement: String
        /// The columns that an UPDATE has changed in any row.
        var columns: [String] = []
    }

    struct Change {
        var kind: Kind
        var rowCount: UInt64
        /// For each of the kind's columns: its new value if that is short and the same in all rows.
        var values: [String?]
    }

    /// The place among the selected transactions; the last one has 0.
    var number = 0
    var gtid: GTID?
    var mariaDBGTID: MariaDBGTID?
    /// Nil if the binlog does not name it.
    var thread: UInt64?
    var threadScope = ThreadScope()
    /// Seconds since 1970.
    var time: UInt64 = 0
    /// The input and the byte at which it begins.
    var path = ""
    var position: UInt64 = 0
    /// Sorted by table and statement.
    var changes: [Change] = []

    var rowCount: UInt64 { changes.reduce(0) { $0 + $1.rowCount } }
    var gtidText: String? { gtid?.description ?? mariaDBGTID?.description }
}

/// Makes a ``Candidate`` of each transaction with selected rows.
struct CandidateOutput: ReversedOutput, ~Copyable {
    /// The rows of one table and action in the open transaction.
    private final class Rows {
        /// The new values of a column.
        enum Values {
            case unchanged, different
            case same(bytes: [UInt8]?, text: String)
        }

        let kind: Candidate.Kind
        let names: [String]
        var count: UInt64 = 0
        var values: [Values]

        init(_ kind: Candidate.Kind, _ map: TableMapEvent) {
            self.kind = kind
            names = map.columns.enumerated().map { $1.name ?? "@\($0 + 1)" }
            values = map.columns.map { _ in .unchanged }
        }

        var change: Candidate.Change {
            var change = Candidate.Change(kind: kind, rowCount: count, values: [])
            for (name, values) in zip(names, values) {
                if case .unchanged = values { continue }
                change.kind.columns.append(name)
                if case .same(_, let text) = values { change.values.append(text) } else { change.values.append(nil) }
            }
            return change
        }
    }

    /// Longer values are not shown.
    private static let maxValueBytes = 32

    private let take: (Candidate) -> Void
    private var open = Candidate()
    /// Whether the thread of ``open`` is that of a BEGIN.
    private var hasBegin = false
    private var loggingServerID: UInt32 = 0
    private var starts = ServerStarts()
    private var rows: [Rows] = []
    private var writer = ValueWriter()
    private var text = ByteSink(capacity: 1 << 8)

    /// - Parameter take: Takes the transactions, from the last to the first.
    init(take: @escaping (Candidate) -> Void) { self.take = take }

    static var takesTables: Bool { false }
    /// A value that does not fit today's table must not prevent the list.
    static var takesMigratedRows: Bool { false }
    static var takesOrigins: Bool { true }

    mutating func enter(_ format: FileFormat) { (loggingServerID, starts) = (format.serverID, format.starts) }
    func beginStatement() {}
    func addTable(_ event: RawSpan, id: UInt64, checksum: ChecksumAlgorithm) {}
    func makeRoom() {}
    func endStatement() {}
    mutating func finish() { endTransaction() }

    mutating func move(to place: EventPlace) { (open.path, open.position) = (place.path, place.offset) }
    mutating func note(thread: UInt64, isOfBegin: Bool) { if !rows.isEmpty { (open.thread, hasBegin) = (thread, isOfBegin) } }

    mutating func undo(_ event: RawSpan, _ header: EventHeader, _ plan: (event: RowsEvent, plan: RowPlan)) throws(CodecError) {
        let map = plan.plan.table
        let statement = plan.event.hasBefore ? (plan.event.hasAfter ? "UPDATE" : "DELETE") : "INSERT"
        let kind = Candidate.Kind(table: TableName(map), statement: statement)
        if rows.isEmpty { (open.time, open.threadScope) = (UInt64(header.timestamp), starts.scope(of: header)) }
        let known = rows.last { $0.kind == kind && $0.names.count == map.columns.count }
        let table = known ?? Rows(kind, map)
        if known == nil { rows.append(table) }
        var reader = try RowReader(event, event: plan.event, plan: plan.plan)
        // Rows that cannot be read are an obstacle of their transaction only. The verdict has it.
        while (try? reader.next()) == true {
            table.count += 1
            guard plan.event.hasBefore, plan.event.hasAfter else { continue }
            for index in 0..<reader.afterCount {
                let value = reader.after(index)
                if reader.changes(column: value.columnIndex) { add(value, to: table) }
            }
        }
    }

    private mutating func add(_ value: borrowing RowValue, to table: Rows) {
        let column = value.columnIndex
        switch table.values[column] {
        case .different: return
        case .same(let bytes, _):
            let isSame = bytes.map { !value.isNull && $0.elementsEqual(value.raw) } ?? value.isNull
            if !isSame { table.values[column] = .different }
        case .unchanged:
            guard !value.isPartial, value.raw.count <= Self.maxValueBytes else { return table.values[column] = .different }
            text.removeAll()
            writer.write(value, as: .text, into: &text)
            table.values[column] = .same(bytes: value.isNull ? nil : Array(value.raw), text: text.string)
        }
    }

    mutating func name(_ event: RawSpan, _ header: EventHeader, checksum: ChecksumAlgorithm) throws(CodecError) {
        guard !rows.isEmpty else { return }
        if header.type == .mariaDBGTID {
            let event = try MariaDBGTIDEvent(decoding: event, checksum: checksum)
            open.mariaDBGTID = event.gtid
            open.thread = event.threadID ?? open.thread
            open.time = UInt64(header.timestamp)
        } else {
            let event = try GTIDEvent(decoding: event, checksum: checksum)
            open.gtid = event.gtid
            if hasBegin, TransactionHead(header, event).isReplicated(loggedBy: loggingServerID) { open.thread = nil }
            open.time = header.commitTime(recorded: event.commitTime) / 1_000_000
        }
        endTransaction()
    }

    mutating func endTransaction() {
        guard !rows.isEmpty else { return }
        open.changes = rows.map(\.change).sorted { ($0.kind.table, $0.kind.statement) < ($1.kind.table, $1.kind.statement) }
        take(open)
        open = Candidate(number: open.number + 1)
        rows.removeAll()
    }
}
