import BinlogInput
import Common

/// Decides what is printed of a table, once for each TABLE_MAP.
extension Printer {
    /// All names of the table that has a name just before a byte of the file, from the first one to the last.
    static func names(of name: TableName, at offset: UInt64, in file: InspectedFile) -> [TableName] {
        file.survey.flatMap { $0.log.renames?.names(of: name, before: $0.place.order(at: offset)) } ?? [name]
    }

    /// The name under which the filters select a table; nil if they do not. A history has it under all its names.
    static func selectedName(of map: TableMapEvent, at offset: UInt64, in file: InspectedFile, _ options: PrintOptions) -> TableName? {
        let own = TableName(database: map.database, table: map.table)
        return ([own] + names(of: own, at: offset, in: file)).first { options.rows.wants(database: $0.database, table: $0.table) }
    }

    func printing(of table: TableMapEvent, _ texts: ColumnTexts, at offset: UInt64, counts: TableCounts?) -> TablePrinting {
        var map = table
        let name = Self.selectedName(of: table, at: offset, in: file, options)
        if name != nil, let survey = file.survey, !options.rows.conditions.isEmpty || tellsStory || options.redaction != nil {
            map.fate = survey.log.history.change(of: table, at: survey.place.order(at: offset))
        }
        var selected = map
        if let name { (selected.database, selected.table) = (name.database, name.table) }
        let rows = options.rows.take(selected)
        if case .undecidable = rows, !selectsChanges { reportNameless(table) }
        if case .exists(let today)? = map.fate { noteReusedNames(of: table, today) }
        // SQL repeats the change in the table of that time.
        let printing = TablePrinting(options.format == .sql ? table : map, texts, rows, counts: counts, isForSQL: options.format == .sql)
        printing.lastName = Self.names(of: printing.name, at: offset, in: file).last ?? printing.name
        if name != nil, options.format != .sql { mask(printing, map, at: offset) }
        if options.format == .sql { printing.misspeltRule = options.rewrite.misspeltRule(for: table.database) }
        if !selectsAll || tellsStory { printing.cascades = cascades(from: table, at: offset) }
        if !selectsAll, options.format == .sql, options.schema == nil { printing.cascades = possibleCascades(from: table, printing) }
        return printing
    }

    // MARK: - Masks

    private func mask(_ printing: TablePrinting, _ map: TableMapEvent, at offset: UInt64) {
        var masked: [Bool] = []
        if let redaction = options.redaction {
            let (defined, inputs) = definition(of: map, at: offset)
            masked = redaction.maskedColumns(of: defined, inputs: inputs)
            printing.awaitsRedaction = masked.contains(false)
            if !printing.awaitsRedaction, map.columns.contains(where: { $0.name == nil }) {
                options.notices.logLine(
                    about: "masking \(map.printedName)",
                    "the column names of \(map.printedName) are unknown, so --redact masks all columns; add --schema")
            } else if !printing.awaitsRedaction, defined.columns.allSatisfy(\.isGenerated) {
                options.notices.logLine(
                    about: "masking \(map.printedName)",
                    "the definition of \(map.printedName) is unknown, so --redact masks all columns, because any of them may be "
                        + "generated from a masked one; add --schema with this table")
            }
        }
        if map.database == options.accountDatabase, AccountTables.names.contains(map.table) {
            masked = AccountTables.secretColumns(of: map).enumerated().map { $1 || !masked.isEmpty && masked[$0] }
        }
        guard masked.contains(true) else { return }
        printing.hidden = masked
        if options.redaction != nil, masked.contains(false) { printing.redacted = masked }
    }

    /// A table in which each column is marked as generated, unless the schema or the statements in the log show that it is not. A binlog
    /// does not record that, and a value such as `MD5(iban)` does not show it.
    ///
    /// - Returns: also the columns that its expressions read, in lower case; nil if they are not known.
    private func definition(of map: TableMapEvent, at offset: UInt64) -> (table: TableMapEvent, inputs: Set<String>?) {
        var marked = map
        if case .same(let table)? = options.schema?.match(&marked, at: file.place.order(at: offset)) {
            return (map, table.mentions.inExpressions.isEmpty ? nil : table.mentions.inExpressions)
        }
        marked = map
        for index in marked.columns.indices { marked.columns[index].isGenerated = true }
        var (defined, nameless) = (marked, marked)
        let history = file.survey?.log.history ?? options.schema?.history
        try? history?.complete(&defined, at: (file.survey?.place ?? file.place).order(at: offset))
        // The tables that a stream has created complete only an event without names.
        for index in nameless.columns.indices { nameless.columns[index].name = nil }
        file.created?.complete(&nameless, at: file.place.order(at: offset))
        for index in marked.columns.indices {
            marked.columns[index].isGenerated = defined.columns[index].isGenerated && nameless.columns[index].isGenerated
        }
        return (marked, nil)
    }

    // MARK: - Conditions

    /// A condition means the column that had its name at the time of a change, although another one may have it today.
    private func noteReusedNames(of table: TableMapEvent, _ today: TableToday) {
        for name in options.rows.conditions.flatMap(\.columnNames).compactMap({ $0.split(separator: ".").last?.lowercased() }) {
            guard let origin = today.columns.first(where: { $0.name.lowercased() == name })?.origin,
                let former = table.columns[origin].name, former.lowercased() != name,
                table.columns.contains(where: { $0.name?.lowercased() == name })
            else { continue }
            options.rows.sightings.take(
                .otherName,
                "\(table.printedName) once had a different column `\(name)`, while the current one was called `\(former.onOneLine)`; "
                    + "search for that name too"
            )
        }
    }

    private func reportNameless(_ table: TableMapEvent) {
        let name = table.printedName
        let remedy = options.schema == nil ? "add --schema, or use column numbers" : "the schema does not help; use column numbers"
        let line =
            "--where matches nothing in \(name): the binlog has no column names (binlog_row_metadata was not FULL); \(remedy), such as @1"
        // With --follow, the sightings may never be reported.
        options.notices.logLine(about: "the names of \(name)", line)
        options.rows.sightings.takeUnsearched(name)
    }

    // MARK: - Foreign keys

    private func cascades(from table: TableMapEvent, at offset: UInt64) -> [TablePrinting.Cascade] {
        let order = file.place.order(at: offset)
        guard let schema = options.schema, options.rows.changes.isEmpty || !options.rows.changes.isDisjoint(with: [.update, .delete])
        else { return [] }
        return schema.cascades(from: table, at: order).compactMap { key, children in
            let child = children.first { child in
                Self.names(of: child, at: offset, in: file).contains { options.rows.mayInclude(database: $0.database, table: $0.table) }
            }
            guard let child else { return nil }
            var named = table
            _ = schema.match(&named, at: order)
            let columns = key.parentColumns.compactMap { name in named.columns.firstIndex { $0.name?.lowercased() == name.lowercased() } }
            return TablePrinting.Cascade(
                isOnDelete: key.onDelete.changesRows,
                columns: !key.onUpdate.changesRows ? [] : columns.count < key.parentColumns.count ? Array(table.columns.indices) : columns,
                note:
                    "changes to \(table.printedName) may have cascaded to \(child.quoted.onOneLine) through a foreign key; "
                    + "this server does not log cascades"
            )
        }
    }

    /// Without a schema, any selected table may be a child, even one of another database. See ``mayCascade(from:_:)``.
    private func possibleCascades(from table: TableMapEvent, _ printing: TablePrinting) -> [TablePrinting.Cascade] {
        let rows = options.rows
        let isWhole = printing.isWanted && rows.conditions.isEmpty
        // MySQL's flag does not show whether the only selected table is its own child, which few tables are.
        let isAlone = printing.isWanted && !isMariaDB && rows.tables.count == 1 && rows.tables[0].plainName != nil
        guard rows.changes.isEmpty, isWhole || !isAlone else { return [] }
        printing.isKnownParent = table.hasReferencedFlag
        let note = "a change to \(table.printedName) may have cascaded to a selected table; add --schema to check that"
        // Nearly all keys reference the primary key. If each omitted UPDATE counted, nearly every script would end early.
        let isAnyColumn = isWhole && (table.hasReferencedFlag || isMariaDB)
        return [TablePrinting.Cascade(isOnDelete: true, columns: isAnyColumn ? Array(table.columns.indices) : printing.key, note: note)]
    }

    /// Whether the current statement may have used one of the table's ``TablePrinting/cascades``.
    func mayCascade(from table: TablePrinting, _ header: EventHeader) -> Bool {
        guard !table.cascades.isEmpty else { return false }
        if table.isKnownParent { return true }
        // MariaDB maps each table to which a statement may cascade.
        if isMariaDB { return transaction.selectedMapCount > (table.isWanted ? 1 : 0) }
        // A server that applies row events does not set the flag.
        return !flagsReferences || header.serverID != file.serverID || transaction.hasLostThread
    }

    /// The foreign key by which the rows of an event may have changed selected ones without row events; nil if there is none.
    func cascade(
        in bytes: RawSpan, _ event: RowsEvent, _ plan: RowPlan, _ table: TablePrinting
    ) throws(CodecError) -> TablePrinting.Cascade? {
        guard event.hasBefore, event.flags.isDisjoint(with: [.noForeignKeyChecks, .showsCascades]) else { return nil }
        guard event.hasAfter else { return table.cascades.first(where: \.isOnDelete) }
        guard table.cascades.contains(where: { !$0.columns.isEmpty }) else { return nil }
        var rows = try RowReader(bytes, event: event, plan: plan)
        while try rows.next() {
            for cascade in table.cascades { for column in cascade.columns where rows.changes(column: column) { return cascade } }
        }
        return nil
    }

    /// Reports a cascade, or ends the SQL before it if the script does not repeat it.
    mutating func handle(_ cascade: TablePrinting.Cascade, of table: TablePrinting) throws(CodecError) {
        guard options.format != .sql else { return try checkOmitted(cascade, of: table) }
        let first = transaction.gtid.isEmpty ? "" : " (such as: \(String(decoding: transaction.gtid, as: UTF8.self)))"
        options.rows.sightings.take(.cascade, cascade.note + first)
        table.cascades = []
    }
}
