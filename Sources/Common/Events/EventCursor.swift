/// Reads binlog events that follow each other in memory.
///
///     var cursor = EventCursor(bytes)
///     while let header = try cursor.next() { … cursor.event … }
public struct EventCursor: ~Escapable {
    @usableFromInline let bytes: RawSpan
    /// Where the current event begins, in bytes.
    @inlinable public var start: Int { first }
    @usableFromInline var first = 0
    @usableFromInline var end = 0

    @_lifetime(copy bytes)
    public init(_ bytes: RawSpan) { self.bytes = bytes }

    /// The current event: header, body and checksum.
    public var event: RawSpan {
        @inlinable @_lifetime(copy self) get { bytes.extracting(first..<end) }
    }

    /// Moves to the next event. Returns nil after the last one.
    ///
    /// - Throws: ``CodecError`` if the bytes end inside an event, or if the event length in a header is less than the length of the header.
    @inlinable @inline(__always)
    public mutating func next() throws(CodecError) -> EventHeader? {
        first = end
        if first == bytes.byteCount { return nil }
        let header = try EventHeader(decoding: bytes.extracting(first..<bytes.byteCount))
        guard Int(header.eventLength) <= bytes.byteCount - first else { throw truncated(header) }
        end = first + Int(header.eventLength)
        return header
    }

    @usableFromInline @inline(never)
    func truncated(_ header: EventHeader) -> CodecError {
        CodecError(
            .truncated, at: first, "an event of \(header.eventLength) bytes is truncated: only \(bytes.byteCount - first) bytes remain")
    }
}
