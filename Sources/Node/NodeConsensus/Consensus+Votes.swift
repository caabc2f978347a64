import LogFormat
import NIOCore
import Raft

/// Changes the roles of the members: learners that have caught up become voters, and the votes follow the primary's region.
extension Consensus {
    /// Proposes the next change of the roles, if one is due.
    ///
    /// - Parameter isPrepared: whether ``onLosingVote`` has allowed a change that ends this node's leadership.
    func assignVotes(isPrepared: Bool = false) {
        guard raft.role == .leader, !isStopped else { return }
        let (membership, failover) = (factory.state.membership, factory.state.settings.failover)
        standbyMembers = failover.regions.standby(in: membership).map(memberID)
        guard let next = failover.nextMembership(after: membership, hasCaughtUp: { memberID($0) == id || hasCaughtUp($0) }) else { return }
        if !isPrepared, let onLosingVote, next.members.contains(where: { memberID($0) == id && $0.role == .learner }) {
            return onLosingVote { [weak self] in self?.assignVotes(isPrepared: true) }
        }
        // This fails while another change is in progress. The next attempt follows at the next heartbeat.
        try? changeMembership({ $0 = next }, completion: { _ in })
    }

    /// Whether another member keeps up with the log. This is false if this node does not lead.
    package func hasCaughtUp(_ member: LogFormat.Member) -> Bool {
        loop.preconditionInEventLoop()
        return raft.hasCaughtUp(memberID(member))
    }
}
