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
        /// The limit ends by itself, so that a replica or a thread that hangs cannot keep the writers slow.
        package var expiry: NIODeadline

        package init(workPerSecond: Double, expiry: NIODeadline) { (self.workPerSecond, self.expiry) = (workPerSecond, expiry) }
    }

    /// No ACK is held for longer. This also bounds the number of held ones.
    package static let maxDelay: TimeAmount = .milliseconds(100)
    /// Writers that were below the limit may make up for this much time. Without it, each pause of a client would lower the rate.
    private static let maxCredit = TimeAmount.milliseconds(100)
    /// A replica needs roughly as long for this many bytes of row events as for a commit.
    private static let bytesPerCommit = 8192.0

    /// What a replica must do to apply some transactions. The unit is one small transaction.
    package static func work(transactions: UInt64, bytes: UInt64) -> Double { Double(transactions) + Double(bytes) / bytesPerCommit }

    /// Nil if no ACK is delayed. The held ones are due at once then.
    var limit: Limit? { didSet { if limit == nil { (chargedWork, meanDelay) = (nil, .zero) } } }
    /// A moving average over the last ACKs.
    private(set) var meanDelay = TimeAmount.zero
    /// The oldest first.
    private var held = CircularBuffer<(end: UpstreamPosition, due: NIODeadline)>()
    /// The dump's work at the last ACK under this limit, and the time at which the limit allows that much.
    private var chargedWork: Double?
    private var allowedAt = NIODeadline.distantPast

    /// When ``takeDue(at:)`` has the next ACK; nil if none is held.
    var nextDue: NIODeadline? { held.first?.due }

    /// - Returns: false if the ACK is to be sent now. It then covers the held ones.
    mutating func hold(_ end: UpstreamPosition, after dump: DumpAssembler.Progress, at now: NIODeadline) -> Bool {
        if let limit, now < limit.expiry {
            let work = Self.work(transactions: dump.transactions, bytes: dump.bytes)
            let seconds = min(1, (work - (chargedWork ?? work)) / limit.workPerSecond)
            allowedAt = min(max(allowedAt, now - Self.maxCredit) + .nanoseconds(Int64(seconds * 1e9)), now + Self.maxDelay)
            chargedWork = work
            meanDelay = .nanoseconds((7 * meanDelay.nanoseconds + max(0, (allowedAt - now).nanoseconds)) / 8)
            if allowedAt > now {
                held.append((end, allowedAt))
                return true
            }
        } else {
            limit = nil
        }
        held.removeAll(keepingCapacity: true)
        return false
    }

    /// The newest held ACK that is due; nil if there is none.
    mutating func takeDue(at now: NIODeadline) -> UpstreamPosition? {
        var end: UpstreamPosition?
        while let due = nextDue, due <= now || limit == nil { end = held.removeFirst().end }
        return end
    }
}
