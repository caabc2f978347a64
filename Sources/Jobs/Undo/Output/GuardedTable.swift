import BinlogInput
import Common

/// Writes statements that change a row only if it still has the values that they replace.
final class GuardedTable {
    let table: UndoTable
    let rule: ForeignKeyGuards.Rule
    /// Whether a column can have values for which ``needsLenientMode(_:)`` is true.
    let hasDelicateColumns: Bool
    /// Whether there is a ``ForeignKeyGuards/Rule/keyUpdates``.
    let hasKeyUpdates: Bool
    /// See ``ForeignKeyGuards/Rule/childCheck``.
    let childCheck: [UInt8]?

    private enum Comparison {
        /// The condition that finds the row has compared it exactly, or SQL cannot name it.
        case none
        /// A label and the value are all that it needs.
        case plain
        /// See ``UndoTable/hasSpecialCondition``.
        case special
        case json
        /// A later ALTER TABLE may have moved the TIMESTAMP by an hour.
        case shiftedTime
    }

    /// A column that an UPDATE may have to set.
    private struct Assignment {
        let column: Int
        /// Its places in the row images; -1 if the after image does not have it.
        let before: Int
        let after: Int
        let changesByItself: Bool
        let isJSON: Bool
        var isChanged = false
    }

    private let keyComparisons: [Comparison]
    private let delicateColumns: [Int]
    /// For a column that may have ON UPDATE CURRENT_TIMESTAMP: the variable that is true if it has. It is empty for other columns.
    private let stampVariables: [[UInt8]]
    /// The event for which the next two properties were made.
    @exclusivity(unchecked) private var event: RowsEvent?
    @exclusivity(unchecked) private var insertPrefix: [UInt8] = []
    @exclusivity(unchecked) private var assignable: [Assignment] = []
    /// What the statement for the last UPDATE sets.
    @exclusivity(unchecked) private var assignments: [Assignment] = []
    private var documents = ByteSink(capacity: 256)

    init(_ table: UndoTable, _ rules: [TableName: ForeignKeyGuards.Rule]) {
        let (map, name) = (table.map, TableName(table.map))
        let key = Set(map.primaryKey.map(\.column))
        self.table = table
        rule = rules[name] ?? ForeignKeyGuards.Rule()
        hasKeyUpdates = rule.keyUpdates != nil
        childCheck = rule.childCheck.map { Array($0.utf8) }
        delicateColumns = map.columns.indices.filter { [.enumeration, .float, .json, .geometry].contains(map.columns[$0].type) }
        hasDelicateColumns = !delicateColumns.isEmpty
        keyComparisons = map.columns.enumerated().map { index, column in
            // MySQL 5.7 and 8.0 find no row if the condition on a binary key is repeated.
            guard table.isNamed[index], table.isText[index] || !key.contains(index) else { return .none }
            if column.type == .json { return .json }
            if column.isTimestamp, column.use.contains(.shifted) { return .shiftedTime }
            return table.hasSpecialCondition[index] ? .special : .plain
        }
        stampVariables = map.columns.enumerated().map { index, column in
            guard table.changesByItself[index], !key.contains(index), let columnName = column.name else { return [] }
            return Array(ScriptVariable.isStamp(columnName, of: name).utf8)
        }
    }

    /// Must be called after ``UndoTable/prepare(for:)``.
    func prepare(for event: RowsEvent) {
        if self.event?.action == event.action, self.event?.hasSameColumns(as: event) == true { return }
        self.event = event
        let head = table.insertPrefix.dropLast(table.filled.values.count + "VALUES (".utf8.count)
        insertPrefix = head + Array("SELECT ".utf8) + table.filled.values
        assignable = table.isNamed.indices.filter { table.isNamed[$0] && table.beforeIndices[$0] >= 0 }.map { column in
            Assignment(
                column: column, before: table.beforeIndices[column], after: table.afterIndices[column],
                changesByItself: table.changesByItself[column], isJSON: keyComparisons[column] == .json)
        }
    }

    /// The value of foreign_key_checks for undoing an event; nil to leave it to ``ForeignKeyChecks``.
    func foreignKeyChecks(for event: RowsEvent) -> ForeignKeyGuards.Checks? {
        event.action == .insert ? rule.ofInserts : event.action == .delete ? rule.ofDeletes : rule.ofUpdates
    }

    /// Finds what the statement for a row must set.
    ///
    /// - Returns: Whether the row needs a statement. One that changes no byte would count as a conflict.
    @inline(__always)
    func findChanges(_ row: borrowing RowReader, _ writer: inout ValueWriter) -> Bool {
        guard row.event.hasBefore, row.event.hasAfter else { return true }
        assignments.removeAll(keepingCapacity: true)
        var hasChange = false
        for var assignment in assignable {
            assignment.isChanged = assignment.after >= 0 && !row.after(assignment.after).isSame(as: row.before(assignment.before))
            guard assignment.isChanged || assignment.changesByItself else { continue }
            assignments.append(assignment)
            if assignment.isChanged, !assignment.isJSON { hasChange = true }
        }
        if hasChange { return true }
        for assignment in assignments where assignment.isChanged && !isSameDocument(assignment, of: row, &writer) { return true }
        return false
    }

    /// Whether two JSON values differ only in their encoding, as an empty value and `null` do.
    private func isSameDocument(_ assignment: Assignment, of row: borrowing RowReader, _ writer: inout ValueWriter) -> Bool {
        defer { documents.removeAll(keeping: 4096) }
        writer.write(row.before(assignment.before), as: .sql, into: &documents)
        let middle = documents.count
        writer.write(row.after(assignment.after), as: .sql, into: &documents)
        let texts = documents.unsafeBytes
        return texts.count == 2 * middle && texts[..<middle].elementsEqual(texts[middle...])
            && (try? row.after(assignment.after).isExactInSQL()) == true
    }

    /// Appends the statement that undoes a row's change, up to the part that ``StatementChain/endWrite(isInsert:in:)`` adds.
    ///
    /// - Precondition: ``findChanges(_:_:)`` has just returned true for the row.
    /// - Parameter newKey: See ``SQLOutput/write(_:_:newKey:_:into:)``.
    func write(_ row: borrowing RowReader, newKey: Int?, _ writer: inout ValueWriter, into sink: inout ByteSink) {
        switch row.event.action {
        case .delete:
            sink.append(contentsOf: insertPrefix)
            SQLOutput.writeValues(row, table, newKey: newKey, &writer, into: &sink)
        case .insert:
            sink.append(contentsOf: table.deleteHead)
            SQLOutput.writeCondition(row, table, &writer, into: &sink)
            guard table.isFoundByKey else { return }
            for index in 0..<row.afterCount { compare(row.after(index), of: row, mayBeStamp: false, &writer, into: &sink) }
        case .update, .partialUpdate:
            writeUpdate(row, &writer, into: &sink)
        }
    }

    private func writeUpdate(_ row: borrowing RowReader, _ writer: inout ValueWriter, into sink: inout ByteSink) {
        sink.append(contentsOf: table.updatePrefix)
        let isFoundByKey = table.isFoundByKey
        var isFirst = true
        for assignment in assignments {
            let column = assignment.column
            table.assignments.append(column, isFirst: exchange(&isFirst, with: false), to: &sink)
            guard assignment.isChanged else {
                // `c`=`c` stops ON UPDATE CURRENT_TIMESTAMP.
                sink.append(contentsOf: table.names[column])
                continue
            }
            guard isFoundByKey, mayBeStamp(assignment) else {
                writer.write(row.before(assignment.before), as: .sql, into: &sink)
                continue
            }
            // A later change of another column has its own time, which is kept with it.
            sink.append("IF(")
            appendEquality(row.after(assignment.after), of: row, &writer, into: &sink)
            sink.append(",")
            writer.write(row.before(assignment.before), as: .sql, into: &sink)
            sink.append(",")
            sink.append(contentsOf: table.names[column])
            sink.append(")")
        }
        sink.append(" WHERE ")
        SQLOutput.writeCondition(row, table, &writer, into: &sink)
        guard isFoundByKey else { return }
        for assignment in assignments where assignment.isChanged {
            compare(row.after(assignment.after), of: row, mayBeStamp: mayBeStamp(assignment), &writer, into: &sink)
        }
    }

    @inline(__always)
    private func mayBeStamp(_ assignment: Assignment) -> Bool { assignment.changesByItself && !stampVariables[assignment.column].isEmpty }

    /// Appends ` AND ` and the condition that a row which was found by its key has a value of the after image.
    @inline(__always)
    private func compare(
        _ value: borrowing RowValue, of row: borrowing RowReader, mayBeStamp: Bool, _ writer: inout ValueWriter, into sink: inout ByteSink
    ) {
        let column = value.columnIndex
        let comparison = keyComparisons[column]
        guard comparison != .none else { return }
        if comparison == .plain, !mayBeStamp {
            table.comparedLabels.append(column, isFirst: false, to: &sink)
            return writer.write(value, as: .sql, into: &sink)
        }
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
        for column in delicateColumns where table.beforeIndices[column] >= 0 {
            let value = row.before(table.beforeIndices[column])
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
