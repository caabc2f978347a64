import NIOCore

/// The leader's report that even the best failover candidate needs longer to catch up than `--target-lag` allows. ``FlowRule`` produces it,
/// and the nodes show it to the operator.
package struct MissedTarget: Codable, Hashable, Sendable {
    /// Why flow control does not prevent that.
    package enum Reason: String, Codable, Hashable, Sendable {
        /// Commits are throttled, and that is not enough, or not yet.
        case overload
        /// The writers get the ``UsualRate``, which is too much for the candidate now.
        case usualTraffic = "usual_traffic"
        /// The backlog comes from transactions that have committed already.
        case noGain = "no_gain"
        /// Throttling is paused, because connections or row lock waits rose on the primary.
        case pileUp = "pile_up"
    }

    package var server: String
    package var reason: Reason
    /// For how long it has exceeded the target.
    package var seconds: UInt64
}

/// Tracks for how long the best candidate has exceeded the target lag, whether commits are delayed or not. ``FlowRule`` updates it after
/// each poll. It is a value without a clock.
struct ExcessPeriod {
    private var since: NIODeadline?
    private var reason: MissedTarget.Reason = .noGain
    /// Nil unless the target is certainly missed.
    private(set) var report: MissedTarget?

    /// - Parameters:
    ///   - target: the target lag, in seconds.
    ///   - reason: nil keeps the last reason, as in a short stall.
    mutating func record(
        _ server: String, _ progress: ServerProgress, target: Double, reason: MissedTarget.Reason?, isThrottling: Bool, at now: NIODeadline
    ) {
        let age = progress.catchUp.age.inSeconds
        // Without an estimate of the catch-up time, the age of the backlog can begin a period, and a period that has begun continues. A
        // long stall ends the period, because it has its own alert.
        guard progress.catchUp.seconds ?? (since == nil ? age : .infinity) > target,
            progress.stalledSeconds < 2 * ServerProgress.stuckSeconds
        else { return self = ExcessPeriod() }
        let first = since ?? now
        since = first
        self.reason = reason ?? self.reason
        let isCertain = age > target || progress.reliableCatchUpSeconds(isThrottled: isThrottling) != nil
        report = isCertain ? MissedTarget(server: server, reason: self.reason, seconds: UInt64((now - first).inSeconds)) : nil
    }
}
