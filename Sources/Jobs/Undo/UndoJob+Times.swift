import BinlogInput
import Common
import Job
import Terminal

extension UndoJob {
    /// Prints how the times were understood, and checks that each has only one meaning.
    ///
    /// - Throws: `usage` if a time has two meanings, and no operator confirms one.
    package func confirm(_ times: [TypedTime]) throws(ToolError) {
        for time in times { logLine(.notice, time.notice) }
        guard !mode.isRewind else { return }
        for time in times { try time.checkZone(asking: dialogue.operatorQuestion) }
    }
}
