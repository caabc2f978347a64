import Archive
import LogFormat
import LogStore
import NodeConsensus

/// Gives one dump its segments, one after the other: from the archive until the node's log has the next one, and then from there.
///
/// A dump in the node's log never returns to the archive, because purged files stay until it has read them.
struct SegmentSupply {
    /// The next segment is opened when this many bytes of the current one are left. Opened much earlier, it could be replaced in the meantime.
    private static let prefetchBytes: UInt64 = 64 << 20

    private let catalog: SegmentCatalog
    /// Nil unless the current segment is archived.
    private var archived: (reader: ArchiveReader, current: ArchivedSegment)?
    private var prefetch: SegmentPrefetch?

    /// The supply of a dump that begins in the node's log.
    init(_ catalog: SegmentCatalog) { self.catalog = catalog }

    /// The supply of a dump that begins in `segment`.
    init(_ catalog: SegmentCatalog, from segment: ArchivedSegment, of reader: ArchiveReader) {
        self.catalog = catalog
        archived = (reader, segment)
    }

    /// Nil unless the current segment is archived. Reading it then blocks on the store, and so does ``next(after:through:)``.
    var archive: ArchiveReader? { archived?.reader }

    /// Begins to fetch what a dump will need from the archive after this offset of the current segment. It does not wait for the store.
    mutating func fetchAhead(of offset: UInt64) {
        guard let (reader, current) = archived, prefetch == nil else { return }
        current.file.readAhead()
        guard offset + Self.prefetchBytes >= current.file.size(), catalog.segment(beginningWith: current.end.index + 1) == nil else {
            return
        }
        // An error comes again when the segment is needed.
        prefetch = (try? reader.recorded()).map { SegmentPrefetch(after: current, in: $0) }
    }

    /// The segment after the current one, and the supply from there on.
    ///
    /// - Returns: nil if no such segment is visible.
    /// - Throws: ``DumpFailure`` if entries are missing before the next segment; ``ArchiveError``.
    func next(after segment: Segment, through visible: UInt64) throws -> (segment: Segment, supply: SegmentSupply)? {
        guard let (reader, current) = archived else {
            guard let next = catalog.segment(after: segment), next.firstIndex <= visible else { return nil }
            // A follower that lacked what the cluster has purged has begun a new log.
            guard segment.isFollowed(by: next) else { throw DumpFailure.gap }
            return (next, self)
        }
        let end = current.end
        guard let local = catalog.segment(beginningWith: end.index + 1) else {
            guard let next = try prefetch?.take() ?? reader.recorded().segment(after: end) else { throw DumpFailure.gap }
            return (next.segment, SegmentSupply(catalog, from: next, of: reader))
        }
        guard local.continues(end) else {
            throw ArchiveError(.damaged, segment.path, "the node's log does not continue from this archived segment")
        }
        return (local, SegmentSupply(catalog))
    }
}
