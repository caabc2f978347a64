import ClusterAPI
import Common
import Job
import MySQLClient

extension RestoreRequest {
    /// Runs a drill, and records its result in the cluster. With `--from`, there is no cluster. Without a backup, this removes
    /// the records.
    ///
    /// - Parameters:
    ///   - every: the cluster raises an alert if no drill has passed for this long; nil keeps its setting.
    ///   - compared: returns the login at the server to compare with. Its error is recorded as a failed drill.
    package func runDrill(_ log: LogSource, everySeconds every: UInt64?, compared: () throws(ToolError) -> Credentials?)
        async throws(ToolError)
    {
        let client = log.isCluster ? log.client : nil
        guard let backup else {
            guard let client else { throw ToolError(.usage, "--forget cannot be used with --from") }
            guard try dialogue.allows("Removes the results of all drills, and ends their alerts", needsYes: false) else { return }
            let answer = try await client.request(API.forgetDrills)
            try dialogue.print(result: try answer.decoded()) {
                (answer.raw.changedCluster.map { "\($0): " } ?? "") + "The cluster has forgotten its drills.\n"
            }
            return
        }
        try await client?.checkDrillReports()
        let result: DrillJob.Result
        let answer: DrillAnswer?
        do throws(ToolError) {
            let compared = try compared()
            let restoreLog = try await RestoreLog(log, dialogue: dialogue, login: login)
            let start = ContinuousClock.now
            let proved = try await withReplay(of: restoreLog, isDrill: true) { replay async throws(ToolError) in
                try await DrillJob(replay, compared: compared, zone: zone, since: start).run(in: dialogue)
            }
            guard let proved else { return }
            result = proved
            // Without a time, the status shows the name, and so says that only some tables are proved.
            let backupTime = tables.isEmpty ? result.backup.microseconds.map { $0 / 1_000_000 } : nil
            let report = DrillReport(
                passed: backup + (tables.isEmpty ? "" : " (only \(TableSelection(names: tables).text))"),
                backupGTIDSet: result.backup.gtidSet,
                backupTime: backupTime, restoredGTIDSet: result.restoredGTIDSet,
                seconds: result.seconds,
                compared: result.comparedWith != nil, everySeconds: every)
            answer = try await client?.call(API.recordDrill, report)
        } catch {
            guard !dialogue.isDryRun else { throw error }
            let reason = error.message.replacing("nothing was changed: ", with: "")
            do throws(ToolError) {
                // Every reader of the status sees the record. MySQL's errors quote values of rows, and statements with password hashes.
                let shown = reason.replacing(/(?s)\s'.*/, with: " …")
                _ = try await client?.request(API.recordDrill, DrillReport(failed: backup, reason: shown, everySeconds: every))
            } catch {
                dialogue.warn("the failed drill was not recorded: \(error)")
            }
            throw ToolError(error.code, "the drill has failed: \(reason)", hint: error.hint)
        }
        try dialogue.print(result: result) {
            TerminalText.lines(result.text) + (answer.map { "The cluster: \($0.summary)\n" } ?? "With --from, no cluster records this.\n")
        }
    }
}
