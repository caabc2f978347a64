import LogFormat
import LogStore
import NodeConsensus
import Synchronization

/// The ``TimeIndex`` of each segment of the node's log. That of a closed segment is in a file, and that of the last one in memory.
///
///     while try indexes.advance(segment) == nil {}
///
/// An index is made in steps by whoever needs it, and the next caller continues the work. All methods block on the disk.
package final class TimeIndexes: Sendable {
    /// The most bytes of a segment that one step reads.
    package static let stepBytes: Int = 1 << 20

    private let files: TimeIndexFiles?
    private let catalog: SegmentCatalog
    private let committed: CommittedLog
    private let markDistance: UInt64
    private let onFailure: @Sendable (LogError) -> Void
    /// By the first indexes of segments: indexes that are being made, and those whose file could not be written. They hold no segment, which
    /// would keep its file on the disk after a purge. The lock also lets only one thread change the files.
    private let builders = Mutex<[UInt64: TimeIndexBuilder]>([:])

    /// - Parameters:
    ///   - files: nil to keep all indexes in memory.
    ///   - markDistance: in bytes.
    ///   - onFailure: called if a file cannot be written or removed.
    package init(
        files: TimeIndexFiles?, catalog: SegmentCatalog, committed: CommittedLog,
        markDistance: UInt64 = TimeIndexBuilder.defaultMarkDistance, onFailure: @escaping @Sendable (LogError) -> Void = { _ in }
    ) {
        self.files = files
        self.catalog = catalog
        self.committed = committed
        self.markDistance = markDistance
        self.onFailure = onFailure
    }

    /// Does one step of the work for a segment whose first entry is committed.
    ///
    /// - Parameter state: a committed state; nil for the newest. The index covers at least the segment's entries up to there.
    /// - Returns: the index; nil if more steps are needed.
    /// - Throws: ``LogError`` if the segment is damaged or cannot be read.
    package func advance(_ segment: Segment, through state: LogState? = nil) throws(LogError) -> TimeIndex? {
        let state = state ?? committed.snapshot.state
        // Later bytes are not committed, and a new leader may replace them.
        let end = min(segment.byteCount, segment.firstIndex == state.segment.firstIndex ? state.segment.byteCount : .max)
        let next = catalog.segment(after: segment).flatMap { $0.firstIndex <= state.index ? $0.startState : nil }
        return try builders.withLock { (builders) throws(LogError) in
            let begun = builders.removeValue(forKey: segment.firstIndex)
            var builder: TimeIndexBuilder
            if let begun = consume begun {
                builder = begun
            } else if let next, let index = files?.index(ofSegmentBefore: next), index.firstIndex == segment.firstIndex {
                return index
            } else {
                builder = TimeIndexBuilder(markDistance: markDistance)
            }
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
    func index(ofWhole segment: Segment, before next: LogState) throws(LogError) -> TimeIndex {
        var builder = TimeIndexBuilder(markDistance: markDistance)
        while builder.verifier.byteCount < segment.byteCount { try read(segment, upTo: segment.byteCount, into: &builder) }
        return try complete(builder, of: segment, before: next)
    }

    private func read(_ segment: Segment, upTo end: UInt64, into builder: inout TimeIndexBuilder) throws(LogError) {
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
    private func complete(_ builder: TimeIndexBuilder, of segment: Segment, before next: LogState?) throws(LogError) -> TimeIndex {
        guard let index = builder.index, next.map(index.belongs) ?? true else {
            throw LogError(.corruption, file: segment.path, "the file's entries are not those that the log continues from")
        }
        return index
    }

    private func save(_ index: TimeIndex) -> Bool {
        guard let files else { return false }
        do throws(LogError) { try files.write(index) } catch {
            onFailure(error)
            return false
        }
        return true
    }

    /// Removes the indexes of segments that the log does not have any more.
    package func removePurged() {
        builders.withLock { builders in
            let kept = catalog.segments().map(\.firstIndex)
            builders = builders.filter { kept.contains($0.key) }
            do throws(LogError) { try files?.removeAll(except: kept.dropLast()) } catch { onFailure(error) }
        }
    }
}
