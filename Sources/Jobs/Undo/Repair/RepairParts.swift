import Common
import Job
import LogFormat
import MySQLClient
import MySQLWire
import Terminal

/// The schedule of `--repair`: it commits every few thousand rows, and lists the rows that it cannot undo.
///
/// If a part fails, it is rolled back and divided, until a single row shows the cause. So the repair never waits for a locked row while it
/// holds the locks of others, and one refused row does not hold the others back.
final class RepairParts: UndoSchedule {
    /// What all passes of a repair need.
    struct Context {
        let target: Target
        let settings: RepairSettings
        let tables: TargetTables
        let summary: PlanSummary
        let names: TransactionNames
        let later: LaterChanges
        let places: TransactionNames.Places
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

    /// A part should hold its locks no longer. Its size follows the speed of the last one.
    private static let partMilliseconds: UInt64 = 250
    private static let firstPartRows = 500
    private static let maxPartRows = 1 << 16

    let undoer: RowUndoer
    private(set) var counts = RepairCounts()
    private let context: Context
    private var target: Target { context.target }
    private let memory: UndoMemory
    /// Nil for a preview.
    private let writing: Writing?
    /// The rows that have a conflict, and those that a preview has already seen.
    private var seen: FingerprintTable
    private var partRows: Int
    private var transaction: (number: UInt64, name: UInt64) = (0, 0)
    private var isOneTransaction: Bool { context.settings.partRows == nil }
    private var isCounted = false
    /// Whether the one transaction of `--part-rows all` has undone something.
    private var hasOpenChanges = false

    init(_ context: Context, _ memory: UndoMemory, writing: Writing?) throws(ToolError) {
        self.context = context
        self.memory = memory
        self.writing = writing
        undoer = RowUndoer(context.target, context.settings.overwrites ? .overwriting : .columns)
        seen = try FingerprintTable(capacity: 2 * context.summary.rowCount, in: context.temporaryFolder)
        partRows = writing == nil ? Self.maxPartRows : min(context.settings.partRows ?? .max, Self.firstPartRows)
    }

    var isFull: Bool { undoer.changes.all.count >= partRows || undoer.changes.isFull }

    func wants(_ source: RowChanges.Source) -> Bool {
        if source.transaction != transaction.number, !memory.isEmpty {
            transaction = (source.transaction, TransactionNames.digest(context.names[source.transaction]))
        }
        return true
    }

    func takeLast() throws(ToolError) {
        let (changes, last) = (undoer.changes, undoer.changes.all.count - 1)
        try context.later.follow(changes[last])
        if try memory.take(changes[last].digest, of: transaction.name) {
            counts.remembered += 1
            return changes.removeLast()
        }
        let order = try context.later.obstacle(to: changes[last])
        let wasOld = try memory.take(UndoMemory.ofOldRow(changes[last].digest), of: transaction.name)
        let isDeleted = try context.later.hasDeleted(rowOf: changes[last])
        changes[last].isDeleted = isDeleted
        changes[last].laterOrder = order
        changes[last].wasOld = wasOld
    }

    func endTransaction(_ number: UInt64) {}

    func flush() throws(ToolError) {
        defer { undoer.removeAll() }
        let all = undoer.changes.all.indices
        guard !all.isEmpty else { return }
        guard let writing else { return try preview(all) }
        if !isOneTransaction { writing.replicas.wait() }
        let start = Deadline.now
        try repair(all, writing)
        let fitting = UInt64(all.count) * Self.partMilliseconds / max(1, UInt64((Deadline.now - start) / .milliseconds(1)))
        guard all.count >= partRows || fitting < all.count else { return }
        partRows = max(1, min(Int(clamping: fitting), 2 * partRows, context.settings.partRows ?? .max, Self.maxPartRows))
    }

    func finish() throws(ToolError) {
        try flush()
        try writing?.conflicts.sync()
        try target.query("COMMIT")
        if hasOpenChanges { writing?.commits.note() }
    }

    private func judge(_ range: Range<Int>, lock: RowUndoer.Lock) throws(ToolError) {
        var conflicts: Set<Chain> = []
        for index in range where counts.conflicts > 0 {
            let key = undoer.changes[index].key
            if try seen.find(key)?.hasConflict == true { conflicts.insert(key) }
        }
        try undoer.judge(range, lock: lock) { conflicts.contains($0.key) }
    }

    private func count(_ verdict: RowJudge.Verdict, of index: Int) throws(ToolError) {
        switch verdict {
        case .unchanged: counts.unchanged += 1
        case .changedElsewhere: counts.changedElsewhere += 1
        case .alreadyOld: counts.alreadyOld += 1
        case .overwritten: counts.overwritten += 1
        case .conflict:
            counts.conflicts += 1
            if verdict.reason == .changed { counts.overwritable += 1 }
            for key in Set([undoer.changes[index].key, undoer.changes[index].oldKey]) { _ = try seen.update(key) { $0.hasConflict = true } }
        }
    }

    // MARK: - The preview

    private func preview(_ range: Range<Int>) throws(ToolError) {
        try judge(range, lock: .none)
        for index in range {
            var verdict = undoer[index].verdict
            if context.summary.statementCount > 1 {
                // The server does not show yet what the undoing of a later change will make of the row.
                let change = undoer.changes[index]
                if let entry = try seen.find(change.key), !entry.hasConflict, change.laterOrder == nil { verdict = .unchanged }
                _ = try seen.update(change.oldKey) { _ in }
            }
            try count(verdict, of: index)
        }
    }

    // MARK: - The repair

    private func repair(_ range: Range<Int>, _ writing: Writing) throws(ToolError) {
        let deadline = Deadline(after: .seconds(writing.lockSeconds))
        var hasReportedLock = false
        while true {
            do throws(ToolError) { return try attempt(range, writing) } catch {
                let isLock = error.code == .timedOut && target.hasMetLock
                guard error.mayBeOfBulk || isLock && !isOneTransaction else { throw isLock ? locked(error) : error }
                try rollBack(after: error)
                guard range.count == 1 else { break }
                if error.code == .conflict { return try list(range.lowerBound, .conflict(.refused(error.conflictText)), writing) }
                guard isLock else { throw error.located(at: undoer.changes[range.lowerBound].source.place) }
                guard !deadline.hasPassed else { throw locked(error) }
                if !hasReportedLock {
                    let table = undoer.changes[range.lowerBound].table.layout.name.quoted
                    context.logLine(.notice, "waiting for \(table), \(undoer.shownKey(of: range.lowerBound)): \(target.lockHolders())")
                }
                hasReportedLock = true
            }
        }
        let middle = range.lowerBound + range.count / 2
        try repair(range.lowerBound..<middle, writing)
        try repair(middle..<range.upperBound, writing)
    }

    private func rollBack(after cause: ToolError) throws(ToolError) {
        do { try target.query(isOneTransaction ? "ROLLBACK TO kingbus" : "ROLLBACK") } catch {
            guard isOneTransaction, target.session.lastRefusal != nil else { throw error }
            // After some errors the server has rolled back the whole transaction, with its savepoint.
            throw ToolError(
                .failure, file: target.name, "the transaction is rolled back: \(cause.conflictText)",
                hint: "nothing was changed; without --part-rows all, such rows are listed")
        }
    }

    private func locked(_ error: ToolError) -> ToolError {
        try? target.rollBack()
        return ToolError(
            .timedOut, file: error.file, "a row stays locked: \(target.lockHolders())", hint: "run the same command again to continue")
    }

    /// Undoes changes, and commits them.
    private func attempt(_ range: Range<Int>, _ writing: Writing) throws(ToolError) {
        // The progress is the first change of a transaction: later runs recognise their own transactions by it.
        if !isCounted { try writing.progress.count(after: nil, on: target) }
        isCounted = isOneTransaction
        if isOneTransaction { try target.query("SAVEPOINT kingbus") }
        try judge(range, lock: range.count == 1 || isOneTransaction ? .waiting : .noWait)
        try undoer.write(inBulk: true) {}
        for check in context.tables.guardsForeignKeys ? undoer.foreignKeyChecks() : [] {
            if let text = try check.violation(on: target) { throw ToolError(.conflict, file: "", text) }
        }
        let undone = range.filter { undoer[$0].writes || undoer[$0].verdict == .alreadyOld && !undoer.changes[$0].wasOld }
        try memory.store(undone, of: undoer.changes, context.names, run: writing.progress.run) { !undoer[$0].writes }
        do throws(ToolError) {
            for index in range { try list(index, undoer[index].verdict, writing) }
            // The file has the only copy of the values that are overwritten.
            if context.settings.overwrites { try writing.conflicts.sync() } else { try writing.conflicts.flush() }
            if !isOneTransaction { try target.query(undone.isEmpty ? "ROLLBACK" : "COMMIT") }
            if !undone.isEmpty { if isOneTransaction { hasOpenChanges = true } else { writing.commits.note() } }
        } catch {
            // The rows are counted, so they must not be tried again.
            throw ToolError(error.code == .unreachable ? .unreachable : .interrupted, file: error.file, error.reason, hint: error.hint)
        }
    }

    /// The columns of a change that have other values now, or that were changed away and back.
    private func changedColumns(of change: RowChanges.Change, _ present: RowImages.Image?) throws(ToolError) -> [String] {
        guard let present, let after = change.after else { return [] }
        var names: [String] = []
        for position in change.before == nil ? Array(0..<change.table.writtenCount) : change.changed
        where !change.table.isMaintained[position] {
            let isLogged = try context.later.hasChanged(position, after: change)
            if isLogged || !undoer.changes.images.isSame(position, present, after) { names.append("`\(change.table.names[position])`") }
        }
        return names
    }

    private func list(_ index: Int, _ verdict: RowJudge.Verdict, _ writing: Writing) throws(ToolError) {
        try count(verdict, of: index)
        guard let reason = verdict.reason else { return }
        let change = undoer.changes[index]
        let present = undoer.decisions.isEmpty ? nil : undoer[index].present
        let columns = reason == .changed ? try changedColumns(of: change, present) : []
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
