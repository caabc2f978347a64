import Common

/// A request to execute a prepared statement with these values for its parameters.
///
/// Format: COM_STMT_EXECUTE in the MySQL source documentation. It has no query attributes, because Kingbus never sets
/// CLIENT_QUERY_ATTRIBUTES.
public struct StatementExecuteCommand: Hashable, Sendable {
    /// The encoding of a value. Source: `include/field_types.h`. A second byte has a flag for unsigned numbers.
    public struct ParameterType: Hashable, Sendable {
        public var type: UInt8
        public var isUnsigned: Bool

        private static let unsignedFlag: UInt8 = 0x80

        init(reading reader: inout ByteReader) throws(CodecError) {
            type = try reader.uint8()
            isUnsigned = try reader.uint8() & Self.unsignedFlag != 0
        }
    }

    public var values: [SQLValue]
    /// The types of the values. Pass them to the next execution, because clients send them only once.
    public var types: [ParameterType]

    /// - Parameters:
    ///   - payload: the bytes after the statement's id.
    ///   - parameterCount: how many values the statement takes.
    ///   - known: the types of the last execution; empty for the first.
    /// - Throws: ``CodecError`` if the bytes end early, or a value has a type that does not exist.
    public init(decoding payload: RawSpan, parameterCount: Int, known: [ParameterType]) throws(CodecError) {
        var reader = ByteReader(payload)
        // The cursor type, and a count that is always 1. The cursor type is ignored: if the server opens no cursor, the client reads all
        // rows from the answer.
        try reader.skip(5)
        values = []
        types = known
        guard parameterCount > 0 else { return }
        let nulls = try reader.bytes((parameterCount + 7) / 8).array
        if try reader.uint8() != 0 {
            types = []
            for _ in 0..<parameterCount { types.append(try ParameterType(reading: &reader)) }
        }
        guard types.count == parameterCount else {
            throw CodecError(.invalid, at: reader.offset, "a prepared statement was executed without parameter types")
        }
        for (index, type) in types.enumerated() {
            let isNull = nulls[index / 8] & (1 << UInt8(index % 8)) != 0
            values.append(isNull ? .null : try Self.value(type, &reader))
        }
    }

    private static func value(_ type: ParameterType, _ reader: inout ByteReader) throws(CodecError) -> SQLValue {
        switch type.type {
        case 1:
            let byte = try reader.uint8()
            return .integer(type.isUnsigned ? Int64(byte) : Int64(Int8(bitPattern: byte)))
        case 2, 13:
            let number = try reader.uint16()
            return .integer(type.isUnsigned ? Int64(number) : Int64(Int16(bitPattern: number)))
        case 3, 9:
            let number = try reader.uint32()
            return .integer(type.isUnsigned ? Int64(number) : Int64(Int32(bitPattern: number)))
        case 8:
            let number = try reader.uint64()
            return type.isUnsigned ? SQLValue(number) : .integer(Int64(bitPattern: number))
        case 4: return .decimal("\(Float(bitPattern: try reader.uint32()))")
        case 5: return .decimal("\(Double(bitPattern: try reader.uint64()))")
        case 6: return .null
        case 0, 246: return .decimal(try reader.lengthEncodedBytes().string)
        case 15, 16, 245, 247...255: return .text(try reader.lengthEncodedBytes().string)
        // Dates and times are not supported, because no statement that Kingbus answers compares them.
        default:
            throw CodecError(
                .unsupported, at: reader.offset,
                "date, time or unknown parameter types in prepared statements (MySQL type code \(type.type)); send the value as a string")
        }
    }
}
