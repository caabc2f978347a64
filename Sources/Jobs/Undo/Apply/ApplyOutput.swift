import Common
import Terminal

/// Decides when the changes that a ``RowUndoer`` has collected are undone and committed.
protocol UndoSchedule: AnyObject {
    var undoer: RowUndoer { get }
    /// Whether ``flush()`` is due.
    var isFull: Bool { get }
    /// Whether the changes of an event are wanted.
    func wants(_ source: RowChanges.Source) -> Bool
    /// Takes the change that was added last; it may remove it again.
    func takeLast() throws(ToolError)
    /// Undoes the changes, and removes them.
    func flush() throws(ToolError)
    /// Ends a transaction of the log.
    ///
    /// - Parameter number: Counts from 1, from the last transaction to the first.
    func endTransaction(_ number: UInt64) throws(ToolError)
    func finish() throws(ToolError)
}

/// Collects the changes for an ``UndoSchedule``, and shows the progress.
struct ApplyOutput: ReversedOutput, ~Copyable {
    private let schedule: any UndoSchedule
    private let undoer: RowUndoer
    private let summary: PlanSummary
    private let targets: TargetTables
    private var tables: ChangedTableCache
    private var foreignKeys: ForeignKeyChecks
    private let rows = BackwardRows()
    private var line = ProgressLine()

    /// The reason why the work ends.
    private var failure: ToolError?
    private var number: UInt64 = 0
    private var statementCount: UInt64 = 0
    private var rowCount: UInt64 = 0
    private var isInTransaction = false
    private var place: EventPlace?
    /// The selected tables of the statement.
    private var tableCount = 0

    init(_ schedule: any UndoSchedule, _ targets: TargetTables, _ summary: PlanSummary) {
        self.schedule = schedule
        self.targets = targets
        self.summary = summary
        undoer = schedule.undoer
        tables = ChangedTableCache(targets.tables)
        foreignKeys = ForeignKeyChecks()
    }

    mutating func enter(_ format: FileFormat) throws(ToolError) {
        foreignKeys.isMariaDB = format.isMariaDB
        tables.enterFile()
        undoer.writer.rowEvents.enter(format)
        try makeRoom()
    }

    mutating func beginStatement() {
        tableCount = 0
        statementCount += 1
        undoer.writer.rowEvents.beginStatement()
    }

    mutating func addTable(_ event: RawSpan, id: UInt64, checksum: ChecksumAlgorithm) {
        tableCount += 1
        if targets.hasRowEvents { undoer.writer.rowEvents.addTable(event, id: id, checksum: checksum) }
    }

    mutating func move(to place: EventPlace) { self.place = place }

    func makeRoom() throws(ToolError) { if let failure { throw failure } }

    func endStatement() {}

    mutating func endTransaction() {
        guard isInTransaction, failure == nil else { return }
        isInTransaction = false
        do throws(ToolError) { try schedule.endTransaction(number) } catch { failure = error }
    }

    mutating func finish() throws(ToolError) {
        endTransaction()
        defer { TerminalLine.clear() }
        try makeRoom()
        try schedule.finish()
    }

    mutating func undo(_ event: RawSpan, _ header: EventHeader, _ plan: (event: RowsEvent, plan: RowPlan)) throws(CodecError) {
        if !isInTransaction { number += 1 }
        isInTransaction = true
        guard let (sql, table) = tables.table(plan) else { throw CodecError(.invalid, at: 0, "the input has changed: unexpected table") }
        let source = RowChanges.Source(table, sql, header, plan, at: place, transaction: number)
        // Foreign keys that the user cannot see are left to the server, unless its check would delete or change the known children.
        let wouldCascade = plan.event.action == .insert && table.target.children.contains { $0.key.onDelete.changesRows }
        let hasLoggedCascades = plan.event.action != .insert && plan.event.flags.contains(.showsCascades)
        source.checksForeignKeys =
            !targets.knowsForeignKeys && !wouldCascade
            && (foreignKeys.areMade(for: plan.event)
                || targets.guardsForeignKeys && !plan.event.flags.contains(.noForeignKeyChecks) && !hasLoggedCascades)
        if table.target.replacedStatements.contains(plan.event.action.undoingStatement) {
            source.rowEvent = try undoer.writer.rowEvents.head(of: event, plan)
        }
        source.statement = statementCount
        source.sharesStatement = tableCount > 1
        let isWanted = schedule.wants(source)
        // The server's checks need the order of the log, also between tables.
        var mustFlush = !undoer.changes.accepts(table) || !targets.knowsForeignKeys && undoer.changes.all.last?.table !== table
        try rows.forEach(of: event, plan) { row in
            rowCount += 1
            guard isWanted, failure == nil else { return }
            do throws(ToolError) {
                if mustFlush || schedule.isFull {
                    try schedule.flush()
                    sql.prepare(for: plan.event)
                }
                mustFlush = false
                undoer.changes.append(row, of: event, source)
                try schedule.takeLast()
            } catch { failure = error }
        }
        line.show(
            "transaction \(number) of \(summary.transactionCount), \(rowCount) of \(summary.rowCount) rows", done: rowCount,
            left: summary.rowCount - min(rowCount, summary.rowCount), "rows")
    }
}
