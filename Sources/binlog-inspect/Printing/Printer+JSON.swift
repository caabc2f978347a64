import Common

extension Printer {
    /// Prints one object for each selected row, and counts the others.
    mutating func printJSON(
        _ rows: inout RowReader, _ table: TablePrinting, _ header: EventHeader, _ place: Place, isWanted: Bool
    ) throws(CodecError) {
        makeHead(header, place)
        let query = transaction.query
        let queryBytes = transaction.queryBytes
        while try rows.next() {
            transaction.counts.rows += 1
            guard isWanted, isMatch(rows, table), !isEnough else { continue }
            transaction.counts.printedRows += 1
            lines += 1
            sink.append(scratch)
            sink.append(",\"seq\":")
            sink.append(decimal: transaction.counts.rows)
            sink.append(UInt8(ascii: ","))
            sink.append(contentsOf: table.jsonName)
            sink.append(",\"type\":\"")
            sink.append(utf8: rows.event.action.kind.rawValue)
            sink.append(UInt8(ascii: "\""))
            if followsRows {
                sink.append(",\"row\":{")
                print(identity(of: rows, table), of: rows, isAfter: !rows.event.hasBefore, table, as: .json)
                sink.append(UInt8(ascii: "}"))
            }
            if rows.event.hasBefore {
                sink.append(",\"before\":{")
                printImage(of: rows, isAfter: false, table, as: .json)
                sink.append(UInt8(ascii: "}"))
            }
            if rows.event.hasAfter {
                sink.append(",\"after\":{")
                printImage(of: rows, isAfter: true, table, as: .json)
                sink.append(UInt8(ascii: "}"))
            }
            if table.hasJSON { print(.null, of: rows, table) }
            if writer.hasMetUnknownSign {
                writer.hasMetUnknownSign = false
                print(.unsigned, of: rows, table)
            }
            sink.append(",\"thread_id\":")
            if let thread = transaction.threadID {
                sink.append(decimal: thread)
            } else {
                sink.append("null")
            }
            if !query.isEmpty {
                sink.append(",\"query\":")
                sink.append(jsonString: query.span.bytes)
            }
            if !queryBytes.isEmpty { print(queryBytes: queryBytes.span.bytes) }
            endObject(place)
        }
    }

    /// The reason why a value in the JSON output can have a second meaning.
    private enum Reading {
        /// `null` is a JSON document, not SQL's NULL.
        case null
        /// A negative number is a large one if its column is unsigned.
        case unsigned
    }

    /// Prints `"json_null":{"before":{"doc":true},"after":{…}}` or `"if_unsigned":{"after":{"id":4294967295}}` for the values with this
    /// second meaning. Prints nothing if there are none.
    private mutating func print(_ reading: Reading, of rows: borrowing RowReader, _ table: TablePrinting) {
        comparison.removeAll()
        comparison.append("\"before\":{")
        var start = comparison.count
        for index in 0..<rows.beforeCount { add(reading, of: rows.before(index), table, isFirst: comparison.count == start) }
        if comparison.count == start { comparison.removeAll() } else { comparison.append("}") }
        let beforeCount = comparison.count
        comparison.append(beforeCount == 0 ? "\"after\":{" : ",\"after\":{")
        start = comparison.count
        for index in 0..<rows.afterCount { add(reading, of: rows.after(index), table, isFirst: comparison.count == start) }
        if comparison.count == start { comparison.truncate(to: beforeCount) } else { comparison.append("}") }
        guard comparison.count > 0 else { return }
        sink.append(reading == .null ? ",\"json_null\":{" : ",\"if_unsigned\":{")
        sink.append(comparison)
        sink.append("}")
        if reading == .unsigned { table.reportUnknownSigns(options.notices) }
    }

    private mutating func add(_ reading: Reading, of value: borrowing RowValue, _ table: TablePrinting, isFirst: Bool) {
        guard !table.hides(value.columnIndex) else { return }
        if reading == .null {
            guard value.isJSONNull else { return }
            table.jsonLabels.append(value.columnIndex, isFirst: isFirst, to: &comparison)
            return comparison.append("true")
        }
        guard let number = value.unsignedReading else { return }
        table.jsonLabels.append(value.columnIndex, isFirst: isFirst, to: &comparison)
        let isQuoted = options.writesInt64AsString && value.bytes.byteCount == 8
        if isQuoted { comparison.append("\"") }
        comparison.append(decimal: number)
        if isQuoted { comparison.append("\"") }
    }

    /// Prints the original bytes of a statement that could not be converted completely.
    private mutating func print(queryBytes: RawSpan) {
        sink.append(",\"query_bytes\":{\"base64\":\"")
        sink.append(base64: queryBytes)
        sink.append("\"}")
    }

    /// Prints a statement that is logged as text. BEGIN and similar statements are not changes.
    mutating func printStatement(_ query: borrowing QueryEvent, _ header: EventHeader, _ place: Place) {
        if query.query.spells("BEGIN") { return }
        let words = StatementWords(query.query)
        guard let kind = ChangeKind(words) else { return printEnd(query.query, words, header, place) }
        if isWanted(query, kind) { printJSON(query, kind, header, place) }
    }

    mutating func printJSON(_ query: borrowing QueryEvent, _ kind: ChangeKind, _ header: EventHeader, _ place: Place) {
        lines += 1
        makeHead(header, place)
        sink.append(scratch)
        sink.append(",\"database\":")
        sink.append(jsonString: query.database)
        sink.append(",\"type\":\"")
        sink.append(utf8: kind.rawValue)
        sink.append("\",\"thread_id\":")
        sink.append(decimal: UInt64(query.threadID))
        sink.append(",\"query\":")
        if !clientText.append(jsonString: query.query, from: charset, to: &sink) { print(queryBytes: query.query) }
        if kind == .ddl, let invoker = query.invoker {
            sink.append(",\"invoker\":")
            sink.append(jsonString: invoker)
        }
        endObject(place)
    }

    /// Prints how a statement ends a transaction. An XA COMMIT or XA ROLLBACK is printed whatever the filter is, because the transaction
    /// was prepared before, perhaps with selected rows.
    mutating func printEnd(_ statement: RawSpan, _ words: StatementWords, _ header: EventHeader, _ place: Place) {
        switch words.first {
        case "COMMIT": printCommit(header, place)
        case "ROLLBACK" where !words.words.contains("TO"): printCommit(header, place, "rollback")
        case "XA":
            switch XAStatement(statement) {
            case .commit(let xid)?: printCommit(header, place, xid: xid)
            case .rollback(let xid)?: printCommit(header, place, "rollback", xid: xid)
            default: break
            }
        default: break
        }
    }

    /// Prints the end of a transaction that has its own event.
    mutating func printCommit(_ header: EventHeader, _ event: RawSpan, _ place: Place, _ checksum: ChecksumAlgorithm) throws(CodecError) {
        if tellsStory { try endInStory(header, event, checksum) }
        if options.format == .transactions { return try endTransaction(header, event, place, checksum) }
        guard options.format == .json else { return }
        guard header.type == .xaPrepare else { return printCommit(header, place) }
        let prepare = try XAPrepareEvent(decoding: event, checksum: checksum)
        var xid = ByteSink(capacity: 64)
        EventText.appendXID(of: prepare, to: &xid)
        printCommit(header, place, xid: xid.bytes.array, isPrepared: !prepare.isOnePhase)
    }

    /// Prints the end of a transaction if there is no filter, if a row of the transaction was printed, or if an XA transaction is committed
    /// or rolled back.
    private mutating func printCommit(
        _ header: EventHeader, _ place: Place, _ type: StaticString = "commit", xid: [UInt8] = [], isPrepared: Bool = false
    ) {
        let isAsked = selectsAll || transaction.counts.printedRows > 0 || !xid.isEmpty && !isPrepared
        guard isAsked, !isEnough else { return }
        lines += 1
        makeHead(header, place)
        sink.append(scratch)
        sink.append(",\"type\":\"")
        sink.append(type)
        sink.append("\",\"rows\":")
        sink.append(decimal: transaction.counts.printedRows)
        if !xid.isEmpty {
            sink.append(",\"xid\":")
            sink.append(jsonString: xid.span.bytes)
            if isPrepared { sink.append(",\"prepared\":true") }
        }
        endObject(place)
    }

    /// Prints that the binlog lost changes here, or has changes that are not printed. This does not depend on the filter, because the
    /// changes may match it.
    mutating func printLossInJSON(
        _ header: EventHeader, _ event: RawSpan, _ place: Place, _ checksum: ChecksumAlgorithm
    ) throws(CodecError) {
        lines += 1
        makeHead(header, place)
        sink.append(scratch)
        if header.type == .incident {
            let incident = try IncidentEvent(decoding: event, checksum: checksum)
            sink.append(",\"type\":\"incident\",\"message\":")
            sink.append(jsonString: incident.message)
        } else {
            let part = try PartialRowDataEvent(decoding: event, checksum: checksum)
            sink.append(",\"type\":\"partial_row_data\",\"piece\":")
            sink.append(decimal: part.number)
            sink.append(",\"pieces\":")
            sink.append(decimal: part.pieceCount)
        }
        endObject(place)
    }

    /// Prints a note about the file. The limit does not count it.
    mutating func printJSON(_ note: Note) {
        sink.append("{\"gtid\":")
        if let gtid = note.gtid { sink.append(jsonString: gtid) } else { sink.append("null") }
        sink.append(",\"file\":")
        sink.append(contentsOf: fileNameInJSON)
        sink.append(",\"type\":\"note\",\"kind\":")
        sink.append(jsonString: note.kind.rawValue)
        sink.append(",\"text\":")
        sink.append(jsonString: note.text)
        sink.append("}\n")
    }

    /// Writes to ``scratch`` what the objects of an event have in common: the transaction, the time, and the position.
    private mutating func makeHead(_ header: EventHeader, _ place: Place) {
        scratch.removeAll()
        scratch.append("{\"gtid\":")
        if transaction.gtid.isEmpty {
            scratch.append("null")
        } else {
            scratch.append("\"")
            scratch.append(contentsOf: transaction.gtid)
            scratch.append("\"")
        }
        scratch.append(",\"timestamp\":\"")
        scratch.append(microsecondTime: header.commitTime(recorded: transaction.commitTime))
        scratch.append("\",\"server_id\":")
        scratch.append(decimal: header.serverID)
        scratch.append(",\"file\":")
        scratch.append(contentsOf: fileNameInJSON)
        scratch.append(",\"position\":")
        scratch.append(decimal: place.offset)
    }

    private mutating func endObject(_ place: Place) {
        if place.isUncommitted { sink.append(",\"uncommitted\":true") }
        sink.append("}\n")
    }
}
