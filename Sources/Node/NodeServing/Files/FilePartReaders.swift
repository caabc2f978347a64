import LogStore
import NIOPosix
import Synchronization

/// The threads that read the parts of binlog files into a ``SegmentIndexCache``, once for all clients that wait for them.
///
/// A segment of small entries without an index file has to be read completely, which takes seconds for 1 GiB. On an event loop, all
/// connections would wait. On NIO's shared threads, a new leader would wait, because it reads the log before it connects to the upstream.
final class FilePartReaders: Sendable {
    typealias Completion = @Sendable () -> Void

    private struct Shared {
        /// Why the last reading for a dump ended early, by the indexes of the segments' first entries.
        var failures: [UInt64: any Error] = [:]
        /// Called when a segment has been read.
        var waiting: [UInt64: [Completion]] = [:]
        /// Called when all segments have been read.
        var waitingForAll: [Completion] = []
    }

    /// A segment that waits to be read. It does not keep the file if the segment is purged in the meantime.
    private struct Candidate: Sendable {
        weak var segment: Segment?
    }

    private static let threads = 2

    private let indexes: SegmentIndexCache
    private let shared = Mutex(Shared())
    private let pool = NIOThreadPool(numberOfThreads: threads)
    private let onFailure: @Sendable (any Error) -> Void

    /// - Parameter onFailure: called when a segment cannot be read, on any thread.
    init(_ indexes: SegmentIndexCache, onFailure: @escaping @Sendable (any Error) -> Void) {
        self.indexes = indexes
        self.onFailure = onFailure
    }

    deinit { pool.shutdownGracefully { _ in } }

    /// Why a segment could not be read. It is returned once, so that the next request tries again.
    func takeFailure(of segment: Segment) -> (any Error)? { shared.withLock { $0.failures.removeValue(forKey: segment.firstIndex) } }

    /// Forgets the failures of segments before this one, which are purged.
    func forgetFailures(before first: Segment) {
        shared.withLock { shared in shared.failures = shared.failures.filter { $0.key >= first.firstIndex } }
    }

    /// Reads the rest of the segment's parts on another thread.
    ///
    /// - Parameters:
    ///   - keepsFailure: whether ``takeFailure(of:)`` returns the reason if the segment cannot be read. Only a dump asks for it.
    ///   - completion: called on any thread, also if the segment cannot be read.
    func read(_ segment: Segment, through visible: UInt64, keepsFailure: Bool, then completion: @escaping Completion) {
        let isFirst = shared.withLock { shared in
            shared.waiting[segment.firstIndex, default: []].append(completion)
            return shared.waiting[segment.firstIndex]?.count == 1
        }
        guard isFirst else { return }
        pool.start()
        pool.submit { [self] _ in
            var failure: LogError?
            do throws(LogError) { try indexes.readParts(of: segment, through: visible) } catch { failure = error }
            if let failure { onFailure(failure) }
            let waiting = shared.withLock { shared in
                shared.failures[segment.firstIndex] = keepsFailure ? failure : nil
                return shared.waiting.removeValue(forKey: segment.firstIndex) ?? []
            }
            for completion in waiting { completion() }
        }
    }

    /// Reads the parts of all these segments on another thread: first the index files, then the other segments, the newest one first.
    ///
    /// - Parameter completion: called on any thread. A segment that cannot be read is left out.
    func readAll(_ segments: [Segment], through visible: UInt64, then completion: @escaping Completion) {
        let isFirst = shared.withLock { shared in
            shared.waitingForAll.append(completion)
            return shared.waitingForAll.count == 1
        }
        guard isFirst else { return }
        let candidates = segments.map { Candidate(segment: $0) }
        pool.start()
        pool.submit { [self] _ in
            for candidate in candidates { if let segment = candidate.segment { indexes.loadParts(of: segment, through: visible) } }
            readLast(of: candidates, through: visible)
        }
    }

    /// Reads one segment after the other, so that a thread is left for dumps.
    private func readLast(of candidates: [Candidate], through visible: UInt64) {
        var rest = candidates
        while let last = rest.popLast() {
            guard let segment = last.segment, indexes.knownParts(of: segment, through: visible).unreadBytes > 0 else { continue }
            return read(segment, through: visible, keepsFailure: false) { [self, rest] in readLast(of: rest, through: visible) }
        }
        let waiting = shared.withLock { shared in
            defer { shared.waitingForAll = [] }
            return shared.waitingForAll
        }
        for completion in waiting { completion() }
    }
}
