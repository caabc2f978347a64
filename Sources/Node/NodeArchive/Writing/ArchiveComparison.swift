import Archive
import LogFormat
import LogStore
import Logging
import NodeConsensus

/// Checks that no other cluster writes this cluster's archive. The cluster id cannot show that: a copy of a node has it, too.
///
/// Each object after the recorded segments must end at a place of the committed log, with its chain. And no later timeline may continue one of ours,
/// because its cluster needs the segments that our retention would delete.
///
/// The leader compares at a takeover, after a failure, before it records or deletes, and once a minute. It uploads a segment before the
/// comparison. So if two clusters upload different ones, at least one of them sees the other's and pauses. A former leader may take its
/// successor's objects for foreign ones, but it cannot commit the pause. A forced or restored cluster is paused from its first entry, so a
/// copy for a test writes nothing.
///
/// The highest claimed generation wins, and then the latest timeline. Without conditional writes, three cases remain:
/// - A paused cluster is not protected from the other one's retention. `archive resume` raises its `floor` to the first segment that is
///   left.
/// - A cluster may still delete segments that it had purged before the other one resumed. The daily check reports them as missing.
/// - The loser's last segment stays beside the recorded one, and only the next segment shows which is right. If the right one is lost, a
///   reader gets the other one before it fails.
struct ArchiveComparison {
    /// The objects of the timeline from `archivedBelow` on. All are from this log.
    struct Objects {
        var pieces: [PieceName]
        var segments: [SegmentName]
    }

    private let session: ArchiveSession
    /// Pieces of the last listing, and those that were uploaded since. So the log's files are read only for the pieces of other leaders.
    private var knownPieces: Set<PieceName> = []
    /// Later timelines that have nothing in common with ours.
    private var unrelated: Set<TimelineID> = []

    init(_ session: ArchiveSession) { self.session = session }

    mutating func noteUploaded(_ piece: PieceName) { knownPieces.insert(piece) }

    /// - Throws: ``ArchiveRefusal`` after it has paused the archive; ``ArchiveError`` or ``LogError`` if it cannot tell.
    mutating func run(_ settings: ArchiveSettings) throws -> Objects {
        let catalog = try session.catalog(settings)
        let (archive, timeline) = (catalog.archive, catalog.timeline.id)
        let isDescribed = try catalog.checkTimeline()
        if let later = try catalog.successors(of: session.host.generation, skipping: &unrelated).first {
            try pause(settings, because: archive.location(of: later.fileKey))
        }
        // Pieces are deleted after their segment is stored. In this order, one listing or the other shows another cluster.
        let unrecorded = settings.archivedBelow ..< .max
        let pieces = try archive.list(PieceName.self, in: timeline, unrecorded).map(\.name)
        // If there are more segments than the log has, one of these is foreign.
        let segments = try archive.list(SegmentName.self, in: timeline, unrecorded, limit: session.host.catalog.segments().count).map(
            \.name)

        // The log is read after the listings, so it has all that a leader of this cluster had uploaded by then.
        let (log, visibleIndex) = (session.host.catalog, session.host.snapshot.visibleIndex)
        var foreign = segments.first { name in
            guard let contents = log.closedSegment(at: name.firstIndex)?.contents else { return true }
            return contents.lastIndex >= visibleIndex || ShortChain(contents.end.chain) != name.chain
        }?.key
        let unknown = Dictionary(grouping: pieces.filter { !knownPieces.contains($0) }, by: \.firstIndex)
        for (index, pieces) in unknown.sorted(by: { $0.key < $1.key }) where foreign == nil {
            foreign = try Self.firstForeign(of: pieces, in: log.segment(beginningWith: index), through: visibleIndex)?.key
        }
        if let foreign {
            // Our own objects look foreign if their segments were purged in the meantime.
            guard session.host.firstLocalIndex <= settings.archivedBelow else { throw ArchiveRefusal.changed }
            try pause(settings, because: archive.location(of: foreign))
        }
        if !isDescribed {
            try session.host.describeTimeline(of: catalog)
            session.logger.warning(
                "\(archive.location(of: timeline.fileKey)) was missing and has been written again",
                metadata: ["hint": "A lifecycle rule of the bucket may delete objects. Use the archive's own retention instead."])
        }
        knownPieces = Set(pieces)
        return Objects(pieces: pieces, segments: segments)
    }

    private func pause(_ settings: ArchiveSettings, because object: String) throws -> Never {
        try session.pause(settings, because: object)
        throw ArchiveRefusal.changed
    }

    private static func firstForeign(of pieces: [PieceName], in segment: Segment?, through index: UInt64) throws(LogError) -> PieceName? {
        guard let segment, segment.firstIndex <= index else { return pieces.first }
        var reader = SegmentReader(segment: segment)
        var last: (end: UInt64, chain: Chain?) = (0, nil)
        for piece in pieces.sorted(by: { $0.bytes.upperBound < $1.bytes.upperBound }) {
            while last.end < piece.bytes.upperBound, let header = try reader.nextEntry(through: index) {
                last = (reader.entryOffset + header.storedByteCount(checksum: segment.checksum), header.chain)
            }
            guard last.end == piece.bytes.upperBound, last.chain.map(ShortChain.init) == piece.chain else { return piece }
        }
        return nil
    }
}

extension ArchiveCatalog {
    /// Checks that the store is the cluster's archive: it has `timeline.json` of the newest timeline, a recorded segment, or a piece.
    ///
    /// - Returns: whether it has a sound `timeline.json`.
    /// - Throws: ``ArchiveError``: `missing` if the bucket was emptied or the folder is not mounted.
    @discardableResult
    func checkTimeline() throws(ArchiveError) -> Bool {
        do { _ = try archive.timeline(timeline.id) } catch {
            guard error.code == .missing || error.code == .damaged else { throw error }
            // Pieces alone could be late uploads into a bucket that has lost all segments.
            if indexes.isEmpty ? try !archive.list(PieceName.self, in: timeline.id, limit: 1).isEmpty : try !list(limit: 1).isEmpty {
                return false
            }
            guard error.code == .missing else { throw error }
            throw ArchiveError(
                .missing, error.object, "not found, so this is not the cluster's archive: the store was emptied, or is not mounted")
        }
        return true
    }

    /// The later timelines that have one of these timelines as an ancestor.
    ///
    /// - Parameters:
    ///   - generation: the cluster's. A timeline of a lower one belongs to a replaced cluster, and does not count.
    ///   - unrelated: timelines that need not be read again. Others are added.
    func successors(of generation: Generation, skipping unrelated: inout Set<TimelineID>) throws(ArchiveError) -> [TimelineID] {
        var successors: [TimelineID] = []
        for id in try archive.timelineIDs() where id > timeline.id && !unrelated.contains(id) {
            do throws(ArchiveError) {
                let later = try archive.timeline(id)
                let ancestors = later.generation < generation ? [] : later.ancestors.map(\.id)
                if lineage.contains(where: { ancestors.contains($0.id) }) { successors.append(id) } else { unrelated.insert(id) }
            } catch {
                guard error.isDamage else { throw error }
                // One that cannot be read may be related.
                if error.code != .missing { successors.append(id) }
            }
        }
        return successors
    }
}
