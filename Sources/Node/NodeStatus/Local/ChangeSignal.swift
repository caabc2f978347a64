import Synchronization

/// Wakes the admin API's long-polling requests, such as those of proxies, when the state may have changed. Any thread may use it.
///
///     let count = signal.count
///     if !isDone() { await signal.wait(after: count, atMost: .seconds(1)) }
package final class ChangeSignal: Sendable {
    private struct State {
        var count: UInt64 = 0
        var lastID: UInt64 = 0
        var waiting: [UInt64: CheckedContinuation<Void, Never>] = [:]
    }

    private let state = Mutex(State())

    /// The number of changes so far. Read it before the state that may change, so that no change is missed.
    package var count: UInt64 { state.withLock { $0.count } }

    /// Call this after the change.
    package func announce() {
        let waiting = state.withLock { state in
            state.count += 1
            defer { state.waiting = [:] }
            return state.waiting
        }
        for continuation in waiting.values { continuation.resume() }
    }

    /// Returns as soon as ``count`` is higher than the given one, or after `time`. It ignores cancellation, so keep that time short.
    package func wait(after count: UInt64, atMost time: Duration) async {
        let id = state.withLock { state in
            state.lastID += 1
            return state.lastID
        }
        var timer: Task<Void, any Error>?
        await withCheckedContinuation { (continuation: CheckedContinuation<Void, Never>) in
            let waits = state.withLock { state in
                if state.count == count { state.waiting[id] = continuation }
                return state.count == count
            }
            guard waits else { return continuation.resume() }
            timer = Task {
                try await Task.sleep(for: time)
                self.state.withLock { $0.waiting.removeValue(forKey: id) }?.resume()
            }
        }
        timer?.cancel()
    }
}
