import BinlogInput
import Common
import Glibc

/// One line for each changed value: `--format csv`.
extension Printer {
    /// By the mark at its beginning, spreadsheets recognise UTF-8.
    static let csvHeading: StaticString =
        "\u{FEFF}time,gtid,server_id,thread,database,table,type,row,column,old,new,statement,invoker,note\r\n"

    mutating func printCSV(_ rows: inout RowReader, _ table: TablePrinting, _ header: EventHeader, _ place: Place) throws(CodecError) {
        let (hasBefore, hasAfter) = (rows.event.hasBefore, rows.event.hasAfter)
        let keyColumns = identity(of: rows, table)
        let labels = table.texts.csvLabels
        var eventHeadCount: Int?
        while try rows.next() {
            guard isMatch(rows, table), !isEnough else { continue }
            transaction.counts.printedRows += 1
            lines += 1
            if let eventHeadCount {
                csvHead.truncate(to: eventHeadCount)
            } else {
                makeCSVHead(header, table.csvName, rows.event.action.kind.rawValue)
                makeCSVTail(transaction.query, invoker: nil, note: nil, place)
                eventHeadCount = csvHead.count
            }
            writeName(keyColumns, of: rows, table)
            csvHead.append(cell: comparison.unsafeBytes)
            csvHead.append(",")
            for index in 0..<(hasAfter ? rows.afterCount : rows.beforeCount) {
                let column = hasAfter ? rows.after(index).columnIndex : rows.before(index).columnIndex
                if hasBefore, hasAfter, !rows.changes(column: column) { continue }
                sink.append(csvHead)
                labels.append(column, isFirst: true, to: &sink)
                if hasBefore, let old = hasAfter ? rows.beforeIndex(of: column) : index { printCell(rows.before(old), table) }
                sink.append(",")
                if hasAfter { printCell(rows.after(index), table) }
                sink.append(csvTail)
            }
        }
    }

    mutating func printCSV(_ remark: Remark, _ header: EventHeader, _ place: Place) {
        makeCSVHead(header, Self.csvCells([remark.database, ""]), remark.type)
        makeCSVTail(remark.statement, invoker: remark.invoker, note: remark.meaning, place)
        sink.append(csvHead)
        sink.append(",,,")
        sink.append(csvTail)
    }

    mutating func printCSV(note: String, gtid: String?) {
        sink.append(utf8: ",\(gtid ?? ""),,,,,note,,,,,,,")
        sink.append(cell: note.onOneLine)
        sink.append("\r\n")
    }

    /// A cell and a comma for each name.
    static func csvCells(_ names: [String]) -> [UInt8] {
        var cells = ByteSink(capacity: 64)
        for name in names {
            if !name.isEmpty { cells.append(cell: name.onOneLine) }
            cells.append(",")
        }
        return cells.bytes.array
    }

    /// Puts the cells before that of the row into ``csvHead``.
    ///
    /// - Parameter name: the cells of the database and the table.
    private mutating func makeCSVHead(_ header: EventHeader, _ name: [UInt8], _ type: String) {
        csvHead.removeAll(keeping: Self.sinkBytes)
        times.append(microseconds: header.commitTime(recorded: transaction.commitTime), to: &csvHead)
        csvHead.append(",")
        csvHead.append(contentsOf: transaction.gtid)
        csvHead.append(",")
        csvHead.append(decimal: header.serverID)
        csvHead.append(",")
        if let thread = transaction.clientThread { csvHead.append(decimal: thread) }
        csvHead.append(",")
        csvHead.append(contentsOf: name)
        csvHead.append(utf8: type)
        csvHead.append(",")
    }

    /// Puts the cells after that of the new value into ``csvTail``.
    private mutating func makeCSVTail(_ statement: [UInt8], invoker: String?, note: String?, _ place: Place) {
        csvTail.removeAll(keeping: Self.sinkBytes)
        csvTail.append(",")
        if !statement.isEmpty {
            var text = ByteSink(capacity: 512)
            append(statement: statement, to: &text)
            if text.count > 0 { csvTail.append(cell: text.unsafeBytes) }
        }
        csvTail.append(",")
        if let invoker, !invoker.isEmpty { csvTail.append(cell: invoker.onOneLine) }
        csvTail.append(",")
        if let note = note ?? (place.isUncommitted ? "uncommitted" : nil) { csvTail.append(cell: note) }
        csvTail.append("\r\n")
    }

    /// Numbers and NULL have no quotes, so that NULL differs from the text "NULL".
    private mutating func printCell(_ value: borrowing RowValue, _ table: TablePrinting) {
        guard !table.hides(value.columnIndex) else { return sink.append(cell: Redaction.mark) }
        guard !value.isNull else { return sink.append("NULL") }
        scratch.removeAll()
        switch value.kind {
        case .integer, .float, .double, .decimal:
            // `-1 (255)` has an unknown sign.
            if value.unsignedReading == nil, value.floatingPoint?.isFinite != false { return writer.write(value, as: .text, into: &sink) }
            writer.write(value, as: .text, into: &scratch)
        case .binary, .fixedBinary, .geometry, .vector, .json:
            if let text = value.binaryText { return sink.append(cell: text) }
            writer.write(value, as: .text, into: &scratch)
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
