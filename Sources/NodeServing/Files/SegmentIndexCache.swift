import Common
import LogStore
import NIOPosix
import Synchronization

/// Reads the headers of the segments' entries, once for all clients, and keeps the result (``SegmentIndex``).
///
/// A segment of small entries has to be read completely, which takes seconds for 1 GiB. So this happens on threads of its own. On an event
/// loop, all connections would wait. On NIO's shared threads, a new leader would wait, because it reads the log before it connects to the
/// upstream.
final class SegmentIndexCache: Sendable {
    typealias Completion = @Sendable () -> Void

    private struct Shared {
        /// By the indexes of the segments' first entries.
        var walks: [UInt64: SegmentIndex] = [:]
        /// Why the last reading for a dump ended early.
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
    /// After this many bytes the result so far is stored, for clients that do not wait until the segment's end.
    private static let noteBytes: UInt64 = 32 << 20

    private let shared = Mutex(Shared())
    private let pool = NIOThreadPool(numberOfThreads: threads)
    private let onFailure: @Sendable (any Error) -> Void

    /// - Parameter onFailure: called when a segment cannot be read, on any thread.
    init(onFailure: @escaping @Sendable (any Error) -> Void) { self.onFailure = onFailure }

    deinit { pool.shutdownGracefully { _ in } }

    /// The part of a segment's result that is known so far.
    func known(_ segment: Segment) -> SegmentIndex { shared.withLock { $0.walks[segment.firstIndex] } ?? SegmentIndex(segment) }

    /// The most bytes of the segments' files that ``read(_:through:)`` still has to read.
    func unreadBytes(of segments: [Segment], through visible: UInt64) -> UInt64 {
        segments.reduce(0) { $0 + known($1).unreadBytes(of: $1, through: visible) }
    }

    /// Why a segment could not be read. It is returned once, so that the next request tries again.
    func takeFailure(of segment: Segment) -> (any Error)? { shared.withLock { $0.failures.removeValue(forKey: segment.firstIndex) } }

    /// Forgets segments that are no longer in the log.
    func keep(_ segments: [Segment]) {
        let kept = Set(segments.map(\.firstIndex))
        shared.withLock { shared in
            guard shared.walks.keys.contains(where: { !kept.contains($0) }) else { return }
            shared.walks = shared.walks.filter { kept.contains($0.key) }
            shared.failures = shared.failures.filter { kept.contains($0.key) }
        }
    }

    /// Leaves out the part of a segment before a checkpoint. Nothing of the segment may have been read yet.
    func skip(_ segment: Segment, to checkpoint: DumpCheckpoint) { note(SegmentIndex(segment, from: checkpoint), of: segment) }

    // MARK: - Reading

    /// Reads the rest of the segment on this thread.
    ///
    /// - Throws: ``LogError`` if the segment is damaged. The intact part before that place is not read again.
    @discardableResult func read(_ segment: Segment, through visible: UInt64) throws(LogError) -> SegmentIndex {
        var walk = known(segment)
        guard walk.unreadBytes(of: segment, through: visible) > 0 else { return walk }
        var reader = SegmentReader(segment: segment, at: walk.offset, index: walk.nextIndex)
        var notedOffset = reader.offset
        do throws(LogError) {
            while let header = try reader.nextEntry(through: visible) {
                // The last entry ended here.
                if reader.entryOffset - notedOffset >= Self.noteBytes {
                    notedOffset = reader.entryOffset
                    walk.offset = notedOffset
                    note(walk, of: segment)
                }
                walk.take(header, at: reader.entryOffset, in: segment)
            }
        } catch {
            walk.offset = reader.offset
            note(walk, of: segment)
            throw error
        }
        walk.offset = reader.offset
        note(walk, of: segment)
        return walk
    }

    private func note(_ walk: SegmentIndex, of segment: Segment) {
        shared.withLock { shared in
            guard shared.walks[segment.firstIndex].map({ $0.nextIndex < walk.nextIndex }) ?? true else { return }
            shared.walks[segment.firstIndex] = walk
        }
    }

    /// Reads the rest of the segment on another thread.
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
            do throws(LogError) { try read(segment, through: visible) } catch { failure = error }
            if let failure { onFailure(failure) }
            let waiting = shared.withLock { shared in
                shared.failures[segment.firstIndex] = keepsFailure ? failure : nil
                return shared.waiting.removeValue(forKey: segment.firstIndex) ?? []
            }
            for completion in waiting { completion() }
        }
    }

    /// Reads the rest of all these segments on another thread, the newest segment first.
    ///
    /// - Parameter completion: called on any thread. A segment that cannot be read is left out.
    func readAll(_ segments: [Segment], through visible: UInt64, then completion: @escaping Completion) {
        let isFirst = shared.withLock { shared in
            shared.waitingForAll.append(completion)
            return shared.waitingForAll.count == 1
        }
        if isFirst { readLast(of: segments.map { Candidate(segment: $0) }, through: visible) }
    }

    /// Reads one segment after the other, so that a thread is left for dumps.
    private func readLast(of candidates: [Candidate], through visible: UInt64) {
        var rest = candidates
        while let last = rest.popLast() {
            guard let segment = last.segment, known(segment).unreadBytes(of: segment, through: visible) > 0 else { continue }
            return read(segment, through: visible, keepsFailure: false) { [self, rest] in readLast(of: rest, through: visible) }
        }
        let waiting = shared.withLock { shared in
            defer { shared.waitingForAll = [] }
            return shared.waitingForAll
        }
        for completion in waiting { completion() }
    }
}
