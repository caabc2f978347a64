/// The result of an election by the votes so far.
package enum VoteResult: Hashable, Sendable {
    case pending, lost, won
}

/// A set of voters that decides by majority.
///
/// The empty set agrees to everything. So it changes nothing as the second half of a joint configuration. It is never the only set of voters
/// (`Configuration.isValid`).
package struct Majority: Hashable, Sendable {
    /// Ascending, without duplicates.
    package let members: [MemberID]

    package init(_ members: some Sequence<MemberID>) {
        var sorted = members.sorted()
        var kept = 0
        for member in sorted where kept == 0 || sorted[kept - 1] != member {
            sorted[kept] = member
            kept += 1
        }
        sorted.removeLast(sorted.count - kept)
        self.members = sorted
    }

    package var isEmpty: Bool { members.isEmpty }
    package var quorum: Int { members.count / 2 + 1 }

    package func contains(_ member: MemberID) -> Bool { members.contains(member) }

    /// The highest index that a majority has reached; the maximum of `LogIndex` for the empty set.
    ///
    /// - Parameter reached: the index that a member has reached; nil if it is not known.
    package func committedIndex(_ reached: (MemberID) -> LogIndex?) -> LogIndex {
        guard !isEmpty else { return .max }
        // This runs for every acknowledgement, so it allocates no memory. Its quadratic time does not matter, because there are few members.
        var best: LogIndex = 0
        for member in members {
            guard let candidate = reached(member), candidate > best else { continue }
            var count = 0
            for other in members { if let index = reached(other), index >= candidate { count += 1 } }
            if count >= quorum { best = candidate }
        }
        return best
    }

    /// - Parameter ballot: how a member voted; nil if it has not answered.
    package func voteResult(_ ballot: (MemberID) -> Bool?) -> VoteResult {
        guard !isEmpty else { return .won }
        var granted = 0
        var unanswered = 0
        for member in members {
            switch ballot(member) {
            case true?: granted += 1
            case nil: unanswered += 1
            case false?: break
            }
        }
        if granted >= quorum { return .won }
        return granted + unanswered >= quorum ? .pending : .lost
    }
}
