import NIOCore

/// How fast the cluster log grows, from a series of polls. ``CatchUp`` compares this with a replica's apply rate.
struct WriteRate: Hashable, Sendable {
    private struct Poll: Hashable {
        var transactions: UInt64
        var work: Double
        var time: NIODeadline
    }

    private static let window: TimeAmount = .seconds(1)

    /// The fewest polls that cover the ``window``, the oldest first.
    private var polls: [Poll] = []

    /// The mean of the last second, in units of ``ACKPacer/work(transactions:bytes:)``; nil before the second poll.
    var workPerSecond: Double? { rates(since: polls.first)?.work }

    /// The lower of two means: over the last second, and since the previous poll. So a burst counts only for as long as it lasts.
    var lasting: (commits: Double, work: Double) {
        guard let long = rates(since: polls.first), let short = rates(since: polls.dropLast().last) else { return (0, 0) }
        return (min(long.commits, short.commits), min(long.work, short.work))
    }

    /// Records the end of the log, which must not be before the end at an earlier poll.
    mutating func record(transactions: UInt64, work: Double, at now: NIODeadline) {
        polls.append(Poll(transactions: transactions, work: work, time: now))
        while polls.count > 2, now - polls[1].time >= Self.window { polls.removeFirst() }
    }

    private func rates(since first: Poll?) -> (commits: Double, work: Double)? {
        guard let first, let last = polls.last, last.time > first.time else { return nil }
        let seconds = (last.time - first.time).inSeconds
        return (Double(last.transactions - first.transactions) / seconds, (last.work - first.work) / seconds)
    }
}

extension TimeAmount {
    var inSeconds: Double { Double(nanoseconds) / 1e9 }
}
