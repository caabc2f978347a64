import Archive
import Common
import LogFormat
import LogStore
import NodeConsensus

/// What the archive's retention needs to know about the cluster.
package struct ArchiveRetentionRules: Sendable {
    /// Seconds since 1970, as most members see it: with a wrong clock, too much would be deleted.
    let clock: @Sendable () -> UInt64
    /// Gets the oldest archived segments, and how many of them exceed the limits. Returns how many of these no reader needs.
    let allowed: @Sendable ([LogPart], Int) throws -> Int
    /// Whether a member's disk is nearly full while the store takes nothing. The store may be full, so it keeps nothing for the proved backup.
    let isDiskFull: @Sendable () -> Bool

    package init(
        clock: @escaping @Sendable () -> UInt64, allowed: @escaping @Sendable ([LogPart], Int) throws -> Int,
        isDiskFull: @escaping @Sendable () -> Bool = { false }
    ) {
        (self.clock, self.allowed, self.isDiskFull) = (clock, allowed, isDiskFull)
    }
}

/// Which archived segments to delete.
package enum ArchivePurgeGoal: Hashable, Sendable {
    /// Those whose transactions are all in this set.
    case gtidSet(GTIDSet)
    /// The oldest, while the objects together are larger.
    case bytes(UInt64)
    /// Those whose last event arrived more than this many seconds ago.
    case age(UInt64)
}

/// A new floor of the archive. The last recorded segment always stays, because it shows a second cluster that this one has gone on.
package struct ArchivePurge: Hashable, Sendable {
    /// A purge looks at so many segments at most, so that its memory is limited.
    static let maxParts = 10_000

    /// The number of segments that are deleted.
    package private(set) var count: UInt64 = 0
    /// The size of their objects.
    package private(set) var byteCount: UInt64 = 0
    /// The first segment that is kept.
    package private(set) var floor: UInt64
    /// The transactions before it.
    package private(set) var purged: GTIDSet
    /// Whether the goals ask for more segments than one purge looks at.
    package private(set) var isPartial: Bool = false
    /// What the recorded size still counts for objects that are gone.
    private var missingBytes: UInt64 = 0

    /// Reads the trailers of the oldest segments, until one of them meets no goal.
    ///
    /// - Parameters:
    ///   - random: names the test object that shows the store's time.
    ///   - allowed: see ``ArchiveRetentionRules/allowed``. The last part that it gets stands for the rest of the archive.
    init(
        _ goals: [ArchivePurgeGoal], of catalog: ArchiveCatalog, _ settings: ArchiveSettings, at now: UInt64, random: () -> UInt32,
        allowed: ([LogPart], Int) throws -> Int
    ) throws {
        let isByAge = goals.contains { if case .age = $0 { true } else { false } }
        // One clock that is years ahead would delete everything.
        let now = isByAge ? min(now, try Self.storeTime(catalog, settings, number: random())) : now
        var oldest = OldestParts(settings)
        if goals.contains(where: { if case .bytes(let limit) = $0 { limit < settings.byteCount } else { false } }) {
            // Otherwise, a limit on the size would delete as many bytes too much as are missing.
            missingBytes = settings.byteCount - min(try catalog.tally().byteCount, settings.byteCount)
            oldest.shrinkRest(by: missingBytes)
        }
        try catalog.forEach { object throws(ArchiveError) in
            guard try oldest.add(object, in: catalog.archive) else { return true }
            // Counting for each new part would take quadratic time. A time in the future proves nothing about the parts before it.
            let count = oldest.parts.count
            let isEnough = count.nonzeroBitCount == 1 && oldest.parts[count - 1].beganAt <= now && oldest.wanted(goals, at: now) < count - 1
            return !isEnough && count < Self.maxParts
        }
        let wanted = oldest.wanted(goals, at: now)
        let kept = min(try allowed(oldest.parts, wanted), wanted)
        (floor, purged) = (oldest.parts[kept].firstIndex, oldest.parts[kept].executedBefore)
        count = oldest.segmentCounts[..<kept].reduce(0, +)
        byteCount = oldest.parts[..<kept].reduce(0) { $0 + $1.byteCount }
        isPartial = kept == Self.maxParts - 1
    }

    /// Seconds since 1970 by the store's clock. A paused cluster gets an earlier time, and so does one whose store is full.
    ///
    /// It writes no object of a timeline: tools choose between timelines by the times of these.
    private static func storeTime(_ catalog: ArchiveCatalog, _ settings: ArchiveSettings, number: UInt32) throws(ArchiveError) -> UInt64 {
        let writes = settings.pause == nil && settings.isTimelineStored
        if writes, let time = try? StoreProbe(catalog.archive.store, number: number).time() { return time }
        return try catalog.archive.lastWrittenAt(catalog.timeline.id) ?? 0
    }

    /// Raises the floor. The objects are deleted after this is committed.
    func apply(to archive: inout ArchiveSettings, from former: UInt64) throws(ArchiveRefusal) {
        guard archive.floor == former else { throw .changed }
        (archive.floor, archive.purged) = (floor, purged)
        archive.segmentCount -= min(count, archive.segmentCount)
        archive.byteCount -= min(byteCount, archive.byteCount)
        archive.byteCount -= min(missingBytes, archive.byteCount)
        archive.findings.clamp(to: floor..<archive.archivedBelow)
    }
}

/// The beginning of an archive, in parts at which the floor can be. A segment that cannot be read joins the part before it, so that damage does not
/// prevent its own purge.
private struct OldestParts {
    /// Larger than any object of S3. With this limit, sums of sizes from a listing that lies do not overflow.
    private static let maxObjectBytes: UInt64 = 1 << 46

    /// The last one has the size of the whole rest.
    private(set) var parts: [LogPart]
    /// The number of listed segments in each part.
    private(set) var segmentCounts: [UInt64] = [0]
    /// When each part's last object was stored, by its first index. Segments of release 0.1.0 have no time of their own.
    private var storedAt: [UInt64: UInt64] = [:]
    /// The objects of the last segment, and the size of all that the last part has so far.
    private var lastNames: [SegmentName] = []
    private var lastBytes: UInt64 = 0

    init(_ settings: ArchiveSettings) {
        parts = [LogPart(firstIndex: settings.floor, byteCount: settings.byteCount, executedBefore: settings.purged)]
    }

    /// - Returns: whether the object begins a part.
    mutating func add(_ object: ListedObject<SegmentName>, in archive: ArchiveStore) throws(ArchiveError) -> Bool {
        var beginsPart = false
        if object.name.firstIndex != lastNames.last?.firstIndex {
            let last = parts.count - 1
            if object.name.firstIndex > parts[last].firstIndex, let state = try startState(of: object.name, in: archive) {
                parts.append(LogPart(after: state, byteCount: parts[last].byteCount - min(lastBytes, parts[last].byteCount)))
                segmentCounts.append(0)
                (parts[last].byteCount, lastBytes, beginsPart) = (lastBytes, 0, true)
            }
            segmentCounts[parts.count - 1] += 1
            lastNames = []
        }
        lastNames.append(object.name)
        lastBytes += min(object.byteCount, Self.maxObjectBytes)
        storedAt[parts[parts.count - 1].firstIndex] = object.modifiedAt
        return beginsPart
    }

    mutating func shrinkRest(by byteCount: UInt64) {
        let last = parts.count - 1
        parts[last].byteCount -= min(byteCount, parts[last].byteCount)
    }

    /// The trailer of the segment before it is the cheapest source, unless two clusters have each stored that segment.
    private mutating func startState(of name: SegmentName, in archive: ArchiveStore) throws(ArchiveError) -> LogState? {
        do {
            if lastNames.count == 1, case let end = try archive.trailer(of: lastNames[0]).contents.end, end.index + 1 == name.firstIndex {
                return end
            }
        } catch { if !error.isDamage { throw error } }
        do { return try archive.open(name).segment.startState } catch {
            guard error.isDamage else { throw error }
            return nil
        }
    }

    func wanted(_ goals: [ArchivePurgeGoal], at now: UInt64) -> Int {
        goals.map { goal in
            switch goal {
            case .gtidSet(let set): parts.covered(by: set)
            case .bytes(let limit): parts.excess(beyondBytes: limit)
            case .age(let age): parts.expired(olderThan: age, at: now) { storedAt[$0.firstIndex] }
            }
        }.max() ?? 0
    }
}
