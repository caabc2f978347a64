import Common
import Log
import NodeConsensus

/// A place in the log between two transactions.
package struct Cut: Sendable {
    /// The first transaction after the cut; nil at the log's end.
    package let transaction: FoundTransaction?
    /// Every transaction before the cut, also the purged ones.
    package let executed: GTIDSet
    /// Where it was found: the number of the segment in the search, and that of the mark.
    fileprivate let place: (segment: Int, mark: Int)?
}

/// Finds a cut in the log as it was at one moment. All methods block while they read.
///
///     let search = CutSearch(catalog, committed.snapshot, indexes)
///     let cut = try search.cut(at: time)
///
/// Commit times are not ordered. The cut at a time is before the first transaction, in the order of the log, with this time or a later
/// one. The indexes only show which parts cannot have it, so they never change a result.
package struct CutSearch: Sendable {
    /// The caller has ended the search. The indexes that were made so far are kept for the next one.
    package struct Interruption: Error {}

    private let segments: [Segment]
    private let snapshot: CommittedLog.Snapshot
    private let indexes: TimeIndexes
    private let isOver: @Sendable () -> Bool

    /// - Parameter isOver: asked after each step of making an index. If it returns true, the search throws ``Interruption``.
    package init(
        _ catalog: SegmentCatalog, _ snapshot: CommittedLog.Snapshot, _ indexes: TimeIndexes,
        isOver: @escaping @Sendable () -> Bool = { false }
    ) {
        segments = catalog.segments().filter { $0.firstIndex <= snapshot.visibleIndex }
        self.snapshot = snapshot
        self.indexes = indexes
        self.isOver = isOver
    }

    /// The transactions that the search cannot find, because the log has purged them or never had them.
    package var purged: GTIDSet { (segments.first?.startState.executed ?? GTIDSet()).union(snapshot.state.lost) }

    /// The cut after the last transaction.
    package var end: Cut { Cut(transaction: nil, executed: snapshot.state.executed, place: nil) }

    /// The cut at a time; ``end`` if all transactions are earlier.
    ///
    /// - Parameters:
    ///   - time: in microseconds since 1970.
    ///   - held: the search begins in the segment in which a dump for this set would begin; nil for the first segment.
    /// - Throws: ``LogError`` if the log cannot be read or is damaged; ``Interruption``.
    package func cut(at time: UInt64, after held: GTIDSet? = nil) throws -> Cut {
        let first = held.flatMap { held in segments.lastIndex { $0.startState.executed.isSubset(of: held) } } ?? 0
        for number in segments.indices.dropFirst(first) {
            let segment = try open(number)
            for (mark, content) in segment.index.marks.enumerated() where content.mayHave(since: time, until: nil) {
                if let cut = try cut(in: segment, (number, mark), where: { $0.time >= time }) { return cut }
            }
        }
        return end
    }

    /// The cut before a transaction; nil if it is purged, or not in the log.
    ///
    /// - Throws: as ``cut(at:after:)``.
    package func cut(before gtid: GTID) throws -> Cut? {
        guard snapshot.state.executed.contains(gtid), let number = segments.lastIndex(where: { !$0.startState.executed.contains(gtid) })
        else { return nil }
        let segment = try open(number)
        let marks = segment.index.marks
        guard let mark = marks.firstIndex(where: { $0.gtids.contains(gtid) }) ?? marks.indices.last else { return nil }
        return try cut(in: segment, (number, mark), where: { $0.gtid == gtid })
    }

    /// The last transaction before a cut of this search; nil if there is none, or if it is purged.
    ///
    /// - Throws: as ``cut(at:after:)``.
    package func transaction(before cut: Cut) throws -> FoundTransaction? {
        for number in segments.indices.prefix(cut.place.map { $0.segment + 1 } ?? .max).reversed() {
            let segment = try open(number)
            let count = cut.place.flatMap { $0.segment == number ? $0.mark + 1 : nil } ?? .max
            for mark in segment.index.marks.indices.prefix(count).reversed() where segment.index.marks[mark].times != nil {
                var last: FoundTransaction?
                try segment.forEachTransaction(ofMark: mark) { transaction in
                    guard transaction.gtid != cut.transaction?.gtid else { return false }
                    last = transaction
                    return true
                }
                if let last { return last }
            }
        }
        return nil
    }

    private func cut(
        in segment: IndexedSegment, _ place: (segment: Int, mark: Int), where isAtCut: (FoundTransaction) -> Bool
    ) throws(LogError) -> Cut? {
        var executed = segment.index.state(atMark: place.mark, after: segment.segment.startState).executed
        var found: FoundTransaction?
        try segment.forEachTransaction(ofMark: place.mark) { transaction in
            if isAtCut(transaction) { found = transaction } else { executed.insert(transaction.gtid) }
            return found == nil
        }
        return found.map { Cut(transaction: $0, executed: executed, place: place) }
    }

    private func open(_ number: Int) throws -> IndexedSegment {
        let segment = segments[number]
        while true {
            if let index = try indexes.advance(segment, through: snapshot.state) {
                return IndexedSegment(segment: segment, index: index, visibleIndex: snapshot.visibleIndex)
            }
            if isOver() { throw Interruption() }
        }
    }
}
