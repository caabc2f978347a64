import Common

/// The server asks the client to use another plugin. The client answers with a payload that only has that plugin's data.
///
/// Format: "Protocol::AuthSwitchRequest" in the MySQL source documentation.
public struct AuthSwitchRequest: Hashable, Sendable {
    /// First byte of the payload.
    public static let header: UInt8 = 0xfe

    public var plugin: String
    /// The nonce for all later hashes of the password.
    public var nonce: [UInt8]

    public init(plugin: String, nonce: Nonce) {
        self.plugin = plugin
        self.nonce = nonce.bytes
    }

    /// - Throws: ``CodecError``, with `.unsupported` for the one-byte form that asks for the password hash of MySQL 4.0.
    public init(decoding payload: RawSpan) throws(CodecError) {
        var reader = ByteReader(payload)
        let first = try reader.uint8()
        guard first == Self.header else {
            throw CodecError(.invalid, at: 0, "invalid first byte 0x\(String(first, radix: 16)) in an authentication switch request")
        }
        guard !reader.isAtEnd else {
            throw CodecError(.unsupported, at: 1, "the server requests the pre-4.1 password hash, which is not supported")
        }
        plugin = try reader.nullTerminated().string
        nonce = reader.rest().array
        if nonce.last == 0 { nonce.removeLast() }
    }

    /// The payload.
    public func encoded() -> [UInt8] {
        var output = [Self.header]
        output.append(nullTerminatedText: plugin)
        output.append(nullTerminated: nonce)
        return output
    }
}

/// A message of a plugin, from the server.
///
/// Format: "Protocol::AuthMoreData" in the MySQL source documentation.
public struct AuthMoreData: Hashable, Sendable {
    /// First byte of the payload.
    public static let header: UInt8 = 0x01

    public var data: [UInt8]

    public init(_ data: [UInt8]) {
        self.data = data
    }

    /// - Throws: ``CodecError`` if the payload does not begin with 0x01.
    public init(decoding payload: RawSpan) throws(CodecError) {
        var reader = ByteReader(payload)
        let first = try reader.uint8()
        guard first == Self.header else {
            throw CodecError(.invalid, at: 0, "invalid first byte 0x\(String(first, radix: 16)) in an authentication plugin message")
        }
        data = reader.rest().array
    }

    /// The payload.
    public func encoded() -> [UInt8] { [Self.header] + data }
}

/// The single bytes that caching_sha2_password exchanges. Source: "Caching_sha2_password information" in the MySQL source documentation.
public enum CachingSHA2Message {
    /// From the client: asks for the server's public key.
    public static let requestPublicKey: UInt8 = 0x02
    /// From the server: the scramble is right. An OK packet follows.
    public static let fastAuthSuccess: UInt8 = 0x03
    /// From the server: asks for the password itself.
    public static let performFullAuthentication: UInt8 = 0x04
}
