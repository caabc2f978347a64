import NIOSSL
import NodeBase

/// A certificate without an authority, created at each start. MySQL's replicas and clients require encryption by default, but do not verify
/// the server unless they are configured to.
enum SelfSignedCertificate {
    /// A server's TLS settings with a new key.
    ///
    /// - Throws: ``NodeError`` if libcrypto fails.
    static func serverConfiguration() throws -> TLSConfiguration {
        do {
            let made = try Certificate(name: "Kingbus auto-generated")
            var configuration = TLSConfiguration.makeServerConfiguration(
                certificateChain: [.certificate(try NIOSSLCertificate(bytes: Array(made.pem.utf8), format: .pem))],
                privateKey: .privateKey(try NIOSSLPrivateKey(bytes: Array(made.key.utf8), format: .pem)))
            configuration.minimumTLSVersion = .tlsv12
            return configuration
        } catch {
            throw NodeError(
                "failed to generate a certificate for the MySQL port: \(error); specify one with --mysql-tls-cert and --mysql-tls-key")
        }
    }
}
