import Common

/// Lets other threads wake or stop a loop such as the ``DecisionLoop``, which sleeps here between two steps. A wake-up that comes during a
/// step is kept, so the loop never sleeps through an event.
package final class WakeSignal: @unchecked Sendable {  // `lock` protects the two flags.
    private let lock = Monitor()
    private var isWoken = false
    private var hasStopped = false

    package init() {}

    /// Whether the node is shutting down.
    var isStopped: Bool { lock.locked { hasStopped } }

    package func wake() {
        lock.locked {
            isWoken = true
            lock.changed()
        }
    }

    package func stop() {
        lock.locked {
            hasStopped = true
            lock.changed()
        }
    }

    /// Sleeps until a wake-up, the stop, or the timeout, and returns false after the stop. Only the loop calls this.
    package func sleep(atMostMilliseconds timeout: UInt64) -> Bool {
        lock.locked {
            let deadline = MonotonicTime.inMilliseconds(timeout)
            while !isWoken, !hasStopped, lock.wait(until: deadline) {}
            isWoken = false
            return !hasStopped
        }
    }

    /// Blocks until the condition is false, even after the stop. The condition is checked at each wake-up, and must not use this signal.
    func wait(while condition: () -> Bool) {
        lock.locked { while condition() { _ = lock.wait(until: .inMilliseconds(250)) } }
    }
}
