import Common
import LogFormat
import LogStore
import NIOCore

/// An entry whose payload arrives in pieces. The payload is kept in memory, or in a spool if it is large and a part of a transaction.
struct IncomingEntry {
    private enum Sink {
        case memory([UInt8])
        case spool(Spool)
    }

    let header: EntryHeader
    private(set) var remaining: UInt64
    private var sink: Sink
    /// The checksum of the payload so far. A spool has its own.
    private var checksum: UInt32 = 0

    /// - Parameter body: of an entry frame. It contains only the header.
    /// - Throws: ``CodecError`` if it is not a header; ``LogError`` if a spool cannot be created.
    init(decoding body: ByteBuffer, sharing previous: EntryHeader?, spoolDirectory: String, limit: UInt64 = EntryHeader.maxPayloadBytes)
        throws
    {
        let header = try body.withUnsafeReadableBytes { bytes throws(CodecError) in
            try EntryHeader(decoding: RawSpan(_unsafeBytes: bytes), sharing: previous)
        }
        guard header.byteCount == body.readableBytes else {
            throw CodecError(.invalid, at: header.byteCount, "an entry's frame is longer than its header")
        }
        guard header.payloadLength <= limit else {
            throw CodecError(.invalid, at: 48, "a payload of \(header.payloadLength) bytes is too large here")
        }
        guard header.kind != .noop || header.payloadLength == 0 else {
            throw CodecError(.invalid, at: 48, "an entry of kind \(header.kind) must not have a payload")
        }
        self.header = header
        remaining = header.payloadLength
        // A payload that changes the replicated state is read from memory, here and on the leader. So its size is limited.
        let isFolded = header.kind != .events || header.chunk == .whole || header.chunk == .begin
        guard !isFolded || header.payloadLength <= PeerFrame.maxFoldedBytes else {
            throw CodecError(.invalid, at: 48, "a payload of \(header.payloadLength) bytes is too large for an entry of its kind")
        }
        if !isFolded, header.payloadLength > PeerFrame.maxPayloadBytesInMemory {
            sink = .spool(try Spool(directory: spoolDirectory))
        } else {
            var bytes: [UInt8] = []
            bytes.reserveCapacity(Int(header.payloadLength))
            sink = .memory(bytes)
        }
    }

    /// Takes the next bytes of the payload.
    mutating func append(_ piece: ByteBuffer) throws {
        guard UInt64(piece.readableBytes) <= remaining else {
            throw CodecError(.invalid, at: 0, "entry \(header.index) exceeds the length in its header")
        }
        remaining -= UInt64(piece.readableBytes)
        switch sink {
        case .spool(let spool): try piece.withUnsafeReadableBytes { try spool.append(RawSpan(_unsafeBytes: $0)) }
        case .memory(var bytes):
            sink = .memory([])
            piece.withUnsafeReadableBytes { piece in
                checksum = CRC32C.checksum(of: RawSpan(_unsafeBytes: piece), continuing: checksum)
                bytes.append(contentsOf: piece)
            }
            sink = .memory(bytes)
        }
    }

    /// The complete entry.
    ///
    /// - Throws: ``CodecError`` if the payload does not have the checksum in the header.
    func finished() throws(CodecError) -> LogEntry {
        precondition(remaining == 0)
        let payload: EntryPayload
        let found: UInt32
        switch sink {
        case .memory(let bytes):
            payload = header.kind == .noop ? .none : .bytes(bytes)
            found = checksum
        case .spool(let spool):
            payload = .spool(spool)
            found = spool.crc32c
        }
        guard found == header.payloadChecksum else {
            throw CodecError(.checksumMismatch, at: 0, "the payload of entry \(header.index) has a wrong CRC-32C")
        }
        return LogEntry(header: header, payload: payload)
    }
}
