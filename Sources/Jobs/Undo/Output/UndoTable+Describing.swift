import Common

/// The names of rows.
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

    /// Appends a text that is the same for two images only if they have the same table and key. Without a key, all values must be the same.
    func writeIdentity(of row: borrowing RowReader, before isBefore: Bool, _ writer: inout ValueWriter, into sink: inout ByteSink) {
        sink.append(contentsOf: quotedName)
        for column in conditionColumns {
            sink.append(",")
            SQLOutput.write(column, before: isBefore, row, self, &writer, into: &sink)
        }
    }
}
