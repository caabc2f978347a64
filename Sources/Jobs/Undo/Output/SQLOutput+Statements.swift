import BinlogInput
import Common

/// The parts of the statement for a row. The modes with a target use them, too.
extension SQLOutput {
    /// Appends the statement that undoes a row's change; none for an update that changed nothing.
    ///
    /// - Parameter newKey: The column that gets a new value from AUTO_INCREMENT if a row is inserted; nil for none. It is set to NULL,
    ///   because the server refuses that if the column is not AUTO_INCREMENT. If the column were left out, the server might store 0.
    static func write(
        _ rows: borrowing RowReader, _ table: UndoTable, newKey: Int? = nil, _ writer: inout ValueWriter, into sink: inout ByteSink
    ) {
        switch rows.event.action {
        case .delete:
            sink.append(contentsOf: table.insertHead)
            sink.append(contentsOf: table.images.insertedNames)
            sink.append("VALUES (")
            sink.append(contentsOf: table.filled.values)
            writeValues(rows, table, newKey: newKey, &writer, into: &sink)
            sink.append(");\n")
        case .insert:
            sink.append(contentsOf: table.deleteHead)
            writeCondition(rows, table, &writer, into: &sink)
            sink.append(" LIMIT 1;\n")
        case .update, .partialUpdate:
            guard writeAssignments(rows, table, &writer, into: &sink) else { return }
            sink.append(" WHERE ")
            writeCondition(rows, table, &writer, into: &sink)
            sink.append(" LIMIT 1;\n")
        }
    }

    /// Appends the values of a deleted row, with commas between them.
    @inline(__always)
    static func writeValues(
        _ rows: borrowing RowReader, _ table: UndoTable, newKey: Int?, _ writer: inout ValueWriter, into sink: inout ByteSink
    ) {
        var isFirst = true
        for index in 0..<rows.beforeCount {
            let value = rows.before(index)
            guard table.isNamed[value.columnIndex] else { continue }
            table.values.append(value.columnIndex, isFirst: isFirst, to: &sink)
            if value.columnIndex == newKey { sink.append("NULL") } else { writer.write(value, as: .sql, into: &sink) }
            isFirst = false
        }
    }

    /// Whether ``write(_:_:newKey:_:into:)`` appends a statement.
    @inline(__always)
    static func needsStatement(_ rows: borrowing RowReader, _ table: UndoTable) -> Bool {
        guard rows.event.hasBefore, rows.event.hasAfter else { return true }
        for index in 0..<rows.afterCount {
            let value = rows.after(index)
            if table.isNamed[value.columnIndex], !value.isSame(as: rows.before(table.beforeIndices[value.columnIndex])) { return true }
        }
        return false
    }

    /// Appends the beginning of an UPDATE that sets only changed columns, because some cannot be set, such as generated ones. Returns false
    /// and appends nothing if nothing has changed.
    private static func writeAssignments(
        _ rows: borrowing RowReader, _ table: UndoTable, _ writer: inout ValueWriter, into sink: inout ByteSink
    ) -> Bool {
        guard needsStatement(rows, table) else { return false }
        table.appendUpdatePrefix(to: &sink)
        var isFirst = true
        for index in 0..<rows.beforeCount {
            let value = rows.before(index)
            let column = value.columnIndex
            guard table.isNamed[column] else { continue }
            let after = table.afterIndices[column]
            let isChanged = after >= 0 && !rows.after(after).isSame(as: value)
            guard isChanged || table.changesByItself[column] else { continue }
            table.assignments.append(column, isFirst: isFirst, to: &sink)
            // `c`=`c` stops ON UPDATE CURRENT_TIMESTAMP. The logged value would also erase a time that was written later.
            if isChanged { writer.write(value, as: .sql, into: &sink) } else { sink.append(contentsOf: table.names[column]) }
            isFirst = false
        }
        return true
    }

    /// Appends the condition that finds the row as it is after the change.
    static func writeCondition(
        _ rows: borrowing RowReader, _ table: UndoTable, _ writer: inout ValueWriter, into sink: inout ByteSink
    ) {
        writeKeyCondition(rows, table, &writer, into: &sink)
        writeCondition(on: table.comparedColumns, table.comparedLabels, isFirst: false, rows, table, &writer, into: &sink)
    }

    /// Appends the condition on the key of the row after the change, or on all its columns if it has no key.
    static func writeKeyCondition(
        _ rows: borrowing RowReader, _ table: UndoTable, _ writer: inout ValueWriter, into sink: inout ByteSink
    ) {
        let images = table.images
        var isPlain = images.isConditionPlain
        for column in images.conditionFloats where isPlain {
            // A zero needs a second condition on its sign.
            isPlain = rows.after(images.afterIndices[column]).floatingPoint != 0 && !isBeyondFloat(column, before: false, rows, table)
        }
        guard !isPlain else { return writer.write(after: rows, as: .sql, labels: images.conditionLabels, into: &sink) }
        writeCondition(on: images.conditionColumns, images.conditionLabels, isFirst: true, rows, table, &writer, into: &sink)
    }

    /// Appends conditions on some columns.
    ///
    /// - Parameters:
    ///   - isFirst: Whether there is no condition before them.
    ///   - isBefore: Whether to compare with the values before the change, and not with those after it.
    static func writeCondition(
        on columns: [Int], _ labels: ColumnLabels, isFirst: Bool, before isBefore: Bool = false, _ rows: borrowing RowReader,
        _ table: UndoTable, _ writer: inout ValueWriter, into sink: inout ByteSink
    ) {
        var isFirst = isFirst
        for column in columns where !table.comparesAll || isExact(column, before: isBefore, rows, table) {
            writeCondition(on: column, labels, isFirst: isFirst, before: isBefore, rows, table, &writer, into: &sink)
            isFirst = false
            if table.columns.hasAmbiguousNumbers, labels === table.comparedLabels {
                writeTextCondition(on: column, before: isBefore, rows, table, &writer, into: &sink)
            }
        }
        if isFirst { sink.append("1") }
    }

    /// Appends a second condition if SQL takes another value for equal: `1` for `1.0` in JSON, or -0 for 0. Otherwise a statement could
    /// change another row that has no key, and `--verify` would miss a change.
    private static func writeTextCondition(
        on column: Int, before isBefore: Bool, _ rows: borrowing RowReader, _ table: UndoTable, _ writer: inout ValueWriter,
        into sink: inout ByteSink
    ) {
        let isJSON = table.map.columns[column].type == .json
        if !isJSON {
            let after = table.afterIndices[column]
            let number = after >= 0 && !isBefore ? rows.after(after).floatingPoint : rows.before(table.beforeIndices[column]).floatingPoint
            guard number == 0 else { return }
        }
        sink.append(" AND CAST(")
        sink.append(contentsOf: table.names[column])
        // A server prints FLOAT(M,D) with D decimals.
        if !isJSON { sink.append("*1e0") }
        sink.append(" AS CHAR)<=>CAST(")
        write(column, before: isBefore, rows, table, &writer, into: &sink)
        sink.append(" AS CHAR)")
    }

    /// Appends the condition on one column.
    @inline(__always)
    static func writeCondition(
        on column: Int, _ labels: ColumnLabels, isFirst: Bool, before isBefore: Bool, _ rows: borrowing RowReader, _ table: UndoTable,
        _ writer: inout ValueWriter, into sink: inout ByteSink
    ) {
        let isSpecial = table.hasSpecialCondition[column]
        if isSpecial, isBeyondFloat(column, before: isBefore, rows, table) {
            table.floatLabels.append(column, isFirst: isFirst, to: &sink)
        } else {
            labels.append(column, isFirst: isFirst, to: &sink)
        }
        write(column, before: isBefore, rows, table, &writer, into: &sink)
        if isSpecial { sink.append(contentsOf: table.ending(column, labels)) }
    }

    /// Whether a column is a FLOAT with a value that MySQL does not find by comparing it: see ``FloatLimit``.
    private static func isBeyondFloat(
        _ column: Int, before isBefore: Bool, _ rows: borrowing RowReader, _ table: UndoTable
    ) -> Bool {
        let after = table.afterIndices[column]
        if after >= 0, !isBefore { return FloatLimit.isBeyond(rows.after(after), table.wholeDigits[column]) }
        return FloatLimit.isBeyond(rows.before(table.beforeIndices[column]), table.wholeDigits[column])
    }

    /// Whether SQL can create the row's value in a column. It cannot create JSON with values of some types.
    private static func isExact(_ column: Int, before isBefore: Bool, _ rows: borrowing RowReader, _ table: UndoTable) -> Bool {
        guard table.map.columns[column].type == .json else { return true }
        let after = table.afterIndices[column]
        if after >= 0, !isBefore { return (try? rows.after(after).isExactInSQL()) ?? false }
        return (try? rows.before(table.beforeIndices[column]).isExactInSQL()) ?? false
    }

    /// Appends the value of a column after the change, or before it.
    static func write(
        _ column: Int, before isBefore: Bool = false, _ rows: borrowing RowReader, _ table: UndoTable, _ writer: inout ValueWriter,
        into sink: inout ByteSink
    ) {
        let after = table.afterIndices[column]
        if after >= 0, !isBefore {
            writer.write(rows.after(after), as: .sql, into: &sink)
        } else {
            writer.write(rows.before(table.beforeIndices[column]), as: .sql, into: &sink)
        }
    }
}
