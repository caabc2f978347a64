/// Returns the body of a whole event: the bytes between its header and its checksum.
///
/// - Parameters:
///   - event: The event from its header to its last byte, including the checksum, and nothing after it.
///   - type: The type that the event must have.
/// - Returns: The body, not copied.
/// - Throws: `invalid` if the event has another type, or if its length differs from the one in its header; `truncated` if the event is
///   too short for a checksum.
@inline(__always)
@_lifetime(copy event)
func eventBody(_ event: RawSpan, is type: EventType, checksum: ChecksumAlgorithm) throws(CodecError) -> RawSpan {
    let header = try EventHeader(decoding: event)
    guard header.type == type else { throw .expected(type, found: header.type) }
    return try eventBody(event, header: header, checksum: checksum)
}

@inline(__always)
@_lifetime(copy event)
func eventBody(_ event: RawSpan, header: EventHeader, checksum: ChecksumAlgorithm) throws(CodecError) -> RawSpan {
    guard Int(header.eventLength) == event.byteCount else { throw .eventLength(header.eventLength, found: event.byteCount) }
    let end = event.byteCount - checksum.byteCount
    guard end >= EventHeader.byteCount else { throw .noRoomForChecksum(at: event.byteCount) }
    return event.extracting(EventHeader.byteCount..<end)
}

/// The errors are made apart from the checks, so that the checks are small enough to be inlined.
extension CodecError {
    @inline(never)
    static func expected(_ type: EventType, found: EventType) -> CodecError {
        CodecError(.invalid, at: EventHeader.typeOffset, "expected \(type), found \(found)")
    }

    @inline(never)
    static func eventLength(_ length: UInt32, found byteCount: Int) -> CodecError {
        CodecError(
            length > byteCount ? .truncated : .invalid, at: EventHeader.eventLengthOffset,
            "the event header specifies \(length) bytes, but the event has \(byteCount)")
    }

    @inline(never)
    static func noRoomForChecksum(at offset: Int) -> CodecError {
        CodecError(.truncated, at: offset, "the event is too short for its checksum")
    }
}
