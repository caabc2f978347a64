import Common
import Terminal

/// One pass of `--verify` over the changed rows, from the last change to the first.
protocol RowCheck: ~Copyable {
    mutating func take(_ row: borrowing RowReader, _ table: UndoTable, at place: EventPlace?) throws(ToolError)
    /// Compares the rows that are still waiting.
    mutating func finish() throws(ToolError)
}

/// Gives each changed row to a ``RowCheck``, and shows the progress.
struct CheckOutput<Check: RowCheck & ~Copyable>: ReversedOutput, ~Copyable {
    private var check: Check
    private let verification: Verification
    private let summary: PlanSummary?
    private var line = ProgressLine()
    private var tables = UndoTableCache(comparesAll: true)
    private var failure: ToolError?
    private var place: EventPlace?
    private var rowCount: UInt64 = 0

    /// - Parameter summary: Nil if no progress is shown.
    init(_ check: consuming Check, _ verification: Verification, showing summary: PlanSummary? = nil) {
        self.check = check
        self.verification = verification
        self.summary = summary
    }

    mutating func enter(_ format: FileFormat) { tables.removeAll() }
    mutating func beginStatement() {}
    mutating func addTable(_ event: RawSpan, id: UInt64, checksum: ChecksumAlgorithm) {}
    mutating func move(to place: EventPlace) { self.place = place }
    mutating func endStatement() {}
    mutating func endTransaction() {}

    mutating func makeRoom() throws(ToolError) {
        if let failure { throw failure }
        guard let total = summary?.rowCount else { return }
        let (done, conflicts) = (rowCount, verification.conflictCount)
        line.show("\(done) of \(total) rows, \(conflicts) differ", done: done, left: total - min(done, total), "rows")
    }

    mutating func finish() throws(ToolError) {
        defer { TerminalLine.clear() }
        if let failure { throw failure }
        try check.finish()
    }

    mutating func undo(
        _ event: RawSpan, _ header: EventHeader, _ plan: (event: RowsEvent, plan: RowPlan)
    ) throws(CodecError) {
        let table = tables.table(plan)
        let (rows, place) = (verification.rows, place)
        try rows.forEach(of: event, plan) { row in
            guard failure == nil else { return }
            rowCount += 1
            do throws(ToolError) { try check.take(row, table, at: place) } catch { failure = error }
        }
    }
}
