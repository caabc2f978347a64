import BinlogInput
import Common

/// Finds rows by which a script sees that it has run before. In a table without a key, nothing else keeps it from inserting a deleted row
/// twice.
///
/// Such a row is one that the last selected change of it has removed, and that the whole script adds more often than it removes it.
final class RestoredRows: @unchecked Sendable {  // Each thread has its own. The first one is changed only in a thread's turn.
    private static let maxCandidates = 256
    private static let maxConditionBytes = 16 << 10
    /// A DELETE with LIMIT may have left an identical row. The script stops only if so many rows of a transaction exist, or all of them.
    private static let maxRowsPerTable = 8

    /// So many columns show that most rows are not candidates.
    private static let sampledColumnCount = 3
    /// The types in which different bytes may have the same text.
    private static let ambiguousTypes: Set<ColumnType> = [.json, .float, .double, .newDecimal, .string, .enumeration, .set]

    private struct SampledColumn {
        /// Its places in the row images; -1 if an image does not have it.
        let before: Int
        let after: Int
        let isAmbiguous: Bool
    }

    private struct Candidate {
        let transaction: Int
        /// Whether the row should be missing before the script runs.
        let isRemoved: Bool
        var balance = 0
    }

    /// The candidates of a table.
    private struct Candidates {
        /// By the conditions that find them.
        var rows: [[UInt8]: Candidate] = [:]
        /// Their samples. Writing and looking up a condition takes much longer than making a sample.
        var samples: Set<UInt32> = []
        /// The definition that all of them have; nil if they have several. A value may have other bytes in another definition.
        var columns: [TableMapEvent.Column]?

        var isFull: Bool { rows.count >= RestoredRows.maxCandidates }

        /// A copy whose balances are 0. It has its own samples, because threads that count references to one set slow each other down.
        var withoutBalances: Candidates {
            let cleared: [[UInt8]: Candidate] = rows.mapValues { Candidate(transaction: $0.transaction, isRemoved: $0.isRemoved) }
            return Candidates(rows: cleared, samples: Set(Array(samples)), columns: columns)
        }
    }

    /// The tables whose rows are still examined.
    private var tables: [TableName: ScriptSurvey.Table]
    private var candidates: [TableName: Candidates]
    private var transaction = 0
    @exclusivity(unchecked) private var writer = ValueWriter()
    @exclusivity(unchecked) private var condition = ByteSink(capacity: 1 << 10)
    private let rows = BackwardRows()

    private init(_ tables: [TableName: ScriptSurvey.Table], _ candidates: [TableName: Candidates] = [:]) {
        self.tables = tables
        self.candidates = candidates
    }

    /// - Returns: See ``ScriptSurvey/restoredRows``.
    static func find(in plan: Plan, _ survey: ScriptSurvey, _ engine: UndoEngine) throws(ToolError) -> [TableName: [String]] {
        let search = RestoredRows(survey.tables.filter { $0.value.lacksKey && $0.value.kinds.contains(.delete) })
        guard !search.tables.isEmpty else { return [:] }
        try search.examine(plan, engine)
        return search.candidates.compactMapValues { candidates in
            let restored = candidates.rows.filter { $0.value.isRemoved && $0.value.balance > 0 }
            // An earlier run may have stopped after the first of these transactions.
            guard let first = restored.map(\.value.transaction).min() else { return nil }
            let conditions = restored.filter { $0.value.transaction == first }.map { String(decoding: $0.key, as: UTF8.self) }
            return Array(conditions.sorted().prefix(maxRowsPerTable))
        }
    }

    /// The candidates are the last rows of the log, so one thread finds them. Earlier rows only change the balances, in any order.
    private func examine(_ plan: Plan, _ engine: UndoEngine) throws(ToolError) {
        var (rest, part) = (plan, plan)
        // Each walk decodes its tables again, so there must be few walks.
        var unitCount = 1
        while !rest.units.isEmpty, tables.keys.contains(where: { candidates[$0]?.isFull != true }) {
            part.units = Array(rest.units.suffix(unitCount))
            rest.units.removeLast(part.units.count)
            try engine.walk(part, Output(search: self))
            unitCount *= 2
        }
        guard !rest.units.isEmpty, !tables.isEmpty else { return }
        let openTables: [TableName: ScriptSurvey.Table] = tables
        let found: [TableName: Candidates] = candidates.filter { openTables[$0.key] != nil }
        try engine.share(rest) { [self] (queue: WorkQueue) -> Output in
            Output(search: RestoredRows(openTables, found.mapValues { $0.withoutBalances }), total: (search: self, queue: queue))
        }
    }

    /// Adds the balances of a thread's search, and clears them there.
    private func moveBalances(from other: RestoredRows) {
        for (name, known) in other.candidates where known.rows.values.contains(where: { $0.balance != 0 }) {
            for (text, row) in known.rows { candidates[name]?.rows[text]?.balance += row.balance }
            other.candidates[name] = known.withoutBalances
        }
    }

    private func examine(_ event: RawSpan, _ plan: (event: RowsEvent, plan: RowPlan), _ table: UndoTable) throws(CodecError) {
        let name = TableName(table.map)
        guard let kinds = tables[name]?.kinds, !table.isFoundByKey, !table.needsPlainBackslashes else { return }
        let columns = table.map.columns
        var known = candidates.removeValue(forKey: name) ?? Candidates(columns: columns)
        defer { candidates[name] = known }
        let trustsSamples = known.columns == columns
        if !trustsSamples, !known.isFull { known.columns = nil }
        let sampled = table.conditionColumns.prefix(Self.sampledColumnCount).map { column in
            SampledColumn(
                before: table.beforeIndices[column], after: table.afterIndices[column],
                isAmbiguous: Self.ambiguousTypes.contains(columns[column].type))
        }
        func countImage(of row: borrowing RowReader, before isBefore: Bool) {
            let sample = sample(of: sampled, in: row, before: isBefore)
            if !known.isFull {
                known.samples.insert(sample)
            } else if trustsSamples, !known.samples.contains(sample) {
                return
            }
            count(row, table, before: isBefore, in: &known)
        }
        func countImages(of row: borrowing RowReader) {
            if row.event.hasAfter { countImage(of: row, before: false) }
            if row.event.hasBefore { countImage(of: row, before: true) }
        }
        if !known.isFull {
            try rows.forEach(of: event, plan) { row in countImages(of: row) }
        } else {
            // The order of the rows matters only for new candidates.
            var rows = try RowReader(event, event: plan.event, plan: plan.plan)
            while try rows.next() { countImages(of: rows) }
        }
        // The script removes no row of this table again.
        if kinds == [.delete], known.rows.count >= Self.maxRowsPerTable { tables[name] = nil }
    }

    /// A number that is the same for all rows with the same definition and the same condition.
    private func sample(of columns: [SampledColumn], in row: borrowing RowReader, before isBefore: Bool) -> UInt32 {
        var sample: UInt32 = 0
        for column in columns {
            let value = isBefore || column.after < 0 ? row.before(column.before) : row.after(column.after)
            var bytes = value.raw
            if column.isAmbiguous {
                condition.removeAll(keeping: Self.maxConditionBytes)
                writer.write(value, as: .sql, into: &condition)
                bytes = condition.unsafeBytes
            }
            sample = CRC32.checksum(of: bytes.bytes, continuing: sample)
        }
        return sample
    }

    private func count(_ row: borrowing RowReader, _ table: UndoTable, before isBefore: Bool, in known: inout Candidates) {
        condition.removeAll(keeping: Self.maxConditionBytes)
        SQLOutput.writeCondition(
            on: table.conditionColumns, table.conditionLabels, isFirst: true, before: isBefore, row, table, &writer, into: &condition)
        guard condition.count <= Self.maxConditionBytes else { return }
        let text = Array(condition.unsafeBytes)
        guard !known.isFull || known.rows[text] != nil else { return }
        known.rows[text, default: Candidate(transaction: transaction, isRemoved: isBefore)].balance += isBefore ? 1 : -1
    }

    private struct Output: SharedOutput {
        let search: RestoredRows
        /// Takes the balances after each work unit; nil if there is only one thread.
        var total: (search: RestoredRows, queue: WorkQueue)?
        var number: Int = 0
        var tables = UndoTableCache(comparesAll: false)

        static var takesTables: Bool { false }
        mutating func begin(_ number: Int) { self.number = number }
        mutating func enter(_ format: FileFormat) { tables.removeAll() }
        func beginStatement() {}
        func addTable(_ event: RawSpan, id: UInt64, checksum: ChecksumAlgorithm) {}
        func makeRoom() {}
        func endStatement() {}
        func endTransaction() { search.transaction += 1 }

        func finish() throws(ToolError) {
            guard let total else { return }
            try total.queue.awaitTurn(of: number)
            total.search.moveBalances(from: search)
        }

        mutating func undo(_ event: RawSpan, _ header: EventHeader, _ plan: (event: RowsEvent, plan: RowPlan)) throws(CodecError) {
            if !search.tables.isEmpty { try search.examine(event, plan, tables.table(plan)) }
        }
    }
}
