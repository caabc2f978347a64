import Common

/// Replaces a compressed transaction with its events, for a reader that does not know compression.
///
/// The events are as the source would have written them without compression. But all have the end position of the compressed event, because
/// a reader cannot continue at any other. The largest of them must fit into memory.
final class PayloadExpansion {
    /// Larger events are refused.
    static let maxEventBytes = 64 << 20

    private var reader: TransactionPayloadReader
    private let checksum: ChecksumAlgorithm
    private let endPosition: UInt32
    /// Compressed bytes that have not been read yet.
    private(set) var compressedBytesLeft: UInt64
    /// The event that ``next(_:)`` has made.
    private(set) var event: [UInt8] = []
    /// There are no more events.
    private(set) var isAtEnd = false

    /// - Parameters:
    ///   - checksum: how the events end.
    ///   - endPosition: where the compressed event ends in the upstream's file.
    init(_ payload: borrowing TransactionPayloadEvent, checksum: ChecksumAlgorithm, endPosition: UInt64) throws(CodecError) {
        reader = try TransactionPayloadReader(payload, maxEventBytes: Self.maxEventBytes)
        compressedBytesLeft = payload.payloadSize
        self.checksum = checksum
        self.endPosition = UInt32(truncatingIfNeeded: endPosition)
    }

    /// Makes the next event.
    ///
    /// - Parameter input: the next compressed bytes; none if all were read.
    /// - Returns: the header of the event; nil if more input is needed, or at the end.
    func next(_ input: inout ByteReader) throws(CodecError) -> EventHeader? {
        let before = input.remaining
        let step = try reader.next(&input)
        compressedBytesLeft -= UInt64(before - input.remaining)
        guard case .event(var header) = step else {
            isAtEnd = step == .end
            return nil
        }
        header.eventLength += UInt32(checksum.byteCount)
        header.endPosition = endPosition
        event.removeAll(keepingCapacity: true)
        event.reserveCapacity(Int(header.eventLength))
        header.encode(into: &event)
        event.append(reader.event.extracting(droppingFirst: EventHeader.byteCount))
        if checksum == .crc32 { event.append(littleEndian: eventChecksum(of: event.span.bytes)) }
        return header
    }
}
