import BinlogInput
import Common
import Glibc

/// One line for each changed value: `--format csv`.
extension Printer {
    /// By the mark at its beginning, spreadsheets recognise UTF-8.
    static let csvHeading: StaticString =
        "\u{FEFF}time,gtid,server_id,thread,database,table,type,row,column,old,new,statement,invoker,note\r\n"

    mutating func printCSV(_ rows: inout RowReader, _ table: TablePrinting, _ header: EventHeader, _ place: Place) throws(CodecError) {
        let isUpdate = rows.event.hasBefore && rows.event.hasAfter
        var head = ByteSink(capacity: 256)
        var tail = ByteSink(capacity: 256)
        appendHead(header, table.name, rows.event.action.kind.rawValue, to: &head)
        appendTail(transaction.query, invoker: nil, note: nil, place, to: &tail)
        let eventHeadCount = head.count
        while try rows.next() {
            guard isMatch(rows, table), !isEnough else { continue }
            transaction.counts.printedRows += 1
            lines += 1
            head.truncate(to: eventHeadCount)
            head.append(cell: name(of: rows, table))
            head.append(",")
            for column in table.names.indices {
                let (old, new) = (
                    rows.event.hasBefore ? rows.beforeIndex(of: column) : nil, rows.event.hasAfter ? rows.afterIndex(of: column) : nil
                )
                guard isUpdate ? rows.changes(column: column) : old != nil || new != nil else { continue }
                sink.append(head)
                sink.append(cell: table.names[column])
                sink.append(",")
                if let old { printCell(rows.before(old), table) }
                sink.append(",")
                if let new { printCell(rows.after(new), table) }
                sink.append(tail)
            }
        }
    }

    mutating func printCSV(_ remark: Remark, _ header: EventHeader, _ place: Place) {
        var line = ByteSink(capacity: 256)
        appendHead(header, TableName(database: remark.database, table: ""), remark.type, to: &line)
        line.append(",,,")
        appendTail(remark.statement, invoker: remark.invoker, note: remark.meaning, place, to: &line)
        sink.append(line)
    }

    mutating func printCSV(note: String, gtid: String?) {
        sink.append(utf8: ",\(gtid ?? ""),,,,,note,,,,,,,")
        sink.append(cell: note.onOneLine)
        sink.append("\r\n")
    }

    /// The cells before that of the row.
    private func appendHead(_ header: EventHeader, _ name: TableName, _ type: String, to line: inout ByteSink) {
        line.append(microsecondTime: header.commitTime(recorded: transaction.commitTime))
        line.append(",")
        line.append(contentsOf: transaction.gtid)
        line.append(",")
        line.append(decimal: header.serverID)
        line.append(",")
        if let thread = transaction.clientThread { line.append(decimal: thread) }
        line.append(",")
        for text in [name.database, name.table] {
            if !text.isEmpty { line.append(cell: text.onOneLine) }
            line.append(",")
        }
        line.append(utf8: type)
        line.append(",")
    }

    /// The cells after that of the new value.
    private func appendTail(_ statement: [UInt8], invoker: String?, note: String?, _ place: Place, to line: inout ByteSink) {
        line.append(",")
        if !statement.isEmpty {
            var text = ByteSink(capacity: 512)
            append(statement: statement, to: &text)
            if text.count > 0 { line.append(cell: text.unsafeBytes) }
        }
        for cell in [invoker?.onOneLine ?? "", note ?? (place.isUncommitted ? "uncommitted" : "")] {
            line.append(",")
            if !cell.isEmpty { line.append(cell: cell) }
        }
        line.append("\r\n")
    }

    /// Numbers and NULL have no quotes, so that NULL differs from the text "NULL".
    private mutating func printCell(_ value: borrowing RowValue, _ table: TablePrinting) {
        guard !table.hides(value.columnIndex) else { return sink.append(cell: Redaction.mark) }
        guard !value.isNull else { return sink.append("NULL") }
        if let text = value.binaryText { return sink.append(cell: text) }
        scratch.removeAll()
        switch value.kind {
        case .integer, .float, .double, .decimal:
            writer.write(value, as: .text, into: &scratch)
            // `-1 (255)` has an unknown sign.
            if value.unsignedReading == nil, value.floatingPoint?.isFinite != false { return sink.append(scratch) }
        case .json: writer.write(value, as: .text, into: &scratch)
        default:
            writer.write(value, as: .json, into: &scratch)
            if scratch.unsafeBytes.first == UInt8(ascii: "\"") {
                let text = unescapeScratch()
                return sink.append(cell: text)
            }
            scratch.removeAll()
            writer.write(value, as: .text, into: &scratch)
        }
        sink.append(cell: scratch.unsafeBytes)
    }

    /// The content of the string of JSON in ``scratch``. Characters that control a terminal keep their escapes.
    private mutating func unescapeScratch() -> UnsafeRawBufferPointer {
        var rest = UnsafeRawBufferPointer(rebasing: scratch.unsafeBytes.dropFirst().dropLast())
        comparison.removeAll()
        while let mark = rest.offset(of: UInt8(ascii: "\\")), mark + 1 < rest.count {
            comparison.append(UnsafeRawBufferPointer(rebasing: rest[..<mark]))
            switch Unicode.Scalar(rest[mark + 1]) {
            case "n": comparison.append("\n")
            case "r": comparison.append("\r")
            case "t": comparison.append("\t")
            case "\"", "\\": comparison.append(rest[mark + 1])
            default: comparison.append(UnsafeRawBufferPointer(rebasing: rest[mark..<mark + 2]))
            }
            rest = UnsafeRawBufferPointer(rebasing: rest[(mark + 2)...])
        }
        guard comparison.count > 0 else { return rest }
        comparison.append(rest)
        return comparison.unsafeBytes
    }
}

extension ByteSink {
    fileprivate mutating func append(cell text: String) {
        var text = text
        text.withUTF8 { append(cell: UnsafeRawBufferPointer($0)) }
    }

    /// Appends text in quotes. If it begins like a formula, an apostrophe keeps a spreadsheet from computing it.
    fileprivate mutating func append(cell text: UnsafeRawBufferPointer) {
        append("\"")
        switch text.first(where: { $0 > UInt8(ascii: " ") }).map({ Unicode.Scalar($0) }) {
        case "=", "+", "-", "@": append("'")
        default: break
        }
        var rest = text
        while let quote = rest.offset(of: UInt8(ascii: "\"")) {
            append(UnsafeRawBufferPointer(rebasing: rest[...quote]))
            append("\"")
            rest = UnsafeRawBufferPointer(rebasing: rest[(quote + 1)...])
        }
        append(rest)
        append("\"")
    }
}

extension UnsafeRawBufferPointer {
    /// Like `firstIndex(of:)`, which reads one byte at a time.
    fileprivate func offset(of byte: UInt8) -> Int? {
        guard let baseAddress, let found = memchr(baseAddress, Int32(byte), count) else { return nil }
        return UnsafeRawPointer(found) - baseAddress
    }
}
