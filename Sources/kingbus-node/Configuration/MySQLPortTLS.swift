import NIOSSL
import Networking
import NodeBase

extension NodeConfiguration {
    /// TLS for the MySQL port. Without `--mysql-tls-cert`, the node creates its own certificate.
    ///
    /// With `--mysql-tls-ca`, clients are asked for a certificate. One that the authority has not signed ends the connection. A client without
    /// a certificate can continue here: `ServerHandshake` refuses it, with an error that the client can show.
    func mysqlContext() throws -> NIOSSLContext {
        var tls = try mysqlTLS?.serverConfiguration() ?? SelfSignedCertificate.serverConfiguration()
        if let mysqlAuthority {
            let authorities: [NIOSSLCertificate]
            do { authorities = try NIOSSLCertificate.fromPEMFile(mysqlAuthority) } catch {
                throw NodeError("--mysql-tls-ca \(mysqlAuthority) cannot be used: \(ConnectionReason.describe(error))")
            }
            guard !authorities.isEmpty else { throw NodeError("--mysql-tls-ca \(mysqlAuthority) does not contain a certificate") }
            tls.trustRoots = .certificates(authorities)
            tls.certificateVerification = .optionalVerification
        }
        return try NIOSSLContext(configuration: tls)
    }
}
