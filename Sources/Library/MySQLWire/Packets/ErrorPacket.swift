import Common

/// The server's answer to a command or a login that has failed.
///
/// Format: ERR_Packet in the MySQL source documentation (Generic Response Packets).
public struct ErrorPacket: Error, Hashable, Sendable {
    /// First byte of the payload.
    public static let header: UInt8 = 0xff
    /// The most bytes of a message that clients keep, MYSQL_ERRMSG_SIZE in `include/mysql_com.h`. Longer messages are cut here.
    public static let maxMessageBytes = 511
    private static let sqlStateMarker = UInt8(ascii: "#")
    private static let sqlStateByteCount = 5

    public var code: ErrorCode
    /// Five characters, or empty if the peer sent none.
    public var sqlState: String
    public var message: String

    /// An error with the SQLSTATE that belongs to its number.
    public init(_ code: ErrorCode, _ message: String) {
        self.init(code: code, sqlState: code.sqlState.description, message: message)
    }

    public init(code: ErrorCode, sqlState: String, message: String) {
        self.code = code
        self.sqlState = sqlState
        self.message = message
    }

    /// Reads packets with and without a SQLSTATE. A server sends none before it knows the client's capabilities.
    ///
    /// - Throws: ``CodecError`` if the payload does not begin with 0xff or ends early.
    public init(decoding payload: RawSpan) throws(CodecError) {
        var reader = ByteReader(payload)
        let first = try reader.uint8()
        guard first == Self.header else {
            throw CodecError(.invalid, at: 0, "invalid first byte 0x\(String(first, radix: 16)) in an error packet")
        }
        code = ErrorCode(rawValue: try reader.uint16())
        sqlState = ""
        if reader.remaining > 0, payload.byte(at: reader.offset) == Self.sqlStateMarker {
            try reader.skip(1)
            sqlState = try reader.bytes(Self.sqlStateByteCount).string
        }
        message = reader.rest().string
    }

    /// The payload for a peer with these capabilities. Before the peer's first packet, no capabilities are known.
    public func encoded(for capabilities: CapabilityFlags) -> [UInt8] {
        var output = [Self.header]
        output.append(littleEndian: code.rawValue)
        if capabilities.contains(.protocol41) {
            let state = sqlState.utf8.count == Self.sqlStateByteCount ? sqlState : code.sqlState.description
            output.append(Self.sqlStateMarker)
            output.append(contentsOf: state.utf8)
        }
        output.append(contentsOf: Self.clipped(message))
        return output
    }

    /// The part of the text that clients keep, without an incomplete character at its end.
    private static func clipped(_ message: String) -> [UInt8] {
        var bytes = Array(message.utf8.prefix(maxMessageBytes + 1))
        guard bytes.count > maxMessageBytes else { return bytes }
        // Removes the one byte that is too many, and the other bytes of its character.
        while let last = bytes.popLast(), UTF8.isContinuation(last) {}
        return bytes
    }
}
