import Foundation
import MySQLClient
import MySQLWire
import NIOCore
import NIOEmbedded
import NIOSSL
import Testing

@testable import NodeUpstream

/// Why a login to an upstream fails, and which certificate the node presents there.
@Suite struct UpstreamLoginTests {
    @Test(
        arguments: [
            (1045, "access_denied", .refused), (3955, "login_failed", .refused), (3118, "login_failed", .refused),
            (1129, "login_failed", .refused), (1053, "login_failed", .retry), (1040, "too_many_connections", .retry),
            (1203, "too_many_connections", .retry), (1226, "too_many_connections", .retry),
        ] as [(UInt16, String, UpstreamFailure.Kind)])
    func `a server that refuses the account is asked more and more slowly, and the hint says so`(
        number: UInt16, code: String, kind: UpstreamFailure.Kind
    ) {
        let failure = UpstreamFailure(
            login: HandshakeFailure(.refused(ErrorCode(rawValue: number)), "no"), as: "repl", at: "db1:3306")
        #expect((failure.code, failure.kind) == (code, kind))
        #expect(failure.message.contains("db1:3306") && failure.message.hasSuffix("no"))
        #expect(failure.hint.contains("up to a minute") == (kind == .refused))
        #expect(failure.hint.contains("host_cache") == (number == 1129))
    }

    /// Passes a function that writes a certificate and a key to files, and returns a URL with their paths. The files are removed after the test.
    private func withFiles(_ body: ((_ certificate: String, _ key: String) throws -> MySQLURL) throws -> Void) throws {
        let folder = FileManager.default.temporaryDirectory.appending(path: "kingbus-login-\(UInt64.random(in: .min ... .max))")
        try FileManager.default.createDirectory(at: folder, withIntermediateDirectories: true)
        defer { try? FileManager.default.removeItem(at: folder) }
        try body { certificate, key in
            for (name, text) in [("cert.pem", certificate), ("key.pem", key)] where !text.isEmpty {
                try text.write(to: folder.appending(path: name), atomically: true, encoding: .utf8)
            }
            let path = folder.path
            return try MySQLURL(parsing: "mysql://r@127.0.0.1?ssl-mode=required&ssl-cert=\(path)/cert.pem&ssl-key=\(path)/key.pem")
        }
    }

    @Test func `a server that asks for a client certificate gets the one of the URL`() throws {
        try withFiles { makeURL in
            let url = try makeURL(PeerCertificates.certificate, PeerCertificates.key)
            let certificate = try NIOSSLCertificate(bytes: Array(PeerCertificates.certificate.utf8), format: .pem)
            var configuration = TLSConfiguration.makeServerConfiguration(
                certificateChain: [.certificate(certificate)],
                privateKey: .privateKey(try NIOSSLPrivateKey(bytes: Array(PeerCertificates.key.utf8), format: .pem)))
            configuration.trustRoots = .certificates([
                try NIOSSLCertificate(bytes: Array(PeerCertificates.authority.utf8), format: .pem)
            ])
            configuration.certificateVerification = .noHostnameVerification
            let server = EmbeddedChannel(handler: NIOSSLServerHandler(context: try NIOSSLContext(configuration: configuration)))
            let client = EmbeddedChannel(handler: try url.makeTLSHandler())
            for channel in [server, client] { channel.connect(to: try SocketAddress(ipAddress: "10.0.0.1", port: 1), promise: nil) }
            for _ in 0..<6 {
                for (from, to) in [(client, server), (server, client)] {
                    from.embeddedEventLoop.run()
                    while let buffer = try from.readOutbound(as: ByteBuffer.self) { try to.writeInbound(buffer) }
                }
            }
            #expect(try server.pipeline.syncOperations.nioSSL_peerCertificate() == certificate)
            for channel in [server, client] {
                channel.close(promise: nil)
                channel.embeddedEventLoop.advanceTime(by: .seconds(10))
            }
        }
    }

    @Test(arguments: [
        ("", PeerCertificates.key, "ssl-cert"), (PeerCertificates.certificate, "", "ssl-key"),
        (PeerCertificates.certificate, "nonsense", "ssl-key"), (PeerCertificates.certificate, PeerCertificates.foreignKey, "ssl-key"),
    ])
    func `a file of the URL that cannot be used is named`(certificate: String, key: String, option: String) throws {
        try withFiles { makeURL in
            let url = try makeURL(certificate, key)
            let error = #expect(throws: TLSFileError.self) { try url.makeTLSHandler() }
            #expect(error?.option == option)
            #expect(error?.reason.contains("OPENSSL") == false)
        }
    }
}
