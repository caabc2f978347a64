/// The term of each entry, stored as runs. Terms change only with elections, so a log with millions of entries has only a few runs.
///
///     let runs = [TermRuns.Run(first: 41, term: 2), TermRuns.Run(first: 50, term: 3)]
///     let log = TermRuns(previous: LogPosition(index: 40, term: 2), runs: runs, lastIndex: 60)
///     log.term(at: 49)   // 2
///     log.term(at: 40)   // 2: the entry before the first is remembered, for the check of an append that begins at the first
///     log.term(at: 39)   // nil: purged
///
/// An invalid table is a bug of Kingbus, and ends the process.
package struct TermRuns: Hashable, Sendable {
    /// Consecutive entries of one term, from `first` to the entry before the next run.
    package struct Run: Hashable, Sendable {
        package var first: LogIndex
        package var term: Term

        package init(first: LogIndex, term: Term) {
            self.first = first
            self.term = term
        }
    }

    /// The entry before the first one in the log.
    package private(set) var previous: LogPosition
    /// Ascending by index and by term.
    package private(set) var runs: [Run]
    package private(set) var lastIndex: LogIndex

    /// - Parameters:
    ///   - previous: the entry before the first one in the log; `.origin` if nothing was purged.
    ///   - runs: empty if and only if the log has no entry; otherwise the first begins at `previous.index + 1`.
    ///   - lastIndex: the index of the last entry in the log.
    package init(previous: LogPosition = .origin, runs: [Run] = [], lastIndex: LogIndex? = nil) {
        let lastIndex = lastIndex ?? previous.index
        precondition(
            runs.isEmpty ? lastIndex == previous.index : runs[0].first == previous.index + 1 && lastIndex >= runs[runs.count - 1].first)
        var before = LogPosition(index: previous.index, term: previous.term)
        for run in runs {
            precondition(run.first > before.index && run.term >= before.term && run.term > 0, "term runs are out of order")
            before = LogPosition(index: run.first, term: run.term)
        }
        self.previous = previous
        self.runs = runs
        self.lastIndex = lastIndex
    }

    package var firstIndex: LogIndex { previous.index + 1 }

    package var last: LogPosition { LogPosition(index: lastIndex, term: runs.last?.term ?? previous.term) }

    /// The term of the entry at `index`; nil if it is purged or not yet there.
    package func term(at index: LogIndex) -> Term? {
        guard index >= previous.index, index <= lastIndex else { return nil }
        guard index > previous.index else { return previous.term }
        return runs[runIndex(of: index)].term
    }

    /// - Precondition: the log has this entry.
    private func runIndex(of index: LogIndex) -> Int {
        if runs[runs.count - 1].first <= index { return runs.count - 1 }
        var low = 0
        var high = runs.count - 1
        while high - low > 1 {
            let middle = low + (high - low) / 2
            if runs[middle].first <= index { low = middle } else { high = middle }
        }
        return low
    }

    /// Adds `count` entries of `term` at the end.
    package mutating func append(term: Term, count: Int) {
        guard count > 0 else { return }
        precondition(term >= last.term && term > 0, "terms never fall along a log")
        if runs.last?.term != term { runs.append(Run(first: lastIndex + 1, term: term)) }
        lastIndex += LogIndex(count)
    }

    /// Removes the entries from `index` on.
    package mutating func truncate(from index: LogIndex) {
        precondition(index > previous.index, "a purged entry was committed and cannot be cut off")
        guard index <= lastIndex else { return }
        while let run = runs.last, run.first >= index { runs.removeLast() }
        lastIndex = index - 1
    }

    /// Removes the entries up to and including `index`, which were purged.
    package mutating func trim(through index: LogIndex) {
        guard index > previous.index else { return }
        guard let term = term(at: index) else { preconditionFailure("purge beyond the end of the log") }
        previous = LogPosition(index: index, term: term)
        guard index < lastIndex else {
            runs.removeAll()
            return
        }
        let kept = runIndex(of: index + 1)
        runs.removeFirst(kept)
        runs[0].first = max(runs[0].first, index + 1)
    }

    /// The last index up to `limit` whose term is at most `term`. After a rejected append, two logs may still be equal up to there.
    ///
    /// With this index, each round trip skips all entries of a term. Without it, each round trip would skip only one entry.
    func lastIndex(upTo limit: LogIndex, withTermAtMost term: Term) -> LogIndex {
        let limit = min(limit, lastIndex)
        guard limit > previous.index else { return limit }
        var position = runIndex(of: limit)
        var end = limit
        while runs[position].term > term {
            end = runs[position].first - 1
            if position == 0 { break }
            position -= 1
        }
        return end
    }
}
