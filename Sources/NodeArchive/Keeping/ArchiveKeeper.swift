import Archive
import LogFormat
import LogStore
import Logging
import NodeConsensus

/// Looks after what the archive has already, for one session. Every node checks that it reaches the store. The leader also raises the floor, deletes
/// the segments below it, and counts the others. One thread uses it, so none of this delays a piece. Its calls block.
struct ArchiveKeeper {
    /// In the order of their priority.
    enum Job: Hashable, CaseIterable {
        case checkAccess, checkDamage, findOldest, raiseFloor, deleteSegments, count
    }

    /// A job runs again after some time, or as soon as one of the values that it depends on changes.
    private struct Run {
        var inputs: [UInt64?]
        var nextAt: UInt64
    }

    private static let second: UInt64 = 1000
    private static let hour = 3600 * second
    private static let accessMilliseconds = 300 * second
    /// A check of a segment that is missing costs one request. Other checks read the whole object.
    private static let missingMilliseconds = 10 * second
    private static let deletedAtOnce = 100

    private let session: ArchiveSession
    private let rules: ArchiveRetentionRules
    private var comparison: ArchiveComparison
    private var runs: [Job: Run] = [:]
    private var failures: [Job: ArchiveFailure] = [:]
    private(set) var reachesStore: Bool?
    private(set) var oldestTime: UInt64?

    init(_ session: ArchiveSession, rules: ArchiveRetentionRules) {
        (self.session, self.rules) = (session, rules)
        comparison = ArchiveComparison(session)
    }

    var accessFailure: ArchiveFailure? { failures[.checkAccess] }

    /// The oldest failure of retention or counting.
    var failure: ArchiveFailure? { [Job.raiseFloor, .deleteSegments, .count].compactMap { failures[$0] }.min { $0.since < $1.since } }

    /// Runs the first job that is due.
    ///
    /// - Returns: false if there is none.
    mutating func step() -> Bool {
        guard let settings = session.settings else { return false }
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
        let leads = session.key.term != nil && settings.hasSegments
        let writes = leads && settings.pause == nil && settings.isTimelineStored
        switch job {
        case .checkAccess: return [settings.isTimelineStored ? 1 : 0]
        case .checkDamage: return session.opener.damage.first(in: settings).map { [$0.index] }
        case .findOldest: return leads ? [settings.floor, oldestTime == nil ? settings.archivedBelow : nil] : nil
        case .raiseFloor:
            let isTooLarge = settings.byteCount > settings.retainBytes ?? .max
            guard writes, isTooLarge || settings.retainAge != nil else { return nil }
            return [settings.retainAge, settings.retainBytes, isTooLarge ? settings.archivedBelow : nil]
        case .deleteSegments: return writes ? [settings.floor] : nil
        case .count: return writes ? [] : nil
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
            if settings.isTimelineStored { try catalog.checkTimeline() } else { _ = try catalog.archive.timelineIDs() }
            return Self.accessMilliseconds
        case .checkDamage: return try checkDamage(settings, catalog)
        case .findOldest:
            oldestTime = try catalog.list(limit: 100).lazy.compactMap(\.name.seconds?.lowerBound).first
            return 24 * Self.hour
        case .raiseFloor: return try raiseFloor(settings, catalog)
        case .deleteSegments: return try deleteSegments(settings, catalog) ? 24 * Self.hour : 0
        case .count:
            try count(settings, catalog)
            return 24 * Self.hour
        }
    }

    private func checkDamage(_ settings: ArchiveSettings, _ catalog: ArchiveCatalog) throws -> UInt64 {
        let damage = session.opener.damage
        guard let index = damage.first(in: settings)?.index else { return 0 }
        do throws(ArchiveError) {
            let segment = try catalog.segment(beginningWith: index)
            try catalog.archive.check(segment.name, against: segment.trailer.contents) { [session] in session.isCancelled }
        } catch {
            guard error.isDamage else { throw error }
            damage.note(error)
            return error.code == .missing ? Self.missingMilliseconds : Self.accessMilliseconds
        }
        damage.forget(index)
        return Self.missingMilliseconds
    }

    // MARK: - Retention

    private mutating func raiseFloor(_ settings: ArchiveSettings, _ catalog: ArchiveCatalog) throws -> UInt64 {
        let goals = [settings.retainAge.map(ArchivePurgeGoal.age), settings.retainBytes.map(ArchivePurgeGoal.bytes)].compactMap { $0 }
        let purge = try ArchivePurge(goals, of: catalog, settings, at: rules.clock()) { [rules] parts, wanted in
            // What readers need is unknown only for a moment, such as after an election.
            do { return wanted == 0 ? 0 : try rules.allowed(parts, wanted) } catch { throw ArchiveRefusal.changed }
        }
        if purge.floor > settings.floor {
            try session.change(settings) { archive in
                // A person may have raised the limits in the meantime.
                guard (archive.retainAge, archive.retainBytes) == (settings.retainAge, settings.retainBytes) else {
                    throw ArchiveRefusal.changed
                }
                try purge.apply(to: &archive, from: settings.floor)
            }
            session.logger.notice(
                "the oldest segments of the archive are purged",
                metadata: ["archive_begins_at": "\(purge.floor)", "segments": "\(purge.count)", "bytes": "\(purge.byteCount)"])
        }
        if purge.isPartial { return 0 }
        // A segment stays at most a tenth longer than its age allows.
        return max(min((settings.retainAge ?? .max) / 10, Self.hour / Self.second), 1) * Self.second
    }

    /// Deletes some segments below the floor, oldest first, and then forgets the timelines that have none left.
    ///
    /// - Returns: whether all are deleted.
    private mutating func deleteSegments(_ settings: ArchiveSettings, _ catalog: ArchiveCatalog) throws -> Bool {
        // What an ancestor has after the next timeline's beginning is an abandoned branch, and stays.
        for (timeline, end) in zip(catalog.lineage, catalog.lineage.dropFirst().map(\.firstIndex) + [.max])
        where timeline.firstIndex < settings.floor {
            let objects = try catalog.archive.list(
                SegmentName.self, in: timeline.id, 0..<min(end, settings.floor), limit: Self.deletedAtOnce)
            guard !objects.isEmpty else { continue }
            // The floor was committed before this comparison. So a cluster that resumes later needs only segments that were purged already.
            _ = try comparison.run(settings)
            for object in objects { try catalog.archive.delete(object.name) }
            return false
        }
        let ended = settings.timelines.dropFirst().count { $0.firstIndex <= settings.floor }
        guard ended > 0 else { return true }
        try session.change(settings) { archive in
            guard archive.timelines == settings.timelines else { throw ArchiveRefusal.changed }
            archive.timelines.removeFirst(ended)
        }
        return true
    }

    // MARK: - Counting

    /// Compares the listing with the recorded numbers. Only if a segment seems to be missing, the trailers are read to find which one.
    private func count(_ settings: ArchiveSettings, _ catalog: ArchiveCatalog) throws {
        // In a store that is not mounted, everything would seem to be missing.
        try catalog.checkTimeline()
        let (segmentCount, byteCount) = try catalog.tally()
        guard session.settings?.floor == settings.floor else { throw ArchiveRefusal.changed }
        guard (segmentCount, byteCount) != (settings.segmentCount, settings.byteCount) else { return }
        if segmentCount != settings.segmentCount {
            do throws(ArchiveError) {
                var next = try catalog.firstSegment()
                while let end = next?.end { next = try catalog.segment(after: end) }
            } catch {
                guard error.isDamage else { throw error }
                guard session.settings?.floor == settings.floor else { throw ArchiveRefusal.changed }
                session.logger.error("the archive is incomplete: \(error)")
                return session.opener.damage.note(error)
            }
        }
        // A late upload of a former leader changes an object's size, and a purge does not count the segments that it finds missing.
        try session.change(settings) { archive in
            // If the archive has moved on, the next count corrects the numbers.
            guard (archive.floor, archive.archivedBelow) == (settings.floor, settings.archivedBelow) else { return }
            (archive.segmentCount, archive.byteCount) = (segmentCount, byteCount)
        }
    }
}
