import Archive
import Common
import LogFormat
import LogStore
import NodeConsensus

/// Decides what a new timeline continues, and what it hides. A log that continues the store's segments continues them.
///
/// `archive off` forgets the timelines. If the last entry of the store's newest timeline is in the nodes' log, the next `archive set` makes
/// that timeline an ancestor. A purge that only the nodes' log has counts if all its segments are gone, and the store reaches as far as the
/// archive did then. Otherwise the store may be a copy from before a mistake: its objects stay, and the rest is a gap.
struct NewTimeline {
    let id: TimelineID
    /// The settings with the segments that it takes over; nil if it has no ancestors, and begins with the nodes' log.
    private var continued: ArchiveSettings?
    /// The timelines that may have transactions which readers then no longer get.
    private var replaced: [TimelineID] = []
    /// The transactions of a hole at the archive's beginning, after which it begins.
    private var givenUp = GTIDSet()
    private let archive: ArchiveStore
    private let host: any ArchiveHost

    /// A timeline without ancestors.
    ///
    /// - Parameter known: the cluster's own timelines, which the store may lack.
    /// - Throws: ``ArchiveRefusal`` if the cluster has yet to claim its generation; ``ArchiveError``.
    init(in archive: ArchiveStore, after known: [ArchiveSettings.Timeline], host: any ArchiveHost) throws {
        guard !host.snapshot.state.settings.failover.awaitsClaim else { throw ArchiveRefusal.awaitsClaim }
        (self.archive, self.host, replaced) = (archive, host, try archive.timelineIDs())
        id = host.newTimelineID(after: replaced + known.compactMap { TimelineID($0.id) })
    }

    // MARK: - Ancestors

    /// Takes over the recorded segments of a paused cluster, if the store has some and the nodes' log continues them.
    mutating func resume(_ settings: ArchiveSettings, _ catalog: ArchiveCatalog) throws {
        // Earlier timelines were replaced before, with a person's consent.
        let isContinued = settings.hasSegments && host.firstLocalIndex <= settings.archivedBelow
        let first = isContinued ? try catalog.list(limit: 1).first?.name : nil
        let oldest = catalog.lineage.last { first != nil && $0.firstIndex < settings.archivedBelow } ?? catalog.lineage[0]
        replaced.removeAll { $0 < oldest.id }
        guard let first else { return }
        var next = settings
        if first.firstIndex > settings.floor {
            // While this cluster was paused, the retention of the other one may have deleted the first segments. Otherwise they are a hole.
            let isPurged = try newestFloor() ?? 0 >= first.firstIndex
            let local = host.catalog.segment(beginningWith: host.firstLocalIndex)
            if isPurged || first.firstIndex <= host.firstLocalIndex {
                do throws(ArchiveError) {
                    (next.floor, next.purged) = (first.firstIndex, try archive.open(first).segment.startState.executed)
                } catch {
                    // The floor stays, and the check names the hole.
                    guard error.isDamage else { throw error }
                }
            } else if let local, local.firstIndex > settings.floor {
                // The leader uploads the others again.
                (next.floor, next.purged) = (local.firstIndex, local.startState.executed)
            }
            if !isPurged { givenUp = next.purged.subtracting(settings.purged).subtracting(host.snapshot.state.lost) }
            if next.floor > settings.floor { (next.segmentCount, next.byteCount) = try catalog.tally() }
        }
        try take(next)
    }

    /// The floor that the last writer of the store has archived; nil if that cannot be read.
    private func newestFloor() throws(ArchiveError) -> UInt64? {
        do throws(ArchiveError) {
            guard let timeline = try archive.newestTimeline() else { return nil }
            return try ArchiveCatalog(archive, timeline: timeline).openEnd().state()?.settings.archive?.floor
        } catch {
            guard error.isDamage else { throw error }
            return nil
        }
    }

    /// Whether it takes over segments.
    var hasAncestors: Bool { continued != nil }

    /// Takes over the store's newest timeline, if its last entry is in the nodes' log, and no segment is missing in between.
    ///
    /// - Throws: ``ArchiveError``: `noKey` if the timeline is encrypted with another key.
    mutating func continueStore() throws {
        do throws(ArchiveError) {
            guard let timeline = try archive.newestTimeline() else { return }
            replaced.removeAll { id in !timeline.lineage.contains { $0.id == id } }
            let end = try ArchiveCatalog(archive, timeline: timeline).openEnd()
            guard let closed = end.lastSegment, let state = try end.state(), isInLog(state) else { return }
            // The last closed segment may never have been read back. It is archived again if the nodes have it.
            guard let first = [closed.name.firstIndex, closed.end.index + 1].first(where: { $0 >= host.firstLocalIndex }),
                let next = host.catalog.segment(beginningWith: first)
            else { return }
            let last = try lastState(describing: end.catalog, below: closed.end.index + 1, after: state)
            let found = try end.catalog.takeOver(before: next.startState, endingWith: last).settings
            if found.hasSegments { (continued, replaced) = (found, []) }
        } catch { if !error.isDamage || error.code == .noKey { throw error } }
        if let continued { try take(continued) }
    }

    /// The last state of the nodes' log whose settings fit the store: they have purged no segment that it has, and recorded none from `end` on.
    ///
    /// The cluster may have purged segments after the last entry that it has archived. They are no hole. This reads at most one local segment.
    private func lastState(describing catalog: ArchiveCatalog, below end: UInt64, after archived: LogState) throws(ArchiveError) -> LogState
    {
        guard let floor = catalog.recordedSettings(in: archived)?.floor,
            let first = try catalog.list(floor ..< .max, limit: 1).first?.name.firstIndex, first > floor
        else { return archived }
        func fits(_ state: LogState) -> Bool {
            catalog.recordedSettings(in: state).map { $0.floor <= first && $0.archivedBelow <= end } ?? false
        }
        let committed = host.snapshot.state.index
        let starts = host.catalog.segments().filter { (archived.index..<committed).contains($0.firstIndex - 1) }.lazy.map(\.startState)
        var last = starts.last(where: fits) ?? archived
        var state = last
        let limit = starts.first { $0.index > last.index }?.index ?? committed
        // If the log cannot be read, the check names a hole, which a person can accept.
        try? host.catalog.forEachEntry(from: state.index + 1, through: limit) { header, payload in
            try state.fold(header, payload: payload)
            if header.kind == .settings, fits(state) { last = state }
        }
        return last
    }

    private func isInLog(_ state: LogState) -> Bool {
        guard state.index <= host.snapshot.state.index else { return false }
        if let next = host.catalog.segment(beginningWith: state.index + 1) { return next.continues(state) }
        return (try? host.catalog.segment(holding: state.index)?.header(of: state.index))?.chain == state.chain
    }

    private mutating func take(_ settings: ArchiveSettings) throws(ArchiveRefusal) {
        var next = settings
        next.timelines.removeAll { $0.firstIndex >= settings.archivedBelow }
        next.timelines.append(.init(id: id.description, firstIndex: settings.archivedBelow))
        guard next.timelines.count <= ArchiveSettings.maxTimelines else {
            throw ArchiveRefusal(
                .invalid, "the archive has reached the maximum of \(ArchiveSettings.maxTimelines) timelines",
                hint: "Start over with kingbus-ctl archive set --new. "
                    + "The command-line tools can still read the former timelines directly from the store.")
        }
        continued = next
    }

    // MARK: - Beginning

    /// - Parameter left: the cluster's archive, if it is at another URL.
    /// - Throws: ``ArchiveRefusal`` with the transactions that readers would no longer get, if there are any.
    func checkHidesNothing(leaving left: ArchiveSettings? = nil, hint: String) throws {
        try checkKeepsBeginning()
        let state = host.snapshot.state
        let earlier = continued == nil ? host.catalog.segment(beginningWith: host.firstLocalIndex)?.startState.executed : nil
        var hidden = try KeptTransactions(through: state, without: earlier ?? GTIDSet()).hidden(of: replaced, in: archive)
        if let left, let id = TimelineID(left.timeline.id), let gtids = earlier?.subtracting(left.purged).subtracting(state.lost),
            !gtids.isEmpty, !replaced.contains(id)
        {
            hidden.append(HiddenTransactions(timeline: id, gtids: .success(gtids)))
        }
        guard !hidden.isEmpty else { return }
        let list = hidden.map(\.description).joined(separator: ", and ")
        throw ArchiveRefusal(
            .incomplete, "a new timeline would hide transactions from binlog clients, because the nodes do not have them: \(list)",
            hint: hint)
    }

    /// - Throws: ``ArchiveRefusal`` if the timeline would forget that the archive's first segments are missing.
    func checkKeepsBeginning() throws(ArchiveRefusal) {
        guard !givenUp.isEmpty else { return }
        throw ArchiveRefusal(
            .incomplete, "the archive's first segments are missing, so a new timeline would lose \(givenUp)",
            hint: "Restore the objects from a copy, or add --force to accept their loss.")
    }

    /// Commits the timeline as the successor of a paused one.
    func commit(after seen: ArchiveSettings, in term: UInt64) throws {
        try host.changeArchive(in: term) { [time = host.time] archive, state in
            guard var next = archive, next.url == seen.url, next.timelines == seen.timelines,
                (next.floor, next.archivedBelow) == (seen.floor, seen.archivedBelow)
            else { throw ArchiveRefusal.changed }
            try apply(to: &next, state)
            if !next.hasSegments, next.floor > seen.floor { next.lastGapAt = time }
            archive = next
        }
    }

    /// Writes a first description into a store that has none. The writer begins no timeline in an empty store, so without this the command
    /// would have to be repeated if the leader dies after its commit.
    func markEmptyStore() throws(ArchiveError) {
        guard continued == nil, try archive.owner() == nil else { return }
        try archive.write(
            Timeline(
                id: id, clusterID: host.snapshot.state.clusterID, firstIndex: host.firstLocalIndex, ancestors: [],
                generation: host.generation))
    }

    /// - Parameter state: see ``ArchiveSettings/begin(_:in:_:)``.
    func apply(to settings: inout ArchiveSettings, _ state: LogState) throws(ArchiveRefusal) {
        guard let continued else { return try settings.begin(id, in: host.catalog, state) }
        guard host.catalog.purgeFloor(state) <= continued.archivedBelow else { throw .changed }
        (settings.timelines, settings.floor, settings.purged) = (continued.timelines, continued.floor, continued.purged)
        (settings.archivedBelow, settings.segmentCount, settings.byteCount) = (
            continued.archivedBelow, continued.segmentCount, continued.byteCount
        )
        (settings.isTimelineStored, settings.pause) = (false, nil)
    }
}
