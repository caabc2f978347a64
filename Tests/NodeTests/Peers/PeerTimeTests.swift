import NIOCore
import NIOEmbedded
import Raft
import Testing

@testable import NodeBase
@testable import NodePeers

/// How long the peer port waits for clients, and how many it accepts. The tests control the clock.
@Suite struct PeerTimeTests {
    @Test func `half a preface is waited for, but not for ever`() throws {
        let port = try PeerPort()
        let channel = try port.connect()
        try channel.writeInbound(ByteBuffer(bytes: PeerPreface.magic.prefix(3)))
        port.loop.advanceTime(by: .milliseconds(4900))
        #expect(channel.isActive)
        port.loop.advanceTime(by: .milliseconds(200))
        #expect(!channel.isActive && port.peers.accepted.isEmpty)
    }

    @Test func `the hello must come as soon after the connection as the preface`() throws {
        let port = try PeerPort()
        let channel = try port.connect()
        port.loop.advanceTime(by: .milliseconds(900))
        try channel.writeInbound(ByteBuffer(bytes: PeerPreface.encoded()))
        port.loop.advanceTime(by: .milliseconds(4000))
        #expect(channel.isActive)
        port.loop.advanceTime(by: .milliseconds(200))
        #expect(!channel.isActive && port.peers.accepted.isEmpty)
    }

    @Test func `a member that is silent for too long is gone`() throws {
        let port = try PeerPort()
        let channel = try port.member(2)
        #expect(port.peers.inbound.count == 1)
        port.loop.advanceTime(by: .seconds(14))
        let heartbeat = Message(
            from: MemberID(name: "m2", incarnation: 1), to: MemberID(name: "n1", incarnation: 1), term: 1,
            body: .heartbeat(commitIndex: 0, readRound: 0))
        try channel.writeInbound(
            ByteBuffer(bytes: RecordedFrame(kind: 3, flags: 0, body: PeerMessageCodec.encode(heartbeat)).bytes))
        port.loop.advanceTime(by: .seconds(14))
        #expect(channel.isActive)
        port.loop.advanceTime(by: .seconds(7))
        #expect(!channel.isActive && port.peers.inbound.isEmpty)
    }

    @Test func `strangers cannot take all places`() throws {
        let port = try PeerPort()
        let crowds = Reloadable(0)
        port.peers.handlers.crowded = { crowds.set(crowds.value + 1) }
        let strangers = try (0..<Peers.maxStrangers).map { _ in try port.connect() }
        // The node closes the connection of one stranger to accept a member or another stranger.
        let member = try port.member(0)
        #expect(crowds.value == 1)
        #expect(member.isActive && strangers.count(where: \.isActive) == Peers.maxStrangers - 1)
        let more = try (0..<Peers.maxStrangers).map { _ in try port.connect() }
        #expect(member.isActive && (strangers + more).count(where: \.isActive) == Peers.maxStrangers)
        // Connections of strangers end after a short time.
        port.loop.advanceTime(by: .seconds(2))
        #expect((strangers + more).allSatisfy { !$0.isActive })
        member.close(promise: nil)
        port.loop.run()
        let members = try (0..<Peers.maxConnections).map { try port.member($0) }
        #expect(members.allSatisfy(\.isActive) && port.peers.inbound.count == Peers.maxConnections)
        let one = try port.connect()
        #expect(!one.isActive)
        for channel in members { channel.close(promise: nil) }
        port.loop.run()
        #expect(port.peers.accepted.isEmpty && port.peers.inbound.isEmpty)
    }
}
