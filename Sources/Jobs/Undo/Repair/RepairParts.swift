import Common
import Glibc
import Job
import MySQLClient
import Terminal

/// The schedule of `--repair`: it commits every few thousand rows, and lists the rows that it cannot undo.
///
/// If a part fails, it is rolled back and divided, until a single row or small transaction shows the cause. So the repair never waits
/// for a locked row while it holds the locks of others, and one refused row does not hold the others back.
final class RepairParts: UndoSchedule {
    /// What all passes of a repair need.
    struct Context {
        let target: Target
        var settings: RepairSettings
        let tables: TargetTables
        let summary: PlanSummary
        let names: TransactionNames
        let later: LaterChanges
        let places: TransactionNames.Places
        /// Nil if no rollback SQL has run since.
        let rollbacks: ScriptRollbacks?
        /// Whether small transactions are undone whole. Those of a repair that is taken back are arbitrary parts.
        let keepsTransactionsWhole: Bool
        let temporaryFolder: String
        let logLine: (LogLevel, String) -> Void
    }

    /// What a pass needs that changes rows.
    struct Writing {
        let progress: RunProgress
        let conflicts: ConflictFile
        let replicas: ReplicaLag
        let commits: OwnCommits
        /// How long one row may stay locked.
        let lockSeconds: UInt64
    }

    /// The pause before a small transaction is tried again. It cannot wait for one row while it holds another.
    private static let lockPauseMicroseconds: UInt32 = 50_000

    let undoer: RowUndoer
    private(set) var counts = RepairCounts()
    /// The counts at the last COMMIT.
    private(set) var committed = RepairCounts()
    private(set) var examples = Examples()
    private let context: Context
    private var target: Target { context.target }
    private let memory: UndoMemory
    private let intake: ChangeIntake
    /// Nil for a preview.
    private let writing: Writing?
    /// The rows and parents that have a conflict, with the pass that has postponed them, and the rows that a preview has already seen.
    private var seen: FingerprintTable
    private var hasHeldRows = false
    private var size: PartSize
    private var load = PartLoad()
    /// What the last part has needed for a short statement, and for its COMMIT.
    private var (roundTrip, commitTime): (Duration, Duration) = (.zero, .zero)
    /// The number of the small transaction whose changes are being added; nil for none.
    private var openTransaction: UInt64?
    /// The first change that is not done.
    private var start = 0
    private var isOneTransaction: Bool { context.settings.partRows == nil }
    private var isCounted = false
    /// Whether the one transaction of `--part-rows all` has undone something.
    private var hasOpenChanges = false
    /// The first conflict in one of ``PlanSummary/jointTransactions``.
    private var jointConflict: String?

    init(_ context: Context, _ memory: UndoMemory, _ families: Families?, writing: Writing?) throws(ToolError) {
        self.context = context
        self.memory = memory
        self.writing = writing
        intake = ChangeIntake(context, memory, families, mayPostpone: writing != nil)
        undoer = RowUndoer(context.target, context.settings.overwrites ? .overwriting : .columns)
        undoer.keepsOrder = !context.tables.knowsForeignKeys
        let keyCount = UInt64(context.tables.tables.values.map(\.children.count).max() ?? 0)
        seen = try FingerprintTable(capacity: (2 + keyCount) * context.summary.rowCount, in: context.temporaryFolder)
        size = PartSize(limit: context.settings.partRows)
    }

    /// Begins another pass over the changes, for those that have waited for their parents.
    ///
    /// - Returns: false if there are none. All is committed then.
    func beginPass() throws(ToolError) -> Bool {
        if intake.beginPass() { return true }
        try writing?.conflicts.sync()
        try target.query("COMMIT")
        if hasOpenChanges { writing?.commits.note() }
        return false
    }

    /// The end of the changes without those of the open small transaction.
    private var end: Int {
        guard let openTransaction else { return undoer.changes.all.count }
        return (undoer.changes.all.lastIndex { $0.source.transaction != openTransaction } ?? -1) + 1
    }

    var isFull: Bool {
        (load.rows >= (writing == nil ? PartSize.maxRows : size.rows) || load.fillsMemory(undoer.changes))
            && end == undoer.changes.all.count
    }

    func wants(_ source: RowChanges.Source) -> Bool {
        source.isIndivisible = context.keepsTransactionsWhole && context.summary.smallTransactions.contains(source.transaction)
        openTransaction = source.isIndivisible ? source.transaction : nil
        return true
    }

    func takeLast() throws(ToolError) {
        let changes = undoer.changes
        switch try intake.take(&changes[changes.all.count - 1], changes.images) {
        case .wanted:
            let change = changes[changes.all.count - 1]
            return load.add(change, context.settings.limitsScans ? nil : undoer.writer.estimate(for: change))
        case .remembered: counts.remembered += 1
        case .rolledBack: counts.rolledBack += 1
        case .ofTrigger: counts.ofTriggers += 1
        case .unwanted: break
        }
        changes.removeLast()
    }

    func endTransaction(_ number: UInt64) { openTransaction = nil }

    func flush() throws(ToolError) {
        let range = start..<end
        let rows = min(load.rows, range.count)
        load = PartLoad(rows: undoer.changes.all.count - range.upperBound)
        defer {
            start = range.upperBound < undoer.changes.all.count ? range.upperBound : 0
            if range.upperBound < undoer.changes.all.count { undoer.resume(from: start) } else { undoer.removeAll() }
        }
        guard !range.isEmpty else { return }
        guard let writing else {
            try preview(range)
            return try checkJointTransactions()
        }
        if !isOneTransaction { writing.replicas.wait() }
        let began = Deadline.now
        try repair(range, writing)
        size.take(rows: rows, in: Deadline.now - began, roundTrip: roundTrip, commit: commitTime, scan: undoer.scanTime)
        try checkJointTransactions()
    }

    /// Rolls the whole repair back after a ``jointConflict``. It would otherwise take back what a trigger has added to a sum for a row that
    /// it skips, or repair rows without their sum.
    private func checkJointTransactions() throws(ToolError) {
        guard let jointConflict else { return }
        try target.rollBack()
        throw ToolError(
            .conflict, file: target.name,
            "nothing was changed: triggers wrote other rows in the same transaction as \(jointConflict), so that row cannot be skipped",
            hint: "add --triggers fire, which keeps what the triggers wrote and fires them for the repaired rows")
    }

    func finish() throws(ToolError) { try flush() }

    private func judge(_ range: Range<Int>, lock: RowUndoer.Lock) throws(ToolError) {
        var reasons: [Int: RowJudge.Reason] = [:]
        for index in range where hasHeldRows {
            let change = undoer.changes[index]
            for key in change.needs + [change.key] {
                guard let entry = try seen.find(key) else { continue }
                if entry.hasConflict {
                    reasons[index] = key == change.key ? .laterConflict : .parentConflict
                } else if entry.requiredCount == intake.pass, reasons[index] == nil {
                    reasons[index] = .postponed
                }
            }
        }
        undoer.isPipelined = lock != .waiting
        try undoer.judge(range, lock: lock) { reasons[$0] }
    }

    private func count(_ verdict: RowJudge.Verdict, of index: Int) throws(ToolError) {
        switch verdict {
        case .unchanged: counts.unchanged += 1
        case .changedElsewhere: counts.changedElsewhere += 1
        case .alreadyOld: counts.alreadyOld += 1
        case .overwritten: counts.overwritten += 1
        case .conflict(let reason):
            let (change, pass) = (undoer.changes[index], intake.pass)
            hasHeldRows = true
            // Equal rows without a key do not depend on each other.
            let rows = reason == .postponed || change.table.layout.hasKey ? [change.key, change.oldKey] : []
            for key in Set(rows + change.provides) {
                _ = try seen.update(key) { if reason == .postponed { $0.requiredCount = pass } else { $0.hasConflict = true } }
            }
            guard reason != .postponed else { return try intake.postpone(change) }
            counts.conflicts += 1
            if jointConflict == nil, context.summary.jointTransactions.contains(change.source.transaction) {
                jointConflict = "\(change.table.layout.name.quoted), \(undoer.shownKey(of: index)) (\(reason))"
            }
            if reason == .changed || reason == .equalRow { counts.overwritable += 1 }
        }
    }

    /// The columns of a change that have other values now, or that were changed away and back. A sole one among several is counted.
    private func changedColumns(of index: Int) throws(ToolError) -> [String] {
        let change = undoer.changes[index]
        guard let present = undoer[index].present, let after = change.after else { return [] }
        let compared = (change.before == nil ? Array(0..<change.table.writtenCount) : change.changed).filter {
            !change.table.isMaintained[$0]
        }
        var names: [String] = []
        for position in compared {
            let isLogged = try context.later.hasChanged(position, after: change)
            if isLogged || !undoer.changes.images.isSame(position, present, after) { names.append(change.table.names[position]) }
        }
        if change.before != nil, names.count == 1, compared.count > 1, undoer[index].verdict.isConflict {
            counts.conflictsByColumn[ColumnChoice.name(of: names[0], in: change.table.layout.name), default: 0] += 1
        }
        return names
    }

    // MARK: - The preview

    private func preview(_ range: Range<Int>) throws(ToolError) {
        try judge(range, lock: .none)
        // The server does not show yet what the undoing of a later part will make of a row.
        let hasEarlierParts = context.summary.statementCount > 1 || !context.summary.jointTransactions.isEmpty
        for index in range {
            var verdict = undoer[index].verdict
            if hasEarlierParts, [nil, .changed, .gone, .keyTaken].contains(verdict.reason), undoer.changes[index].laterOrder == nil,
                try seen.find(undoer.changes[index].key)?.hasConflict == false
            {
                verdict = .unchanged
            }
            if verdict == .conflict(.changed) { _ = try changedColumns(of: index) }
            examples.take(index, verdict, of: undoer)
            try count(verdict, of: index)
        }
        for index in range where hasEarlierParts { _ = try seen.update(undoer.changes[index].oldKey) { _ in } }
    }

    // MARK: - The repair

    private func repair(_ range: Range<Int>, _ writing: Writing) throws(ToolError) {
        let deadline = Deadline(after: .seconds(writing.lockSeconds))
        var hasReportedLock = false
        var middle = undoer.changes.unit(at: range.lowerBound).upperBound
        while true {
            guard !StopSignals.areCaught else {
                throw ToolError(.interrupted, file: target.name, "interrupted", hint: "run the printed command to resume")
            }
            do throws(ToolError) { return try attempt(range, writing, isUnit: middle == range.upperBound) } catch {
                let isLock = error.code == .timedOut && target.hasMetLock
                guard error.mayBeOfBulk || isLock && !isOneTransaction else { throw isLock ? locked(error) : error }
                try rollBack(after: error)
                guard middle == range.upperBound else { break }
                if error.code == .conflict {
                    let text = (range.count > 1 ? "the row's transaction cannot be undone atomically: " : "") + error.conflictText
                    for index in range { try list(index, .conflict(.refused(text)), writing) }
                    return
                }
                guard isLock else { throw error.located(at: undoer.changes[range.lowerBound].source.place) }
                guard !deadline.hasPassed else { throw locked(error) }
                if !hasReportedLock {
                    let table = undoer.changes[range.lowerBound].table.layout.name.quoted
                    let row = undoer.shownKey(of: range.lowerBound) + (range.count > 1 ? " and the rest of its transaction" : "")
                    context.logLine(.notice, "waiting for \(table), \(row): \(target.lockHolders())")
                }
                hasReportedLock = true
                if range.count > 1 { usleep(Self.lockPauseMicroseconds) }
            }
        }
        while case let next = undoer.changes.unit(at: middle).upperBound, next <= range.lowerBound + range.count / 2 { middle = next }
        try repair(range.lowerBound..<middle, writing)
        try repair(middle..<range.upperBound, writing)
    }

    private func rollBack(after cause: ToolError) throws(ToolError) {
        do { try target.query(isOneTransaction ? "ROLLBACK TO kingbus" : "ROLLBACK") } catch {
            guard isOneTransaction, target.session.lastRefusal != nil else { throw error }
            // After some errors the server has rolled back the whole transaction, with its savepoint.
            throw ToolError(
                .failure, file: target.name, "the transaction was rolled back: \(cause.conflictText)",
                hint: context.summary.jointTransactions.isEmpty
                    ? "nothing was changed; without --part-rows all, a row that fails is skipped and listed as a conflict"
                    : "nothing was changed; run the command again, or add --triggers fire, which commits in batches")
        }
    }

    private func locked(_ error: ToolError) -> ToolError {
        try? target.rollBack()
        return ToolError(
            .timedOut, file: error.file, "lock wait timeout: \(target.lockHolders())", hint: "run the same command again to resume")
    }

    /// Undoes changes, and commits them.
    ///
    /// - Parameter isUnit: Whether they cannot be divided.
    private func attempt(_ range: Range<Int>, _ writing: Writing, isUnit: Bool) throws(ToolError) {
        let began = Deadline.now
        // The progress is the first change of a transaction: later runs recognise their own transactions by it.
        if !isCounted { try writing.progress.count(after: nil, on: target) }
        isCounted = isOneTransaction
        if isOneTransaction { try target.query("SAVEPOINT kingbus") }
        roundTrip = Deadline.now - began
        try judge(range, lock: range.count == 1 || isOneTransaction ? .waiting : .noWait)
        try undoer.write(inBulk: !isUnit) {}
        // Only the write shows whether a row without a key exists.
        for index in range where undoer[index].verdict == .conflict(.goneWithoutKey) && undoer.changes[index].source.isIndivisible {
            guard range.count == 1 else { throw ToolError(.conflict, file: "", RowJudge.Reason.goneWithoutKey.description) }
        }
        for check in context.tables.guardsForeignKeys ? undoer.foreignKeyChecks() : [] {
            if let text = try check.violation(on: target) { throw ToolError(.conflict, file: "", text) }
        }
        let undone = range.filter { undoer[$0].writes || undoer[$0].verdict == .alreadyOld && !undoer.changes[$0].wasOld }
        try memory.store(undone, of: undoer.changes, context.names, run: writing.progress.run) { !undoer[$0].writes }
        do throws(ToolError) {
            for index in range { try list(index, undoer[index].verdict, writing) }
            // The file has the only copy of the values that are overwritten.
            if context.settings.overwrites { try writing.conflicts.sync() } else { try writing.conflicts.flush() }
            guard !isOneTransaction else { return hasOpenChanges = hasOpenChanges || !undone.isEmpty }
            let written = Deadline.now
            try target.query(undone.isEmpty ? "ROLLBACK" : "COMMIT")
            (commitTime, committed) = (Deadline.now - written, counts)
            if !undone.isEmpty { writing.commits.note() }
        } catch {
            // The rows are counted, so they must not be tried again.
            throw ToolError(
                error.code == .unreachable ? .unreachable : .interrupted, file: error.file, error.reason,
                hint: error.hint ?? "run the same command again to resume")
        }
    }

    private func list(_ index: Int, _ verdict: RowJudge.Verdict, _ writing: Writing) throws(ToolError) {
        try count(verdict, of: index)
        guard let reason = verdict.reason, reason != .postponed else { return }
        let change = undoer.changes[index]
        let present = undoer.decisions.isEmpty ? nil : undoer[index].present
        let columns = reason == .changed ? try changedColumns(of: index).map { "`\($0)`" } : []
        let conflict = ConflictFile.Conflict(
            change: change, present: present,
            reason: reason.description + (columns.isEmpty ? "" : ", in \(columns.joined(separator: ", "))"),
            gtid: context.names[change.source.transaction],
            changedBy: try context.later.lastChange(of: change).flatMap(context.places.name), isOverwritten: !verdict.isConflict)
        try writing.conflicts.append(conflict, undoer.changes.images)
        counts.conflictsPath = writing.conflicts.path
    }
}

extension ToolError {
    /// The reason; for a conflict, with the advice on how to avoid it.
    fileprivate var conflictText: String { if code == .conflict, let hint { "\(reason); \(hint)" } else { reason } }
}
