import ArgumentParser
import Glibc
import Terminal

/// A command with `--output` and `--log-level`, which decide whether it shows progress.
protocol ReportingCommand: AsyncParsableCommand {
    var connection: ConnectionOptions { get }

    /// Whether it has no end that the user could wait for. By default, it has one.
    var runsUntilStopped: Bool { get }
}

extension ReportingCommand {
    var runsUntilStopped: Bool { false }
}

extension ConnectionOptions {
    /// With `--output json`, stderr has only the error.
    var showsProgress: Bool { output == .table && logLevel.includes(.notice) && isatty(STDERR_FILENO) == 1 }

    /// - Parameters:
    ///   - action: what the command does with the bytes, such as `copying`.
    ///   - total: their number; nil if it is not known. It is evaluated only if progress is shown.
    func meter(_ action: String, of total: @autoclosure () -> UInt64?) -> ProgressMeter? {
        showsProgress ? ProgressMeter("kingbus-ctl: \(action)", of: total()) : nil
    }
}
