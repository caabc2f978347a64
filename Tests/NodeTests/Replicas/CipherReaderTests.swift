import NIOCore
import NIOEmbedded
import NIOSSL
import Testing

@testable import NodeServing
@testable import kingbus_node

@Suite struct CipherReaderTests {
    /// The cipher that the server's handler reports after a handshake with a client of this configuration.
    private func cipher(_ configure: (inout TLSConfiguration) -> Void) throws -> String? {
        var configuration = TLSConfiguration.makeClientConfiguration()
        configuration.certificateVerification = .none
        configure(&configuration)
        let reader = CipherReader()
        let server = EmbeddedChannel(handlers: [
            reader, NIOSSLServerHandler(context: try NIOSSLContext(configuration: SelfSignedCertificate.serverConfiguration())),
        ])
        let client = EmbeddedChannel(
            handler: try NIOSSLClientHandler(context: NIOSSLContext(configuration: configuration), serverHostname: nil))
        for channel in [server, client] { channel.connect(to: try SocketAddress(ipAddress: "10.0.0.1", port: 1), promise: nil) }
        for _ in 0..<4 {
            while let buffer = try client.readOutbound(as: ByteBuffer.self) { try server.writeInbound(buffer) }
            while let buffer = try server.readOutbound(as: ByteBuffer.self) { try client.writeInbound(buffer) }
        }
        // The handler removes itself when it has what it needs.
        #expect(throws: ChannelPipelineError.notFound) { try server.pipeline.syncOperations.context(handler: reader) }
        for channel in [server, client] {
            channel.close(promise: nil)
            channel.embeddedEventLoop.advanceTime(by: .seconds(10))
        }
        return reader.cipher
    }

    @Test func `a connection with TLS 1.2 has the cipher that client and server agreed on, by OpenSSL's name`() throws {
        for (value, name) in [
            (NIOTLSCipher.TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384, "ECDHE-ECDSA-AES256-GCM-SHA384"),
            (.TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305_SHA256, "ECDHE-ECDSA-CHACHA20-POLY1305"),
        ] {
            let cipher = try cipher {
                $0.maximumTLSVersion = .tlsv12
                $0.cipherSuiteValues = [value]
            }
            #expect(cipher == name)
        }
    }

    @Test func `a connection with TLS 1.3 has one of its ciphers`() throws {
        let cipher = try cipher { $0.minimumTLSVersion = .tlsv13 }
        #expect(["TLS_AES_128_GCM_SHA256", "TLS_AES_256_GCM_SHA384", "TLS_CHACHA20_POLY1305_SHA256"].contains(cipher))
    }
}
