import NIOCore
import NodeUpstream

/// Estimates from a series of polls how long a replica needs to apply its backlog, for flow control and the choice of a candidate.
///
/// Each poll gives the end of the cluster log and the number of transactions that the replica lacks. The estimate is the backlog divided by
/// the recent apply rate. Both are measured in *work*, which counts transactions and bytes; see ``ACKPacer/work(transactions:bytes:)``.
///
/// `Seconds_Behind_Source` cannot replace this. It is the age of the oldest missing transaction, which grows only after the backlog has
/// grown, and does not show how fast the replica applies.
package struct CatchUp: Hashable, Sendable {
    /// The end of the log at one poll: the transactions and the work since the log began.
    private struct Mark: Hashable {
        var transactions: UInt64
        var work: Double
        var time: NIODeadline
        /// How fast the log grew up to here. It is infinite for what was written before the first poll, which may have been any burst.
        var workPerSecond: Double
    }

    /// The time between two polls at which the replica had advanced, and what it applied in that time.
    private struct Step: Hashable {
        var duration: TimeAmount
        var transactions: UInt64
        var work: Double
        var hasPause: Bool
        /// The highest ``Mark/workPerSecond`` among the transactions of this step.
        var writeRate: Double

        var isStall: Bool { duration >= CatchUp.stallTime }
    }

    /// The apply rate is the mean over this time.
    private static let window = TimeAmount.seconds(2)
    /// If the replica pauses this often within this time, the pauses are part of the load, as with the chunks of a batch job. The apply
    /// rate is then the mean over this longer time, including the pauses.
    private static let recurring = (pauses: 3, window: TimeAmount.seconds(10))
    /// Stalls are part of the load, too, if there are `recurring.pauses` of them within this time.
    private static let stallWindow = TimeAmount.seconds(60)
    /// A replica that applies nothing for this long is stalled. Polls are at most a second apart.
    static let stallTime = TimeAmount.milliseconds(1500)
    private static let pauseTime = TimeAmount.milliseconds(500)
    /// A replica commits in groups, so the rate of a shorter time can be far off.
    private static let minSpan = TimeAmount.milliseconds(150)
    /// A replica that keeps up shows only the write rate, not what it could apply. It is assumed to manage this much work a second.
    private static let minIdleRate = 100.0
    private static let maxMarks = 256
    /// Writes below this share of the highest rate in the backlog are another load, such as the usual traffic after a batch job.
    private static let sameLoadShare: Double = 2.0 / 3

    /// The work that the replica has yet to apply.
    private(set) var backlog: Double = 0
    /// The time that the replica needs for the backlog; nil if it is stalled, or too few polls have seen it advance.
    package private(set) var seconds: Double?
    /// Whether the replica still lacks transactions that the log had at the previous poll. It then applies as fast as it can.
    private(set) var isAtLimit: Bool = false
    /// The work that the replica applies in a second; nil unless it ``isAtLimit`` and advances steadily.
    private(set) var fullRate: Double?
    /// The time of the last poll at which the replica had advanced, or had kept up.
    private(set) var advancedAt: NIODeadline = .distantPast
    private(set) var writeRate: WriteRate = WriteRate()

    /// The end of the log at earlier polls, the oldest first. They give the bytes of the backlog without reading the log.
    private var marks: [Mark] = []
    private var steps: [Step] = []
    private var polledAt: NIODeadline?
    /// The number of the log's transactions that the replica had at the last poll.
    private var applied: UInt64 = 0

    /// For how long polls have seen the oldest transaction of the backlog.
    var age: TimeAmount { marks.first { $0.transactions > applied }.flatMap { mark in polledAt.map { $0 - mark.time } } ?? .zero }

    /// Whether the writes that caused the backlog go on, and exceed what the replica applies.
    /// The ``fullRate`` is measured on the oldest transactions of the backlog. If they came in a burst that has ended, that rate does not
    /// apply to the present writes, and throttling them would gain nothing.
    var isOverloaded: Bool { fullRate.map { writeRate.lasting.work > max($0, Self.sameLoadShare * peakWriteRate) } ?? false }

    /// Whether the writes exceed a share of the ``fullRate``, so that throttling would let the replica catch up sooner.
    func writesExceed(share: Double) -> Bool { fullRate.map { writeRate.lasting.work > share * $0 } ?? false }

    /// Whether most of the backlog was written at a clearly lower rate than its peak. Those transactions may be far lighter than the ones
    /// of the burst, so ``seconds`` may be far too high.
    var hasMixedBacklog: Bool {
        let threshold = Self.sameLoadShare * peakWriteRate
        let appliedWork = work(upTo: applied)
        let others = zip(marks, marks.dropFirst()).filter { $1.transactions > applied && $1.workPerSecond < threshold }
        return others.reduce(0) { $0 + $1.1.work - max($1.0.work, appliedWork) } > backlog / 2
    }

    /// Whether the replica lacks most of what was written in the last second, and no poll has shown yet how fast it applies that.
    var hasNewBacklog: Bool { !isAtLimit && backlog > max(Self.minIdleRate / 10, (writeRate.workPerSecond ?? 0) / 2) }

    /// The transactions that the replica applies in a second: the lower mean of the last two windows. So the value rises only after a whole
    /// window without heavy transactions. It is nil unless the replica ``isAtLimit``.
    var lowCommitsPerSecond: Double? {
        let recent = lastSteps(in: Self.window)[...]
        let earlier = lastSteps(in: 2 * Self.window).dropLast(recent.count)
        return [earlier, recent].filter { Self.duration(of: $0) >= Self.minSpan }
            .map { Double($0.reduce(0) { $0 + $1.transactions }) / Self.duration(of: $0).inSeconds }.min()
    }

    /// The highest write rate among the backlog and the transactions on which the apply rate was measured.
    private var peakWriteRate: Double {
        (marks.filter { $0.transactions > applied }.map(\.workPerSecond) + lastSteps(in: Self.window).map(\.writeRate)).max() ?? 0
    }

    /// Records a poll at which the replica lacks `missing` of the log's `transactions`. For `bytes`, see ``LogMoment/eventBytes``.
    mutating func record(missing: UInt64, of transactions: UInt64, bytes: UInt64, at now: NIODeadline) {
        let count = transactions - min(transactions, missing)
        // Start over if a count has fallen: the server has lost transactions, or an operator has accepted a loss.
        if count < applied || transactions < marks.last?.transactions ?? 0 { self = CatchUp() }
        isAtLimit = count < marks.last?.transactions ?? 0
        let total = ACKPacer.work(transactions: transactions, bytes: bytes)
        writeRate.record(transactions: transactions, work: total, at: now)
        add(Mark(transactions: transactions, work: total, time: now, workPerSecond: writeRate.workPerSecond ?? .infinity))
        if count > applied || !isAtLimit {
            if let polledAt {
                let hasPause = polledAt - advancedAt >= Self.pauseTime || now - advancedAt >= Self.stallTime
                let done = work(upTo: count) - work(upTo: applied)
                let passed = marks.prefix(marks.count { $0.transactions < count } + 1).filter { $0.transactions > applied }
                steps.append(
                    Step(
                        duration: now - advancedAt, transactions: count - applied, work: done, hasPause: hasPause,
                        writeRate: passed.map(\.workPerSecond).max() ?? 0))
            }
            advancedAt = now
        }
        backlog = work(upTo: transactions) - work(upTo: count)
        applied = count
        polledAt = now
        while marks.count > 1, marks[1].transactions <= count { marks.removeFirst() }
        steps.removeFirst(steps.count - lastSteps(in: Self.stallWindow).count)
        if isAtLimit { estimateAtLimit(at: now) } else { estimateWhileKeepingUp() }
    }

    /// A replica that keeps up may have been idle for a part of the time, so its measured rate can be far too low. The estimate is
    /// therefore at most a second, and the next poll shows whether the backlog stays.
    private mutating func estimateWhileKeepingUp() {
        seconds =
            backlog == 0 ? 0 : steps.isEmpty ? nil : min(1, backlog / max(Self.rate(of: lastSteps(in: Self.window)) ?? 0, Self.minIdleRate))
        fullRate = nil
        steps = []
    }

    /// A single pause, as for a lock or an ALTER TABLE, does not show the rate for other transactions. So pauses count only if they recur.
    private mutating func estimateAtLimit(at now: NIODeadline) {
        guard now - advancedAt < Self.stallTime else {
            seconds = nil
            fullRate = nil
            return
        }
        let recent = lastSteps(in: Self.window)
        let short = lastSteps(in: Self.recurring.window).filter { !$0.isStall }
        let typical = short.count(where: \.hasPause) >= Self.recurring.pauses ? short : recent.filter { !$0.hasPause }
        fullRate = typical.count > 1 ? Self.rate(of: typical) : nil
        let estimate = [fullRate ?? roughRate, rateWithStalls].compactMap(\.self).min().map { backlog / $0 } ?? seconds
        seconds = estimate.map { max($0, (now - advancedAt).inSeconds) }
    }

    /// The rate while there is no ``fullRate`` yet: at the first polls at the limit, and after a stall. A single step next to a stall does
    /// not count, because it may have been a part of the stall.
    private var roughRate: Double? {
        guard steps.contains(where: \.isStall) else { return Self.rate(of: lastSteps(in: Self.window)) }
        let smooth = lastSteps(in: Self.recurring.window).filter { !$0.hasPause }
        return smooth.count > 1 ? Self.rate(of: smooth) : nil
    }

    /// The mean rate since the end of the first stall; nil unless stalls recur, and the next one is not long overdue. It affects only
    /// ``seconds``. As the ``fullRate``, it would throttle writers to far less than half of what the replica applies between stalls.
    private var rateWithStalls: Double? {
        let gaps = steps.split(omittingEmptySubsequences: false, whereSeparator: \.isStall).dropFirst().map(Self.duration)
        guard gaps.count >= Self.recurring.pauses, let last = gaps.last, let longest = gaps.dropLast().max(), last <= 2 * longest
        else { return nil }
        return Self.rate(of: Array(steps.drop { !$0.isStall }.dropFirst()))
    }

    /// The fewest steps that cover this time, or all of them.
    private func lastSteps(in window: TimeAmount) -> [Step] {
        var first = steps.count
        var time = TimeAmount.zero
        while first > 0, time < window {
            first -= 1
            time += steps[first].duration
        }
        return Array(steps[first...])
    }

    private static func duration(of steps: ArraySlice<Step>) -> TimeAmount { steps.reduce(.zero) { $0 + $1.duration } }

    private static func rate(of steps: [Step]) -> Double? {
        let work = steps.reduce(0) { $0 + $1.work }
        let time = duration(of: steps[...])
        return work > 0 && time >= minSpan ? work / time.inSeconds : nil
    }

    /// Appends a mark. If there are too many, it drops the mark whose neighbours are closest together.
    private mutating func add(_ mark: Mark) {
        guard mark.transactions != marks.last?.transactions else { return }
        marks.append(mark)
        guard marks.count > Self.maxMarks else { return }
        func span(around index: Int) -> Double { marks[index + 1].work - marks[index - 1].work }
        if let densest = marks.indices.dropFirst().dropLast().min(by: { span(around: $0) < span(around: $1) }) { marks.remove(at: densest) }
    }

    /// The work of the log's first `count` transactions, interpolated between two marks. Transactions from before the first mark count as
    /// the mean of the later ones.
    private func work(upTo count: UInt64) -> Double {
        guard let first = marks.first, let last = marks.last else { return 0 }
        let index = marks.firstIndex { $0.transactions >= count } ?? 0
        let (from, to) = index > 0 ? (marks[index - 1], marks[index]) : (first, last)
        let each = from == to ? 1 : (to.work - from.work) / Double(to.transactions - from.transactions)
        return marks[index].work - each * Double(marks[index].transactions - min(count, marks[index].transactions))
    }
}
