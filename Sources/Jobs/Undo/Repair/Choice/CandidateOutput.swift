import BinlogInput
import Common

/// Makes a ``Candidate`` of each transaction with selected rows.
struct CandidateOutput: ReversedOutput, ~Copyable {
    /// The columns of a table.
    private final class Table {
        let plan: RowPlan
        let names: [String]
        /// Whether a change of each one counts.
        let isWanted: [Bool]

        init(_ plan: RowPlan, _ choice: ColumnChoice) {
            let map = plan.table
            let names = map.columns.enumerated().map { index, column in
                map.today?.columns.first { $0.origin == index }?.name ?? column.name ?? "@\(index + 1)"
            }
            (self.plan, self.names) = (plan, names)
            isWanted = map.columns.enumerated().map { index, column in
                guard !column.isGenerated, !column.isHidden else { return false }
                return choice.isEmpty || choice.wants(names[index], of: map.namesToday.table)
            }
        }
    }

    /// The rows of one table and action in the open transaction.
    private final class Rows {
        /// The new values of a column.
        enum Values {
            case unchanged, different
            case same(bytes: [UInt8]?, text: String)
        }

        let kind: Candidate.Kind
        let table: Table
        var names: [String] { table.names }
        var count: UInt64 = 0
        var values: [Values]
        /// For each column: whether its first new value says nothing, as that of a counter or a clock, and what it was multiplied by.
        var isRoutine: [Bool]
        var factors: [String?]

        init(_ kind: Candidate.Kind, _ table: Table) {
            (self.kind, self.table) = (kind, table)
            values = table.names.map { _ in .unchanged }
            (isRoutine, factors) = (table.names.map { _ in false }, table.names.map { _ in nil })
        }

        var traits: [Candidate.Trait] {
            names.indices.compactMap { column in
                var trait = Candidate.Trait(table: kind.table, column: names[column], effect: factors[column] ?? "")
                guard factors[column] == nil else { return trait }
                guard !isRoutine[column], case .same(let bytes, let text) = values[column] else { return nil }
                (trait.effect, trait.isEmptying) = ("→ \(text)", bytes?.isEmpty != false || Double(text) == 0)
                return trait
            }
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
    private static let maxStatementBytes = 200
    /// A wrong unit gives one of these factors. They are looked for in the first rows of a transaction.
    private static let factors: [(value: Double, text: String)] = [
        (10, "× 10"), (100, "× 100"), (1000, "× 1000"), (0.1, "÷ 10"), (0.01, "÷ 100"), (0.001, "÷ 1000"), (-1, "× -1"),
    ]
    private static let maxFactorRows: UInt64 = 8

    private let take: (Candidate) -> Void
    private let columns: ColumnChoice
    private var tables: [TableName: Table] = [:]
    private var open = Candidate()
    /// Whether selected rows were read since the last text of a statement.
    private var awaitsStatement = false
    private var isNewStatement = false
    /// Whether the thread of ``open`` is that of a BEGIN.
    private var hasBegin = false
    private var loggingServerID: UInt32 = 0
    private var starts = ServerStarts()
    private var rows: [Rows] = []
    private var writer = ValueWriter()
    private var text = ByteSink(capacity: 1 << 8)

    /// - Parameter take: Takes the transactions, from the last to the first.
    init(_ columns: ColumnChoice = ColumnChoice(), take: @escaping (Candidate) -> Void) { (self.columns, self.take) = (columns, take) }

    static var takesTables: Bool { false }
    /// A value that does not fit today's table must not prevent the list.
    static var takesMigratedRows: Bool { false }
    static var takesOrigins: Bool { true }

    mutating func enter(_ format: FileFormat) { (loggingServerID, starts) = (format.serverID, format.starts) }
    mutating func beginStatement() { isNewStatement = true }
    func addTable(_ event: RawSpan, id: UInt64, checksum: ChecksumAlgorithm) {}
    func makeRoom() {}
    func endStatement() {}
    mutating func finish() { endTransaction() }

    mutating func move(to place: EventPlace) { (open.path, open.position) = (place.path, place.offset) }
    mutating func note(thread: UInt64, isOfBegin: Bool) { if !rows.isEmpty { (open.thread, hasBegin) = (thread, isOfBegin) } }

    mutating func note(statement: RawSpan) {
        guard exchange(&awaitsStatement, with: false) else { return }
        let isLong = statement.byteCount > Self.maxStatementBytes
        open.statement = statement.extracting(first: Self.maxStatementBytes).string + (isLong ? "…" : "")
    }

    mutating func undo(_ event: RawSpan, _ header: EventHeader, _ plan: (event: RowsEvent, plan: RowPlan)) throws(CodecError) {
        let isUpdate = plan.event.hasBefore && plan.event.hasAfter
        guard isUpdate || columns.included.isEmpty else { return }
        let name = TableName(plan.plan.table)
        let table = tables[name].flatMap { $0.plan === plan.plan ? $0 : nil } ?? Table(plan.plan, columns)
        tables[name] = table
        let kind = Candidate.Kind(table: name, statement: isUpdate ? "UPDATE" : plan.event.hasBefore ? "DELETE" : "INSERT")
        let known = rows.last { $0.kind == kind && $0.names.count == table.names.count }
        let found = known ?? Rows(kind, table)
        let earlierCount = found.count
        var reader = try RowReader(event, event: plan.event, plan: plan.plan)
        // Rows that cannot be read are an obstacle of their transaction only. The verdict has it.
        while (try? reader.next()) == true {
            var isChosen = !isUpdate || columns.isEmpty
            for index in 0..<(isUpdate ? reader.afterCount : 0) {
                let column = reader.after(index).columnIndex
                guard table.isWanted[column], reader.changes(column: column) else { continue }
                isChosen = true
                if found.count < Self.maxFactorRows { compare(column, index, reader, found) }
                add(reader.after(index), to: found)
            }
            if isChosen { found.count += 1 }
        }
        if found.count > earlierCount, exchange(&isNewStatement, with: false) { open.statementCount += 1 }
        guard found.count > 0 || columns.isEmpty else { return }
        if rows.isEmpty { (open.time, open.threadScope) = (UInt64(header.timestamp), starts.scope(of: header)) }
        if known == nil { rows.append(found) }
        awaitsStatement = true
    }

    /// Compares the new value of a column with its old one.
    ///
    /// - Parameter index: That of the value in the image after the change.
    private mutating func compare(_ column: Int, _ index: Int, _ row: borrowing RowReader, _ found: Rows) {
        let isFirst = if case .unchanged = found.values[column] { true } else { false }
        guard isFirst || found.factors[column] != nil else { return }
        let type = found.table.plan.table.columns[column].type
        var factor: String?
        if type.isInteger || type == .newDecimal, let place = row.beforeIndex(of: column), let old = number(row.before(place)),
            let new = number(row.after(index))
        {
            factor = Self.factors.first { old != 0 && abs(new / old / $0.value - 1) < 1e-9 }?.text
            // A step between 0 and 1 is that of a flag.
            if isFirst { found.isRoutine[column] = abs(new - old) == 1 && max(new, old) > 1 }
        } else if isFirst {
            found.isRoutine[column] =
                [.timestamp, .timestamp2, .dateTime, .dateTime2, .date, .newDate].contains(type) && !row.after(index).isNull
        }
        found.factors[column] = isFirst || factor == found.factors[column] ? factor : nil
    }

    private mutating func number(_ value: borrowing RowValue) -> Double? {
        text.removeAll()
        writer.write(value, as: .text, into: &text)
        return Double(text.string)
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
        open.traits = rows.flatMap(\.traits)
        awaitsStatement = false
        take(open)
        open = Candidate(number: open.number + 1)
        rows.removeAll()
    }
}
