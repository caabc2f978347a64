import MySQLWire
import NIOCore
import NIOSSL
import Networking

/// The meaning of a URL's `ssl-…` options, for every connection of Kingbus and its tools to a server.
extension MySQLURL {
    /// Whether the login asks for TLS.
    package var tlsMode: ClientHandshake.TLSMode {
        switch sslMode {
        case .disabled: .disabled
        case .preferred: .preferred
        case .required, .verifyCA, .verifyIdentity: .required
        }
    }

    /// A handler for TLS that checks the server's certificate as far as the URL demands.
    ///
    /// The files are read for each connection, so that new ones take effect.
    ///
    /// - Throws: ``TLSFileError`` if a file cannot be used.
    package func makeTLSHandler() throws -> NIOSSLClientHandler {
        var configuration = TLSConfiguration.makeClientConfiguration()
        // Some servers do not answer when the client closes TLS, so the client does not wait long.
        configuration.shutdownTimeout = .milliseconds(200)
        switch sslMode {
        case .disabled, .preferred, .required: configuration.certificateVerification = .none
        case .verifyCA: configuration.certificateVerification = .noHostnameVerification
        case .verifyIdentity: configuration.certificateVerification = .fullVerification
        }
        if let sslCA { configuration.trustRoots = .file(sslCA) }
        if let sslCertificate, let sslKey {
            do {
                configuration.certificateChain = try NIOSSLCertificate.fromPEMFile(sslCertificate).map { .certificate($0) }
            } catch { throw TLSFileError(option: "ssl-cert", file: sslCertificate, reason: ConnectionReason.describe(error)) }
            do { configuration.privateKey = .privateKey(try NIOSSLPrivateKey(file: sslKey, format: .pem)) } catch {
                throw TLSFileError(option: "ssl-key", file: sslKey, reason: ConnectionReason.describe(error))
            }
        }
        // SNI is only for names. If the host is an address, the certificate is compared with the address itself.
        let isAddress = SocketAddress(literal: host) != nil
        let context: NIOSSLContext
        do { context = try NIOSSLContext(configuration: configuration) } catch {
            // The key itself was read above.
            if let sslKey, error as? NIOSSLError == .failedToLoadPrivateKey {
                throw TLSFileError(option: "ssl-key", file: sslKey, reason: "it does not belong to the certificate")
            }
            guard let sslCA else { throw error }
            throw TLSFileError(option: "ssl-ca", file: sslCA, reason: ConnectionReason.describe(error))
        }
        return try NIOSSLClientHandler(context: context, serverHostname: isAddress ? nil : host)
    }
}

/// A file that a URL names for TLS, and that cannot be used.
package struct TLSFileError: Error, Hashable, Sendable, CustomStringConvertible {
    /// The URL's option that names the file, such as `ssl-ca`.
    package var option: String
    package var file: String
    package var reason: String

    package var description: String { "\(option)=\(file) cannot be used: \(reason)" }
}
