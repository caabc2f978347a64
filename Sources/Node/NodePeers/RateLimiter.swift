import Synchronization

/// Limits the bytes per second of several tasks together.
///
///     try await rateLimiter.wait(for: bytes.count)
package final class RateLimiter: Sendable {
    private let bytesPerSecond: Int
    /// The time at which all bytes so far would be complete at this pace.
    private let next = Mutex(ContinuousClock.now)

    package init(bytesPerSecond: Int) { self.bytesPerSecond = bytesPerSecond }

    /// Returns when the next `byteCount` bytes may be processed.
    ///
    /// - Throws: `CancellationError`.
    package func wait(for byteCount: Int) async throws {
        let time = next.withLock { next in
            let time = max(next, .now)
            next = time + .nanoseconds(Int64(Double(byteCount) / Double(bytesPerSecond) * 1e9))
            return time
        }
        if time > .now { try await Task.sleep(until: time, clock: .continuous) }
    }
}
