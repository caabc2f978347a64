/// The voters and the learners of a cluster, and during a membership change also the voters before it.
///
/// A member uses the latest configuration in its log *from the moment it is appended*, committed or not. If that entry is truncated, the member
/// returns to the configuration before it. This is Raft's own rule. It also fits this log, because a segment entry contains the state after all
/// entries before it, including uncommitted ones.
///
/// The rule is safe because any two configurations that can be in use at the same time share a voter in every pair of quorums. Either they differ by
/// one voter, or the later one is joint and needs a majority of both. A leader adds a configuration only after the one before it and an entry of its
/// own term are committed, so no member uses a third one. (The other known rule is to wait until the entry is applied. A member with an unapplied
/// change must then not start an election.)
package struct Configuration: Hashable, Sendable {
    package var voters: Majority
    /// The voters before the membership change that is in progress; empty if there is none.
    package var outgoing: Majority
    /// Members that receive the log, but do not count in any quorum. Ascending.
    package var learners: [MemberID]
    /// Voters of `outgoing` that become learners at the end of the change. Ascending.
    package var learnersNext: [MemberID]

    package init(
        voters: some Sequence<MemberID> = [], outgoing: some Sequence<MemberID> = [], learners: some Sequence<MemberID> = [],
        learnersNext: some Sequence<MemberID> = []
    ) {
        self.voters = Majority(voters)
        self.outgoing = Majority(outgoing)
        self.learners = Majority(learners).members
        self.learnersNext = Majority(learnersNext).members
    }

    package var isJoint: Bool { !outgoing.isEmpty }

    package func isVoter(_ member: MemberID) -> Bool { voters.contains(member) || outgoing.contains(member) }

    /// All members that receive the log. Ascending.
    package var members: [MemberID] { Majority(voters.members + outgoing.members + learners).members }

    /// Whether there are voters, and no member is both a voter and a learner.
    package var isValid: Bool {
        !voters.isEmpty && !learners.contains(where: isVoter)
            && learnersNext.allSatisfy { outgoing.contains($0) && !voters.contains($0) }
    }

    /// The highest index that a majority of the voters has reached. During a joint configuration, a majority of the old voters must have reached it
    /// too.
    package func committedIndex(_ reached: (MemberID) -> LogIndex?) -> LogIndex {
        min(voters.committedIndex(reached), outgoing.committedIndex(reached))
    }

    /// During a joint configuration, a candidate needs a majority of the old voters and one of the new voters.
    package func voteResult(_ ballot: (MemberID) -> Bool?) -> VoteResult {
        switch (voters.voteResult(ballot), outgoing.voteResult(ballot)) {
        case (.won, .won): .won
        case (.lost, _), (_, .lost): .lost
        default: .pending
        }
    }

    /// Whether a leader may append `next` as the configuration after this one.
    package func mayBeFollowed(by next: Configuration) -> Bool {
        guard next.isValid else { return false }
        if isJoint { return next == leavingJoint() }
        if next.isJoint { return next.outgoing == voters }
        return voters.countOfDifferences(from: next.voters) <= 1
    }

    /// The configuration at the end of the change that is in progress.
    package func leavingJoint() -> Configuration {
        Configuration(voters: voters.members, learners: learners + learnersNext)
    }
}

extension Majority {
    func countOfDifferences(from other: Majority) -> Int {
        members.count { !other.contains($0) } + other.members.count { !contains($0) }
    }
}
