import Archive
import LogFormat
import LogStore
import NIOCore
import NodeArchive
import NodeConsensus
import ObjectStore
import Synchronization

/// One dump's access to the archive. All calls but ``cancel()`` block on the store.
///
/// A dump may last for days. So each segment is opened with the settings of that moment: more is archived meanwhile, and credentials change.
final class ArchiveReader: Sendable {
    private struct OpenStore { weak var store: (any ObjectStore)? }

    private struct Handle {
        /// Each segment that is open has one.
        var stores: [OpenStore] = []
        var isCancelled = false
    }

    private static let waitMilliseconds = UInt64(ArchiveDumpLimiter.waitTimeout.nanoseconds / 1_000_000)
    private static let limits = StoreLimits(idleMilliseconds: waitMilliseconds / 2, retryMilliseconds: waitMilliseconds)

    private let opener: ArchiveOpener
    private let catalog: SegmentCatalog
    private let committed: CommittedLog
    private let permit: ArchiveDumpLimiter.Permit
    private let handle = Mutex(Handle())

    /// - Parameter permit: it is kept until the reader is released.
    init(_ opener: ArchiveOpener, before catalog: SegmentCatalog, _ committed: CommittedLog, holding permit: ArchiveDumpLimiter.Permit) {
        self.opener = opener
        self.catalog = catalog
        self.committed = committed
        self.permit = permit
    }

    /// Ends the present and all later calls, and the reads of the segments that are open. Any thread may call this.
    func cancel() {
        handle.withLock { handle in
            handle.isCancelled = true
            for open in handle.stores { open.store?.cancel() }
        }
    }

    /// The segments that the cluster has recorded by now.
    ///
    /// - Throws: ``DumpFailure/gap`` if they do not lead to the node's log any more; ``ArchiveError``.
    func recorded() throws -> ArchiveCatalog {
        guard let settings = catalog.earlierArchive(committed.snapshot.state) else { throw DumpFailure.gap }
        let following = catalog.segment(beginningWith: settings.archivedBelow)?.startState
        let recorded = try opener.catalog(settings, following: following, limits: Self.limits)
        handle.withLock { handle in
            handle.stores = handle.stores.filter { $0.store != nil } + [OpenStore(store: recorded.archive.store)]
            if handle.isCancelled { recorded.archive.store.cancel() }
        }
        return recorded
    }

    /// What the reader of the dump is told about an error from the archive. Damage is also noted for an alert.
    func failure(_ error: any Error) -> any Error {
        guard let error = error as? ArchiveError ?? (error as? LogError).map(ArchiveError.init(reading:)) else { return error }
        if error.code == .missing, (try? recorded())?.lacksTimeline == true { return DumpFailure.archiveUnavailable("\(error)") }
        opener.damage.note(error)
        return DumpFailure(error)
    }
}

extension DumpFailure {
    init(_ error: ArchiveError) { self = error.isDamage ? .archiveDamaged("\(error)") : .archiveUnavailable("\(error)") }
}

extension ArchiveCatalog {
    /// Whether not even the timeline's description can be read. If the folder is not mounted at this node, all objects are missing, and other
    /// nodes may have them. Blocks.
    var lacksTimeline: Bool { (try? archive.timeline(timeline.id)) == nil }
}

extension ArchivedSegment {
    /// The places inside the segment at which a dump can begin, ascending.
    var checkpoints: [DumpCheckpoint] {
        guard let index = trailer.index else { return [] }
        return index.marks.indices.compactMap { DumpCheckpoint(mark: $0, of: index, in: segment) }
    }
}
