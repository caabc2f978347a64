import Common

/// Finds the values of a row that repeat a masked value, or a part of one.
///
/// No definition shows the copies that applications and triggers write. But copies such as `UPPER(iban)` and `RIGHT(iban, 4)` show
/// themselves by their values.
struct DerivedValues: ~Copyable {
    /// Shorter values are equal by chance. Masking such a value would also reveal the masked one.
    private static let minByteCount: Int = 4
    /// Only so much of a value is searched in another one, which keeps the time linear.
    private static let maxSoughtByteCount: Int = 64
    private static let maxTables: Int = 100_000

    /// The columns that have repeated a masked value in an earlier row.
    private var known: [TableName: Set<String>] = [:]
    private var writer: ValueWriter = ValueWriter()
    private var sink: ByteSink = ByteSink(capacity: 1 << 10)

    /// For each column, whether it is masked in the current row.
    mutating func hiddenColumns(in rows: borrowing RowReader, of table: TablePrinting) -> [Bool] {
        let masked = table.redacted
        var texts: [(column: Int, text: [UInt8])] = []
        for index in 0..<rows.beforeCount { append(rows.before(index), of: table, to: &texts) }
        for index in 0..<rows.afterCount { append(rows.after(index), of: table, to: &texts) }
        let secrets = texts.filter { masked[$0.column] }.map(\.text)
        var hidden = masked
        for (column, text) in texts where !hidden[column] {
            hidden[column] = secrets.contains { text.count < $0.count ? Self.isPart(text, of: $0) : Self.isPart($0, of: text) }
            if hidden[column], known.count < Self.maxTables { known[table.name, default: []].insert(table.names[column]) }
        }
        guard let names = known[table.name] else { return hidden }
        // A MINIMAL image has `CONCAT(name, iban)` without `iban`, if only `name` has changed.
        for column in masked.indices where masked[column] && rows.beforeIndex(of: column) == nil && rows.afterIndex(of: column) == nil {
            return hidden.indices.map { hidden[$0] || names.contains(table.names[$0]) }
        }
        return hidden
    }

    /// Appends the letters and digits of a value in lower case, if they are enough. A number in the primary key identifies the row, and is
    /// not compared.
    private mutating func append(_ value: borrowing RowValue, of table: TablePrinting, to texts: inout [(column: Int, text: [UInt8])]) {
        let column = value.columnIndex
        guard !value.isNull, table.redacted[column] || value.integer == nil || !table.key.contains(column) else { return }
        sink.removeAll(keeping: 1 << 20)
        _ = writer.write(plain: value, into: &sink)
        var text = sink.unsafeBytes.allSatisfy { $0 < 0x80 } ? Array(sink.unsafeBytes) : Array(sink.string.lowercased().utf8)
        text = text.compactMap { byte in
            byte >= 0x80 || byte.isASCIIDigit ? byte : (UInt8(ascii: "a")...UInt8(ascii: "z")).contains(byte | 0x20) ? byte | 0x20 : nil
        }
        if text.count >= Self.minByteCount, text.contains(where: { $0 != UInt8(ascii: "0") }) { texts.append((column, text)) }
    }

    private static func isPart(_ part: [UInt8], of whole: [UInt8]) -> Bool {
        let sought = part.prefix(maxSoughtByteCount)
        return (0...whole.count - sought.count).contains { whole[$0] == part[0] && whole[$0..<$0 + sought.count] == sought }
    }
}
