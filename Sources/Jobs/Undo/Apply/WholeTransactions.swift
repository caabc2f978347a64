import Common
import MySQLClient

/// The schedule of `--whole-rows` and `--rewind`: each transaction of the log is undone in a transaction of its own, or not at all.
final class WholeTransactions: UndoSchedule {
    /// What becomes of the transactions.
    enum Ending {
        /// Each is committed with its progress.
        case commit(RunProgress)
        /// All are one transaction, which is rolled back at the end.
        case rollBack
        /// All are in an XA transaction, which the caller ends.
        case leaveOpen
        /// Only the rows of the ``TrialRun`` are inserted, and each part is rolled back.
        case trial
    }

    private static let maxRows = 1 << 16
    private static let maxSuspectBytes = 16 << 20

    let undoer: RowUndoer
    private let target: Target
    private let ending: Ending
    private let guardsForeignKeys: Bool
    private let transactionCount: UInt64
    /// The number of transactions that earlier runs have undone.
    private let undoneBefore: UInt64
    var trialRun = TrialRun() {
        didSet { if case .trial = ending {} else { undoer.isProved = trialRun.covers } }
    }
    /// Nil if nothing is remembered by GTID.
    var memory: (memory: UndoMemory, names: TransactionNames)?

    /// The number of transactions of which something was undone now.
    private(set) var undoneCount: UInt64 = 0
    private var number: UInt64 = 0
    private var name: UInt64 = 0
    private var isCounted = false
    private var hasWritten = false
    /// Checks that have failed. The rest of the transaction may still bring the parents back.
    private var suspects: [ForeignKeyGuard.Check] = []

    init(_ target: Target, _ tables: TargetTables, _ summary: PlanSummary, _ ending: Ending, undoneBefore: UInt64 = 0) {
        self.target = target
        self.ending = ending
        self.undoneBefore = undoneBefore
        guardsForeignKeys = tables.guardsForeignKeys
        transactionCount = summary.transactionCount
        undoer = RowUndoer(target, .wholeRows)
    }

    var isFull: Bool { undoer.changes.all.count >= Self.maxRows || undoer.changes.isFull }

    func wants(_ source: RowChanges.Source) -> Bool {
        if source.transaction != number, let memory, !memory.memory.isEmpty {
            name = TransactionNames.digest(memory.names[source.transaction])
        }
        number = source.transaction
        if case .trial = ending, !trialRun.covers(source) { return false }
        return number > undoneBefore
    }

    func takeLast() throws(ToolError) {
        guard let digest = undoer.changes.all.last?.digest, try memory?.memory.take(digest, of: name) == true else { return }
        undoer.changes.removeLast()
    }

    func flush() throws(ToolError) {
        defer { undoer.removeAll() }
        guard !undoer.changes.all.isEmpty else { return }
        do throws(ToolError) {
            try count()
            try undoChanges()
            hasWritten = true
            if case .commit(let progress) = ending, let memory {
                try memory.memory.store(Array(undoer.range), of: undoer.changes, memory.names, run: progress.run)
            }
            // No row of a trial run depends on another. So the size of the transaction and its locks can be limited.
            if case .trial = ending { try target.query("ROLLBACK") }
        } catch { throw rollBack(after: error) }
    }

    func endTransaction(_ number: UInt64) throws(ToolError) {
        if case .trial = ending { return }
        guard number > undoneBefore else { return }
        try flush()
        do throws(ToolError) {
            try count()
            try checkSuspects()
            if case .commit = ending { try target.query("COMMIT") }
        } catch { throw rollBack(after: error) }
        if hasWritten { undoneCount += 1 }
        (isCounted, hasWritten) = (false, false)
    }

    func finish() throws(ToolError) {
        try flush()
        if case .rollBack = ending { try target.query("ROLLBACK") }
    }

    /// The progress is the first change of a transaction: later runs recognise their own transactions by it.
    private func count() throws(ToolError) {
        guard !isCounted, case .commit(let progress) = ending else { return }
        isCounted = true
        try progress.count(after: number - 1, on: target)
    }

    // MARK: - Rows

    private func undoChanges() throws(ToolError) {
        let all = undoer.changes.all.indices
        try undoer.judge(all, lock: .waiting) { _ in nil }
        if let index = all.first(where: { undoer[$0].verdict.isConflict }) { throw conflict(index, undoer[index].verdict.reason) }
        var hasSavepoint = false
        do throws(ToolError) {
            do throws(ToolError) {
                try undoer.write(inBulk: true) { () throws(ToolError) in
                    try target.query("SAVEPOINT kingbus")
                    hasSavepoint = true
                }
            } catch {
                guard hasSavepoint, error.mayBeOfBulk, (try? target.rollBack(to: "kingbus")) != nil else { throw error }
                try undoer.write(inBulk: false) {}
            }
        } catch {
            guard let index = undoer.blamed else { throw error }
            guard error.code == .conflict else { throw error.located(at: undoer.changes[index].source.place) }
            throw conflict(index, target.session.lastRefusal == nil ? .gone : .refused(error.reason))
        }
        guard guardsForeignKeys else { return }
        for check in undoer.foreignKeyChecks() where try check.violation(on: target) != nil { suspects.append(check) }
        if suspects.reduce(0, { $0 + $1.query.count }) > Self.maxSuspectBytes { try checkSuspects() }
    }

    private func checkSuspects() throws(ToolError) {
        defer { suspects.removeAll() }
        for check in suspects {
            guard let text = try check.violation(on: target) else { continue }
            throw ToolError(.conflict, file: "", text).located(at: check.place)
        }
    }

    private func conflict(_ index: Int, _ reason: RowJudge.Reason?) -> ToolError {
        let change = undoer.changes[index]
        let row = undoer.shownKey(of: index)
        var text = "no row matches the after image of the change: \(row)"
        var advice: String?
        switch reason {
        case .refused(let message):
            text = "the row \(row) cannot be restored: \(message)"
            if change.source.sql.zoned != nil { advice = RowUndoer.zoneAdvice }
        case .keyTaken: text = "the row \(row) cannot be restored: \(RowJudge.Reason.keyTaken)"
        default:
            let images = undoer.changes.images
            guard let present = undoer[index].present, let after = change.after,
                let position = (0..<change.table.writtenCount).first(where: { !images.isSame($0, present, after) })
            else { break }
            let column = change.table.layout.columns[position]
            let (now, left) = column.readBack.shown(images.value(position, of: present), images.value(position, of: after))
            text += " has \(now) in \(column.name), expected \(left)"
        }
        return ToolError(.conflict, file: "", "\(change.table.layout.name.quoted): \(text)", hint: advice).located(at: change.source.place)
    }

    private func rollBack(after error: ToolError) -> ToolError {
        var error = error
        // An XA transaction is rolled back when its session ends, and so is any other if the connection is lost.
        if case .leaveOpen = ending {} else { try? target.rollBack() }
        if error.file.isEmpty { error.file = target.session.endpoint }
        var state = "nothing was changed"
        if case .commit = ending {
            state = "this transaction and earlier ones were not undone; \(number - 1) later ones of \(transactionCount) were undone"
        }
        switch error.code {
        case .conflict:
            let advice = error.hint.map { "\($0); " } ?? ""
            error.hint =
                "\(advice)\(state); --repair without --whole-rows undoes all other rows and lists the conflicts"
        case .unreachable, .timedOut: error.hint = "run the same command again to resume"
        default: error.hint = error.hint ?? state
        }
        return error
    }
}

extension ToolError {
    /// Whether statements with fewer rows may not have this error.
    var mayBeOfBulk: Bool { code == .conflict || code == .failure }
}
