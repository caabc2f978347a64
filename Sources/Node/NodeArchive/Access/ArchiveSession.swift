import Archive
import LogFormat
import LogStore
import Logging
import NodeConsensus
import ObjectStore
import Synchronization

/// A time in which the node has the same role, and the archive has the same place, secrets, timeline and pause. All work belongs to one session,
/// and what it has found out is dropped with it.
final class ArchiveSession: Sendable {
    struct Key: Hashable, Sendable {
        /// Nil if the node does not lead.
        let term: UInt64?
        private let login: ArchiveOpener.Login
        private let timeline: String
        private let pause: ArchiveSettings.Pause?

        init(term: UInt64?, _ settings: ArchiveSettings) {
            (self.term, login, timeline, pause) = (term, ArchiveOpener.Login(settings), settings.timeline.id, settings.pause)
        }
    }

    private struct State {
        var archive: ArchiveStore?
        var isCancelled = false
        var conflict: String?
        var reportedSuspects: [UInt64] = []
        var surveys = Surveys()
        var repairedSegments: UInt64 = 0
    }

    /// The numbers of the last request for a survey, and of the last one that a whole survey has followed. A takeover is the first request.
    struct Surveys {
        var requested: UInt64 = 1
        var finished: UInt64 = 0
        /// The uptime when the last one ended.
        var finishedAt: UInt64?
    }

    let host: any ArchiveHost
    let opener: ArchiveOpener
    let logger: Logger
    let key: Key
    /// Milliseconds of uptime.
    let beganAt: UInt64
    private let state = Mutex(State())

    init(_ key: Key, host: any ArchiveHost, opener: ArchiveOpener, logger: Logger) {
        (self.key, self.host, self.opener, self.logger) = (key, host, opener, logger)
        beganAt = host.uptime
    }

    var isCancelled: Bool { state.withLock { $0.isCancelled } }

    /// The object because of which this session has paused the archive.
    var conflict: String? { state.withLock { $0.conflict } }

    /// The committed settings; nil if the session is over.
    var settings: ArchiveSettings? {
        guard !isCancelled, let settings = host.snapshot.state.settings.archive else { return nil }
        return Key(term: host.leadingTerm, settings) == key ? settings : nil
    }

    var surveys: Surveys { state.withLock { $0.surveys } }

    /// How many segments were uploaded again in this session.
    var repairedSegments: UInt64 { state.withLock { $0.repairedSegments } }

    func noteRepairedSegment() { state.withLock { $0.repairedSegments += 1 } }

    /// - Returns: the request's number.
    func requestSurvey() -> UInt64 {
        state.withLock { state in
            state.surveys.requested += 1
            return state.surveys.requested
        }
    }

    func finishSurvey(for request: UInt64) { state.withLock { ($0.surveys.finished, $0.surveys.finishedAt) = (request, host.uptime) } }

    /// - Parameter indexes: the segments that other members cannot read at the moment.
    func setReportedSuspects(_ indexes: [UInt64]) { state.withLock { $0.reportedSuspects = indexes } }

    func reportedSuspects(in settings: ArchiveSettings) -> [UInt64] { state.withLock { $0.reportedSuspects }.filter(settings.isUnnoted) }

    /// Commits a change of the findings, if it is one. Only the keeper's thread may call this.
    func changeFindings(_ change: @escaping @Sendable (inout ArchiveFindings) -> Void) throws {
        guard let seen = settings else { throw ArchiveRefusal.changed }
        let changed = { @Sendable (archive: ArchiveSettings) in
            var findings = archive.findings
            findings.clamp(to: archive.floor..<archive.archivedBelow)
            change(&findings)
            findings.clamp(to: archive.floor..<archive.archivedBelow)
            return findings
        }
        if changed(seen) != seen.findings { try self.change(seen) { $0.findings = changed($0) } }
    }

    /// Ends the requests that are under way. It does not block.
    func cancel() {
        state.withLock { state in
            state.isCancelled = true
            state.archive?.store.cancel()
        }
    }

    /// The recorded segments, on the session's handle of the store.
    func catalog(_ settings: ArchiveSettings) throws(ArchiveError) -> ArchiveCatalog {
        let opened = if let archive = state.withLock({ $0.archive }) { archive } else { try opener.open(settings) }
        let archive = state.withLock { state in
            let archive = state.archive ?? opened
            state.archive = archive
            if state.isCancelled { archive.store.cancel() }
            return archive
        }
        return try ArchiveCatalog(archive, settings, in: host.catalog)
    }

    /// Commits a new record of drills.
    ///
    /// - Throws: ``ArchiveRefusal`` if the cluster no longer has `seen`, or the change is not known to be committed.
    func replace(_ seen: DrillRecord, with drill: DrillRecord) throws {
        guard let term = key.term else { throw ArchiveRefusal.notLeader }
        try host.changeSettings(in: term) { settings, _ in
            guard settings.drill == seen else { throw ArchiveRefusal.changed }
            settings.drill = drill
        }
    }

    /// See ``ArchiveHost/change(_:in:given:_:)``.
    func change(
        _ seen: ArchiveSettings, given drill: DrillRecord? = nil, _ change: @escaping @Sendable (inout ArchiveSettings) throws -> Void
    ) throws {
        guard let term = key.term else { throw ArchiveRefusal.notLeader }
        try host.change(seen, in: term, given: drill, change)
    }

    /// Commits the pause. A former leader may take the objects of its successor for foreign ones, but it cannot commit.
    func pause(_ seen: ArchiveSettings, because conflict: String) throws {
        state.withLock { $0.conflict = conflict }
        try change(seen) { $0.pause = .conflict }
        logger.error(
            "the archive is paused because another cluster with the same cluster ID has written to it: \(conflict)",
            metadata: [
                "hint": "Stop the other cluster, or disable its archive. Then run kingbus-ctl archive resume on the cluster that you keep."
            ])
    }

    /// Logs the first failure of some work, and each change of its cause.
    func failure(_ error: any Error, after last: ArchiveFailure?) -> ArchiveFailure {
        let failure = ArchiveFailure(error, after: last, at: host.time)
        if failure.message != last?.message, !isCancelled { logger.warning("an archive operation failed and will be retried: \(error)") }
        return failure
    }
}

extension ArchiveCatalog {
    /// The recorded segments. If two clusters have each stored the last one, the local log shows which object is meant.
    init(_ archive: ArchiveStore, _ settings: ArchiveSettings, in log: SegmentCatalog) throws(ArchiveError) {
        try self.init(archive, settings: settings)
        following = log.segment(beginningWith: settings.archivedBelow)?.startState
    }

    /// The number of segments in the listing, and the size of their objects. It reads one page at a time.
    func tally() throws(ArchiveError) -> (segmentCount: UInt64, byteCount: UInt64) {
        var (segmentCount, byteCount, last): (UInt64, UInt64, UInt64) = (0, 0, 0)
        try forEach { object in
            if object.name.firstIndex != last { segmentCount += 1 }
            (byteCount, last) = (byteCount &+ object.byteCount, object.name.firstIndex)
            return true
        }
        return (segmentCount, byteCount)
    }
}

extension ArchiveHost {
    /// An id that sorts after `others` even if the clocks differ: of two timelines with common segments, the later one may go on.
    func newTimelineID(after others: [TimelineID]) -> TimelineID {
        TimelineID(beganAt: max(time, others.max().map { $0.beganAt + 1 } ?? 0), random: random())
    }

    /// Writes `timeline.json` of the committed timeline.
    func describeTimeline(of catalog: ArchiveCatalog) throws(ArchiveError) {
        try catalog.archive.write(
            Timeline(
                id: catalog.timeline.id, clusterID: snapshot.state.clusterID, firstIndex: catalog.timeline.firstIndex,
                ancestors: catalog.lineage.dropLast(), generation: generation))
    }

    /// Writes `timeline.json` again as it is. The settings may no longer have all of its ancestors, so they count only if it is lost.
    func renewTimeline(of catalog: ArchiveCatalog) throws(ArchiveError) {
        do throws(ArchiveError) { try catalog.archive.write(try catalog.archive.timeline(catalog.timeline.id)) } catch {
            guard error.isDamage else { throw error }
            try describeTimeline(of: catalog)
        }
    }

    /// Writes `timeline.json` of the committed timeline for the first time, and commits that.
    func storeTimeline(of catalog: ArchiveCatalog, _ settings: ArchiveSettings, in term: UInt64) throws {
        try describeTimeline(of: catalog)
        try change(settings, in: term) { $0.isTimelineStored = true }
    }
}

extension ArchiveStore {
    /// When `timeline.json` was last written: seconds since 1970 by the store's clock. Nil if there is none.
    func describedAt(_ id: TimelineID) throws(ArchiveError) -> UInt64? {
        do { return try store.list(ListQuery(prefix: id.fileKey, limit: 1)).objects.first?.modifiedAt } catch {
            throw ArchiveError(error, location(of: id.fileKey))
        }
    }

    /// - Returns: false if the credentials may not delete the object. That is a protection against a stolen key, and not a failure.
    @discardableResult
    func deleteIfAllowed(_ name: some ObjectName) throws(ArchiveError) -> Bool {
        do { try delete(name) } catch {
            guard error.storeError?.code == .denied else { throw error }
            return false
        }
        return true
    }

    /// The newest timeline whose description can be read; nil if there is none. Each was checked against those before it, so all are of its cluster.
    func owner() throws(ArchiveError) -> Timeline? {
        for id in try timelineIDs().reversed() {
            do { return try timeline(id) } catch { if !error.isDamage { throw error } }
        }
        return nil
    }
}

extension ArchiveSettings {
    /// Forgets all segments, and begins a timeline without ancestors with the first segment that the nodes keep.
    ///
    /// - Parameter state: the last one in the log. Its purges are committed before these settings are.
    mutating func begin(_ id: TimelineID, in log: SegmentCatalog, _ state: LogState) throws(ArchiveRefusal) {
        guard let first = log.segment(beginningWith: log.purgeFloor(state)) else { throw .changed }
        timelines = [Timeline(id: id.description, firstIndex: first.firstIndex)]
        (floor, archivedBelow, purged) = (first.firstIndex, first.firstIndex, first.startState.executed)
        (isTimelineStored, segmentCount, byteCount, pause) = (false, 0, 0, nil)
        findings = ArchiveFindings()
    }
}
