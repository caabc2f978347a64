import Archive
import Common
import ObjectStore
import Synchronization

/// Opens the archived segment after the present one on another thread, because that takes three round trips. Releasing it before
/// ``take()`` cancels its requests.
final class SegmentPrefetch: Sendable {
    private final class Outcome: @unchecked Sendable {  // `monitor` protects `result`.
        let monitor = Monitor()
        var result: Result<ArchivedSegment?, ArchiveError>?
    }

    private let archive: ArchiveStore
    private let outcome = Outcome()
    private let isTaken = Atomic(false)

    /// - Parameter recorded: its handle of the store must be used for nothing else.
    init(after present: ArchivedSegment, in recorded: ArchiveCatalog) {
        archive = recorded.archive
        WorkerThread { [outcome, end = present.end, weak file = present.file] in
            let result = Result { () throws(ArchiveError) in try recorded.segment(after: end) }
            if case .success(let next?) = result { file?.precede(next.file) }
            outcome.monitor.locked {
                outcome.result = result
                outcome.monitor.changed()
            }
        }.detach()
    }

    deinit { if !isTaken.load(ordering: .relaxed) { archive.store.cancel() } }

    /// Waits for the segment.
    ///
    /// - Returns: nil if the caller must look for it again. More may have been archived or repaired since.
    /// - Throws: the failure of the store, if this call has waited for it. A second attempt would outlast the reader's patience.
    func take() throws(ArchiveError) -> ArchivedSegment? {
        isTaken.store(true, ordering: .relaxed)
        let (result, hasWaited) = outcome.monitor.locked {
            let hasWaited = outcome.result == nil
            while outcome.result == nil { outcome.monitor.wait() }
            return (outcome.result, hasWaited)
        }
        if hasWaited, case .failure(let error) = result { throw error }
        return try? result?.get()
    }
}
