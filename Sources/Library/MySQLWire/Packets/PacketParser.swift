import Common

/// Reads whole payloads from a byte stream. If a payload has several packets, it joins them.
///
///     parser.feed(received)
///     while let range = try parser.next() {
///         let payload = parser.payload(range)
///         …
///     }
///
/// It keeps the fed bytes until they are returned. It throws an error as soon as a header announces a payload over
/// ``maxPayloadBytes``, and drops payloads over ``maxKeptBytes``. Use ``PacketScanner`` for dump streams, because their events may be
/// larger than the memory.
public struct PacketParser: Sendable {
    /// If a buffer is larger than this, its memory is released when it is empty.
    private static let keptCapacityBytes = 256 << 10

    private var scanner: PacketScanner
    /// Contains, in this order: bytes that were returned, the joined part of the incomplete payload, a gap that packet headers have left,
    /// and bytes that were not scanned yet.
    private var buffer: [UInt8] = []
    private var payloadStart = 0
    private var payloadEnd = 0
    private var scanOffset = 0
    /// Whether the incomplete payload is longer than ``maxKeptBytes``.
    private var isDropping = false

    /// The longest payload that is kept, in bytes. A longer one is dropped while it arrives. ``next()`` throws only after its end, because
    /// a peer does not read an answer while it is still sending. After this error, the next payload can be read. A payload over
    /// ``maxPayloadBytes`` ends the stream instead.
    public var maxKeptBytes = Int.max

    /// - Parameters:
    ///   - nextSequence: the number that the first packet must have.
    ///   - maxPayloadBytes: the most bytes a payload may have: small before a login, the configured packet limit after it.
    public init(nextSequence: UInt8 = 0, maxPayloadBytes: Int = PacketFraming.maxUnauthenticatedPayloadBytes) {
        scanner = PacketScanner(nextSequence: nextSequence, maxPayloadBytes: maxPayloadBytes)
    }

    /// The number that the next packet must have; see ``PacketScanner/nextSequence``.
    public var nextSequence: UInt8 {
        get { scanner.nextSequence }
        set { scanner.nextSequence = newValue }
    }

    /// The most bytes a payload may have, continuations included.
    public var maxPayloadBytes: Int {
        get { scanner.maxPayloadBytes }
        set { scanner.maxPayloadBytes = newValue }
    }

    /// See ``PacketScanner/checksSequence``.
    public var checksSequence: Bool {
        get { scanner.checksSequence }
        set { scanner.checksSequence = newValue }
    }

    /// The number of bytes that are kept and were not returned as a payload.
    public var bufferedByteCount: Int { buffer.count - payloadStart }

    /// Takes bytes from the stream. Ranges that were returned before are no longer valid.
    public mutating func feed(_ bytes: RawSpan) {
        if payloadStart == buffer.count {
            buffer.removeAll(keepingCapacity: buffer.capacity <= Self.keptCapacityBytes)
            (payloadStart, payloadEnd, scanOffset) = (0, 0, 0)
        } else if payloadStart > buffer.count / 2 {
            buffer.removeSubrange(0..<payloadStart)
            payloadEnd -= payloadStart
            scanOffset -= payloadStart
            payloadStart = 0
        }
        buffer.append(bytes)
    }

    /// The range of the next complete payload, or nil until more bytes are fed.
    ///
    /// - Throws: ``PacketError`` for a payload over a limit or a wrong sequence number. After it, the connection can no longer be used,
    ///   unless the limit is ``maxKeptBytes``.
    public mutating func next() throws(PacketError) -> Range<Int>? {
        while let fragment = try scan() {
            if fragment.beginsPayload {
                payloadStart = fragment.range.lowerBound
                payloadEnd = payloadStart
            }
            if isDropping || payloadEnd - payloadStart + fragment.range.count > maxKeptBytes {
                (payloadStart, payloadEnd) = (scanOffset, scanOffset)
                isDropping = !fragment.endsPayload
                if isDropping { continue }
                throw .tooLarge(limitBytes: maxKeptBytes)
            }
            join(fragment.range)
            if fragment.endsPayload {
                let payload = payloadStart..<payloadEnd
                payloadStart = scanOffset
                payloadEnd = scanOffset
                return payload
            }
        }
        return nil
    }

    private mutating func scan() throws(PacketError) -> PacketScanner.Fragment? {
        var (scanner, offset) = (scanner, scanOffset)
        let fragment = try scanner.next(in: buffer.span.bytes, from: &offset)
        (self.scanner, scanOffset) = (scanner, offset)
        return fragment
    }

    /// The bytes of a payload that ``next()`` returned since the last feed.
    @_lifetime(borrow self)
    public func payload(_ range: Range<Int>) -> RawSpan {
        buffer.span.bytes.extracting(range)
    }

    /// Removes and returns the bytes after the last payload. After a TLS request, they belong to the TLS layer.
    public mutating func takeUnscanned() -> [UInt8] {
        defer {
            buffer.removeAll()
            (payloadStart, payloadEnd, scanOffset) = (0, 0, 0)
        }
        return Array(buffer[scanOffset...])
    }

    /// Moves a fragment to the end of the payload's earlier fragments. This overwrites the packet header between them.
    private mutating func join(_ range: Range<Int>) {
        if range.lowerBound != payloadEnd {
            let target = payloadEnd
            buffer.withUnsafeMutableBytes { bytes in
                let source = UnsafeRawBufferPointer(rebasing: bytes[range])
                UnsafeMutableRawBufferPointer(rebasing: bytes[target..<target + range.count]).copyMemory(from: source)
            }
        }
        payloadEnd += range.count
    }
}
