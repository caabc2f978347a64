import ClusterAPI
import Common
import Log
import Logging
import NIOCore
import Raft
import Synchronization

/// Finds out whether this node was removed from its cluster.
extension Node {
    private static let checkTimeout = TimeAmount.seconds(1)

    /// Whether another node has confirmed that this one was removed, and this node has no leader.
    var isRemoved: Bool { consensus.currentRole.leader == nil && isRemovalConfirmed.withLock { $0 } }

    /// Asks the other nodes whether this one is still a member, if it has no leader. Call this once a second.
    func checkMembership() {
        // A leader only sends to members.
        guard consensus.currentRole.leader == nil else { return isRemovalConfirmed.withLock { $0 = false } }
        guard !isRemoved else { return }
        for peer in peers.reachable {
            Task {
                guard let bytes = try? await peers.request(MembershipCheck.request, of: peer, timeout: Self.checkTimeout),
                    let answer = MembershipCheck(decoding: bytes), let own = await membershipCheck(of: memberID(identity)),
                    own.isRemoved(by: answer), consensus.currentRole.leader == nil
                else { return }
                noteRemoval()
            }
        }
    }

    /// What this node knows about a node's membership; nil if this node is stopping.
    func membershipCheck(of member: MemberID) async -> MembershipCheck? {
        try? await consensus.loop.submit { [consensus] in
            let applied = consensus.committed.snapshot.state
            return MembershipCheck(
                isAppliedMember: applied.membership.members.contains { memberID($0) == member },
                isLatestMember: consensus.name(of: member) != nil, appliedIndex: applied.index, term: consensus.raft.term,
                isLeader: consensus.raft.role == .leader)
        }.get()
    }

    private func noteRemoval() {
        let isNew = isRemovalConfirmed.withLock { isConfirmed in
            defer { isConfirmed = true }
            return !isConfirmed
        }
        let alert = AlertAnswer(removed: identity.name)
        if isNew { logger.warning("\(alert.message)", metadata: ["hint": "\(alert.hint)"]) }
    }
}

extension AlertAnswer {
    /// The alert of a node that was removed from its cluster.
    init(removed name: String) {
        self.init(
            code: Self.memberRemoved, message: "\(name) was removed from the cluster, and gets no new transactions",
            hint: "Stop kingbus-node there. To add it again, start it with an empty data directory and --join.")
    }
}
