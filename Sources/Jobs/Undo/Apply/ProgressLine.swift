import Common
import Glibc
import Terminal

/// Shows the progress of work with a known end on the user's terminal, if stderr is a terminal.
struct ProgressLine {
    private static let intervalMilliseconds: UInt64 = 200

    private let isShown = isatty(STDERR_FILENO) == 1
    private let rate = ProgressRate()
    private var next = MonotonicTime.now

    /// Shows a text and the speed, unless the last text was shown just now.
    ///
    /// - Parameters:
    ///   - done: the amount since the beginning, in the given unit.
    ///   - left: the amount that is left.
    mutating func show(_ text: @autoclosure () -> String, done: UInt64, left: UInt64, _ unit: String) {
        guard isShown, case let now = MonotonicTime.now, now >= next else { return }
        next = .inMilliseconds(Self.intervalMilliseconds)
        TerminalLine.show("flashback: \(text()), \(rate.text(done: done, left: left, unit: " \(unit)"))")
    }
}
