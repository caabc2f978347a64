import LogFormat
import LogStore
import ObjectStore

/// Stores a closed segment, or a piece of an open one, from the node's own file.
///
///     let writer = ObjectWriter(archive, timeline: id)
///     let name = try writer.writeSegment(segment, contents: contents)
///     try archive.check(name, against: contents)
///
/// A verifier sees the same bytes as the compressor, and the upload is completed only if they are sound. Memory holds one frame, and one part
/// of the upload. Errors of the node's file have the code `local`.
package struct ObjectWriter {
    /// A piece up to this size is put together in memory, and stored with one request.
    private static let smallPieceBytes: UInt64 = 8 << 20

    private let archive: ArchiveStore
    private let timeline: TimelineID
    private let shouldStop: () -> Bool

    /// - Parameter shouldStop: is asked after each megabyte. If it returns true, the call ends with `cancelled`.
    package init(_ archive: ArchiveStore, timeline: TimelineID, shouldStop: @escaping () -> Bool = { false }) {
        self.archive = archive
        self.timeline = timeline
        self.shouldStop = shouldStop
    }

    /// Stores a closed segment, whose entries must all be committed.
    ///
    /// - Parameter known: the segment's index, if the node has it. The name needs the commit times before the upload begins, so without the
    ///   index the file is read twice.
    package func writeSegment(_ segment: Segment, contents: ClosedSegment, index known: SegmentIndex? = nil) throws(ArchiveError)
        -> SegmentName
    {
        let built: SegmentIndex? = known?.belongs(toSegmentBefore: contents.end) == true ? nil : try index(segment, contents) { _ in }
        let times = (built ?? known)?.times
        let second: UInt64 = 1_000_000
        let name = SegmentName(
            timeline: timeline, firstIndex: contents.firstIndex,
            seconds: times.map { $0.lowerBound / second...$0.upperBound / second + ($0.upperBound.isMultiple(of: second) ? 0 : 1) },
            chain: ShortChain(contents.end.chain), isEncrypted: !archive.keys.isEmpty)
        try upload(name.key, contentBytes: contents.byteCount, isSmall: false) { addFrame throws(ArchiveError) in
            if let built {
                // The same chain means the same index, and checking alone takes less time than building it again.
                var verifier = SegmentVerifier()
                try readFrames(of: segment, 0..<contents.byteCount, &verifier, addFrame)
                guard let state = verifier.state, contents.ends(with: state) else {
                    throw damage(of: segment, "the file changed while it was read")
                }
                return SegmentTrailer(contents: contents, index: built)
            }
            let index = try index(segment, contents, addFrame)
            guard index.times == times else { throw damage(of: segment, "the file's commit times do not match its index") }
            return SegmentTrailer(contents: contents, index: index)
        }
        return name
    }

    /// Stores the entries of a segment from an offset up to an index, or to the segment's end, as one piece.
    ///
    /// - Parameters:
    ///   - offset: 0, or where an entry ends.
    ///   - known: the `end` of the piece that ends at `offset`, if the caller has it. Without it, the file is read up to there first.
    ///   - index: a visible index.
    /// - Returns: the piece, and the log's state after it; nil if there is no such entry.
    package func writePiece(
        of segment: Segment, from offset: UInt64, after known: LogState?, through index: UInt64
    ) throws(ArchiveError) -> (name: PieceName, end: LogState)? {
        var verifier = SegmentVerifier()
        if let known, known.segment.firstIndex == segment.firstIndex, known.segment.byteCount == offset {
            verifier = SegmentVerifier(resumingAfter: known)
        } else if offset > 0 {
            try readFrames(of: segment, 0..<offset, &verifier) { _ in }
        }
        let start = verifier.state.map { (offset: offset, index: $0.index + 1) }
        guard let last = try lastEntry(of: segment, from: start, through: index) else { return nil }
        let name = PieceName(
            timeline: timeline, firstIndex: segment.firstIndex, bytes: offset..<last.end, chain: ShortChain(last.chain),
            isEncrypted: !archive.keys.isEmpty)
        let byteCount = last.end - offset
        try upload(name.key, contentBytes: byteCount, isSmall: byteCount <= Self.smallPieceBytes) { addFrame throws(ArchiveError) in
            try readFrames(of: segment, name.bytes, &verifier, addFrame)
            guard verifier.state?.chain == last.chain else { throw damage(of: segment, "the file changed while it was read") }
            return nil
        }
        return verifier.state.map { (name, $0) }
    }

    private typealias FrameSink = (UnsafeRawBufferPointer) throws(ArchiveError) -> Void

    /// Stores the frames that `produce` gives, and the trailer that it returns. If it throws, no object appears.
    private func upload(
        _ key: String, contentBytes: UInt64, isSmall: Bool, _ produce: (FrameSink) throws(ArchiveError) -> SegmentTrailer?
    ) throws(ArchiveError) {
        // Bytes that cannot be compressed grow by less than a hundredth.
        let expectedBytes = contentBytes + contentBytes / 100
        let upload = try archive.request(key) { () throws(StoreError) in
            isSmall ? nil : try archive.store.beginUpload(key, expectedBytes: expectedBytes)
        }
        var encoder = ObjectEncoder(keys: archive.keys)
        let trailer = try produce { content throws(ArchiveError) in
            encoder.addFrame(content)
            guard let upload else { return }
            let bytes = encoder.takeOutput()
            try archive.request(key) { () throws(StoreError) in try upload.write(bytes.span.bytes) }
        }
        encoder.finish(trailer: trailer)
        let rest = encoder.takeOutput()
        try archive.request(key) { () throws(StoreError) in
            guard let upload else { return try archive.store.put(key, rest) }
            try upload.write(rest.span.bytes)
            try upload.finish()
        }
    }

    /// Reads and checks a whole closed segment.
    private func index(_ segment: Segment, _ contents: ClosedSegment, _ addFrame: FrameSink) throws(ArchiveError) -> SegmentIndex {
        var builder = SegmentIndexBuilder()
        try readFrames(of: segment, 0..<contents.byteCount, &builder, addFrame)
        guard let state = builder.verifier.state, contents.ends(with: state), let index = builder.index else {
            throw damage(of: segment, "the file's entries do not match the log that follows them")
        }
        return index
    }

    /// Reads and checks whole entries, and cuts them into frames.
    ///
    /// A frame ends with an entry, unless one entry is larger than a frame. So a reader that returns to an entry's beginning needs no other frame,
    /// and no header is split: see ``PiecedFile``.
    private func readFrames(
        of segment: Segment, _ range: Range<UInt64>, _ checker: inout some EntryChecker, _ addFrame: FrameSink
    ) throws(ArchiveError) {
        let capacity = min(SeekTable.maxContentBytes, Int(clamping: range.upperBound - range.lowerBound))
        let buffer = UnsafeMutableRawBufferPointer.allocate(byteCount: capacity, alignment: 16)
        defer { buffer.deallocate() }
        // The buffer has `filled` bytes, which end at `offset` in the file.
        var (offset, filled) = (range.lowerBound, 0)
        while offset < range.upperBound {
            if shouldStop() { throw ArchiveError(.cancelled, segment.path, "the upload was cancelled") }
            let free = UnsafeMutableRawBufferPointer(rebasing: buffer[filled...].prefix(Int(clamping: range.upperBound - offset)))
            do { try segment.read(at: offset, into: free) } catch { throw ArchiveError(local: error) }
            let end = filled + free.count
            var frameEnd = end
            do throws(SegmentFlaw) {
                while filled < end {
                    filled += try checker.take(UnsafeRawBufferPointer(rebasing: buffer[filled..<end]).bytes)
                    if checker.isAtEntryEnd { frameEnd = filled }
                }
            } catch { throw damage(of: segment, at: error.offset, index: error.index, error.reason) }
            offset += UInt64(free.count)
            try addFrame(UnsafeRawBufferPointer(rebasing: buffer[..<frameEnd]))
            buffer.copyMemory(from: UnsafeRawBufferPointer(rebasing: buffer[frameEnd..<end]))
            filled = end - frameEnd
        }
        guard checker.isAtEntryEnd else { throw damage(of: segment, at: offset, "no Raft log entry ends at this offset") }
    }

    /// Reads headers to find the end of a piece, because its name is needed before the upload begins.
    private func lastEntry(
        of segment: Segment, from start: (offset: UInt64, index: UInt64)?, through index: UInt64
    ) throws(ArchiveError) -> (end: UInt64, chain: Chain)? {
        var reader = SegmentReader(segment: segment, at: start?.offset, index: start?.index)
        var last: (end: UInt64, chain: Chain)?
        do {
            while let header = try reader.nextEntry(through: index) {
                last = (reader.entryOffset + header.storedByteCount(checksum: segment.checksum), header.chain)
            }
        } catch { throw ArchiveError(local: error) }
        return last
    }

    private func damage(of segment: Segment, at offset: UInt64? = nil, index: UInt64? = nil, _ reason: String) -> ArchiveError {
        ArchiveError(local: LogError(.corruption, file: segment.path, offset: offset, index: index, reason))
    }
}

/// Checks the bytes of a segment file, as `SegmentVerifier` does.
private protocol EntryChecker {
    var isAtEntryEnd: Bool { get }

    mutating func take(_ bytes: RawSpan) throws(SegmentFlaw) -> Int
}

extension SegmentVerifier: EntryChecker {}

extension SegmentIndexBuilder: EntryChecker {
    fileprivate var isAtEntryEnd: Bool { verifier.isAtEntryEnd }
}
