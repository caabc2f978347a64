import ClusterAPI
import HTTPTypes
import LogFormat
import NodeAdmin
import NodeConsensus
import NodePeers

/// The rules for changes of the membership, as pure functions.
package enum MemberChange {
    /// - Parameters:
    ///   - hello: the answer of the node at the address.
    ///   - peer: that address.
    /// - Returns: nil if the node is a member already, at this address.
    static func adding(_ name: String, _ hello: PeerHello, at peer: String, to membership: Membership) throws(AdminError) -> Membership? {
        guard hello.name == name else {
            throw AdminError(
                .conflict, code: .otherName, message: "the --name of the node at \(peer) is '\(hello.name)', not '\(name)'",
                hint: "Add it as \(hello.name), or start it with --name \(name).")
        }
        var next = membership
        if let place = membership.members.firstIndex(where: { $0.name == name }) {
            if membership.members[place].incarnation == hello.incarnation {
                // The node has moved with its data directory.
                next.members[place].peerAddress = peer
                next.members[place].mysqlAddress = hello.mysql
                next.members[place].adminAddress = hello.admin
                return next == membership ? nil : next
            }
            throw AdminError(
                .conflict, code: .nameTaken, message: "'\(name)' is already a member, with a different data directory",
                hint: "Remove the existing member first: kingbus-ctl members remove \(name). Then add the new node again.")
        }
        // After --force-new-cluster, logs with one cluster id can have different entries with the same index and term. Raft cannot see that.
        guard hello.clusterID == nil else {
            throw AdminError(
                .conflict, code: .notEmpty, message: "'\(name)' at \(peer) already belongs to a cluster",
                hint: "Stop that node, empty its data directory, and start it again.")
        }
        next.members.append(
            Member(
                name: name, incarnation: hello.incarnation, role: .learner, peerAddress: peer, mysqlAddress: hello.mysql,
                adminAddress: hello.admin))
        return next
    }

    /// Removes the member in whose place another data directory runs now. The answer from the member's own address proves that.
    ///
    /// - Parameter hello: the answer of the node at `peer`.
    /// - Returns: nil if there is no such member.
    /// - Throws: 409 if the leader still hears from the member. Then two nodes have its name.
    static func removingPredecessor(
        of hello: PeerHello, at peer: String, from membership: Membership, isReachable: (Member) -> Bool
    ) throws(AdminError) -> Membership? {
        guard let member = membership.members.first(where: { $0.name == hello.name }), member.incarnation != hello.incarnation,
            member.peerAddress == peer
        else { return nil }
        guard !isReachable(member) else {
            throw AdminError(
                .conflict, code: .nameTaken,
                message: "another node named '\(member.name)', with a different data directory, has just reported to the leader",
                hint: "The new node can take its place once that node has been unreachable for a few seconds.")
        }
        return try removing(member.name, from: membership, isReachable: isReachable, hasCaughtUp: { _ in false })
    }

    /// - Parameters:
    ///   - isReachable: whether the leader hears from a member; true for the leader itself.
    ///   - hasCaughtUp: whether a member receives the log and has everything that is committed; true for the leader itself.
    static func removing(
        _ name: String, from membership: Membership, isReachable: (Member) -> Bool, hasCaughtUp: (Member) -> Bool
    ) throws(AdminError) -> Membership {
        let member = try find(name, in: membership)
        var next = membership
        next.members.removeAll { $0.name == name }
        guard member.role == .voter else { return next }
        let voters = next.members.filter { $0.role == .voter }
        guard !voters.isEmpty else {
            throw AdminError(
                .conflict, code: .lastVoter, message: "'\(name)' is the last voter, and the cluster cannot exist without one",
                hint: "Add another member first, and wait until it becomes a voter.")
        }
        // An unreachable voter does not help to commit anything, so nothing is lost without it.
        guard isReachable(member) else { return next }
        let missing = voters.filter { !isReachable($0) }
        guard 2 * (voters.count - missing.count) > voters.count else {
            let names = missing.map(\.name).joined(separator: ", ")
            throw AdminError(
                .conflict, code: .noMajority,
                message: "removing '\(name)' would leave the cluster without a quorum: \(names) cannot be reached",
                hint: "Start \(names), or remove them first.")
        }
        let behind = voters.filter { !hasCaughtUp($0) }
        guard 2 * (voters.count - behind.count) > voters.count else {
            throw notCaughtUp(
                "without '\(name)', commits would block until these members catch up: \(behind.map(\.name).joined(separator: ", "))",
                hint: "kingbus-ctl members list shows the state of their logs.")
        }
        return next
    }

    /// - Parameter hasCaughtUp: whether a member has everything that is committed.
    /// - Returns: nil if the member votes already.
    static func promoting(
        _ name: String, in membership: Membership, hasCaughtUp: (Member) -> Bool
    ) throws(AdminError) -> Membership? {
        let member = try find(name, in: membership)
        if member.role == .voter { return nil }
        guard hasCaughtUp(member) else {
            throw notCaughtUp(
                "'\(name)' has not caught up with the cluster log yet",
                hint: "It becomes a voter automatically once it has caught up. kingbus-ctl members list shows its progress.")
        }
        var next = membership
        next.setRole(.voter, of: member)
        return next
    }

    /// - Throws: 409 for a node of the standby region, which neither votes nor leads.
    static func checkIsNotStandby(_ name: String, in membership: Membership, _ regions: Regions) throws(AdminError) {
        guard regions.standby(in: membership).contains(where: { $0.name == name }) else { return }
        throw AdminError(
            .conflict, code: .notAVoter, message: "'\(name)' is in the standby region, whose nodes do not vote",
            hint: "The votes move with the primary: kingbus-ctl switchover --to a server in that region.")
    }

    /// The next leader.
    ///
    /// - Parameters:
    ///   - name: nil for any voter.
    ///   - leader: the current leader. `name` may be the same.
    /// - Returns: nil for any voter.
    static func successor(
        _ name: String?, in membership: Membership, leader: String, isReachable: (Member) -> Bool
    ) throws(AdminError) -> Member? {
        guard let name else {
            guard membership.members.contains(where: { $0.role == .voter && $0.name != leader }) else { throw noSuccessor }
            return nil
        }
        let member = try find(name, in: membership)
        guard member.role == .voter else {
            throw AdminError(
                .conflict, code: .notAVoter, message: "'\(name)' is not a voter, so it cannot become the leader",
                hint: "It becomes a voter automatically once it has caught up.")
        }
        guard name == leader || isReachable(member) else {
            throw AdminError(
                .conflict, code: .memberUnreachable, message: "'\(name)' is unreachable, so it cannot become the leader",
                hint: "Check that kingbus-node is running on its host.")
        }
        return member
    }

    private static func notCaughtUp(_ message: String, hint: String) -> AdminError {
        AdminError(.conflict, code: .notCaughtUp, message: message, hint: hint)
    }

    static let noSuccessor = AdminError(
        .conflict, code: .notAVoter, message: "there is no other voter that could become the leader",
        hint: "Add a node: kingbus-ctl members add.")

    private static func find(_ name: String, in membership: Membership) throws(AdminError) -> Member {
        if let member = membership.members.first(where: { $0.name == name }) { return member }
        throw AdminError(
            .notFound, code: .unknownMember, message: "the cluster has no member '\(name)'",
            hint: "The members are \(membership.members.map(\.name).joined(separator: ", ")).")
    }
}
