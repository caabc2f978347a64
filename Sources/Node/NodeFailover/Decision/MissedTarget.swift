import NIOCore

/// The leader's report to the operator that even the best failover candidate needs longer to catch up than `--target-lag` allows.
package struct MissedTarget: Codable, Hashable, Sendable {
    /// Why flow control does not prevent that.
    package enum Reason: String, Codable, Hashable, Sendable {
        /// Commits are throttled, and that is not enough, or not yet.
        case overload
        /// Throttling never goes below the writers' ``UsualRate``, and that rate is too much for the candidate now.
        case usualTraffic = "usual_traffic"
        /// The present writes do not overload the candidate. The backlog comes from an earlier burst, so throttling would gain nothing.
        case noGain = "no_gain"
        /// Throttling is paused, because connections or row lock waits rose on the primary.
        case pileUp = "pile_up"
    }

    package var server: String
    package var reason: Reason
    /// For how long the best candidate, which may have changed meanwhile, has exceeded the target.
    package var seconds: UInt64
}

/// Tracks for how long the best candidate has exceeded the target lag, throttled or not. ``FlowRule`` updates it after each poll.
struct ExcessPeriod {
    private var since: NIODeadline?
    private var reason: MissedTarget.Reason = .noGain
    /// Nil unless the target is certainly missed.
    private(set) var report: MissedTarget?

    /// `target` is the target lag in seconds. A nil `reason` keeps the last one, as in a short stall.
    mutating func record(
        _ server: String, _ progress: ServerProgress, target: Double, reason: MissedTarget.Reason?, isThrottling: Bool, at now: NIODeadline
    ) {
        let age = progress.catchUp.age.inSeconds
        // Without an estimate of the catch-up time, a period that has begun continues, and the age of the backlog can begin one.
        let isExceeded = progress.catchUp.seconds.map { $0 > target } ?? (since != nil || age > target)
        // A long stall ends the period, because it has its own alert.
        guard isExceeded, progress.stalledSeconds < 2 * ServerProgress.stuckSeconds else { return self = ExcessPeriod() }
        let first = since ?? now
        since = first
        self.reason = reason ?? self.reason
        let isCertain = age > target || progress.reliableCatchUpSeconds(isThrottled: isThrottling) != nil
        report = isCertain ? MissedTarget(server: server, reason: self.reason, seconds: UInt64((now - first).inSeconds)) : nil
    }
}
