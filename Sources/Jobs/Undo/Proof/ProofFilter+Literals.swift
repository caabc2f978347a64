import Common

extension ProofTable.Filter {
    /// Appends the value with which ``subject`` is compared.
    func appendValue(
        of row: borrowing RowReader, before isBefore: Bool, _ table: UndoTable, _ writer: inout ValueWriter, into sink: inout ByteSink
    ) {
        guard let readBack = readsSeconds else { return SQLOutput.write(index, before: isBefore, row, table, &writer, into: &sink) }
        let after = table.afterIndices[index]
        let value = after >= 0 && !isBefore ? row.after(after) : row.before(table.beforeIndices[index])
        if value.isNull { sink.append("NULL") } else { readBack.append(logged: value, &writer, into: &sink) }
    }

    /// Appends the condition on a column of a key.
    func appendCondition(
        for row: borrowing RowReader, before isBefore: Bool, _ table: UndoTable, _ writer: inout ValueWriter, into sink: inout ByteSink
    ) {
        guard readsSeconds != nil else {
            return SQLOutput.writeCondition(on: [index], table.keyLabels, isFirst: true, before: isBefore, row, table, &writer, into: &sink)
        }
        sink.append(contentsOf: subject + [UInt8(ascii: "=")])
        appendValue(of: row, before: isBefore, table, &writer, into: &sink)
    }
}
