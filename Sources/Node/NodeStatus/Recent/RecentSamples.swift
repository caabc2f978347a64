import ClusterAPI
import Common
import LogFormat
import LogStore

/// The load and the lags of the last hour, one sample per second, for the admin API. It is only in memory; ``Sampler`` passes the time.
struct RecentSamples {
    /// Older samples are forgotten. No two have the same second, so this also limits their number.
    static let maxAgeSeconds: UInt64 = 3600

    /// Counters since the node started. A sample has what was added to them since the sample before it.
    struct Totals {
        var transactions: UInt64
        var commits: Durations
        var syncs: Durations
    }

    /// How often something was done, and how long that took in all.
    struct Durations {
        var count: UInt64
        var nanoseconds: UInt64

        /// The mean of the durations that were added, in seconds; nil if there were none.
        fileprivate func mean(since earlier: Durations) -> Double? {
            guard count > earlier.count, nanoseconds >= earlier.nanoseconds else { return nil }
            return Double((nanoseconds - earlier.nanoseconds) / (count - earlier.count) / 1000) / 1e6
        }
    }

    private var samples: [LoadSample] = []
    private var last: (totals: Totals, at: ContinuousClock.Instant)?

    /// - Parameter sample: a sample with only its time and lags. Its rate and durations are computed from `totals`.
    mutating func add(_ sample: LoadSample, totals: Totals, at now: ContinuousClock.Instant) {
        var sample = sample
        if let last, now > last.at {
            let added = totals.transactions - min(totals.transactions, last.totals.transactions)
            sample.transactionsPerSecond = (Double(added) / ((now - last.at) / .seconds(1)) * 10).rounded() / 10
            sample.commitSeconds = totals.commits.mean(since: last.totals.commits)
            sample.syncSeconds = totals.syncs.mean(since: last.totals.syncs)
        }
        last = (totals, now)
        // The wall clock may have been set back.
        while let newest = samples.last, newest.time >= sample.time { samples.removeLast() }
        samples.removeFirst(samples.prefix { sample.time - $0.time >= Self.maxAgeSeconds }.count)
        samples.append(sample)
    }

    /// The samples with a later time, the oldest first.
    func all(after time: UInt64) -> [LoadSample] { Array(samples[(samples.lastIndex { $0.time <= time }.map { $0 + 1 } ?? 0)...]) }
}

extension LogState {
    /// The transactions that came through the log. ``executed`` also has all that the primary had purged at the first contact.
    var storedTransactions: UInt64 { executed.subtracting(lost).count }
}

extension RecentSamples.Durations {
    init(_ durations: DurationCounts) { self.init(count: durations.ranges.reduce(0, &+), nanoseconds: durations.totalNanoseconds) }
}
