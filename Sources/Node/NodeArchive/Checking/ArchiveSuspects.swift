import Archive
import LogFormat
import LogStore

/// Reads the segments again that a reader or a purge could not use. If they are damaged, the leader notes holes.
struct ArchiveSuspects {
    /// A member reports a segment until it has read it again itself. So a segment that the leader has found sound is not read again at once.
    private static let clearedMilliseconds: UInt64 = 600_000

    private let session: ArchiveSession
    /// The uptime at which a segment that another member reports was last read.
    private var examinedAt: [UInt64: UInt64] = [:]
    /// Segments whose ends only a survey can find, and the request for it.
    private var awaited: [UInt64: UInt64] = [:]

    init(_ session: ArchiveSession) { self.session = session }

    /// Forgets the segments for which the survey has noted holes.
    mutating func follow(_ settings: ArchiveSettings) { awaited = awaited.filter { settings.isUnnoted($0.key) } }

    /// The first index of the segment to read next.
    func next(_ settings: ArchiveSettings) -> UInt64? {
        let (now, finished) = (session.host.uptime, session.surveys.finished)
        let reported = session.reportedSuspects(in: settings).filter { examinedAt[$0].map { now >= $0 + Self.clearedMilliseconds } ?? true }
        return (session.opener.damage.suspects(in: settings).map(\.index) + reported).filter { awaited[$0] ?? 0 <= finished }.max()
    }

    /// - Returns: what is wrong with the segment, if this node must read it again later.
    mutating func step(_ settings: ArchiveSettings, _ catalog: ArchiveCatalog) throws -> ArchiveError? {
        guard let index = next(settings) else { return nil }
        let damage = session.opener.damage
        // If the survey has noted no hole there, the reader was wrong about where a segment begins.
        if awaited.removeValue(forKey: index) == nil, let (error, ends) = try examine(index, catalog) {
            guard session.key.term != nil else {
                damage.note(error)
                return error
            }
            if let ends {
                try session.note([ArchiveFindings.Hole(from: ends.start, to: ends.end, error)], catalog)
            } else {
                awaited[index] = session.requestSurvey()
                return nil
            }
        }
        damage.forget(index)
        let now = session.host.uptime
        examinedAt = examinedAt.filter { now < $0.value + Self.clearedMilliseconds }
        examinedAt[index] = now
        return nil
    }

    /// - Returns: nil if the segment is sound. Otherwise the error, and the states at the segment's ends if they are known.
    private func examine(
        _ index: UInt64, _ catalog: ArchiveCatalog
    ) throws(ArchiveError) -> (ArchiveError, (start: LogState, end: LogState)?)? {
        var ends = session.host.catalog.closedSegment(at: index).map { (start: $0.segment.startState, end: $0.contents.end) }
        do throws(ArchiveError) {
            let stored = try catalog.segment(beginningWith: index)
            let known = ends ?? (stored.segment.startState, stored.end)
            ends = known
            try catalog.archive.check(stored.name, against: ClosedSegment(before: known.end)) { [session] in session.isCancelled }
            return nil
        } catch {
            guard error.isDamage else { throw error }
            return (error, ends)
        }
    }
}
