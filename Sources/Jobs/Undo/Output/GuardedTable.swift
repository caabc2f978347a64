import BinlogInput
import Common

/// Writes statements that change a row only if it still has the values that they replace.
final class GuardedTable {
    let table: UndoTable
    let rule: ForeignKeyGuards.Rule
    /// Whether the server computes values for the table. An expression may warn, which strict mode turns into an error.
    let hasExpressions: Bool
    /// Whether a column can have values for which ``needsLenientMode(_:)`` is true.
    let hasDelicateColumns: Bool

    private enum Comparison {
        /// The condition that finds the row has compared it exactly, or SQL cannot name it.
        case none
        case plain
        case json
        /// A later ALTER TABLE may have moved the TIMESTAMP by an hour.
        case shiftedTime
    }

    private let keyComparisons: [Comparison]
    /// For a column that may have ON UPDATE CURRENT_TIMESTAMP: the variable that is true if it has. It is empty for other columns.
    private let stampVariables: [[UInt8]]
    /// The beginning of an INSERT, and the ``UndoTable/insertPrefix`` that it was made from.
    private var insertPrefix: (plain: [UInt8], guarded: [UInt8]) = ([], [])
    /// The places in the after image of the values that the last update has changed.
    @exclusivity(unchecked) private var changed: [Int] = []

    init(_ table: UndoTable, _ rules: [TableName: ForeignKeyGuards.Rule]) {
        let (map, name) = (table.map, TableName(table.map))
        let key = Set(map.primaryKey.map(\.column))
        self.table = table
        rule = rules[name] ?? ForeignKeyGuards.Rule()
        hasExpressions = map.columns.contains { $0.isGenerated || $0.isHidden }
        hasDelicateColumns = map.columns.contains { [.enumeration, .float, .json, .geometry].contains($0.type) }
        keyComparisons = map.columns.enumerated().map { index, column in
            // MySQL 5.7 and 8.0 find no row if the condition on a binary key is repeated.
            guard table.isNamed[index], table.isText[index] || !key.contains(index) else { return .none }
            return column.type == .json ? .json : column.isTimestamp && column.use.contains(.shifted) ? .shiftedTime : .plain
        }
        stampVariables = map.columns.enumerated().map { index, column in
            guard table.changesByItself[index], !key.contains(index), let columnName = column.name else { return [] }
            return Array(ScriptVariable.isStamp(columnName, of: name).utf8)
        }
    }

    /// Must be called after ``UndoTable/prepare(for:)``.
    func prepare(for event: RowsEvent) {
        guard event.action == .delete, insertPrefix.plain != table.insertPrefix else { return }
        let head = table.insertPrefix.dropLast(table.filled.values.count + "VALUES (".utf8.count)
        insertPrefix = (table.insertPrefix, head + Array("SELECT ".utf8) + table.filled.values)
    }

    /// The value of foreign_key_checks for undoing an event; nil to leave it to ``ForeignKeyChecks``.
    func foreignKeyChecks(for event: RowsEvent) -> ForeignKeyGuards.Checks? {
        event.action == .insert ? rule.ofInserts : event.action == .delete ? rule.ofDeletes : rule.ofUpdates
    }

    /// Appends the statement that undoes a row's change, up to the part that ``StatementChain/endWrite(isInsert:in:)`` adds.
    ///
    /// - Precondition: The row ``SQLOutput/needsStatement(_:_:)``.
    /// - Parameter newKey: See ``SQLOutput/write(_:_:newKey:_:into:)``.
    func write(_ row: borrowing RowReader, newKey: Int?, _ writer: inout ValueWriter, into sink: inout ByteSink) {
        switch row.event.action {
        case .delete:
            sink.append(contentsOf: insertPrefix.guarded)
            SQLOutput.writeValues(row, table, newKey: newKey, &writer, into: &sink)
        case .insert:
            sink.append(contentsOf: table.deleteHead)
            SQLOutput.writeCondition(row, table, &writer, into: &sink)
            guard table.isFoundByKey else { return }
            for index in 0..<row.afterCount { compare(row.after(index), of: row, isUpdate: false, &writer, into: &sink) }
        case .update, .partialUpdate:
            writeUpdate(row, &writer, into: &sink)
        }
    }

    private func writeUpdate(_ row: borrowing RowReader, _ writer: inout ValueWriter, into sink: inout ByteSink) {
        sink.append(contentsOf: table.updatePrefix)
        changed.removeAll(keepingCapacity: true)
        var isFirst = true
        for index in 0..<row.beforeCount {
            let value = row.before(index)
            let column = value.columnIndex
            guard table.isNamed[column] else { continue }
            let after = table.afterIndices[column]
            let isChanged = after >= 0 && !row.after(after).isSame(as: value)
            guard isChanged || table.changesByItself[column] else { continue }
            table.assignments.append(column, isFirst: exchange(&isFirst, with: false), to: &sink)
            guard isChanged else {
                // `c`=`c` stops ON UPDATE CURRENT_TIMESTAMP.
                sink.append(contentsOf: table.names[column])
                continue
            }
            changed.append(after)
            guard table.isFoundByKey, !stampVariables[column].isEmpty else {
                writer.write(value, as: .sql, into: &sink)
                continue
            }
            // A later change of another column has its own time, which is kept with it.
            sink.append("IF(")
            appendEquality(row.after(after), of: row, &writer, into: &sink)
            sink.append(",")
            writer.write(value, as: .sql, into: &sink)
            sink.append(",")
            sink.append(contentsOf: table.names[column])
            sink.append(")")
        }
        sink.append(" WHERE ")
        SQLOutput.writeCondition(row, table, &writer, into: &sink)
        guard table.isFoundByKey else { return }
        for index in changed { compare(row.after(index), of: row, isUpdate: true, &writer, into: &sink) }
    }

    /// Appends ` AND ` and the condition that a row which was found by its key has a value of the after image.
    @inline(__always)
    private func compare(
        _ value: borrowing RowValue, of row: borrowing RowReader, isUpdate: Bool, _ writer: inout ValueWriter, into sink: inout ByteSink
    ) {
        let column = value.columnIndex
        guard keyComparisons[column] != .none else { return }
        let mayBeStamp = isUpdate && !stampVariables[column].isEmpty
        sink.append(mayBeStamp ? " AND (" : " AND ")
        appendEquality(value, of: row, &writer, into: &sink)
        guard mayBeStamp else { return }
        sink.append(" OR ")
        sink.append(contentsOf: stampVariables[column])
        sink.append(")")
    }

    private func appendEquality(
        _ value: borrowing RowValue, of row: borrowing RowReader, _ writer: inout ValueWriter, into sink: inout ByteSink
    ) {
        let column = value.columnIndex
        if keyComparisons[column] == .json, (try? value.isExactInSQL()) != true {
            // SQL cannot create the types of some values in the document, but it can create their text.
            sink.append("CAST(CAST(")
            sink.append(contentsOf: table.names[column])
            sink.append(" AS CHAR) AS JSON)<=>CAST(CAST(")
            writer.write(value, as: .sql, into: &sink)
            return sink.append(" AS CHAR) AS JSON)")
        }
        let isShifted = keyComparisons[column] == .shiftedTime
        if isShifted { sink.append("(") }
        SQLOutput.writeCondition(on: column, table.comparedLabels, isFirst: true, before: false, row, table, &writer, into: &sink)
        guard isShifted else { return }
        sink.append(" OR UNIX_TIMESTAMP(")
        sink.append(contentsOf: table.names[column])
        sink.append(") DIV 1+3600<=>")
        sink.append(decimal: value.secondsSince1970 ?? 0)
        sink.append(")")
    }

    /// Whether an update has changed the row's primary key.
    func changesKey(_ row: borrowing RowReader) -> Bool {
        for column in table.conditionColumns where table.isFoundByKey && table.afterIndices[column] >= 0 {
            if !row.after(table.afterIndices[column]).isSame(as: row.before(table.beforeIndices[column])) { return true }
        }
        return false
    }

    /// Whether the statement writes a value that a column can have, but that strict mode refuses.
    func needsLenientMode(_ row: borrowing RowReader) -> Bool {
        for index in 0..<row.beforeCount {
            let value = row.before(index)
            let isDelicate =
                switch value.kind {
                case _ where value.isNull: false
                case .enumeration: value.integer == 0
                case .float: FloatLimit.isBeyond(value, table.wholeDigits[value.columnIndex])
                // ALTER TABLE gives these to existing rows if the new column is NOT NULL.
                case .json, .geometry: value.raw.isEmpty
                default: false
                }
            guard isDelicate else { continue }
            let after = table.afterIndices[value.columnIndex]
            if !row.event.hasAfter || after >= 0 && !row.after(after).isSame(as: value) { return true }
        }
        return false
    }
}

/// The ``GuardedTable`` of each ``UndoTable`` that is in use.
struct GuardedTables {
    private static let maxTables = 1024

    private let rules: [TableName: ForeignKeyGuards.Rule]
    private var known: [ObjectIdentifier: GuardedTable] = [:]
    private var last: GuardedTable?

    init(_ rules: [TableName: ForeignKeyGuards.Rule]) { self.rules = rules }

    /// - Parameter table: It must be prepared for the event.
    mutating func table(_ table: UndoTable, for event: RowsEvent) -> GuardedTable? {
        if last?.table !== table {
            if known.count >= Self.maxTables { known.removeAll() }
            last = known[ObjectIdentifier(table)] ?? GuardedTable(table, rules)
            known[ObjectIdentifier(table)] = last
        }
        last?.prepare(for: event)
        return last
    }
}
