import LogStore
import Logging
import NIOPosix
import NodeConsensus
import NodePeers
import NodeServing

/// Keeps the index files of the segments: writes one soon after a segment has closed, and removes those of purged segments.
///
/// No commit waits for it. Older segments get their files in the round of ``Repair``, or when a search needs them.
struct IndexFileWriter: Sendable {
    let indexes: SegmentIndexCache
    let catalog: SegmentCatalog
    let committed: CommittedLog
    let logger: Logger

    /// Works until the task is cancelled.
    ///
    /// - Parameter interval: the pause between two checks for new and purged segments.
    func run(interval: Duration, _ rateLimiter: RateLimiter) async {
        // The process may have ended just after the last but one segment closed.
        var next = catalog.segments().dropLast().last?.firstIndex ?? 0
        var swept: UInt64?
        repeat {
            let segments = catalog.segments().map(\.firstIndex)
            if segments.first != swept {
                swept = segments.first
                try? await NIOThreadPool.singleton.runIfActive { indexes.removePurged() }
            }
            // A segment is closed when the first entry of the next one is committed.
            for (index, following) in zip(segments, segments.dropFirst()) where index >= next && following <= committed.visibleIndex {
                await complete(index, rateLimiter)
                next = following
            }
        } while (try? await Task.sleep(for: interval)) != nil
    }

    /// Writes the file of a closed segment, unless it is there, is right and has the present version.
    ///
    /// - Parameter index: the segment's first entry.
    func complete(_ index: UInt64, _ rateLimiter: RateLimiter) async {
        do {
            while try await NIOThreadPool.singleton.runIfActive({ try advance(index) }) {
                try await rateLimiter.wait(for: SegmentIndexCache.stepBytes)
                try Task.checkCancellation()
            }
        } catch is CancellationError {
            return
        } catch {
            catalog.suspect(error)
            logger.warning("failed to index a log segment: \(error)")
        }
    }

    /// Returns whether more steps are needed. The segment is looked up for each step, because it may be purged or replaced meanwhile.
    private func advance(_ index: UInt64) throws(LogError) -> Bool {
        guard let (segment, contents) = catalog.closedSegment(at: index), contents.lastIndex < committed.visibleIndex else { return false }
        return try indexes.advance(segment, through: committed.snapshot.state, needsParts: true) == nil
    }
}
