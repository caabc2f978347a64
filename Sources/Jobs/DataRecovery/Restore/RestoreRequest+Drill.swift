import ClusterAPI
import Common
import Job
import MySQLClient

/// What the cluster is to expect of a selection's drills, in seconds. Nil keeps its setting, and 0 removes it.
package struct DrillSchedule: Sendable {
    /// It raises an alert if there was no drill for this long.
    let every: UInt64?
    /// It keeps the log for proved backups that reach so far back.
    let window: UInt64?
    /// It raises an alert if the proved backup is older.
    let maxAge: UInt64?

    package init(every: UInt64?, window: UInt64?, maxAge: UInt64?) { (self.every, self.window, self.maxAge) = (every, window, maxAge) }

    fileprivate func completing(_ report: DrillReport, of selection: TableSelection) -> DrillReport {
        var report = report
        report.everySeconds = every.map(AgeAmount.init(seconds:))
        (report.selection, report.excluded) = (selection.recordName, TableSelection.text(of: selection.excluded))
        (report.windowSeconds, report.maxAgeSeconds) = (window.map(AgeAmount.init(seconds:)), maxAge.map(AgeAmount.init(seconds:)))
        return report
    }
}

extension RestoreRequest {
    /// Runs a drill of the newest backup, and records its result in the cluster. With `--from`, there is no cluster. Without a backup, this
    /// removes the records.
    ///
    /// - Parameter compared: returns the login at the server to compare with. Its error is recorded as a failed drill.
    package func runDrill(_ log: LogSource, _ schedule: DrillSchedule, compared: () throws(ToolError) -> Credentials?)
        async throws(ToolError)
    {
        let client = log.isCluster ? log.client : nil
        guard var path = backup else { return try await forgetDrills(client) }
        let selection = selection(ignoresLetterCase: false)
        try await client?.checkDrillReports()
        let report: @Sendable (String, String) -> DrillReport = { path, reason in
            schedule.completing(DrillReport(failed: path, reason: reason), of: selection)
        }
        if !dialogue.isDryRun, let client, case let stopped = report(path, "the drill was terminated by a signal") {
            StopCleanup.change { $0.lastWords["drill"] = { _ = try? await client.request(API.recordDrill, stopped) } }
        }
        defer { StopCleanup.change { $0.lastWords["drill"] = nil } }
        let result: DrillJob.Result
        let answer: DrillAnswer?
        do throws(ToolError) {
            let compared = try compared()
            let restoreLog = try await RestoreLog(log, dialogue: dialogue, login: login)
            let start = ContinuousClock.now
            path = try backups(for: restoreLog)[0].path
            if path != backup { dialogue.show(["Using \(path) …"]) }
            let proved = try await withReplay(of: path, restoreLog, isDrill: true) { replay async throws(ToolError) in
                try await DrillJob(replay, compared: compared, zone: zone, since: start).run(in: dialogue)
            }
            guard let proved else { return }
            result = proved
            let passed = DrillReport(
                passed: path, backupGTIDSet: result.backup.gtidSet, backupTime: result.backup.time, restoredGTIDSet: result.restoredGTIDSet,
                seconds: result.seconds, compared: result.comparedWith != nil)
            answer = try await client?.call(API.recordDrill, schedule.completing(passed, of: selection))
        } catch {
            guard !dialogue.isDryRun else { throw error }
            let reason = error.message.replacing("nothing was changed: ", with: "")
            do throws(ToolError) {
                // Every reader of the status sees the record. MySQL's errors quote values of rows, and statements with password hashes.
                _ = try await client?.request(API.recordDrill, report(path, reason.replacing(/(?s)\s'.*/, with: " …")))
            } catch {
                dialogue.warn("the cluster did not record the failed drill: \(error)")
            }
            throw ToolError(error.code, "the restore drill failed: \(reason)", hint: error.hint)
        }
        let summary = answer.map { $0.selections?.first { $0.selection == selection.recordName }?.summary ?? $0.summary }
        try dialogue.print(result: result) {
            TerminalText.lines(result.text + (summary.map { "The cluster: \($0)\n" } ?? "With --from, the result is not recorded.\n"))
        }
    }

    private func forgetDrills(_ client: AdminClient?) async throws(ToolError) {
        guard let client else { throw ToolError(.usage, "--forget cannot be used with --from") }
        let name = selection(ignoresLetterCase: false).recordName
        let present = try await client.call(API.drill)
        let isOfOne = !tables.isEmpty && present.selections != nil
        let drills = isOfOne ? "the restore drills of \(name)" : "all restore drills"
        let holdsLog = present.heldUntil != nil
        let loss = holdsLog ? "; the log that is kept only for their backups is then purged" : ""
        guard try dialogue.allows("Removes the results of \(drills), and clears their alerts\(loss)", needsYes: holdsLog) else { return }
        let answer = try await client.request(isOfOne ? API.forgetSelection(name) : API.forgetDrills)
        try dialogue.print(result: try answer.decoded()) {
            (answer.raw.changedCluster.map { "\($0): " } ?? "") + "Removed the results of \(drills).\n"
        }
    }
}
