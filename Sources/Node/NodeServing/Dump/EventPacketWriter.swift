import Common
import MySQLWire
import NIOCore

/// Writes events as the packets of a dump, and numbers the packets.
///
///     var packets = EventPacketWriter(isSemiSync: false)
///     packets.beginBuffer()
///     let run = packets.copyRun(of: segmentBytes, aimingFor: 256 << 10, into: &buffer)
///     packets.write(event, into: &buffer)
///
/// Each event begins a packet. A packet of the largest size is followed by another one of the same event, even if that one is empty.
struct EventPacketWriter {
    /// What ``copyRun(of:aimingFor:stopsAtPayloads:into:)`` has copied.
    struct Run {
        var eventBytes = 0
        /// The commit time of the last event that has one; 0 if none has.
        var lastTimestamp: UInt32 = 0
    }

    /// A status byte comes before each event. In a semi-synchronous dump, ``SemiSyncEventPrefix`` follows it.
    private let prefixByteCount: Int
    /// The prefix of a semi-synchronous event that asks for no ACK, as a little-endian number. Other dumps use only its first byte.
    private let prefix = UInt32(OKPacket.header) | UInt32(SemiSyncEventPrefix.magic) << 8

    /// The number of the next packet.
    private(set) var sequence: UInt8 = 1
    /// Bytes of the current event that ``writePiece(_:into:)`` has yet to write.
    private(set) var eventBytesLeft = 0
    private var packetBytesLeft = 0
    private var packetIsContinued = false

    /// Where the prefix of the last event begins, if that event belongs to a transaction and is completely in the current buffer.
    private var lastPrefixIndex: Int?
    /// Whether the current event, which comes in pieces, asks for an ACK.
    private var asksForACK = false
    /// Whether the last event of the current buffer asks for an ACK. Nothing may follow it in the buffer: a replica with a compressed
    /// connection loses the rest of a compressed packet when it sends the ACK.
    private(set) var hasAskedForACK = false

    init(isSemiSync: Bool) { prefixByteCount = isSemiSync ? 1 + SemiSyncEventPrefix.byteCount : 1 }

    /// The next event goes into an empty buffer.
    mutating func beginBuffer() {
        lastPrefixIndex = nil
        hasAskedForACK = false
    }

    // MARK: - One event

    /// Appends a whole event.
    ///
    /// - Parameter isInTransaction: whether it may be the last event of a transaction, so that ``askForACK(in:)`` applies to it.
    mutating func write(_ event: RawSpan, isInTransaction: Bool = false, into output: inout ByteBuffer) {
        let index = output.writerIndex
        begin(eventBytes: event.byteCount, into: &output)
        var written = 0
        while eventBytesLeft > 0 { written += writePiece(event.extracting(droppingFirst: written), into: &output) }
        lastPrefixIndex = isInTransaction ? index + PacketFraming.headerByteCount : nil
    }

    /// Begins an event that comes in pieces.
    ///
    /// - Parameters:
    ///   - eventBytes: its size; more than 0.
    ///   - asksForACK: whether the replica is to acknowledge it.
    mutating func begin(eventBytes: Int, asksForACK: Bool = false, into output: inout ByteBuffer) {
        lastPrefixIndex = nil
        self.asksForACK = asksForACK
        eventBytesLeft = eventBytes
        writeHeader(payloadBytesLeft: prefixByteCount + eventBytes, into: &output)
        let prefix = asksForACK ? prefix | Self.request : prefix
        withUnsafeBytes(of: prefix.littleEndian) { _ = output.writeBytes($0[..<prefixByteCount]) }
        packetBytesLeft -= prefixByteCount
    }

    /// Appends the next bytes of the current event, up to the end of the event or of the packet.
    ///
    /// - Returns: how many bytes that is.
    mutating func writePiece(_ bytes: RawSpan, into output: inout ByteBuffer) -> Int {
        let piece = bytes.extracting(first: min(eventBytesLeft, packetBytesLeft))
        piece.withUnsafeBytes { _ = output.writeBytes($0) }
        packetBytesLeft -= piece.byteCount
        eventBytesLeft -= piece.byteCount
        if packetBytesLeft == 0, packetIsContinued { writeHeader(payloadBytesLeft: eventBytesLeft, into: &output) }
        if eventBytesLeft == 0, asksForACK { endRequest() }
        return piece.byteCount
    }

    /// Appends a packet without an event: the end of the stream, or an error.
    mutating func write(payload: [UInt8], into output: inout ByteBuffer) {
        writeHeader(payloadBytesLeft: payload.count, into: &output)
        output.writeBytes(payload)
    }

    private mutating func writeHeader(payloadBytesLeft: Int, into output: inout ByteBuffer) {
        let length = min(payloadBytesLeft, PacketFraming.maxPacketPayloadBytes)
        packetIsContinued = length == PacketFraming.maxPacketPayloadBytes
        output.writeInteger(UInt32(length) | UInt32(sequence) << 24, endianness: .little)
        sequence &+= 1
        packetBytesLeft = length
    }

    // MARK: - ACKs

    private static let request = UInt32(SemiSyncEventPrefix.requestFlag) << 16

    /// Makes the last event ask for an ACK, if it belongs to a transaction and is still in the buffer.
    mutating func askForACK(in output: inout ByteBuffer) {
        guard let lastPrefixIndex else { return }
        output.setInteger(SemiSyncEventPrefix.requestFlag, at: lastPrefixIndex + 2)
        endRequest()
    }

    private mutating func endRequest() {
        asksForACK = false
        hasAskedForACK = true
        lastPrefixIndex = nil
        sequence = SemiSyncEventPrefix.sequenceAfterRequest
    }

    // MARK: - Many events

    /// Copies whole events, up to the first one that begins a transaction, a file or a format, that is incomplete, or for which the buffer
    /// has no room.
    ///
    /// A replica that catches up waits for this loop. It takes about ten nanoseconds for an event, most of them for the copy. So it works
    /// on local values, and on bytes whose bounds are checked once for each event.
    ///
    /// - Parameters:
    ///   - wantedBytes: no event begins after this many bytes of packets.
    ///   - stopsAtPayloads: whether a compressed transaction ends the run, too.
    mutating func copyRun(
        of source: RawSpan, aimingFor wantedBytes: Int, stopsAtPayloads: Bool = false, into output: inout ByteBuffer
    ) -> Run {
        var run = Run()
        let start = output.writerIndex
        let (prefix, prefixByteCount) = (prefix.littleEndian, prefixByteCount)
        output.writeWithUnsafeMutableBytes(minimumWritableBytes: 0) { target in
            guard let base = target.baseAddress else { return 0 }
            let decisive = (EventType.gtid, EventType.gtidTagged, EventType.formatDescription, EventType.rotate)
            var sequence = self.sequence
            var consumed = 0
            var written = 0
            var lastPacket = 0
            var timestamp: UInt32 = 0
            while written < wantedBytes {
                let rest = source.extracting(droppingFirst: consumed)
                // An event that cannot be read ends the run. The caller reads it again, and reports what is wrong.
                guard rest.byteCount >= EventHeader.byteCount, let header = try? EventHeader(decoding: rest) else { break }
                let length = Int(header.eventLength)
                let packetByteCount = PacketFraming.headerByteCount + prefixByteCount + length
                let type = header.type
                guard length <= rest.byteCount, prefixByteCount + length < PacketFraming.maxPacketPayloadBytes,
                    packetByteCount <= target.count - written, type != decisive.0, type != decisive.1, type != decisive.2,
                    type != decisive.3, !stopsAtPayloads || type != .transactionPayload
                else { break }
                let packet = base + written
                packet.storeBytes(of: (UInt32(prefixByteCount + length) | UInt32(sequence) << 24).littleEndian, as: UInt32.self)
                packet.storeBytes(of: prefix, toByteOffset: PacketFraming.headerByteCount, as: UInt32.self)
                let event = packet + PacketFraming.headerByteCount + prefixByteCount
                rest.withUnsafeBytes { event.copyMemory(from: $0.baseAddress.unsafelyUnwrapped, byteCount: length) }
                sequence &+= 1
                lastPacket = written
                consumed += length
                written += packetByteCount
                if header.timestamp != 0 { timestamp = header.timestamp }
            }
            run = Run(eventBytes: consumed, lastTimestamp: timestamp)
            if written > 0 {
                self.sequence = sequence
                lastPrefixIndex = start + lastPacket + PacketFraming.headerByteCount
            }
            return written
        }
        return run
    }
}
