import Common

/// What `--repair` prints before and after its run.
enum RepairText {
    /// What the run will do with the rows, as far as they are now.
    static func plan(_ counts: RepairCounts, _ settings: RepairSettings, triggeredTables: [TableName], deletesRows: Bool) -> [String] {
        let kinds = [
            (counts.unchanged, "as the accident left them", "will be repaired"),
            (counts.changedElsewhere, "changed since, in other columns", "will be repaired; those columns stay"),
            (counts.alreadyOld, "with their old values already", "nothing to do"),
            (counts.remembered, "undone by an earlier run", "nothing to do"),
            (counts.overwritten, "changed since", "will be overwritten, and listed in a file"),
            (counts.conflicts, "in conflict with a later change", "will be left alone, and listed in a file"),
        ]
        let rows = kinds.filter { $0.0 > 0 }.map { ["  " + $0.0.counting("row"), $0.1, $0.2] }
        let parts = settings.partRows.map { "In parts of up to \(UInt64($0).counting("row"))." } ?? "In one transaction."
        let tables = triggeredTables.map(\.quoted).joined(separator: ", ")
        let triggers = tables.isEmpty ? "No trigger fires." : "The triggers of \(tables.onOneLine) do not fire."
        let deletion = deletesRows ? ["Rows that these changes have inserted will be DELETED."] : []
        return CandidateText.table(rows, rightAligned: [0]) + deletion + ["\(parts) \(triggers) Unique and foreign keys may add conflicts."]
    }

    /// What the run has done.
    static func result(_ counts: RepairCounts, _ settings: RepairSettings) -> [String] {
        var parts = ["Repaired and checked: \((counts.unchanged + counts.changedElsewhere + counts.overwritten).counting("row"))."]
        if counts.alreadyOld > 0 { parts.append("Had their old values already: \(counts.alreadyOld.grouped).") }
        if counts.remembered > 0 { parts.append("Undone by an earlier run: \(counts.remembered.grouped).") }
        var lines = [parts.joined(separator: " ")]
        if counts.remembered > 0, counts.unchanged + counts.changedElsewhere + counts.overwritten + counts.conflicts == 0 {
            lines.append(
                "To undo them again, first delete the rows with their GTID from \(RunProgress.database).\(RunProgress.memoryTableName).")
        }
        let file = counts.conflictsPath.map { "; see \($0)" } ?? ""
        if counts.overwritten > 0 { lines.append("Later changes were overwritten in \(counts.overwritten.counting("row"))\(file).") }
        guard counts.conflicts > 0 else { return lines }
        lines.append("Left alone for your decision: \(counts.conflicts.counting("row"))\(file).")
        let advice = settings.overwrites || counts.overwritable == 0 ? "" : ", or add --on-conflict overwrite to that command"
        return lines + ["Correct them by hand\(advice)."]
    }

    /// The selected statements that may be the accident and that no repair can undo, and the way on; empty if there are none.
    static func statements(_ verdict: Verdict) -> [String] {
        let statements = verdict.blockers.filter { !$0.isOfRows && !$0.onlyCreates }
        guard !statements.isEmpty else { return [] }
        let shown = statements.suffix(maxStatements).map { "    \($0.gtid ?? "\($0.file) at byte \($0.position)"): \($0.reason)".onOneLine }
        let more = statements.count > shown.count ? ["    and \(statements.count - shown.count) earlier ones"] : []
        return ["Not in the list, because flashback cannot undo it:"] + shown + more + [backupAdvice]
    }

    /// The last line if a selected transaction cannot be undone.
    static func refusal(_ verdict: Verdict) -> String {
        if let ambiguity = verdict.threadAmbiguity {
            return "nothing was changed: \(ambiguity). Without --thread, you can choose from a list."
        }
        let onlyCreates = verdict.blockers.count(where: \.onlyCreates) == verdict.blockerCount
        return "nothing was changed. " + (onlyCreates ? "To leave out CREATE statements, add --type insert,update,delete." : backupAdvice)
    }

    private static let backupAdvice =
        "If that is the accident, kingbus-ctl restore TABLE --before GTID brings the table back from a backup; see recovery.md."
    private static let maxStatements = 5
}
