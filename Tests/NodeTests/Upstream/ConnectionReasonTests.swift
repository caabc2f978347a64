import Foundation
import NIOCore
import NIOSSL
import Networking
import Testing

@testable import NodeBase
@testable import NodePeers
@testable import kingbus_node

/// Errors of connections and ports, in words for the user.
@Suite struct ConnectionReasonTests {
    @Test(
        arguments: [
            (IOError(errnoCode: ECONNRESET, reason: "connection reset (error set)"), "connection reset by peer"),
            (IOError(errnoCode: EADDRINUSE, reason: "bind(descriptor:ptr:bytes:)"), "address already in use"),
            (ChannelError.connectTimeout(.seconds(3)), "no response within 3.0 s"), (ChannelError.ioOnClosedChannel, "connection closed"),
            (ChannelError.eof, "connection closed"), (CancellationError(), "CancellationError()"),
        ] as [(any Error, String)])
    func `an error of NIO is shown without its types and functions, whoever the connection is with`(error: any Error, text: String) {
        #expect(ConnectionReason.describe(error) == text)
        #expect(TLSFailure.describe(error) == text)
    }

    @Test func `a node that is not there is reported in one phrase`() async throws {
        let (node, other) = (try await PeerNode("n1"), try await PeerNode("n2"))
        let address = await other.address
        await other.peers.close()
        let error = await #expect(throws: PeerError.self) { _ = try await node.peers.probe(address, expecting: nil) }
        #expect(error?.message == "\(address) cannot be reached: connection refused")
        await node.peers.close()
    }

    @Test(arguments: [
        (nil, PeerCertificates.key, "cert.pem cannot be used: the file contains no readable PEM certificate"),
        (PeerCertificates.certificate, "nonsense", "key.pem cannot be used: the file contains no PEM private key"),
        (PeerCertificates.certificate, PeerCertificates.foreignKey, "key.pem does not match the certificate"),
    ])
    func `a certificate or key that cannot be used is named with the reason`(certificate: String?, key: String, text: String) throws {
        let folder = FileManager.default.temporaryDirectory.appending(path: "kingbus-files-\(UInt64.random(in: .min ... .max))")
        try FileManager.default.createDirectory(at: folder, withIntermediateDirectories: true)
        defer { try? FileManager.default.removeItem(at: folder) }
        try certificate?.write(to: folder.appending(path: "cert.pem"), atomically: true, encoding: .utf8)
        try key.write(to: folder.appending(path: "key.pem"), atomically: true, encoding: .utf8)
        let files = NodeConfiguration.TLSFiles(
            certificate: folder.appending(path: "cert.pem").path, key: folder.appending(path: "key.pem").path)
        let error = #expect(throws: NodeError.self) { try files.serverConfiguration() }
        #expect(error?.description.contains(text) == true, "\(String(describing: error))")
    }
}
