import BinlogInput
import Common

/// What belongs to the story of rows, whatever format it is printed in: their later keys, statements, and the fate of XA transactions.
extension Printer {
    /// An entry that is not a row.
    struct Remark {
        /// `ddl`, `statement`, `commit` or `rollback`.
        let type: String
        let database: String
        /// In UTF-8.
        let statement: [UInt8]
        var invoker: String?
        /// What it means for the rows.
        var meaning: String?
    }

    // MARK: - Rows

    /// The values of some columns before or after a change, as text. An image without a column has its other value.
    mutating func values(_ columns: [Int], of rows: borrowing RowReader, isAfter: Bool) -> [String] {
        var texts: [String] = []
        for column in columns {
            if isAfter || !rows.event.hasBefore, let place = rows.afterIndex(of: column) {
                texts.append(text(of: rows.after(place)))
            } else if let place = rows.beforeIndex(of: column) {
                texts.append(text(of: rows.before(place)))
            } else {
                texts.append("")
            }
        }
        return texts
    }

    private mutating func text(of value: borrowing RowValue) -> String {
        comparison.removeAll()
        appendText(of: value)
        return comparison.string
    }

    /// Appends a value to ``comparison``.
    private mutating func appendText(of value: borrowing RowValue) {
        if let text = value.binaryText { return comparison.append(utf8: text.asTextValue) }
        writer.write(value, as: .text, into: &comparison)
    }

    /// The columns that tell a row from others: its key, or else all that its first image has.
    func identity(of rows: borrowing RowReader, _ table: TablePrinting) -> [Int] {
        var columns = table.key.isEmpty ? Array(table.names.indices) : table.key
        // Most images have the whole key, which is then not copied.
        for place in columns.indices.reversed()
        where (rows.event.hasBefore ? rows.beforeIndex(of: columns[place]) : rows.afterIndex(of: columns[place])) == nil {
            columns.remove(at: place)
        }
        return columns
    }

    /// `id=7, site='a'`, before the change.
    mutating func name(of rows: borrowing RowReader, _ table: TablePrinting) -> String {
        writeName(identity(of: rows, table), of: rows, table)
        return comparison.string
    }

    /// Puts ``name(of:_:)`` into ``comparison``.
    ///
    /// - Parameter columns: the result of ``identity(of:_:)``, which is the same for all rows of an event.
    mutating func writeName(_ columns: [Int], of rows: borrowing RowReader, _ table: TablePrinting) {
        comparison.removeAll()
        for column in columns {
            table.textLabels.append(column, isFirst: comparison.count == 0, to: &comparison)
            if table.hides(column) {
                comparison.append(utf8: Redaction.mark)
            } else if let place = rows.beforeIndex(of: column) {
                appendText(of: rows.before(place))
            } else if let place = rows.afterIndex(of: column) {
                appendText(of: rows.after(place))
            }
        }
    }

    /// Whether a change is of a row that `--where` selects, or has selected by an earlier key.
    mutating func follows(_ rows: borrowing RowReader, _ table: TablePrinting, _ condition: TableCondition) -> Bool {
        let (wasMatch, isMatch) = matcher.matchesImages(rows, condition)
        let isUpdate = rows.event.hasBefore && rows.event.hasAfter
        var isSelected = wasMatch || isMatch
        if table.key.isEmpty, isUpdate, wasMatch != isMatch {
            options.rows.sightings.take(
                .otherKey,
                "in \(transactionName), a row of \(table.name.quoted.onOneLine) \(isMatch ? "starts" : "stops") matching --where; "
                    + "the row cannot be tracked without a known primary key")
        }
        if condition.comparedColumns.allSatisfy(table.key.contains), isSelected || !trail.isEmpty {
            let old = rows.event.hasBefore ? RowTrail.Key(table: table.lastName, values: values(table.key, of: rows, isAfter: false)) : nil
            let new = rows.event.hasAfter ? RowTrail.Key(table: table.lastName, values: values(table.key, of: rows, isAfter: true)) : nil
            let wasFollowed = wasMatch || old.map(trail.follows) == true
            if let old, old != new { trail.set(old, isFollowed: false) }
            // Another row may get the key after a TRUNCATE.
            if let new, old != new { trail.set(new, isFollowed: wasFollowed && !isMatch) }
            if isUpdate, isMatch, !wasFollowed {
                // A misspelt name of --redact would not mask the key.
                let key = options.redaction?.isMatched == false ? Redaction.mark : name(of: rows, table)
                options.rows.sightings.take(
                    .otherKey, "before \(transactionName), a row had the key \(key); search for that key to see its earlier history")
            }
            isSelected = isSelected || wasFollowed
        }
        return isSelected && matcher.matchesChange(rows, condition)
    }

    private var transactionName: String {
        transaction.gtid.isEmpty ? "\(path):\(transaction.offset ?? 0)" : String(decoding: transaction.gtid, as: UTF8.self)
    }

    // MARK: - Statements

    mutating func takeInStory(_ query: borrowing QueryEvent, _ header: EventHeader, _ place: Place) {
        guard !query.query.spells("BEGIN") else { return }
        let words = StatementWords(query.query)
        guard let kind = ChangeKind(words) else { return takeEnd(query, words, header, place) }
        guard followsRows ? isInHistory(query, kind, words, place) : isInAudit(query, kind) else { return }
        transaction.counts.isIntroduced = true
        guard options.format != .json else { return printJSON(query, kind, header, place) }
        let isOfRows = followsRows || !options.rows.tables.isEmpty || options.rows.selectsRows
        let meaning = isOfRows && kind == .statement ? "may have changed the rows; the binlog has no row images for it" : nil
        print(remark(kind.rawValue, query, meaning), header, place)
    }

    private mutating func remark(_ type: String, _ query: borrowing QueryEvent, _ meaning: String?) -> Remark {
        var text = ByteSink(capacity: 256)
        clientText.append(converting: query.query, from: charset, to: &text)
        return Remark(type: type, database: query.database.string, statement: text.bytes.array, invoker: query.invoker, meaning: meaning)
    }

    private mutating func print(_ remark: Remark, _ header: EventHeader, _ place: Place) {
        lines += 1
        if options.format == .csv { printCSV(remark, header, place) } else { printHistory(remark, header, place) }
    }

    /// Whether CSV has a statement. It has all that may have changed or removed the selected rows, because it would otherwise look complete
    /// without these changes.
    private func isInAudit(_ query: borrowing QueryEvent, _ kind: ChangeKind) -> Bool {
        if selectsAll { return true }
        let rows = options.rows
        let concernsRows = kind == .ddl ? rows.mayRemoveRows(by: query, options.rewrite) : rows.mayChangeRows(by: query, options.rewrite)
        return isWanted(query, kind, isShownAnyway: concernsRows)
    }

    /// Whether a statement may have changed the rows of the history's table.
    private func isInHistory(_ query: borrowing QueryEvent, _ kind: ChangeKind, _ words: StatementWords, _ place: Place) -> Bool {
        let filter = options.rows
        func isSelected(_ database: String, _ table: String) -> Bool {
            Self.names(of: TableName(database: database, table: table), at: place.offset, in: file).contains {
                filter.mayInclude(database: $0.database, table: $0.table)
            }
        }
        guard filter.wants(thread: UInt64(query.threadID)) else { return false }
        let effects = kind == .ddl ? TableStatement(query, isMariaDB: isMariaDB)?.effects ?? [] : []
        // A new table has no rows to change.
        let isAlteration = words.first == "ALTER" && words[1] == "TABLE"
        guard kind == .statement || isAlteration || !effects.isEmpty && (words.first != "CREATE" || words[1] == "OR") else { return false }
        var isNamed = false
        if case .named(let names) = ChangedTables(of: query, options.rewrite) {
            isNamed = names.contains { isSelected($0.database, $0.table) }
            if isNamed { filter.sightings.take(defined: names, of: filter) }
        } else {
            let own = query.database.string
            query.forEachName {
                isNamed =
                    isNamed || isSelected($0.database.isEmpty ? own : options.rewrite.newName(of: $0.database) ?? $0.database, $0.table)
            }
        }
        guard isNamed else {
            if kind == .statement, !filter.sightings.has(.statement) {
                filter.sightings.take(
                    .statement,
                    "statements on other tables, logged without row images, may have changed the rows through triggers, views or "
                        + "functions (such as: \(filter.shown(query))); to see them, use --type statement without other filters")
            }
            return false
        }
        if isAlteration { noteDroppedKey(query) }
        if file.survey == nil { noteRenames(effects, by: query, isSelected) }
        guard !filter.wants(kind) else { return true }
        guard kind == .ddl else { return filter.changes != [.ddl] }
        return filter.wantsRemovals
            && effects.contains { effect in
                switch effect {
                case .drops, .empties: true
                case .creates, .renames, .alters: false
                }
            }
    }

    /// A stream is read only once, so the history has only the changes under the selected names. An online schema change does no harm,
    /// because it gives the name to its copy in the same statement.
    private func noteRenames(_ effects: [TableStatement.Effect], by query: borrowing QueryEvent, _ isSelected: (String, String) -> Bool) {
        var (isLeft, isTaken) = (false, false)
        for case .renames(let name, let newName) in effects {
            isLeft = isLeft || isSelected(options.rewrite.newName(of: name.database) ?? name.database, name.table)
            isTaken = isTaken || isSelected(options.rewrite.newName(of: newName.database) ?? newName.database, newName.table)
        }
        guard isLeft != isTaken else { return }
        options.rows.sightings.take(.unfollowedName, "table renames cannot be followed in a stream (\(query.excerpt))")
    }

    /// The schema of today does not show what such a key has done.
    private func noteDroppedKey(_ query: borrowing QueryEvent) {
        var (last, drops) = ("", false)
        query.forEachName { name in
            let word = name.table.lowercased()
            drops = drops || exchange(&last, with: word) == "drop" && (word == "foreign" || word == "constraint")
        }
        guard drops else { return }
        options.rows.sightings.take(
            .cascade,
            "a foreign key that has since been dropped may have changed the rows; only MySQL 9.6 and newer log cascades (\(query.excerpt))")
    }

    // MARK: - The ends of transactions

    private mutating func takeEnd(_ query: borrowing QueryEvent, _ words: StatementWords, _ header: EventHeader, _ place: Place) {
        var decided: (type: String, meaning: String)?
        switch XAStatement(query.query) {
        case .commit(let xid)?:
            decided = trail.decide(xid, isCommitted: true, in: undecided).map { ("commit", "the changes of \($0) were committed") }
        case .rollback(let xid)?:
            decided = trail.decide(xid, isCommitted: false, in: undecided).map { ("rollback", "the changes of \($0) were rolled back") }
        default:
            guard words.first == "COMMIT" || words.first == "ROLLBACK" && !words.words.contains("TO") else { return }
            trail.endTransaction()
            if options.format == .json { return printEnd(query.query, words, header, place) }
            if words.first == "ROLLBACK", hasPrintedChanges {
                decided = ("rollback", "the changes were rolled back, except in nontransactional tables")
            }
        }
        guard let decided else { return }
        if options.format == .json {
            printEnd(query.query, words, header, place)
        } else {
            print(remark(decided.type, query, decided.meaning), header, place)
        }
    }

    /// The XA transactions as the earlier batches have left them.
    private var undecided: RowTrail.Undecided {
        // No input can cause this: `print(_:in:)` sets the batch before it prints any event or the epilogue.
        guard let batch else { preconditionFailure("events are printed only in a batch") }
        return batch.pipeline.undecided(before: batch.number)
    }

    /// Records an event that makes the output incomplete, unless an earlier batch has one.
    func recordLoss(_ type: EventType, at place: Place) {
        if let batch { batch.pipeline.awaitTurn(of: batch.number) }
        options.loss.record(type, in: path, at: place.offset)
    }

    private var hasPrintedChanges: Bool { transaction.counts.printedRows > 0 || transaction.counts.isIntroduced }

    /// Takes an XID or an XA PREPARE.
    mutating func endInStory(_ header: EventHeader, _ event: RawSpan, _ checksum: ChecksumAlgorithm) throws(CodecError) {
        defer { trail.endTransaction() }
        guard header.type == .xaPrepare else { return }
        let prepare = try XAPrepareEvent(decoding: event, checksum: checksum)
        guard !prepare.isOnePhase else { return }
        var xid = ByteSink(capacity: 64)
        EventText.appendXID(of: prepare, to: &xid)
        trail.prepare(xid.bytes.array, as: transactionName, isPrinted: hasPrintedChanges, in: undecided)
    }

    func noteUndecidedXA() {
        let names = undecided.byXID.values.filter(\.isPrinted).map(\.name)
        guard let first = names.min() else { return }
        options.rows.sightings.take(
            .xa,
            "XA transactions whose changes are printed, but whose XA COMMIT or XA ROLLBACK was not read: \(names.count) (such as: \(first))"
        )
    }
}
