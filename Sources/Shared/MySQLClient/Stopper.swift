import Common

/// Lets one thread end the waiting of another one, now or later, on any connection.
package final class Stopper: Sendable {
    private final class State: @unchecked Sendable {  // Used only inside the monitor.
        var isStopped = false
        var interrupter: MySQLConnection.Interrupter?
    }

    private let monitor = Monitor()
    private let state = State()

    package init() {}

    package var isStopped: Bool { monitor.locked { state.isStopped } }

    /// Ends the waiting. Any thread may call this, any number of times.
    package func stop() {
        monitor.locked {
            state.isStopped = true
            monitor.changed()
            state.interrupter?.interrupt()
        }
    }

    /// Waits. Returns false if the waiting was ended.
    package func pause(milliseconds: UInt64) -> Bool {
        let deadline = MonotonicTime.inMilliseconds(milliseconds)
        return monitor.locked {
            while !state.isStopped, monitor.wait(until: deadline) {}
            return !state.isStopped
        }
    }

    /// From now on, the thread waits for this connection.
    package func watch(_ connection: MySQLConnection) {
        monitor.locked {
            state.interrupter = connection.interrupter
            if state.isStopped { connection.interrupter.interrupt() }
        }
    }
}
