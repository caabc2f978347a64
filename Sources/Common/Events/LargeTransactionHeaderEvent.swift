/// LARGE_TRANSACTION_HEADER: the position of the last event of a large transaction that has a file of its own. With it, recovery does
/// not have to read the whole transaction. The event is ignorable and does not belong to a transaction.
///
/// Source: `Large_transaction_header_event` in MySQL's `large_transaction_header_event.h`.
public struct LargeTransactionHeaderEvent: Hashable, Sendable {
    /// The only version of the body that exists.
    public static let version: UInt8 = 1

    /// Where in this file the transaction's last event begins, in bytes.
    public var endingOffset: UInt64
    /// The type of the transaction's last event.
    public var endingType: EventType
    /// Bytes of padding before the transaction.
    public var paddingByteCount: Int

    /// Reads an event, or only its beginning: the padding may be long.
    ///
    /// - Throws: `unsupported` for another version of the body.
    public init(decoding event: RawSpan, checksum: ChecksumAlgorithm) throws(CodecError) {
        let head = try EventHead(decoding: event, is: .largeTransactionHeader, checksum: checksum)
        var reader = ByteReader(head.body)
        let version = try reader.uint8()
        guard version == Self.version else {
            throw CodecError(
                .unsupported, at: EventHeader.byteCount,
                "unsupported LARGE_TRANSACTION_HEADER version \(version) (expected \(Self.version))")
        }
        endingOffset = try reader.uint64()
        endingType = EventType(rawValue: try reader.uint8())
        paddingByteCount = head.bodyByteCount - reader.offset
    }
}
