import Archive
import LogFormat
import LogStore

/// Reads all bytes of the recorded segments at the rate of the settings, and notes those that are damaged.
///
/// A pass may take weeks, so its place is kept in the log, and the next leader goes on there.
struct ArchiveScrub {
    /// The time between the end of a pass and the beginning of the next one. Each pass downloads the whole archive.
    static let restSeconds: UInt64 = 30 * 86_400
    private static let noteMilliseconds: UInt64 = 3_600_000
    /// So many bytes are checked without a pause.
    private static let stepBytes: UInt64 = 256 << 10
    /// Time that was not used counts for so long, because the thread does not wake at once.
    private static let creditMilliseconds: UInt64 = 500

    private let session: ArchiveSession
    /// Where the next segment is looked for; nil until this session has begun to read.
    private var nextIndex: UInt64?
    private var current: (stored: ArchivedSegment, scan: SegmentScan)?
    /// The uptime at which the place was last noted, and up to which the rate is used.
    private var notedAt: UInt64 = 0
    private var usedUntil: UInt64 = 0

    init(_ session: ArchiveSession) { self.session = session }

    func isDue(_ settings: ArchiveSettings) -> Bool {
        guard settings.checkRate > 0 else { return false }
        guard nextIndex == nil, settings.findings.readBelow == nil, let readAt = settings.findings.readAt else { return true }
        return session.host.time.distance(from: readAt) >= Self.restSeconds
    }

    /// Checks some bytes.
    ///
    /// - Returns: the milliseconds until the next step.
    mutating func step(_ settings: ArchiveSettings, _ catalog: ArchiveCatalog) throws -> UInt64 {
        let now = session.host.uptime
        if nextIndex == nil { (nextIndex, notedAt) = (settings.findings.readBelow ?? 0, now) }
        var byteCount = Self.stepBytes
        // After an error of the store, the segment is read again from its beginning.
        if let (stored, scan) = current.take() {
            let offset = scan.offset
            do throws(LogError) {
                if try scan.advance(over: Self.stepBytes) { current = (stored, scan) }
            } catch {
                let error = ArchiveError(reading: error)
                guard error.isDamage else { throw error }
                try session.note([ArchiveFindings.Hole(from: stored.segment.startState, to: stored.end, error)], catalog)
            }
            if current == nil { nextIndex = stored.name.firstIndex + 1 }
            byteCount = scan.offset - offset
        } else {
            try openNext(catalog, at: now)
        }
        usedUntil = max(usedUntil, now - min(now, Self.creditMilliseconds)) + byteCount * 1000 / settings.checkRate
        return usedUntil - min(usedUntil, session.host.uptime)
    }

    private mutating func openNext(_ catalog: ArchiveCatalog, at now: UInt64) throws {
        guard let index = try catalog.list((nextIndex ?? 0) ..< .max, limit: 1).first?.name.firstIndex else {
            try catalog.checkTimeline()
            try session.changeFindings { [time = session.host.time] in ($0.readBelow, $0.readAt) = (nil, time) }
            return nextIndex = nil
        }
        if now >= notedAt + Self.noteMilliseconds {
            try session.changeFindings { $0.readBelow = index }
            notedAt = now
        }
        do throws(ArchiveError) {
            let stored = try catalog.segment(beginningWith: index)
            do { current = (stored, try SegmentScan(stored.file, as: stored.trailer.contents)) } catch {
                throw ArchiveError(reading: error)
            }
        } catch {
            guard error.isDamage else { throw error }
            session.opener.damage.note(error)
            nextIndex = index + 1
        }
    }
}

extension UInt64 {
    /// For times of clocks that may be wrong in either direction.
    func distance(from other: UInt64) -> UInt64 { Swift.max(self, other) - Swift.min(self, other) }
}
