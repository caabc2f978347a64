import NIOCore
import NodeBase

/// Computes the delays of semi-sync ACKs for flow control, so that the primary commits at a given rate and lagging replicas can catch up.
/// ``Upstream`` passes each ACK through it. It is a value without a clock.
///
///     if !pacer.hold(end, after: progress, at: now) { send(end) }
///     // At `pacer.nextDue`:
///     if let end = pacer.removeDue(at: now) { send(end) }
///
/// A fixed delay would give another rate for each number of clients, and a rule that searches for the right delay oscillates.
package struct ACKPacer: Sendable {
    /// What flow control allows the writers.
    package struct Limit: Hashable, Sendable {
        /// In units of ``ACKPacer/work(transactions:bytes:)``; more than 0.
        package var workPerSecond: Double
        /// This many transactions per second pass without a delay, whatever their size.
        package var minCommitsPerSecond: Double
        /// The limit ends by itself, so that a replica or a thread that hangs cannot keep the writers slow.
        package var expiry: NIODeadline

        package init(workPerSecond: Double, minCommitsPerSecond: Double = 0, expiry: NIODeadline) {
            self.workPerSecond = workPerSecond
            self.minCommitsPerSecond = minCommitsPerSecond
            self.expiry = expiry
        }

        /// How much unused time the writers can save up for a burst. Without this credit, each pause of a client would lower the rate, and
        /// requests that arrive at random would be delayed even below ``minCommitsPerSecond``.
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
    /// The cap on the delay begins at `first`, and doubles at each `interval` up to ``maxDelay``. The primary is polled more often than
    /// that, so the leader sees sessions pile up while they are still few. At the full delay, a busy site would fill `max_connections`
    /// between two polls.
    private static let ramp: (first: TimeAmount, interval: TimeAmount) = (.milliseconds(2), .milliseconds(250))
    /// After this long without a held ACK, the ``ramp`` begins again.
    private static let maxGap: TimeAmount = .seconds(5)
    /// A replica needs roughly as long for this many bytes of row events as for a commit.
    private static let bytesPerCommit = 8192.0

    /// What a replica must do to apply some transactions. The unit is one small transaction.
    package static func work(transactions: UInt64, bytes: UInt64) -> Double { Double(transactions) + Double(bytes) / bytesPerCommit }

    /// Nil without flow control. Then all held ACKs are due at once.
    var limit: Limit? {
        didSet {
            guard limit == nil else { return }
            charged = nil
            meanDelay = .zero
        }
    }
    /// A moving average over the last ACKs.
    private(set) var meanDelay = TimeAmount.zero
    /// The oldest first.
    private var held = CircularBuffer<(end: UpstreamPosition, due: NIODeadline)>()
    /// The dump's counters at the last ACK under the limit. The next ACK is charged for the difference.
    private var charged: (transactions: UInt64, bytes: UInt64)?
    /// The time at which the limit allows all the work that was charged.
    private var allowedAt = NIODeadline.distantPast
    /// When the first and the last ACK were held since the ``ramp`` last began.
    private var holding: (since: NIODeadline, last: NIODeadline)?

    /// When ``removeDue(at:)`` has the next ACK; nil if none is held.
    var nextDue: NIODeadline? { held.first?.due }

    /// Charges the work since the last ACK against the limit, and holds the ACK for `end` if the writers are too fast.
    /// Returns false if the caller must send the ACK now. That ACK also covers all held ones.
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

    /// Removes the held ACKs that are due, and returns the newest, which covers the others; nil if none is due.
    mutating func removeDue(at now: NIODeadline) -> UpstreamPosition? {
        var end: UpstreamPosition?
        while let due = nextDue, due <= now || limit == nil { end = held.removeFirst().end }
        return end
    }
}
