import Common

/// Prints values, unless they are masked.
extension Printer {
    mutating func print(_ value: borrowing RowValue, of table: TablePrinting, as format: ValueFormat) {
        guard !table.hides(value.columnIndex) else { return sink.append(utf8: format == .json ? #"{"redacted":true}"# : Redaction.mark) }
        if format == .text, options.isHistory, let text = value.binaryText { return sink.append(utf8: text.asTextValue) }
        writer.write(value, as: format, into: &sink)
    }

    /// Prints all values of an image, each after its label.
    @inline(__always)
    mutating func printImage(of rows: borrowing RowReader, isAfter: Bool, _ table: TablePrinting, as format: ValueFormat) {
        let labels = format == .json ? table.jsonLabels : table.textLabels
        if !table.hidden.isEmpty {
            print(Array(table.names.indices), of: rows, isAfter: isAfter, table, as: format)
        } else if isAfter {
            writer.write(after: rows, as: format, labels: labels, into: &sink)
        } else {
            writer.write(before: rows, as: format, labels: labels, into: &sink)
        }
    }

    /// Prints those of some columns that an image has, each after its label.
    mutating func print(_ columns: [Int], of rows: borrowing RowReader, isAfter: Bool, _ table: TablePrinting, as format: ValueFormat) {
        var isFirst = true
        for column in columns {
            guard let place = isAfter ? rows.afterIndex(of: column) : rows.beforeIndex(of: column) else { continue }
            (format == .json ? table.jsonLabels : table.textLabels).append(column, isFirst: exchange(&isFirst, with: false), to: &sink)
            if isAfter { print(rows.after(place), of: table, as: format) } else { print(rows.before(place), of: table, as: format) }
        }
    }
}

extension RowValue {
    /// The value of a binary column, if it is one line of UTF-8. Some applications keep all their text in such columns.
    var binaryText: String? {
        switch kind {
        case .binary: break
        case .fixedBinary(_, let length) where Int(length) == raw.count: break
        default: return nil
        }
        guard !isNull else { return nil }
        // Most binary values fail at their first bytes. `String(validating:as:)` is a slow way to find that out.
        let value = raw
        var offset = 0
        while offset < value.count {
            let length = utf8SequenceLength(value, at: offset)
            guard length > 0 else { return nil }
            offset += length
        }
        let text = String(decoding: value, as: UTF8.self)
        // Text that begins with 0x would look like the digits of another value.
        guard !text.hasPrefix("0x") else { return nil }
        let isPrintable = text.unicodeScalars.allSatisfy {
            0x20..<0x7f ~= $0.value || ![.control, .format, .unassigned].contains($0.properties.generalCategory)
        }
        return isPrintable ? text : nil
    }
}

extension String {
    /// A ``RowValue/binaryText`` in the quotes of ``ValueFormat/text``.
    var asTextValue: String { "'\(replacing("\\", with: "\\\\").replacing("'", with: "\\'"))'" }
}
