import BinlogInput
import Common
import Job
import Terminal

extension UndoJob {
    /// Prints how the times were understood. If rows may be changed and a time has a second meaning, it asks on a terminal, and warns
    /// elsewhere.
    ///
    /// - Parameter mayAsk: false with `--yes`.
    /// - Throws: `failure` if the answer is no.
    package func confirm(_ times: [TypedTime], mayAsk: Bool) throws(ToolError) {
        for time in times { logLine(.notice, time.notice) }
        // SQL output is often piped into a client, and the plan of a dry run ends with a command to run.
        let ambiguities = times.compactMap(\.ambiguity)
        guard !ambiguities.isEmpty, mode != .check, !mode.comparesRows else { return }
        if mode.changesRows, mayAsk, !dialogue.isDryRun, dialogue.canAsk {
            return try dialogue.confirm(ambiguities.joined(separator: ". "))
        }
        for ambiguity in ambiguities { logLine(.warning, ambiguity) }
    }
}
