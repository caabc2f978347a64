import Archive
import LogFormat
import Logging
import NodeConsensus
import ObjectStore

/// Looks after what the archive has already, for one session. Every node checks that it reaches the store. The leader also raises the floor, deletes
/// the segments below it, and checks and repairs the others. One thread uses it, so none of this delays a piece. Its calls block.
struct ArchiveKeeper {
    /// In the order of their priority.
    enum Job: Hashable, CaseIterable {
        case checkAccess, watchGenerations, beginTimeline, reportAbandoned
        case checkSuspects, findOldest, renewTimeline, raiseFloor, deleteSegments, repair, survey, readTail, scrub
    }

    /// A job runs again after some time, or as soon as one of the values that it depends on changes.
    private struct Run {
        var inputs: [UInt64?]
        var nextAt: UInt64
    }

    private static let second: UInt64 = 1000
    private static let hour = 3600 * second
    private static let day = 24 * hour
    private static let accessMilliseconds = 300 * second
    /// A check of a segment that is missing costs one request. Other checks read the whole object.
    private static let missingMilliseconds = 10 * second
    private static let deletedAtOnce = 100

    private let session: ArchiveSession
    private let rules: ArchiveRetentionRules
    private var comparison: ArchiveComparison
    private var generations: ArchiveGenerations
    private var suspects: ArchiveSuspects
    private var repair: ArchiveRepair
    private var survey: ArchiveSurvey
    private var scrub: ArchiveScrub
    private var runs: [Job: Run] = [:]
    private var failures: [Job: ArchiveFailure] = [:]
    private(set) var reachesStore: Bool?
    private(set) var oldestTime: UInt64?
    /// Of the keys that the node could unseal; the first one encrypts.
    private(set) var publicKeys: [String] = []
    /// See ``ArchiveReport/accessKeyID``.
    private(set) var accessKeyID: String?
    /// Whether the store has refused to delete the segments below the floor.
    private(set) var isDeletionDenied = false

    init(_ session: ArchiveSession, rules: ArchiveRetentionRules) {
        (self.session, self.rules) = (session, rules)
        (comparison, suspects, repair) = (ArchiveComparison(session), ArchiveSuspects(session), ArchiveRepair(session))
        (survey, scrub, generations) = (ArchiveSurvey(session), ArchiveScrub(session), ArchiveGenerations(session))
    }

    var accessFailure: ArchiveFailure? { failures[.checkAccess] }
    var surveyFailure: ArchiveFailure? { failures[.survey] }

    /// The oldest failure of retention, a check, a repair or the start of a timeline.
    var failure: ArchiveFailure? {
        Job.allCases.filter { ![.checkAccess, .watchGenerations, .reportAbandoned, .findOldest].contains($0) }.compactMap { failures[$0] }
            .min { $0.since < $1.since }
    }

    /// Runs the first job that is due.
    ///
    /// - Returns: false if there is none.
    mutating func step() -> Bool {
        guard let settings = session.settings else { return false }
        suspects.follow(settings)
        for job in Job.allCases {
            guard let inputs = inputs(of: job, settings) else {
                (runs[job], failures[job]) = (nil, nil)
                continue
            }
            // A job that fails keeps its pause.
            if let run = runs[job], session.host.uptime < run.nextAt, run.inputs == inputs || failures[job] != nil { continue }
            let pause = perform(job, settings)
            runs[job] = Run(inputs: inputs, nextAt: session.host.uptime + pause)
            return true
        }
        return false
    }

    /// The values that a job depends on; nil if it has nothing to do.
    private func inputs(of job: Job, _ settings: ArchiveSettings) -> [UInt64?]? {
        let reads = session.key.term != nil && settings.isTimelineStored
        let leads = session.key.term != nil && settings.hasSegments
        let writes = reads && settings.pause == nil
        let failover = session.host.snapshot.state.settings.failover
        let watches = session.key.term != nil && !failover.servers.isEmpty
        let hasClaimed = watches && failover.recovery?.stage == .claimed
        switch job {
        case .watchGenerations: return watches ? [] : nil
        case .beginTimeline: return hasClaimed && settings.pause == .newCluster && !settings.isDetached ? [] : nil
        case .reportAbandoned: return hasClaimed && writes ? [] : nil
        // In a store that is not mounted, every segment seems to be missing. So a new suspect is a reason to check the access first.
        case .checkAccess: return [settings.isTimelineStored ? 1 : 0, suspects.next(settings)]
        case .checkSuspects: return suspects.next(settings).map { [$0] }
        case .renewTimeline: return writes ? [] : nil
        case .findOldest: return leads ? [settings.floor, oldestTime == nil ? settings.archivedBelow : nil] : nil
        case .raiseFloor:
            let isTooLarge = settings.byteCount > settings.retainBytes ?? .max
            let cluster = session.host.snapshot.state.settings
            let heldSince = cluster.isBackupInArchive ? cluster.drill.heldSince : nil
            guard writes, leads, isTooLarge || settings.retainAge != nil || heldSince != nil else { return nil }
            let hold = [
                heldSince, cluster.drill.selections.compactMap(\.passed?.time).max(), heldSince != nil && rules.isDiskFull() ? 1 : nil,
            ]
            return [settings.retainAge, settings.retainBytes, isTooLarge ? settings.archivedBelow : nil] + hold
        case .deleteSegments: return writes && leads ? [settings.floor] : nil
        case .repair: return leads && repair.next(settings) != nil ? [] : nil
        case .survey: return reads || session.key.term != nil && settings.pause != nil ? [session.surveys.requested] : nil
        case .readTail: return writes ? [] : nil
        case .scrub: return writes && leads && scrub.isDue(settings) ? [settings.checkRate] : nil
        }
    }

    /// - Returns: the milliseconds until the job's next run.
    private mutating func perform(_ job: Job, _ settings: ArchiveSettings) -> UInt64 {
        do {
            let pause = try carryOut(job, settings, try session.catalog(settings))
            failures[job] = nil
            if job == .checkAccess { reachesStore = true }
            return pause
        } catch let refusal as ArchiveRefusal where refusal.isRace {
            return Self.second
        } catch {
            let failure = session.failure(error, after: failures[job])
            failures[job] = failure
            if job == .checkAccess { reachesStore = false }
            return failure.pauseMilliseconds
        }
    }

    private mutating func carryOut(_ job: Job, _ settings: ArchiveSettings, _ catalog: ArchiveCatalog) throws -> UInt64 {
        switch job {
        case .checkAccess:
            publicKeys = catalog.archive.keys.recipients
            defer { accessKeyID = catalog.archive.store.accessKeyID }
            if settings.isTimelineStored { try catalog.checkTimeline() } else { _ = try catalog.archive.timelineIDs() }
            return Self.accessMilliseconds
        case .watchGenerations: return try generations.watch(settings, in: catalog.archive)
        case .beginTimeline:
            try generations.beginTimeline(after: settings, catalog)
            return Self.accessMilliseconds
        case .reportAbandoned: return try generations.reportAbandoned(in: catalog.archive)
        case .checkSuspects:
            return try suspects.step(settings, catalog).map { $0.code == .missing ? Self.missingMilliseconds : Self.accessMilliseconds }
                ?? 0
        case .renewTimeline: return try renewTimeline(settings, catalog)
        case .findOldest:
            oldestTime = try catalog.list(limit: 100).lazy.compactMap(\.name.seconds?.lowerBound).first
            return Self.day
        case .raiseFloor: return try raiseFloor(settings, catalog)
        case .deleteSegments: return try deleteSegments(settings, catalog) ? Self.day : 0
        case .repair:
            try repair.step(settings, catalog)
            return 0
        case .survey: return try survey.step(settings, catalog) ? Self.day : 0
        case .readTail: return try readTail(catalog)
        case .scrub: return try scrub.step(settings, catalog)
        }
    }

    /// Keeps `timeline.json` younger than the segments, so that a rule of the bucket that expires old objects never reaches it.
    private mutating func renewTimeline(_ settings: ArchiveSettings, _ catalog: ArchiveCatalog) throws -> UInt64 {
        let writtenAt = try catalog.archive.describedAt(catalog.timeline.id)
        guard session.host.time.distance(from: writtenAt ?? 0) >= (Self.day - Self.hour) / Self.second else { return Self.hour }
        _ = try comparison.run(settings)
        try session.host.renewTimeline(of: catalog)
        return Self.hour
    }

    /// Reads the pieces of the last segment. If they are damaged, the segment is ended, so that it is uploaded as a whole.
    private func readTail(_ catalog: ArchiveCatalog) throws -> UInt64 {
        let index = session.host.snapshot.state.segment.firstIndex
        guard let damage = try catalog.damage(ofPiecesAt: index, read: { _ = try ArchiveWriter.state(of: $0, at: $1) }),
            session.host.snapshot.state.segment.firstIndex == index
        else { return Self.day }
        guard try session.host.propose({ $0.rollSegment(at: index, completion: $1) }) == .committed else { throw damage }
        session.logger.warning("a partial segment in the archive is corrupt, so the whole segment will be uploaded: \(damage)")
        return Self.day
    }

    // MARK: - Retention

    private mutating func raiseFloor(_ settings: ArchiveSettings, _ catalog: ArchiveCatalog) throws -> UInt64 {
        let goals = [settings.retainAge.map(ArchivePurgeGoal.age), settings.retainBytes.map(ArchivePurgeGoal.bytes)].compactMap { $0 }
        // In a store that is not mounted, the whole recorded size would seem to be missing.
        try catalog.checkTimeline()
        let (cluster, now) = (session.host.snapshot.state.settings, rules.clock())
        var drill = cluster.drill
        let purge = try ArchivePurge(goals, of: catalog, settings, at: now, random: session.host.random) { [rules] parts, excess in
            let hold = BackupHold(cluster.drill, of: parts, purging: excess, at: now, isDiskFull: rules.isDiskFull())
            let wanted = hold.count
            if cluster.isBackupInArchive { drill = hold.record }
            // What readers need is unknown only for a moment, such as after an election.
            do { return wanted == 0 ? 0 : try rules.allowed(parts, wanted) } catch { throw ArchiveRefusal.changed }
        }
        guard drill == cluster.drill else {
            try session.replace(cluster.drill, with: drill)
            return 0
        }
        if purge.floor > settings.floor {
            try session.change(settings, given: drill) { archive in
                // A person may have raised the limits in the meantime.
                guard (archive.retainAge, archive.retainBytes) == (settings.retainAge, settings.retainBytes) else {
                    throw ArchiveRefusal.changed
                }
                try purge.apply(to: &archive, from: settings.floor)
            }
            session.logger.notice(
                "the oldest segments of the archive were purged",
                metadata: ["archive_begins_at": "\(purge.floor)", "segments": "\(purge.count)", "bytes": "\(purge.byteCount)"])
        }
        if purge.isPartial { return 0 }
        // A segment stays at most a tenth longer than its age allows.
        return max(min((settings.retainAge ?? .max) / 10, Self.hour / Self.second), 1) * Self.second
    }

    /// Deletes some segments below the floor, oldest first, and then forgets the timelines that have none left.
    ///
    /// - Returns: whether all are deleted, or none may be.
    private mutating func deleteSegments(_ settings: ArchiveSettings, _ catalog: ArchiveCatalog) throws -> Bool {
        // What an ancestor has after the next timeline's beginning is an abandoned branch, and stays.
        for (timeline, end) in zip(catalog.lineage, catalog.lineage.dropFirst().map(\.firstIndex) + [.max])
        where timeline.firstIndex < settings.floor {
            let objects = try catalog.archive.list(
                SegmentName.self, in: timeline.id, 0..<min(end, settings.floor), limit: Self.deletedAtOnce)
            guard !objects.isEmpty else { continue }
            // The floor was committed before this comparison. So a cluster that resumes later needs only segments that were purged already.
            _ = try comparison.run(settings)
            for object in objects where try !catalog.archive.deleteIfAllowed(object.name) {
                if !isDeletionDenied { session.logger.notice("the store denies deletion, so purged segments remain in it") }
                isDeletionDenied = true
                return true
            }
            return false
        }
        isDeletionDenied = false
        let ended = settings.timelines.dropFirst().count { $0.firstIndex <= settings.floor }
        guard ended > 0 else { return true }
        try session.change(settings) { archive in
            guard archive.timelines == settings.timelines else { throw ArchiveRefusal.changed }
            archive.timelines.removeFirst(ended)
        }
        return true
    }
}
