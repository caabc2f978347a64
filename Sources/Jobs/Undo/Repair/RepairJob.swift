import BinlogInput
import Common
import Job
import MySQLWire
import Terminal

/// `--repair`: undoes a plan column by column, while other sessions write to the same rows.
///
///     let repair = try RepairJob(undo, plan, on: target, settings, command, logLine: logLine)
///     guard repair.obstacles.isEmpty else { … }
///     if try repair.propose(in: dialogue) { counts = try repair.perform(in: dialogue) }
final class RepairJob: PlannedJob {
    /// The error if the user answers no.
    static var declined: ToolError { ToolError(.failure, "nothing was changed") }

    private let undo: UndoEngine
    private let plan: Plan
    private var context: RepairParts.Context
    private let replicas: ReplicaLag
    /// Continues the run after an interruption.
    private var command: RepairCommandLine
    /// The transactions of ``repairRows()``; nil before it has begun to write.
    private var commits: OwnCommits?
    private var parts: RepairParts?

    /// Why nothing can be repaired; one line for each table.
    var obstacles: [String] { context.tables.obstacles.map(\.text) }

    /// What becomes of the rows that the changes have inserted into a table; nil if there are none.
    func fateOfInsertedRows(in table: TableName) -> String? {
        guard context.summary.statements[table]?.contains("DELETE") == true else { return nil }
        return context.tables.tables[table]?.statementsOfTriggers.isEmpty == false ? "rows written by triggers are kept" : "will be DELETED"
    }

    /// Asks the target about the tables, and reads the later changes of their rows from the log. It changes nothing.
    init(
        _ undo: UndoEngine, _ plan: Plan, on target: Target, _ settings: RepairSettings, _ command: RepairCommandLine,
        logLine: @escaping (LogLevel, String) -> Void
    ) throws(ToolError) {
        // With a filter, the server would still remember the rows as repaired.
        guard !plan.takesRunBack || undo.rows.isEmpty && settings.columns.isEmpty else {
            throw ToolError(
                .usage, file: "--gtid", "the set contains transactions of an earlier repair, which can only be reverted without filters",
                hint: "omit the table, row and column filters")
        }
        var summary = try undo.summary(plan)
        let names = try undo.names(in: plan)
        try settings.columns.check(against: summary.tables)
        var tables = try TargetTables(summary, of: plan, on: target, settings.triggers, ignoresCascades: undo.ignoresCascades)
        tables.guardsForeignKeys = true
        tables.findStampsByName()
        if !plan.takesRunBack, tables.undoesTriggerChanges(among: Set(summary.tables.keys)) {
            summary = try undo.summary(plan, joining: tables.undoesTriggerChanges)
        }
        var settings = settings
        // Such a transaction does not fit into a part, and nothing of it may stay if one of its rows conflicts.
        if !summary.jointTransactions.isEmpty, let partRows = settings.partRows.take(), summary.rowCount > partRows {
            tables.block(
                "to undo what triggers wrote, all \(summary.rowCount.grouped) rows need one transaction, which holds its locks until the "
                    + "end; add --part-rows all, or --triggers fire, which commits in batches")
        }
        if let reason = try RunProgress.lackingPrivileges(on: target) { tables.block(reason) }
        if !undo.trustsValues {
            for reason in try HistoryCheck(undo, plan, summary, tables, on: target).obstaclesToRepair(names) { tables.block(reason) }
        }
        let later = try Self.laterChanges(undo, plan, tables, settings.columns, on: target)
        self.undo = undo
        self.plan = plan
        self.command = command
        replicas = try ReplicaLag(settings.replicas, passwordFile: undo.passwordFile, logLine: logLine)
        context = RepairParts.Context(
            target: target, settings: settings, tables: tables, summary: summary, names: names, later: later.changes, places: later.places,
            rollbacks: later.rollbacks,
            keepsTransactionsWhole: !plan.takesRunBack, temporaryFolder: undo.temporaryFolder, logLine: logLine)
    }

    private static func laterChanges(
        _ undo: UndoEngine, _ plan: Plan, _ tables: TargetTables, _ choice: ColumnChoice, on target: Target
    ) throws(ToolError) -> (changes: LaterChanges, places: TransactionNames.Places, rollbacks: ScriptRollbacks?) {
        var (unfiltered, kept) = (undo, plan)
        unfiltered.rows = RowFilter()
        // The filters for rows also keep changes inside the selected transactions.
        let keepsSelected = undo.rows.selectsRows || !choice.isEmpty
        kept.units = plan.keptUnits + (keepsSelected ? plan.units : [])
        let keptNames = try unfiltered.names(in: kept)
        // An entry for the row, one for its key, and one for each column; twice if the key changes, and again if a selected change has changed it.
        var capacity: UInt64 = 0
        try unfiltered.walk(kept, ChangeOutput(tables.tables) { _, columns in capacity += 4 * UInt64(5 + columns.count) })
        let later = try LaterChanges(capacity: capacity, in: undo.temporaryFolder)
        if keepsSelected {
            try undo.walk(
                plan,
                ChangeOutput(tables.tables) { (change, _) throws(ToolError) in
                    // If the change of a key stays, earlier changes may find another row under the old one.
                    let (table, keys) = (change.table, change.changed.filter { $0 < change.table.layout.identityCount })
                    guard !table.layout.hasKey || keys.allSatisfy({ choice.wants(table.names[$0], of: table.layout.name) }) else { return }
                    try later.select(change, at: change.source.place?.order ?? 0)
                })
        }
        let memory = try UndoMemory(of: TransactionNames(), later: keptNames, on: target, temporaryFolder: undo.temporaryFolder)
        let rollbacks = try ScriptRollbacks(undo, plan, tables.tables, on: target)
        let changes = RowChanges()
        let output = ChangeOutput(tables.tables, in: changes) { (change, columns) throws(ToolError) in
            if try rollbacks?.cancels(change, changes.images) == true { return }
            // A change that was undone is not in the way of an earlier one.
            var columns = columns
            if !memory.isEmpty {
                let name = TransactionNames.digest(keptNames[change.source.transaction])
                if try memory.take(change.digest, of: name) { return }
                for column in columns where try memory.take(UndoMemory.ofColumn(column, change.digest), of: name) {
                    columns.removeAll { $0 == column }
                }
            }
            try later.keep(change, columns: columns, at: change.source.place?.order ?? 0)
        }
        try unfiltered.walk(kept, output)
        if case let keyless = tables.tables.filter({ !$0.value.hasKey }), !keyless.isEmpty, capacity > 0 {
            let selected = ChangeOutput(keyless) { (change, _) throws(ToolError) in
                if !change.table.layout.hasKey { try later.selectWithoutKey(change) }
            }
            try undo.walk(plan, selected)
        }
        return (later, TransactionNames.Places([keptNames]), rollbacks)
    }

    func propose(in dialogue: Dialogue) throws(ToolError) -> Bool {
        guard !dialogue.isConfirmed || dialogue.isDryRun else { return true }
        while true {
            let (counts, examples) = try preview()
            let (triggered, hasKeyless) = (context.tables.triggered, context.tables.tables.values.contains { !$0.hasKey })
            dialogue.show(
                examples.lines + RepairText.plan(counts, context.settings, triggeredTables: triggered, hasKeylessTable: hasKeyless))
            guard let (column, _) = counts.conflictingColumn, dialogue.offersChoices else { break }
            let isLeftOut = dialogue.agrees(to: "Leave \(column.onOneLine) unchanged in all rows?")
            try context.target.reconnectIfLost()
            guard isLeftOut else { break }
            context.settings.columns.excluded.append(column)
            command.add(["--exclude-column", column])
        }
        guard !dialogue.isDryRun, dialogue.canAsk else {
            dialogue.show(["Nothing was changed. To repair these rows:", "    \(command.text)"])
            if dialogue.isDryRun { return false }
            throw ToolError(.usage, file: "--repair", "cannot prompt without a terminal", hint: "run the printed command, which has --yes")
        }
        guard dialogue.agrees() else { throw Self.declined }
        try context.target.reconnectIfLost()
        if context.target.isLogged { try context.target.checkIsPrimary() }
        return true
    }

    func perform(in dialogue: Dialogue) throws(ToolError) -> RepairCounts {
        dialogue.show(["If the repair is interrupted, resume it with:", "    \(command.text)"])
        let signals = StopSignals()
        let counts: RepairCounts
        do throws(ToolError) {
            defer { signals.release() }
            counts = try repairRows()
        } catch {
            if let committed = parts?.committed, committed.repaired + committed.conflicts > 0 {
                try? context.target.rollBack()
                dialogue.show(RepairText.interruption(committed) + reversal())
            }
            throw error
        }
        dialogue.show(RepairText.result(counts, context.settings, takesRunBack: plan.takesRunBack) + reversal())
        return counts
    }

    /// Why the repair may get lost, because an online schema change has begun meanwhile; nil if none has, or if the target does not answer.
    var lateSchemaChange: String? { try? context.tables.runningSchemaChange(on: context.target) }

    /// The lines with the command that takes the run back. The rows are committed, so nothing here may change the exit code.
    private func reversal() -> [String] {
        guard let gtids = commits?.gtids() else { return [] }
        let value = (try? RepairCommandLine.value(ofGTIDs: gtids, temporaryFolder: undo.temporaryFolder)) ?? gtids
        let login = undo.passwordFile.map { ["--password-file", $0] } ?? []
        // The parts of a repair do not show where its small transactions end, so those are taken back with their whole part.
        let isWhole =
            context.keepsTransactionsWhole && !(context.summary.smallTransactions.isEmpty && context.summary.jointTransactions.isEmpty)
        let way = context.settings.triggers == .fire ? ["--triggers", "fire"] : isWhole ? ["--whole-rows"] : []
        return [
            "To revert this repair:",
            "    " + RepairCommandLine.text(of: ["--repair", context.target.name, "--gtid", value] + login + way),
        ]
    }

    /// Reads the rows without locks. It does not foresee unique keys, foreign keys, and changes of rows without a key.
    private func preview() throws(ToolError) -> (RepairCounts, Examples) {
        try context.target.beginUndoing(isExclusive: false)
        let parts = try passes(memory(), writing: nil)
        return (parts.counts, parts.examples)
    }

    /// Repairs the rows that no earlier run has repaired. After an error, the parts that were committed stay.
    private func repairRows() throws(ToolError) -> RepairCounts {
        let (target, settings) = (context.target, context.settings)
        guard context.names.count > 0 else { return RepairCounts() }
        let first = context.names[UInt64(context.names.count)]
        let conflicts = try ConflictFile(
            path: settings.conflictsPath, stem: "undo-\(first.split { $0 == ":" || $0 == "-" }.last ?? "")",
            temporaryFolder: undo.temporaryFolder)
        try target.beginUndoing(isExclusive: true)
        let memory = try memory()
        let lockSeconds = try target.query("SELECT @@SESSION.innodb_lock_wait_timeout").text(row: 0, column: 0).flatMap { UInt64($0) } ?? 0
        let progress = try RunProgress.begin(context.summary.repairRun, transactions: 0, inputs: plan.inputs.map(\.path), on: target)
        if settings.partRows != nil { try target.query("SET @@SESSION.innodb_lock_wait_timeout=1, @@SESSION.lock_wait_timeout=1") }
        if let warning = target.filterWarning() { context.logLine(.warning, warning) }
        try context.tables.announceRowEvents(of: plan, on: target)
        let commits = try OwnCommits(on: target)
        self.commits = commits
        let writing = RepairParts.Writing(
            progress: progress, conflicts: conflicts, replicas: replicas, commits: commits, lockSeconds: lockSeconds)
        do { return try passes(memory, writing: writing).counts } catch {
            var error = error
            if error.code == .unreachable { error.hint = "run the same command again to resume; after a failover, use the new primary" }
            throw error
        }
    }

    private func memory() throws(ToolError) -> UndoMemory {
        try UndoMemory(of: context.names, on: context.target, temporaryFolder: undo.temporaryFolder)
    }

    private func passes(_ memory: UndoMemory, writing: RepairParts.Writing?) throws(ToolError) -> RepairParts {
        let families = try Families(undo, plan, context.tables, context.summary, later: context.settings.overwrites ? nil : context.later)
        let parts = try RepairParts(context, memory, families, writing: writing)
        if writing != nil { self.parts = parts }
        repeat { try undo.walk(plan, ApplyOutput(parts, context.tables, context.summary)) } while try parts.beginPass()
        return parts
    }
}
