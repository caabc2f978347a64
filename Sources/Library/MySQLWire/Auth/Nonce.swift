import CLibcrypto
import Common

/// The 20 random bytes that a server sends for each connection. Clients mix them with the password, so that a recorded login cannot be used
/// for another connection.
public struct Nonce: Hashable, Sendable {
    /// SCRAMBLE_LENGTH in `include/mysql_com.h`.
    public static let byteCount = 20

    public let bytes: [UInt8]

    /// - Throws: ``CodecError`` if there are not exactly 20 bytes.
    public init(_ bytes: [UInt8]) throws(CodecError) {
        guard bytes.count == Self.byteCount else {
            throw CodecError(.invalid, at: 0, "a nonce has \(bytes.count) bytes instead of \(Self.byteCount)")
        }
        self.bytes = bytes
    }

    /// Makes a new nonce from random bytes of libcrypto. No byte is zero, because a zero byte ends a string on the wire. All bytes are
    /// ASCII, as in MySQL's own nonces.
    ///
    /// - Throws: ``CryptoError`` if libcrypto cannot make random bytes.
    public static func random() throws(CryptoError) -> Nonce {
        var bytes = [UInt8](repeating: 0, count: byteCount)
        guard RAND_bytes(&bytes, CInt(byteCount)) == 1 else { throw CryptoError("generate random bytes") }
        return Nonce(unchecked: bytes.map { 1 + $0 % 127 })
    }

    private init(unchecked bytes: [UInt8]) {
        self.bytes = bytes
    }
}

/// An operation of libcrypto has failed.
public struct CryptoError: Error, Hashable, Sendable {
    /// The operation that failed, as a phrase: "read a public key".
    public var operation: String
    /// The error message of libcrypto.
    public var reason: String

    /// Takes the oldest error off the thread's queue in libcrypto and clears the rest.
    init(_ operation: String) {
        self.operation = operation
        let code = ERR_get_error()
        ERR_clear_error()
        var text = [CChar](repeating: 0, count: 256)
        ERR_error_string_n(code, &text, text.count)
        reason = code == 0 ? "no reason given" : String(decoding: text.prefix { $0 != 0 }.map { UInt8(bitPattern: $0) }, as: UTF8.self)
    }

    /// An error for which libcrypto has no message of its own.
    public init(operation: String, reason: String) {
        self.operation = operation
        self.reason = reason
    }
}

extension CryptoError: CustomStringConvertible {
    public var description: String { "cannot \(operation): \(reason)" }
}
