import Glibc

/// The end of a wait for a condition.
///
///     let deadline = Deadline(after: .seconds(30))
///     while try !isReady() {
///         guard await deadline.pause() else { throw ToolError(.timedOut, "the server is not ready") }
///     }
package struct Deadline: Sendable {
    /// Nil except in tests with recorded answers. There, pauses take no time, and a busy machine does not change what a job does.
    static let frozenTime = TaskLocal<ContinuousClock.Instant?>(wrappedValue: nil)

    /// The clock for every decision of a job that depends on time.
    package static var now: ContinuousClock.Instant { frozenTime.get() ?? .now }

    private let timeout: Duration
    private let interval: Duration
    private var end: ContinuousClock.Instant

    /// - Parameter interval: the length of one pause.
    package init(after timeout: Duration, pollingEvery interval: Duration = .milliseconds(100)) {
        (self.timeout, self.interval, end) = (timeout, interval, Self.now + timeout)
    }

    package var hasPassed: Bool { Self.now >= end }

    /// Begins the whole time again, for a wait that fails only without progress.
    package mutating func restart() { end = Self.now + timeout }

    /// Sleeps until the next attempt.
    ///
    /// - Returns: false if the deadline had passed, or the task is cancelled.
    package func pause() async -> Bool {
        guard !hasPassed else { return false }
        return await Self.pause(for: interval)
    }

    /// Sleeps until the next attempt of a wait that has no deadline.
    ///
    /// - Returns: false if the task is cancelled.
    @discardableResult
    package static func pause(for interval: Duration) async -> Bool {
        (try? await Task.sleep(for: frozenTime.get() == nil ? interval : .zero)) != nil
    }

    /// Like ``pause()``, but blocks the thread.
    package func pauseThread() -> Bool {
        guard !hasPassed else { return false }
        usleep(UInt32(clamping: Int64(interval / .microseconds(1))))
        return true
    }
}
