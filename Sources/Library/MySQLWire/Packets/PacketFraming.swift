import Common

/// How MySQL divides payloads into packets. A packet has a length (3 bytes), a sequence number (1 byte), and then that many bytes of the
/// payload.
///
/// A payload of 16 MiB - 1 bytes or more continues in further packets. The last packet is always shorter than that. If the payload's length
/// is an exact multiple, the last packet is empty. Format: "MySQL Packets" in the MySQL source documentation (Protocol Basics).
public enum PacketFraming {
    /// Length (3) and sequence number (1).
    public static let headerByteCount = 4
    /// The most bytes of a payload in one packet. After a packet of exactly this length, the payload continues in the next one.
    public static let maxPacketPayloadBytes = (1 << 24) - 1
    /// The longest payload that a peer may send before its login, so that clients without a password cannot fill the memory.
    public static let maxUnauthenticatedPayloadBytes = 64 << 10

    /// Bytes on the wire, headers included, of a payload of `payloadByteCount` bytes.
    public static func framedByteCount(of payloadByteCount: Int) -> Int {
        payloadByteCount + (payloadByteCount / maxPacketPayloadBytes + 1) * headerByteCount
    }

    /// Appends the four bytes that stand before `length` bytes of payload.
    @inlinable
    public static func appendHeader(length: Int, sequence: UInt8, to output: inout [UInt8]) {
        precondition(length >= 0 && length <= maxPacketPayloadBytes)
        output.append(littleEndian: UInt32(length) | UInt32(sequence) << 24)
    }

    /// The end of the payload whose first packet begins at `start`.
    ///
    /// - Precondition: it is complete, as ``PacketWriter`` makes it.
    static func endOfPayload(in packets: RawSpan, from start: Int) -> Int {
        var offset = start
        while true {
            let header = UInt32(littleEndian: packets.unsafeLoadUnaligned(fromByteOffset: offset, as: UInt32.self))
            let length = Int(header & 0xff_ffff)
            offset += headerByteCount + length
            if length < maxPacketPayloadBytes { return offset }
        }
    }
}

/// Writes payloads as packets with consecutive sequence numbers. All packets are in one buffer, so that one write sends them.
///
///     var writer = PacketWriter(sequence: parser.nextSequence)
///     writer.append(OKPacket().encoded(for: capabilities))
///     send(writer.bytes)
///     parser.nextSequence = writer.sequence
public struct PacketWriter: Sendable {
    /// The packets made so far.
    public private(set) var bytes: [UInt8] = []
    /// The number that the next packet gets; wraps after 255.
    public private(set) var sequence: UInt8

    /// - Parameter sequence: the number of the first packet: one more than the last one received, 0 for a new command.
    public init(sequence: UInt8) {
        self.sequence = sequence
    }

    /// Appends `payload` as one packet or, from 16 MiB - 1 on, as several.
    public mutating func append(_ payload: RawSpan) {
        bytes.reserveCapacity(bytes.count + PacketFraming.framedByteCount(of: payload.byteCount))
        var offset = 0
        var length: Int
        repeat {
            length = min(payload.byteCount - offset, PacketFraming.maxPacketPayloadBytes)
            PacketFraming.appendHeader(length: length, sequence: sequence, to: &bytes)
            bytes.append(payload.extracting(offset..<offset + length))
            sequence &+= 1
            offset += length
        } while length == PacketFraming.maxPacketPayloadBytes
    }

    /// The next payload is a command: its packets are numbered from 0.
    public mutating func beginCommand() { sequence = 0 }

    /// Removes the packets. If the buffer is larger than `keptBytes`, its memory is released.
    public mutating func removeAll(keeping keptBytes: Int) { bytes.removeAll(keepingCapacity: bytes.capacity <= keptBytes) }

    /// Appends `payload` as one packet or, from 16 MiB - 1 on, as several.
    public mutating func append(_ payload: [UInt8]) {
        append(payload.span.bytes)
    }
}
