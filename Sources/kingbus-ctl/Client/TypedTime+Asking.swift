import ArgumentParser
import BinlogInput
import Terminal

extension TypedTime {
    /// The time of a recovery point in the log. Without a zone, it is in UTC.
    ///
    /// - Parameter timeZone: the value of `--time-zone`; nil if it was not given.
    /// - Throws: if the time or the zone is not understood, or if the zone is a short name that misleads, such as BST.
    init(recoveryPoint text: String, option: String, timeZone: String?) throws(ValidationError) {
        do { try self.init(text, option: option, timeZone: timeZone) } catch { throw ValidationError("\(error)") }
    }

    /// Prints on stderr how the time was understood. It prints nothing with `--output json`, since scripts then read errors from there.
    func report(_ connection: ConnectionOptions) {
        if connection.output == .table { LogLevel.notice.logLine(notice, tool: "kingbus-ctl", threshold: connection.logLevel) }
    }
}
