import Common

/// Passes one value to a thread that blocks until the value arrives or a deadline is reached, such as the result of an async task.
final class Waiter<Value: Sendable>: @unchecked Sendable {  // `monitor` protects `value`.
    private let monitor = Monitor()
    private var value: Value?

    func deliver(_ result: Value) {
        monitor.locked {
            value = result
            monitor.changed()
        }
    }

    func wait(until deadline: MonotonicTime) -> Value? {
        monitor.locked {
            while value == nil, monitor.wait(until: deadline) {}
            return value
        }
    }
}
