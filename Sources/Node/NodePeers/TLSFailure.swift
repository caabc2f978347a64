import NIOSSL
import Networking

/// Explains why a TLS connection between nodes failed.
enum TLSFailure {
    /// Whether the other side has closed the connection without ending TLS, or during the TLS handshake.
    static func isEnd(_ error: any Error) -> Bool {
        switch error as? NIOSSLError {
        case .uncleanShutdown: true
        case .handshakeFailed(.sslError(let errors)): errors.contains(.eofDuringHandshake)
        default: false
        }
    }

    /// - Returns: a phrase, without a full stop.
    static func describe(_ error: any Error) -> String {
        guard error is NIOSSLError || error is BoringSSLError || error is NIOSSLExtraError else { return ConnectionReason.describe(error) }
        let name = ConnectionReason.tlsName(of: error)
        switch name {
        case "CERTIFICATE_VERIFY_FAILED":
            return "its certificate was not signed by a CA in --peer-tls-ca, has expired, or is not valid yet"
        case "PEER_DID_NOT_RETURN_A_CERTIFICATE": return "it has no certificate: use --peer-tls-cert on every node"
        case "WRONG_VERSION_NUMBER", "HTTP_REQUEST", "HTTPS_PROXY_REQUEST": return "it does not use TLS: use --peer-tls-cert on every node"
        case _ where ["UNKNOWN_CA", "BAD_CERTIFICATE", "CERTIFICATE_UNKNOWN"].contains { name.hasSuffix("ALERT_" + $0) }:
            return "it rejects this node (\(name)): is this node's --peer-tls-cert signed by a CA in the other node's --peer-tls-ca?"
        // The TLS alert that the other side sends before it closes the connection.
        case _ where name.contains("ALERT"): return "it rejects this node (\(name))"
        default: return "TLS failed: \(name)"
        }
    }
}
