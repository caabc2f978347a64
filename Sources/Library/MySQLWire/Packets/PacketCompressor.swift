import Common

/// Compresses and decompresses the packets of a connection. It does no IO.
///
///     let compressor = PacketCompressor(PacketCompression(.zstd))
///     send(compressor.pack(packets))
///     compressor.feed(received)
///     while let packets = try compressor.next() { … }
///
/// A compressed packet contains a part of the plain stream: several packets, one packet, or a piece of one. Its header has the length of
/// its body (3 bytes), its sequence number (1 byte), and the length of the decompressed bytes (3 bytes). The last length is 0 if the body
/// is not compressed.
///
/// Both sides use one sequence of numbers for compressed packets. The first packet of a command has the number 0. Each later packet, in
/// either direction, has the next number. MySQL closes the connection if a number is wrong. Kingbus does not check the numbers that it
/// receives: TCP keeps the order, and MariaDB's clients do not check them either. The numbers of the plain packets inside have no meaning:
/// see ``PacketScanner/checksSequence``.
///
/// Source: "Compression" in the MySQL source documentation; `sql-common/net_serv.cc`, `mysys/my_compress.cc`.
public final class PacketCompressor {
    static let headerByteCount = 7
    /// The most bytes in one compressed packet, before and after compression: both lengths in the header have three bytes.
    static let maxBodyBytes = (1 << 24) - 1
    /// Fewer bytes are not compressed. Source: `MIN_COMPRESS_LENGTH` in `include/mysql_com.h`.
    static let minCompressedBytes = 50
    /// The highest zstd level that is used, even if the client requests a higher one. Higher levels take up to fifty times as long and save
    /// only a few percent. The other connections of the event loop have to wait during that time.
    static let maxZstdLevel: UInt8 = 9
    /// If a buffer is larger than this, its memory is released when it is empty.
    private static let keptCapacityBytes = 256 << 10

    private let compression: PacketCompression
    /// The number of the next packet that is sent.
    private var nextSequence: UInt8 = 0
    /// Whether this side sends packets without a request for each, as a server does in a dump. Packets that it receives then do not change
    /// the sequence numbers of those that it sends.
    public var isStreaming = false
    /// Received bytes; those before `start` are no longer needed.
    private var received: [UInt8] = []
    private var start = 0

    public init(_ compression: PacketCompression) { self.compression = compression }

    // MARK: - Sending

    /// Sets the number of the next packet that is sent. A semi-synchronous source restarts the count after it has asked for an ACK.
    public func restartCount(at sequence: UInt8) { nextSequence = sequence }

    /// Compresses bytes that a server sends. They may begin and end anywhere in the plain stream. The sequence numbers continue after the
    /// last packet.
    ///
    /// - Returns: the compressed packets. If `plain` is empty, there are none, because an empty compressed packet has no meaning.
    public func pack(_ plain: RawSpan) -> [UInt8] {
        let packetCount = (plain.byteCount + Self.maxBodyBytes - 1) / Self.maxBodyBytes
        let capacity = plain.byteCount + packetCount * Self.headerByteCount
        return [UInt8](unsafeUninitializedCapacity: capacity) { target, count in
            let target = UnsafeMutableRawBufferPointer(target)
            plain.withUnsafeBytes { plain in
                for offset in stride(from: 0, to: plain.count, by: Self.maxBodyBytes) {
                    let piece = UnsafeRawBufferPointer(rebasing: plain[offset..<min(offset + Self.maxBodyBytes, plain.count)])
                    count += pack(piece, into: UnsafeMutableRawBufferPointer(rebasing: target[count...]))
                }
            }
        }
    }

    /// Compresses commands that a client sends. Each command gets compressed packets of its own, with sequence numbers from 0. A server
    /// closes the connection if a command does not begin in a packet with the number 0.
    ///
    /// - Parameter commands: whole commands, as ``PacketWriter`` makes them.
    public func pack(commands: RawSpan) -> [UInt8] {
        var output: [UInt8] = []
        var offset = 0
        while offset < commands.byteCount {
            let end = PacketFraming.endOfPayload(in: commands, from: offset)
            nextSequence = 0
            output += pack(commands.extracting(offset..<end))
            offset = end
        }
        return output
    }

    /// Makes one packet.
    ///
    /// - Parameter target: has room for the header and all of `plain`.
    /// - Returns: the bytes written.
    private func pack(_ plain: UnsafeRawBufferPointer, into target: UnsafeMutableRawBufferPointer) -> Int {
        let body = UnsafeMutableRawBufferPointer(rebasing: target[Self.headerByteCount..<Self.headerByteCount + plain.count])
        var (bodyByteCount, claim) = (plain.count, 0)
        // If compression does not save at least one byte, the bytes are sent uncompressed.
        let smaller = UnsafeMutableRawBufferPointer(rebasing: body.dropLast())
        if plain.count >= Self.minCompressedBytes, let count = PacketCodec.with(compression, { $0.compress(plain, into: smaller) }) {
            (bodyByteCount, claim) = (count, plain.count)
        } else {
            body.copyMemory(from: plain)
        }
        Header(bodyByteCount: bodyByteCount, sequence: nextSequence, claim: claim).encode(into: target)
        nextSequence &+= 1
        return Self.headerByteCount + bodyByteCount
    }

    // MARK: - Receiving

    /// Takes bytes from the connection. They are kept until ``next(joining:)`` returns their content.
    public func feed(_ bytes: RawSpan) {
        if start == received.count {
            received.removeAll(keepingCapacity: received.capacity <= Self.keptCapacityBytes)
            start = 0
        } else if start > received.count / 2 {
            received.removeSubrange(0..<start)
            start = 0
        }
        received.append(bytes)
    }

    /// Whether there is a complete packet that ``next(joining:)`` has not returned yet.
    public var hasPacket: Bool {
        Header(in: received, at: start).map { start + Self.headerByteCount + $0.bodyByteCount <= received.count } ?? false
    }

    /// The decompressed content of the next complete packet, or nil until more bytes are fed.
    ///
    /// It allocates only as many bytes as the packets' headers announce: at most 16 MiB for each packet.
    ///
    /// - Parameter byteCount: further complete packets are added until the result has this many bytes. In a dump, a server puts each event
    ///   into a compressed packet of its own.
    /// - Throws: `invalid` if the content of a packet does not have the length that its header announces. Nothing after it can be read.
    public func next(joining byteCount: Int = 0) throws(CodecError) -> [UInt8]? {
        let first = start
        var total = 0
        while total == 0 || total < byteCount, hasPacket, let header = Header(in: received, at: start) {
            total += header.plainByteCount
            if !isStreaming { nextSequence = header.sequence &+ 1 }
            start += Self.headerByteCount + header.bodyByteCount
        }
        return total > 0 ? try unpack(first..<start, total) : nil
    }

    /// - Parameters:
    ///   - range: the range of complete packets in `received`.
    ///   - total: the length of their content, as their headers announce it, in bytes.
    private func unpack(_ range: Range<Int>, _ total: Int) throws(CodecError) -> [UInt8] {
        let received = received
        var isSound = true
        let plain = [UInt8](unsafeUninitializedCapacity: total) { target, count in
            let target = UnsafeMutableRawBufferPointer(target)
            received.withUnsafeBytes { bytes in
                var offset = range.lowerBound
                while isSound, offset < range.upperBound, let header = Header(in: received, at: offset) {
                    let begin = offset + Self.headerByteCount
                    offset = begin + header.bodyByteCount
                    let body = UnsafeRawBufferPointer(rebasing: bytes[begin..<offset])
                    let place = UnsafeMutableRawBufferPointer(rebasing: target[count..<count + header.plainByteCount])
                    if header.claim == 0 {
                        place.copyMemory(from: body)
                    } else {
                        isSound = PacketCodec.with(compression) { $0.decompress(body, into: place) }
                    }
                    if isSound { count += place.count }
                }
            }
        }
        guard isSound else { throw CodecError(.invalid, at: 0, "a compressed packet is corrupt or has the wrong length") }
        return plain
    }

    /// The header of a compressed packet.
    private struct Header {
        /// Bytes that follow the header.
        var bodyByteCount: Int
        var sequence: UInt8
        /// The length of the decompressed body, in bytes; 0 if the body is not compressed.
        var claim: Int

        var plainByteCount: Int { claim == 0 ? bodyByteCount : claim }

        init(bodyByteCount: Int, sequence: UInt8, claim: Int) {
            self.bodyByteCount = bodyByteCount
            self.sequence = sequence
            self.claim = claim
        }

        /// Nil if the header is not complete.
        init?(in bytes: [UInt8], at offset: Int) {
            guard bytes.count - offset >= PacketCompressor.headerByteCount else { return nil }
            bodyByteCount = Int(bytes[offset]) | Int(bytes[offset + 1]) << 8 | Int(bytes[offset + 2]) << 16
            sequence = bytes[offset + 3]
            claim = Int(bytes[offset + 4]) | Int(bytes[offset + 5]) << 8 | Int(bytes[offset + 6]) << 16
        }

        func encode(into target: UnsafeMutableRawBufferPointer) {
            target.storeBytes(of: (UInt32(bodyByteCount) | UInt32(sequence) << 24).littleEndian, as: UInt32.self)
            target.storeBytes(of: UInt16(truncatingIfNeeded: claim).littleEndian, toByteOffset: 4, as: UInt16.self)
            target[6] = UInt8(claim >> 16)
        }
    }
}
