import Archive
import BinlogInput
import ClusterAPI
import Common
import Glibc
import LogFormat
import LogStore
import ObjectStore

/// A cluster as the end of its archive shows it.
struct LostCluster: Sendable {
    let timeline: TimelineID
    /// The state after the last entry that can be restored.
    let state: LogState
    /// The highest commit time of the last segment that has a transaction: seconds since 1970.
    let lastCommit: UInt64?
    /// What is missing, if the archive has later pieces that cannot be reached.
    let hole: ArchiveError?
    /// The archive as its objects show it.
    private let found: ArchiveSettings
    /// The last closed segment, and the pieces after it.
    private let segments: [Segment]

    /// Lists the archive, and reads its last segment.
    init(in store: ArchiveStore) throws(ToolError) {
        let catalog = ArchiveCatalog(store, timeline: try store.timelineOfURL())
        let end: OpenEnd
        do { end = try catalog.openEnd() } catch { throw ToolError(error) }
        (timeline, hole) = (catalog.timeline.id, end.hole)
        segments = [end.lastSegment?.segment].compactMap(\.self) + end.tails.map(\.segment)
        guard let last = segments.last else {
            throw end.hole.map(ToolError.init)
                ?? ToolError(.failure, file: store.location(of: "\(timeline)"), "the timeline has no entries yet")
        }
        var latest: UInt64?
        do throws(ToolError) { (state, latest) = try last.readChecked { _ in } } catch {
            var error = error
            if error.code == .damaged, error.hint == nil, !end.tails.isEmpty {
                error.hint = "to restore what is before a damaged piece, move the piece out of the archive"
            }
            throw error
        }
        guard (end.tails.last?.file.pieces.last?.chain ?? end.lastSegment?.name.chain) == ShortChain(state.chain) else {
            throw ToolError(.damaged, file: last.path, "the last entry is not the one that the object's name says")
        }
        for tail in end.tails.dropLast().reversed() where latest == nil { latest = try tail.segment.readChecked { _ in }.latest }
        var lastNamed: UInt64?
        do throws(ArchiveError) { (found, lastNamed) = try Self.settings(of: end, segments, purgeFloor: state.purgeFloor) } catch {
            throw ToolError(error)
        }
        lastCommit = (latest ?? end.lastSegment?.trailer.index?.times?.upperBound).map { $0 / 1_000_000 } ?? lastNamed
    }

    /// - Returns: also the highest time in the last name that has one.
    private static func settings(of end: OpenEnd, _ segments: [Segment], purgeFloor: UInt64) throws(ArchiveError) -> (
        ArchiveSettings, UInt64?
    ) {
        let catalog = end.catalog
        // The last closed segment may never have been read back, and the new cluster may append to it. So it is archived again, unless the
        // old cluster had recorded it: it was purged then, or is in an earlier timeline.
        let recordedBelow = min(max(purgeFloor, catalog.timeline.firstIndex), segments[segments.count - 1].firstIndex)
        let next = segments.first { $0.firstIndex >= recordedBelow } ?? segments[0]
        var url = catalog.archive.store.url
        url.timeline = nil
        let timelines = catalog.lineage.map { ArchiveSettings.Timeline(id: "\($0.id)", firstIndex: min($0.firstIndex, next.firstIndex)) }
        var settings = ArchiveSettings(url: "\(url)", timeline: timelines[0], purged: next.startState.executed)
        (settings.timelines, settings.floor, settings.archivedBelow) = (timelines, next.firstIndex, next.firstIndex)
        var (counted, latest): (UInt64, UInt64?) = (0, nil)
        try catalog.forEach { object in
            latest = object.name.seconds?.upperBound ?? latest
            let index = object.name.firstIndex
            guard index < next.firstIndex, index > counted else { return true }
            (settings.floor, counted) = (min(settings.floor, index), index)
            settings.segmentCount += 1
            settings.byteCount &+= object.byteCount
            return true
        }
        if settings.hasSegments {
            // The oldest object may need a key or a storage class that nothing else needs.
            let known = segments[segments.count - 1].startState.settings.archive.flatMap { $0.floor == settings.floor ? $0.purged : nil }
            settings.purged = if let known { known } else { try catalog.segment(beginningWith: settings.floor).segment.startState.executed }
        }
        return (settings, latest)
    }

    /// The settings that the new cluster gets.
    func settings(isDetached: Bool) -> RestoredSettings {
        RestoredSettings(state.settings, archive: found, isDetached: isDetached, at: UInt64(time(nil)))
    }

    /// Makes the data directory of the new cluster's only member.
    func restore(as name: String, in directory: String, _ restored: RestoredSettings) throws(ClusterError) {
        do throws(LogError) {
            try Log.restore(
                segments.map { Log.RestoredSegment(firstIndex: $0.firstIndex, file: $0.file) }, in: directory,
                options: LogOptions(name: name),
                endsFormerMembers: !restored.isDetached
            ) { _ in restored.settings }
        } catch { throw ClusterError(ToolError(error)) }
    }
}
