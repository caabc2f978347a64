import LogFormat
import LogStore

/// The closed segments of one history: those of a timeline and of its ancestors. The sorted names in the store are the catalog, so this type
/// keeps nothing, and its memory does not depend on the number of segments.
///
///     var next = try catalog.lastSegment { $0.executed.isSubset(of: replicaHas) }
///     while let current = next {
///         read(current.segment)
///         next = try catalog.segment(after: current.end)
///     }
///
/// A reader enters a segment only if it continues the chain, so a missing object or one of another history is never passed. All calls block.
package struct ArchiveCatalog: Sendable {
    /// How far the log is followed to decide between two objects with the same first index. It is even.
    private static let maxBranchLength = 16

    package let archive: ArchiveStore
    /// The timelines, oldest first. Each is read up to the beginning of the next one.
    package let lineage: [Timeline.Start]
    /// The first indexes of the segments that count.
    package let indexes: Range<UInt64>
    /// Whether the cluster has recorded that ``indexes`` are all there. Otherwise the catalog is what the store has.
    let isRecorded: Bool
    /// The state that the first segment after the recorded ones begins with, if the caller has it. It decides between two last segments.
    package var following: LogState?
    /// Empty, except in the copy with which one search takes its last steps.
    var searched = SearchedSegments()

    /// Everything that the store has of a timeline and its ancestors.
    package init(_ archive: ArchiveStore, timeline: Timeline) {
        self.init(archive, lineage: timeline.lineage, indexes: 0 ..< .max, isRecorded: false)
    }

    /// Everything in the folder of a timeline: with an abandoned branch, and without ancestors.
    init(_ archive: ArchiveStore, objectsOf id: TimelineID) {
        self.init(archive, lineage: [Timeline.Start(id: id, firstIndex: 0)], indexes: 0 ..< .max, isRecorded: false)
    }

    /// The segments that a cluster has recorded.
    ///
    /// - Throws: ``ArchiveError``: `newerFormat` if the id of a timeline has an unknown form.
    package init(_ archive: ArchiveStore, settings: ArchiveSettings) throws(ArchiveError) {
        let lineage = try settings.timelines.map { timeline throws(ArchiveError) in
            guard let id = TimelineID(timeline.id) else {
                throw .newerFormat(settings.url, "the timeline \(timeline.id) has an unknown format")
            }
            return Timeline.Start(id: id, firstIndex: timeline.firstIndex)
        }
        self.init(archive, lineage: lineage, indexes: settings.floor..<settings.archivedBelow, isRecorded: true)
    }

    /// - Parameter lineage: not empty.
    init(_ archive: ArchiveStore, lineage: [Timeline.Start], indexes: Range<UInt64>, isRecorded: Bool) {
        self.archive = archive
        self.lineage = lineage
        self.indexes = indexes
        self.isRecorded = isRecorded
    }

    /// The newest timeline.
    package var timeline: Timeline.Start { lineage[lineage.count - 1] }

    /// A page of the segments whose first indexes are in `range`, ascending. The next page begins after the last one's first index.
    ///
    /// - Parameter limit: see ``ArchiveStore/list(_:in:_:limit:)``.
    package func list(_ range: Range<UInt64> = 0 ..< .max, limit: Int = 999) throws(ArchiveError) -> [ListedObject<SegmentName>] {
        var objects: [ListedObject<SegmentName>] = []
        for (timeline, end) in zip(lineage, lineage.dropFirst().map(\.firstIndex) + [.max]) where objects.count < limit {
            let own = (min(timeline.firstIndex, end)..<end).clamped(to: indexes).clamped(to: range)
            objects += try archive.list(SegmentName.self, in: timeline.id, own, limit: limit - objects.count)
        }
        return objects
    }

    /// Calls `body` for the segments from a first index on, until it returns false.
    package func forEach(from index: UInt64 = 0, _ body: (ListedObject<SegmentName>) throws(ArchiveError) -> Bool) throws(ArchiveError) {
        var page = try list(index ..< .max)
        while let last = page.last {
            for object in page { guard try body(object) else { return } }
            page = try list(last.name.firstIndex + 1 ..< .max)
        }
    }

    /// The oldest segment; nil if there is none.
    package func firstSegment() throws(ArchiveError) -> ArchivedSegment? {
        guard let first = isRecorded ? indexes.first : try list(limit: 1).first?.name.firstIndex else { return nil }
        return try segment(beginningWith: first)
    }

    /// The segment with this first index.
    ///
    /// - Throws: ``ArchiveError``: `missing` if there is none.
    package func segment(beginningWith index: UInt64) throws(ArchiveError) -> ArchivedSegment {
        guard let segment = try choose(from: try names(at: index), after: nil) else { throw missing(index) }
        return segment
    }

    /// The name of the object with these contents, for a repair.
    ///
    /// - Throws: ``ArchiveError``: `missing` if there is none.
    package func name(of contents: ClosedSegment) throws(ArchiveError) -> SegmentName {
        let chain = ShortChain(contents.end.chain)
        guard let name = try names(at: contents.firstIndex).first(where: { $0.chain == chain }) else { throw missing(contents.firstIndex) }
        return name
    }

    /// The segment that continues a log.
    ///
    /// - Parameter end: the state after the last entry of a segment.
    /// - Returns: nil if the catalog ends there.
    /// - Throws: ``ArchiveError``: `missing` if the catalog goes on, and no segment continues the chain.
    package func segment(after end: LogState) throws(ArchiveError) -> ArchivedSegment? {
        let index = end.index + 1
        guard index < indexes.upperBound else { return nil }
        var later = searched.names.filter { $0.firstIndex == index }
        if later.isEmpty { later = try list(index ..< .max, limit: 1).map(\.name) }
        if later.isEmpty, indexes.upperBound == .max, index >= timeline.firstIndex { return nil }
        guard let segment = try choose(from: later.filter { $0.firstIndex == index }, after: end) else { throw missing(index) }
        return segment
    }

    func names(at index: UInt64) throws(ArchiveError) -> [SegmentName] {
        let known = searched.names.filter { $0.firstIndex == index }
        return known.isEmpty && index < .max ? try list(index..<index + 1, limit: 1).map(\.name) : known
    }

    func missing(_ index: UInt64) -> ArchiveError {
        let timeline = lineage.last { $0.firstIndex <= index } ?? lineage[0]
        let key = SegmentName.key(before: index, in: timeline.id)
        return ArchiveError(
            .missing, archive.location(of: key), "the segment starting at Raft log entry \(index) is missing from the archive")
    }

    // MARK: - Objects with the same first index

    /// Opens the object that continues `previous`. If two histories have parted inside the segment, both objects do. Then it is the one after which
    /// the log goes on longer.
    private func choose(from names: [SegmentName], after previous: LogState?) throws(ArchiveError) -> ArchivedSegment? {
        var segments: [ArchivedSegment] = []
        var unreadable: [ShortChain: ArchiveError] = [:]
        // Names with the same chain are copies, such as a plain and an encrypted one.
        for name in names where !segments.contains(where: { $0.name.chain == name.chain }) {
            do {
                let segment = try archive.open(name, after: searched)
                if previous.map(segment.segment.continues) ?? true { segments.append(segment) }
                unreadable[name.chain] = nil
            } catch {
                guard error.isDamage else { throw error }
                unreadable[name.chain] = error
            }
        }
        if segments.count <= 1, unreadable.isEmpty { return segments.first }
        let lengths = try segments.map { segment throws(ArchiveError) in try branchLength(after: segment.end, limit: Self.maxBranchLength) }
        let longest = lengths.max() ?? 0
        // An object that cannot be read may be the right one, unless the log goes on after another one.
        if longest == 0, let error = names.lazy.compactMap({ unreadable[$0.chain] }).first { throw error }
        let best = zip(segments, lengths).filter { $1 == longest }.map(\.0)
        guard best.count == 1 else {
            let reason = "another cluster has stored this segment as \(best[1].name.key); delete the wrong cluster's object"
            throw ArchiveError(.ambiguous, best[0].file.path, reason)
        }
        return best[0]
    }

    /// How far a log goes on, up to `limit`: 2 for each closed segment, and 1 for pieces after them. A log that reaches the end of the recorded
    /// segments goes on to the limit.
    private func branchLength(after end: LogState, limit: Int) throws(ArchiveError) -> Int {
        let index = end.index + 1
        guard limit > 0 else { return 0 }
        if isRecorded, index >= indexes.upperBound {
            return index == indexes.upperBound && following?.chain ?? end.chain == end.chain ? limit : 0
        }
        var longest = 0
        for name in try names(at: index) {
            let next = try archive.open(name)
            if next.segment.continues(end) { longest = max(longest, 2 + (try branchLength(after: next.end, limit: limit - 2))) }
        }
        guard longest == 0 else { return longest }
        for piece in try archive.list(PieceName.self, in: timeline.id, index..<index + 1) where piece.name.bytes.lowerBound == 0 {
            if try tail([piece.name])?.segment.continues(end) == true { return 1 }
        }
        return 0
    }
}

extension Segment {
    /// Whether the segment begins where a log ends that has this state.
    package func continues(_ end: LogState) -> Bool { startState.index == end.index && startState.chain == end.chain }
}
