import Archive
import Common
import LogFormat
import LogStore
import Logging

/// Works on one hole at a time: uploads the segments of it that the node has, reads all of it, and notes what is left.
///
/// All nodes purge at the same entry, and a damaged file is replaced from another member. So the leader has each segment that any node has.
struct ArchiveRepair {
    private struct Work {
        let hole: ArchiveFindings.Hole
        /// The uptime when it began.
        let beganAt: UInt64
        /// The node's segments from here on are not uploaded yet.
        var nextIndex: UInt64
        var hasUploaded = false
        var walk: ArchiveWalk?
    }

    /// A look at segments that are missing costs a few requests. For other damage, whole objects are read.
    private static let missingMilliseconds: UInt64 = 10_000
    private static let damagedMilliseconds: UInt64 = 300_000
    private static let acceptedMilliseconds: UInt64 = 86_400_000
    /// The pause is at least so many times as long as the work, which may be thousands of requests for objects in GLACIER.
    private static let pauseFactor: UInt64 = 50

    private let session: ArchiveSession
    private var comparison: ArchiveComparison
    private var work: Work?
    /// The uptime before which a hole is left alone.
    private var dueAt: [Range<UInt64>: UInt64] = [:]
    /// ``ArchiveSession/surveys`` that were requested when the pauses began. A person who asks for a check may have put objects back.
    private var request: UInt64 = 0

    init(_ session: ArchiveSession) { (self.session, comparison) = (session, ArchiveComparison(session)) }

    /// The newest hole that is due: the nodes are most likely to have it, and wait for it with their purge.
    func next(_ settings: ArchiveSettings) -> ArchiveFindings.Hole? {
        let isRequested = request != session.surveys.requested
        return settings.holes.last { isRequested || dueAt[$0.indexes] ?? 0 <= session.host.uptime }
    }

    /// Uploads or reads one segment.
    mutating func step(_ settings: ArchiveSettings, _ catalog: ArchiveCatalog) throws {
        if case let requested = session.surveys.requested, requested != request { (request, dueAt) = (requested, [:]) }
        guard let hole = next(settings) else { return }
        var work =
            work.take().flatMap { $0.hole.indexes == hole.indexes ? $0 : nil }
            ?? Work(hole: hole, beganAt: session.host.uptime, nextIndex: hole.indexes.lowerBound)
        let log = session.host.catalog
        if settings.pause == nil, settings.isTimelineStored,
            let index = log.segments().first(where: { $0.firstIndex >= work.nextIndex })?.firstIndex, index < hole.indexes.upperBound,
            let (segment, contents) = log.closedSegment(at: index)
        {
            if try upload(segment, contents, settings, catalog) { work.hasUploaded = true }
            work.nextIndex = index + 1
        } else {
            var walk = work.walk ?? ArchiveWalk(catalog, rereading: hole.indexes)
            if try !walk.advance(shouldStop: { [session] in session.isCancelled }) { return try finish(work, walk.holes) }
            work.walk = walk
        }
        self.work = work
    }

    /// - Returns: false if the store has only sound objects of the segment.
    private mutating func upload(_ segment: Segment, _ contents: ClosedSegment, _ settings: ArchiveSettings, _ catalog: ArchiveCatalog)
        throws -> Bool
    {
        let (archive, index) = (catalog.archive, contents.firstIndex)
        let isCancelled = { [session] in session.isCancelled }
        let names = try catalog.list(index..<index + 1).map(\.name).filter { $0.chain == ShortChain(contents.end.chain) }
        var (sound, damaged): (SegmentName?, [SegmentName]) = (nil, [])
        for name in names {
            do throws(ArchiveError) {
                try archive.check(name, against: contents, shouldStop: isCancelled)
                sound = name
            } catch {
                guard error.isDamage else { throw error }
                damaged.append(name)
            }
        }
        guard sound == nil || !damaged.isEmpty else { return false }
        // Another cluster may have taken the archive over, and deleted the segment on purpose.
        _ = try comparison.run(settings)
        if sound == nil {
            guard let timeline = catalog.lineage.last(where: { $0.firstIndex <= index }) else { throw ArchiveRefusal.changed }
            let name: SegmentName
            do throws(ArchiveError) {
                name = try ObjectWriter(archive, timeline: timeline.id, shouldStop: isCancelled).writeSegment(
                    segment, contents: contents, index: session.host.log.indexFiles.index(ofSegmentBefore: contents.end))
            } catch {
                if let local = error.localError { session.host.catalog.suspect(local) }
                throw error
            }
            // Tools take a timeline for a rival if it was written after the newest one's description.
            if timeline != catalog.timeline { try session.host.renewTimeline(of: catalog) }
            try archive.check(name, against: contents, shouldStop: isCancelled)
            session.logger.notice("a segment was uploaded to the archive again", metadata: ["object": "\(archive.location(of: name.key))"])
            session.noteRepairedSegment()
            sound = name
        }
        // After encryption was turned on, the new object has another name. A reader could still choose the damaged one.
        for name in damaged where name != sound { try archive.deleteIfAllowed(name) }
        return true
    }

    private mutating func finish(_ work: Work, _ found: [ArchiveHole]) throws {
        let (old, now) = (work.hole, session.host.uptime)
        let found = found.filter { $0.indexes.overlaps(old.indexes) }
        let rest = found.map { hole in
            let indexes = hole.indexes.clamped(to: old.indexes)
            // The walk does not know the transactions before its first segment.
            let isFirst = indexes.lowerBound == old.indexes.lowerBound
            let gtids = (isFirst ? nil : hole.gtids) ?? old.gtids.map { hole.gtids?.intersection($0) ?? $0 }
            return ArchiveFindings.Hole(indexes: indexes, gtids: gtids, reason: "\(hole.cause)")
        }
        // A store's message may differ each time, and must not fill the log.
        let isSame = rest.map(\.indexes) == [old.indexes]
        try session.changeFindings { if !isSame { $0.replace(old.indexes, with: rest) } }
        let usual = found.allSatisfy { $0.cause.code == .missing && !$0.isCold } ? Self.missingMilliseconds : Self.damagedMilliseconds
        let pause = max(
            old.isAccepted ? Self.acceptedMilliseconds : usual, min((now - work.beganAt) * Self.pauseFactor, Self.acceptedMilliseconds))
        dueAt = dueAt.filter { $0.value > now }
        // If holes were joined to fit into the log, the result is not among those that were found.
        for hole in session.settings?.holes ?? [] where hole.indexes.overlaps(old.indexes) { dueAt[hole.indexes] = now + pause }
        guard rest.isEmpty else { return }
        session.logger.notice("a gap in the archive was repaired", metadata: ["first_entry": "\(old.indexes.lowerBound)"])
        // It corrects the recorded size.
        if work.hasUploaded, session.settings?.holes.allSatisfy(\.isAccepted) == true { request = session.requestSurvey() }
    }
}
