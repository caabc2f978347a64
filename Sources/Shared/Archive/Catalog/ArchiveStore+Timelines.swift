import LogFormat
import LogStore
import ObjectStore

extension ArchiveStore {
    /// The timeline that a tool reads: the one that the URL names, or else the newest one of the highest generation, if all
    /// others of that generation ended before it began.
    /// ``OpenEnd/hiddenTransactions(earlier:)`` finds what this choice hides.
    ///
    /// - Throws: ``ArchiveError``: `ambiguous`, with the list of the timelines, if the user must name one or has named a wrong one; `missing` if
    ///   there is none.
    package func chooseTimeline() throws(ArchiveError) -> Timeline {
        let ids = try timelineIDs()
        func question(_ problem: String) -> ArchiveError {
            let list = ids.map(\.description).joined(separator: ", ")
            return ArchiveError(.ambiguous, location(of: ""), "\(problem); add timeline= to the URL, with one of these: \(list)")
        }
        if let named = store.url.timeline, !ids.isEmpty {
            guard let id = TimelineID(named), ids.contains(id), let timeline = try readOrRebuild(id) else {
                throw question("the archive has no timeline \(named)")
            }
            return timeline
        }
        guard let timeline = try newestTimeline() else { throw ArchiveError(.missing, location(of: ""), "no archive was found here") }
        guard ids.count > 1 else { return timeline }
        // The times are from the store's clock. The description is written again and again, so it may be younger than the first objects.
        let first = try list(SegmentName.self, in: timeline.id, limit: 1).map(\.modifiedAt)
        let began = try (first + list(PieceName.self, in: timeline.id, limit: 1).map(\.modifiedAt) + descriptionTimes(timeline.id)).min()
        let lineage = timeline.lineage
        for id in ids where id < timeline.id {
            // A replaced cluster goes on writing until it finds its successor.
            if timeline.generation > .first, try description(of: id)?.generation != timeline.generation { continue }
            // This timeline's cluster repairs the segments that it has from an ancestor.
            let end = zip(lineage, lineage.dropFirst()).first { $0.0.id == id }?.1.firstIndex ?? 0
            guard try lastObjectTimes(id, from: end).allSatisfy({ $0 <= began ?? .max }) else {
                throw question("the timeline \(id) was still being written after \(timeline.id) started, so the choice is ambiguous")
            }
        }
        return timeline
    }

    /// The last timeline of the highest generation; nil if none has objects. See ``readOrRebuild(_:)``.
    ///
    /// - Parameter skipped: a timeline that does not count.
    package func newestTimeline(except skipped: TimelineID? = nil) throws(ArchiveError) -> Timeline? {
        var newest: Timeline?
        for id in try timelineIDs().reversed() where id != skipped {
            guard let timeline = newest == nil ? try readOrRebuild(id) : try description(of: id) else { continue }
            if newest.map({ timeline.generation > $0.generation }) ?? true { newest = timeline }
        }
        return newest
    }

    /// Reads `timeline.json`; nil if it is missing or damaged.
    package func description(of id: TimelineID) throws(ArchiveError) -> Timeline? {
        do { return try timeline(id) } catch { if error.code != .missing, error.code != .damaged { throw error } }
        return nil
    }

    /// Reads `timeline.json`. If that is missing or damaged, the timeline's other objects show the same. A lifecycle rule removes the oldest
    /// object first.
    ///
    /// - Returns: nil if the timeline has no objects.
    package func readOrRebuild(_ id: TimelineID) throws(ArchiveError) -> Timeline? {
        if let timeline = try description(of: id) { return timeline }
        let own = ArchiveCatalog(self, objectsOf: id)
        let last = try own.lastName()
        let tails = try own.lastTails(of: try list(PieceName.self, in: id).map(\.name), after: last)
        var state = tails.last?.segment.startState
        if state == nil, let last { state = try trailer(of: last).contents.end }
        guard let state else { return nil }
        let generation = state.settings.failover.generation
        if let settings = state.settings.archive, settings.timeline.id == id.description {
            let lineage = try ArchiveCatalog(self, settings: settings).lineage
            return Timeline(
                id: id, clusterID: state.clusterID, firstIndex: settings.timeline.firstIndex, ancestors: lineage.dropLast(),
                generation: generation)
        }
        // The objects end before the entry that has begun the timeline.
        guard let start = try (own.firstSegment()?.segment ?? tails.first?.segment)?.startState else { return nil }
        return Timeline(
            id: id, clusterID: state.clusterID, firstIndex: start.index + 1, ancestors: try lineage(before: start, of: id),
            generation: generation)
    }

    /// The lineage of the last earlier timeline that has the segment before `start`; empty if there is none.
    private func lineage(before start: LogState, of id: TimelineID) throws(ArchiveError) -> [Timeline.Start] {
        for earlier in try timelineIDs().reversed() where earlier < id {
            let names = try ArchiveCatalog(self, objectsOf: earlier).names(at: start.segment.firstIndex)
            guard names.contains(where: { $0.chain == ShortChain(start.chain) }) else { continue }
            return try readOrRebuild(earlier)?.lineage ?? []
        }
        return []
    }

    /// When a timeline got its last object: seconds since 1970 by the store's clock. Nil if it has none.
    package func lastWrittenAt(_ id: TimelineID) throws(ArchiveError) -> UInt64? {
        try (lastObjectTimes(id, from: 0) + descriptionTimes(id)).max()
    }

    /// When the pieces and the last segment were stored, if their first index is at least `index`.
    private func lastObjectTimes(_ id: TimelineID, from index: UInt64) throws(ArchiveError) -> [UInt64] {
        let pieces = try list(PieceName.self, in: id, index ..< .max).map(\.modifiedAt)
        guard let last = try ArchiveCatalog(self, objectsOf: id).lastName(), last.firstIndex >= index else { return pieces }
        return try pieces + list(SegmentName.self, in: id, last.firstIndex ..< .max).map(\.modifiedAt)
    }

    private func descriptionTimes(_ id: TimelineID) throws(ArchiveError) -> [UInt64] {
        let listing = try request(id.fileKey) { () throws(StoreError) in try store.list(ListQuery(prefix: id.fileKey, limit: 1)) }
        return listing.objects.map(\.modifiedAt)
    }
}
