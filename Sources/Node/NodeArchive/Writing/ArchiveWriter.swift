import Archive
import LogFormat
import LogStore
import Logging
import NodeConsensus

/// Carries out the steps of ``ArchiveDecision`` for one session of a leader. One thread uses it, and its calls block.
///
///     while let decision = writer.decision() { writer.perform(decision.next, decision) }
///
/// Pieces are not read back: S3 checks their MD5, and a reader their chain. An empty store may be a directory that is not mounted, so the
/// leader reads `timeline.json` before each upload. Only `archive set` and `archive resume --force` write a timeline into an empty store.
struct ArchiveWriter {
    /// After a proposal that was not committed.
    private static let racePauseMilliseconds: UInt64 = 200
    /// A step deletes only so many pieces, so that the next piece is not late.
    private static let deletedAtOnce = 20
    private static let verifiedAtOnce = 256 << 10

    private let session: ArchiveSession
    private var comparison: ArchiveComparison
    var progress = ArchiveDecision.Progress()
    /// The log's state after ``ArchiveDecision/Progress/tailIndex``; nil before the first decision.
    private(set) var tail: LogState?
    private var failures: [ArchiveDecision.Job: ArchiveFailure] = [:]
    /// The segment that ``ArchiveDecision/Progress/stage`` describes, and the size of its object once that was read back.
    private var staged: (firstIndex: UInt64, byteCount: UInt64) = (0, 0)
    /// Objects of segments that are not recorded yet, by their first indexes.
    private var stored: [UInt64: SegmentName] = [:]
    /// The pieces that are being deleted.
    private var obsolete: (below: UInt64, pieces: [PieceName])?
    /// The credentials may not delete the pieces before this segment, so they are not listed again.
    private var keptBelow: UInt64 = 0

    init(_ session: ArchiveSession) {
        self.session = session
        comparison = ArchiveComparison(session)
    }

    private var host: any ArchiveHost { session.host }

    /// The oldest failure. While no comparison succeeds, the other jobs are not tried, and their causes may be outdated.
    var failure: ArchiveFailure? {
        var oldest = failures.values.min { ($0.since, $0.message) < ($1.since, $1.message) }
        if let message = failures[.comparison]?.message { oldest?.message = message }
        return oldest
    }

    /// The facts for the next step; nil if the session is over.
    mutating func decision() -> ArchiveDecision? {
        guard let settings = session.settings else { return nil }
        let (visibleIndex, segments) = (host.snapshot.visibleIndex, host.catalog.segments())
        if staged.firstIndex != settings.archivedBelow {
            staged = (settings.archivedBelow, 0)
            stored = stored.filter { $0.key >= settings.archivedBelow }
            progress.stage = stored[settings.archivedBelow] == nil ? .missing : .stored
            failures[.segment] = nil
        }
        if progress.tailIndex < settings.archivedBelow, let first = host.catalog.segment(beginningWith: settings.archivedBelow) {
            setTail(first.startState, pieceCount: 0)
        }
        if settings.isTimelineStored, host.firstLocalIndex <= settings.archivedBelow { failures[.timeline] = nil }
        if progress.tailIndex >= visibleIndex { failures[.tail] = nil }
        return ArchiveDecision(
            now: host.uptime, archive: settings, firstLocalIndex: host.firstLocalIndex, visibleIndex: visibleIndex,
            waitingSegments: segments.count { $0.firstIndex > settings.archivedBelow && $0.firstIndex <= visibleIndex }, progress: progress)
    }

    /// A failure is remembered, and its job pauses.
    mutating func perform(_ step: ArchiveDecision.Step, _ decision: ArchiveDecision) {
        guard let job = step.job else { return }
        do {
            try carryOut(step, decision)
            // An upload that succeeds says nothing about a segment that then fails its check each time.
            if job != .segment { failures[job] = nil }
        } catch let refusal as ArchiveRefusal where refusal.isRace {
            progress.retryAt[job] = host.uptime + Self.racePauseMilliseconds
        } catch {
            let failure = session.failure(error, after: failures[job])
            failures[job] = failure
            progress.retryAt[job] = host.uptime + failure.pauseMilliseconds
            let local = (error as? ArchiveError)?.localError ?? error as? LogError
            if let local { host.catalog.suspect(local) }
            // A store that comes back may be another one, or empty.
            if local == nil || job == .comparison { progress.comparedAt = nil }
        }
    }

    private mutating func carryOut(_ step: ArchiveDecision.Step, _ decision: ArchiveDecision) throws {
        let settings = decision.archive
        switch step {
        case .wait: break
        case .beginAfterGap: try beginAfterGap(settings)
        case .storeTimeline: try storeTimeline(settings)
        case .compare: try compare(settings)
        case .uploadPiece: try uploadPiece(decision)
        case .roll: try roll(settings)
        case .uploadSegment: try uploadSegment(settings)
        case .readBack: try readBack(settings)
        case .record: try record(settings)
        case .deletePieces(let below): try deletePieces(below: below, settings)
        }
    }

    // MARK: - Timelines

    /// This needs no store, so a store that is down for long gets one new timeline, and not one for each purge.
    private func beginAfterGap(_ seen: ArchiveSettings) throws {
        guard let term = session.key.term else { return }
        let id = host.newTimelineID(after: seen.timelines.compactMap { TimelineID($0.id) })
        try host.changeArchive(in: term) { [log = host.catalog, time = host.time] archive, state in
            guard archive?.timeline == seen.timeline, archive?.pause == nil, log.purgeFloor(state) > archive?.archivedBelow ?? .max else {
                throw ArchiveRefusal.changed
            }
            try archive?.begin(id, in: log, state)
            archive?.lastGapAt = time
        }
        session.logger.error(
            "segments were purged before they were archived, so the archive has a gap and starts a new timeline",
            metadata: ["timeline": "\(id)", "former_timeline": "\(seen.timeline.id)"])
    }

    /// An empty store may be a folder that is not mounted. Segments that were recorded there would be gone when the mount returns. So only a
    /// person begins a timeline in an empty store: see ``ArchiveOperations``.
    private func storeTimeline(_ settings: ArchiveSettings) throws {
        guard let term = session.key.term else { return }
        let catalog = try session.catalog(settings)
        guard try catalog.archive.owner()?.clusterID == host.snapshot.state.clusterID else {
            throw ArchiveError(
                .missing, catalog.archive.location(of: ""), "found no timeline of this cluster: the store was emptied, or is not mounted")
        }
        try host.storeTimeline(of: catalog, settings, in: term)
    }

    // MARK: - Comparing

    private mutating func compare(_ settings: ArchiveSettings) throws {
        let objects = try comparison.run(settings)
        try findTail(in: objects.pieces, from: settings.archivedBelow)
        // The name of the staged segment stays: its object was checked, or has failed its check.
        let known = stored[staged.firstIndex]
        stored = Dictionary(objects.segments.map { ($0.firstIndex, $0) }) { _, last in last }
        if let known, objects.segments.contains(known) {
            stored[staged.firstIndex] = known
            if progress.stage == .verified { progress.stage = .compared }
        } else {
            progress.stage = stored[staged.firstIndex] == nil ? .missing : .stored
        }
        progress.comparedAt = host.uptime
    }

    /// Follows the pieces up to the first hole. Those of two leaders may overlap.
    private mutating func findTail(in pieces: [PieceName], from firstIndex: UInt64) throws {
        var next = host.catalog.segment(beginningWith: firstIndex)
        while let segment = next {
            let own = pieces.filter { $0.firstIndex == segment.firstIndex }
            let reach = own.reduce(UInt64(0)) { $1.bytes.lowerBound <= $0 ? max($0, $1.bytes.upperBound) : $0 }
            if let closed = host.catalog.closedSegment(at: segment.firstIndex)?.contents, reach == closed.byteCount,
                closed.lastIndex < host.snapshot.visibleIndex
            {
                next = host.catalog.segment(beginningWith: closed.lastIndex + 1)
            } else if let tail, tail.segment.firstIndex == segment.firstIndex, tail.segment.byteCount == reach {
                return setTail(tail, pieceCount: own.count)
            } else {
                return setTail(try Self.state(of: segment, at: reach), pieceCount: own.count)
            }
        }
        throw ArchiveRefusal.changed
    }

    private mutating func setTail(_ state: LogState, pieceCount: Int) {
        (tail, progress.tailIndex, progress.pieceCount) = (state, state.index, pieceCount)
    }

    /// The log's state after the entry that ends at `offset`; the segment's start state for 0.
    static func state(of segment: Segment, at offset: UInt64) throws -> LogState {
        var verifier = SegmentVerifier()
        var buffer = [UInt8](repeating: 0, count: Int(min(UInt64(verifiedAtOnce), offset)))
        while verifier.byteCount < offset {
            let count = Int(min(UInt64(buffer.count), offset - verifier.byteCount))
            try buffer.withUnsafeMutableBytes { try segment.read(at: verifier.byteCount, into: .init(rebasing: $0[..<count])) }
            var position = 0
            do throws(SegmentFlaw) {
                while position < count { position += try verifier.take(buffer.span.bytes.extracting(position..<count)) }
            } catch { throw LogError(.corruption, file: segment.path, offset: error.offset, index: error.index, error.reason) }
        }
        return verifier.state ?? segment.startState
    }

    // MARK: - The tail

    private mutating func uploadPiece(_ decision: ArchiveDecision) throws {
        guard let tail, let segment = host.catalog.segment(holding: tail.index + 1) else { throw ArchiveRefusal.changed }
        let isFirst = segment.firstIndex == tail.index + 1
        let piece = try objectWriter(decision.archive).writePiece(
            of: segment, from: isFirst ? 0 : tail.segment.byteCount, after: isFirst ? nil : tail, through: decision.visibleIndex)
        guard let piece else { throw ArchiveRefusal.changed }
        comparison.noteUploaded(piece.name)
        setTail(piece.end, pieceCount: isFirst ? 1 : progress.pieceCount + 1)
        // If the segment has ended before the visible index, the rest follows at once.
        guard piece.end.index == decision.visibleIndex else { return }
        // With a slow store, the other steps still get their turn.
        let interval = decision.archive.intervalMilliseconds
        progress.pieceDueAt = max(decision.now + interval, host.uptime + interval / 2)
    }

    private func roll(_ settings: ArchiveSettings) throws {
        let outcome = try host.propose { $0.rollSegment(at: settings.archivedBelow, completion: $1) }
        guard outcome == .committed else { throw ArchiveRefusal.changed }
    }

    private mutating func deletePieces(below: UInt64, _ settings: ArchiveSettings) throws {
        let catalog = try session.catalog(settings)
        if obsolete == nil {
            obsolete = (below, try catalog.archive.list(PieceName.self, in: catalog.timeline.id, min(keptBelow, below)..<below).map(\.name))
        }
        for piece in obsolete?.pieces.prefix(Self.deletedAtOnce) ?? [] {
            guard try catalog.archive.deleteIfAllowed(piece) else {
                (keptBelow, obsolete) = (below, (below, []))
                break
            }
            obsolete?.pieces.removeFirst()
        }
        guard let done = obsolete, done.pieces.isEmpty else { return }
        (progress.piecesDeletedBelow, obsolete) = (done.below, nil)
    }

    // MARK: - Closed segments

    private mutating func objectWriter(_ settings: ArchiveSettings) throws -> ObjectWriter {
        let catalog = try session.catalog(settings)
        // An object in a folder that is not mounted would count as archived, and be hidden when the mount returns.
        guard try catalog.checkTimeline() else {
            // The comparison puts the file back.
            progress.comparedAt = nil
            throw ArchiveRefusal.changed
        }
        return ObjectWriter(catalog.archive, timeline: catalog.timeline.id) { [session] in session.isCancelled }
    }

    private func closedSegment(_ settings: ArchiveSettings) throws -> (segment: Segment, contents: ClosedSegment) {
        guard let closed = host.catalog.closedSegment(at: settings.archivedBelow) else { throw ArchiveRefusal.changed }
        return closed
    }

    private mutating func uploadSegment(_ settings: ArchiveSettings) throws {
        let (segment, contents) = try closedSegment(settings)
        let index = host.log.indexFiles.index(ofSegmentBefore: contents.end)
        stored[segment.firstIndex] = try objectWriter(settings).writeSegment(segment, contents: contents, index: index)
        progress.stage = .stored
    }

    private mutating func readBack(_ settings: ArchiveSettings) throws {
        let (archive, contents) = (try session.catalog(settings).archive, try closedSegment(settings).contents)
        guard let name = stored[contents.firstIndex] else { return progress.stage = .missing }
        do throws(ArchiveError) {
            staged.byteCount = try archive.check(name, against: contents) { [session] in session.isCancelled }
            progress.stage = .verified
        } catch {
            if error.isDamage { progress.stage = .missing }
            throw error
        }
    }

    private func record(_ settings: ArchiveSettings) throws {
        let (next, byteCount) = (try closedSegment(settings).contents.lastIndex + 1, staged.byteCount)
        try session.change(settings) { archive in
            guard archive.archivedBelow == settings.archivedBelow else { throw ArchiveRefusal.changed }
            archive.archivedBelow = next
            archive.segmentCount += 1
            archive.byteCount &+= byteCount
        }
    }
}
