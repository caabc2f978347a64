import Common
import LogFormat
import NIOCore
import Raft
import Synchronization
import TestSupport
import Testing

@testable import NodeConsensus
@testable import NodePeers

@Suite struct OldReleaseTests {
    /// The real sender has this build, so a server with the answer of release 0.7.0 stands at its address.
    @Test(arguments: [FeatureLevel.seven, .supported]) func `a member of release 0.7.0 is refused, and is not heard`(log: FeatureLevel)
        async throws
    {
        let (node, sender) = (try await PeerNode("n1"), try await PeerNode("n2"))
        let old = try await sender.asOldRelease()
        node.peers.setFeatureLevel(log)
        node.peers.setMembers([await node.member(), await sender.member(at: old.address)])
        try await eventually { node.peers.refusals.map(\.code) == ["old_release"] }
        #expect(node.peers.reachable.isEmpty && node.peers.refusals[0].message.hasPrefix("n2 runs 0.7.0 or older"))
        #expect(node.peers.refusals[0].message.hasSuffix("Upgrade n2") == (log == .supported))
        #expect(await #expect(throws: PeerError.self) { _ = try await node.peers.probe(old.address, expecting: nil) }?.code == .oldRelease)
        #expect(try await isHeard(sender, at: node) == false)
        await old.close()
        await PeerNode.close(node, sender)
    }

    @Test func `a node with an old log hears a member only after that member has shown its release`() async throws {
        let (node, sender) = (try await PeerNode("n1"), try await PeerNode("n2"))
        node.peers.setFeatureLevel(.seven)
        node.peers.setMembers([await node.member(), await sender.member(at: HostPort(host: "127.0.0.1", port: 1))])
        #expect(try await isHeard(sender, at: node) == false)
        node.peers.setMembers([await node.member(), await sender.member()])
        try await eventually { node.peers.reachable == [sender.id] }
        #expect(try await isHeard(sender, at: node))
        await PeerNode.close(node, sender)
    }

    private func isHeard(_ sender: PeerNode, at node: PeerNode) async throws -> Bool {
        sender.peers.setMembers([await node.member(), await sender.member()])
        try await eventually { sender.peers.reachable == [node.id] }
        sender.send([OutgoingMessage(message: sender.message(to: node, .commit(commitIndex: 1)))])
        // The request follows the message on the same connection.
        _ = try await sender.peers.request([1], of: node.id, timeout: .seconds(60))
        return node.heard.withLock { !$0.messages.isEmpty }
    }
}

extension PeerNode {
    /// A server that answers a hello as this node would with release 0.7.0.
    func asOldRelease() async throws -> RawServer {
        var hello = PeerHello(peers.currentLocal)
        hello.supportedLevel = .seven
        var answer = ByteBuffer(bytes: PeerPreface.encoded())
        answer.writeFrame(.answer, body: PeerAnswer(refusal: nil, hello: hello).encoded())
        return try await RawServer(answer: Array(answer.readableBytesView))
    }
}
