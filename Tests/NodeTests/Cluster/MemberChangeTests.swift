import ClusterAPI
import Common
import Hummingbird
import LogFormat
import Testing

@testable import NodeAdmin
@testable import NodeConsensus
@testable import NodeOperations
@testable import NodePeers

@Suite struct MemberChangeTests {
    private func hello(_ name: String, incarnation: UInt64 = 7, clusterID: SourceID? = nil) -> PeerHello {
        PeerHello(
            clusterID: clusterID, name: name, incarnation: incarnation, expected: nil, initialCluster: "", peer: "p:1", mysql: "m:1",
            admin: "a:1", segmentSize: 1)
    }

    private func refusal(_ body: () throws(AdminError) -> Membership?) -> String? {
        do throws(AdminError) {
            _ = try body()
            return nil
        } catch { return "\(error.status.code) \(error.code): \(error.message)" }
    }

    @Test func `an empty node becomes a learner, with its own addresses and the given peer address`() throws {
        let next = try MemberChange.adding("n4", hello("n4"), at: "kb4:7707", to: ClusterFixture.membership)
        #expect(
            next?.members.last
                == Member(
                    name: "n4", incarnation: 7, role: .learner, peerAddress: "kb4:7707", mysqlAddress: "m:1", adminAddress: "a:1"))
        #expect(next?.members.count == 4)
    }

    @Test func `to add a member again changes nothing, whether it has the cluster's log or not`() throws {
        let incarnation = ClusterFixture.member("n3").incarnation
        for clusterID in [nil, SourceID(high: 1, low: 1)] {
            var hello = hello("n3", incarnation: incarnation, clusterID: clusterID)
            (hello.mysql, hello.admin) = ("n3:3307", "n3:8707")
            #expect(try MemberChange.adding("n3", hello, at: "n3:7707", to: ClusterFixture.membership) == nil)
        }
    }

    @Test func `a member that has moved with its data directory gets its new addresses and keeps its role`() throws {
        let membership = ClusterFixture.membership
        let hello = hello("n3", incarnation: membership.members[2].incarnation, clusterID: SourceID(high: 1, low: 1))
        let next = try #require(try MemberChange.adding("n3", hello, at: "elsewhere:7707", to: membership))
        var moved = membership.members[2]
        (moved.peerAddress, moved.mysqlAddress, moved.adminAddress) = ("elsewhere:7707", "m:1", "a:1")
        #expect(next.members == membership.members[..<2] + [moved])
        #expect(try MemberChange.adding("n3", hello, at: "elsewhere:7707", to: next) == nil)
    }

    @Test func `a node only replaces a silent member with its name and address, and another data directory`() throws {
        let membership = ClusterFixture.membership
        func names(_ hello: PeerHello, at peer: String) throws -> [String]? {
            try MemberChange.removingPredecessor(of: hello, at: peer, from: membership) { _ in false }?.members.map(\.name)
        }
        #expect(try names(hello("n3"), at: "n3:7707") == ["n1", "n2"])
        #expect(try names(hello("n3"), at: "elsewhere:7707") == nil)
        #expect(try names(hello("n4"), at: "n3:7707") == nil)
        #expect(try names(hello("n3", incarnation: membership.members[2].incarnation), at: "n3:7707") == nil)
        let refused = refusal { () throws(AdminError) in
            try MemberChange.removingPredecessor(of: hello("n3"), at: "n3:7707", from: membership) { _ in true }
        }
        #expect(refused?.hasPrefix("409 name_taken") == true)
    }

    @Test func `a wrong name, a name that is in use, and a node with a log are refused`() {
        let membership = ClusterFixture.membership
        #expect(
            refusal { () throws(AdminError) in try MemberChange.adding("n4", hello("n5"), at: "kb4:7707", to: membership) }
                == "409 other_name: the --name of the node at kb4:7707 is 'n5', not 'n4'")
        #expect(
            refusal { () throws(AdminError) in try MemberChange.adding("n3", hello("n3"), at: "n3:7707", to: membership) }
                == "409 name_taken: 'n3' is already a member, with a different data directory")
        #expect(
            refusal { () throws(AdminError) in
                try MemberChange.adding("n4", hello("n4", clusterID: SourceID(high: 1, low: 1)), at: "kb4:7707", to: membership)
            } == "409 not_empty: 'n4' at kb4:7707 already belongs to a cluster")
    }

    @Test(arguments: [
        // The reachable members, the member to remove, and whether that is allowed.
        (["n1", "n2", "n3"], "n3", true), (["n1", "n2"], "n3", true), (["n1", "n2"], "n2", false), (["n1"], "n2", true),
        (["n1", "n2", "n3"], "n1", true),
    ])
    func `a reachable voter can be removed only if a majority of the others is reachable`(
        _ reachable: [String], _ name: String, _ isAllowed: Bool
    ) {
        let refusal = refusal { () throws(AdminError) in
            let next = try MemberChange.removing(name, from: ClusterFixture.membership, isReachable: { reachable.contains($0.name) }) { _ in
                true
            }
            #expect(next.members.map(\.name) == ["n1", "n2", "n3"].filter { $0 != name })
            return next
        }
        #expect((refusal == nil) == isAllowed)
        if !isAllowed { #expect(refusal?.hasPrefix("409 no_majority: removing 'n2' would leave the cluster without a quorum") == true) }
    }

    @Test func `a reachable voter cannot be removed until the logs of the others are complete`() throws {
        let membership = ClusterFixture.membership
        func removing(_ name: String, reachable: [String], caughtUp: [String]) -> String? {
            refusal { () throws(AdminError) in
                try MemberChange.removing(
                    name, from: membership, isReachable: { reachable.contains($0.name) }, hasCaughtUp: { caughtUp.contains($0.name) })
            }
        }
        #expect(
            removing("n2", reachable: ["n1", "n2", "n3"], caughtUp: ["n1", "n2"])
                == "409 not_caught_up: without 'n2', commits would block until these members catch up: n3")
        #expect(removing("n3", reachable: ["n1", "n2", "n3"], caughtUp: ["n1", "n2"]) == nil)
        // An unreachable voter can be removed anyway.
        #expect(removing("n2", reachable: ["n1", "n3"], caughtUp: ["n1"]) == nil)
    }

    @Test func `the last voter and unknown members cannot be removed, but a learner always can`() throws {
        let membership = Membership(members: [ClusterFixture.member("n1"), ClusterFixture.member("n2", role: .learner)])
        #expect(
            refusal { () throws(AdminError) in try MemberChange.removing("n1", from: membership, isReachable: { _ in true }) { _ in true } }
                == "409 last_voter: 'n1' is the last voter, and the cluster cannot exist without one")
        #expect(try MemberChange.removing("n2", from: membership, isReachable: { _ in false }) { _ in false }.members.map(\.name) == ["n1"])
        #expect(
            refusal { () throws(AdminError) in try MemberChange.removing("n9", from: membership, isReachable: { _ in true }) { _ in true } }
                == "404 unknown_member: the cluster has no member 'n9'")
        #expect(
            refusal { () throws(AdminError) in try MemberChange.promoting("n9", in: membership) { _ in true } }
                == "404 unknown_member: the cluster has no member 'n9'")
    }

    @Test func `the next leader must be a reachable voter, or the leader itself`() throws {
        let members = [ClusterFixture.member("n1"), ClusterFixture.member("n2"), ClusterFixture.member("n3", role: .learner)]
        func successor(_ name: String?, of members: [LogFormat.Member], reachable: Bool = true) -> String {
            do throws(AdminError) {
                let membership = Membership(members: members)
                return try MemberChange.successor(name, in: membership, leader: "n1") { _ in reachable }?.name ?? "anyone"
            } catch { return "\(error.status.code) \(error.code): \(error.message)" }
        }
        #expect(successor("n2", of: members) == "n2")
        #expect(successor("n1", of: members, reachable: false) == "n1")
        #expect(successor(nil, of: members) == "anyone")
        #expect(successor("n3", of: members) == "409 not_a_voter: 'n3' is not a voter, so it cannot become the leader")
        #expect(successor("n9", of: members) == "404 unknown_member: the cluster has no member 'n9'")
        #expect(
            successor("n2", of: members, reachable: false) == "409 member_unreachable: 'n2' is unreachable, so it cannot become the leader")
        #expect(successor(nil, of: [members[0], members[2]]) == "409 not_a_voter: there is no other voter that could become the leader")
    }

    @Test func `a learner is promoted once its log is complete, and a voter stays one`() throws {
        let membership = Membership(members: [ClusterFixture.member("n1"), ClusterFixture.member("n2", role: .learner)])
        #expect(try MemberChange.promoting("n1", in: membership) { _ in false } == nil)
        #expect(try MemberChange.promoting("n2", in: membership) { _ in true }?.members.map(\.role) == [.voter, .voter])
        #expect(
            refusal { () throws(AdminError) in try MemberChange.promoting("n2", in: membership) { _ in false } }
                == "409 not_caught_up: 'n2' has not caught up with the cluster log yet")
    }

    @Test func `a node confirms that it is the leader only while it is`() throws {
        var role = Consensus.Role(isLeader: true, term: 4, lastIndex: 9, durableIndex: 9, commitIndex: 9)
        #expect(try LeaderAnswer(own: "n1", role: role) == LeaderAnswer(leader: "n1", term: 4))
        role.isLeader = false
        let error = #expect(throws: AdminError.self) { try LeaderAnswer(own: "n1", role: role) }
        #expect(error == .leadershipMoved)
    }
}
