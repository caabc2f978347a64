import BinlogInput
import Common
import MySQLClient

/// Statements that are logged as text.
extension Planner {
    /// - Parameter isFollowed: The result of ``follow(_:at:)``.
    mutating func takeStatement(
        _ query: borrowing QueryEvent, isFollowed: Bool, at offset: UInt64, _ input: PlannedInput
    ) throws(CodecError) {
        switch StatementEffect(query.query) {
        case .none:
            guard findsScripts, query.query.spells("BEGIN") else { return }
            transaction.hasScriptMode = (try? QueryStatusVariables(decoding: query.statusVariables))?.sqlMode.map(UndoScript.isOwn) == true
        case .undone:
            guard transaction.hasRows else { return }
            block(at: offset, input, "a ROLLBACK that rolled back only some of the preceding row changes")
        case .xa:
            if !transaction.isDecidedXA { block(at: offset, input, "an XA statement at an invalid position: \(query.excerpt)") }
        case .change where RunProgress.isOwn(query, isMariaDB: isMariaDB): takeRun(query.query)
        // The table stays empty, as on a replica that has restarted.
        case .change where options.mode.isRewind && StatementHead(query).emptiesMemoryTable: return
        case .change(let kind) where transaction.isKept || !options.rows.wants(kind):
            if options.rows.wants(kind) { noteKeptChange(at: offset, input) }
            if kind == .statement { try noteLater(query, at: offset, input) }
            // What happened to tables is judged once all statements about them are known.
            if !isFollowed || options.mustBeTail { keep(query, kind, at: offset, input) }
        case .change(let kind):
            switch try StatementReach(of: query, kind, options) {
            case .otherTables(let assumption): leaveOut(query, assuming: assumption, at: offset, input)
            case .selectedTables(let advice):
                let words = StatementWords(query.query)
                block(
                    at: offset, input, "\(kind == .ddl ? "DDL" : "a statement without row images"): \(query.excerpt)\(advice)",
                    keepsData: Self.keepsData(words))
            }
        }
    }

    private static func keepsData(_ words: StatementWords) -> Bool {
        !StatementClass(words).mayChangeTables || words.first == "CREATE" && words[1] != "OR"
    }

    /// Takes a LOAD DATA that was logged as a statement.
    mutating func takeLoad(_ query: borrowing QueryEvent, at offset: UInt64, _ input: PlannedInput) throws(CodecError) {
        if !transaction.isKept, options.rows.wants(.statement),
            case .otherTables(let assumption) = try StatementReach(of: query, .statement, options)
        {
            return leaveOut(query, assuming: assumption, at: offset, input)
        }
        takeUnreadable("a LOAD DATA that was logged as a statement", at: offset, input)
    }

    /// Leaves out a statement about tables that are not selected.
    private mutating func leaveOut(_ query: borrowing QueryEvent, assuming assumption: String?, at offset: UInt64, _ input: PlannedInput) {
        guard let assumption else { return }
        if !undone.isEmpty { plan.keepsLaterRows = true }
        guard keptStatements.assumptions.insert(assumption).inserted else { return }
        verdict.warn(
            "skipping statements without row images that change other tables (first: \(query.excerpt), "
                + "\(place(offset, input))), assuming that \(assumption)")
    }

    /// Adds a statement that defines tables to their history. It is judged once all of them are known.
    ///
    /// - Returns: Whether it is such a statement.
    mutating func follow(_ query: borrowing QueryEvent, at offset: UInt64) -> Bool {
        // Most statements are a BEGIN.
        guard TableStatement.mayConcernTables(query.query) else { return false }
        guard !hasAllDefinitions else {
            if !renames, IsolatedDefinition(query, options.rewrite)?.mayBeSelected(by: options.rows) == false { return true }
            return TableStatement(query, isMariaDB: isMariaDB) != nil
        }
        let gtid = transaction.name
        return definitions.take(query, isMariaDB: isMariaDB, at: offset, gtid: gtid)
    }

    // MARK: - Statements that are kept

    /// Notes a statement that is kept, if it is after changes to be undone and may have changed the same rows or their tables.
    private mutating func keep(_ query: borrowing QueryEvent, _ kind: ChangeKind, at offset: UInt64, _ input: PlannedInput) {
        guard !undone.isEmpty else { return }
        let changed = ChangedTables(of: query, options.rewrite)
        let isRelated = undone.mayInclude(changed)
        guard isRelated || kind == .statement else { return }
        if !options.mustBeTail, Self.leavesRows(query, changed) { return }
        if kind == .statement { plan.keepsLaterRows = true }
        if kind == .statement, isRelated, case .named = changed, options.writesBinlog, !options.mustBeTail, Self.changesOldRows(query) {
            return refuseOverwriting(query, at: offset, input)
        }
        // ``noteLater(_:at:_:)`` has judged it.
        if kind == .statement, options.needsLaterRows { return }
        let isReported = options.mustBeTail || keptStatements.hasRoom(isRelated: isRelated)
        keep(isReported ? query.excerpt : nil, isRelated: isRelated, at: offset, input)
    }

    /// Whether a statement may change existing rows. An INSERT does so only with ON DUPLICATE KEY UPDATE.
    private static func changesOldRows(_ query: borrowing QueryEvent) -> Bool {
        guard StatementWords(query.query).first == "INSERT", query.isComplete else { return !query.isChecksum }
        var updates = false
        query.forEachName { name in if name.table.lowercased() == "duplicate" { updates = true } }
        return updates
    }

    /// Refuses binlog output after a kept statement that has changed unknown rows of an undone table.
    private mutating func refuseOverwriting(_ query: borrowing QueryEvent, at offset: UInt64, _ input: PlannedInput) {
        guard !exchange(&keptStatements.isRefused, with: true) else { return }
        let reason = "binlog output may overwrite the changes of this later statement, which has no row images: \(query.excerpt)"
        verdict.add(
            Verdict.Blocker(
                gtid: transaction.name, file: input.path, position: offset, obstacle: Obstacle(reason: reason, isOfLaterChange: true)))
    }

    /// Today's names of the undone tables that are not in ``Plan/laterStatements`` yet, if a later statement matters for them.
    private var unreachedTables: [TableName] {
        guard options.mode == .repair || options.needsLaterRows && unknownChange == nil, !transaction.isOfRun else { return [] }
        // Binlog output overwrites nothing if it only inserts rows.
        return undone.firstChanges.filter { !writesBinlog || undone.overwritten.contains("`\($0.database)`.`\($0.table)`") }
            .map { nameToday($0.database, $0.table, at: $0.order) }.filter { plan.laterStatements[$0] == nil }
    }

    /// Records a kept statement without row images that may have changed undone tables.
    private mutating func recordLater(_ statement: String, reaching tables: [TableName], at offset: UInt64, _ input: PlannedInput) {
        guard !tables.isEmpty else { return }
        guard !writesBinlog else {
            return doubtLaterRows("a statement without row images: \(statement)", in: input.path, at: offset, gtid: transaction.name)
        }
        for name in tables { plan.laterStatements[name] = "\(statement) (\(place(offset, input)))" }
    }

    private func nameToday(_ database: String, _ table: String, at order: UInt64) -> TableName {
        let rows = schema?.history?.locateRows(database: database, table: table, since: order)
        return TableName(database: rows?.database ?? database, table: rows?.table ?? table)
    }

    /// Notes a kept statement that changes rows for each undone table that it may have changed: see ``StatementReach``.
    private mutating func noteLater(_ query: borrowing QueryEvent, at offset: UInt64, _ input: PlannedInput) throws(CodecError) {
        var reached = unreachedTables
        guard !reached.isEmpty else { return }
        if case .named(let names) = ChangedTables(of: query, options.rewrite), names.count == 1,
            query.isChecksum || !query.mayCallStoredFunction,
            case let name = nameToday(names[0].database, names[0].table, at: input.place.order(at: offset)),
            name.database == StatementReach.systemDatabase
                || schema?.hasTableWithoutTriggers(database: name.database, table: name.table) == true
        {
            reached.removeAll { !ChangedTables.named([(name.database, name.table)]).mayInclude(database: $0.database, table: $0.table) }
        } else if let databases = try StatementReach.databases(of: query, options.rewrite)?.map({ $0.lowercased() }),
            !undone.firstChanges.contains(where: { databases.contains($0.database.lowercased()) })
        {
            reached.removeAll { !databases.contains($0.database.lowercased()) }
        }
        if writesBinlog, !Self.changesOldRows(query), case .named(let names) = ChangedTables(of: query, options.rewrite), names.count == 1 {
            reached.removeAll { $0 == nameToday(names[0].database, names[0].table, at: input.place.order(at: offset)) }
        }
        recordLater(query.excerpt, reaching: reached, at: offset, input)
    }

    private static let constraints: Set<String> = ["check", "constraint", "foreign", "unique"]

    /// Whether a definition that ``follow(_:at:)`` did not take has no effect on rows, such as a new comment or index. A new constraint has
    /// an effect: rows that violate it cannot be restored.
    private static func leavesRows(_ query: borrowing QueryEvent, _ changed: ChangedTables) -> Bool {
        guard case .named = changed else { return false }
        let words = StatementWords(query.query)
        guard words.first == "ALTER" && words[1] == "TABLE" || ["CREATE", "DROP"].contains(words.first) && words[1] == "INDEX" else {
            return false
        }
        var hasConstraint = false
        query.forEachName { name in if constraints.contains(name.table.lowercased()) { hasConstraint = true } }
        return !hasConstraint
    }

    /// - Parameters:
    ///   - statement: nil if it is only counted.
    ///   - isRelated: Whether it may have changed an undone table itself, and not only through triggers and foreign keys.
    private mutating func keep(_ statement: String?, isRelated: Bool, at offset: UInt64, _ input: PlannedInput) {
        if options.mustBeTail, !transaction.isLater, let statement {
            return refuseHeld(
                at: offset, input, "the cluster has this transaction, but it follows one that the cluster does not have: \(statement)")
        }
        keptStatements.take(statement.map { "\($0) (\(place(offset, input)))" }, isRelated: isRelated)
    }

    /// Takes a statement whose effect is not known.
    mutating func takeUnreadable(_ what: String, at offset: UInt64, _ input: PlannedInput) {
        guard transaction.isKept || !options.rows.wants(.statement) else { return block(at: offset, input, what) }
        guard !undone.isEmpty else { return }
        recordLater(what, reaching: unreachedTables, at: offset, input)
        plan.keepsLaterRows = true
        keep(options.mustBeTail || keptStatements.hasRoom(isRelated: true) ? what : nil, isRelated: true, at: offset, input)
    }
}
