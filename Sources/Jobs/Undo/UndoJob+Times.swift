import BinlogInput
import Terminal

extension UndoJob {
    /// Prints how the times were understood. If rows may be changed and a time has a second meaning, it asks on a terminal, and warns
    /// elsewhere.
    ///
    /// - Parameter mayAsk: false with `--yes`.
    /// - Returns: false if the answer is no.
    package func confirm(_ times: [TypedTime], mayAsk: Bool) -> Bool {
        for time in times { logLine(.notice, time.notice) }
        // SQL output is often piped into a client, and the plan of a dry run ends with a command to run.
        let ambiguities = times.compactMap(\.doubt)
        guard !ambiguities.isEmpty, mode != .check, !mode.comparesRows else { return true }
        let asks = mode.changesRows && !isDryRun && mayAsk && Console.isInteractive
        // No log level hides the reason for a question.
        for ambiguity in ambiguities { logLine(asks ? .error : .warning, ambiguity) }
        guard asks, !Console.confirms() else { return true }
        _ = declined()
        return false
    }
}
