import Common
import Glibc
import Synchronization

/// Shows on the user's terminal how many bytes were processed, how fast, and how long the rest takes. It shows nothing in the first second,
/// and nothing before the first byte, because the user may be asked for a password.
///
///     let meter = ProgressMeter("flashback: reading", of: byteCount)
///     meter?.add(1 << 20)
///     meter?.end()
package final class ProgressMeter: @unchecked Sendable {  // `thread` is used only by the creator and by `end()`.
    private static let firstMilliseconds: UInt64 = 1000
    private static let intervalMilliseconds: UInt64 = 500
    private static let megabyte: UInt64 = 1_000_000

    private let label: String
    private let total: UInt64?
    private let done = Atomic<UInt64>(0)
    private let isEnded = Atomic<Bool>(false)
    private let monitor = Monitor()
    private var thread: WorkerThread?

    /// - Parameters:
    ///   - label: the name of the program and what it does.
    ///   - total: the number of bytes; nil if it is not known.
    /// - Returns: nil if stderr is not a terminal.
    package init?(_ label: String, of total: UInt64?) {
        guard isatty(STDERR_FILENO) == 1 else { return nil }
        self.label = label
        self.total = total
        thread = WorkerThread { [self] in run() }
    }

    /// Counts bytes that were processed. Any thread may call this.
    package func add(_ count: Int) { done.wrappingAdd(UInt64(count), ordering: .relaxed) }

    /// Removes the line for good.
    package func end() {
        guard !isEnded.exchange(true, ordering: .relaxed) else { return }
        monitor.locked { monitor.changed() }
        thread?.join()
    }

    private func run() {
        monitor.locked {
            /// The time of the first bytes, and their number.
            var start: (rate: ProgressRate, done: UInt64)?
            var next = MonotonicTime.inMilliseconds(Self.intervalMilliseconds)
            while !isEnded.load(ordering: .relaxed) {
                if monitor.wait(until: next) { continue }
                let done = done.load(ordering: .relaxed)
                next = .inMilliseconds(Self.intervalMilliseconds)
                if let start {
                    TerminalLine.show("\(label) \(text(done, start.rate, since: start.done))")
                } else if done > 0 {
                    start = (ProgressRate(), done)
                    next = .inMilliseconds(Self.firstMilliseconds)
                }
            }
        }
        TerminalLine.clear()
    }

    private func text(_ done: UInt64, _ rate: ProgressRate, since first: UInt64) -> String {
        let recent = (done - first) / Self.megabyte
        let done = done / Self.megabyte
        guard let total = total.map({ $0 / Self.megabyte }) else { return "\(done) MB, \(rate.text(done: recent, left: nil, unit: " MB"))" }
        let shown = min(done, total)
        return "\(shown) of \(total) MB, \(rate.text(done: recent, left: total - shown, unit: " MB"))"
    }
}

/// The speed of work since it began, and the time that the rest takes at this speed.
package struct ProgressRate: Sendable {
    private let start = MonotonicTime.now

    package init() {}

    /// `812 MB/s, 3 s left`, or without the time if the total is not known.
    ///
    /// - Parameters:
    ///   - done: the amount since the beginning.
    ///   - left: the amount that is left; nil if it is not known.
    ///   - unit: the text after the amount.
    package func text(done: UInt64, left: UInt64?, unit: String) -> String {
        let seconds = max(MonotonicTime.now.seconds(since: start), 0.001)
        let rate = Double(done) / seconds
        let speed = "\(UInt64(rate.rounded()))\(unit)/s"
        guard let left, rate > 0 else { return speed }
        return "\(speed), \(Self.duration(Double(left) / rate)) left"
    }

    static func duration(_ seconds: Double) -> String {
        guard seconds < 360_000 else { return "days" }
        let seconds = Int(seconds.rounded(.up))
        if seconds < 60 { return "\(seconds) s" }
        return seconds < 3600 ? "\(seconds / 60) min \(seconds % 60) s" : "\(seconds / 3600) h \(seconds / 60 % 60) min"
    }
}
