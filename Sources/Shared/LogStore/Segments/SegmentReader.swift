import Common
import LogFormat

/// Reads a segment's entries in order: headers, and payloads in pieces.
///
///     var reader = SegmentReader(segment: segment)
///     while let header = try reader.nextEntry(through: commitIndex) {
///         while reader.payloadRemaining > 0 {
///             try reader.withPayload(atLeast: 1) { bytes in consume(bytes); return bytes.byteCount }
///         }
///     }
///
/// A new leader may replace the bytes of entries above the limit at any time. If such bytes were read ahead, they are read again before the
/// limit moves past them.
package struct SegmentReader: ~Copyable {
    /// Bytes read at a time, and the largest piece that ``withPayload(atLeast:_:)`` can be asked for.
    package static let bufferBytes = 256 << 10

    package let segment: Segment
    /// Held from the first read on, so that the reader can continue if the file is removed or replaced.
    private var file: (any File)?
    /// Empty before the first read, and after ``releaseBuffer()``.
    private var buffer = UnsafeMutableRawBufferPointer(start: nil, count: 0)
    /// Entries that the reader takes from memory. While there is a block, the buffered bytes are its bytes.
    private var block: EntryBlock?
    /// The buffered bytes that were not consumed are `buffer[start..<end]`. In the file they begin at `offset`.
    private var start = 0
    private var end = 0
    /// File offset of the next unread byte.
    package private(set) var offset: UInt64
    /// Entries up to here were valid when the buffer was filled.
    private var limitAtFill: UInt64 = 0
    private var limit: UInt64 = 0

    /// The current entry; nil before the first.
    package private(set) var header: EntryHeader?
    /// Where that entry begins in the file.
    package private(set) var entryOffset: UInt64 = 0
    /// Bytes left of the current entry's payload.
    package private(set) var payloadRemaining: UInt64 = 0
    /// Bytes of the event's checksum, after a payload that is inside the event.
    private var trailerRemaining: UInt64 = 0
    /// How many bytes of the current entry's payload ``verifyPayload()`` has read, and their CRC-32C.
    private var verifiedBytes: UInt64 = 0
    private var verifiedChecksum: UInt32 = 0
    /// Index of the next entry, if it is known.
    private var expectedIndex: UInt64?

    /// - Parameters:
    ///   - offset: where an entry begins; nil for the segment entry.
    ///   - index: that entry's index. If it is not given, the entry must be within the limit of the first ``nextEntry(through:)``.
    package init(segment: Segment, at offset: UInt64? = nil, index: UInt64? = nil) {
        self.segment = segment
        self.offset = offset ?? segment.firstEntryOffset
        expectedIndex = self.offset == segment.firstEntryOffset ? segment.firstIndex : index
    }

    deinit { buffer.deallocate() }

    private mutating func openFile() throws(LogError) -> any File {
        if let file { return file }
        let opened = try segment.openFile()
        file = opened
        return opened
    }

    /// Moves to the next entry, and skips the rest of the current one's payload.
    ///
    /// - Parameter limit: the highest index whose bytes are final, such as the commit index. It may not fall.
    /// - Returns: nil if the next entry's index is above `limit`, or the segment ends. A later call may return the entry.
    /// - Throws: ``LogError`` `corruption` if the bytes are not an entry, or have another index.
    package mutating func nextEntry(through limit: UInt64) throws(LogError) -> EntryHeader? {
        skip(payloadRemaining + trailerRemaining)
        payloadRemaining = 0
        trailerRemaining = 0
        if let expectedIndex {
            if expectedIndex > limit { return nil }
            if let block, expectedIndex < block.end.index { return enter(expectedIndex, of: block) }
            if block != nil || expectedIndex > limitAtFill { forgetBuffer() }
        }
        self.limit = limit
        guard bytesLeft > 0 else { return nil }
        let count = try fill(atLeast: StoredHeader.maxByteCount)
        let parsed: StoredHeader
        do {
            parsed = try StoredHeader(
                decoding: buffered(count), serverID: segment.serverID, checksum: segment.checksum, sharing: header)
        } catch { throw damage(error) }
        let header = parsed.header
        if let expectedIndex, header.index != expectedIndex {
            throw damage(CodecError(.invalid, at: 0, "expected entry \(expectedIndex), but found entry \(header.index)"))
        }
        if header.index > limit {
            forgetBuffer()
            return nil
        }
        guard parsed.storedByteCount <= bytesLeft else {
            throw damage(CodecError(.truncated, at: 0, "the file ends inside the entry"))
        }
        entryOffset = offset
        self.header = header
        expectedIndex = header.index &+ 1
        payloadRemaining = header.payloadLength
        trailerRemaining = UInt64(parsed.trailerByteCount)
        verifiedBytes = 0
        verifiedChecksum = 0
        skip(UInt64(parsed.byteCount))
        return header
    }

    /// Where the next entry begins, if ``nextEntry(through:)`` would look for it in the file.
    ///
    /// - Returns: nil if the entry is in the reader's block, above `limit` or not in this segment, or if its index is not known.
    package func placeToRead(through limit: UInt64) -> EntryBlock.Place? {
        guard let expectedIndex, expectedIndex <= limit, expectedIndex >= block?.end.index ?? 0 else { return nil }
        let next = offset + payloadRemaining + trailerRemaining
        return next < segment.byteCount ? EntryBlock.Place(index: expectedIndex, offset: next) : nil
    }

    /// Takes the next entries from a block, if it has the next one, and skips the rest of the current one's payload. After the block's end or
    /// ``releaseBuffer()``, the reader continues in the file.
    package mutating func use(_ block: EntryBlock) {
        guard let place = placeToRead(through: .max), block.contains(place) else { return }
        (offset, payloadRemaining, trailerRemaining) = (place.offset, 0, 0)
        self.block = block
        start = Int(offset - block.first.offset)
        end = Int(block.end.offset - block.first.offset)
    }

    private mutating func enter(_ index: UInt64, of block: EntryBlock) -> EntryHeader {
        let entry = block.entries[Int(index - block.first.index)]
        entryOffset = offset
        header = entry.header
        expectedIndex = index + 1
        payloadRemaining = entry.header.payloadLength
        trailerRemaining = UInt64(entry.trailerByteCount)
        verifiedBytes = payloadRemaining
        skip(UInt64(entry.payloadStart - entry.start))
        return entry.header
    }

    /// Calls `body` with the buffered part of the remaining payload. It returns how many of the bytes it consumed.
    ///
    /// - Parameter atLeast: how many bytes `body` needs at once, at most ``bufferBytes``. It gets fewer only if the payload ends.
    package mutating func withPayload(atLeast: Int = 1, _ body: (RawSpan) throws -> Int) throws {
        let count = try fillPayload(atLeast: atLeast)
        consumePayload(try body(payload(count)))
    }

    /// Buffers at least `atLeast` bytes of the remaining payload, and returns how many bytes ``payload(_:)`` can then return.
    ///
    /// - Parameter atLeast: at most ``bufferBytes``. There are fewer only if the payload ends.
    package mutating func fillPayload(atLeast: Int = 1) throws(LogError) -> Int {
        let wanted = Int(min(UInt64(max(atLeast, 1)), payloadRemaining))
        if wanted == 0 { return 0 }
        let count = try fill(atLeast: wanted)
        guard count >= wanted else { throw damage(CodecError(.truncated, at: 0, "the file ends inside the entry")) }
        return Int(min(UInt64(count), payloadRemaining))
    }

    /// The first `count` bytes of the remaining payload, which ``fillPayload(atLeast:)`` has buffered.
    @_lifetime(borrow self)
    package func payload(_ count: Int) -> RawSpan {
        precondition(count >= 0 && count <= end - start && UInt64(count) <= payloadRemaining)
        return buffered(count)
    }

    /// Moves past bytes of the payload, buffered or not.
    package mutating func consumePayload(_ count: Int) {
        precondition(count >= 0 && UInt64(count) <= payloadRemaining)
        skip(UInt64(count))
        payloadRemaining -= UInt64(count)
    }

    /// Reads ahead over the next piece of the current entry's payload, and after the last piece checks the payload's checksum. The reader
    /// does not move. Nothing of the payload may have been consumed, and it must be events.
    ///
    /// - Returns: the piece's size, at most ``bufferBytes``; 0 if the whole payload is intact.
    /// - Throws: ``LogError`` `corruption` if bytes are missing, or are not those that were written.
    package mutating func verifyPayload() throws(LogError) -> Int {
        // The caller has seen the header, so this is a programming error, whatever the file has.
        guard let header, header.kind.hasEventPayload else { preconditionFailure("no entry of events has been read") }
        precondition(payloadRemaining == header.payloadLength, "a part of the payload has been consumed")
        let left = header.payloadLength - verifiedBytes
        guard left > 0 else { return 0 }
        let count = Int(min(UInt64(Self.bufferBytes), left))
        if verifiedBytes > 0 || left > UInt64(count) {
            forgetBuffer()
            try verifyPiece(count)
        } else {
            let buffered = try fillPayload(atLeast: count)
            verifiedChecksum = CRC32C.checksum(of: payload(buffered))
        }
        if left == UInt64(count), verifiedChecksum != header.payloadChecksum {
            throw LogError(.corruption, file: segment.path, offset: entryOffset, index: header.index, "the payload's CRC-32C is wrong")
        }
        verifiedBytes += UInt64(count)
        return count
    }

    /// Checks a piece of a payload that is larger than the buffer. It uses the buffer for that.
    private mutating func verifyPiece(_ count: Int) throws(LogError) {
        allocateBuffer()
        var filled = 0
        while filled < count {
            let free = UnsafeMutableRawBufferPointer(rebasing: buffer[filled..<count])
            let read = try openFile().read(at: offset + verifiedBytes + UInt64(filled), into: free)
            guard read > 0 else { throw damage(CodecError(.truncated, at: 0, "the file ends inside the entry")) }
            filled += read
        }
        let piece = UnsafeRawBufferPointer(rebasing: buffer[..<count])
        verifiedChecksum = CRC32C.checksum(of: piece.bytes, continuing: verifiedChecksum)
    }

    /// The error for damaged bytes at the reader's place.
    private func damage(_ error: CodecError) -> LogError {
        LogError(
            error.code == .unsupported ? .unsupported : .corruption, file: segment.path, offset: offset,
            index: payloadRemaining > 0 ? header?.index : expectedIndex, error.reason)
    }

    // MARK: - The buffer

    /// Frees the buffer, and lets go of the block. The reader keeps its place, and reads the buffered bytes again when they are needed.
    package mutating func releaseBuffer() {
        forgetBuffer()
        buffer.deallocate()
        buffer = UnsafeMutableRawBufferPointer(start: nil, count: 0)
    }

    private mutating func allocateBuffer() {
        // With a larger alignment, glibc cannot use the place of a freed buffer for the next one.
        if buffer.isEmpty { buffer = .allocate(byteCount: Self.bufferBytes, alignment: 16) }
    }

    @_lifetime(borrow self)
    private func buffered(_ count: Int) -> RawSpan {
        let bytes = block?.bytes ?? buffer
        return _overrideLifetime(UnsafeRawBufferPointer(rebasing: bytes[start..<start + count]).bytes, borrowing: self)
    }

    /// Bytes from the reader's place to the segment's end. The end moves forward, and also back when uncommitted entries are removed.
    private var bytesLeft: UInt64 {
        let end = segment.byteCount
        return end > offset ? end - offset : 0
    }

    private mutating func forgetBuffer() {
        block = nil
        start = 0
        end = 0
    }

    private mutating func skip(_ count: UInt64) {
        offset += count
        if count < UInt64(end - start) { start += Int(count) } else { forgetBuffer() }
    }

    /// Buffers at least `wanted` bytes, fewer only if the segment ends, and returns how many there are.
    private mutating func fill(atLeast wanted: Int) throws(LogError) -> Int {
        precondition(wanted <= Self.bufferBytes)
        if end - start >= wanted { return end - start }
        precondition(block == nil, "a block has only whole entries")
        allocateBuffer()
        if start == end {
            limitAtFill = limit
        } else {
            // The kept bytes were read earlier, so the limit of that time still applies.
            buffer.copyMemory(from: UnsafeRawBufferPointer(rebasing: buffer[start..<end]))
        }
        end -= start
        start = 0
        let readable = Int(min(UInt64(Self.bufferBytes), bytesLeft))
        while end < wanted, end < readable {
            let free = UnsafeMutableRawBufferPointer(rebasing: buffer[end..<readable])
            let count = try openFile().read(at: offset + UInt64(end), into: free)
            if count == 0 { break }
            end += count
        }
        return end
    }
}
