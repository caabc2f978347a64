import Common
import Job
import Terminal

extension UndoEngine {
    /// Compares the rows on a server with what the planned changes left; in the mode ``UndoMode/verifyUndone``, with what they were before.
    ///
    /// It checks only the last change of each row, and only the keys by which rows are found. For other unique keys and foreign keys, use
    /// `--whole-rows --dry-run`, which takes locks.
    ///
    /// - Parameters:
    ///   - report: Takes a line for each conflict.
    ///   - logLine: Takes messages for the user.
    /// - Returns: Why nothing can be compared, and whether the reason is that something is not known.
    /// - Throws: `conflict` if there are conflicts.
    func verify(
        _ plan: Plan, on target: Target, report: @escaping (String) -> Void, logLine: (LogLevel, String) -> Void
    ) throws(ToolError) -> (obstacles: [String], isUndecided: Bool) {
        let isUndone = mode == .verifyUndone
        let summary = try summary(plan)
        guard summary.transactionCount > 0 else {
            throw ToolError(
                .usage, file: "--verify", "no row changes match the filters, so there is nothing to verify",
                hint: isUndone ? "use the same inputs and filters as for the undo" : "use other inputs, or fewer filters")
        }
        let nameless = summary.namelessTables.sorted().map {
            "the column names of \($0.quoted) are missing from the binlog, or differ from those on the server"
        }
        guard nameless.isEmpty else { return (nameless, true) }
        let tables = try TargetTables(summary, on: target, changes: false)
        guard tables.obstacles.isEmpty else { return (tables.obstacles.map(\.text), false) }
        let verification = try Verification(summary, folder: temporaryFolder)
        if isUndone {
            try walk(plan, CheckOutput(UndoneCheck(verification: verification, proof: nil) { _ in }, verification))
        } else {
            try walk(plan, CheckOutput(DemandCheck(verification: verification), verification))
        }
        try target.query("COMMIT")
        try target.query("SET SESSION TRANSACTION ISOLATION LEVEL REPEATABLE READ")
        try target.query("START TRANSACTION WITH CONSISTENT SNAPSHOT, READ ONLY")
        if isUndone {
            let check = UndoneCheck(verification: verification, proof: RowProof(target)) { difference throws(ToolError) in
                if difference.isUncertain { verification.uncertainCount += 1 } else { verification.conflictCount += 1 }
                TerminalLine.clear()
                report(try difference.place?.prefixing(difference.text) ?? difference.text)
            }
            try walk(plan, CheckOutput(check, verification, showing: summary))
        } else {
            try walk(plan, CheckOutput(ChangedCheck(target, verification, logLine: report), verification, showing: summary))
        }
        try target.query("ROLLBACK")
        logLine(
            .notice,
            "compared \(verification.comparedCount) rows and keys of \(Wording.transactions(summary.transactionCount)) on \(target.name)")
        guard verification.conflictCount == 0 else {
            let expected = isUndone ? "their state before the changes" : "their state after the changes"
            throw ToolError(.conflict, file: target.name, "\(verification.conflictCount) rows or keys differ from \(expected)")
        }
        guard verification.uncertainCount > 0 else { return ([], false) }
        let reason =
            "\(verification.uncertainCount) rows without a key are identical to rows that the changes wrote: "
            + "check whether they existed before"
        return ([reason], true)
    }
}

extension EventPlace {
    /// A line of `--verify` about a row of the event.
    func prefixing(_ text: String) throws(ToolError) -> String { "\(path) at byte \(offset)\(try gtid().map { ", \($0)" } ?? ""): \(text)" }
}
