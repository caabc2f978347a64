import Common
import Log
import NodeBase
import NodeConsensus

/// Where in the log a dump begins.
struct ReplicaStart {
    var segment: Segment
    /// Somewhere before the first event that the reader gets.
    var checkpoint: DumpCheckpoint
    /// The place that the reader asks for; nil if it asks only by GTID, or for the oldest file.
    var awaited: BinlogFiles.Place?

    /// - Throws: ``DumpFailure`` if the reader needs something that is purged or does not exist; ``BinlogFiles/Unread`` if much of the log
    ///   has to be read first; ``LogError`` if the log cannot be read.
    init(_ request: ReplicaRequest, in catalog: SegmentCatalog, _ snapshot: CommittedLog.Snapshot, _ files: BinlogFiles) throws {
        let segments = catalog.segments().filter { $0.startState.epoch > 0 && $0.firstIndex <= snapshot.visibleIndex }
        guard let first = segments.first else { throw DumpFailure.empty }
        if request.expandsPayloads, !request.isNonBlocking, case .position = request.start { throw DumpFailure.expandedByPosition }
        if let held = request.held, let end = request.bounds?.end(in: held) { throw DumpFailure.pastEnd(end) }
        let checkpoint: DumpCheckpoint?
        if let target = request.place, !target.file.isEmpty {
            let place = try files.find(target, in: segments, snapshot, canWait: !request.isNonBlocking)
            awaited = place
            segment = place.segment
            checkpoint = place.end ?? files.checkpoints.last(before: place)
        } else if case .gtids(let held) = request.start {
            guard snapshot.purged.isSubset(of: held) else { throw DumpFailure.purged(snapshot.purged.subtracting(held), held: held) }
            // Segments may have been purged after the snapshot was taken. Beginning with the first one that is left would skip
            // transactions.
            guard let found = segments.last(where: { $0.startState.executed.isSubset(of: held) }) else {
                throw DumpFailure.purged(first.startState.executed.subtracting(held), held: held)
            }
            segment = found
            checkpoint = files.checkpoints.last(in: found, holding: held)
        } else {
            segment = first
            checkpoint = nil
        }
        self.checkpoint = checkpoint ?? DumpCheckpoint(segment.startState, in: segment, at: segment.firstEntryOffset)
        // From here on, the dump itself sees each transaction.
        if let end = request.bounds?.end(in: self.checkpoint.executed) { throw DumpFailure.pastEnd(end) }
    }
}
