import NIOCore

/// For how long flow control has delayed commits. It is a value without a clock.
struct ThrottlingPeriod {
    /// A shorter time without a delay does not end the period.
    private static let maxGap = TimeAmount.seconds(5)

    private(set) var server = ""
    private(set) var catchUpSeconds = 0.0
    private(set) var times: (first: NIODeadline, last: NIODeadline)?
    private(set) var aboveTargetSince: NIODeadline?

    /// - Parameters:
    ///   - server: the one that sets the rate.
    ///   - seconds: its catch-up time.
    ///   - target: the target lag, in seconds.
    mutating func record(_ server: String, needing seconds: Double, of target: Double, delay: TimeAmount, at now: NIODeadline) {
        guard delay > .zero else { return }
        if !isActive(at: now) { self = ThrottlingPeriod() }
        (self.server, catchUpSeconds, times) = (server, seconds, (times?.first ?? now, now))
        aboveTargetSince = seconds > target ? aboveTargetSince ?? now : nil
    }

    /// Whether an ACK was delayed in the last seconds.
    func isActive(at now: NIODeadline) -> Bool { times.map { now - $0.last <= Self.maxGap } ?? false }
}
