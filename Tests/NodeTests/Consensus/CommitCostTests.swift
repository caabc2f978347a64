import CAllocations
import Common
import Foundation
import LogFormat
import LogStore
import Logging
import NIOCore
import NIOEmbedded
import Raft
import TestSupport
import Testing

@testable import NodeConsensus
@testable import NodePeers

/// What three members do for a commit, from the proposal to the bytes between them. The test owns their clock, so the counts hardly vary.
@Suite struct CommitCostTests {
    private final class Member {
        let loop = EmbeddedEventLoop()
        let log: Log
        let consensus: Consensus
        /// Its connections to the other members, with both ends.
        var links: [MemberID: Link] = [:]
        var isDiskStalled = false

        init(_ log: Log, _ empty: LogState) throws {
            self.log = log
            var factory = EntryFactory(state: empty)
            log.submit(LogWrite(hardState: StoredHardState(term: 1), entries: [try factory.segment(empty, term: 1, commitIndex: 0)]))
            _ = try log.step()
            var options = Options()
            (options.heartbeatTicks, options.electionTimeoutTicks) = (4, 40)
            let raft = try Raft(
                log: log, committedState: factory.state, lastIndex: 1, termRuns: [TermRun(firstIndex: 1, term: 1)],
                hardState: StoredHardState(term: 1), options: options)
            consensus = Consensus(
                loop: loop, log: log, state: factory.state, committedState: factory.state, raft: raft,
                committed: CommittedLog(CommittedLog.Snapshot(state: factory.state, visibleIndex: 1, purged: GTIDSet())),
                logger: Logger(label: "test", factory: { _ in SwiftLogNoOpLogHandler() }))
            consensus.onFatal = { Issue.record("fatal: \($0)") }
        }

        deinit { log.stop() }
    }

    private final class Link {
        var outbox: PeerOutbox
        var session = InboundSession(spoolDirectory: "")

        init(from: Member, to: Member) {
            outbox = PeerOutbox(catalog: from.log.catalog)
            session.admit(from: from.consensus.id, to: to.consensus.id)
        }
    }

    private struct Counts {
        /// Each is a system call at the sender, and a wake-up and two system calls at the receiver.
        var sends = 0
        /// Each is two system calls, and wakes a thread twice.
        var syncs = 0
        /// Wake-ups for the clock of `Raft`, at the followers.
        var followerTicks = 0
        var allocations = 0
    }

    private final class Cluster {
        private let folder = FileManager.default.temporaryDirectory.appending(path: "kingbus-costs-\(UInt64.random(in: .min ... .max))")
        private(set) var members: [Member] = []
        private var file = SourceFile("b.000001")
        private var number: UInt64 = 0
        var counts = Counts()
        /// A member whose messages are lost.
        var silent: Member?

        var leader: Member? { members.first { $0.consensus.ingestTerm != nil && $0 !== silent } }
        var followers: [Member] { members.filter { $0.consensus.raft.role != .leader } }

        init(withReaders readers: Int = 0) throws {
            try FileManager.default.createDirectory(at: folder, withIntermediateDirectories: true)
            let logs = try ["n1", "n2", "n3"].map {
                try Log.open(directory: folder.appending(path: $0).path, options: LogOptions(name: $0))
            }
            let all = logs.map(\.recovered.identity).map {
                LogFormat.Member(
                    name: $0.name, incarnation: $0.incarnation, role: .voter, peerAddress: "", mysqlAddress: "", adminAddress: "")
            }
            var settings = ClusterSettings(segmentSize: 1 << 20)
            settings.featureLevel = .supported
            let empty = LogState(
                clusterID: SourceID(high: 7, low: 7), serverID: 77, serverUUID: SourceID(high: 7, low: 8),
                membership: Membership(members: all), settings: settings)
            members = try logs.map { try Member($0, empty) }
            for member in members { start(member) }
            for _ in 0..<30_000 where leader == nil { try pass(milliseconds: 1) }
            let consensus = try #require(leader).consensus
            for follower in followers.prefix(readers) { consensus.setHasReaders(true, at: follower.consensus.id) }
            try propose([file.format()], isFormat: true)
            try pass(milliseconds: 500)
            counts = Counts()
        }

        deinit {
            for member in members { member.consensus.stop() }
            try? FileManager.default.removeItem(at: folder)
        }

        private func start(_ member: Member) {
            for other in members where other !== member { member.links[other.consensus.id] = Link(from: member, to: other) }
            member.consensus.onMessages = { [unowned member] in for message in $0 { member.links[message.message.to]?.outbox.put(message) }
            }
            member.consensus.start(tick: .milliseconds(25))
            let tick = member.consensus.tickTimer.action
            member.consensus.tickTimer.action = { [unowned self, unowned member] in
                if member.consensus.raft.role == .follower { counts.followerTicks += 1 }
                tick()
            }
        }

        func pass(milliseconds: Int) throws {
            for _ in 0..<milliseconds {
                for member in members { member.loop.advanceTime(by: .milliseconds(1)) }
                try settle()
            }
        }

        /// - Returns: the index of the transaction's entry.
        @discardableResult
        func commit() throws -> UInt64 {
            number += 1
            return try propose(file.transaction(number))
        }

        @discardableResult
        private func propose(_ events: [SourceEvent], isFormat: Bool = false) throws -> UInt64 {
            let (consensus, bytes) = (try #require(leader).consensus, events.flatMap(\.bytes))
            let batch = Batch(
                chunk: .whole, file: events[0].file, position: events[0].position, payload: .bytes(bytes), newFormat: isFormat ? bytes : nil
            )
            counting { consensus.propose(batch, term: consensus.term, contact: UpstreamContact()) { _ in } }
            try settle()
            return consensus.latestState.index
        }

        private func counting<Value>(_ body: () throws -> Value) rethrows -> Value {
            let before = allocations_of_thread()
            defer { counts.allocations += allocations_of_thread() - before }
            return try body()
        }

        /// Messages arrive before the disks are done, and a disk is done before the next one.
        private func settle() throws {
            while try deliver() || members.contains(where: { try !$0.isDiskStalled && sync($0) }) {}
        }

        private func sync(_ member: Member) throws -> Bool {
            guard member.consensus.openWriteCount > 0 else { return false }
            counts.syncs += 1
            try counting {
                member.consensus.persisted(count: try member.log.step().count)
                member.loop.run()
            }
            return true
        }

        private func deliver() throws -> Bool {
            let before = counts.sends
            for from in members {
                for to in members {
                    guard let link = from.links[to.consensus.id], !link.outbox.isEmpty else { continue }
                    counts.sends += 1
                    try counting {
                        guard case .bytes(let buffer) = try link.outbox.next(ByteBufferAllocator()), from !== silent else { return }
                        link.session.feed(buffer)
                        while let action = try link.session.next() {
                            if case .message(let message) = action { to.consensus.receive(message) }
                        }
                    }
                }
            }
            return counts.sends > before
        }
    }

    /// The limits are for 100 commits in half a second, with its heartbeats. The allocations depend on the random order of the members.
    @Test(arguments: [(0, 295, 230, 17_000), (1, 380, 230, 19_000), (2, 630, 300, 20_000)])
    func `a commit needs few messages, syncs and allocations`(readers: Int, sends: Int, syncs: Int, allocations: Int) throws {
        let cluster = try Cluster(withReaders: readers)
        for _ in 0..<100 {
            let index = try cluster.commit()
            let served = [try #require(cluster.leader)] + cluster.followers.prefix(readers)
            #expect(served.allSatisfy { $0.consensus.committed.visibleIndex == index })
            try cluster.pass(milliseconds: 5)
        }
        let counts = cluster.counts
        print("followers with readers: \(readers); 100 commits: \(counts)")
        #expect(counts.sends <= sends && counts.syncs <= syncs)
        // Without the optimiser, each loop over a range allocates. scripts/test has it for some modules.
        if runsAllTests { #expect((1...allocations).contains(counts.allocations)) }
        try cluster.pass(milliseconds: 50)
        #expect(Set(cluster.members.map(\.consensus.committed.visibleIndex)).count == 1)
    }

    @Test func `if the disk of the follower in the quorum stalls, one commit waits for 2 ms at most`() throws {
        let cluster = try Cluster()
        for _ in 0..<3 { try cluster.commit() }
        let leader = try #require(cluster.leader).consensus
        let needed = try #require(leader.raft.peers.first { $0.answersFirst })
        cluster.members.first { $0.consensus.id == needed.id }?.isDiskStalled = true
        let index = try cluster.commit()
        #expect(leader.committed.visibleIndex < index)
        try cluster.pass(milliseconds: 2)
        #expect(leader.committed.visibleIndex == index)
        let next = try cluster.commit()
        #expect(leader.committed.visibleIndex == next)
    }

    @Test func `an idle follower wakes twice a second for its clock`() throws {
        let cluster = try Cluster()
        try cluster.pass(milliseconds: 1000)
        cluster.counts = Counts()
        try cluster.pass(milliseconds: 2000)
        #expect(cluster.counts.followerTicks == 8)
    }

    @Test(arguments: [0, 130, 260, 390]) func `a follower that sleeps gives up a silent leader neither early nor late`(phase: Int) throws {
        let cluster = try Cluster()
        try cluster.pass(milliseconds: 1000 + phase)
        let followers = cluster.followers.map(\.consensus)
        cluster.silent = cluster.leader
        let old = cluster.silent?.consensus.id
        // The last heartbeat was up to 100 ms ago, and up to one tick is counted too early.
        try cluster.pass(milliseconds: 875)
        #expect(followers.allSatisfy { $0.leader == old })
        try cluster.pass(milliseconds: 1125)
        #expect(followers.allSatisfy { $0.leader != old })
    }

    @Test func `a follower that sleeps starts an election at the next tick after its leader's connection has closed`() throws {
        let cluster = try Cluster()
        try cluster.pass(milliseconds: 1000)
        let old = try #require(cluster.leader)
        cluster.silent = old
        for follower in cluster.followers { follower.consensus.connectionClosed(with: old.consensus.id) }
        try cluster.pass(milliseconds: 25)
        #expect(cluster.leader != nil)
    }
}
