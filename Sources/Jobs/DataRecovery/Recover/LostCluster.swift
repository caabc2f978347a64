import Archive
import BinlogInput
import Common
import LogFormat
import LogStore
import NodeBase

/// A cluster as the end of its archive shows it.
///
/// The floor and the numbers come from the archived settings, so they still count a lost segment. The last closed segment counts as not
/// archived, because it may never have been read back.
struct LostCluster: Sendable {
    /// If the listing is as recorded, only so many of the last segments are opened. An archive of years would delay the restore for hours.
    private static let openedSegments = 100

    let timeline: TimelineID
    /// The state after the last entry that can be restored.
    let state: LogState
    /// The highest commit time of the last segment that has a transaction: seconds since 1970.
    let lastCommit: UInt64?
    /// What is missing, if the archive has later pieces that cannot be reached.
    let hole: ArchiveError?
    /// Whether pieces after ``hole`` begin a segment, so that a restore could begin with them.
    let hasLaterSegment: Bool
    /// The segments before the restored ones that cannot be read.
    let earlierHoles: [ArchiveHole]
    /// What other timelines have, and this one lacks.
    let hidden: [HiddenTransactions]
    /// The archive as the new cluster takes it over.
    let found: ArchiveSettings
    /// The last closed segment, and the pieces after it.
    let segments: [Segment]

    /// Lists the archive, and reads its last segment.
    ///
    /// - Parameter isAfterHole: whether to begin with the last pieces, whatever is before them.
    init(in store: ArchiveStore, timeline: Timeline? = nil, isAfterHole: Bool) throws(ToolError) {
        try self.init(in: store, timeline: timeline) { catalog throws(ArchiveError) in
            if isAfterHole, let end = try catalog.openEndAfterHole() { end } else { try catalog.openEnd() }
        }
    }

    /// - Parameters:
    ///   - chosen: nil for the timeline that all tools read.
    ///   - advisesRecover: whether hints are for a user of `recover`.
    ///   - findEnd: chooses the segments that are restored.
    init(
        in store: ArchiveStore, timeline chosen: Timeline? = nil, advisesRecover: Bool = true,
        findEnd: (ArchiveCatalog) throws(ArchiveError) -> OpenEnd
    ) throws(ToolError) {
        let chosen = if let chosen { chosen } else { try store.timelineOfURL() }
        let catalog = ArchiveCatalog(store, timeline: chosen)
        let end: OpenEnd
        do throws(ArchiveError) {
            end = try findEnd(catalog)
        } catch { throw Self.withHint(ToolError(error), isWanted: advisesRecover && error.code == .damaged) }
        (timeline, hole) = (catalog.timeline.id, end.hole)
        let later = end.hole == nil ? nil : (try? catalog.openEndAfterHole())?.knownState
        hasLaterSegment = later?.index ?? 0 > end.knownState?.index ?? 0
        segments = [end.lastSegment?.segment].compactMap(\.self) + end.tails.map(\.segment)
        guard let last = segments.last else {
            var error =
                end.hole.map(ToolError.init)
                ?? ToolError(.failure, file: store.location(of: "\(timeline)"), "this timeline of the archive is still empty")
            if hasLaterSegment {
                error.hint = advisesRecover ? "to restore the newer transactions after the gap, add --after-hole" : nil
            } else if let other = (try? end.hiddenTransactions())?.last {
                error.hint = "the archive has \(other); add timeline=\(other.timeline) to the URL"
            }
            throw error
        }
        var latest: UInt64?
        do throws(ToolError) {
            (state, latest) = try last.readChecked { _ in }
            // The restore would fail at their damage, but only after the question.
            for segment in segments.dropLast().reversed() {
                let time = try segment.readChecked { _ in }.latest
                latest = latest ?? time
            }
        } catch { throw Self.withHint(error, isWanted: advisesRecover && error.code == .damaged) }
        guard (end.tails.last?.file.pieces.last?.chain ?? end.lastSegment?.name.chain) == ShortChain(state.chain) else {
            throw ToolError(.damaged, file: last.path, "the object is corrupt: its last log entry does not match its name")
        }
        // The last closed segment may never have been read back, and the new cluster may append to it. So it is archived again, unless the
        // old cluster had recorded it: it was purged then, or is in an earlier timeline.
        let recordedBelow = min(max(state.purgeFloor, catalog.timeline.firstIndex), last.firstIndex)
        let next = (segments.first { $0.firstIndex >= recordedBelow } ?? last).startState
        do throws(ArchiveError) {
            let taken = try end.catalog.takeOver(before: next, endingWith: state)
            found = taken.settings
            lastCommit = latest.map { $0 / 1_000_000 } ?? taken.lastNamedTime
            earlierHoles = try Self.holes(in: taken, store, before: next)
            hidden = try end.hiddenTransactions(earlier: found.purged)
        } catch { throw ToolError(error) }
    }

    private static func withHint(_ error: ToolError, isWanted: Bool) -> ToolError {
        var error = error
        guard isWanted, error.hint == nil else { return error }
        error.hint =
            "to restore up to the corrupt object, move that object out of the archive"
            + (error.file.contains("/segments/") ? "; to restore the newer transactions and leave a gap, add --after-hole" : "")
        return error
    }

    private static func holes(in found: FoundArchive, _ store: ArchiveStore, before next: LogState) throws(ArchiveError) -> [ArchiveHole] {
        guard found.settings.hasSegments else { return [] }
        var catalog = try ArchiveCatalog(store, settings: found.settings)
        catalog.following = next
        var floor = (index: found.settings.floor, executed: found.settings.purged)
        if found.isAsRecorded, found.settings.segmentCount > openedSegments {
            var (skipped, first) = (found.settings.segmentCount - UInt64(openedSegments), floor.index)
            try catalog.forEach { object in
                first = object.name.firstIndex
                skipped -= 1
                return skipped > 0
            }
            // If this one cannot be read, all are opened.
            if let segment = try? catalog.segment(beginningWith: first) { floor = (segment.end.index + 1, segment.end.executed) }
        }
        return try catalog.walk(from: floor).holes
    }

    /// The transactions of the segments that are missing or damaged. Others may only need another key, or a restore from their storage class.
    var missing: GTIDSet {
        earlierHoles.filter { !$0.isCold && [.missing, .damaged].contains($0.cause.code) }.compactMap(\.gtids).reduce(GTIDSet()) {
            $0.union($1)
        }
    }

    /// The transactions that were archived and are not missing, with those before the archive's first segment.
    var transactions: GTIDSet { state.executed.subtracting(state.skipped).subtracting(missing) }

    /// The transactions before the archive's first segment, with those that the upstream had purged before the first contact.
    var purged: GTIDSet { found.purged.union(state.lost).subtracting(state.skipped) }

    /// Makes the data directory of the new cluster's only member.
    ///
    /// - Parameter endsFormerMembers: whether members of the old cluster end when they reach the new node.
    func restore(with options: LogOptions, in directory: String, _ settings: ClusterSettings, endsFormerMembers: Bool) throws(ToolError) {
        do throws(LogError) {
            try Log.restore(
                segments.map(Log.RestoredSegment.init), in: directory, options: options, endsFormerMembers: endsFormerMembers
            ) { _ in settings }
        } catch { throw ToolError(error) }
    }
}

extension LogOptions {
    /// The options for a restored log, which is encrypted if its settings say so.
    init(name: String, _ settings: ClusterSettings, _ sealer: Sealer) {
        self.init(name: name)
        sealer.follow(settings)
        (secret, encrypts) = (sealer.logSecret, settings.encryption.isOn)
    }
}

extension ArchiveHole {
    /// ` (UUID:4-6)`; empty if its transactions are not known, or it has none.
    var withGTIDs: String { gtids.map { $0.isEmpty ? "" : " (\($0))" } ?? "" }
}
