import Common

/// What `--repair` prints before and after its run.
enum RepairText {
    /// What the run will do with the rows, as far as they are now.
    static func plan(_ counts: RepairCounts, _ settings: RepairSettings, triggeredTables: [TableName], hasKeylessTable: Bool) -> [String] {
        let kinds = [
            (counts.unchanged, "unchanged since the incident", "will be repaired"),
            (counts.changedElsewhere, "changed later, in other columns", "will be repaired; those columns are kept"),
            (counts.alreadyOld, "already at the old values", "nothing to do"),
            (counts.remembered, "undone by an earlier run", "nothing to do"),
            (counts.rolledBack, "undone by rollback SQL", "nothing to do"),
            (counts.ofTriggers, "written by triggers", "will be kept"),
            (counts.overwritten, "changed later", "will be overwritten and listed in a file"),
            (counts.conflicts, "in conflict with a later change", "will be skipped and listed in a file"),
        ]
        let rows = kinds.filter { $0.0 > 0 }.map { ["  " + $0.0.counting("row"), $0.1, $0.2] }
        let larger = hasKeylessTable && !settings.limitsScans ? ", or more in a table without a primary key" : ""
        let parts =
            settings.partRows.map { "Commits in batches of up to \(UInt64($0).counting("row"))\(larger)." } ?? "Runs in one transaction."
        let tables = triggeredTables.map(\.quoted).joined(separator: ", ")
        let triggers =
            settings.triggers == .fire
            ? "Triggers fire." : tables.isEmpty ? "No trigger fires." : "The triggers of \(tables.onOneLine) do not fire."
        return ["Current state of the rows:"] + CandidateText.table(rows, rightAligned: [0]) + cause(counts) + [
            "\(parts) \(triggers) Unique and foreign keys may cause more conflicts."
        ]
    }

    private static func cause(_ counts: RepairCounts) -> [String] {
        guard let (column, count) = counts.conflictingColumn else { return [] }
        return [
            "In \(count.counting("row")), only \(column.onOneLine) conflicts. Add --exclude-column to keep that column "
                + "and repair the other columns."
        ]
    }

    /// What a run has committed before an error or Ctrl-C.
    static func interruption(_ counts: RepairCounts) -> [String] {
        let conflicts = counts.conflicts > 0 ? " Skipped: \(counts.conflicts.counting("row")); see \(counts.conflictsPath ?? "")." : ""
        return ["The repair is incomplete. Repaired so far: \(counts.repaired.counting("row")).\(conflicts)"]
    }

    /// What the run has done.
    static func result(_ counts: RepairCounts, _ settings: RepairSettings, takesRunBack: Bool) -> [String] {
        var parts = ["Repaired and verified: \(counts.repaired.counting("row"))."]
        if counts.alreadyOld > 0 { parts.append("Already at the old values: \(counts.alreadyOld.grouped).") }
        if counts.remembered > 0 { parts.append("Undone by an earlier run: \(counts.remembered.grouped).") }
        if counts.rolledBack > 0 { parts.append("Undone by rollback SQL: \(counts.rolledBack.grouped).") }
        if counts.ofTriggers > 0 { parts.append("Written by triggers, and kept: \(counts.ofTriggers.grouped).") }
        var lines = [parts.joined(separator: " ")]
        if counts.remembered > 0, counts.repaired + counts.conflicts == 0 {
            lines.append(
                "To undo them again, first delete the rows with their GTID from \(RunProgress.database).\(RunProgress.memoryTableName).")
        }
        let file = counts.conflictsPath.map { "; see \($0)" } ?? ""
        if counts.overwritten > 0 { lines.append("Later changes were overwritten in \(counts.overwritten.counting("row"))\(file).") }
        guard counts.conflicts > 0 else { return lines }
        lines.append("Skipped because of conflicts: \(counts.conflicts.counting("row"))\(file).")
        if takesRunBack { lines.append("A repair is reverted row by row, so rows related to the skipped ones may have been changed.") }
        let advice =
            settings.overwrites || counts.overwritable == 0
            ? "resolve the causes listed in that file and run the command again"
            : "run the command again with --on-conflict overwrite, which discards their later changes"
        return lines + cause(counts) + ["Correct these rows manually, or \(advice)."]
    }

    /// The selected statements that may be the accident and that no repair can undo, and the way on; empty if there are none.
    static func statements(_ verdict: Verdict) -> [String] {
        let statements = verdict.blockers.filter { !$0.isOfRows && !$0.keepsData }
        guard !statements.isEmpty else { return [] }
        let shown = statements.suffix(maxStatements).map { "    \($0.gtid ?? "\($0.file) at byte \($0.position)"): \($0.reason)".onOneLine }
        let more = statements.count > shown.count ? ["    and \(statements.count - shown.count) earlier ones"] : []
        return ["Not listed, because flashback cannot undo these statements:"] + shown + more + [backupAdvice]
    }

    /// The last line if a selected transaction cannot be undone.
    static func refusal(_ verdict: Verdict) -> String {
        if let ambiguity = verdict.threadAmbiguity {
            return "nothing was changed: \(ambiguity). Without --thread, you can choose from a list."
        }
        if verdict.blockers.allSatisfy(\.obstacle.isOfCascade) {
            return
                "nothing was changed. --ignore-cascades restores only the rows that are in the binlog. That is enough if the transactions "
                + "deleted the child rows explicitly. Otherwise kingbus-ctl restore PARENT CHILD… --before GTID restores all rows from a "
                + "backup."
        }
        let keepsData = verdict.blockers.count(where: \.keepsData) == verdict.blockerCount
        return "nothing was changed. " + (keepsData ? "To exclude these statements, add --type insert,update,delete." : backupAdvice)
    }

    private static let backupAdvice =
        "If a change listed above caused the incident, restore the table from a backup with kingbus-ctl restore TABLE "
        + "--before GTID; see recovery.md."
    private static let maxStatements = 5
}
