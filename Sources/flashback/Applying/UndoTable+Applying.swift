import Common

/// What is known of a row whose change is undone on a server.
extension UndoTable {
    private static let maxColumns = 8
    private static let maxValueBytes = 64

    /// Appends the values by which a person finds a row: its key, or its first columns.
    ///
    /// - Parameter isBefore: Whether to show the values from before the change, and not those from after it.
    func describe(
        _ row: borrowing RowReader, before isBefore: Bool = false, _ writer: inout ValueWriter, into sink: inout ByteSink
    ) {
        for (position, column) in conditionColumns.prefix(Self.maxColumns).enumerated() {
            assignments.append(column, isFirst: position == 0, to: &sink)
            let start = sink.count
            SQLOutput.write(column, before: isBefore, row, self, &writer, into: &sink)
            guard sink.count - start > Self.maxValueBytes else { continue }
            sink.truncate(to: start)
            sink.append("…")
        }
        if conditionColumns.count > Self.maxColumns { sink.append(", …") }
    }

    /// Whether a change is an update of the primary key, or of a row without one.
    func changesKey(of row: borrowing RowReader) -> Bool {
        guard row.event.hasBefore, row.event.hasAfter else { return false }
        for column in conditionColumns where afterIndices[column] >= 0 && beforeIndices[column] >= 0 {
            if !row.after(afterIndices[column]).isSame(as: row.before(beforeIndices[column])) { return true }
        }
        return false
    }

    /// How many warnings a server gives for the statement that undoes a row's change, although it stores exactly the old values: one for
    /// each ENUM that is set to 0, which stands for an invalid value, and one for each FLOAT at the end of its range.
    func expectedWarnings(of row: borrowing RowReader) -> Int {
        var count = 0
        for index in 0..<row.beforeCount {
            let value = row.before(index)
            let column = value.columnIndex
            guard isNamed[column], isWarnedOf(value) else { continue }
            // An UPDATE sets only the columns that the change has changed.
            let after = afterIndices[column]
            if row.event.hasAfter, after < 0 || row.after(after).isSame(as: value) { continue }
            count += 1
        }
        return count
    }

    private func isWarnedOf(_ value: borrowing RowValue) -> Bool {
        switch value.kind {
        case .enumeration: value.integer == 0
        case .float: wholeDigits[value.columnIndex] != nil && FloatLimit.isBeyond(value, wholeDigits[value.columnIndex])
        default: false
        }
    }
}
