import Common
import LogFormat
import Synchronization

/// One file of the log, for reading from any thread.
///
/// A reader can continue with a segment after it was purged: the file is deleted when the segment is released. A log may have many thousands of
/// segments, so one of them has neither an open file (``SegmentFiles``) nor a whole state (``CompactState``) of its own.
package final class Segment: Sendable {
    /// Index of the segment entry that the file begins with.
    package let firstIndex: UInt64
    package let path: String
    /// Where the segment entry begins, after the binlog file's header, in bytes.
    package let firstEntryOffset: UInt64
    package let file: any File
    /// The checksum at the end of each event in the file.
    package let checksum: ChecksumAlgorithm
    /// The server id in the events that hold the entries' headers.
    package let serverID: UInt32
    let compactState: CompactState

    /// The same as ``file``; nil if that is always open.
    private let pooledFile: PooledFile?
    private let size: Atomic<UInt64>
    private let abortedRun = Atomic<UInt64>(0)
    /// What is to be done with a purged segment when it is released.
    private let purge = Mutex<Purge?>(nil)
    /// The segment whose file replaced this one's file. It is not purged before this one is released.
    private let replacement = Mutex<Segment?>(nil)

    struct Purge {
        let reaper: SegmentReaper
        /// The next segment, whose file may not be deleted before this one's: a gap would look like a lost file.
        let successor: Segment
    }

    /// - Parameter neighbour: a segment with a similar state, with which this one shares memory.
    init(
        firstIndex: UInt64, path: String, startState: LogState, firstEntryOffset: UInt64, byteCount: UInt64, file: any File,
        neighbour: Segment?
    ) {
        self.firstIndex = firstIndex
        self.path = path
        compactState = CompactState(startState, after: neighbour?.compactState)
        checksum = startState.checksum
        serverID = startState.serverID
        self.firstEntryOffset = firstEntryOffset
        self.file = file
        pooledFile = file as? PooledFile
        size = Atomic(byteCount)
    }

    deinit {
        if let purge = purge.withLock({ $0 }) { purge.reaper.remove(path) }
    }

    /// What the segment entry carries: the log's state before it.
    ///
    /// Each use builds the state again. For each entry, and in a search through all segments, use the following properties instead.
    package var startState: LogState { compactState.whole }

    /// ``LogState/epoch`` of ``startState``.
    package var epoch: UInt64 { compactState.epoch }

    /// All transactions before the segment's first event.
    package var executedBefore: CompactGTIDSet { compactState.executed }

    /// ``LogState/segmentBeganAt`` of ``startState``, in seconds since 1970.
    package var beganAt: UInt64 { compactState.segmentBeganAt }

    /// ``LogState/formatDescription`` of ``startState``.
    package var formatDescription: [UInt8] { compactState.formatDescription }

    /// Bytes of whole entries in the file; grows while the segment is the last.
    package var byteCount: UInt64 { size.load(ordering: .acquiring) }

    /// The first entry of a transaction that an abort ends at the segment's end. Readers skip the rest of the segment from there. 0 if
    /// there is none, or if the next segment, which names it, is not there yet.
    package var abortedRunIndex: UInt64 { abortedRun.load(ordering: .acquiring) }

    /// The next segment, if this one was purged. Its readers continue there, even if the catalog has neither of them any more.
    package var successor: Segment? {
        var next = purge.withLock { $0?.successor } ?? replacement.withLock { $0 }?.successor
        // Its file may have been damaged, and replaced.
        while let newer = next?.replacement.withLock({ $0 }) { next = newer }
        return next
    }

    /// Whether `next` begins where this segment ends. It does not if the log was given up for one that begins with `next`.
    package func isFollowed(by next: Segment) -> Bool {
        let extent = next.compactState.segment
        return extent.firstIndex == firstIndex && extent.byteCount == byteCount
    }

    /// The file, which stays open as long as the caller holds it.
    func openFile() throws(LogError) -> any File { if let pooledFile { try pooledFile.opened() } else { file } }

    /// Call this if the path gets another file, or none. Readers that have begun can continue.
    func detachFile() { pooledFile?.detach() }

    func setByteCount(_ count: UInt64) { size.store(count, ordering: .releasing) }
    func setAbortedRunIndex(_ index: UInt64) { abortedRun.store(index, ordering: .releasing) }
    func setPurged(_ purge: Purge) { self.purge.withLock { $0 = purge } }
    func setReplaced(by segment: Segment) { replacement.withLock { $0 = segment } }
}

extension Segment {
    /// Opens a segment that is not a file of the log, such as one in an archive. It reads and checks the file's beginning.
    ///
    /// - Parameter contents: the file's required contents, if it is closed. They name a transaction that was aborted at its end.
    /// - Throws: ``LogError``: `corruption` if the file does not begin with the segment entry `firstIndex`.
    package static func reading(_ file: any File, firstIndex: UInt64, contents: ClosedSegment?) throws(LogError) -> Segment {
        let segment: Segment
        do throws(SegmentFailure) { segment = try SegmentBeginning(file, firstIndex: firstIndex).segment } catch { throw error.error }
        segment.setAbortedRunIndex(contents?.end.abortedRunIndex ?? 0)
        return segment
    }

    /// Fills `buffer` with the file's bytes from `offset` on.
    ///
    /// - Throws: ``LogError`` if the disk fails, or the file ends before the buffer is full.
    package func read(at offset: UInt64, into buffer: UnsafeMutableRawBufferPointer) throws(LogError) {
        let count = try file.readFully(at: offset, into: buffer)
        guard count == buffer.count else {
            throw LogError(.io, file: path, offset: offset + UInt64(count), "unexpected end of file")
        }
    }
}
