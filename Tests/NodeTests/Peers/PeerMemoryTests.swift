import Common
import Foundation
import LogStore
import Raft
import Synchronization
import TestSupport
import Testing

@testable import NodePeers

/// Whether a node's data directory is recognised as an older copy of itself.
@Suite struct PeerMemoryTests {
    private static let told: PeerMemory = {
        var memory = PeerMemory()
        memory.begin(PeerRun(id: 1, ballot: 20, lastIndex: 900))
        memory.merge(ballot: 31, keptIndex: 850)
        // A report that comes late.
        memory.merge(ballot: 25, keptIndex: 700)
        return memory
    }()

    static let runs: [(what: String, run: PeerRun, isOlder: Bool)] = [
        ("the same run dials again", PeerRun(id: 1, ballot: 20, lastIndex: 900), false),
        ("the next run, whose uncommitted end was cut off", PeerRun(id: 2, ballot: 31, lastIndex: 850), false),
        ("a copy from before a vote", PeerRun(id: 2, ballot: 30, lastIndex: 900), true),
        ("a copy from before an entry that was kept", PeerRun(id: 2, ballot: 32, lastIndex: 849), true),
        ("a run that has not opened its log yet", .unopened, false),
    ]

    @Test(arguments: runs) func `a run is judged by what its directory had told before`(_ what: String, _ run: PeerRun, _ isOlder: Bool) {
        #expect(Self.told.isAhead(of: run) == isOlder, "\(what)")
    }

    @Test func `an older copy is refused with the way back`() throws {
        let cluster = SourceID(high: 1, low: 2)
        let local = Peers.Local(
            name: "n1", incarnation: 1, clusterID: cluster, initialCluster: "", peer: "", mysql: "", admin: "", segmentSize: 1)
        let hello = PeerHello(
            clusterID: cluster, name: "n2", incarnation: 2, initialCluster: "", peer: "n2:7707", mysql: "", admin: "", segmentSize: 1,
            run: PeerRun(id: 2, ballot: 5, lastIndex: 100))
        let verdict = PeerAdmission(local: local, members: [], memory: Self.told).check(hello)
        guard case .refused(let error) = verdict else {
            Issue.record("it was let in: \(verdict)")
            return
        }
        #expect(error.code == .olderCopy)
        #expect(error.message.contains("kingbus-ctl members remove n2") && error.message.contains("kingbus-ctl members add n2 n2:7707"))
        #expect(PeerAdmission(local: local, members: []).check(hello) == .member)
    }

    /// A run of n2's process.
    private func run(_ id: UInt64, ballot: UInt64, _ node: PeerNode) -> Peers {
        var local = RepairFixture.local("n2", 2, PeerNode.cluster)
        local.run = PeerRun(id: id, ballot: ballot, lastIndex: 100)
        return Peers(
            listen: HostPort(host: "127.0.0.1", port: 0), tls: nil, local: local, catalog: node.log.catalog,
            spoolDirectory: node.log.spoolDirectory, group: PeerNode.group, logger: RepairFixture.logger)
    }

    @Test func `what members have told is known to the next run of a process`() async throws {
        let path = NSTemporaryDirectory() + "kingbus-peers-\(UInt32.random(in: .min ... .max)).json"
        defer { try? FileManager.default.removeItem(atPath: path) }
        let file = PeerMemoryFile(path: path)
        #expect(file.read() == [:])
        let id = MemberID(name: "n2", incarnation: 2)
        let node = try await PeerNode("n1", memoryFile: file)
        node.peers.setMembers([RepairFixture.member("n2", 2, "")])
        let first = run(1, ballot: 10, node)
        first.setMembers([await node.member()])
        try await eventually { first.reachable == [node.id] }
        node.peers.remember(id, ballot: 12, keptIndex: 90)
        await first.close()
        await node.peers.close()
        #expect(file.read() == [id: PeerMemory(run: 1, ballot: 12, keptIndex: 90)])
        let mode = try FileManager.default.attributesOfItem(atPath: path)[.posixPermissions].flatMap { Int("\($0)") }
        #expect(mode == 0o640 || mode == 0o600)

        let later = try await PeerNode("n1", memoryFile: file)
        later.peers.setMembers([RepairFixture.member("n2", 2, "")])
        let copy = run(2, ballot: 11, node)
        let error = await #expect(throws: PeerError.self) { try await copy.checkIn(with: [await later.member()]) }
        #expect(error?.code == .olderCopy)
        await copy.close()
        await later.peers.close()
        try Data("[{".utf8).write(to: URL(filePath: path))
        #expect(file.read() == [:])
    }

    @Test func `a member that has heard more says so before the node votes, and whenever it is dialed`() async throws {
        let node = try await PeerNode("n1")
        let id = MemberID(name: "n2", incarnation: 2)
        node.peers.setMembers([RepairFixture.member("n2", 2, "")])
        let first = run(1, ballot: 10, node)
        first.setMembers([await node.member()])
        try await eventually { first.reachable == [node.id] }
        node.peers.remember(id, ballot: 12, keptIndex: 90)
        await first.close()

        let second = run(2, ballot: 13, node)
        try await second.checkIn(with: [await node.member()])

        let copy = run(3, ballot: 11, node)
        let error = await #expect(throws: PeerError.self) { try await copy.checkIn(with: [await node.member()]) }
        #expect(error?.code == .olderCopy)
        let told = Mutex<PeerError?>(nil)
        var handlers = Peers.Handlers()
        handlers.outdated = { error in told.withLock { $0 = error } }
        copy.setHandlers(handlers)
        copy.setMembers([await node.member()])
        try await eventually { told.withLock { $0 } == error }
        await second.close()
        await copy.close()
        await node.peers.close()
    }
}
