import Common

/// The event that holds an entry's header in a segment file.
///
/// An entry begins with this event. The payload is inside the event, before its checksum, or follows the event as binlog events of its own:
/// see ``EntryKind/hasEventPayload``.
public struct StoredHeader: Hashable, Sendable {
    /// The most bytes that ``init(decoding:serverID:checksum:sharing:)`` looks at.
    public static let maxByteCount =
        EventHeader.byteCount + EntryHeader.fixedByteCount + EntryHeader.maxFileNameBytes + ChecksumAlgorithm.crc32.byteCount

    public let header: EntryHeader
    /// The highest index that the node knew durable when it wrote the entry; nil if these bytes are not intact.
    public let durableMark: UInt64?
    /// The cluster's server id.
    public let serverID: UInt32
    /// The checksum algorithm of the event.
    public let checksum: ChecksumAlgorithm
    /// CRC-32 of the event's bytes up to a payload inside it, or up to its checksum.
    let eventChecksum: UInt32

    /// Decodes the event that a span begins with.
    ///
    /// - Parameters:
    ///   - span: may go on after the event.
    ///   - serverID: that of the cluster; nil if it is not known yet.
    ///   - checksum: the checksum algorithm of the file's events; nil if it is not known yet. Then the event's length shows it.
    ///   - previous: the header of an earlier entry. If it has the same file name, both headers use the same memory for it, so that a scan
    ///     allocates nothing.
    /// - Throws: ``CodecError`` if the bytes are not an entry as its node writes it. The CRC-32 of an event with a payload inside is not
    ///   checked, because it covers the payload.
    public init(
        decoding span: RawSpan, serverID: UInt32?, checksum: ChecksumAlgorithm?, sharing previous: EntryHeader? = nil
    ) throws(CodecError) {
        let event = try EventHeader(decoding: span)
        guard event.type == .ignorable, event.flags == .ignorable, event.timestamp == 0, event.endPosition == 0 else {
            throw CodecError(.invalid, at: 0, "the event does not contain an entry header")
        }
        let body = span.extracting(EventHeader.byteCount..<span.byteCount)
        header = try EntryHeader(decoding: body, sharing: previous)
        guard serverID == nil || event.serverID == serverID else {
            throw CodecError(.invalid, at: EventHeader.serverIDOffset, "the entry's server id does not match the cluster's")
        }
        self.serverID = event.serverID
        let mark = header.durableMark(in: body)
        durableMark = (mark ?? .max) < header.index ? mark : nil
        let end = EventHeader.byteCount + header.byteCount
        let inside = header.kind.hasEventPayload ? 0 : header.payloadLength
        let algorithm = checksum ?? (UInt64(event.eventLength) == UInt64(end) + inside ? .none : .crc32)
        guard UInt64(event.eventLength) == UInt64(end + algorithm.byteCount) + inside else {
            throw CodecError(.invalid, at: EventHeader.eventLengthOffset, "the event length does not match the entry header")
        }
        self.checksum = algorithm
        eventChecksum = CRC32.checksum(of: span.extracting(0..<end))
        guard header.kind.hasEventPayload, algorithm == .crc32 else { return }
        guard span.byteCount >= byteCount else {
            throw CodecError(.truncated, at: span.byteCount, "the file ends in the middle of the entry")
        }
        let stored = UInt32(littleEndian: span.unsafeLoadUnaligned(fromUncheckedByteOffset: end, as: UInt32.self))
        guard stored == eventChecksum else { throw CodecError(.checksumMismatch, at: end, "event checksum mismatch (CRC-32)") }
    }

    /// Bytes before the payload.
    public var byteCount: Int {
        EventHeader.byteCount + header.byteCount + (header.kind.hasEventPayload ? checksum.byteCount : 0)
    }

    /// Bytes of the event's checksum after a payload inside the event.
    public var trailerByteCount: Int { header.kind.hasEventPayload ? 0 : checksum.byteCount }

    /// Bytes of the whole entry.
    public var storedByteCount: UInt64 { header.storedByteCount(checksum: checksum) }

    /// Whether an event looks like one that holds an entry's header.
    ///
    /// - Parameter head: the event, or its beginning.
    public static func matches(_ event: EventHeader, head: RawSpan) -> Bool {
        guard event.type == .ignorable, head.byteCount >= EventHeader.byteCount + MemoryLayout<UInt32>.size else { return false }
        return UInt32(littleEndian: head.unsafeLoadUnaligned(fromByteOffset: EventHeader.byteCount, as: UInt32.self)) == EntryHeader.magic
    }

    /// How many bytes an entry has before its payload.
    ///
    /// - Parameter head: the entry's first bytes. If they are too few to know it, the result is how many are needed for that.
    static func byteCount(beginningWith head: RawSpan, checksum: ChecksumAlgorithm) -> Int {
        let known = EventHeader.byteCount + EntryHeader.nameLengthOffset + MemoryLayout<UInt16>.size
        guard head.byteCount >= known else { return known }
        let name = UInt16(
            littleEndian: head.unsafeLoadUnaligned(
                fromByteOffset: EventHeader.byteCount + EntryHeader.nameLengthOffset, as: UInt16.self))
        let kind = EntryKind(rawValue: head.byte(at: EventHeader.byteCount + EntryHeader.kindOffset))
        // A longer name is an error, and no more bytes are needed to find it.
        return EventHeader.byteCount + EntryHeader.fixedByteCount + min(Int(name), EntryHeader.maxFileNameBytes)
            + (kind?.hasEventPayload == true ? checksum.byteCount : 0)
    }
}
