import Common
import LogFormat
import LogStore
import ObjectStore

/// Segments in a row that the archive should have, and that cannot be read.
package struct ArchiveHole: Hashable, Sendable {
    /// Their entries. The lower bound is a segment's first index. The upper bound is `.max` if nothing shows where the hole ends.
    package var indexes: Range<UInt64>
    /// Their transactions; nil if nothing shows where the hole ends.
    package var gtids: GTIDSet?
    /// What is wrong with the first of them.
    package var cause: ArchiveError
    /// Whether all that is known to be wrong is that objects are in a storage class from which they must be restored first.
    package var isCold: Bool
}

/// Follows a catalog from its first segment to its last one, and goes on after each hole. Its memory holds a page of names, and the holes.
///
///     let walk = try catalog.walk(from: (settings.floor, settings.purged))
///     for hole in walk.holes { print(hole.gtids, hole.cause) }
package struct ArchiveWalk: Sendable {
    /// How much of each object is read.
    package enum Depth: Sendable {
        /// Its beginning and its trailer, which show that it continues the chain.
        case ends
        case allBytes
    }

    /// In the order of the log.
    package private(set) var holes: [ArchiveHole] = []
    /// The number of segments that could be read.
    package private(set) var segmentCount: UInt64 = 0
    /// The size of all listed objects, whether they could be read or not.
    package private(set) var byteCount: UInt64 = 0
    /// The states before the first segment that could be opened, and after the last one; nil if there is none.
    package private(set) var start: LogState?
    package private(set) var end: LogState?
    private let catalog: ArchiveCatalog
    /// The catalog that decides between objects with the same first index. It may reach further.
    private var whole: ArchiveCatalog
    /// All bytes are read of the segments before this one.
    private var readBelow: UInt64
    private var page: ArraySlice<ListedObject<SegmentName>> = []
    /// Where the next page begins.
    private var unlisted: UInt64
    /// The first entry that is neither read nor in a finished hole, and the transactions before it.
    private var next: (index: UInt64, executed: GTIDSet)?
    /// ``next`` before the last segment, if that could be read.
    private var previous: (index: UInt64, executed: GTIDSet)?
    /// The hole that begins at ``next``, while its end is not known.
    private var open: (cause: ArchiveError, isCold: Bool)?

    /// - Parameter floor: the segment that the archive must begin with, and the transactions before it. With nil it begins with its first object.
    package init(_ catalog: ArchiveCatalog, from floor: (index: UInt64, executed: GTIDSet)?, depth: Depth = .ends) {
        (self.catalog, whole, next, unlisted) = (catalog, catalog, floor, floor?.index ?? 0)
        readBelow = depth == .allBytes ? .max : 0
    }

    /// Reads all bytes of a hole in the recorded segments. The set of a hole at its beginning also has all earlier transactions.
    package init(_ catalog: ArchiveCatalog, rereading indexes: Range<UInt64>) {
        // Only the segment after them shows whether the last one is of this history.
        let end = min(indexes.upperBound + 1, catalog.indexes.upperBound)
        var part = ArchiveCatalog(catalog.archive, lineage: catalog.lineage, indexes: indexes.lowerBound..<end, isRecorded: true)
        if end == catalog.indexes.upperBound { part.following = catalog.following }
        self.init(part, from: (indexes.lowerBound, GTIDSet()), depth: .allBytes)
        (whole, readBelow) = (catalog, indexes.upperBound)
    }

    /// Reads one segment. After an error, the next call tries the same one.
    ///
    /// - Parameter shouldStop: see ``ArchiveStore/check(_:against:shouldStop:)``.
    /// - Returns: false if there is none left. Then the results are complete.
    /// - Throws: ``ArchiveError`` if the store fails; never for damage.
    package mutating func advance(shouldStop: () -> Bool = { false }) throws(ArchiveError) -> Bool {
        if page.isEmpty {
            page = try catalog.list(unlisted ..< .max)[...]
            unlisted = page.last.map { $0.name.firstIndex + 1 } ?? unlisted
        }
        guard let index = page.first?.name.firstIndex else {
            finish()
            return false
        }
        let objects = page.prefix { $0.name.firstIndex == index }
        try read(objects.map(\.name), shouldStop: shouldStop)
        byteCount = objects.reduce(byteCount) { $0 &+ $1.byteCount }
        page = page.dropFirst(objects.count)
        return true
    }

    private mutating func read(_ names: [SegmentName], shouldStop: () -> Bool) throws(ArchiveError) {
        let index = names[0].firstIndex
        var opened: ArchivedSegment?
        var damage: ArchiveError?
        var isPreviousForeign = false
        do throws(ArchiveError) {
            let found = names.count == 1 ? try catalog.archive.open(names[0]) : try whole.segment(beginningWith: index)
            isPreviousForeign = try disprovesPrevious(found)
            let last = catalog.following.flatMap { $0.segment.firstIndex == index ? $0 : nil }
            let continues = isPreviousForeign || end.map { $0.index + 1 != index || found.segment.continues($0) } ?? true
            guard continues, last?.chain ?? found.end.chain == found.end.chain else { throw foreign(index) }
            opened = found
            if index < readBelow { try catalog.archive.check(found.name, against: found.trailer.contents, shouldStop: shouldStop) }
        } catch {
            guard error.isDamage else { throw error }
            damage = error
        }
        if isPreviousForeign, let previous { (next, open, segmentCount) = (previous, (foreign(previous.index), false), segmentCount - 1) }
        let expected = next ?? (index, GTIDSet())
        // An object that begins inside a segment is of another history.
        guard index >= expected.index else { return }
        (next, previous) = (expected, nil)
        if open == nil, index > expected.index { open = (catalog.missing(expected.index), false) }
        if let opened {
            start = start ?? opened.segment.startState
            pass(to: opened.segment.startState)
        }
        if let damage { open = (open?.cause ?? damage, open?.isCold ?? true && damage.storeError?.code == .archivedClass) }
        guard let opened else { return }
        if damage == nil { (segmentCount, previous) = (segmentCount + 1, next) }
        pass(to: opened.end)
        end = opened.end
    }

    /// If two histories have parted inside a segment, and the right object is lost, the other one continues the chain. Only the next segment shows that.
    private func disprovesPrevious(_ found: ArchivedSegment) throws(ArchiveError) -> Bool {
        guard let end, found.segment.startState.segment.firstIndex == previous?.index, !found.segment.continues(end) else { return false }
        do { return try whole.segment(after: end) == nil && whole.following?.chain != end.chain } catch {
            guard error.isDamage else { throw error }
            return true
        }
    }

    private func foreign(_ index: UInt64) -> ArchiveError {
        ArchiveError(.damaged, catalog.missing(index).object, "this segment's object is from a different log history")
    }

    /// Goes on after a state, and ends the open hole there.
    private mutating func pass(to state: LogState) {
        if let open, let next, next.index <= state.index {
            let gtids = state.executed.subtracting(next.executed).subtracting(state.lost)
            holes.append(ArchiveHole(indexes: next.index..<state.index + 1, gtids: gtids, cause: open.cause, isCold: open.isCold))
        }
        (next, open) = ((state.index + 1, state.executed), nil)
    }

    private mutating func finish() {
        guard let first = next?.index else { return }
        // The ancestors reach to the beginning of the last timeline.
        let limit = catalog.isRecorded ? catalog.indexes.upperBound : catalog.following.map { $0.index + 1 } ?? catalog.timeline.firstIndex
        if open == nil, first < limit { open = (catalog.missing(first), false) }
        if let following = catalog.following, first <= following.index { return pass(to: following) }
        guard let last = open.take() else { return }
        holes.append(ArchiveHole(indexes: first..<(first < limit ? limit : .max), gtids: nil, cause: last.cause, isCold: last.isCold))
        next = nil
    }
}

extension ArchiveCatalog {
    /// Reads the pieces of a segment in the newest timeline, up to the first gap between them.
    ///
    /// - Parameter read: checks the segment's bytes before an offset, and throws `LogError`.
    /// - Returns: what is wrong with them; nil if nothing is, or there are none.
    package func damage(ofPiecesAt index: UInt64, read: (Segment, UInt64) throws -> Void) throws -> ArchiveError? {
        do {
            let pieces = try archive.list(PieceName.self, in: timeline.id, index..<index + 1).map(\.name)
            if !pieces.isEmpty, let tail = try tail(pieces) { try read(tail.segment, tail.file.size()) }
            return nil
        } catch {
            guard let cause = error as? ArchiveError ?? (error as? LogError).map(ArchiveError.init(reading:)) else { throw error }
            guard cause.isDamage else { throw cause }
            return cause
        }
    }

    /// Walks to the end. Set ``following`` first if it is known: it shows whether the last segments are missing, and what they had.
    ///
    /// - Parameters:
    ///   - floor: see ``ArchiveWalk/init(_:from:depth:)``.
    ///   - progress: gets the stored size of each segment that was passed.
    package func walk(
        from floor: (index: UInt64, executed: GTIDSet)?, depth: ArchiveWalk.Depth = .ends, progress: (Int) -> Void = { _ in }
    ) throws(ArchiveError) -> ArchiveWalk {
        var walk = ArchiveWalk(self, from: floor, depth: depth)
        var reported: UInt64 = 0
        while try walk.advance() { progress(Int(clamping: walk.byteCount &- exchange(&reported, with: walk.byteCount))) }
        return walk
    }

    /// The stored size of the closed segments from an entry on. This only lists them.
    package func byteCount(from index: UInt64) throws(ArchiveError) -> UInt64 {
        var count: UInt64 = 0
        try forEach(from: index) { object in
            count &+= object.byteCount
            return true
        }
        return count
    }
}
