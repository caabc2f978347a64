import NIOSSL
import Networking
import NodeBase

/// Mutual TLS between nodes.
///
/// Both sides present a certificate, and check that the CA has signed the other one. Host names are not checked. So every certificate of
/// this CA is accepted as a member's, and the CA must not sign any others.
package struct PeerTLS: Sendable {
    let client: NIOSSLContext
    let server: NIOSSLContext

    /// - Parameters: paths of PEM files: the node's certificate with its chain, its key, and the CA's certificates.
    /// - Throws: `NodeError` with the option to correct.
    package init(certificate: String, key: String, authority: String) throws {
        let chain: [NIOSSLCertificateSource]
        let privateKey: NIOSSLPrivateKey
        let roots: [NIOSSLCertificate]
        do { chain = try NIOSSLCertificate.fromPEMFile(certificate).map { .certificate($0) } } catch {
            throw NodeError("the certificate \(certificate) cannot be used: \(ConnectionReason.describe(error)); check --peer-tls-cert")
        }
        do { privateKey = try NIOSSLPrivateKey(file: key, format: .pem) } catch {
            throw NodeError("the key \(key) cannot be used: \(ConnectionReason.describe(error)); check --peer-tls-key")
        }
        do { roots = try NIOSSLCertificate.fromPEMFile(authority) } catch {
            throw NodeError("the CA certificate \(authority) cannot be used: \(ConnectionReason.describe(error)); check --peer-tls-ca")
        }
        guard !chain.isEmpty, !roots.isEmpty else {
            throw NodeError("\(chain.isEmpty ? certificate : authority) contains no certificate; check --peer-tls-cert and --peer-tls-ca")
        }
        var client = TLSConfiguration.makeClientConfiguration()
        client.certificateChain = chain
        client.privateKey = .privateKey(privateKey)
        client.trustRoots = .certificates(roots)
        client.certificateVerification = .noHostnameVerification
        client.minimumTLSVersion = .tlsv12
        var server = TLSConfiguration.makeServerConfiguration(certificateChain: chain, privateKey: .privateKey(privateKey))
        server.trustRoots = .certificates(roots)
        server.certificateVerification = .noHostnameVerification
        server.minimumTLSVersion = .tlsv12
        do {
            self.client = try NIOSSLContext(configuration: client)
            self.server = try NIOSSLContext(configuration: server)
        } catch {
            throw NodeError("the key \(key) does not match the certificate \(certificate); check --peer-tls-cert and --peer-tls-key")
        }
    }
}
