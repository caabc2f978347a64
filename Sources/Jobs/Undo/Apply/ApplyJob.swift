import Common
import Job
import Terminal

/// `--whole-rows`: undoes a plan on a server, or the rest of it if an earlier run was interrupted.
struct ApplyJob: PlannedJob {
    private let undo: UndoEngine
    private let plan: Plan
    private let target: Target
    private let summary: PlanSummary
    private let tables: TargetTables
    private let logLine: (LogLevel, String) -> Void
    /// The number of the plan's transactions that an earlier run of the same command has undone.
    private let undoneBefore: UInt64
    /// Why nothing can be undone; one line for each cause.
    private(set) var obstacles: [String] = []

    private var remainingCount: UInt64 { summary.transactionCount - min(undoneBefore, summary.transactionCount) }

    /// Asks the target about the tables and about earlier runs. It changes nothing.
    ///
    /// - Parameter isDryRun: Whether other runs may go on. Otherwise they are locked out, so that the plan stays true.
    init(_ undo: UndoEngine, _ plan: Plan, on target: Target, isDryRun: Bool, logLine: @escaping (LogLevel, String) -> Void)
        throws(ToolError)
    {
        let summary = try undo.summary(plan)
        let tables = try TargetTables(summary, of: plan, on: target, ignoresCascades: undo.ignoresCascades)
        try target.beginUndoing(isExclusive: !isDryRun)
        let known = try RunProgress.undone(summary.run, on: target)
        if known == nil, try RunProgress.isKnownElsewhere(summary.run, on: target) {
            throw ToolError(
                .usage, file: "--disable-log-bin", "an earlier run started to undo these changes with the opposite setting of this option",
                hint: "run the command with the same options as before")
        }
        (self.undo, self.plan, self.target, self.summary, self.tables) = (undo, plan, target, summary, tables)
        self.logLine = logLine
        undoneBefore = known ?? 0
        guard remainingCount > 0 else { return }
        obstacles = try tables.obstacles.map(\.text) + HistoryCheck(undo, plan, summary, tables, on: target).obstaclesToApply()
    }

    /// A dry run undoes everything in one transaction, and rolls it back.
    func propose(in dialogue: Dialogue) throws(ToolError) -> Bool {
        guard remainingCount > 0 else {
            logLine(
                .notice,
                summary.transactionCount == 0
                    ? "there is nothing to undo"
                    : (summary.transactionCount == 1 ? "the transaction was" : "all \(summary.transactionCount) transactions were")
                        + " already undone by run \(summary.run); to repeat the undo, delete that run from \(target.progressTable)")
            return false
        }
        if plan.undoneCount > 0 {
            logLine(
                .notice,
                "skipping \(Wording.transactions(UInt64(plan.undoneCount))) at the beginning, already undone according to \(target.progressTable)"
            )
        }
        if undoneBefore > 0 {
            logLine(.notice, "skipping \(undoneBefore) of \(summary.transactionCount) transactions, which were already undone")
        }
        guard !dialogue.isDryRun else {
            report(try undoTransactions(isDryRun: true), "can be undone on \(target.name); nothing was changed")
            return false
        }
        // No log level hides this before a question.
        if undo.selectsEverything, dialogue.asks {
            logLine(
                .error, "without a filter, all row changes in the inputs are undone; select some with --gtid, or list them with --repair"
            )
        }
        // The plan has only read, but its open transaction would block changes of the tables until the answer.
        if dialogue.asks { try target.query("ROLLBACK") }
        return try dialogue.allows("Undoes \(remainingCount.counting("transaction")) on \(target.name)")
    }

    func perform(in dialogue: Dialogue) throws(ToolError) {
        if dialogue.asks, target.isLogged { try target.checkIsPrimary() }
        let count = try undoTransactions(isDryRun: false)
        report(count, "\(count == 1 ? "has" : "have") been undone on \(target.name)")
    }

    /// - Parameter result: What became of the `count` transactions.
    private func report(_ count: UInt64, _ result: String) {
        if count < remainingCount {
            logLine(
                .notice,
                "skipped \(Wording.transactions(remainingCount - count)) that other runs had already undone (see \(target.progressTable))"
            )
        }
        logLine(.notice, "\(Wording.transactions(count)) \(result)")
    }

    /// How often a transaction is tried if it meets the locks of other sessions.
    private static let lockAttempts = 3

    /// - Returns: The number of transactions of which something was undone.
    private func undoTransactions(isDryRun: Bool) throws(ToolError) -> UInt64 {
        let names = try undo.names(in: plan)
        func schedule(_ ending: WholeTransactions.Ending, _ trialRun: TrialRun) throws(ToolError) -> WholeTransactions {
            let undone = try RunProgress.undone(summary.run, on: target) ?? 0
            let schedule = WholeTransactions(target, tables, summary, ending, undoneBefore: undone)
            schedule.trialRun = trialRun
            schedule.memory = (try UndoMemory(of: names, on: target, temporaryFolder: undo.temporaryFolder), names)
            return schedule
        }
        try tables.announceRowEvents(of: plan, on: target)
        let trialRun = isDryRun ? TrialRun() : try TrialRun(summary, on: target)
        if !trialRun.isEmpty { try undo.walk(plan, ApplyOutput(try schedule(.trial, trialRun), tables, summary)) }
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
                try undo.walk(plan, ApplyOutput(schedule, tables, summary))
                return count + schedule.undoneCount
            } catch {
                guard error.code == .timedOut, target.hasMetLock else { throw error }
                var error = error
                error.reason += "; \(target.lockHolders())"
                if !isDryRun { count += schedule.undoneCount }
                attempts = schedule.undoneCount > 0 && !isDryRun ? 1 : attempts + 1
                guard attempts < Self.lockAttempts else { throw error }
                logLine(.warning, "\(error.reason); the transaction was rolled back and will be retried")
            }
        }
    }
}
