import LogFormat
import LogStore
import NodeConsensus
import Synchronization

/// The ``SegmentIndex`` of each segment of the node's log. That of a closed segment is in a file, and that of the last one in memory.
///
///     while try indexes.advance(segment, through: state) == nil {}
///     let parts = try indexes.readParts(of: segment, through: visibleIndex)
///
/// An index is made in steps by the caller that needs it, and the next caller continues the work. Its ``FilePart``s stay in memory once they
/// were asked for. Without a file they are taken from the entries' headers alone: that is faster, and damaged events do not hide the
/// positions after them. Nothing here holds a segment, which would keep its file on the disk after a purge.
package final class SegmentIndexCache: Sendable {
    /// The most bytes of a segment that one step reads.
    package static let stepBytes: Int = 1 << 20
    /// After this many bytes the parts so far are stored, for clients that do not wait until the segment's end.
    private static let noteBytes: UInt64 = 32 << 20

    private let files: SegmentIndexFiles?
    private let catalog: SegmentCatalog
    private let markDistance: UInt64
    private let onFailure: @Sendable (LogError) -> Void
    /// By the first indexes of segments: indexes that are being made, and those whose file could not be written. The lock is held during a
    /// step, so no event loop may take it. It also lets only one thread change the files.
    private let builders = Mutex<[UInt64: SegmentIndexBuilder]>([:])
    /// By the first indexes of segments.
    private let known = Mutex<[UInt64: FileParts]>([:])
    /// By the first indexes of closed segments: the latest commit time in microseconds since 1970; 0 without transactions.
    private let latestTimes = Mutex<[UInt64: UInt64]>([:])

    /// - Parameters:
    ///   - files: nil to keep all indexes in memory.
    ///   - markDistance: in bytes.
    ///   - onFailure: called if a file cannot be written or removed.
    package init(
        files: SegmentIndexFiles?, catalog: SegmentCatalog, markDistance: UInt64 = SegmentIndexBuilder.defaultMarkDistance,
        onFailure: @escaping @Sendable (LogError) -> Void = { _ in }
    ) {
        self.files = files
        self.catalog = catalog
        self.markDistance = markDistance
        self.onFailure = onFailure
    }

    // MARK: - Files

    /// Reads the segment's index file; nil if it has no sound one, or is not closed by the entry `visible`.
    func stored(_ segment: Segment, through visible: UInt64) -> SegmentIndex? {
        guard let next = state(after: segment, through: visible), next.segment.firstIndex == segment.firstIndex else { return nil }
        return files?.index(ofSegmentBefore: next)
    }

    /// The state that the next segment begins with; nil if that one begins after the entry `limit`.
    private func state(after segment: Segment, through limit: UInt64) -> LogState? {
        catalog.segment(after: segment).flatMap { $0.firstIndex <= limit ? $0.startState : nil }
    }

    private func save(_ index: SegmentIndex) -> Bool {
        guard let files else { return false }
        do throws(LogError) { try files.write(index) } catch {
            onFailure(error)
            return false
        }
        return true
    }

    /// Removes the indexes of segments that the log does not have any more. Blocks on the disk.
    package func removePurged() {
        builders.withLock { builders in
            let all = catalog.segments().map(\.firstIndex)
            let first = all.first ?? 0
            builders = builders.filter { $0.key >= first }
            known.withLock { known in known = known.filter { $0.key >= first } }
            latestTimes.withLock { times in times = times.filter { $0.key >= first } }
            do throws(LogError) { try files?.removeAll(except: all.dropLast()) } catch { onFailure(error) }
        }
    }

    // MARK: - Whole indexes

    /// Does one step of the work for a segment whose first entry is committed. Blocks on the disk.
    ///
    /// - Parameters:
    ///   - state: a committed state. The index covers at least the segment's entries up to there.
    ///   - needsParts: whether a file without ``SegmentIndex/parts`` is made again.
    /// - Returns: the index; nil if more steps are needed.
    /// - Throws: ``LogError`` if the segment is damaged or cannot be read.
    package func advance(_ segment: Segment, through state: LogState, needsParts: Bool = false) throws(LogError) -> SegmentIndex? {
        // Later bytes are not committed, and a new leader may replace them.
        let end = min(segment.byteCount, segment.firstIndex == state.segment.firstIndex ? state.segment.byteCount : .max)
        let next = self.state(after: segment, through: state.index)
        return try builders.withLock { (builders) throws(LogError) in
            // A search uses an older file also while that one is being made again.
            if builders[segment.firstIndex] == nil || !needsParts, let index = stored(segment, through: state.index),
                index.parts != nil || !needsParts
            {
                return index
            }
            var builder = builders.removeValue(forKey: segment.firstIndex) ?? SegmentIndexBuilder(markDistance: markDistance)
            try read(segment, upTo: end, into: &builder)
            let index = builder.verifier.byteCount >= end ? try complete(builder, of: segment, before: next) : nil
            if let index, next != nil, save(index) { return index }
            builders[segment.firstIndex] = builder
            return index
        }
    }

    /// Reads a closed segment that is not in the node's log. Its index is not kept.
    ///
    /// - Parameter next: the state that the next segment begins with.
    func index(ofWhole segment: Segment, before next: LogState) throws(LogError) -> SegmentIndex {
        var builder = SegmentIndexBuilder(markDistance: markDistance)
        while builder.verifier.byteCount < segment.byteCount { try read(segment, upTo: segment.byteCount, into: &builder) }
        return try complete(builder, of: segment, before: next)
    }

    private func read(_ segment: Segment, upTo end: UInt64, into builder: inout SegmentIndexBuilder) throws(LogError) {
        let offset = builder.verifier.byteCount
        guard offset < end else { return }
        let buffer = UnsafeMutableRawBufferPointer.allocate(byteCount: Int(min(end - offset, UInt64(Self.stepBytes))), alignment: 16)
        defer { buffer.deallocate() }
        try segment.read(at: offset, into: buffer)
        var position = 0
        do throws(SegmentFlaw) {
            while position < buffer.count { position += try builder.take(UnsafeRawBufferPointer(rebasing: buffer[position...]).bytes) }
        } catch { throw LogError(.corruption, file: segment.path, offset: error.offset, index: error.index, error.reason) }
    }

    /// - Parameter next: the state that the next segment begins with, if the segment is closed.
    private func complete(_ builder: SegmentIndexBuilder, of segment: Segment, before next: LogState?) throws(LogError) -> SegmentIndex {
        guard let index = builder.index, next.map(index.belongs) ?? true else {
            throw LogError(.corruption, file: segment.path, "the file's entries do not match the start of the next segment")
        }
        return index
    }

    // MARK: - Times

    /// Whether ``noteTimes(of:)`` has shown that all transactions of a segment are before a time in microseconds. It reads no file.
    func isKnown(_ segment: Segment, toEndBefore time: UInt64) -> Bool {
        latestTimes.withLock { $0[segment.firstIndex] }.map { $0 < time } ?? false
    }

    /// - Parameter index: of a closed segment.
    func noteTimes(of index: SegmentIndex) {
        let latest = index.marks.compactMap { $0.times?.upperBound }.max() ?? 0
        latestTimes.withLock { $0[index.firstIndex] = latest }
    }

    // MARK: - Parts of binlog files

    /// The parts that are in memory, and the most bytes of the segment that must be read for the others; 0 if no other is visible.
    func knownParts(of segment: Segment, through visible: UInt64) -> (parts: [FilePart], unreadBytes: UInt64) {
        let found = known.withLock { $0[segment.firstIndex] }
        return (found?.parts ?? [], segment.bytes(from: found?.next, through: visible))
    }

    /// Takes the parts from the segment's index file, if they are not all in memory and the file has them.
    func loadParts(of segment: Segment, through visible: UInt64) {
        guard knownParts(of: segment, through: visible).unreadBytes > 0, let index = stored(segment, through: visible),
            let parts = index.parts
        else { return }
        note(FileParts(after: segment.startState, parts: parts, next: (index.end.index, index.end.offset)), of: segment)
    }

    /// All visible parts: from memory, from the index file, or from the rest of the segment. It reads on this thread.
    ///
    /// - Throws: ``LogError`` if the segment is damaged. The intact part before that place is not read again.
    @discardableResult func readParts(of segment: Segment, through visible: UInt64) throws(LogError) -> [FilePart] {
        loadParts(of: segment, through: visible)
        var found = known.withLock { $0[segment.firstIndex] } ?? FileParts(after: segment.startState)
        while segment.bytes(from: found.next, through: visible) > 0 {
            defer { note(found, of: segment) }
            try found.read(segment, through: visible, maxBytes: Self.noteBytes)
        }
        return found.parts
    }

    private func note(_ found: FileParts, of segment: Segment) {
        known.withLock { known in
            if (known[segment.firstIndex]?.next?.index ?? 0) < (found.next?.index ?? 0) { known[segment.firstIndex] = found }
        }
    }
}

extension FileParts {
    /// Takes the headers of the segment's next entries, up to the entry `visible`.
    ///
    /// - Parameter maxBytes: it ends earlier, with the first entry that begins this far from where it began.
    /// - Throws: ``LogError`` if a header is damaged. Those before it have been taken.
    mutating func read(_ segment: Segment, through visible: UInt64, maxBytes: UInt64 = .max) throws(LogError) {
        var reader = SegmentReader(segment: segment, at: next?.offset, index: next?.index)
        let start = reader.offset
        while let header = try reader.nextEntry(through: visible) {
            take(header, at: reader.entryOffset)
            if reader.entryOffset - start >= maxBytes { return }
        }
    }
}

extension Segment {
    /// Bytes of the file from an entry on, or from its beginning; 0 if they contain no visible entry.
    fileprivate func bytes(from entry: FileParts.Entry?, through visible: UInt64) -> UInt64 {
        let (offset, size) = (entry?.offset ?? 0, byteCount)
        return (entry?.index ?? firstIndex) <= visible && size > offset ? size - offset : 0
    }
}
