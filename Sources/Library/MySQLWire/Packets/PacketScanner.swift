import Common

/// Finds payloads in a byte stream without copying them: it returns ranges of the caller's own buffer.
///
/// Dump streams are read with it, because an event may be larger than the memory that Kingbus allows for it. If a payload comes in several
/// reads or packets, it is returned as several fragments, and ``Fragment/endsPayload`` marks the last one. ``PacketParser`` joins the
/// fragments to whole payloads.
///
///     var offset = 0
///     while let fragment = try scanner.next(in: received, from: &offset) {
///         consume(received.extracting(fragment.range), isLast: fragment.endsPayload)
///     }
public struct PacketScanner: Sendable {
    /// Consecutive bytes of one payload.
    public struct Fragment: Hashable, Sendable {
        /// The range in the caller's bytes. It is empty for an empty payload.
        public var range: Range<Int>
        /// Whether these are the first bytes of a payload.
        public var beginsPayload: Bool
        /// Whether these are the last bytes of a payload.
        public var endsPayload: Bool
    }

    /// The number that the next packet must have. Both directions use one sequence of numbers. So the owner sets this number after it has
    /// sent packets, and sets it to 0 when a new command begins.
    public var nextSequence: UInt8
    /// The longest payload, in bytes. A longer one is an error as soon as its header is read.
    public var maxPayloadBytes: Int
    /// Whether a wrong sequence number is an error. Set it to false if packets are compressed: MariaDB's clients then give all packets the
    /// number 0, and MySQL's servers restart the numbers whenever they send. A semi-synchronous source also restarts the numbers when it
    /// asks for an ACK (see ``SemiSyncEventPrefix``).
    public var checksSequence = true

    private var header: UInt32 = 0
    private var headerBytesRead = 0
    private var packetBytesLeft = 0
    private var packetIsContinued = false
    /// Whether the header of a payload was read, but none of its fragments was returned yet.
    private var payloadIsUntouched = false
    /// The length of the current payload, as far as packet headers have announced it, in bytes. Nil between payloads.
    private var payloadBytes: Int?

    /// - Parameters:
    ///   - nextSequence: the number that the first packet must have.
    ///   - maxPayloadBytes: the most bytes a payload may have, continuations included.
    public init(nextSequence: UInt8 = 0, maxPayloadBytes: Int = .max) {
        self.nextSequence = nextSequence
        self.maxPayloadBytes = maxPayloadBytes
    }

    /// Whether a packet or payload has begun and not ended. If the stream ends now, it is incomplete.
    public var isInsidePayload: Bool { payloadBytes != nil || headerBytesRead > 0 }

    /// The next fragment at or after `offset`, or nil if all bytes were read. Sets `offset` to the end of the fragment.
    ///
    /// - Throws: ``PacketError`` for a payload over the limit or a wrong sequence number. Nothing after it can be read.
    public mutating func next(in bytes: RawSpan, from offset: inout Int) throws(PacketError) -> Fragment? {
        if packetBytesLeft == 0 {
            // This also reads the header of a continuation packet, because a fragment always ends at the end of its packet.
            while headerBytesRead < PacketFraming.headerByteCount {
                guard offset < bytes.byteCount else { return nil }
                header |= UInt32(bytes.byte(at: offset)) << UInt32(8 * headerBytesRead)
                headerBytesRead += 1
                offset += 1
            }
            try beginPacket()
        }
        guard packetBytesLeft == 0 || offset < bytes.byteCount else { return nil }
        let count = min(packetBytesLeft, bytes.byteCount - offset)
        let range = offset..<offset + count
        offset += count
        packetBytesLeft -= count
        let ends = packetBytesLeft == 0 && !packetIsContinued
        if ends { payloadBytes = nil }
        defer { payloadIsUntouched = false }
        return Fragment(range: range, beginsPayload: payloadIsUntouched, endsPayload: ends)
    }

    /// Takes in a complete header.
    private mutating func beginPacket() throws(PacketError) {
        let length = Int(header & 0xff_ffff)
        let sequence = UInt8(header >> 24)
        guard !checksSequence || sequence == nextSequence else {
            throw .outOfOrder(expected: nextSequence, found: sequence)
        }
        let total = (payloadBytes ?? 0) &+ length
        guard total <= maxPayloadBytes else { throw .tooLarge(limitBytes: maxPayloadBytes) }
        if payloadBytes == nil { payloadIsUntouched = true }
        payloadBytes = total
        packetBytesLeft = length
        packetIsContinued = length == PacketFraming.maxPacketPayloadBytes
        nextSequence = sequence &+ 1
        header = 0
        headerBytesRead = 0
    }
}

/// Why a byte stream is not a sequence of packets. Nothing after it can be read.
public enum PacketError: Error, Hashable, Sendable {
    /// A payload is longer than the limit.
    case tooLarge(limitBytes: Int)
    /// A packet's sequence number is not the next one.
    case outOfOrder(expected: UInt8, found: UInt8)

    /// The error that the peer gets before the connection is closed, with MySQL's own number and message.
    public var errorPacket: ErrorPacket {
        switch self {
        case .tooLarge(let limitBytes):
            ErrorPacket(
                .packetTooLarge, "Got a packet bigger than 'max_allowed_packet' bytes (Kingbus binlog server limit: \(limitBytes))")
        case .outOfOrder: ErrorPacket(.packetsOutOfOrder, "Got packets out of order")
        }
    }
}

extension PacketError: CustomStringConvertible {
    public var description: String {
        switch self {
        case .tooLarge(let limitBytes): "a packet exceeds the limit of \(limitBytes) bytes"
        case .outOfOrder(let expected, let found): "a packet has the sequence number \(found), expected \(expected)"
        }
    }
}
