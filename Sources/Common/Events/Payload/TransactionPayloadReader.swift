import CZstd

/// Decompresses a TRANSACTION_PAYLOAD piece by piece and returns its events one by one. It only needs memory for the largest event.
///
///     var reader = try TransactionPayloadReader(payload)
///     loop: while true {
///         var piece = ByteReader(nextPiece())
///         while true {
///             switch try reader.next(&piece) {
///             case .event(let header): use(header, reader.event)
///             case .needsInput: continue loop
///             case .end: break loop
///             }
///         }
///     }
///
/// The events have no checksum, even if other events in the file have one. Each event is valid until the next call of ``next(_:)``. The
/// reader checks the sizes that the payload claims, but does not allocate memory for them: the buffer grows as bytes arrive.
public struct TransactionPayloadReader: ~Copyable {
    /// Largest window of zstd that is accepted, as a power of two in bytes: 128 MiB, which is also MySQL's limit. zstd allocates the whole
    /// window at once, so this limits the memory that a malicious payload can use. MySQL's default compression level needs 2 MiB.
    public static let maxWindowLog = Decompressor.maxWindowLog
    /// Longest event that is accepted, in bytes: MySQL's limit for a packet.
    public static let maxEventBytes = 1 << 30

    /// The result of ``next(_:)``.
    public enum Step: Hashable, Sendable {
        /// The next event is in ``TransactionPayloadReader/event``.
        case event(EventHeader)
        /// All given bytes have been used. Call again with the bytes after them.
        case needsInput
        /// There are no more events, and the payload has the size that it claims.
        case end
    }

    private let isCompressed: Bool
    private let maxEventBytes: Int
    /// Compressed bytes that are still to come.
    private var payloadLeft: UInt64
    private let uncompressedSize: UInt64?
    /// Bytes decompressed so far.
    private var produced: UInt64 = 0
    private var isFrameComplete = true
    /// Whether zstd may still have decompressed bytes that did not fit into the buffer.
    private var mayHoldBack = false

    private var workspace: PayloadWorkspace
    private var buffer: UnsafeMutableRawBufferPointer { workspace.buffer }
    /// The decompressed bytes from the current event on are `buffer[start..<end]`.
    private var start = 0
    private var end = 0
    /// Bytes of the current event; 0 if there is none.
    private var eventLength = 0

    /// - Parameter maxEventBytes: larger events are refused.
    /// - Throws: `unsupported` for another compression than zstd or none.
    public init(
        _ event: borrowing TransactionPayloadEvent, maxEventBytes: Int = TransactionPayloadReader.maxEventBytes
    ) throws(CodecError) {
        guard event.compression == .zstd || event.compression == .none else {
            throw CodecError(
                .unsupported, at: EventHeader.byteCount, "unknown transaction payload compression type \(event.compression.rawValue)")
        }
        self.maxEventBytes = maxEventBytes
        isCompressed = event.compression == .zstd
        payloadLeft = event.payloadSize
        uncompressedSize = event.uncompressedSize
        workspace = .acquire()
    }

    deinit { workspace.release(afterDecompressing: produced) }

    /// The current event: header and body.
    public var event: RawSpan {
        @_lifetime(borrow self) get {
            _overrideLifetime(UnsafeRawBufferPointer(rebasing: buffer[start..<start + eventLength]).bytes, borrowing: self)
        }
    }

    /// The offset of the current event in the decompressed bytes.
    public var offset: UInt64 { produced - UInt64(end - start) }

    /// Moves to the next event.
    ///
    /// - Parameter input: The payload's next bytes, in pieces of any size. Bytes after the payload are not read.
    /// - Throws: `invalid` if the payload is damaged or does not have the size that it claims; `truncated` if it ends inside an event. The
    ///   error's offset is in the decompressed bytes. Do not use the reader after an error.
    public mutating func next(_ input: inout ByteReader) throws(CodecError) -> Step {
        start += eventLength
        eventLength = 0
        while true {
            let header = try header()
            if let header, Int(header.eventLength) <= end - start {
                eventLength = Int(header.eventLength)
                return .event(header)
            }
            makeRoom(forEventOf: Int(header?.eventLength ?? 0))
            let before = end
            let space = UnsafeMutableRawBufferPointer(rebasing: buffer[end...])
            if isCompressed { try decompress(&input, into: space) } else { try copy(&input, into: space) }
            produced += UInt64(end - before)
            if let uncompressedSize, produced > uncompressedSize {
                throw failure(.invalid, "the transaction payload exceeds its declared size of \(uncompressedSize) bytes")
            }
            guard end == before else { continue }
            guard payloadLeft == 0 else { return .needsInput }
            try checkEnd()
            return .end
        }
    }

    /// The header of the event that begins at `start`; nil if the header is still incomplete.
    private func header() throws(CodecError) -> EventHeader? {
        guard end - start >= EventHeader.byteCount else { return nil }
        let header = try EventHeader(decoding: UnsafeRawBufferPointer(rebasing: buffer[start..<end]).bytes)
        guard Int(header.eventLength) <= maxEventBytes else {
            throw failure(.invalid, "invalid event length \(header.eventLength) in the transaction payload")
        }
        guard header.type != .transactionPayload else { throw failure(.invalid, "a transaction payload is nested in another") }
        return header
    }

    /// Makes room in a full buffer: moves the bytes that are still needed to its beginning. If they fill more than half of the buffer, it
    /// also grows to the size that the event needs, but at most to twice its size.
    private mutating func makeRoom(forEventOf length: Int) {
        guard end == buffer.count else { return }
        let kept = UnsafeRawBufferPointer(rebasing: buffer[start..<end])
        if kept.count > buffer.count / 2 {
            let size = min(buffer.count * 2, max(length, buffer.count) + PayloadWorkspace.minBufferBytes)
            let larger = UnsafeMutableRawBufferPointer.allocate(byteCount: size, alignment: 16)
            larger.copyMemory(from: kept)
            buffer.deallocate()
            workspace.buffer = larger
        } else {
            buffer.copyMemory(from: kept)
        }
        end -= start
        start = 0
    }

    private mutating func copy(_ input: inout ByteReader, into space: UnsafeMutableRawBufferPointer) throws(CodecError) {
        let piece = try input.bytes(min(input.remaining, space.count, Int(clamping: payloadLeft)))
        piece.withUnsafeBytes { space.copyMemory(from: $0) }
        payloadLeft -= UInt64(piece.byteCount)
        end += piece.byteCount
    }

    private mutating func decompress(_ input: inout ByteReader, into space: UnsafeMutableRawBufferPointer) throws(CodecError) {
        var ahead = input
        let piece = try ahead.bytes(min(input.remaining, Int(clamping: payloadLeft)))
        guard piece.byteCount > 0 || mayHoldBack else { return }
        var output = ZSTD_outBuffer(dst: space.baseAddress, size: space.count, pos: 0)
        var (used, result) = (0, 0)
        repeat {
            (used, result) = piece.withUnsafeBytes { bytes in
                var source = ZSTD_inBuffer(src: bytes.baseAddress, size: bytes.count, pos: used)
                let result = ZSTD_decompressStream(workspace.context, &output, &source)
                return (source.pos, result)
            }
            guard ZSTD_isError(result) == 0 else {
                let name = String(cString: ZSTD_getErrorName(result))
                throw failure(.invalid, "failed to decompress the transaction payload: \(name)")
            }
        } while output.pos == 0 && used < piece.byteCount
        if used > 0 || output.pos > 0 { isFrameComplete = result == 0 }
        mayHoldBack = output.pos == output.size
        try input.skip(used)
        payloadLeft -= UInt64(used)
        end += output.pos
    }

    private func checkEnd() throws(CodecError) {
        guard start == end, isFrameComplete else { throw failure(.truncated, "the transaction payload ends in the middle of an event") }
        if let uncompressedSize, produced != uncompressedSize {
            throw failure(.invalid, "the transaction payload should decompress to \(uncompressedSize) bytes, but yields \(produced)")
        }
    }

    private func failure(_ code: CodecError.Code, _ reason: String) -> CodecError {
        CodecError(code, at: Int(clamping: offset), reason)
    }
}
