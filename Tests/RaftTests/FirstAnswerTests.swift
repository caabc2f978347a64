import Testing

@testable import Raft

@Suite("Whom and what a leader waits for")
struct FirstAnswerTests {
    @Test("the peers that complete the quorum answer first, until others are quicker", arguments: [3, 5] as [UInt64])
    func order(voters: UInt64) throws {
        let cluster = Cluster(voters: voters)
        cluster.elect(1)
        for order in [Array(2...voters), (2...voters).reversed()] {
            try cluster.propose(1)
            cluster.deliverOnce()
            for number in order {
                cluster.completeWrites(member(number))
                cluster.deliverOnce(to: [1])
            }
            cluster.settle()
            #expect(cluster.raft(1).peers.filter(\.answersFirst).map(\.id) == order.prefix(Int(voters) / 2).sorted().map(member))
        }
    }

    @Test("a leader waits for its own write only after a peer has acknowledged the entry")
    func ownWrite() throws {
        let cluster = Cluster(voters: 3)
        cluster.elect(1)
        try cluster.propose(1)
        cluster.deliverOnce()
        #expect(!cluster.raft(1).awaitsWrites && cluster.raft(2).awaitsWrites)
        for number: UInt64 in [2, 3] {
            cluster.completeWrites(member(number))
            cluster.deliverOnce(to: [1])
            #expect(cluster.raft(1).awaitsWrites)
        }
    }

    @Test("the only voter waits for its write at once")
    func alone() throws {
        let cluster = Cluster(voters: 1, learners: 1)
        cluster.elect(1)
        try cluster.propose(1)
        #expect(cluster.raft(1).awaitsWrites)
    }
}
