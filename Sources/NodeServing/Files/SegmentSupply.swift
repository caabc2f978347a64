import Archive
import LogFormat
import LogStore
import NodeConsensus

/// Gives one dump its segments, one after the other: from the archive until the node's log has the next one, and then from there.
struct SegmentSupply {
    private let catalog: SegmentCatalog
    /// While the current segment is archived: its reader, and the state with which the next segment must begin.
    private var archived: (reader: ArchiveReader, end: LogState)?

    /// The supply of a dump that begins in the node's log.
    init(_ catalog: SegmentCatalog) { self.catalog = catalog }

    /// The supply of a dump that begins in `segment`.
    init(_ catalog: SegmentCatalog, from segment: ArchivedSegment, of reader: ArchiveReader) {
        self.catalog = catalog
        archived = (reader, segment.end)
    }

    /// Nil unless the current segment is archived. Reading it then blocks on the store, and so does ``next(after:through:)``.
    var archive: ArchiveReader? { archived?.reader }

    /// The segment after the current one, and the supply from there on.
    ///
    /// - Returns: nil if no such segment is visible.
    /// - Throws: ``DumpFailure`` if entries are missing before the next segment; ``ArchiveError``.
    func next(after segment: Segment, through visible: UInt64) throws -> (segment: Segment, supply: SegmentSupply)? {
        guard let (reader, end) = archived else {
            guard let next = catalog.segment(after: segment), next.firstIndex <= visible else { return nil }
            // A follower that lacked what the cluster has purged has begun a new log.
            guard segment.isFollowed(by: next) else { throw DumpFailure.gap }
            return (next, self)
        }
        guard let local = catalog.segment(beginningWith: end.index + 1) else {
            guard let next = try reader.recorded().segment(after: end) else { throw DumpFailure.gap }
            return (next.segment, SegmentSupply(catalog, from: next, of: reader))
        }
        guard local.continues(end) else { throw ArchiveError(.damaged, segment.path, "the node's log does not continue this segment") }
        return (local, SegmentSupply(catalog))
    }
}
