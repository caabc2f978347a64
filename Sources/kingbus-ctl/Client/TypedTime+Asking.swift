import ArgumentParser
import BinlogInput
import Common
import Job
import Terminal

extension TypedTime {
    /// The time of a recovery point in the log. Without a zone, it is in UTC.
    ///
    /// - Parameter timeZone: the value of `--time-zone`; nil if it was not given.
    /// - Throws: if the time or the zone is not understood, or if the zone is a short name that misleads, such as BST.
    init(recoveryPoint text: String, option: String, timeZone: String?) throws(ValidationError) {
        do { try self.init(text, option: option, timeZone: timeZone) } catch { throw ValidationError("\(error)") }
    }

    /// Prints on stderr how the time was understood, and checks that it has only one meaning. It prints nothing with `--output json`, since
    /// scripts then read errors from there.
    ///
    /// - Parameter isConfirmed: `--yes`.
    /// - Throws: `usage` if the time has two meanings, and no operator confirms one.
    func confirm(_ connection: ConnectionOptions, isConfirmed: Bool = false) throws(ToolError) {
        if connection.output == .table { LogLevel.notice.logLine(notice, tool: "kingbus-ctl", threshold: connection.logLevel) }
        try checkZone(asking: Dialogue(tool: "kingbus-ctl", isConfirmed: isConfirmed).operatorQuestion)
    }
}
