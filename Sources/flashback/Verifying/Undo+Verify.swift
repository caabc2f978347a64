import Common
import ToolArguments

extension Undo {
    /// Compares the rows on a server with what the planned changes left.
    ///
    /// It checks only the last change of each row, and only the keys by which rows are found. For other unique keys and foreign keys, use
    /// `--apply --dry-run`, which takes locks.
    ///
    /// - Parameters:
    ///   - report: Takes a line for each conflict.
    ///   - logLine: Takes messages for the user.
    /// - Returns: Why nothing can be compared, and whether the reason is that names are missing.
    /// - Throws: `conflict` if there are conflicts.
    func verify(
        _ plan: Plan, on target: Target, report: @escaping (String) -> Void, logLine: (LogLevel, String) -> Void
    ) throws(ToolError) -> (obstacles: [String], needsNames: Bool) {
        let survey = try survey(plan)
        let nameless = survey.namelessTables.sorted().map {
            "the columns of \($0.quoted) have no names in the binlog, or other names there"
        }
        guard nameless.isEmpty else { return (nameless, true) }
        let tables = try TargetTables(survey.tables, on: target, changes: false)
        guard tables.obstacles.isEmpty else { return (tables.obstacles, false) }
        let verification = try Verification(survey, folder: temporaryFolder)
        try walk(plan, DemandOutput(verification))
        try target.query("COMMIT")
        try target.query("SET SESSION TRANSACTION ISOLATION LEVEL REPEATABLE READ")
        try target.query("START TRANSACTION WITH CONSISTENT SNAPSHOT, READ ONLY")
        try walk(plan, VerifyOutput(target, verification, survey, logLine: report))
        try target.query("ROLLBACK")
        logLine(
            .notice,
            "\(verification.comparedCount) rows and keys of \(survey.transactionCount) transactions have been compared at \(target.name)")
        guard verification.conflictCount == 0 else {
            throw ToolError(.conflict, file: target.name, "\(verification.conflictCount) rows or keys are not what the changes left")
        }
        return ([], false)
    }
}
