import CZlib

/// Decompresses MariaDB's compressed events (log_bin_compress=ON) into ordinary events.
///
///     var reader = CompressedEventReader()
///     try reader.decompress(event, checksum: .crc32)
///     let query = try QueryEvent(decoding: reader.event, checksum: .none)
///
/// In QUERY_COMPRESSED events, the text is compressed; in compressed row events, the rows. The bytes before them are the same as in the
/// ordinary event. The reader uses its buffer again for the next event. Source: `query_event_uncompress`, `row_log_event_uncompress` and
/// `binlog_buf_uncompress` in MariaDB's `log_event.cc`.
public struct CompressedEventReader: ~Copyable {
    /// Longest ordinary event that is accepted, in bytes: the maximum of MariaDB's max_allowed_packet.
    public static let maxEventBytes = 1 << 30

    private static let minBufferBytes = 64 << 10

    /// The first byte of the compressed part. From the highest bit on, it has a bit that is always set, three bits for the algorithm, an
    /// unused bit, and three bits for the number of length bytes that follow.
    private enum Head {
        static let mark: UInt8 = 0x80
        static let algorithm: UInt8 = 0x70
        static let lengthByteCount: UInt8 = 0x07
        static let zlib: UInt8 = 0
        static let maxLengthByteCount = 4
    }

    private let stream = UnsafeMutablePointer<z_stream>.allocate(capacity: 1)
    private var bytes: [UInt8] = []

    public init() {
        stream.initialize(to: z_stream())
        guard inflateInit_(stream, ZLIB_VERSION, Int32(MemoryLayout<z_stream>.size)) == Z_OK else { fatalError("out of memory") }
    }

    deinit {
        inflateEnd(stream)
        stream.deallocate()
    }

    /// The last event that was decompressed, header and body, without a checksum; valid until the next.
    public var event: RawSpan {
        @_lifetime(borrow self) get { bytes.span.bytes }
    }

    /// Calls `body` with ``event``. Use this if a class owns the reader.
    public func withEvent<Result, Failure>(_ body: (RawSpan) throws(Failure) -> Result) throws(Failure) -> Result {
        try body(bytes.span.bytes)
    }

    /// The type of the ordinary event that results from a compressed one; nil if events of this type are not compressed.
    @inlinable
    public static func ordinaryType(of type: EventType) -> EventType? {
        switch type {
        case .queryCompressed: .query
        case .writeRowsCompressedV1: .writeRowsV1
        case .updateRowsCompressedV1: .updateRowsV1
        case .deleteRowsCompressedV1: .deleteRowsV1
        case .writeRowsCompressed: .writeRows
        case .updateRowsCompressed: .updateRows
        case .deleteRowsCompressed: .deleteRows
        default: nil
        }
    }

    /// The length of the ordinary event in bytes, as the compressed event claims; nil if the event is not compressed or not valid.
    ///
    /// - Parameter head: The compressed event's beginning.
    public static func claimedByteCount(_ head: RawSpan) -> Int? {
        guard let header = try? EventHeader(decoding: head), let type = ordinaryType(of: header.type) else { return nil }
        var reader = ByteReader(head.extracting(EventHeader.byteCount..<head.byteCount))
        guard (try? skipPlainPart(&reader, of: type)) != nil else { return nil }
        let plainByteCount = EventHeader.byteCount + reader.offset
        return (try? claimedLength(&reader)).map { plainByteCount + $0 }
    }

    /// Decompresses a whole event. ``event`` is the result.
    ///
    /// - Throws: `invalid` if the event has another type, or if it does not have the decompressed length that it claims; `unsupported` if
    ///   its algorithm is not zlib.
    public mutating func decompress(_ event: RawSpan, checksum: ChecksumAlgorithm) throws(CodecError) {
        var header = try EventHeader(decoding: event)
        guard let type = Self.ordinaryType(of: header.type) else {
            throw CodecError(.invalid, at: EventHeader.typeOffset, "expected a compressed event, found \(header.type)")
        }
        let body = try eventBody(event, header: header, checksum: checksum)
        var reader = ByteReader(body)
        try Self.skipPlainPart(&reader, of: type)
        let plain = body.extracting(0..<reader.offset)
        let length = try Self.claimedLength(&reader)
        guard length <= Self.maxEventBytes - EventHeader.byteCount - plain.byteCount else {
            throw CodecError(.invalid, at: EventHeader.byteCount + reader.offset, "invalid uncompressed event length of \(length) bytes")
        }
        bytes.removeAll(keepingCapacity: true)
        header.type = type
        header.eventLength = UInt32(EventHeader.byteCount + plain.byteCount + length)
        header.encode(into: &bytes)
        bytes.append(plain)
        try inflate(reader.rest(), length)
    }

    /// Moves to the compressed part.
    private static func skipPlainPart(_ reader: inout ByteReader, of type: EventType) throws(CodecError) {
        if type == .query {
            try reader.skip(8)
            let databaseLength = Int(try reader.uint8())
            try reader.skip(2)
            let statusLength = Int(try reader.uint16())
            return try reader.skip(statusLength + databaseLength + 1)
        }
        try reader.skip(8)
        if [.writeRows, .updateRows, .deleteRows].contains(type) {
            // The length of the extra data includes the two bytes of the length itself.
            let offset = reader.offset
            let length = Int(try reader.uint16())
            guard length >= 2 else {
                throw CodecError(.invalid, at: EventHeader.byteCount + offset, "invalid extra data length \(length) in a row event")
            }
            try reader.skip(length - 2)
        }
        let offset = reader.offset
        let width = try reader.lengthEncodedInteger()
        guard width <= UInt64(reader.remaining) * 8 else {
            throw CodecError(.truncated, at: EventHeader.byteCount + offset, "a row event is too short for its \(width) columns")
        }
        let bitmapByteCount = Int(width + 7) / 8
        try reader.skip(type == .updateRows || type == .updateRowsV1 ? bitmapByteCount * 2 : bitmapByteCount)
    }

    /// Reads the decompressed length that the event claims. It has one to four bytes, the most significant first.
    private static func claimedLength(_ reader: inout ByteReader) throws(CodecError) -> Int {
        let offset = EventHeader.byteCount + reader.offset
        let head = try reader.uint8()
        guard head & Head.mark != 0 else { throw CodecError(.invalid, at: offset, "a compressed event has no compression header") }
        guard head & Head.algorithm == Head.zlib else {
            throw CodecError(.unsupported, at: offset, "unknown event compression algorithm \((head & Head.algorithm) >> 4)")
        }
        let count = Int(head & Head.lengthByteCount)
        guard 1...Head.maxLengthByteCount ~= count else { throw CodecError(.invalid, at: offset, "invalid length field of \(count) bytes") }
        var length = 0
        for _ in 0..<count { length = length << 8 | Int(try reader.uint8()) }
        return length
    }

    /// Appends the decompressed bytes. The buffer grows in steps that double, so a false length does not cause a large allocation.
    private mutating func inflate(_ compressed: RawSpan, _ length: Int) throws(CodecError) {
        inflateReset(stream)
        let start = bytes.count
        var used = 0
        var status = Z_OK
        repeat {
            let done = bytes.count - start
            // The room for one byte more than claimed shows whether the event holds too many bytes.
            let step = min(max(done, Self.minBufferBytes), length + 1 - done)
            guard step > 0 else { break }
            let end = bytes.count
            bytes.append(contentsOf: repeatElement(0, count: step))
            var made = 0
            (status, used, made) = compressed.withUnsafeBytes { source in
                bytes.withUnsafeMutableBytes { target in
                    let rest = UnsafeRawBufferPointer(rebasing: source[used...])
                    stream.pointee.next_in = UnsafeMutablePointer(mutating: rest.baseAddress?.assumingMemoryBound(to: UInt8.self))
                    stream.pointee.avail_in = UInt32(clamping: rest.count)
                    stream.pointee.next_out = target.baseAddress?.advanced(by: end).assumingMemoryBound(to: UInt8.self)
                    stream.pointee.avail_out = UInt32(clamping: step)
                    let status = CZlib.inflate(stream, Z_NO_FLUSH)
                    return (status, source.count - Int(stream.pointee.avail_in), step - Int(stream.pointee.avail_out))
                }
            }
            bytes.removeLast(step - made)
            if made == 0, status == Z_OK { status = Z_BUF_ERROR }
        } while status == Z_OK
        let made = bytes.count - start
        guard status == Z_STREAM_END, made == length else {
            let reason = made > length ? "more" : "\(made)\(status == Z_DATA_ERROR ? ", followed by invalid zlib data" : "")"
            throw CodecError(
                status == Z_BUF_ERROR ? .truncated : .invalid, at: EventHeader.byteCount,
                "a compressed event should decompress to \(length) bytes, but yields \(reason)")
        }
    }
}
