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
    var isRemoved: Bool { !hasLeader && isRemovalConfirmed.withLock { $0 } }

    /// Asks the other nodes whether this one is still a member, if it has no leader.
    func checkMembership() {
        // A leader only sends to members.
        guard !hasLeader else { return isRemovalConfirmed.withLock { $0 = false } }
        guard !isRemoved else { return }
        for peer in peers.reachable {
            Task {
                guard let bytes = try? await peers.request(MembershipCheck.request, of: peer, timeout: Self.checkTimeout),
                    let answer = MembershipCheck(decoding: bytes),
                    let own = try? await consensus.loop.submit({ [self] in consensus.membership(of: memberID(identity)) }).get(),
                    own.isRemoved(by: answer), !hasLeader
                else { return }
                noteRemoval()
            }
        }
    }

    /// Answers a node that asks whether it is still a member. The answer is empty if this node is stopping.
    func answerMembership(of member: MemberID) async -> [UInt8] {
        let answer = consensus.loop.flatSubmit { [consensus] in
            let known = consensus.membership(of: member)
            guard !known.isMember, consensus.leader != nil else { return consensus.loop.makeSucceededFuture(known) }
            let promise = consensus.loop.makePromise(of: MembershipCheck.self)
            consensus.catchUp(timeout: 1) { isCurrent in
                var check = consensus.membership(of: member)
                check.isCurrent = isCurrent
                promise.succeed(check)
            }
            return promise.futureResult
        }
        return (try? await answer.get())?.encoded() ?? []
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

extension Consensus {
    /// What this node's log says about a node's membership. Call this on the loop.
    fileprivate func membership(of member: MemberID) -> MembershipCheck {
        let applied = committed.snapshot.state
        return MembershipCheck(
            isAppliedMember: applied.membership.members.contains { memberID($0) == member }, isLatestMember: name(of: member) != nil,
            appliedIndex: applied.index)
    }
}

extension AlertAnswer {
    /// The alert of a node that was removed from its cluster.
    init(removed name: String) {
        self.init(
            code: Self.memberRemoved, message: "\(name) was removed from the cluster, and gets no new transactions",
            hint:
                "Stop kingbus-node there. To add it again, start it with an empty data directory, and with --join instead of --initial-cluster."
        )
    }
}
