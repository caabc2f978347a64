import BinlogInput
import Common

extension Printer {
    /// Spaces before the lines of rows, so that the offsets of events stand out.
    private static let rowIndent: StaticString = "              "

    /// Prints the line of an event in text output. With a filter for rows, only these events have a line: events with selected rows,
    /// selected statements, and events that report lost or incomplete changes.
    mutating func printEvent(_ header: EventHeader, _ event: RawSpan, _ place: Place, _ checksum: ChecksumAlgorithm) throws(CodecError) {
        if showsEveryEvent { try printLine(header, event, place, checksum) } else { try prepareLine(header, event, place, checksum) }
    }

    /// Writes the line of an event that a filter may select, and prints it if it does not depend on rows.
    private mutating func prepareLine(
        _ header: EventHeader, _ event: RawSpan, _ place: Place, _ checksum: ChecksumAlgorithm
    ) throws(CodecError) {
        scratch.removeAll()
        let isLoss = header.type == .incident || header.type == .partialRowData
        // Its XID shows which XA ROLLBACK takes the printed rows back.
        let isPrepare = header.type == .xaPrepare && transaction.counts.isIntroduced
        if !isLoss, !isPrepare {
            if header.type == .query {
                guard try isWanted(statement: event, checksum) else { return }
            } else if RowsEvent.action(of: header.type) == nil, CompressedEventReader.ordinaryType(of: header.type) == nil {
                return
            }
        }
        columns.append(header, offset: place.isInner ? nil : place.offset, to: &scratch)
        clientText.charset = charset
        try EventText.appendAllDetails(header, event, checksum: checksum, with: &clientText, to: &scratch)
        if let table = table(of: header, event) {
            scratch.append("  ")
            scratch.append(contentsOf: table.textName)
        }
        if place.isUncommitted { scratch.append("  [uncommitted]") }
        scratch.append("\n")
        if header.type == .query || isLoss || isPrepare { printPendingLine() }
    }

    /// Prints the line of an event at once, if every event has a line.
    private mutating func printLine(
        _ header: EventHeader, _ event: RawSpan, _ place: Place, _ checksum: ChecksumAlgorithm
    ) throws(CodecError) {
        // The events that map a table or change its rows have no details but the table's name.
        let isOfTable = header.type == .tableMap || header.rowsType != nil
        if details.count == 0, !isOfTable {
            clientText.charset = charset
            try EventText.appendAllDetails(header, event, checksum: checksum, with: &clientText, to: &details)
        }
        if transaction.heading.count > 0 { sink.append(transaction.heading) }
        transaction.heading.removeAll()
        transaction.counts.isIntroduced = true
        columns.append(header, offset: place.isInner ? nil : place.offset, to: &sink)
        if details.count > 0 { sink.append(details) }
        details.removeAll()
        if isOfTable, let table = table(of: header, event) {
            sink.append("  ")
            sink.append(contentsOf: table.textName)
        }
        if place.isUncommitted { sink.append("  [uncommitted]") }
        sink.append(UInt8(ascii: "\n"))
        lines += 1
    }

    /// Prints the line of the transaction and the line of the event before the first selected row of the event. Does nothing if they were
    /// printed already.
    private mutating func printPendingLine() {
        guard scratch.count > 0 else { return }
        sink.append(transaction.heading)
        transaction.heading.removeAll()
        transaction.counts.isIntroduced = true
        sink.append(scratch)
        scratch.removeAll()
        lines += 1
    }

    /// Prints the line of a compressed event that was just decompressed to a statement, if a filter selects it.
    mutating func printPendingLine(ofStatement event: RawSpan) throws(CodecError) {
        guard options.format == .text, !selectsAll, try isWanted(statement: event, .none) else { return }
        printPendingLine()
    }

    private func isWanted(statement event: RawSpan, _ checksum: ChecksumAlgorithm) throws(CodecError) -> Bool {
        let query = try QueryEvent(decoding: event, checksum: checksum)
        let words = StatementWords(query.query)
        guard let kind = ChangeKind(words) else { return words.first == "XA" && words[1] == "ROLLBACK" && options.rows.changes != [.ddl] }
        return isWanted(query, kind)
    }

    /// Prints one line for each image of a row: `-` for the old values, `+` for the new ones.
    mutating func printText(_ rows: inout RowReader, _ table: TablePrinting) throws(CodecError) {
        while try rows.next() {
            guard isMatch(rows, table) else { continue }
            printPendingLine()
            if rows.event.hasBefore {
                sink.append(Self.rowIndent)
                sink.append("- ")
                printImage(of: rows, isAfter: false, table, as: .text)
                sink.append(UInt8(ascii: "\n"))
            }
            if rows.event.hasAfter {
                sink.append(Self.rowIndent)
                sink.append("+ ")
                printImage(of: rows, isAfter: true, table, as: .text)
                sink.append(UInt8(ascii: "\n"))
            }
        }
    }
}
