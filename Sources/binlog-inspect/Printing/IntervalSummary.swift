import Common

/// The changes in each interval of time, by the commit times of transactions: `--interval`.
struct IntervalSummary {
    /// The highest number of intervals.
    static let maxCount = 100_000

    private struct Interval {
        var transactions: UInt64 = 0
        var inserts: UInt64 = 0
        var updates: UInt64 = 0
        var deletes: UInt64 = 0
        /// The size of the transactions.
        var byteCount: UInt64 = 0

        mutating func add(_ other: Interval) {
            transactions += other.transactions
            inserts += other.inserts
            updates += other.updates
            deletes += other.deletes
            byteCount += other.byteCount
        }
    }

    /// The length of an interval; nil if changes are not counted by time.
    private var seconds: UInt64?
    /// By the beginning of the interval, in seconds since 1970.
    private var intervals: [UInt64: Interval] = [:]
    /// Whether there are more than ``maxCount`` intervals, so that some are missing.
    private(set) var isFull = false

    init(seconds: UInt64? = nil) { self.seconds = seconds }

    /// - Parameter time: in microseconds since 1970.
    private mutating func add(_ counts: Interval, at time: UInt64) {
        guard let seconds else { return }
        let time = time / 1_000_000
        add(counts, beginningAt: time - time % seconds)
    }

    private mutating func add(_ counts: Interval, beginningAt start: UInt64) {
        guard intervals.count < Self.maxCount || intervals[start] != nil else { return isFull = true }
        intervals[start, default: Interval()].add(counts)
    }

    mutating func add(_ transaction: EndedTransaction) {
        add(Interval(transactions: 1, byteCount: transaction.byteCount), at: transaction.time)
    }

    /// Counts rows of a transaction.
    ///
    /// - Parameter time: when the transaction was committed, in microseconds since 1970.
    mutating func add(rows count: UInt64, _ action: RowsEvent.Action, at time: UInt64) {
        switch action {
        case .insert: add(Interval(inserts: count), at: time)
        case .update, .partialUpdate: add(Interval(updates: count), at: time)
        case .delete: add(Interval(deletes: count), at: time)
        }
    }

    mutating func merge(_ other: IntervalSummary) {
        seconds = seconds ?? other.seconds
        isFull = isFull || other.isFull
        for (start, counts) in other.intervals { add(counts, beginningAt: start) }
    }

    /// Returns what was counted since the last call.
    mutating func takeChanges() -> IntervalSummary {
        defer { self = IntervalSummary(seconds: seconds) }
        return self
    }

    /// Appends a line for each interval with transactions. It begins with the beginning of the interval.
    func append(to text: inout ByteSink) {
        guard !intervals.isEmpty else { return }
        text.append("\ninterval              transactions       inserts       updates       deletes           bytes\n")
        for (start, counts) in intervals.sorted(by: { $0.key < $1.key }) {
            text.append(time: start)
            text.append(spacePadded: counts.transactions, width: 14)
            text.append(spacePadded: counts.inserts, width: 14)
            text.append(spacePadded: counts.updates, width: 14)
            text.append(spacePadded: counts.deletes, width: 14)
            text.append(spacePadded: counts.byteCount, width: 16)
            text.append("\n")
        }
    }
}
