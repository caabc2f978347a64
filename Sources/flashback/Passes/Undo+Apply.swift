import Common
import MySQLWire
import Terminal

extension Undo {
    /// Undoes a plan on a server, or the rest of it if an earlier run was interrupted.
    ///
    /// - Parameters:
    ///   - isDryRun: Whether everything is done in one transaction, which is rolled back.
    ///   - logLine: Takes messages for the user.
    /// - Returns: Why nothing can be undone there. Nothing was changed then.
    func apply(
        _ plan: Plan, on target: Target, isDryRun: Bool, logLine: (LogLevel, String) -> Void
    ) throws(ToolError) -> [String] {
        let survey = try survey(plan)
        let known = try RunProgress.undone(survey.run, on: target)
        if known == nil, try RunProgress.isKnownElsewhere(survey.run, on: target) {
            throw ToolError(
                .usage, file: "--disable-log-bin", "an earlier run with the other setting of this option has begun to undo these changes",
                hint: "run the command with the same options as before")
        }
        let undone = known ?? 0
        guard undone < survey.transactionCount else {
            logLine(
                .notice,
                survey.transactionCount == 0
                    ? "there is nothing to undo"
                    : "all \(survey.transactionCount) transactions have been undone before: \(target.progressTable) has the run "
                        + "\(survey.run); delete it there to undo them again")
            return []
        }
        let tables = try TargetTables(survey.tables, on: target, changes: true)
        guard tables.obstacles.isEmpty else { return tables.obstacles }
        if plan.undoneCount > 0 {
            logLine(
                .notice,
                "the first \(plan.undoneCount) transactions have been undone before, according to \(target.progressTable), and are left out"
            )
        }
        if undone > 0 { logLine(.notice, "\(undone) of \(survey.transactionCount) transactions have been undone before, and are left out") }
        // If the server logged statements instead of rows, and several rows are equal, a replica might change another one of them.
        if let format = try target.query("SHOW SESSION VARIABLES LIKE 'binlog_format'").text(row: 0, column: 1), format != "ROW" {
            do throws(ToolError) { try target.query("SET @@SESSION.binlog_format='ROW'") } catch {
                // With MIXED, the server itself logs such statements as rows.
                guard format == "MIXED" else { throw error }
            }
        }
        var progress: RunProgress?
        var trialRun = TrialRun()
        if !isDryRun {
            trialRun = try TrialRun(survey, on: target)
            if !trialRun.isEmpty {
                var output = ApplyOutput(target, tables, survey, keepsLaterRows: false, progress: nil, undoneBefore: undone)
                output.trialRun = trialRun
                output.isTrialRun = true
                try walk(plan, output)
            }
            progress = RunProgress(run: survey.run, on: target)
            if known == nil {
                progress = try RunProgress.begin(
                    survey.run, transactions: survey.transactionCount, inputs: plan.inputs.map(\.path), on: target)
            }
            for line in try RunProgress.unfinished(except: survey.run, on: target) { logLine(.warning, line) }
            // Ends the transaction of the queries. The next statement begins the first transaction to undo.
            try target.query("COMMIT")
        }
        var output = ApplyOutput(target, tables, survey, keepsLaterRows: plan.keepsLaterRows, progress: progress, undoneBefore: undone)
        output.trialRun = trialRun
        try walk(plan, output)
        let count = survey.transactionCount - undone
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

    /// The size and the identity of a plan.
    func survey(_ plan: Plan) throws(ToolError) -> Survey {
        let survey = Survey()
        try walk(plan, SurveyOutput(survey))
        return survey
    }
}
