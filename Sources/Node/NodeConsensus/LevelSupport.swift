import LogFormat
import Raft

/// The feature levels that the members have reported to a leader. In a rolling upgrade, they show when it may raise the log's level.
package struct LevelSupport: Sendable {
    /// The leader's term. Reports from an older term do not count, because a member may have changed its release since.
    let term: UInt64
    private var levels: [MemberID: FeatureLevel]

    /// - Parameter leader: the member that runs this build.
    package init(term: UInt64, leader: MemberID) {
        self.term = term
        levels = [leader: .supported]
    }

    /// Adds the level that a member has reported in `term`.
    package mutating func record(_ level: FeatureLevel, of member: MemberID, in term: UInt64) {
        if term == self.term { levels[member] = level }
    }

    /// The highest level that all members support; ``FeatureLevel/oldestWritten`` if one of them has not reported.
    func highest(for membership: Membership) -> FeatureLevel {
        membership.members.map { levels[memberID($0)] ?? .oldestWritten }.min() ?? .oldestWritten
    }
}
