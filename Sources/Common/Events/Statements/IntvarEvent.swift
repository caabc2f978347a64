/// INTVAR: an integer that the next statement depends on.
///
/// Source: `Intvar_event` in MySQL's `statement_events.h`.
public struct IntvarEvent: Hashable, Sendable {
    public enum Variable: UInt8, Hashable, Sendable {
        /// The value of LAST_INSERT_ID().
        case lastInsertID = 1
        /// The value for the AUTO_INCREMENT column.
        case insertID = 2
    }

    public var variable: Variable
    public var value: UInt64

    /// Reads a whole event.
    public init(decoding event: RawSpan, checksum: ChecksumAlgorithm) throws(CodecError) {
        var reader = ByteReader(try eventBody(event, is: .intvar, checksum: checksum))
        let number = try reader.uint8()
        guard let variable = Variable(rawValue: number) else {
            throw CodecError(.invalid, at: EventHeader.byteCount, "invalid INTVAR event subtype \(number)")
        }
        self.variable = variable
        value = try reader.uint64()
    }
}
