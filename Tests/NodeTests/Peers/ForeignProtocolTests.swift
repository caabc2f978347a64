import Logging
import MySQLWire
import NIOCore
import NIOEmbedded
import NIOSSL
import Synchronization
import TestSupport
import Testing

@testable import NodeBase
@testable import NodeConsensus
@testable import NodePeers

/// Clients of the peer port that are not nodes of this cluster.
@Suite struct ForeignProtocolTests {
    @Test(arguments: ["GET /status HTTP/1.1\r\nHost: n1\r\n\r\n", "POST /members HTTP/1.1\r\n\r\n", "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"])
    func `an HTTP client is told where the admin port is`(_ request: String) throws {
        let channel = try PeerPort().connect()
        try channel.writeInbound(ByteBuffer(string: request))
        let text = String(decoding: try PeerPort.output(channel), as: UTF8.self)
        #expect(text.hasPrefix("HTTP/1.1 400 Bad Request\r\n"))
        #expect(text.contains("peer port of kingbus-node") && text.contains("a:3"))
        #expect(!channel.isActive)
    }

    @Test(.enabled(if: runsAllTests), arguments: [false, true]) func `a MySQL client is told that it is at the wrong port`(_ hasTLS: Bool)
        async throws
    {
        let node = try await PeerNode("n1", tls: hasTLS ? PeerCertificates.tls() : nil)
        let client = try await RawClient(node.address)
        try await eventually { client.isClosed }
        let packet = try #require(payloads(of: client.received)?.first)
        let error = try ErrorPacket(decoding: packet.bytes.span.bytes)
        #expect(packet.sequence == 0 && error.code == .unknown && error.message.contains("peer port of kingbus-node"))
        await node.peers.close()
    }

    @Test func `whoever speaks nonsense is cut off`() throws {
        let channel = try PeerPort().connect()
        try channel.writeInbound(ByteBuffer(bytes: [1, 2, 3, 4]))
        #expect(try PeerPort.output(channel).isEmpty && !channel.isActive)
    }

    @Test func `another version is refused in words`() throws {
        let channel = try PeerPort().connect()
        try channel.writeInbound(ByteBuffer(bytes: PeerPreface.encoded(version: 7)))
        #expect(String(decoding: try PeerPort.output(channel), as: UTF8.self).contains("not version 7"))
        #expect(!channel.isActive)
    }

    @Test func `a node says what it found instead of another one`() async throws {
        let node = try await PeerNode("n1")
        let server = try await RawServer(answer: Array("HTTP/1.1 400 Bad Request\r\n\r\n".utf8))
        let error = await #expect(throws: PeerError.self) { _ = try await node.peers.probe(server.address, expecting: nil) }
        #expect(error?.message.contains("the remote end uses HTTP") == true)
        await server.close()
        await node.peers.close()
    }

    // MARK: - TLS

    @Test func `nodes of one authority talk over TLS`() async throws {
        let (first, second) = try await PeerNode.pair(tls: PeerCertificates.tls())
        var maker = SampleEntries()
        let entry = maker.entry(3 << 20)
        first.send([first.append([entry], to: second)])
        try await eventually { second.heard.withLock { $0.messages.count } == 1 }
        #expect(second.heard.withLock { $0.messages[0].entries.map { SampleEntries.bytes($0) } } == [SampleEntries.bytes(entry)])
        await PeerNode.close(first, second)
    }

    @Test func `a node of another authority is refused, and so is one without a certificate`() async throws {
        let node = try await PeerNode("n1", tls: PeerCertificates.tls())
        let foreign = try await PeerNode("n2", tls: PeerCertificates.foreign())
        // This node trusts the right authority, but shows a certificate of another one.
        let impostor = try await PeerNode(
            "n3", tls: PeerCertificates.tls(certificate: PeerCertificates.foreignCertificate, key: PeerCertificates.foreignKey))
        for (other, reason) in [
            (foreign, "was not signed by a CA in --peer-tls-ca"), (impostor, "signed by a CA in the other node's --peer-tls-ca?"),
        ] {
            let error = await #expect(throws: PeerError.self) { _ = try await other.peers.probe(node.address, expecting: nil) }
            #expect(error?.message.contains(reason) == true)
            #expect(error?.message.contains("OPENSSL") == false)
        }
        var configuration = TLSConfiguration.makeClientConfiguration()
        configuration.certificateVerification = .none
        let client = try await RawClient(node.address, tls: NIOSSLContext(configuration: configuration))
        client.send(PeerPreface.encoded())
        try await eventually { client.isClosed }
        #expect(client.received.isEmpty)
        await PeerNode.close(node, foreign, impostor)
    }

    @Test func `a node with TLS and one without say what is wrong`() async throws {
        let lines = Mutex<[String]>([])
        let logger = Logger(label: "test", factory: { _ in LineKeeper { line in lines.withLock { $0.append(line) } } })
        let with = try await PeerNode("n1", tls: PeerCertificates.tls(), logger: logger)
        let without = try await PeerNode("n2", logger: logger)
        await #expect(throws: PeerError.self) { _ = try await without.peers.probe(with.address, expecting: nil) }
        #expect(lines.withLock { $0 }.contains { $0.contains("does not use TLS") })
        await #expect(throws: PeerError.self) { _ = try await with.peers.probe(without.address, expecting: nil) }
        #expect(lines.withLock { $0 }.contains { $0.contains("uses TLS, but this node's peer port does not") })
        await PeerNode.close(with, without)
    }

    @Test func `files that are no certificates are an error that names the flag`() throws {
        let error = #expect(throws: NodeError.self) { _ = try PeerCertificates.tls(certificate: "nonsense") }
        #expect(error?.description.contains("--peer-tls-cert") == true)
    }
}
