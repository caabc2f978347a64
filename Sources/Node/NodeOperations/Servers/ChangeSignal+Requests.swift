import NodeStatus
import ServiceLifecycle

extension ChangeSignal {
    /// A waiting request notices after this time that the node stops, or that its client has left.
    private static let maxPause = Duration.milliseconds(250)

    /// Reads a value now and after each change, for a request that waits for news.
    ///
    /// - Returns: the first value that is news; the last one at the deadline, or if the node stops.
    func value<Value>(of read: () -> Value, until deadline: ContinuousClock.Instant, isNews: (Value) -> Bool) async -> Value {
        while true {
            let changes = count
            let value = read()
            // A stopping node still answers its requests, and must not wait for this one.
            guard !isNews(value), .now < deadline, !Task.isCancelled, !Task.isShuttingDownGracefully else { return value }
            await wait(after: changes, atMost: min(Self.maxPause, deadline - .now))
        }
    }
}
