import Common
import LogFormat
import MySQLWire

/// Finds many rows of a table without a key with one scan, and selects exactly these rows for one UPDATE or DELETE.
///
/// No condition on values can select two of three identical rows, or give them different values. So a query reads the candidates in the
/// order of the table, and they are compared here. The write scans in the same order, counts the candidates, and selects each row by its
/// number and by a checksum of its values. If another session changes a candidate meanwhile, the write finds too few rows, and the caller
/// rolls it back.
final class TableScan {
    /// What the optimizer expects of a table.
    struct Estimate {
        var tableRows: Int
        /// Fewer rows are found faster with a statement for each.
        var minRunLength: Int
    }

    /// What a scan has found for a run.
    struct Match {
        /// The writes whose rows exist: in the order of the table for SQL, and in that of the run for row events.
        var found: [RowWriter.Write] = []
        /// The changes whose rows do not exist.
        var missing: [Int] = []
        /// The writes from the first one whose row exists only after ``found`` is written.
        var rest: ArraySlice<RowWriter.Write> = []
        /// The end of the statement, after WHERE. ``reset`` must be executed before it.
        var condition: [UInt8] = []
    }

    /// Numbers the rows that an UPDATE changes, from 0. The server may evaluate the condition for all rows first, so that has its own counter.
    static let rowCounter = "@kingbus_row"
    private static let candidateCounter = "@kingbus_candidate"
    static let reset = "SET \(candidateCounter)=0, \(rowCounter)=-1"

    /// The query, the write, and the query of ``RowProof``.
    private static let scansPerRun = 3
    /// A server scans about so many rows in the time that it needs for one statement.
    private static let readsPerStatement = 400
    /// A scan waits for locks on other rows, which a lookup in an index does not. That is worthwhile only for a large run.
    private static let minIndexedRunLength = 1000
    private static let checksumBits: UInt64 = 32
    /// The hypergraph optimizer does not support this format.
    private static let explain = "EXPLAIN FORMAT=TRADITIONAL SELECT /*+ SET_VAR(optimizer_switch='hypergraph_optimizer=off') */ 1 FROM "

    private let target: Target
    private let changes: RowChanges
    private var keys = KeyCondition()
    /// The last estimate for each table.
    private(set) var estimates: [TableName: Estimate] = [:]

    init(_ target: Target, _ changes: RowChanges) { (self.target, self.changes) = (target, changes) }

    /// Asks the optimizer about the table of a change, and about the statement that would find its row.
    func estimate(for change: Int) throws(ToolError) -> Estimate {
        let name = changes[change].table.layout.name
        let query = Self.explain + name.quoted
        let tableRows = try target.query(query).text(row: 0, column: "rows").flatMap { Int($0) } ?? 0
        var statement = ByteSink(capacity: 1 << 10)
        statement.append(utf8: query + " WHERE ")
        keys.append(CollectionOfOne((change, changes[change].after == nil)), of: changes, into: &statement)
        var estimate = Estimate(tableRows: tableRows, minRunLength: .max)
        if statement.count <= target.maxStatementBytes {
            let plan = try target.query(statement.string)
            // A plan without a number of rows has found that no row matches.
            let reads = plan.text(row: 0, column: "rows").flatMap { Int($0) } ?? 0
            let isIndexed = plan.text(row: 0, column: "type") != "ALL" && reads <= Self.readsPerStatement
            let length = Self.scansPerRun * tableRows / (Self.readsPerStatement + reads)
            estimate.minRunLength = max(length, isIndexed ? Self.minIndexedRunLength : 0)
        }
        estimates[name] = estimate
        return estimate
    }

    /// Finds the rows that the UPDATEs or INSERTs of a run have left.
    func match(_ run: ArraySlice<RowWriter.Write>) throws(ToolError) -> Match {
        let source = changes[run[run.startIndex].change].source
        let layout = ProofTable(source.sql, present: source.table.layout.present, readsGenerated: false)
        let expected = ExpectedRows(layout, keeping: target.shownDetails)
        var rows: [Int] = []
        for write in run {
            changes.read(write.change) { row, sql in rows.append(expected.add(row, before: false, sql, layout, count: 1, at: nil)) }
        }
        var filter = ByteSink(capacity: 1 << 12)
        let query = expected.beginQuery(for: Array(expected.rows.indices), condition: &filter)
        let values = layout.columns.map { String(decoding: $0.readBack.expression, as: UTF8.self) }
        let checksum = "CRC32(CONCAT_WS(',',0\(values.map { ",IFNULL(CRC32(\($0)),'')" }.joined())))"

        var statement = ByteSink(capacity: 1 << 12)
        statement.append(utf8: "SELECT \((values + [checksum]).joined(separator: ",")) FROM \(layout.name.quoted) USE INDEX () WHERE ")
        statement.append(filter.bytes)
        // A row event has no checksum, and the server may find its row by a unique index alone.
        if source.rowEvent != nil { statement.append(" FOR UPDATE") }
        var marks = [[UInt64]](repeating: [], count: expected.rows.count)
        var number: UInt64 = 0
        try target.execute(statement) { found in
            number += 1
            guard let row = expected.take(found, ofQuery: query), marks[row].count < expected.rows[row].count else { return }
            let sum = UInt64(String(decoding: found[found.count - 1] ?? [], as: UTF8.self)) ?? 0
            marks[row].append(number << Self.checksumBits | sum)
        }

        var match = Match()
        var found: [(mark: UInt64, write: RowWriter.Write)] = []
        var restored: Set<Chain> = []
        for (index, row) in zip(run.indices, rows) {
            let change = changes[run[index].change]
            if let mark = marks[row].popLast() {
                found.append((mark, run[index]))
                if change.before != nil { restored.insert(change.oldKey) }
            } else if restored.contains(change.key) {
                match.rest = run[index...]
                break
            } else {
                match.missing.append(run[index].change)
            }
        }
        if source.rowEvent == nil {
            found.sort { $0.mark < $1.mark }
            match.condition = Self.condition(selecting: found.map(\.mark), among: filter, checksum: checksum)
        }
        match.found = found.map(\.write)
        return match
    }

    /// IF fixes the order of evaluation. It also hides the filter from the optimizer, which could read an index in another order.
    private static func condition(selecting marks: [UInt64], among filter: borrowing ByteSink, checksum: String) -> [UInt8] {
        var sink = ByteSink(capacity: 1 << 12)
        sink.append("IF(")
        sink.append(filter.bytes)
        sink.append(utf8: ",((\(candidateCounter):=\(candidateCounter)+1)<<\(checksumBits)|\(checksum)) IN (")
        for (position, mark) in marks.enumerated() {
            if position > 0 { sink.append(",") }
            sink.append(decimal: mark)
        }
        sink.append(utf8: "),0) LIMIT \(marks.count)")
        return sink.bytes.array
    }
}
