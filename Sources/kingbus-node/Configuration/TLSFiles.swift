import NIOSSL
import Networking
import NodeBase

extension NodeConfiguration.TLSFiles {
    /// A server's TLS settings with these files.
    func serverConfiguration() throws -> TLSConfiguration {
        let chain: [NIOSSLCertificateSource]
        let privateKey: NIOSSLPrivateKey
        do { chain = try NIOSSLCertificate.fromPEMFile(certificate).map { .certificate($0) } } catch {
            throw NodeError("the certificate \(certificate) cannot be used: \(ConnectionReason.describe(error))")
        }
        do { privateKey = try NIOSSLPrivateKey(file: key, format: .pem) } catch {
            throw NodeError("the key \(key) cannot be used: \(ConnectionReason.describe(error))")
        }
        var configuration = TLSConfiguration.makeServerConfiguration(certificateChain: chain, privateKey: .privateKey(privateKey))
        // Like MySQL since 8.0.28: older versions of TLS are not secure.
        configuration.minimumTLSVersion = .tlsv12
        do { _ = try NIOSSLContext(configuration: configuration) } catch {
            throw NodeError("the key \(key) does not match the certificate \(certificate)")
        }
        return configuration
    }
}
