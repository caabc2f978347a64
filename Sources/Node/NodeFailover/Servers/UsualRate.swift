import NIOCore

/// The commit rate that a replica has followed without a backlog: the highest mean of five seconds within the last five minutes. Flow
/// control uses it as the floor for throttling. Time with a backlog is left out, so that a batch job of an hour does not erase the rate,
/// and an overload never becomes usual.
struct UsualRate: Hashable, Sendable {
    /// The time between two polls that have seen no backlog.
    private struct Interval: Hashable {
        var transactions: UInt64
        var duration: TimeAmount
    }

    private struct Poll: Hashable {
        var transactions: UInt64
        var missing: UInt64
        var hasBacklog: Bool
        var time: NIODeadline
    }

    private static let window: TimeAmount = .seconds(5)
    private static let maxMinutes: Int = 5
    /// Even a replica that keeps up lacks the newest transactions. The writes of this time, plus this many, are not a backlog.
    private static let inFlight: (seconds: Double, transactions: Double) = (0.25, 3)

    private var lastPoll: Poll?
    /// The fewest intervals that cover the ``window``, the oldest first.
    private var intervals: [Interval] = []
    /// The highest mean of each past minute, the oldest first.
    private var peaks: [Double] = []
    private var currentPeak: Double = 0
    private var currentTime: TimeAmount = .zero

    /// It is 0 if the replica has never been seen to keep up with any writes.
    var commitsPerSecond: Double { peaks.reduce(currentPeak, max) }

    /// The usual rate plus a margin for random variation. The number of requests that arrive at random varies by its square root.
    var protectedCommitsPerSecond: Double { commitsPerSecond + 1.5 * commitsPerSecond.squareRoot() }

    /// Records a poll at which the replica lacks `missing` of the log's `transactions`.
    mutating func record(missing: UInt64, of transactions: UInt64, at now: NIODeadline) {
        guard let last = lastPoll, now > last.time, transactions >= last.transactions else {
            return lastPoll = Poll(transactions: transactions, missing: missing, hasBacklog: missing > 0, time: now)
        }
        let written = transactions - last.transactions
        let duration = now - last.time
        let hasBacklog = Double(missing) > Self.inFlight.transactions + Self.inFlight.seconds * Double(written) / duration.inSeconds
        lastPoll = Poll(transactions: transactions, missing: missing, hasBacklog: hasBacklog, time: now)
        guard !hasBacklog, !last.hasBacklog else { return }
        add(Interval(transactions: written + last.missing - min(missing, written + last.missing), duration: duration))
    }

    /// Call this for a poll at which the server does not replicate. A primary has no backlog, so it would make any rate look usual.
    mutating func interrupt() { lastPoll = nil }

    private mutating func add(_ interval: Interval) {
        intervals.append(interval)
        var duration: TimeAmount = intervals.reduce(.zero) { $0 + $1.duration }
        while duration - intervals[0].duration >= Self.window { duration -= intervals.removeFirst().duration }
        currentPeak = max(currentPeak, Double(intervals.reduce(0) { $0 + $1.transactions }) / max(duration, Self.window).inSeconds)
        currentTime += interval.duration
        guard currentTime >= .minutes(1) else { return }
        peaks = peaks.suffix(Self.maxMinutes - 1) + [currentPeak]
        currentPeak = 0
        currentTime = .zero
    }
}
