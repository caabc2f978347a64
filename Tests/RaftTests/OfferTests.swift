import Testing

@testable import Raft

@Suite("A follower commits what its leader offers")
struct OfferTests {
    /// Member 1 leads, and offers to member 2.
    private func cluster(voters: UInt64 = 3, learners: UInt64 = 0) -> Cluster {
        let cluster = Cluster(voters: voters, learners: learners)
        cluster.elect(1)
        cluster.with(1) { $0.earlyCommitters = [member(2)] }
        return cluster
    }

    private func offers(_ cluster: Cluster) -> [Message] {
        cluster.sent.filter { if case .offer = $0.body { true } else { false } }
    }

    @Test("an entry is committed when both disks have it, in either order, and not before", arguments: [[1, 2], [2, 1]] as [[UInt64]])
    func bothDisks(order: [UInt64]) throws {
        let cluster = cluster()
        let index = try cluster.propose(1).firstIndex
        cluster.deliverOnce(to: [2])
        for number in order {
            #expect(cluster.raft(2).commitIndex < index)
            cluster.completeWrites(member(number))
            cluster.deliverOnce(to: [2])
        }
        #expect(cluster.nodes[member(2)]!.committedIndex == index)
        #expect(cluster.raft(1).commitIndex < index)
        #expect(cluster.oracle.failures.isEmpty)
    }

    @Test("two of five voters are no quorum")
    func fiveVoters() throws {
        let cluster = cluster(voters: 5)
        let index = try cluster.propose(1).firstIndex
        cluster.settle(among: [1, 2])
        #expect(offers(cluster).isEmpty)
        cluster.deliver(Envelope(message: Message(from: member(1), to: member(2), term: cluster.raft(1).term, body: .offer(index: index))))
        #expect(cluster.raft(2).commitIndex < index)
    }

    @Test("a learner gets no offer")
    func learner() throws {
        let cluster = cluster(voters: 3, learners: 1)
        cluster.with(1) { $0.earlyCommitters = [member(4)] }
        let index = try cluster.propose(1).firstIndex
        cluster.settle(among: [1, 4])
        #expect(offers(cluster).isEmpty && cluster.raft(4).commitIndex < index)
    }

    @Test("nothing is offered while the members change")
    func joint() throws {
        let cluster = cluster(voters: 3, learners: 2)
        let next = try cluster.raft(1).configuration.enteringJoint([.addVoter(member(4)), .addVoter(member(5))])
        try cluster.propose(1, configuration: next)
        let index = try cluster.propose(1).firstIndex
        cluster.settle(among: [1, 2])
        #expect(offers(cluster).isEmpty && cluster.raft(2).commitIndex < index - 1)
    }

    @Test("an offer of an earlier term does not count for the entries that replace it")
    func earlierTerm() throws {
        let cluster = cluster()
        let index = try cluster.propose(1).firstIndex
        cluster.network = []
        cluster.completeWrites(member(1))
        cluster.deliverOnce(to: [2])
        #expect(cluster.raft(2).offeredIndex == index)
        cluster.crash(member(1))
        cluster.elect(3, among: [2, 3])
        #expect(cluster.raft(2).offeredIndex == 0 && cluster.oracle.failures.isEmpty)
    }

    @Test("a read at another member waits for what the follower has committed")
    func read() throws {
        let cluster = cluster()
        let index = try cluster.propose(1).firstIndex
        cluster.completeWrites(member(1))
        cluster.deliverOnce(to: [2, 3])
        cluster.completeWrites(member(2))
        let acknowledgements = cluster.take { $0.from == member(2) }
        #expect(cluster.raft(2).commitIndex == index)
        let read = try #require(cluster.requestRead(3))
        for _ in 0..<5 { cluster.deliverOnce() }
        #expect(cluster.nodes[member(3)]!.reads.isEmpty)
        for envelope in acknowledgements { cluster.deliver(envelope) }
        cluster.deliverOnce()
        #expect(cluster.nodes[member(3)]!.reads == [ReadState(id: read, index: index)])
    }
}
