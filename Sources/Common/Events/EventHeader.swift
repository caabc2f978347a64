/// The 19 bytes that every event of binlog version 4 (MySQL 5.0 and newer) begins with.
///
///     let header = try EventHeader(decoding: bytes)
///     let next = offset + Int(header.eventLength)
///
/// Source: "Binary Log Event", Common-Header, in MySQL's source documentation.
public struct EventHeader: Hashable, Sendable {
    /// Bytes that a header takes.
    @inlinable public static var byteCount: Int { 19 }

    @inlinable public static var typeOffset: Int { 4 }
    @inlinable public static var serverIDOffset: Int { 5 }
    @inlinable public static var eventLengthOffset: Int { 9 }
    @inlinable public static var endPositionOffset: Int { 13 }
    @inlinable public static var flagsOffset: Int { 17 }

    /// Seconds since 1970, UTC; 0 on artificial events.
    public var timestamp: UInt32
    public var type: EventType
    /// The id of the server that first wrote the event.
    public var serverID: UInt32
    /// Bytes of the whole event, header and checksum included.
    public var eventLength: UInt32
    /// The offset of the next event in the file of the server that first wrote the event, modulo 2^32; 0 if the event is not in a file.
    public var endPosition: UInt32
    public var flags: EventFlags

    public init(
        timestamp: UInt32 = 0, type: EventType, serverID: UInt32, eventLength: UInt32 = 0, endPosition: UInt32 = 0, flags: EventFlags = []
    ) {
        self.timestamp = timestamp
        self.type = type
        self.serverID = serverID
        self.eventLength = eventLength
        self.endPosition = endPosition
        self.flags = flags
    }

    /// Reads the header at the beginning of `span`. Other bytes may follow it.
    ///
    /// - Throws: `truncated` if there are fewer than 19 bytes; `invalid` if the event's length is less than that of the header.
    @inlinable @inline(__always)
    public init(decoding span: RawSpan) throws(CodecError) {
        guard span.byteCount >= Self.byteCount else { throw Self.truncated(span.byteCount) }
        timestamp = UInt32(littleEndian: span.unsafeLoadUnaligned(fromUncheckedByteOffset: 0, as: UInt32.self))
        type = EventType(rawValue: span.unsafeLoad(fromUncheckedByteOffset: Self.typeOffset, as: UInt8.self))
        serverID = UInt32(littleEndian: span.unsafeLoadUnaligned(fromUncheckedByteOffset: Self.serverIDOffset, as: UInt32.self))
        eventLength = UInt32(
            littleEndian: span.unsafeLoadUnaligned(fromUncheckedByteOffset: Self.eventLengthOffset, as: UInt32.self))
        endPosition = UInt32(
            littleEndian: span.unsafeLoadUnaligned(fromUncheckedByteOffset: Self.endPositionOffset, as: UInt32.self))
        flags = EventFlags(
            rawValue: UInt16(littleEndian: span.unsafeLoadUnaligned(fromUncheckedByteOffset: Self.flagsOffset, as: UInt16.self)))
        guard eventLength >= UInt32(Self.byteCount) else { throw Self.tooShort(eventLength) }
    }

    @usableFromInline @inline(never)
    static func truncated(_ count: Int) -> CodecError {
        CodecError(.truncated, at: count, "the event header is truncated: expected \(byteCount) bytes, found \(count)")
    }

    @usableFromInline @inline(never)
    static func tooShort(_ length: UInt32) -> CodecError {
        CodecError(.invalid, at: eventLengthOffset, "invalid event length \(length): shorter than the event header")
    }

    /// Returns the offset at which the event begins in its file. The header has only the low 32 bits of the end position. So this is the
    /// first offset that matches these bits and is not before `offset`.
    public func start(notBefore offset: UInt64) -> UInt64 {
        Self.start(ofLength: eventLength, endingAt: endPosition, notBefore: offset)
    }

    /// Like ``start(notBefore:)``, with the event's length and end position instead of its header.
    public static func start(ofLength length: UInt32, endingAt end: UInt32, notBefore offset: UInt64) -> UInt64 {
        offset + UInt64((end &- length) &- UInt32(truncatingIfNeeded: offset))
    }

    /// Appends the 19 bytes.
    public func encode(into bytes: inout [UInt8]) {
        bytes.append(littleEndian: timestamp)
        bytes.append(type.rawValue)
        bytes.append(littleEndian: serverID)
        bytes.append(littleEndian: eventLength)
        bytes.append(littleEndian: endPosition)
        bytes.append(littleEndian: flags.rawValue)
    }
}
