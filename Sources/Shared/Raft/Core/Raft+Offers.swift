/// A follower usually learns of a commit after a round trip: its acknowledgement, and the leader's notice. If the leader and this follower are a
/// quorum, the leader can instead report what its own disk has, and the follower does the counting. The rule for a commit is the same: an entry of
/// the present term is durable on a quorum.
extension Raft {
    /// Tells a peer of ``earlyCommitters`` how much of the log is durable here, if its own copy would complete a quorum.
    mutating func sendOffer(to peer: Int) {
        let (member, index) = (peers[peer].id, durableIndex)
        guard index > max(commitIndex, peers[peer].sentCommitIndex), index < peers[peer].nextIndex, peers[peer].state == .replicate,
            earlyCommitters.contains(member), log.term(at: index) == term, isQuorum(with: member)
        else { return }
        // A peer that does not know that the last change of the members is committed would ignore the offer.
        guard peers[peer].sentCommitIndex >= configurations.current.index else { return }
        // If the offer is lost, a heartbeat contains the commit index.
        peers[peer].sentCommitIndex = index
        offeredIndex = index
        send(.offer(index: index), to: member)
    }

    /// Commits the entries that the leader has offered, as far as they are durable here.
    mutating func commitOffered() {
        let index = min(offeredIndex, durableIndex)
        // Only this term's leader makes entries of this term, so the two logs are equal up to there.
        guard index > commitIndex, log.term(at: index) == term, let leader, isQuorum(with: leader) else { return }
        commit(through: index)
    }

    /// Whether this member and `other` are a quorum. False during a change of the members, in which only the leader counts.
    private func isQuorum(with other: MemberID) -> Bool {
        configurations.current.index <= commitIndex && !configuration.isJoint
            && configuration.voteResult { $0 == id || $0 == other } == .won
    }
}
