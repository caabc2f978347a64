import NIOCore

/// Tracks for how long flow control has delayed the primary's commits, and for which candidate. ``FlowRule`` updates it for the status.
struct ThrottlingPeriod {
    /// A shorter time without a delay does not end the period.
    private static let maxGap = TimeAmount.seconds(5)

    private(set) var server = ""
    private(set) var catchUpSeconds = 0.0
    private(set) var times: (first: NIODeadline, last: NIODeadline)?
    private(set) var aboveTargetSince: NIODeadline?

    /// `server` is the candidate whose apply rate sets the limit, `seconds` its catch-up time, and `target` the target lag in seconds.
    mutating func record(_ server: String, needing seconds: Double, of target: Double, delay: TimeAmount, at now: NIODeadline) {
        guard delay > .zero else { return }
        if !isActive(at: now) { self = ThrottlingPeriod() }
        self.server = server
        catchUpSeconds = seconds
        times = (times?.first ?? now, now)
        aboveTargetSince = seconds > target ? aboveTargetSince ?? now : nil
    }

    /// Whether an ACK was delayed in the last seconds.
    func isActive(at now: NIODeadline) -> Bool { times.map { now - $0.last <= Self.maxGap } ?? false }
}
