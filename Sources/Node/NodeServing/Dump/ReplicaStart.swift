import Archive
import Common
import LogFormat
import LogStore
import NodeBase
import NodeConsensus

/// Where in the log, or in its archive, a dump begins.
struct ReplicaStart {
    /// Thrown if the dump begins before the node's log, and the archive may have that part.
    struct Archived: Error {}

    let segment: Segment
    let supply: SegmentSupply
    /// Somewhere before the first event that the reader gets.
    let checkpoint: DumpCheckpoint
    /// The place that the reader asks for; nil if it asks only by GTID, or for the oldest file.
    let awaited: BinlogFiles.Place?

    /// - Parameter checkpoint: nil for the segment's beginning.
    private init(
        _ request: ReplicaRequest, in segment: Segment, from supply: SegmentSupply, at checkpoint: DumpCheckpoint? = nil,
        awaiting awaited: BinlogFiles.Place? = nil
    ) throws(DumpFailure) {
        self.segment = segment
        self.supply = supply
        self.checkpoint = checkpoint ?? DumpCheckpoint(segment.startState, in: segment, at: segment.firstEntryOffset)
        self.awaited = awaited
        // From here on, the dump itself sees each transaction.
        if let end = request.bounds?.end(in: self.checkpoint.executed) { throw DumpFailure.pastEnd(end) }
    }

    /// Finds the beginning in the node's log.
    ///
    /// - Parameter snapshot: if the request has times, the one in which they were searched.
    /// - Throws: ``DumpFailure`` if the reader needs something that is purged or does not exist; ``Archived``; ``BinlogFiles/Unread`` if
    ///   much of the log has to be read first; ``LogError`` if the log cannot be read.
    init(_ request: ReplicaRequest, in catalog: SegmentCatalog, _ snapshot: CommittedLog.Snapshot, _ files: BinlogFiles) throws {
        let segments = catalog.segments().filter { $0.epoch > 0 && $0.firstIndex <= snapshot.visibleIndex }
        guard let first = segments.first else { throw DumpFailure.empty }
        if request.expandsPayloads, !request.isNonBlocking, case .position = request.start { throw DumpFailure.expandedByPosition }
        if let held = request.held, let end = request.bounds?.end(in: held) { throw DumpFailure.pastEnd(end) }
        try Self.refuseHoles(of: request, snapshot.state)
        let supply = SegmentSupply(catalog)
        let archive = catalog.earlierArchive(snapshot.state)
        // A place that other dumps have passed after the snapshot may be after a recovery point that no search has seen.
        func known(_ checkpoint: DumpCheckpoint?) -> DumpCheckpoint? {
            checkpoint.flatMap { request.bounds == nil || $0.index <= snapshot.visibleIndex + 1 ? $0 : nil }
        }
        if let target = request.place, !target.file.isEmpty {
            let place: BinlogFiles.Place
            do {
                place = try files.find(target, in: segments, snapshot, canWait: !request.isNonBlocking)
            } catch let failure as DumpFailure where failure.isUnknownFile && archive != nil {
                guard first.start.isComparable(to: target), first.start.isAtOrAfter(target) else { throw failure }
                throw Archived()
            }
            // A reader with GTIDs may get the file's PREVIOUS_GTIDS, which a mark does not have.
            let mark = request.held == nil ? files.mark(before: place, through: snapshot.visibleIndex) : nil
            let checkpoint =
                place.end ?? [mark, known(files.checkpoints.last(before: place))].compactMap(\.self).max { $0.index < $1.index }
            try self.init(request, in: place.segment, from: supply, at: checkpoint, awaiting: place)
        } else if let held = request.held {
            let missing = Self.purged(before: request.bounds, in: segments, snapshot).subtracting(held)
            guard missing.isEmpty else { throw DumpFailure.purged(missing, held: held) }
            // Segments may have been purged after the snapshot was taken. Beginning with the first one that is left would skip
            // transactions.
            guard let found = segments.last(where: { $0.executedBefore.isSubset(of: held) }) else {
                if archive != nil { throw Archived() }
                throw DumpFailure.purged(first.startState.executed.subtracting(held), held: held)
            }
            try self.init(request, in: found, from: supply, at: known(files.checkpoints.last(in: found, holding: held)))
        } else {
            if archive != nil, !first.startState.executed.isSubset(of: snapshot.purged) { throw Archived() }
            try self.init(request, in: first, from: supply)
        }
    }

    /// Without `sync_binlog = 1`, a power failure loses the GTID of a statement that has changed nothing, such as a `DROP TABLE IF EXISTS`.
    /// The replica starts by itself and asks for it again, before a leader knows of the crash. The statement would then drop the table that
    /// was created next.
    private static func refuseHoles(of request: ReplicaRequest, _ state: LogState) throws(DumpFailure) {
        guard let held = request.held,
            state.settings.failover.servers.contains(where: { $0.serverUUID == request.replicaUUID && $0.durability != .synced }),
            case let holes = state.executed.subtracting(state.lost).subtracting(state.settings.upstream.acceptedLoss).holes(in: held),
            !holes.isEmpty
        else { return }
        throw .holes(holes)
    }

    /// The purged transactions, without those that an operator has skipped after the end of the bounds.
    ///
    /// If the end is in the archive, none of the skipped ones count here. The dump fails when it comes to one that the reader lacks.
    private static func purged(before bounds: DumpBounds?, in segments: [Segment], _ snapshot: CommittedLog.Snapshot) -> GTIDSet {
        guard let end = bounds?.end(in: snapshot.state.executed) else { return snapshot.purged }
        let earlier = segments.last { !$0.executedBefore.contains(end) }?.startState.lost ?? GTIDSet()
        return snapshot.purged.subtracting(snapshot.state.lost.subtracting(earlier))
    }

    /// Finds the beginning in the archive, after ``Archived`` was thrown. Blocks.
    ///
    /// - Throws: ``DumpFailure`` if the archive lacks it, too; the errors of reading a segment of `archive`.
    init(_ request: ReplicaRequest, in archive: ArchiveReader, before catalog: SegmentCatalog) throws {
        let recorded = try archive.recorded()
        if let target = request.place, !target.file.isEmpty {
            let (found, place, checkpoint) = try Self.find(target, in: recorded)
            let supply = SegmentSupply(catalog, from: found, of: archive)
            try self.init(request, in: found.segment, from: supply, at: checkpoint, awaiting: place)
        } else if let held = request.held {
            // If there is none, the archive was purged just now. The next request gets the error for that.
            guard let found = try recorded.lastSegment(whereStart: { $0.executed.isSubset(of: held) }) else { throw DumpFailure.gap }
            let checkpoint = found.checkpoints.last { $0.executed.isSubset(of: held) }
            try self.init(request, in: found.segment, from: SegmentSupply(catalog, from: found, of: archive), at: checkpoint)
        } else {
            guard let first = try recorded.firstSegment() else { throw DumpFailure.gap }
            var (segment, supply) = (first.segment, SegmentSupply(catalog, from: first, of: archive))
            // A cluster's first segments are from before it had an upstream.
            while segment.epoch == 0, let next = try supply.next(after: segment, through: .max) { (segment, supply) = next }
            try self.init(request, in: segment, from: supply)
        }
    }

    /// Checks an ``AmbiguousPosition`` after ``Archived`` was thrown. Blocks.
    ///
    /// - Parameter segments: those of the node's log.
    /// - Returns: as ``AmbiguousPosition/check(in:_:_:)``.
    static func checkPlace(
        of request: ReplicaRequest, in archive: ArchiveReader, before segments: [Segment], _ snapshot: CommittedLog.Snapshot
    ) throws -> Bool {
        guard let position = AmbiguousPosition(request, in: snapshot.state) else { return false }
        let recorded = try archive.recorded()
        var epochs = snapshot.state.epochs(of: segments)
        while let oldest = epochs.last, !ServedNames(oldest).areUpstreams,
            let earlier = try recorded.lastSegment(whereStart: { $0.epoch < oldest.epoch })
        {
            epochs.append(earlier.segment.startState)
        }
        return try position.check(in: epochs, snapshot) { place, epoch in
            let near = try Self.segments(near: place, in: recorded, before: segments)
            return near.filter { epoch == nil || $0.epoch == epoch }
        }
    }

    /// Consecutive segments of the archive and the node's log, of which one has the place if it exists.
    private static func segments(near place: UpstreamPosition, in recorded: ArchiveCatalog, before log: [Segment]) throws -> [Segment] {
        if let first = log.first, !first.start.isAtOrAfter(place) { return log }
        guard let found = try recorded.lastSegment(whereStart: { $0.epoch == 0 || !$0.start.isAtOrAfter(place) }) else {
            return try recorded.firstSegment().map { [$0.segment] } ?? []
        }
        // The place may be the beginning of the next segment.
        if found.end.index == log.first?.startState.index { return [found.segment] + log }
        let next = try recorded.lastSegment { $0.index <= found.end.index }
        return [found.segment] + (next.map { [$0.segment] } ?? [])
    }

    private static func find(
        _ target: UpstreamPosition, in recorded: ArchiveCatalog
    ) throws -> (ArchivedSegment, BinlogFiles.Place, DumpCheckpoint?) {
        var limit = UInt64.max
        while let found = try recorded.lastSegment(whereStart: { $0.index < limit && ($0.epoch == 0 || target.isAtOrAfter($0.start)) }),
            found.segment.epoch > 0
        {
            do {
                let (place, checkpoint) = try BinlogFiles.find(target, in: found.segment, between: found.checkpoints, before: found.end)
                return (found, place, checkpoint)
            } catch let failure as DumpFailure where failure.isUnknownFile && target == found.segment.start {
                // The segment begins after a file's FORMAT_DESCRIPTION, and only the one before knows that.
                limit = found.segment.startState.index
            }
        }
        throw DumpFailure.unknownFile
    }
}
