import BinlogInput
import Common

extension Printer {
    // MARK: - Transactions

    /// Prepares the statement that begins the transaction. Prints it now, unless a filter may leave out the whole transaction.
    mutating func open(_ statement: [UInt8], _ place: Place?) {
        transaction.opening = statement
        transaction.counts.isOpen = transaction.counts.isOpen && place == nil
        guard selectsAll || !transaction.xid.isEmpty else { return }
        if let place {
            if place.isUncommitted, transaction.heading.count > 0 { transaction.heading.append("# [uncommitted]\n") }
            return beginSQL()
        }
        // Without a place, the event is only context. The batch before has printed it.
        transaction.counts.isOpen = true
        transaction.counts.isIntroduced = true
    }

    /// Prints the beginning of the transaction before its first change.
    mutating func beginSQL() {
        sink.append(transaction.heading)
        transaction.heading.removeAll()
        transaction.counts.isIntroduced = true
        guard !transaction.counts.isOpen, !transaction.opening.isEmpty else { return }
        sink.append(contentsOf: transaction.opening)
        sink.append(";\n")
        transaction.counts.isOpen = true
    }

    /// Prints the end of the transaction, if it was begun.
    mutating func endSQL(_ statement: [UInt8]) {
        if transaction.counts.isOpen {
            transaction.counts.isOpen = false
            sink.append(contentsOf: statement)
            sink.append(";\n")
        }
        transaction.opening.removeAll(keepingCapacity: true)
        transaction.xid.removeAll(keepingCapacity: true)
        transaction.hasXAEnded = false
    }

    /// Prints the end of a transaction that is prepared, or committed in one phase.
    mutating func endXA(_ event: RawSpan, _ checksum: ChecksumAlgorithm) throws(CodecError) {
        let isOnePhase = try XAPrepareEvent(decoding: event, checksum: checksum).isOnePhase
        guard transaction.counts.isOpen else { return }
        guard isOnePhase else {
            sink.append(utf8: RedoScript.detachPrepared)
            endSQL(Array("XA PREPARE ".utf8) + transaction.xid)
            sink.append(utf8: RedoScript.keepPrepared)
            return
        }
        endSQL(Array("XA COMMIT ".utf8) + transaction.xid + Array(" ONE PHASE".utf8))
    }

    /// Rolls the transaction back, if it was begun.
    mutating func abandonSQL() {
        guard !transaction.xid.isEmpty else { return endSQL(RedoScript.rollback) }
        endSQL(xaEnd + Array("XA ROLLBACK ".utf8) + transaction.xid)
    }

    /// Commits the part of a transaction that was printed before the limit was reached.
    mutating func cutSQL() {
        guard !transaction.xid.isEmpty else { return endSQL(RedoScript.commit) }
        endSQL(xaEnd + Array("XA COMMIT ".utf8) + transaction.xid + Array(" ONE PHASE".utf8))
    }

    /// The XA END that the open transaction still needs.
    private var xaEnd: [UInt8] { transaction.hasXAEnded ? [] : Array("XA END ".utf8) + transaction.xid + Array(";\n".utf8) }

    /// Restores the session state in which every batch begins.
    ///
    /// - Parameter wasEnough: whether the limit was reached before this batch.
    mutating func settleSQL(wasEnough: Bool) {
        if isEnough, !wasEnough { cutSQL() }
        pending.removeAll()
        if sessionState.count > 0 { return enterRowState() }
        setChecks(SessionChecks())
        returnToUTC()
    }

    mutating func enterRowState() {
        guard sessionState.count > 0 else { return }
        sink.append(utf8: RedoScript.rowState)
        sessionState.removeAll()
        checks = SessionChecks()
        zone.reset()
    }

    private mutating func returnToUTC() {
        if let setting = zone.setting(isWriters: false) { sink.append(utf8: "\(setting);\n") }
    }

    mutating func setChecks(_ wanted: SessionChecks) {
        if wanted.foreignKeys != checks.foreignKeys {
            sink.append(wanted.foreignKeys ? "SET @@SESSION.foreign_key_checks=1;\n" : "SET @@SESSION.foreign_key_checks=0;\n")
        }
        if wanted.uniqueKeys != checks.uniqueKeys {
            sink.append(wanted.uniqueKeys ? "SET @@SESSION.unique_checks=1;\n" : "SET @@SESSION.unique_checks=0;\n")
        }
        if wanted.hasPlainBackslashes != checks.hasPlainBackslashes {
            sink.append(utf8: RedoScript.setSQLMode(hasPlainBackslashes: wanted.hasPlainBackslashes))
        }
        checks = wanted
    }

    // MARK: - Rows

    /// Prints one statement for each selected row.
    ///
    /// - Parameter cascades: whether a foreign key passes the changes on to a selected table.
    mutating func printSQL(_ rows: inout RowReader, _ table: TablePrinting, cascades: Bool) throws(CodecError) {
        guard let sql = table.sql else { return }
        var isPrepared = false
        while try rows.next() {
            guard isMatch(rows, table), !isEnough else { continue }
            if !isPrepared {
                try sql.prepare(for: rows.event)
                beginSQL()
                enterRowState()
                // Most servers do not log the changes that foreign keys make. So foreign keys must be active in the script, or these changes
                // are lost. With a filter, the parent of a new row may be missing.
                let hasCascades = !isMariaDB && rows.event.flags.contains(.showsCascades)
                let needsKeys = selectsAll || rows.event.hasBefore && (selectsWholeDatabases || cascades && !options.rows.selectsRows)
                setChecks(
                    SessionChecks(
                        foreignKeys: !hasCascades && needsKeys && !rows.event.flags.contains(.noForeignKeyChecks),
                        uniqueKeys: !rows.event.flags.contains(.relaxedUniqueChecks), hasPlainBackslashes: sql.needsPlainBackslashes))
                triggerMarks.add(rows.event.action.kind, of: table.name, sql, at: sink.count)
                if sql.zoned == nil { returnToUTC() } else if options.writerZone == nil { sql.reportZone(options.notices) }
                isPrepared = true
            }
            lines += 1
            if table.hasJSON { try sql.checkJSON(rows) }
            if let zoned = sql.zoned, zone.appendSetting(for: rows, zoned, into: &sink) { sink.append(";\n") }
            switch rows.event.action {
            case .insert: try printInsert(rows, sql)
            case .update, .partialUpdate: printUpdate(rows, sql)
            case .delete:
                sink.append(contentsOf: sql.deleteHead)
                printCondition(rows, sql)
            }
            sql.zoned?.appendCheck(of: rows, &writer, into: &sink)
        }
    }

    private mutating func printInsert(_ rows: borrowing RowReader, _ table: RedoTable) throws(CodecError) {
        try table.checkSigns(rows)
        if let head = table.setValueHead, rows.afterCount > 0 {
            sink.append(contentsOf: head)
            writer.write(rows.after(0), as: .sql, into: &sink)
            // With 0 as its third argument, SETVAL sets the next number, and not the last used one. The fourth argument is how often the
            // sequence has restarted.
            sink.append(", 0, ")
            writer.write(rows.after(rows.afterCount - 1), as: .sql, into: &sink)
            return sink.append(");\n")
        }
        sink.append(contentsOf: table.insertHead)
        if table.hasGenerated {
            printOrdinaryValues(rows, table)
        } else {
            writer.write(after: rows, as: .sql, labels: table.values, into: &sink)
        }
        sink.append(");\n")
    }

    private mutating func printOrdinaryValues(_ rows: borrowing RowReader, _ table: RedoTable) {
        var isFirst = true
        for index in 0..<rows.afterCount {
            let value = rows.after(index)
            guard !table.isGenerated[value.columnIndex] else { continue }
            table.values.append(value.columnIndex, isFirst: isFirst, to: &sink)
            writer.write(value, as: .sql, into: &sink)
            isFirst = false
        }
    }

    /// Prints an UPDATE that sets only the changed columns, because some columns cannot be set, such as generated ones. A row without
    /// changes needs no statement.
    private mutating func printUpdate(_ rows: borrowing RowReader, _ table: RedoTable) {
        var isFirst = true
        for index in 0..<rows.afterCount {
            let value = rows.after(index)
            let column = value.columnIndex
            guard !table.isGenerated[column] else { continue }
            let before = table.beforeIndices[column]
            if before >= 0, !table.changesByItself[column], value.isSame(as: rows.before(before)) { continue }
            if isFirst { sink.append(contentsOf: table.updateHead) }
            table.assignments.append(column, isFirst: isFirst, to: &sink)
            isFirst = false
            if value.isPartial {
                writer.write(value, as: .sql, into: &sink, columnName: table.columnName(column))
            } else {
                writer.write(value, as: .sql, into: &sink)
            }
        }
        if isFirst { return }
        sink.append(" WHERE ")
        printCondition(rows, table)
    }

    private mutating func printCondition(_ rows: borrowing RowReader, _ table: RedoTable) {
        for (position, index) in table.conditionIndices.enumerated() {
            let value = rows.before(index)
            table.conditionLabels.append(value.columnIndex, isFirst: position == 0, to: &sink)
            writer.write(value, as: .sql, into: &sink)
            if table.closesCondition[value.columnIndex] { sink.append(UInt8(ascii: ")")) }
        }
        sink.append(" LIMIT 1;\n")
    }
}
