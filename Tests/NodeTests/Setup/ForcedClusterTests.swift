import ArgumentParser
import Foundation
import LogFormat
import LogStore
import Logging
import Raft
import Synchronization
import Testing

@testable import NodeBase
@testable import NodeConsensus
@testable import NodePeers
@testable import kingbus_node

/// `--force-new-cluster`.
@Suite final class ForcedClusterTests: Sendable {
    private let directory = FileManager.default.temporaryDirectory.appending(path: "kingbus-forced-\(UInt32.random(in: .min ... .max))")
        .path
    private let lines = Mutex<[String]>([])

    deinit { try? FileManager.default.removeItem(atPath: directory) }

    private func open() throws -> Log { try Log.open(directory: directory, options: LogOptions(name: "n1")) }

    /// Writes the log of n1, which is a member beside others.
    private func write(_ others: [LogFormat.Member]) throws {
        let log = try open()
        defer { log.stop() }
        let own = RepairFixture.member("n1", log.recovered.identity.incarnation, "127.0.0.1:1")
        let state = LogState(
            clusterID: PeerNode.cluster, serverID: 7, serverUUID: PeerNode.cluster, membership: Membership(members: [own] + others),
            settings: ClusterSettings(segmentSize: 1 << 20))
        var factory = EntryFactory(state: state)
        log.submit(LogWrite(hardState: StoredHardState(term: 3), entries: [try factory.segment(state, term: 3, commitIndex: 0)]))
        _ = try log.step()
    }

    /// - Returns: whether the node was changed.
    private func carryOut() async throws -> Bool {
        let command = try #require(try KingbusNode.parseAsRoot(["--name", "n1", "--data-dir", directory]) as? KingbusNode)
        let logger = Logger(label: "test") { [self] _ in LineKeeper { line in self.lines.withLock { $0.append(line) } } }
        let log = try open()
        defer { log.stop() }
        return try await ForcedCluster(configuration: NodeConfiguration(command), logger: logger).carryOut(on: log)
    }

    private func said(_ text: String) -> Bool { lines.withLock { $0 }.contains { $0.contains(text) } }

    @Test func `the node elects itself, and the option has no effect later, even if the cluster has grown`() async throws {
        try write([RepairFixture.member("n2", 2, "127.0.0.1:1"), RepairFixture.member("n3", 3, "127.0.0.1:1")])
        #expect(try await carryOut())
        #expect(said("only member of a new cluster"))

        let log = try open()
        let state = try #require(log.recovered.state)
        #expect(state.membership.members.map(\.name) == ["n1"])
        var options = Options()
        options.heartbeatTicks = 1
        options.electionTimeoutTicks = 2
        var raft = try Raft(
            log: log, committedState: try #require(log.recovered.committedState), lastIndex: state.index, termRuns: log.recovered.termRuns,
            hardState: log.recovered.hardState, options: options)
        for _ in 0..<10 where raft.role != .leader {
            raft.tick()
            if let write = raft.takeOutput().write { raft.persisted(through: write.id) }
        }
        #expect(raft.role == .leader && raft.term > state.term)

        var factory = EntryFactory(state: state)
        let grown = Membership(members: state.membership.members + [RepairFixture.member("n4", 4, "127.0.0.1:1")])
        log.submit(LogWrite(entries: [try factory.membership(grown, term: state.term, commitIndex: state.index)]))
        _ = try log.step()
        log.stop()
        #expect(try await !carryOut())
        #expect(said("--force-new-cluster is ignored: it was already applied"))
        let again = try open()
        #expect(again.recovered.state?.membership == grown)
        again.stop()
    }

    @Test func `the option is refused while a majority can be reached, and changes nothing`() async throws {
        let other = try await PeerNode("n2", incarnation: 2)
        try write([await other.member(), RepairFixture.member("n3", 3, "127.0.0.1:1")])
        let error = await #expect(throws: NodeError.self) { try await self.carryOut() }
        #expect(error?.exitCode == 64 && error?.description.contains("because n2 can be reached") == true)
        #expect(error?.description.contains("kingbus-ctl recover --force-new-cluster \(directory)") == true)
        await other.peers.close()
        #expect(try await carryOut())
    }

    @Test func `a member of release 0.7.0 counts for that majority`() async throws {
        let other = try await PeerNode("n2", incarnation: 2)
        let old = try await other.asOldRelease()
        try write([await other.member(at: old.address), RepairFixture.member("n3", 3, "127.0.0.1:1")])
        let error = await #expect(throws: NodeError.self) { try await self.carryOut() }
        #expect(error?.description.contains("because n2 can be reached") == true)
        await old.close()
        await other.peers.close()
    }

    @Test func `the option is refused if another member has begun a new cluster, although that is no majority`() async throws {
        let log = try open()
        let own = PeerIdentity(name: "n1", incarnation: log.recovered.identity.incarnation)
        log.stop()
        let other = try await PeerNode("n2", incarnation: 9, formerMembers: [own, PeerIdentity(name: "n2", incarnation: 2)])
        var former = await other.member()
        former.incarnation = 2
        try write([former] + (3...5).map { RepairFixture.member("n\($0)", UInt64($0), "127.0.0.1:1") })
        let error = await #expect(throws: NodeError.self) { try await self.carryOut() }
        #expect(error?.exitCode == 65 && error?.description.contains("n2 has left the cluster of n1") == true)
        await other.peers.close()
        let again = try open()
        #expect(again.recovered.state?.membership.members.count == 5 && again.recovered.formerMembers == [])
        again.stop()
    }

    @Test func `an empty data directory is refused, so that the option is not carried out after the node has joined a cluster`() async {
        let error = await #expect(throws: NodeError.self) { try await self.carryOut() }
        #expect(error?.exitCode == 64 && error?.description.contains("has no cluster log") == true)
    }

    @Test func `a minority of running members does not prevent it`() {
        let voters = (1...5).map { RepairFixture.member("n\($0)", UInt64($0), "") }
        let own = MemberIdentity(name: "n1", incarnation: 1)
        func hasMajority(_ running: ArraySlice<LogFormat.Member>, of count: Int) -> Bool {
            ForcedCluster.hasMajority(Array(running), of: Membership(members: Array(voters.prefix(count))), with: own)
        }
        #expect(!hasMajority([], of: 1) && !hasMajority([], of: 3))
        #expect(hasMajority(voters[1...1], of: 2) && hasMajority(voters[1...1], of: 3))
        #expect(!hasMajority(voters[1...1], of: 4) && !hasMajority(voters[1...1], of: 5))
        #expect(hasMajority(voters[1...2], of: 5))
    }
}
