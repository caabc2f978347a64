import BinlogInput
import Common

/// The history of rows, change by change: `--history`.
extension Printer {
    private static let indent: StaticString = "    "
    private static let labelWidth = 20
    static let maxQueryBytes = 400

    /// Prints each change of the selected rows of an event: the time, the client, the columns, and how to undo it.
    mutating func printHistory(_ rows: inout RowReader, _ table: TablePrinting, _ header: EventHeader, _ place: Place) throws(CodecError) {
        while try rows.next() {
            guard isMatch(rows, table), !isEnough else { continue }
            lines += 1
            printHead(rows.event.action.kind, table, header, place)
            if !transaction.query.isEmpty {
                label("sql")
                scratch.removeAll()
                let query = transaction.query
                if options.showsWholeStatements {
                    scratch.append(whole: query.span.bytes)
                } else {
                    scratch.append(excerpt: query.span.bytes, limit: Self.maxQueryBytes)
                }
                endLine()
            }
            if rows.event.hasBefore, rows.event.hasAfter {
                printChanges(rows, table)
            } else {
                for index in 0..<rows.beforeCount { printValue(rows.before(index), table) }
                for index in 0..<rows.afterCount { printValue(rows.after(index), table) }
            }
            printUndo(table, obstacle: RowSafety.obstacle(rows.event, rows.plan.table))
        }
    }

    private mutating func printHead(_ kind: ChangeKind, _ table: TablePrinting, _ header: EventHeader, _ place: Place) {
        scratch.removeAll()
        scratch.append(microsecondTime: header.commitTime(recorded: transaction.commitTime))
        scratch.append(text: "  \(kind.rawValue) ")
        scratch.append(contentsOf: table.textName)
        scratch.append("  ")
        if transaction.gtid.isEmpty {
            scratch.append(text: "\(path):\(place.offset)")
        } else {
            scratch.append(contentsOf: transaction.gtid)
        }
        if let thread = transaction.clientThread {
            scratch.append("  thread ")
            scratch.append(decimal: thread)
        }
        scratch.append("  server ")
        scratch.append(decimal: header.serverID)
        if place.isUncommitted { scratch.append("  [uncommitted]") }
        endLine()
    }

    /// Prints the columns that differ, with their old and new values.
    private mutating func printChanges(_ rows: borrowing RowReader, _ table: TablePrinting) {
        for index in 0..<rows.afterCount {
            let after = rows.after(index)
            guard let place = rows.beforeIndex(of: after.columnIndex) else {
                printValue(after, table)
                continue
            }
            let before = rows.before(place)
            if after.isSame(as: before) { continue }
            label(table.names[after.columnIndex])
            writer.write(before, as: .text, into: &sink)
            sink.append(" → ")
            writer.write(after, as: .text, into: &sink)
            sink.append(UInt8(ascii: "\n"))
        }
    }

    private mutating func printValue(_ value: borrowing RowValue, _ table: TablePrinting) {
        label(table.names[value.columnIndex])
        writer.write(value, as: .text, into: &sink)
        sink.append(UInt8(ascii: "\n"))
    }

    private mutating func printUndo(_ table: TablePrinting, obstacle: String?) {
        label("undo")
        scratch.removeAll()
        if let obstacle {
            scratch.append(text: "cannot be undone from this binlog: \(obstacle.onOneLine)")
            endLine()
            return sink.append(UInt8(ascii: "\n"))
        }
        // The binlog does not show which server is the primary now.
        scratch.append("flashback --repair mysql://USER@PRIMARY")
        if !transaction.gtid.isEmpty {
            scratch.append(" --gtid ")
            scratch.append(contentsOf: transaction.gtid)
        } else if let offset = transaction.offset {
            scratch.append(text: " --start-position \(offset) --stop-position \(offset + 1)")
        }
        scratch.append(text: " --table " + ShellText.word(String(decoding: table.textName, as: UTF8.self)))
        for condition in options.rows.conditions {
            scratch.append(text: " \(condition.option) " + ShellText.word(condition.text))
        }
        for rule in options.rewrite.rules { scratch.append(text: " --rewrite-db " + ShellText.word(rule)) }
        for argument in options.inputArguments { scratch.append(text: " " + ShellText.word(argument)) }
        scratch.append(text: " " + ShellText.word(input))
        endLine()
        sink.append(UInt8(ascii: "\n"))
    }

    private mutating func label(_ text: String) {
        sink.append(Self.indent)
        sink.append(utf8: text)
        for _ in 0..<max(1, Self.labelWidth - text.count) { sink.append(UInt8(ascii: " ")) }
    }

    private mutating func endLine() {
        sink.append(scratch)
        sink.append(UInt8(ascii: "\n"))
    }
}
