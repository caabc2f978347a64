/// An event, or only its beginning. A consumer that prints a large event does not need all of its bytes.
struct EventHead: ~Escapable {
    let header: EventHeader
    /// The body, or the part of it that is in the given bytes, without the checksum.
    let body: RawSpan
    /// Bytes of the whole body.
    let bodyByteCount: Int

    /// Whether ``body`` is the whole body.
    var isComplete: Bool { body.byteCount == bodyByteCount }

    /// - Parameters:
    ///   - event: The event from its header on. Its end may be missing, but no other bytes may follow it.
    ///   - checksum: The checksum that the whole event ends with.
    /// - Throws: `invalid` if bytes follow the event's end; `truncated` if the event is too short for a checksum.
    @inline(__always)
    @_lifetime(copy event)
    init(decoding event: RawSpan, checksum: ChecksumAlgorithm) throws(CodecError) {
        header = try EventHeader(decoding: event)
        guard event.byteCount <= Int(header.eventLength) else { throw .eventLength(header.eventLength, found: event.byteCount) }
        bodyByteCount = Int(header.eventLength) - EventHeader.byteCount - checksum.byteCount
        guard bodyByteCount >= 0 else { throw .noRoomForChecksum(at: event.byteCount) }
        let end = min(event.byteCount, EventHeader.byteCount + bodyByteCount)
        body = event.extracting(EventHeader.byteCount..<end)
    }

    @inline(__always)
    @_lifetime(copy event)
    init(decoding event: RawSpan, is type: EventType, checksum: ChecksumAlgorithm) throws(CodecError) {
        try self.init(decoding: event, checksum: checksum)
        guard header.type == type else { throw .expected(type, found: header.type) }
    }
}
