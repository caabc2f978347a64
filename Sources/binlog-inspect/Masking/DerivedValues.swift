import Common

/// Finds the values of a row that repeat a masked value, or a part of one.
///
/// A binlog does not record which columns are generated, and a row image has them like any other column. But `UPPER(iban)`,
/// `RIGHT(iban, 4)` and `doc->>'$.iban'` show themselves by their values, as do the copies that applications and triggers write.
struct DerivedValues: ~Copyable {
    /// Shorter values are equal by chance. Masking such a value would also reveal the masked one.
    private static let minByteCount: Int = 4
    /// Only so much of a value is searched in another one, which keeps the time linear.
    private static let maxSoughtByteCount: Int = 64

    private var writer: ValueWriter = ValueWriter()
    private var sink: ByteSink = ByteSink(capacity: 1 << 10)

    /// For each column, whether it is masked in the current row.
    ///
    /// - Parameters:
    ///   - masked: for each column, whether `--redact` masks it in all rows.
    ///   - key: the columns of the primary key. A number there identifies the row, and is not compared.
    mutating func hiddenColumns(in rows: borrowing RowReader, masked: [Bool], key: [Int]) -> [Bool] {
        var texts: [(column: Int, text: [UInt8])] = []
        for index in 0..<rows.beforeCount { append(rows.before(index), masked, key, to: &texts) }
        for index in 0..<rows.afterCount { append(rows.after(index), masked, key, to: &texts) }
        let secrets = texts.filter { masked[$0.column] }.map(\.text)
        var hidden = masked
        for (column, text) in texts where !hidden[column] {
            hidden[column] = secrets.contains { text.count < $0.count ? Self.isPart(text, of: $0) : Self.isPart($0, of: text) }
        }
        return hidden
    }

    /// Appends the letters and digits of a value, in lower case and without leading zeros, if they are enough.
    private mutating func append(
        _ value: borrowing RowValue, _ masked: [Bool], _ key: [Int], to texts: inout [(column: Int, text: [UInt8])]
    ) {
        let column = value.columnIndex
        guard !value.isNull, masked[column] || value.integer == nil || !key.contains(column) else { return }
        sink.removeAll(keeping: 1 << 20)
        _ = writer.write(plain: value, into: &sink)
        var text = sink.unsafeBytes.allSatisfy { $0 < 0x80 } ? Array(sink.unsafeBytes) : Array(sink.string.lowercased().utf8)
        text = text.compactMap { byte in
            byte >= 0x80 || byte.isASCIIDigit ? byte : (UInt8(ascii: "a")...UInt8(ascii: "z")).contains(byte | 0x20) ? byte | 0x20 : nil
        }
        text.trimPrefix { $0 == UInt8(ascii: "0") }
        if text.count >= Self.minByteCount { texts.append((column, text)) }
    }

    private static func isPart(_ part: [UInt8], of whole: [UInt8]) -> Bool {
        let sought = part.prefix(maxSoughtByteCount)
        return (0...whole.count - sought.count).contains { whole[$0] == part[0] && whole[$0..<$0 + sought.count] == sought }
    }
}
