/// Decides which members vote. The leader asks at each heartbeat, so a new leader continues a change that another one has begun.
extension FailoverSettings {
    /// The region that should have the votes; nil without regions.
    ///
    /// The votes stay where they are during a change of the primary, because a new leader would delay it or abort a switchover.
    package func regionToVote(in membership: Membership) -> String? {
        if primary?.step == .open, !isInheriting, let region = (regions.move?.server ?? primary?.server).flatMap(regions.region) {
            return region
        }
        func rank(_ region: String) -> (Int, String) {
            (-regions.members(in: region, of: membership).count { $0.role != .learner }, region)
        }
        return regions.voting(in: membership) ?? primaryRegion ?? regions.names.keys.min { rank($0) < rank($1) }
    }

    /// The region of the primary, or of the former one during a change; nil without regions or servers.
    package var primaryRegion: String? { (openPrimary?.name ?? primary?.former).flatMap(regions.region) }

    /// The members after the next change of their roles; nil if none is due.
    ///
    /// The votes go to another region in one change, and only if a majority of its nodes could commit at once. Otherwise, the learners of
    /// the voting region that have caught up become voters.
    ///
    /// - Parameter hasCaughtUp: true for the leader, too.
    package func nextMembership(after membership: Membership, hasCaughtUp: (Member) -> Bool) -> Membership? {
        guard !membership.isJoint else { return nil }
        let (voting, wanted) = (regions.voting(in: membership), regionToVote(in: membership))
        let nodes = wanted.flatMap { $0 == voting ? nil : regions.members(in: $0, of: membership) } ?? []
        let movesVotes = 2 * nodes.count(where: hasCaughtUp) > nodes.count
        var next = membership
        for (index, member) in membership.members.enumerated() {
            if movesVotes {
                next.members[index].role = nodes.contains(member) ? .voter : .learner
            } else if member.role == .learner, regions.region(of: member.name) == voting ?? wanted, hasCaughtUp(member) {
                next.members[index].role = .voter
            }
        }
        return next == membership ? nil : next
    }
}
