import Common
import Dispatch
import LogFormat
import LogStore
import NIOCore
import NIOPosix
import Raft
import Synchronization
import TestSupport
import Testing

@testable import NodeConsensus
@testable import NodePeers

/// How much memory a connection uses, and which messages wait for others.
@Suite struct PeerFlowTests {
    private static let heartbeat = Message.Body.heartbeat(commitIndex: 1, readRound: 2)

    @Test(.enabled(if: runsAllTests))
    func `heartbeats pass an entry of 200 MB`() async throws {
        let (first, second) = try await PeerNode.pair(group: PeerNode.busyGroup)
        var maker = SampleEntries()
        let entry = try maker.spooled(byteCount: 200 << 20, directory: first.log.spoolDirectory)
        // On a busy machine, the whole entry may arrive before the heartbeat is sent. Then the test tries again.
        var hasPassed = false
        for _ in 1...10 where !hasPassed {
            second.heard.withLock { $0.order = [] }
            let before = second.heard.withLock { $0.messages.count }
            first.send([first.append([entry], to: second)])
            try await eventually { second.heard.withLock { $0.order.count } > 8 }
            first.send([OutgoingMessage(message: first.message(to: second, Self.heartbeat))])
            try await eventually(within: .seconds(60)) { second.heard.withLock { $0.messages.count } == before + 2 }
            let heard = second.heard.withLock { Array($0.messages[before...]) }
            hasPassed = heard[0].message.body == Self.heartbeat && heard[1].entries.first?.header == entry.header
        }
        #expect(hasPassed)
        await PeerNode.close(first, second)
    }

    @Test func `an append that waits already is not sent twice, and the question whether it came does not pass it`() async throws {
        let node = try await PeerNode("n1")
        let other = MemberID(name: "n2", incarnation: 1)
        var maker = SampleEntries()
        let entry = maker.entry(1 << 20)
        let core = coreEntry(term: entry.header.term, payloadBytes: entry.header.payloadLength)
        let append = Append(previous: .origin, entries: [core], commitIndex: 0)
        let question = Append(previous: LogPosition(index: 1, term: 2), entries: [], commitIndex: 0)
        func message(_ append: Append) -> Message { Message(from: node.id, to: other, term: 2, body: .append(append)) }
        var outbox = PeerOutbox(catalog: node.log.catalog)
        var session = InboundSession(spoolDirectory: node.log.spoolDirectory)
        session.admit(from: node.id, to: other)
        // The core sends both messages repeatedly while a large entry is in transit and the member answers heartbeats.
        var received: [Message] = []
        for _ in 0..<8 {
            outbox.put(OutgoingMessage(message: message(append), entries: [entry]))
            outbox.put(OutgoingMessage(message: message(question)))
            if case .bytes(let buffer) = try outbox.next(ByteBufferAllocator()) { session.feed(buffer) }
            while let action = try session.next() { if case .message(let incoming) = action { received.append(incoming.message) } }
            if !received.isEmpty { break }
        }
        while case .bytes(let buffer) = try outbox.next(ByteBufferAllocator()) { session.feed(buffer) }
        while let action = try session.next() { if case .message(let incoming) = action { received.append(incoming.message) } }
        #expect(received == [message(append), message(question)])
        await node.peers.close()
    }

    @Test func `a member that does not read costs no memory`() async throws {
        let node = try await PeerNode("n1", group: PeerNode.busyGroup)
        var accepted = ByteBuffer(bytes: PeerPreface.encoded())
        let hello = PeerHello(
            clusterID: PeerNode.cluster, name: "n2", incarnation: 1, initialCluster: "", peer: "", mysql: "", admin: "", segmentSize: 1,
            supportedLevel: .supported)
        accepted.writeFrame(.answer, body: PeerAnswer(refusal: nil, hello: hello).encoded())
        let server = try await RawServer(answer: Array(accepted.readableBytesView))
        let deaf = LogFormat.Member(
            name: "n2", incarnation: 1, role: .voter, peerAddress: "\(server.address)", mysqlAddress: "", adminAddress: "")
        node.peers.setMembers([deaf])
        let id = MemberID(name: "n2", incarnation: 1)
        try await eventually { node.peers.reachable == [id] }
        var maker = SampleEntries()
        let entry = try maker.spooled(byteCount: 64 << 20, directory: node.log.spoolDirectory)
        let core = coreEntry(term: entry.header.term, payloadBytes: entry.header.payloadLength)
        let append = Append(previous: .origin, entries: [core], commitIndex: 0)
        let report = SampleEntries.payload(1 << 20)
        for _ in 0..<32 {
            node.send([
                OutgoingMessage(message: Message(from: node.id, to: id, term: 2, body: .append(append)), entries: [entry])
            ])
            node.peers.broadcast(report: report)
        }
        let buffered = { @Sendable () async throws -> (channel: Int, controls: Int) in
            try await node.peers.loop.submit {
                let connection = node.peers.dialers[id]?.connection
                return (connection?.bufferedBytes ?? 0, connection?.waitingControlBytes ?? 0)
            }.get()
        }
        // When the socket accepts no more, the buffer has at least the low-water mark, and at most the high-water mark and one frame.
        try await eventually { try await buffered().channel >= 256 << 10 }
        for _ in 0..<20 {
            let now = try await buffered()
            #expect(now.channel < 2 << 20 && now.channel + now.controls <= 6 << 20)
        }
        await server.close()
        await node.peers.close()
    }

    @Test(.enabled(if: runsAllTests))
    func `a member that does not read costs no memory behind TLS either`() async throws {
        let (first, second) = try await PeerNode.pair(
            tls: PeerCertificates.tls(), group: MultiThreadedEventLoopGroup(numberOfThreads: 2))
        var maker = SampleEntries()
        let entry = try maker.spooled(byteCount: 64 << 20, directory: first.log.spoolDirectory)
        let goesOn = DispatchSemaphore(value: 0)
        let buffered = { @Sendable () async throws -> Int in
            try await first.peers.loop.submit { first.peers.dialers[second.id]?.connection?.bufferedBytes ?? 0 }.get()
        }
        var connections = 0
        while true {
            try await eventually { first.peers.reachable == [second.id] }
            connections = first.heard.withLock { $0.connected.count }
            second.peers.loop.execute { goesOn.wait() }
            first.send([first.append([entry], to: second)])
            // Nodes close silent connections. On a busy machine, that can happen just before, and the blocked member accepts no new one.
            try await eventually { try await buffered() >= 256 << 10 || first.peers.reachable.isEmpty }
            if try await buffered() >= 256 << 10 { break }
            goesOn.signal()
        }
        for _ in 0..<20 { #expect(try await buffered() < 2 << 20) }
        goesOn.signal()
        // On a busy machine, the member was silent for too long. Then its connection was closed, and the messages in transit were lost.
        while second.heard.withLock({ $0.messages.isEmpty }) {
            let known = connections
            try await eventually { second.heard.withLock { !$0.messages.isEmpty } || first.heard.withLock { $0.connected.count > known } }
            let now = first.heard.withLock { $0.connected.count }
            if now > known { first.send([first.append([entry], to: second)]) }
            connections = now
        }
        await PeerNode.close(first, second)
    }

    @Test func `an entry that is not in the log any more ends the connection, which comes back`() async throws {
        let (first, second) = try await PeerNode.pair(group: PeerNode.busyGroup)
        var maker = SampleEntries()
        let entries = try maker.written(to: first.log, payloads: [10, 20])
        var replaced = first.append(entries, to: second, inMemory: false)
        guard case .append(var append) = replaced.message.body else { throw PeerError(.foreign, "no append") }
        append.entries[1].term = 3
        replaced.message.body = .append(append)
        let before = first.heard.withLock { $0.connected.count }
        first.send([replaced])
        try await eventually { first.heard.withLock { $0.connected.count } > before }
        #expect(second.heard.withLock { $0.messages.isEmpty })
        first.send([first.append(entries, to: second, inMemory: false)])
        try await eventually { second.heard.withLock { $0.messages.count } == 1 }
        await PeerNode.close(first, second)
    }

    @Test func `any one flipped bit of a frame ends the connection`() throws {
        let me = MemberID(name: "n1", incarnation: 1)
        let other = MemberID(name: "n2", incarnation: 1)
        var frame = ByteBuffer()
        frame.writeFrame(.message, body: PeerMessageCodec.encode(Message(from: other, to: me, term: 1, body: .timeoutNow)))
        let bytes = Array(frame.readableBytesView)
        for bit in 0..<bytes.count * 8 {
            var flipped = bytes
            flipped[bit / 8] ^= 1 << UInt8(bit % 8)
            var session = InboundSession(spoolDirectory: "/nowhere")
            session.admit(from: other, to: me)
            session.feed(ByteBuffer(bytes: flipped))
            // If the flipped bit makes the length larger, the frame is incomplete. The bytes that follow then make it invalid.
            #expect(throws: (any Error).self) {
                #expect(try session.next() == nil)
                session.feed(ByteBuffer(bytes: [UInt8](repeating: 0, count: PeerFrame.maxBodyBytes)))
                _ = try session.next()
            }
        }
    }
}
