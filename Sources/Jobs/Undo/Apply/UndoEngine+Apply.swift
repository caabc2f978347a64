import Common
import MySQLWire
import Terminal

extension UndoEngine {
    /// Undoes a plan on a server, or the rest of it if an earlier run was interrupted.
    ///
    /// - Parameters:
    ///   - isDryRun: Whether everything is done in one transaction, which is rolled back.
    ///   - logLine: Takes messages for the user.
    /// - Returns: Why nothing can be undone there. Nothing was changed then.
    func apply(
        _ plan: Plan, on target: Target, isDryRun: Bool, logLine: (LogLevel, String) -> Void
    ) throws(ToolError) -> [String] {
        let summary = try summary(plan)
        let tables = try TargetTables(summary, of: plan, on: target)
        try target.beginUndoing(isExclusive: !isDryRun)
        let known = try RunProgress.undone(summary.run, on: target)
        if known == nil, try RunProgress.isKnownElsewhere(summary.run, on: target) {
            throw ToolError(
                .usage, file: "--disable-log-bin", "an earlier run with the other setting of this option has begun to undo these changes",
                hint: "run the command with the same options as before")
        }
        let undone = known ?? 0
        guard undone < summary.transactionCount else {
            logLine(
                .notice,
                summary.transactionCount == 0
                    ? "there is nothing to undo"
                    : "all \(summary.transactionCount) transactions have been undone before: \(target.progressTable) has the run "
                        + "\(summary.run); delete it there to undo them again")
            return []
        }
        let obstacles = try tables.obstacles.map(\.text) + HistoryCheck(self, plan, summary, tables, on: target).obstaclesToApply()
        guard obstacles.isEmpty else { return obstacles }
        if plan.undoneCount > 0 {
            logLine(
                .notice,
                "the first \(plan.undoneCount) transactions have been undone before, according to \(target.progressTable), and are left out"
            )
        }
        if undone > 0 {
            logLine(.notice, "\(undone) of \(summary.transactionCount) transactions have been undone before, and are left out")
        }
        let count = try undo(plan, summary, tables, on: target, isDryRun: isDryRun, logLine: logLine)
        if count < summary.transactionCount - undone {
            logLine(
                .notice,
                "\(summary.transactionCount - undone - count) transactions have been undone before, by other runs in \(target.progressTable), "
                    + "and are left out")
        }
        logLine(
            .notice,
            isDryRun
                ? "\(count) transactions can be undone at \(target.name); nothing was changed there"
                : "\(count) transactions have been undone at \(target.name)")
        if let change = plan.laterChange {
            logLine(
                .warning,
                "changes that were made after this run was begun are not undone (the first: \(change)); run the command again to undo them")
        }
        return []
    }

    /// How often a transaction is tried if it meets the locks of other sessions.
    private static let lockAttempts = 3

    /// - Returns: The number of transactions of which something was undone.
    private func undo(
        _ plan: Plan, _ summary: PlanSummary, _ tables: TargetTables, on target: Target, isDryRun: Bool, logLine: (LogLevel, String) -> Void
    ) throws(ToolError) -> UInt64 {
        let names = try names(in: plan)
        func schedule(_ ending: WholeTransactions.Ending, _ trialRun: TrialRun) throws(ToolError) -> WholeTransactions {
            let undone = try RunProgress.undone(summary.run, on: target) ?? 0
            let schedule = WholeTransactions(target, tables, summary, ending, undoneBefore: undone)
            schedule.trialRun = trialRun
            schedule.memory = (try UndoMemory(of: names, on: target, temporaryFolder: temporaryFolder), names)
            return schedule
        }
        try tables.announceRowEvents(of: plan, on: target)
        let trialRun = isDryRun ? TrialRun() : try TrialRun(summary, on: target)
        if !trialRun.isEmpty { try walk(plan, ApplyOutput(try schedule(.trial, trialRun), tables, summary)) }
        var ending = WholeTransactions.Ending.rollBack
        if !isDryRun {
            let inputs = plan.inputs.map(\.path)
            ending = .commit(try RunProgress.begin(summary.run, transactions: summary.transactionCount, inputs: inputs, on: target))
            for line in try RunProgress.unfinished(except: summary.run, on: target) { logLine(.warning, line) }
            if let warning = target.filterWarning() { logLine(.warning, warning) }
        }
        var (count, attempts): (UInt64, Int) = (0, 0)
        while true {
            let schedule = try schedule(ending, trialRun)
            do throws(ToolError) {
                try walk(plan, ApplyOutput(schedule, tables, summary))
                return count + schedule.undoneCount
            } catch {
                guard error.code == .timedOut, target.hasMetLock else { throw error }
                var error = error
                error.reason += "; \(target.lockHolders())"
                if !isDryRun { count += schedule.undoneCount }
                attempts = schedule.undoneCount > 0 && !isDryRun ? 1 : attempts + 1
                guard attempts < Self.lockAttempts else { throw error }
                logLine(.warning, "\(error.reason); the transaction is rolled back, and tried again")
            }
        }
    }
}
