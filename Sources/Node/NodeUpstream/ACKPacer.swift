import NIOCore
import NodeBase

/// Holds ACKs back, so that the primary commits at a given rate. It is a value without a clock.
///
///     if !pacer.hold(end, after: progress, at: now) { send(end) }
///     // At `pacer.nextDue`:
///     if let end = pacer.takeDue(at: now) { send(end) }
///
/// A fixed delay would give another rate for each number of clients, and a rule that searches for the right delay oscillates.
package struct ACKPacer: Sendable {
    /// What flow control allows the writers.
    package struct Limit: Hashable, Sendable {
        /// In units of ``ACKPacer/work(transactions:bytes:)``; more than 0.
        package var workPerSecond: Double
        /// This many transactions pass without a delay, whatever their size.
        package var minCommitsPerSecond: Double
        /// The limit ends by itself, so that a replica or a thread that hangs cannot keep the writers slow.
        package var expiry: NIODeadline

        package init(workPerSecond: Double, minCommitsPerSecond: Double = 0, expiry: NIODeadline) {
            (self.workPerSecond, self.minCommitsPerSecond, self.expiry) = (workPerSecond, minCommitsPerSecond, expiry)
        }

        /// Writers that were below the limit may make up for this much time. Without it, each pause of a client would lower the rate, and
        /// requests that arrive at random would wait below ``minCommitsPerSecond``.
        fileprivate var credit: TimeAmount {
            max(.milliseconds(100), .nanoseconds(Int64(3e9 * minCommitsPerSecond.squareRoot() / max(workPerSecond, minCommitsPerSecond))))
        }

        /// The time in which the limit allows so many transactions and bytes, up to a second.
        fileprivate func time(transactions: UInt64, bytes: UInt64) -> TimeAmount {
            let seconds = ACKPacer.work(transactions: transactions, bytes: bytes) / workPerSecond
            let atMinRate = minCommitsPerSecond > 0 ? Double(transactions) / minCommitsPerSecond : .infinity
            return .nanoseconds(Int64(min(1, seconds, atMinRate) * 1e9))
        }
    }

    /// No ACK is held for longer. This also bounds the number of held ones.
    package static let maxDelay: TimeAmount = .milliseconds(100)
    /// The longest delay begins small, and doubles at this interval. The primary is polled more often than that, so the leader sees sessions
    /// pile up while they are still few. At the full delay, a busy site would fill `max_connections` between two polls.
    private static let ramp: (first: TimeAmount, interval: TimeAmount) = (.milliseconds(2), .milliseconds(250))
    /// After this long without a held ACK, the ``ramp`` begins again.
    private static let maxGap: TimeAmount = .seconds(5)
    /// A replica needs roughly as long for this many bytes of row events as for a commit.
    private static let bytesPerCommit = 8192.0

    /// What a replica must do to apply some transactions. The unit is one small transaction.
    package static func work(transactions: UInt64, bytes: UInt64) -> Double { Double(transactions) + Double(bytes) / bytesPerCommit }

    /// Nil if no ACK is delayed. The held ones are due at once then.
    var limit: Limit? { didSet { if limit == nil { (charged, meanDelay) = (nil, .zero) } } }
    /// A moving average over the last ACKs.
    private(set) var meanDelay = TimeAmount.zero
    /// The oldest first.
    private var held = CircularBuffer<(end: UpstreamPosition, due: NIODeadline)>()
    /// The dump's progress at the last ACK under this limit, and the time at which the limit allows that much.
    private var charged: (transactions: UInt64, bytes: UInt64)?
    private var allowedAt = NIODeadline.distantPast
    /// The first and the last held ACK since the last gap.
    private var holding: (since: NIODeadline, last: NIODeadline)?

    /// When ``takeDue(at:)`` has the next ACK; nil if none is held.
    var nextDue: NIODeadline? { held.first?.due }

    /// - Returns: false if the ACK is to be sent now. It then covers the held ones.
    mutating func hold(_ end: UpstreamPosition, after dump: DumpAssembler.Progress, at now: NIODeadline) -> Bool {
        if let limit, now < limit.expiry {
            let last = charged ?? (dump.transactions, dump.bytes)
            let time = limit.time(transactions: dump.transactions - last.transactions, bytes: dump.bytes - last.bytes)
            let since = holding.flatMap { now - $0.last < Self.maxGap ? $0.since : nil } ?? now
            allowedAt = min(max(allowedAt, now - limit.credit) + time, now + Self.longestDelay(after: now - since))
            charged = (dump.transactions, dump.bytes)
            meanDelay = .nanoseconds((7 * meanDelay.nanoseconds + max(0, (allowedAt - now).nanoseconds)) / 8)
            if allowedAt > now {
                held.append((end, allowedAt))
                holding = (since, now)
                return true
            }
        } else {
            limit = nil
        }
        held.removeAll(keepingCapacity: true)
        return false
    }

    private static func longestDelay(after time: TimeAmount) -> TimeAmount {
        min(maxDelay, .nanoseconds(ramp.first.nanoseconds << min(16, time.nanoseconds / ramp.interval.nanoseconds)))
    }

    /// The newest held ACK that is due; nil if there is none.
    mutating func takeDue(at now: NIODeadline) -> UpstreamPosition? {
        var end: UpstreamPosition?
        while let due = nextDue, due <= now || limit == nil { end = held.removeFirst().end }
        return end
    }
}
