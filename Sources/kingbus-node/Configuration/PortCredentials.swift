import Common
import NIOSSL
import NodeAdmin
import NodeBase
import NodePeers

/// The tokens and certificates of the ports, read from the files that the options name.
struct PortCredentials {
    let tokens: AdminTokens
    /// Nil for a port without TLS.
    let adminTLS: TLSConfiguration?
    /// Nil if the options name no file for the port. The node then creates its own certificate.
    let mysqlTLS: NIOSSLContext?
    /// Nil for a port without TLS.
    let peerTLS: PeerTLS?

    /// - Throws: ``NodeError`` for the first file that cannot be used.
    init(_ configuration: NodeConfiguration) throws {
        tokens = try AdminTokens(configuration)
        adminTLS = try configuration.adminTLS.map { try $0.serverConfiguration() }
        let hasFiles = configuration.mysqlTLS != nil || configuration.mysqlAuthority != nil
        mysqlTLS = try hasFiles ? configuration.mysqlContext() : nil
        peerTLS = try configuration.peerTLS.map { try PeerTLS($0) }
    }
}

extension AdminTokens {
    /// The tokens in the files that the configuration names.
    ///
    /// - Throws: ``NodeError`` if a file contains no token.
    init(_ configuration: NodeConfiguration) throws(NodeError) {
        self.init(
            full: try Self.token(configuration.adminToken, "admin-token-file"),
            read: try Self.token(configuration.adminReadToken, "admin-read-token-file"))
    }

    private static func token(_ secret: SecretBytes?, _ option: String) throws(NodeError) -> AdminToken? {
        guard let secret else { return nil }
        guard let token = AdminToken(secret.withBytes { Array($0) }) else {
            throw NodeError("--\(option) does not contain a valid token: expected one line of visible ASCII characters")
        }
        return token
    }
}

extension PeerTLS {
    init(_ files: NodeConfiguration.PeerTLSFiles) throws {
        try self.init(certificate: files.certificate, key: files.key, authority: files.authority)
    }
}
