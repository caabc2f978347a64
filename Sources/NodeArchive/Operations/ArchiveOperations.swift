import Archive
import Common
import LogFormat
import LogStore
import NodeConsensus
import ObjectStore
import Synchronization

/// The changes of the archive that a person asks the leader for. Each call blocks until its change is committed, so it needs a thread that may block.
///
/// All throw ``ArchiveRefusal``.
package final class ArchiveOperations: Sendable {
    /// What `resume` has seen of the timelines that another cluster could be writing.
    private struct Watch {
        var timeline: String
        var lastWritten: [TimelineID: UInt64?]
        /// Milliseconds of uptime.
        var beganAt: UInt64
    }

    /// A person waits for the answer, and gets the cause at once.
    private static let limits = StoreLimits(idleMilliseconds: 3000, retryMilliseconds: 1000)
    private static let watchedIntervals: UInt64 = 3
    /// A watch that nobody has asked about for so long after its end begins again.
    private static let staleWatchMilliseconds: UInt64 = 60_000

    private let host: any ArchiveHost
    private let opener: ArchiveOpener
    private let clock: @Sendable () -> UInt64
    private let wake: @Sendable () -> Void
    private let watch = Mutex<Watch?>(nil)

    /// - Parameter wake: is called after each change.
    init(host: any ArchiveHost, opener: ArchiveOpener, clock: @escaping @Sendable () -> UInt64, wake: @escaping @Sendable () -> Void) {
        (self.host, self.opener, self.clock, self.wake) = (host, opener, clock, wake)
    }

    // MARK: - Set and off

    /// Turns the archive on, or changes it. The store is used only if the order has a URL, credentials or keys, or asks for a new timeline.
    ///
    /// - Throws: also ``ClusterSettings/LevelError`` if a member is too old; ``NodeError`` if no secret can be stored.
    package func set(_ order: ArchiveOrder) throws {
        try order.check()
        try asLeader { term, state in
            let seen = state.settings.archive
            guard seen != nil || order.url != nil else { throw ArchiveRefusal.off }
            var next = seen ?? ArchiveSettings(url: "", timeline: .init(id: "", firstIndex: 0), purged: GTIDSet())
            var all = state.settings
            all.archive = next
            try all.checkLevel()
            try order.applyLogin(to: &next, opener)
            let isMoved = next.url != seen?.url
            var id: TimelineID?
            if seen.map(ArchiveOpener.Login.init) != ArchiveOpener.Login(next) || order.isNew {
                let archive = try opener.connect(next, limits: Self.limits)
                defer { archive.store.cancel() }
                try checkOwner(of: archive, is: state.clusterID)
                try probe(archive.store)
                if seen == nil || order.isNew {
                    id = host.newTimelineID(after: try archive.timelineIDs() + next.timelines.compactMap { TimelineID($0.id) })
                } else if isMoved, let lack = try lack(in: try ArchiveCatalog(archive, next, in: host.catalog), next) {
                    throw ArchiveRefusal(
                        .incomplete, "the new URL does not have the cluster's archive: \(lack)",
                        hint: "Copy all objects there first. Or add --new to begin again with the log that the nodes have.")
                }
            }
            try commit(order, next, beginning: id, after: seen, in: term)
            // The same request without `isNew` completes one that has failed here.
            if id != nil || (order.url != nil && seen?.lastGapAt == nil) { try storeTimeline(in: term) }
        }
    }

    private func commit(
        _ order: ArchiveOrder, _ checked: ArchiveSettings, beginning id: TimelineID?, after seen: ArchiveSettings?, in term: UInt64
    ) throws {
        try host.changeArchive(in: term) { [log = host.catalog] archive, state in
            guard archive.map(ArchiveOpener.Login.init) == seen.map(ArchiveOpener.Login.init) else { throw ArchiveRefusal.changed }
            var next = archive ?? checked
            if let id {
                try next.begin(id, in: log, state)
            } else if next.url != checked.url {
                // What was written since the check is only at the former URL.
                guard next.timeline == checked.timeline, next.isTimelineStored == checked.isTimelineStored,
                    next.archivedBelow == checked.archivedBelow
                else { throw ArchiveRefusal.changed }
            }
            (next.url, next.sealedCredentials, next.sealedKeys) = (checked.url, checked.sealedCredentials, checked.sealedKeys)
            order.applyOptions(to: &next)
            archive = next
        }
    }

    /// Forgets the archive, with its credentials and keys. No object is deleted. It is no error if there is none.
    package func off() throws {
        try asLeader { term, _ in try host.changeArchive(in: term) { archive, _ in archive = nil } }
    }

    /// Two clusters under one prefix would leave tools without a way to choose.
    private func checkOwner(of archive: ArchiveStore, is clusterID: SourceID) throws {
        guard let owner = try archive.owner(), owner.clusterID != clusterID else { return }
        throw ArchiveRefusal(
            .otherCluster, "\(archive.location(of: owner.id.fileKey)) belongs to the cluster \(owner.clusterID), and this is \(clusterID)",
            hint: "Give each cluster a prefix or a folder of its own.")
    }

    /// Tries each kind of request that the archive needs, so that a missing permission shows now and not at the first purge.
    private func probe(_ store: any ObjectStore) throws {
        let prefix = "probe-\(host.random())-"
        let (names, bytes) = (["a", "b", "c"].map { prefix + $0 }, Array("Kingbus tests the store.\n".utf8))
        var written: [String] = []
        // After a failure, the first error is the one to report.
        defer { for name in written { try? store.delete(name) } }
        for name in [names[1], names[2], names[0]] {
            try store.put(name, bytes)
            written.append(name)
        }
        guard try store.listAll(ListQuery(prefix: prefix, startAfter: names[0])).objects.map(\.name) == Array(names[1...]) else {
            throw ArchiveRefusal(
                .store, "\(store.url) does not list new objects at once and in the order of their names",
                hint: "Use another store. Directory buckets of S3 cannot be used.")
        }
        guard try store.read(names[0], .suffix(4)).bytes == bytes.suffix(4) else {
            throw ArchiveRefusal(.store, "\(store.url) returns other bytes than were written", hint: "Use another store.")
        }
        while let name = written.popLast() { try store.delete(name) }
    }

    /// Which of the timeline's description and its last recorded segment the store lacks; nil if it has both.
    private func lack(in catalog: ArchiveCatalog, _ settings: ArchiveSettings) throws(ArchiveError) -> ArchiveError? {
        do throws(ArchiveError) {
            if settings.isTimelineStored {
                try catalog.checkTimeline()
            } else if try catalog.archive.owner() == nil {
                return ArchiveError(.missing, catalog.archive.location(of: ""), "it has no timeline")
            }
            if settings.hasSegments, let next = catalog.following { _ = try catalog.name(of: ClosedSegment(before: next)) }
            return nil
        } catch {
            guard error.isDamage else { throw error }
            return error
        }
    }

    // MARK: - Resume

    /// Begins a new timeline after the recorded segments. Other clusters that write the former timelines pause when they see it.
    ///
    /// Without `force`, the first call only begins to watch the store, and throws `watching`. So do later ones, until three intervals are over.
    ///
    /// - Parameter force: whether to go on although another cluster writes, or the store lacks the archive. Without its last recorded segment, the
    ///   archive begins again with the nodes' log.
    package func resume(force: Bool) throws {
        try asLeader { term, state in
            guard let seen = state.settings.archive else { throw ArchiveRefusal.off }
            let catalog = try ArchiveCatalog(try opener.open(seen, limits: Self.limits), seen, in: host.catalog)
            try checkOwner(of: catalog.archive, is: state.clusterID)
            if !force { try checkMayResume(catalog, seen) }
            let id = host.newTimelineID(after: try catalog.archive.timelineIDs() + catalog.lineage.map(\.id))
            let continued = try continuation(of: seen, catalog, as: id)
            try host.changeArchive(in: term) { [log = host.catalog, time = host.time] archive, state in
                guard var next = archive, next.url == seen.url, next.timelines == seen.timelines,
                    (next.floor, next.archivedBelow) == (seen.floor, seen.archivedBelow)
                else { throw ArchiveRefusal.changed }
                if let continued {
                    (next.timelines, next.floor, next.purged) = (continued.timelines, continued.floor, continued.purged)
                    (next.segmentCount, next.byteCount) = (continued.segmentCount, continued.byteCount)
                    (next.isTimelineStored, next.pause) = (false, nil)
                } else {
                    try next.begin(id, in: log, state)
                    if next.floor > seen.floor { next.lastGapAt = time }
                }
                archive = next
            }
            try storeTimeline(in: term)
        }
    }

    private func checkMayResume(_ catalog: ArchiveCatalog, _ settings: ArchiveSettings) throws {
        if let lack = try lack(in: catalog, settings) {
            throw ArchiveRefusal(
                .incomplete, "the store does not have the cluster's archive: \(lack)",
                hint: "Mount or restore it. Or add --force to begin again with what is left.")
        }
        guard settings.pause != nil else {
            throw ArchiveRefusal(.notPaused, "the archive is not paused", hint: "Nothing needs to be done.")
        }
        var unrelated: Set<TimelineID> = []
        var lastWritten: [TimelineID: UInt64?] = [:]
        for id in try [catalog.timeline.id] + catalog.successors(skipping: &unrelated) {
            lastWritten[id] = .some(try catalog.archive.lastWrittenAt(id))
        }
        // The store's times are whole seconds.
        let (now, duration) = (host.uptime, max(settings.intervalMilliseconds, 1000) * Self.watchedIntervals)
        let began = watch.withLock { watch in
            if let watch, watch.timeline == settings.timeline.id, now < watch.beganAt + duration + Self.staleWatchMilliseconds {
                return watch
            }
            let new = Watch(timeline: settings.timeline.id, lastWritten: lastWritten, beganAt: now)
            watch = new
            return new
        }
        if let id = lastWritten.keys.sorted().first(where: { lastWritten[$0] != began.lastWritten[$0] }) {
            watch.withLock { $0 = nil }
            throw ArchiveRefusal(
                .otherCluster, "another cluster still writes the timeline \(id)",
                hint:
                    "If this cluster is a copy, run kingbus-ctl archive off. Otherwise stop the other one, or add --force to pause its archive."
            )
        }
        guard now >= began.beganAt + duration else {
            throw ArchiveRefusal(
                .watching,
                "the leader watches for \((began.beganAt + duration - now + 999) / 1000) more seconds whether another cluster writes",
                hint: "Ask again then.")
        }
    }

    /// The settings with one more timeline; nil if the store has no recorded segment that the nodes' log continues.
    private func continuation(of settings: ArchiveSettings, _ catalog: ArchiveCatalog, as id: TimelineID) throws -> ArchiveSettings? {
        guard settings.hasSegments, host.firstLocalIndex <= settings.archivedBelow, let following = catalog.following else { return nil }
        do { _ = try catalog.name(of: ClosedSegment(before: following)) } catch {
            guard error.code == .missing else { throw error }
            return nil
        }
        var next = settings
        // While this cluster was paused, the retention of the other one may have deleted the first segments.
        if let first = try catalog.list(limit: 1).first?.name, first.firstIndex > settings.floor {
            (next.floor, next.purged) = (first.firstIndex, try catalog.archive.open(first).segment.startState.executed)
            (next.segmentCount, next.byteCount) = try catalog.tally()
        }
        next.timelines.removeAll { $0.firstIndex >= settings.archivedBelow }
        next.timelines.append(.init(id: id.description, firstIndex: settings.archivedBelow))
        guard next.timelines.count <= ArchiveSettings.maxTimelines else {
            throw ArchiveRefusal(
                .invalid, "the archive consists of \(ArchiveSettings.maxTimelines) timelines, and cannot have more",
                hint: "Begin again with kingbus-ctl archive set --new. Tools can still read the former timelines.")
        }
        return next
    }

    // MARK: - Purge

    /// Raises the floor. The leader then deletes the objects in the background.
    ///
    /// - Parameter allowed: see ``ArchiveRetentionRules``. Its errors are passed on.
    package func purge(_ goal: ArchivePurgeGoal, isDryRun: Bool, allowed: ([LogPart], Int) throws -> Int) throws -> ArchivePurge {
        try asLeader { term, state in
            guard let seen = state.settings.archive else { throw ArchiveRefusal.off }
            guard seen.pause == nil || isDryRun else { throw ArchiveRefusal.paused }
            let catalog = try ArchiveCatalog(try opener.open(seen, limits: Self.limits), seen, in: host.catalog)
            if seen.isTimelineStored { try catalog.checkTimeline() }
            let purge = try ArchivePurge([goal], of: catalog, seen, at: clock(), allowed: allowed)
            if !isDryRun, purge.floor > seen.floor { try host.change(seen, in: term) { try purge.apply(to: &$0, from: seen.floor) } }
            return purge
        }
    }

    // MARK: - All of them

    private func asLeader<Value>(_ body: (UInt64, LogState) throws -> Value) throws -> Value {
        guard let term = host.leadingTerm else { throw ArchiveRefusal.notLeader }
        defer { wake() }
        do { return try body(term, host.snapshot.state) } catch let error where error is ArchiveError || error is StoreError {
            throw ArchiveRefusal(
                .store, "the archive cannot be used: \(error)",
                hint: "Check the URL, the credentials and their permissions, as the leader sees them.")
        }
    }

    /// The writer would do this, too, but not in an empty store.
    private func storeTimeline(in term: UInt64) throws {
        guard let settings = host.snapshot.state.settings.archive, !settings.isTimelineStored, settings.pause == nil else { return }
        try host.storeTimeline(of: try opener.catalog(settings, following: nil, limits: Self.limits), settings, in: term)
    }
}
