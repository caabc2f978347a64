import Archive
import Common
import LogFormat
import LogStore
import NodeConsensus

/// A place in the log between two transactions, at which a recovery or a bounded dump can end.
package struct RecoveryPoint: Sendable {
    /// The first transaction after the recovery point; nil at the log's end.
    package let transaction: FoundTransaction?
    /// Every transaction before the recovery point, also the purged ones.
    package let executed: GTIDSet
    /// Where it was found: the segment, and the number of the mark.
    fileprivate let place: (segment: IndexedSegment, mark: Int)?
}

/// Finds a recovery point in the log as it was at one moment, and in the archive before it. All methods block while they read.
///
///     let search = RecoveryPointSearch(catalog, committed.snapshot, indexes)
///     let point = try search.recoveryPoint(at: time)
///
/// Commit times are not ordered. The recovery point at a time is before the first transaction, in the order of the log, with this time or a
/// later one. The indexes only show which parts cannot have it, so they never change a result.
package struct RecoveryPointSearch: Sendable {
    /// The caller has ended the search. The indexes that were made so far are kept for the next one.
    package struct Interruption: Error {}

    private let segments: [Segment]
    private let snapshot: CommittedLog.Snapshot
    private let indexes: SegmentIndexCache
    /// The archive's segments before the node's first one; nil if there are none, or if some are missing in between.
    private let archive: (settings: ArchiveSettings, open: @Sendable () throws -> ArchiveStore)?
    private let isOver: @Sendable () -> Bool

    /// - Parameters:
    ///   - archive: opens the store of the snapshot's archive, if the search needs it; nil to search only the node's log.
    ///   - isOver: asked after each step of making an index, and after each segment of a search for a time. If it returns true, the search throws ``Interruption``.
    package init(
        _ catalog: SegmentCatalog, _ snapshot: CommittedLog.Snapshot, _ indexes: SegmentIndexCache,
        archive: (@Sendable () throws -> ArchiveStore)? = nil, isOver: @escaping @Sendable () -> Bool = { false }
    ) {
        segments = catalog.segments().filter { $0.firstIndex <= snapshot.visibleIndex }
        self.snapshot = snapshot
        self.indexes = indexes
        self.isOver = isOver
        if let archive, var settings = snapshot.state.settings.archive, let first = segments.first?.firstIndex, settings.floor < first,
            first <= settings.archivedBelow
        {
            settings.archivedBelow = first
            self.archive = (settings, archive)
        } else {
            self.archive = nil
        }
    }

    /// The transactions that the search cannot find, because they are purged, or the log never had them.
    package var purged: GTIDSet {
        (archive?.settings.purged ?? segments.first?.startState.executed ?? GTIDSet()).union(snapshot.state.lost)
    }

    /// The recovery point after the last transaction.
    package var end: RecoveryPoint { RecoveryPoint(transaction: nil, executed: snapshot.state.executed, place: nil) }

    /// The recovery point at a time; ``end`` if all transactions are earlier.
    ///
    /// - Parameters:
    ///   - time: in microseconds since 1970.
    ///   - held: the search begins in the segment in which a dump for this set would begin; nil for the first segment.
    /// - Throws: ``LogError`` or ``ArchiveError`` if a segment cannot be read or is damaged; ``Interruption``.
    package func recoveryPoint(at time: UInt64, after held: GTIDSet? = nil) throws -> RecoveryPoint {
        let first = held.flatMap { held in segments.lastIndex { $0.executedBefore.isSubset(of: held) } }
        if first == nil, let catalog = try archiveCatalog() {
            var from = try held.flatMap { held in try catalog.lastSegment { $0.executed.isSubset(of: held) } }?.name.firstIndex ?? 0
            while let archived = try catalog.firstSegment(reaching: time, from: from) {
                if let point = try recoveryPoint(at: time, in: open(archived)) { return point }
                from = archived.end.index + 1
            }
        }
        for segment in segments.dropFirst(first ?? 0) where !indexes.isKnown(segment, toEndBefore: time) {
            let indexed = try open(segment)
            if let point = try recoveryPoint(at: time, in: indexed) { return point }
            guard segment.firstIndex < snapshot.state.segment.firstIndex else { continue }
            // Reading the index files of thousands of segments takes longer than a client waits. The next search skips this one.
            indexes.noteTimes(of: indexed.index)
            if isOver(), indexes.isKnown(segment, toEndBefore: time) { throw Interruption() }
        }
        return end
    }

    /// The recovery point before a transaction; nil if it is purged, or not in the log.
    ///
    /// - Throws: as ``recoveryPoint(at:after:)``.
    package func recoveryPoint(before gtid: GTID) throws -> RecoveryPoint? {
        guard snapshot.state.executed.contains(gtid), !purged.contains(gtid) else { return nil }
        let local = try segments.last { !$0.executedBefore.contains(gtid) }.map(open)
        guard let segment = try local ?? archiveCatalog()?.lastSegment(whereStart: { !$0.executed.contains(gtid) }).map(open) else {
            return nil
        }
        let marks = segment.index.marks
        guard let mark = marks.firstIndex(where: { $0.gtids.contains(gtid) }) ?? marks.indices.last else { return nil }
        return try recoveryPoint(in: segment, mark: mark) { $0.gtid == gtid }
    }

    /// The commit time of the first of some transactions in the node's own log, in microseconds since 1970; nil if it has none of them. If some
    /// are purged, it is the time of the log's first transaction.
    ///
    /// - Throws: ``LogError`` if a segment cannot be read or is damaged; ``Interruption``.
    package func time(ofFirstOf gtids: GTIDSet) throws -> UInt64? { try firstTransaction(of: gtids)?.time }

    /// The transaction whose time ``time(ofFirstOf:)`` returns.
    package func firstTransaction(of gtids: GTIDSet) throws -> FoundTransaction? {
        let first = segments.lastIndex { $0.executedBefore.whole.intersection(gtids).isEmpty }
        for segment in segments.dropFirst(first ?? 0) {
            let indexed = try open(segment)
            for (number, mark) in indexed.index.marks.enumerated() where first == nil || !mark.gtids.intersection(gtids).isEmpty {
                let point = try recoveryPoint(in: indexed, mark: number) { first == nil || gtids.contains($0.gtid) }
                if let transaction = point?.transaction { return transaction }
            }
        }
        return nil
    }

    /// The commit time of the first transaction after an entry of the node's own log, in microseconds since 1970; nil if there is none.
    ///
    /// - Throws: as ``time(ofFirstOf:)``.
    package func time(ofFirstAfterEntry index: UInt64) throws -> UInt64? {
        for segment in segments.dropFirst(segments.lastIndex { $0.firstIndex <= index } ?? 0) {
            let indexed = try open(segment)
            let marks = indexed.index.marks
            for mark in marks.indices.dropFirst(marks.lastIndex { $0.place.index <= index } ?? 0) {
                if let time = try recoveryPoint(in: indexed, mark: mark, where: { $0.entryIndex > index })?.transaction?.time {
                    return time
                }
            }
        }
        return nil
    }

    /// The last transactions before a recovery point of this search, in the order of the log; fewer if the log begins there.
    ///
    /// - Throws: as ``recoveryPoint(at:after:)``.
    package func transactions(_ count: Int, before point: RecoveryPoint) throws -> [FoundTransaction] {
        var found: [FoundTransaction] = []
        try forEachMark(before: point) { segment, mark in
            var last: ArraySlice<FoundTransaction> = []
            try segment.forEachTransaction(ofMark: mark) { transaction in
                guard transaction.gtid != point.transaction?.gtid else { return false }
                last.append(transaction)
                if last.count > count - found.count { last.removeFirst() }
                return true
            }
            found = last + found
            return found.count < count
        }
        return found
    }

    /// The first transactions after a recovery point of this search; fewer if the log ends there.
    ///
    /// - Throws: as ``recoveryPoint(at:after:)``.
    package func transactions(_ count: Int, after point: RecoveryPoint) throws -> [FoundTransaction] {
        var found: [FoundTransaction] = []
        var next = point.place
        while let (segment, first) = next {
            for mark in segment.index.marks.indices.dropFirst(first) {
                try segment.forEachTransaction(ofMark: mark) { transaction in
                    if !found.isEmpty || transaction.gtid == point.transaction?.gtid { found.append(transaction) }
                    return found.count < count
                }
                if found.count == count { return found }
            }
            next = try open(after: segment.segment).map { ($0, 0) }
        }
        return found
    }

    /// Passes on the transactions before a recovery point that change a table, the newest first, each with what it does to the table.
    ///
    /// The search also ends when its time is over, and before a part that cannot be read. The next search then reports that error.
    ///
    /// - Parameters:
    ///   - maxSegments: the search ends after it has read so many segments back to their beginnings.
    ///   - body: returns false to end the search.
    /// - Returns: the oldest transaction that was searched, and the number of such segments; nil if the search has reached the beginning of
    ///   the log.
    /// - Throws: as ``recoveryPoint(at:after:)``, if it has not searched any transaction.
    package func forEachChange(
        of table: WantedTable, before point: RecoveryPoint, maxSegments: UInt64, _ body: (FoundTransaction, WantedTable.Change) -> Bool
    ) throws -> (oldest: FoundTransaction, segments: UInt64)? {
        var oldest: FoundTransaction?
        var passedSegments: UInt64 = 0
        var current: UInt64?
        do {
            let isComplete = try forEachMark(before: point) { segment, mark in
                if let current, current != segment.segment.firstIndex { passedSegments += 1 }
                current = segment.segment.firstIndex
                guard passedSegments < maxSegments || oldest == nil else { return false }
                let byGTID = try segment.changes(of: table, inMark: mark)
                var (first, changes): (FoundTransaction?, [(FoundTransaction, WantedTable.Change)]) = (nil, [])
                try segment.forEachTransaction(ofMark: mark) { transaction in
                    guard transaction.gtid != point.transaction?.gtid else { return false }
                    first = first ?? transaction
                    if let change = byGTID[transaction.gtid] { changes.append((transaction, change)) }
                    return changes.count < byGTID.count
                }
                let last = changes.reversed().first { !body($0, $1) }
                oldest = last?.0 ?? first ?? oldest
                return last == nil && (oldest == nil || !isOver())
            }
            if isComplete { return nil }
        } catch { if oldest == nil { throw error } }
        return oldest.map { ($0, passedSegments) }
    }

    /// Passes on the marks with transactions, from that of a recovery point backwards, until `body` returns false.
    ///
    /// - Returns: whether it has reached the beginning of the log.
    @discardableResult
    private func forEachMark(before point: RecoveryPoint, _ body: (IndexedSegment, Int) throws -> Bool) throws -> Bool {
        guard !point.executed.isSubset(of: purged) else { return true }
        var next = try point.place?.segment ?? segments.last.map(open)
        var markCount = point.place.map { $0.mark + 1 } ?? .max
        while let segment = next {
            for mark in segment.index.marks.indices.prefix(markCount).reversed() where segment.index.marks[mark].times != nil {
                guard try body(segment, mark) else { return false }
            }
            (next, markCount) = (try open(before: segment.segment), .max)
        }
        return true
    }

    /// The ``ArchiveError`` behind an error of this search or of its results; the error itself if it is not from the archive.
    func cause(of error: any Error) -> any Error {
        guard let cause = error as? ArchiveError ?? (error as? LogError)?.cause as? ArchiveError else { return error }
        guard cause.code == .missing, (try? archiveCatalog())?.lacksTimeline == true else { return cause }
        return ArchiveError(.temporary, cause.object, "this node cannot find this object or the archive's timeline")
    }

    private func recoveryPoint(at time: UInt64, in segment: IndexedSegment) throws(LogError) -> RecoveryPoint? {
        for (number, mark) in segment.index.marks.enumerated() where mark.mayHave(since: time, until: nil) {
            if let point = try recoveryPoint(in: segment, mark: number, where: { $0.time >= time }) { return point }
        }
        return nil
    }

    private func recoveryPoint(in segment: IndexedSegment, mark: Int, where isAtPoint: (FoundTransaction) -> Bool) throws(LogError)
        -> RecoveryPoint?
    {
        var executed = segment.index.state(atMark: mark, after: segment.segment.startState).executed
        var found: FoundTransaction?
        try segment.forEachTransaction(ofMark: mark) { transaction in
            if isAtPoint(transaction) { found = transaction } else { executed.insert(transaction.gtid) }
            return found == nil
        }
        return found.map { RecoveryPoint(transaction: $0, executed: executed, place: (segment, mark)) }
    }

    // MARK: - Segments

    private func archiveCatalog() throws -> ArchiveCatalog? {
        guard let archive else { return nil }
        var catalog = try ArchiveCatalog(archive.open(), settings: archive.settings)
        catalog.following = segments.first?.startState
        return catalog
    }

    /// The segment before another one; nil if it is purged.
    private func open(before segment: Segment) throws -> IndexedSegment? {
        let index = segment.startState.segment.firstIndex
        if let local = segments.last(where: { $0.firstIndex == index }) { return try open(local) }
        guard let archive, index >= archive.settings.floor else { return nil }
        return try (archiveCatalog()?.segment(beginningWith: index)).map(open)
    }

    /// The segment after another one; nil for the last one.
    private func open(after segment: Segment) throws -> IndexedSegment? {
        if segment.firstIndex < segments.first?.firstIndex ?? 0, let catalog = try archiveCatalog(),
            let next = try catalog.segment(after: catalog.segment(beginningWith: segment.firstIndex).end)
        {
            return try open(next)
        }
        return try segments.first { $0.firstIndex > segment.firstIndex }.map(open)
    }

    private func open(_ segment: Segment) throws -> IndexedSegment {
        while true {
            if let index = try indexes.advance(segment, through: snapshot.state) {
                return IndexedSegment(segment: segment, index: index, visibleIndex: snapshot.visibleIndex)
            }
            if isOver() { throw Interruption() }
        }
    }

    private func open(_ archived: ArchivedSegment) throws -> IndexedSegment {
        // If the trailer's index is of another version, the work is lost with an interruption. So there is none.
        let index = try archived.trailer.index ?? indexes.index(ofWhole: archived.segment, before: archived.end)
        return IndexedSegment(segment: archived.segment, index: index, visibleIndex: snapshot.visibleIndex)
    }
}
