import NIOCore
import NodeUpstream

/// How long a replica needs to apply its backlog, from a series of polls. It is a value without a clock.
///
/// `Seconds_Behind_Source` is the age of the oldest missing transaction. That grows only after the backlog has, and says nothing about how fast
/// the replica applies.
package struct CatchUp: Hashable, Sendable {
    /// A place in the log.
    private struct Mark: Hashable {
        var transactions: UInt64
        var work: Double
        var time: NIODeadline
        /// How fast the log grew up to here. It is infinite for what was written before the first poll, which may have been any burst.
        var workPerSecond: Double
    }

    /// The time between two polls at which the replica had advanced, and what it has applied in it.
    private struct Step: Hashable {
        var duration: TimeAmount
        var transactions: UInt64
        var work: Double
        var hasPause: Bool
        /// The highest ``Mark/workPerSecond`` of what it has applied.
        var writeRate: Double

        var isStall: Bool { duration >= CatchUp.stallTime }
    }

    /// The rate is the mean of this time.
    private static let window = TimeAmount.seconds(2)
    /// This many pauses in this time belong to the load, as those for the chunks of a batch job. The rate is then the mean of this time.
    private static let recurring = (pauses: 3, window: TimeAmount.seconds(10))
    /// As many stalls in this time belong to the load, too.
    private static let stallWindow = TimeAmount.seconds(60)
    /// A replica that applies nothing for this long is stalled. Polls are at most a second apart.
    static let stallTime = TimeAmount.milliseconds(1500)
    private static let pauseTime = TimeAmount.milliseconds(500)
    /// A replica commits in groups, so the rate of a shorter time can be far off.
    private static let minSpan = TimeAmount.milliseconds(150)
    /// A replica that keeps up shows only the writers' rate. It is taken to be able to apply at least this much a second.
    private static let minIdleRate = 100.0
    private static let maxMarks = 256
    /// Writes below this share of the highest rate in the backlog are another load, such as the usual traffic after a batch job.
    private static let sameLoadShare: Double = 2.0 / 3

    /// What it has yet to apply, in units of ``ACKPacer/work(transactions:bytes:)``.
    private(set) var backlog: Double = 0
    /// The time that it needs for the backlog; nil if it is stalled, or too few polls have seen it advance.
    package private(set) var seconds: Double?
    /// Whether it still lacks transactions that the log had at the poll before.
    private(set) var isAtLimit: Bool = false
    /// What it applies in a second; nil unless it ``isAtLimit``, and advances steadily.
    private(set) var fullRate: Double?
    /// The time of the last poll at which it had advanced, or had kept up.
    private(set) var advancedAt: NIODeadline = .distantPast
    private(set) var writeRate: WriteRate = WriteRate()

    /// The end of the log at earlier polls, the oldest first. They give the bytes of the backlog without reading the log.
    private var marks: [Mark] = []
    private var steps: [Step] = []
    private var polledAt: NIODeadline?
    /// The transactions of the log that it had at the last poll.
    private var applied: UInt64 = 0

    /// For how long polls have seen the oldest transaction of the backlog.
    var age: TimeAmount { marks.first { $0.transactions > applied }.flatMap { mark in polledAt.map { $0 - mark.time } } ?? .zero }

    /// Whether the writes that caused the backlog go on, and exceed what the replica applies.
    ///
    /// The ``fullRate`` is measured on the oldest transactions of the backlog. If those came in a burst that has ended, it says nothing about
    /// the present ones, and slower commits would gain nothing.
    var isOverloaded: Bool { fullRate.map { writeRate.lasting.work > max($0, Self.sameLoadShare * peakWriteRate) } ?? false }

    /// Whether the writes take more than a share of the ``fullRate``, so that slower ones would let it catch up sooner.
    func writesExceed(share: Double) -> Bool { fullRate.map { writeRate.lasting.work > share * $0 } ?? false }

    /// Whether most of the backlog was written outside of its burst. That part may be far lighter, so ``seconds`` may be far too high.
    var hasMixedBacklog: Bool {
        let (threshold, appliedWork) = (Self.sameLoadShare * peakWriteRate, work(upTo: applied))
        let others = zip(marks, marks.dropFirst()).filter { $1.transactions > applied && $1.workPerSecond < threshold }
        return others.reduce(0) { $0 + $1.1.work - max($1.0.work, appliedWork) } > backlog / 2
    }

    /// Whether it lacks most of what was written in the last second, and no poll has shown yet how heavy that is.
    var hasNewBacklog: Bool { !isAtLimit && backlog > max(Self.minIdleRate / 10, (writeRate.workPerSecond ?? 0) / 2) }

    /// The transactions that it has applied in a second: the lower mean of the last two windows. So it rises only after a whole window has
    /// passed without heavy transactions. It is nil unless the replica ``isAtLimit``.
    var lowCommitsPerSecond: Double? {
        let recent = lastSteps(in: Self.window)[...]
        let earlier = lastSteps(in: 2 * Self.window).dropLast(recent.count)
        return [earlier, recent].filter { Self.duration(of: $0) >= Self.minSpan }
            .map { Double($0.reduce(0) { $0 + $1.transactions }) / Self.duration(of: $0).inSeconds }.min()
    }

    /// Of the backlog, and of the transactions on which the rate was measured.
    private var peakWriteRate: Double {
        (marks.filter { $0.transactions > applied }.map(\.workPerSecond) + lastSteps(in: Self.window).map(\.writeRate)).max() ?? 0
    }

    /// Takes in the next poll.
    ///
    /// - Parameters:
    ///   - missing: the number of the log's `transactions` that the replica lacks.
    ///   - bytes: see ``LogMoment/eventBytes``.
    mutating func take(missing: UInt64, of transactions: UInt64, bytes: UInt64, at now: NIODeadline) {
        let count = transactions - min(transactions, missing)
        // The server has lost transactions, or an operator has accepted a loss.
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
        (backlog, applied, polledAt) = (work(upTo: transactions) - work(upTo: count), count, now)
        while marks.count > 1, marks[1].transactions <= count { marks.removeFirst() }
        steps.removeFirst(steps.count - lastSteps(in: Self.stallWindow).count)
        if isAtLimit { estimateAtLimit(at: now) } else { estimateWhileKeepingUp() }
    }

    /// It may have been idle for a part of the time, so the rate can be far too low. The next poll shows whether the backlog stays.
    private mutating func estimateWhileKeepingUp() {
        seconds =
            backlog == 0 ? 0 : steps.isEmpty ? nil : min(1, backlog / max(Self.rate(of: lastSteps(in: Self.window)) ?? 0, Self.minIdleRate))
        (fullRate, steps) = (nil, [])
    }

    /// A single lock or ALTER says nothing about the rate for other transactions, so that time is left out.
    private mutating func estimateAtLimit(at now: NIODeadline) {
        guard now - advancedAt < Self.stallTime else { return (seconds, fullRate) = (nil, nil) }
        let (recent, short) = (lastSteps(in: Self.window), lastSteps(in: Self.recurring.window).filter { !$0.isStall })
        let typical = short.count(where: \.hasPause) >= Self.recurring.pauses ? short : recent.filter { !$0.hasPause }
        fullRate = typical.count > 1 ? Self.rate(of: typical) : nil
        let estimate = [fullRate ?? roughRate, rateWithStalls].compactMap(\.self).min().map { backlog / $0 } ?? seconds
        seconds = estimate.map { max($0, (now - advancedAt).inSeconds) }
    }

    /// For the first polls at the limit, and those after a stall. A single step beside a stall may have been a part of it.
    private var roughRate: Double? {
        guard steps.contains(where: \.isStall) else { return Self.rate(of: lastSteps(in: Self.window)) }
        let smooth = lastSteps(in: Self.recurring.window).filter { !$0.hasPause }
        return smooth.count > 1 ? Self.rate(of: smooth) : nil
    }

    /// The mean since the end of the first stall; nil unless stalls recur, and the next one is not long overdue. The writers' limit must not
    /// follow it: between the stalls, they would get far less than half of what the replica applies.
    private var rateWithStalls: Double? {
        let gaps = steps.split(omittingEmptySubsequences: false, whereSeparator: \.isStall).dropFirst().map(Self.duration)
        guard gaps.count >= Self.recurring.pauses, let last = gaps.last, let longest = gaps.dropLast().max(), last <= 2 * longest
        else { return nil }
        return Self.rate(of: Array(steps.drop { !$0.isStall }.dropFirst()))
    }

    /// The fewest steps that cover this time, or all of them.
    private func lastSteps(in window: TimeAmount) -> [Step] {
        var (first, time) = (steps.count, TimeAmount.zero)
        while first > 0, time < window { (first, time) = (first - 1, time + steps[first - 1].duration) }
        return Array(steps[first...])
    }

    private static func duration(of steps: ArraySlice<Step>) -> TimeAmount { steps.reduce(.zero) { $0 + $1.duration } }

    private static func rate(of steps: [Step]) -> Double? {
        let (work, time) = (steps.reduce(0) { $0 + $1.work }, duration(of: steps[...]))
        return work > 0 && time >= minSpan ? work / time.inSeconds : nil
    }

    private mutating func add(_ mark: Mark) {
        guard mark.transactions != marks.last?.transactions else { return }
        marks.append(mark)
        guard marks.count > Self.maxMarks else { return }
        func span(around index: Int) -> Double { marks[index + 1].work - marks[index - 1].work }
        if let densest = marks.indices.dropFirst().dropLast().min(by: { span(around: $0) < span(around: $1) }) { marks.remove(at: densest) }
    }

    /// The transactions between two marks count as equal in size. Those before the first poll count as the mean of the later ones.
    private func work(upTo count: UInt64) -> Double {
        guard let first = marks.first, let last = marks.last else { return 0 }
        let index = marks.firstIndex { $0.transactions >= count } ?? 0
        let (from, to) = index > 0 ? (marks[index - 1], marks[index]) : (first, last)
        let each = from == to ? 1 : (to.work - from.work) / Double(to.transactions - from.transactions)
        return marks[index].work - each * Double(marks[index].transactions - min(count, marks[index].transactions))
    }
}
