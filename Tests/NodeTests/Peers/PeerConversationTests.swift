import Common
import LogFormat
import LogStore
import Logging
import NIOCore
import Raft
import Synchronization
import TestSupport
import Testing

@testable import NodeBase
@testable import NodeConsensus
@testable import NodePeers

/// Requests, reports, probes, foundings, and connections that come and go.
@Suite struct PeerConversationTests {
    @Test func `a request gets its answer, however long both are`() async throws {
        let (first, second) = try await PeerNode.pair()
        for count in [0, 1, 256 << 10, (256 << 10) + 1, 1 << 20] {
            let body = SampleEntries.payload(count)
            let answer = try await first.peers.request(body, of: second.id, timeout: .seconds(120))
            #expect(answer == body.reversed())
        }
        await #expect(throws: PeerError.self) {
            try await first.peers.request([UInt8](repeating: 0, count: (1 << 20) + 1), of: second.id, timeout: .seconds(1))
        }
        await PeerNode.close(first, second)
    }

    @Test func `a request that is not answered in time fails, and the next one is answered`() async throws {
        let (first, second) = try await PeerNode.pair()
        let error = await #expect(throws: PeerError.self) {
            try await first.peers.request(Array("slow".utf8), of: second.id, timeout: .milliseconds(30))
        }
        #expect(error?.code == .timeout)
        #expect(try await first.peers.request([1, 2], of: second.id, timeout: .seconds(120)) == [2, 1])
        await PeerNode.close(first, second)
    }

    @Test func `a request to a member that is gone fails at once`() async throws {
        let (first, second) = try await PeerNode.pair()
        let slow = Task { try await first.peers.request(Array("slow".utf8), of: second.id, timeout: .seconds(60)) }
        try await eventually { second.heard.withLock { $0.asked } == 1 }
        await second.peers.close()
        await #expect(throws: PeerError.self) { _ = try await slow.value }
        try await eventually { first.peers.reachable.isEmpty }
        let error = await #expect(throws: PeerError.self) {
            try await first.peers.request([1], of: second.id, timeout: .seconds(60))
        }
        #expect(error?.code == .unreachable)
        await first.peers.close()
    }

    @Test func `a report reaches every member`() async throws {
        let (first, second) = try await PeerNode.pair()
        let long = SampleEntries.payload(700_000)
        first.peers.broadcast(report: [1, 2, 3])
        first.peers.broadcast(report: long)
        try await eventually { second.heard.withLock { $0.reports.count } == 2 }
        let reports = second.heard.withLock { $0.reports }
        #expect(reports[0].bytes == [1, 2, 3] && reports[1].bytes == long && reports[0].member == first.id)
        await PeerNode.close(first, second)
    }

    @Test func `a node that this one does not know is answered as long as it is connected`() async throws {
        let (first, second) = (try await PeerNode("n1"), try await PeerNode("n2"))
        var local = second.peers.currentLocal
        local.peer = "\(await second.address)"
        second.peers.setLocal(local, members: [await first.member(), await second.member()])
        first.peers.setMembers([await first.member()])
        try await eventually { second.peers.reachable == [first.id] }
        #expect(first.peers.reachable.isEmpty)
        try await eventually {
            first.send([OutgoingMessage(message: first.message(to: second, .staleTerm))])
            return second.heard.withLock { !$0.messages.isEmpty }
        }
        // A new list of members does not end the connection.
        first.peers.setMembers([await first.member()])
        first.peers.broadcast(report: [1])
        try await eventually { second.heard.withLock { $0.reports.count } == 1 }
        await second.peers.close()
        try await eventually { first.peers.reachable.isEmpty }
        #expect(first.peers.refusals.isEmpty)
        await first.peers.close()
    }

    @Test func `a connection comes back after the listener was away`() async throws {
        // The second node has an address of its own, so that no other socket can get its port in the meantime.
        let (first, second) = try await PeerNode.pair(host: "127.0.0.77")
        let address = await second.address
        await second.peers.close()
        try await eventually { first.heard.withLock { $0.closed }.contains(second.id) && first.peers.reachable.isEmpty }
        let before = first.heard.withLock { $0.connected.count }
        let again = try await PeerNode("n2", host: address.host, port: address.port)
        try await eventually { first.peers.reachable == [second.id] }
        // On a busy machine, the nodes may have connected more than once.
        #expect(first.heard.withLock { $0.connected.count } > before)
        first.send([OutgoingMessage(message: first.message(to: second, .staleTerm))])
        try await eventually { again.heard.withLock { $0.messages.count } == 1 }
        await PeerNode.close(first, again)
    }

    @Test(.enabled(if: runsAllTests))
    func `a member that has moved is found where it says it is`() async throws {
        let (first, second, other) = (try await PeerNode("n1"), try await PeerNode("n2"), try await PeerNode("n3"))
        // Another member now has the address that the cluster knows for this one.
        first.peers.setMembers([await first.member(), await second.member(at: other.address)])
        try await eventually { first.peers.refusals.map(\.code) == ["other_member"] }
        var local = second.peers.currentLocal
        local.peer = "\(await second.address)"
        second.peers.setLocal(local, members: [await first.member(), await second.member()])
        try await eventually { first.peers.reachable == [second.id] }
        let address = await second.address
        #expect(first.peers.moved.map(\.id) == [second.id] && first.peers.moved.map(\.address) == [address])
        #expect(first.peers.refusals.isEmpty && first.peers.unreached.isEmpty)
        // When the cluster knows the new address, the connection stays open.
        let connections = first.heard.withLock { $0.connected.count }
        first.peers.setMembers([await first.member(), await second.member()])
        try await eventually { first.peers.moved.isEmpty }
        #expect(first.peers.reachable == [second.id] && first.heard.withLock { $0.connected.count } == connections)
        await PeerNode.close(first, second, other)
    }

    @Test func `a second connection of a member replaces the first without a word`() async throws {
        let (first, second) = try await PeerNode.pair()
        let twin = try await PeerNode("n1")
        twin.peers.setMembers([await second.member()])
        try await eventually { twin.peers.reachable == [second.id] }
        try await eventually { first.heard.withLock { $0.closed }.contains(second.id) }
        #expect(second.heard.withLock { $0.closed }.isEmpty)
        await PeerNode.close(first, second, twin)
    }

    @Test func `members that are gone are dialed no more`() async throws {
        let (first, second) = try await PeerNode.pair()
        first.peers.setMembers([await first.member()])
        // On a busy machine, an earlier connection may have ended before this one.
        try await eventually { second.heard.withLock { $0.closed }.last == first.id && first.peers.reachable.isEmpty }
        #expect(first.peers.reachable.isEmpty)
        await PeerNode.close(first, second)
    }

    @Test(.enabled(if: runsAllTests))
    func `a new node does not warn of members that the older part of the log names`() async throws {
        let lines = Mutex<[String]>([])
        var logger = Logger(label: "test", factory: { _ in LineKeeper { line in lines.withLock { $0.append(line) } } })
        logger.logLevel = .warning
        let node = try await PeerNode("n1", incarnation: 2, logger: logger)
        let other = try await PeerNode("n2", incarnation: 2)
        let formerSelf = LogFormat.Member(
            name: "n1", incarnation: 1, role: .voter, peerAddress: "\(await node.address)", mysqlAddress: "", adminAddress: "")
        var former = await other.member()
        former.incarnation = 1
        node.peers.setMembers([formerSelf, former])
        try await eventually { node.peers.refusals.map(\.name) == ["n2"] }
        #expect(node.peers.unreached.isEmpty)
        #expect(lines.withLock { $0 }.isEmpty)
        // Once the node is a member, it warns of the same problem.
        node.peers.setMembers([await node.member(), former])
        try await eventually { lines.withLock { $0 }.contains { $0.hasPrefix("no connection to n2: ") } }
        await PeerNode.close(node, other)
    }

    @Test func `a refusal is told to those who ask`() async throws {
        let node = try await PeerNode("n1")
        let other = try await PeerNode("n2", cluster: SourceID(high: 9, low: 9))
        node.peers.setMembers([await other.member()])
        try await eventually { node.peers.refusals.count == 1 }
        #expect(node.peers.refusals[0].name == "n2" && node.peers.refusals[0].code == "other_cluster")
        #expect(node.peers.reachable.isEmpty)
        await PeerNode.close(node, other)
    }

    // MARK: - Probes and foundings

    @Test func `empty nodes look at each other`() async throws {
        let first = try await PeerNode("n1", cluster: nil, initialCluster: "n1=a:1,n2=b:2")
        let second = try await PeerNode("n2", incarnation: 22, cluster: nil, initialCluster: "n1=a:1,n2=b:2")
        let hello = try await first.peers.probe(second.address, expecting: nil)
        #expect(hello.name == "n2" && hello.incarnation == 22 && hello.clusterID == nil && hello.initialCluster == "n1=a:1,n2=b:2")
        #expect(hello.mysql == "127.0.0.1:3307" && hello.segmentSize == 1 << 30)
        let error = await #expect(throws: PeerError.self) { _ = try await first.peers.probe(second.address, expecting: ("n2", 21)) }
        #expect(error?.code == .otherMember)
        await PeerNode.close(first, second)
    }

    @Test func `an empty node gets the first entry of its cluster, and only the one that is meant`() async throws {
        let seed = try await PeerNode("n1")
        let empty = try await PeerNode("n2", incarnation: 22, cluster: nil)
        var maker = SampleEntries()
        let entry = maker.founding()
        let error = await #expect(throws: PeerError.self) {
            try await seed.peers.found(entry, at: empty.address, expecting: ("n2", 21))
        }
        #expect(error?.code == .otherMember)
        #expect(error?.message.contains("members remove n2") == true)
        try await seed.peers.found(entry, at: empty.address, expecting: ("n2", 22))
        #expect(empty.heard.withLock { $0.founded.map(\.header) } == [entry.header])
        var failing = SampleEntries()
        let refused = await #expect(throws: PeerError.self) {
            try await seed.peers.found(failing.founding(position: 666), at: empty.address, expecting: ("n2", 22))
        }
        #expect(refused?.code == .notFounded && refused?.message.contains("the disk is full") == true)
        await PeerNode.close(seed, empty)
    }

    @Test func `an empty node learns that its cluster exists`() async throws {
        let node = try await PeerNode("n1")
        let empty = try await PeerNode("n2", incarnation: 22, cluster: nil)
        let error = await #expect(throws: PeerError.self) { _ = try await empty.peers.probe(node.address, expecting: nil) }
        #expect(error?.code == .clusterExists)
        await PeerNode.close(node, empty)
    }

    @Test func `nobody there is an error that names the address`() async throws {
        let node = try await PeerNode("n1")
        let gone = try await PeerNode("n2")
        let address = await gone.address
        await gone.peers.close()
        let error = await #expect(throws: PeerError.self) { _ = try await node.peers.probe(address, expecting: nil) }
        #expect(error?.code == .unreachable && error?.message.contains("\(address)") == true)
        await node.peers.close()
    }

    @Test func `a port that is in use is an error that names the flag`() async throws {
        let node = try await PeerNode("n1")
        let port = await node.address.port
        let error = await #expect(throws: NodeError.self) { _ = try await PeerNode("n2", port: port) }
        #expect(error?.description.contains("--peer-listen") == true)
        await node.peers.close()
    }
}
