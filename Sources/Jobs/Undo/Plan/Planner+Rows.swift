import BinlogInput
import Common

extension Planner {
    mutating func takeTable(
        _ event: RawSpan, at offset: UInt64, _ layout: EventLayout, _ checksum: ChecksumAlgorithm, _ input: PlannedInput
    ) throws(CodecError) {
        let idByteCount = layout.tableIDByteCount(.tableMap)
        let body = event.extracting(EventHeader.byteCount..<max(EventHeader.byteCount, event.byteCount - checksum.byteCount))
        var reader = ByteReader(body)
        let id = try reader.integer(byteCount: idByteCount)
        let known = tables.find(id)
        if known?.has(body: body) == true { return tables.map(id) }
        if known != nil, tables.isMapped(id) {
            block(at: offset, input, "two tables have the id \(id) in one statement")
        }
        if let known, let twin = known.twin, twin.has(body: body) {
            (known.twin, twin.twin) = (nil, known)
            return tables.map(twin, id)
        }
        var map: TableMapEvent
        do {
            map = try TableMapEvent(decoding: event, checksum: checksum, tableIDByteCount: idByteCount, isMariaDB: isMariaDB)
        } catch {
            guard error.code == .unsupported else { throw error }
            return block(at: offset, input, error.reason)
        }
        let match = schema?.match(&map, at: input.place.order(at: offset))
        if schema == nil, needsNames || hasAllDefinitions, !UndoTable.knowsNames(of: map) {
            // The log itself may have the CREATE TABLE.
            try? definitions.history.complete(&map, at: input.place.order(at: offset))
        }
        let isSequence = isMariaDB && SequenceTable.matches(map) == true
        let isOfRuns = RunProgress.isTable(map, undone: options.undoneOwnTables)
        var followed = map
        if !options.rows.conditions.isEmpty {
            followed.fate = (schema?.history ?? plan.naming)?.change(of: map, at: input.place.order(at: offset))
        }
        let wanted = isSequence || isOfRuns ? WantedRows.nothing : options.rows.take(followed)
        if !hasAllDefinitions { definitions.take(map) }
        let isShadow = leavesOutShadow(map)
        let keys = schema?.foreignKeys(to: map, at: input.place.order(at: offset)) ?? ForeignKeysToTable()
        let table = MappedTable(
            map, body: body.array, match: match, foreignKeys: keys.keys, cascadeTargets: keys.cascadeTargets,
            rows: isShadow ? .nothing : wanted, isOfRuns: isOfRuns)
        if isShadow, options.rows.wants(database: map.database, table: map.table) { table.newWarnings = [warningOfShadow(table)] }
        if let known, known.body.dropFirst(idByteCount + 2) == table.body.dropFirst(idByteCount + 2) {
            (known.twin, table.twin) = (nil, known)
        }
        tables.map(table, id)
    }

    mutating func takeRows(
        _ header: EventHeader, _ head: RawSpan, at offset: UInt64, _ layout: EventLayout, _ checksum: ChecksumAlgorithm,
        _ input: PlannedInput
    ) throws(CodecError) {
        let type = header.rowsType ?? header.type
        var reader = ByteReader(head.extracting(EventHeader.byteCount..<head.byteCount))
        let id = try reader.integer(byteCount: layout.tableIDByteCount(type))
        if id == RowDecoder.dummyTableID { return }
        guard let table = tables.find(id), tables.isMapped(id) else {
            return block(at: offset, input, "rows of table id \(id), whose TABLE_MAP is missing")
        }
        guard !table.isOfRuns else { return takeRun(header, head, checksum) }
        let isSelected = table.isWanted && RowsEvent.action(of: type).map { options.rows.wants(ChangeKind($0)) } ?? false
        if isMariaDB {
            // MariaDB maps the children at each UPDATE of a parent. Guarded SQL asks the server which columns they refer to.
            let isLeftToGuards = isSelected && !transaction.isKept && RowsEvent.action(of: type) == .update && options.isGuarded
            tables.change(id, mayCascade: tables.mayCascade || !isLeftToGuards && hidesCascades(type, head, layout))
        }
        if writesBinlog, !isMariaDB, !transaction.isKept, RowsEvent.action(of: type)?.kind == .update {
            findLoggedCascade(of: table, flags(of: type, head, layout), isSelected: isSelected, at: offset, input)
        }
        guard table.isWanted, !transaction.isKept else {
            return noteKept(table, header, head, layout, at: offset, input, isSelected: isSelected)
        }
        let judged: JudgedHead
        if let known = table.head(of: head, header.type) {
            judged = known
        } else {
            let event = try RowsEvent(
                decodingHead: head, checksum: checksum, postHeaderLength: layout.tableIDByteCount(type) == 4 ? 6 : nil)
            judged = table.head(like: event) ?? judge(event, table)
            (judged.type, judged.bytes) = (header.type, head.extracting(EventHeader.byteCount..<event.rows.lowerBound).array)
        }
        guard isSelected, let action = RowsEvent.action(of: type) else {
            return noteKept(table, header, head, layout, at: offset, input, isSelected: false)
        }
        if selectsThreads { checkThread(of: header, at: offset, input) }
        undo(action, table, at: input.place.order(at: offset))
        if judged.mayCascade { recordReference(table, header, action, at: input.place.order(at: offset)) }
        if action == .delete, isMariaDB, judged.mayCascade { tables.undoesDelete = true }
        if action == .update, isMariaDB, judged.mayCascade, writesBinlog { tables.undoesUpdate = true }
        if !table.newWarnings.isEmpty {
            for warning in table.newWarnings { verdict.warn(warning) }
            table.newWarnings.removeAll()
        }
        if needsNames { checkSQL(table, at: offset, input) }
        if options.givesNewKeys { checkOldKeys(table, header, at: offset, input) }
        if !needsNames, schema != nil, !options.mode.hasTarget { checkColumns(table, at: offset, input) }
        if table.hasGeneratedKey, !needsNames, !options.mode.comparesRows, !isMariaDB { checkGeneratedKey(table, at: offset, input) }
        for obstacle in judged.obstacles { block(at: offset, input, obstacle) }
    }

    /// Notes that rows of a table are undone.
    private mutating func undo(_ action: RowsEvent.Action, _ table: MappedTable, at order: UInt64) {
        if !table.isUndone { addUndone(table, at: order) }
        table.isUndone = true
        if action != .insert, !table.isRefilled {
            table.isRefilled = true
            undone.refilled.insert(table.name)
        }
        if action != .delete, !table.isOverwritten {
            table.isOverwritten = true
            undone.overwritten.insert(table.name)
        }
        if transaction.hasKeptRows { plan.maySplitTransactions = true }
        // With --where, only the rows show whether something is undone. ``Findings`` counts them.
        if options.rows.conditions.isEmpty {
            if !transaction.hasRows { verdict.transactionCount += 1 }
            verdict.rowEventCount += 1
        }
        transaction.hasRows = true
        if transaction.hasProgress { plan.takesRunBack = true } else { undoesOthers = true }
    }

    private mutating func addUndone(_ table: MappedTable, at order: UInt64) {
        if !undone.hasAlteredTable, schema?.history?.change(of: table.map, at: order) != nil { undone.hasAlteredTable = true }
        if undone.insert(table, at: order) { transaction.touched.append(table.name) }
    }

    /// Whether an undone table has other columns at the end of the log, or may have got copies of the rows of another table.
    var hasAlteredTables: Bool {
        let history = schema?.history ?? definitions.history
        if undone.hasAlteredTable { return true }
        return undone.firstChanges.contains { change in
            history.hasChanged(database: change.database, table: change.table, since: change.order)
                || history.locateRows(database: change.database, table: change.table, since: change.order).swappedInEmptyBy != nil
        }
    }

    /// The first eight flags of a row event; nil if its head is too short.
    private func flags(of type: EventType, _ head: RawSpan, _ layout: EventLayout) -> RowsEvent.Flags? {
        let offset = layout.rowFlagsOffset(type)
        return head.byteCount > offset ? RowsEvent.Flags(rawValue: UInt16(head.byte(at: offset))) : nil
    }

    /// Whether foreign keys may have changed other rows because of this event, without row events for those changes.
    private func hidesCascades(_ type: EventType, _ head: RawSpan, _ layout: EventLayout) -> Bool {
        guard RowsEvent.action(of: type) != .insert, let flags = flags(of: type, head, layout) else { return false }
        return !flags.contains(.noForeignKeyChecks) && (isMariaDB || !flags.contains(.showsCascades))
    }

    /// Takes an UPDATE for ``loggedCascade``. The events of a cascade have no foreign key checks, and precede the event of their parent.
    private mutating func findLoggedCascade(
        of table: MappedTable, _ flags: RowsEvent.Flags?, isSelected: Bool, at offset: UInt64, _ input: PlannedInput
    ) {
        guard let flags, flags.contains(.showsCascades) else { return }
        guard !flags.contains(.noForeignKeyChecks) else { return tables.hasLoggedCascade = true }
        guard isSelected, tables.hasLoggedCascade, loggedCascade == nil else { return }
        let reason = "an UPDATE of a key of \(table.name) has cascaded, and later changes may have added child rows with the new key"
        let obstacle = Obstacle(reason: reason, isOfCascade: true, outputAdvice: "; SQL output and --repair look for such rows")
        loggedCascade = Verdict.Blocker(gtid: transaction.name, file: input.path, position: offset, obstacle: obstacle)
    }

    /// Checks what the statement may have changed without a row event. MariaDB maps each table that a foreign key may change or a trigger
    /// may write to, but does not log the changes by foreign keys.
    mutating func endStatement(at offset: UInt64, _ input: PlannedInput) {
        if tables.mayCascade, tables.hasUnchanged { checkUnchanged(at: offset, input) }
        if tables.undoesDelete || tables.undoesUpdate, options.isBlind, !options.ignoresCascades { checkOtherTargets(at: offset, input) }
        tables.endStatement()
    }

    /// Checks the tables that ``checkUnchanged(at:_:)`` leaves to the server: those that are not selected, and those with rows of their own.
    private mutating func checkOtherTargets(at offset: UInt64, _ input: PlannedInput) {
        let (change, repeated) = tables.undoesDelete ? ("a DELETE", tables.repeated.all) : ("an UPDATE", [])
        for id in tables.unchanged.filter({ tables.find($0)?.isWanted == false }) + repeated {
            guard let table = tables.find(id), !table.isDescribed || schema?.knowsOwnForeignKeys != true else { continue }
            let reason = "\(change) may have cascaded to \(table.name), which MariaDB does not log (\(Cascades.advice(schema)))"
            block(at: offset, input, Obstacle(reason: reason, needsSchema: true, table: TableName(table.map), isOfCascade: true))
        }
    }

    private mutating func checkUnchanged(at offset: UInt64, _ input: PlannedInput) {
        for id in tables.unchanged {
            guard let table = tables.find(id), table.isWanted else { continue }
            // If its own foreign keys are known, they were checked.
            if table.isDescribed, schema?.knowsOwnForeignKeys == true { continue }
            let obstacle = Obstacle(
                reason:
                    "the statement has a TABLE_MAP but no row events for \(table.name): a foreign key may have cascaded to that table, "
                    + "which MariaDB does not log",
                needsSchema: true, table: TableName(table.map))
            block(at: offset, input, obstacle)
        }
    }

    // MARK: - Rows that are kept

    /// Warns if a change is kept although earlier changes are undone: they may have changed the same rows.
    ///
    /// - Parameter isSelected: Whether the filters select the change, and it is kept for another reason.
    private mutating func noteKept(
        _ table: MappedTable, _ header: EventHeader, _ head: RawSpan, _ layout: EventLayout, at offset: UInt64, _ input: PlannedInput,
        isSelected: Bool
    ) {
        if transaction.isOfRun { return }
        let type = header.rowsType ?? header.type
        // An unwanted table has a warning only if it is a shadow table.
        if !table.isWanted, !transaction.isKept, let warning = table.newWarnings.popLast() { verdict.warn(warning) }
        if !transaction.isKept {
            transaction.hasKeptRows = true
            if transaction.hasRows { plan.maySplitTransactions = true }
        }
        if isSelected { noteKeptChange(at: offset, input) }
        if isSelected, transaction.isMissed, !transaction.hasProgress, firstMissed == nil {
            firstMissed = transaction.name ?? place(offset, input)
        }
        if options.mustBeTail, !transaction.isLater { return checkHeld(table, at: offset, input) }
        guard !undone.isEmpty else { return }
        plan.keepsLaterRows = true
        guard !options.mode.isOnline else {
            plan.laterTables.insert(TableName(table.map))
            let hasScriptFlag =
                isMariaDB && !transaction.isReplayed && flags(of: type, head, layout)?.contains(UndoScript.mariaDBRowFlag) == true
            if transaction.isKept, !transaction.hasProgress, transaction.hasScriptMode || hasScriptFlag {
                plan.scriptEvents.insert(
                    contentsOf: input.place.order(at: min(transaction.begin, offset))..<input.place.order(at: offset) + 1)
            }
            return
        }
        // The script compares each row, and ``OverwrittenChanges`` protects them from binlog output. The server checks the foreign keys.
        guard !options.isGuarded, !writesBinlog else { return }
        if undone.names.contains(table.name), undone.kept.insert(table.name).inserted {
            verdict.warn(
                "later changes to \(table.name) are not undone (first: \(place(offset, input))): "
                    + "if they affected the same rows, the undo fails or does not restore the old values")
        }
        if RowsEvent.action(of: type) != .insert { warnOfOrphans(table, at: offset, input) }
        guard table.comparedCount != undone.names.count, hidesCascades(type, head, layout) else { return }
        table.comparedCount = undone.names.count
        for child in table.cascadeTargets.intersection(undone.names).sorted() where undone.kept.insert(child).inserted {
            verdict.warn(
                "changes to \(table.name) that follow the selected changes to \(child) are not undone (first: "
                    + "\(place(offset, input))): if they cascaded to the same rows, the undo fails or does not restore "
                    + "the old values")
        }
        guard schema?.knowsForeignKeys != true, !undone.hasReportedForeignKeys, referenced(table, header) != .no else { return }
        undone.hasReportedForeignKeys = true
        verdict.warn(
            "later changes are not undone (first: \(table.name), \(place(offset, input))): it is unknown "
                + "whether they cascaded to the same rows through foreign keys (\(Cascades.advice(schema)))")
    }

    /// Warns if later changes of a parent table are kept. Restored rows may refer to parent rows that are gone, because foreign keys are
    /// not checked then.
    private mutating func warnOfOrphans(_ parent: MappedTable, at offset: UInt64, _ input: PlannedInput) {
        for (child, key) in parent.foreignKeys
        where child != parent.name && undone.refilled.contains(child) && undone.orphaned.insert(child).inserted {
            verdict.warn(
                "changes to \(parent.name) that follow the selected changes to \(child) are not undone (first: "
                    + "\(place(offset, input))): restored rows of \(child) may reference rows that no longer exist"
                    + (key.name.isEmpty ? "" : " (`\(key.name)`)"))
        }
    }

    // MARK: - Obstacles

    /// Finds what blocks events with the same head as this one.
    private func judge(_ event: RowsEvent, _ table: MappedTable) -> JudgedHead {
        var obstacles = [obstacleToConditions(event, table)].compactMap(\.self)
        // With --where, the head matters only for matching rows.
        if options.rows.conditions.isEmpty {
            let found = Cascades(
                table.map, table.foreignKeys, in: format.description.serverVersion, options.addedKeys, isIgnored: options.ignoresCascades
            ).find(event)
            let obstacle = Obstacle.find(event, table.map, isMariaDB: isMariaDB, isDescribed: table.isDescribed)
            obstacles += found.obstacles + [obstacle].compactMap(\.self)
            table.newWarnings += found.warnings
        }
        let head = JudgedHead(event, obstacles: obstacles, mayCascade: event.mayCascade(isMariaDB: isMariaDB))
        table.add(head)
        return head
    }

    /// Why it is not known which rows `--where` selects.
    private func obstacleToConditions(_ event: RowsEvent, _ table: MappedTable) -> Obstacle? {
        guard case .matching(let condition) = table.rows else {
            if let schema, case .unknown(let gap) = table.match {
                let reason =
                    "\(options.rows.conditionOptions) requires the columns that \(table.name) had at that time, which the schema "
                    + "\(schema.source) does not show: \(gap)"
                return Obstacle(reason: reason, needsSchema: true, table: TableName(table.map))
            }
            return Obstacle(
                reason: "\(options.rows.conditionOptions) requires the column names of \(table.name), which are not in the binlog "
                    + "(binlog_row_metadata was not FULL): add --schema, or use column numbers such as @1",
                needsSchema: true, table: TableName(table.map))
        }
        if isMariaDB, !options.rows.conditions.isEmpty, !table.isDescribed, let obstacle = Obstacle.unknownLength(table.map) {
            return obstacle
        }
        if event.columnCount != table.map.columns.count { return RowSafety.obstacle(event, table.map).map { Obstacle(reason: $0) } }
        if let reason = condition.obstacleToChanges(in: event) { return Obstacle(reason: "a change of \(table.name) \(reason)") }
        let isUnknown = condition.columns.first { column, _ in
            !(event.hasBefore && event.beforeColumns[bit: column] || event.hasAfter && event.afterColumns[bit: column])
        }
        guard let (_, name) = isUnknown else { return nil }
        return Obstacle(
            reason: "a change of \(table.name) does not contain `\(name)`, which \(options.rows.conditionOptions) requires: "
                + "binlog_row_image was not FULL")
    }
}
