import Common

/// Hands a value from one thread to another one that waits for it.
final class Waiter<Answer: Sendable>: @unchecked Sendable {  // `monitor` protects `value`.
    private let monitor = Monitor()
    private var value: Answer?

    func answer(_ answer: Answer) {
        monitor.locked {
            value = answer
            monitor.changed()
        }
    }

    func wait(until deadline: MonotonicTime) -> Answer? {
        monitor.locked {
            while value == nil, monitor.wait(until: deadline) {}
            return value
        }
    }
}
