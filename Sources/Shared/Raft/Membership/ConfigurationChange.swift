/// One change of the membership that a user or the leader wants.
package enum ConfigurationChange: Hashable, Sendable {
    case addVoter(MemberID)
    case addLearner(MemberID)
    case remove(MemberID)
}

/// Why a change cannot be made.
package enum ConfigurationChangeError: Error, Hashable, Sendable {
    /// Another change is in progress.
    case isJoint
    /// No change is in progress.
    case isNotJoint
    /// There are no voters before the change, or there would be none after it.
    case noVoters
    /// More than one voter would change. A majority of the old voters and a majority of the new ones could then share no member, and each could elect
    /// its own leader.
    case needsJoint
}

extension Configuration {
    /// Changes at most one voter, and any number of learners, in one step.
    package func changing(_ changes: [ConfigurationChange]) throws(ConfigurationChangeError) -> Configuration {
        guard !isJoint else { throw .isJoint }
        var next = self
        for change in changes { next.apply(change) }
        guard !next.voters.isEmpty else { throw .noVoters }
        guard voters.countOfDifferences(from: next.voters) <= 1 else { throw .needsJoint }
        return next
    }

    /// The first of two steps to any other set of voters; `leavingJoint()` is the second.
    package func enteringJoint(_ changes: [ConfigurationChange]) throws(ConfigurationChangeError) -> Configuration {
        guard !isJoint else { throw .isJoint }
        guard !voters.isEmpty else { throw .noVoters }
        var next = self
        next.outgoing = voters
        for change in changes { next.apply(change) }
        guard !next.voters.isEmpty else { throw .noVoters }
        return next
    }

    private mutating func apply(_ change: ConfigurationChange) {
        switch change {
        case .addVoter(let member):
            erase(member)
            voters = Majority(voters.members + [member])
        case .addLearner(let member):
            erase(member)
            // A member that is still one of the old voters must not also be a learner.
            if outgoing.contains(member) {
                learnersNext = Majority(learnersNext + [member]).members
            } else {
                learners = Majority(learners + [member]).members
            }
        case .remove(let member):
            erase(member)
        }
    }

    private mutating func erase(_ member: MemberID) {
        voters = Majority(voters.members.filter { $0 != member })
        learners.removeAll { $0 == member }
        learnersNext.removeAll { $0 == member }
    }
}
