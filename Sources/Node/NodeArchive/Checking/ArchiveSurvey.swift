import Archive
import LogFormat
import Logging

/// The leader's daily check: follows the recorded segments by their names, beginnings and trailers, and notes each hole.
///
/// It cannot see damage inside an object, so it never removes a hole; ``ArchiveRepair`` does.
struct ArchiveSurvey {
    private struct Pass {
        /// The settings when it began.
        let settings: ArchiveSettings
        /// ``ArchiveSession/surveys`` that were requested by then.
        let request: UInt64
        var walk: ArchiveWalk
        var notedHoles = 0
    }

    private let session: ArchiveSession
    private var pass: Pass?

    init(_ session: ArchiveSession) { self.session = session }

    /// Checks one segment.
    ///
    /// - Returns: whether the pass is complete.
    mutating func step(_ settings: ArchiveSettings, _ catalog: ArchiveCatalog) throws -> Bool {
        let request = session.surveys.requested
        var pass = pass ?? Pass(settings: settings, request: request, walk: ArchiveWalk(catalog, from: (settings.floor, settings.purged)))
        let hasMore = try pass.walk.advance()
        self.pass = pass
        let found = pass.walk.holes[pass.notedHoles...].map { ArchiveFindings.Hole($0, purged: settings.purged) }
        try session.note(found, catalog)
        self.pass?.notedHoles = pass.walk.holes.count
        guard !hasMore else { return false }
        // An empty store has no hole if no segment is recorded.
        try catalog.checkTimeline()
        // A correction that may have been committed must not be repeated. The next pass makes one that has failed.
        try? correctNumbers(pass)
        self.pass = nil
        session.finishSurvey(for: pass.request)
        // A pass that began before a request may have gone past what the request is about.
        return pass.request == session.surveys.requested
    }

    /// A late upload of a former leader changes an object's size, and so does a repair. While a hole is open, the recorded numbers are its evidence.
    private func correctNumbers(_ pass: Pass) throws {
        let (seen, segmentCount, byteCount) = (pass.settings, pass.walk.segmentCount, pass.walk.byteCount)
        guard (segmentCount, byteCount) != (seen.segmentCount, seen.byteCount), let now = session.settings, now.floor == seen.floor,
            now.holes.allSatisfy(\.isAccepted)
        else { return }
        // The walk has not counted the segments of a hole that was repaired behind it.
        guard pass.walk.holes.allSatisfy({ now.findings.covers($0.indexes) }) else { return }
        try session.change(seen) { archive in
            guard archive.floor == seen.floor else { return }
            // More segments may have been recorded meanwhile.
            archive.segmentCount = archive.segmentCount &- seen.segmentCount &+ segmentCount
            archive.byteCount = archive.byteCount &- seen.byteCount &+ byteCount
        }
        session.logger.notice(
            "the recorded size of the archive was corrected after a check of all segments",
            metadata: ["segments": "\(seen.segmentCount) to \(segmentCount)", "bytes": "\(seen.byteCount) to \(byteCount)"])
    }
}
