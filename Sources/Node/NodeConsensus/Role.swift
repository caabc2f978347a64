import Raft

extension Consensus {
    /// This node's role in the cluster, and the positions in its log.
    package struct Role: Hashable, Sendable {
        package var isLeader = false
        package var isCandidate = false
        package var term: UInt64
        package var leader: MemberID?
        /// Nil if there is no leader, or if the leader is not in the membership that this node has yet.
        package var leaderName: String?
        /// How often this node has seen a new leader, or a new term of the same leader.
        package var leaderChanges: UInt64 = 0
        package var lastIndex: UInt64
        package var durableIndex: UInt64
        package var commitIndex: UInt64
        /// On the leader: for each other member, the last entry up to which its log is known to be durable and equal to this node's log.
        package var matches: [MemberID: UInt64] = [:]
    }
}
