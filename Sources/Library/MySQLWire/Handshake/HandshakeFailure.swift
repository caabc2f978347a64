import Common

/// Why a login to a server failed. The owner of the connection adds the server's address.
public struct HandshakeFailure: Error, Hashable, Sendable {
    public enum Code: Hashable, Sendable {
        /// The server refused the login, with this number: 1045 for a wrong password, 1040 for too many connections.
        case refused(ErrorCode)
        /// The server refuses connections without compression. It offers compression, and the client has not asked for it.
        case compressionRequired
        /// TLS is required here and the server does not offer it.
        case tlsUnavailable
        /// The server requires a plugin or a protocol that is not supported here.
        case unsupported
        /// A packet is incomplete, or violates its format.
        case malformed
        /// The server sent a packet that has no meaning at this point of the login.
        case unexpected
        /// The password could not be encrypted with the server's key.
        case encryption
    }

    public var code: Code
    /// What happened, as a phrase without secrets.
    public var reason: String
    /// Whether a node has refused the login because the client has no certificate.
    package private(set) var needsCertificate: Bool = false

    /// The SQL state of that refusal. Its class and the error's number are those of any refused login, because other clients decide by them.
    static let missingCertificateState = "28K01"

    public init(_ code: Code, _ reason: String) {
        self.code = code
        self.reason = reason
    }

    init(_ error: CodecError) {
        self.init(error.code == .unsupported ? .unsupported : .malformed, error.description)
    }

    init(_ packet: ErrorPacket) {
        self.init(.refused(packet.code), "\(packet.message) (error \(packet.code.rawValue))")
        needsCertificate = packet.sqlState == Self.missingCertificateState
    }
}

extension HandshakeFailure: CustomStringConvertible {
    public var description: String { reason }
}
