import Glibc
import NIOCore
import NIOPosix
import NIOSSL

/// Why a connection failed or a port cannot be opened, in words for the user. NIO's own descriptions name types, functions and files.
package enum ConnectionReason {
    /// - Returns: a phrase, without a full stop.
    package static func describe(_ error: any Error) -> String {
        switch error {
        case let error as NIOConnectionError:
            // If the host has several addresses, such as ::1 and 127.0.0.1, the last one is reported.
            return error.connectionErrors.last.map { describe($0.error) } ?? "\(LookupError.unknownName)"
        case is SocketAddressError.UnknownHost: return "\(LookupError.unknownName)"
        case let error as KnownAddressError: return "\(error.lookup), and at its last known address: \(describe(error.connection))"
        case let error as IOError: return String(cString: strerror(error.errnoCode)).lowercased()
        case ChannelError.connectTimeout(let time): return "no response within \(Double(time.nanoseconds) / 1e9) s"
        case ChannelError.ioOnClosedChannel, ChannelError.alreadyClosed, ChannelError.eof: return "connection closed"
        // Servers that are stopped do not close TLS properly.
        case NIOSSLError.uncleanShutdown: return "the server closed the connection"
        case NIOSSLError.noSuchFilesystemObject: return "no such file"
        case NIOSSLError.failedToLoadCertificate: return "the file contains no readable PEM certificate"
        case NIOSSLError.failedToLoadPrivateKey: return "the file contains no PEM private key that is readable without a passphrase"
        case let error as NIOSSLExtraError where error == .failedToValidateHostname: return "the server's certificate is for another host"
        case is NIOSSLError, is BoringSSLError, is NIOSSLExtraError: return describeTLS(tlsName(of: error))
        default: return "\(error)"
        }
    }

    /// Whether the host's machine has answered, for each of its addresses, that nothing listens at the port.
    package static func isRefusal(_ error: any Error) -> Bool {
        guard let error = error as? NIOConnectionError else { return (error as? IOError)?.errnoCode == ECONNREFUSED }
        return !error.connectionErrors.isEmpty && error.connectionErrors.allSatisfy { isRefusal($0.error) }
    }

    private static func describeTLS(_ name: String) -> String {
        switch name {
        case "CERTIFICATE_VERIFY_FAILED":
            "the server's certificate is not signed by a trusted CA, has expired, or is not valid yet"
        case "WRONG_VERSION_NUMBER": "the server does not speak TLS"
        // An alert is the server's own reason.
        case _ where name.contains("ALERT"): "the server rejected TLS with this client (\(name))"
        default: "TLS failed: \(name)"
        }
    }

    /// The name that BoringSSL gives an error, such as `CERTIFICATE_VERIFY_FAILED`. The description also names its source files.
    ///
    /// - Returns: the whole description if there is no such name in it.
    package static func tlsName(of error: any Error) -> String {
        let (description, prefix) = ("\(error)", "OPENSSL_internal:")
        guard let start = description.firstRange(of: prefix)?.upperBound else { return description }
        return String(description[start...].prefix { $0 == "_" || $0.isLetter || $0.isNumber })
    }
}
