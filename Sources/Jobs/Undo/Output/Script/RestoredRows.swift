import BinlogInput
import Common

/// Finds rows by which a script sees that it has run before. In a table without a key, nothing else keeps it from inserting a deleted row
/// twice.
///
/// Such a row is one that the last selected change of it has removed, and that the whole script adds more often than it removes it.
final class RestoredRows {
    private static let maxCandidates = 256
    private static let maxConditionBytes = 16 << 10
    /// A DELETE with LIMIT may have left an identical row. The script stops only if so many rows of a transaction exist, or all of them.
    private static let maxRowsPerTable = 8

    /// So many columns show that most rows are not candidates.
    private static let firstColumnCount = 3

    private struct Candidate {
        let transaction: Int
        /// Whether the row should be missing before the script runs.
        let isRemoved: Bool
        var balance = 0
    }

    /// The tables whose rows are still examined.
    private var tables: [TableName: ScriptSurvey.Table]
    /// The rows of each table, by the conditions that find them.
    private var candidates: [TableName: [[UInt8]: Candidate]] = [:]
    /// The checksums of the candidates' conditions, and of their parts for the first columns. Looking up a condition takes much longer.
    private var checksums: Set<UInt32> = []
    private var transaction = 0
    @exclusivity(unchecked) private var writer = ValueWriter()
    @exclusivity(unchecked) private var condition = ByteSink(capacity: 1 << 10)
    private let rows = BackwardRows()

    private init(_ tables: [TableName: ScriptSurvey.Table]) { self.tables = tables }

    /// - Returns: See ``ScriptSurvey/restoredRows``.
    static func find(in plan: Plan, _ survey: ScriptSurvey, _ engine: UndoEngine) throws(ToolError) -> [TableName: [String]] {
        let search = RestoredRows(survey.tables.filter { $0.value.lacksKey && $0.value.kinds.contains(.delete) })
        guard !search.tables.isEmpty else { return [:] }
        try engine.walk(plan, Output(search: search))
        return search.candidates.compactMapValues { candidates in
            let restored = candidates.filter { $0.value.isRemoved && $0.value.balance > 0 }
            // An earlier run may have stopped after the first of these transactions.
            guard let first = restored.map(\.value.transaction).min() else { return nil }
            let conditions = restored.filter { $0.value.transaction == first }.map { String(decoding: $0.key, as: UTF8.self) }
            return Array(conditions.sorted().prefix(maxRowsPerTable))
        }
    }

    private func examine(_ event: RawSpan, _ plan: (event: RowsEvent, plan: RowPlan), _ table: UndoTable) throws(CodecError) {
        let name = TableName(table.map)
        guard let kinds = tables[name]?.kinds, !table.isFoundByKey, !table.needsPlainBackslashes else { return }
        var known = candidates.removeValue(forKey: name) ?? [:]
        defer { candidates[name] = known }
        let firstColumns = Array(table.conditionColumns.prefix(Self.firstColumnCount))
        func countImages(of row: borrowing RowReader) {
            if row.event.hasAfter { count(row, table, firstColumns, before: false, in: &known) }
            if row.event.hasBefore { count(row, table, firstColumns, before: true, in: &known) }
        }
        if known.count < Self.maxCandidates {
            try rows.forEach(of: event, plan) { row in countImages(of: row) }
        } else {
            // The order of the rows matters only for new candidates.
            var rows = try RowReader(event, event: plan.event, plan: plan.plan)
            while try rows.next() { countImages(of: rows) }
        }
        // The script removes no row of this table again.
        if kinds == [.delete], known.count >= Self.maxRowsPerTable { tables[name] = nil }
    }

    private func count(
        _ row: borrowing RowReader, _ table: UndoTable, _ firstColumns: [Int], before isBefore: Bool, in known: inout [[UInt8]: Candidate]
    ) {
        let isFull = known.count >= Self.maxCandidates
        let start = writeCondition(on: firstColumns, row, table, before: isBefore)
        if isFull, !checksums.contains(start) { return }
        let whole = writeCondition(on: table.conditionColumns, row, table, before: isBefore)
        guard condition.count <= Self.maxConditionBytes, !isFull || checksums.contains(whole) else { return }
        let text = Array(condition.unsafeBytes)
        guard !isFull || known[text] != nil else { return }
        if !isFull { checksums.formUnion([start, whole]) }
        known[text, default: Candidate(transaction: transaction, isRemoved: isBefore)].balance += isBefore ? 1 : -1
    }

    /// Replaces ``condition``, and returns its checksum.
    private func writeCondition(on columns: [Int], _ row: borrowing RowReader, _ table: UndoTable, before isBefore: Bool) -> UInt32 {
        condition.removeAll(keeping: Self.maxConditionBytes)
        SQLOutput.writeCondition(on: columns, table.conditionLabels, isFirst: true, before: isBefore, row, table, &writer, into: &condition)
        return CRC32.checksum(of: condition.unsafeBytes.bytes)
    }

    private struct Output: ReversedOutput {
        let search: RestoredRows
        var tables = UndoTableCache(comparesAll: false)

        static var takesTables: Bool { false }
        mutating func enter(_ format: FileFormat) { tables.removeAll() }
        func beginStatement() {}
        func addTable(_ event: RawSpan, id: UInt64, checksum: ChecksumAlgorithm) {}
        func makeRoom() {}
        func endStatement() {}
        func endTransaction() { search.transaction += 1 }
        func finish() {}

        mutating func undo(_ event: RawSpan, _ header: EventHeader, _ plan: (event: RowsEvent, plan: RowPlan)) throws(CodecError) {
            if !search.tables.isEmpty { try search.examine(event, plan, tables.table(plan)) }
        }
    }
}
