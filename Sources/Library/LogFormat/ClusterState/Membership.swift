/// A member of the cluster: a name that people use, and the incarnation of its data directory.
///
/// If a member loses its data directory, it comes back with another incarnation, because its vote and its log are lost, too.
public struct Member: Hashable, Sendable {
    public enum Role: UInt8, Hashable, Sendable {
        case voter = 1
        case learner = 2
        /// Votes in the new set of voters, but not in the old one, while a change is in progress.
        case incomingVoter = 3
        /// Votes in the set before the change, and is removed when the change is done.
        case outgoingVoter = 4
        /// Votes in the set before the change, and is a learner when the change is done.
        case outgoingLearner = 5
    }

    public var name: String
    /// Random, made with the member's data directory; never 0.
    public var incarnation: UInt64
    public var role: Role
    /// Addresses as `host:port`, as other nodes and users reach them.
    public var peerAddress: String
    public var mysqlAddress: String
    public var adminAddress: String

    public init(name: String, incarnation: UInt64, role: Role, peerAddress: String, mysqlAddress: String, adminAddress: String) {
        self.name = name
        self.incarnation = incarnation
        self.role = role
        self.peerAddress = peerAddress
        self.mysqlAddress = mysqlAddress
        self.adminAddress = adminAddress
    }

    /// The same data directory under the same name.
    public func isSame(as other: Member) -> Bool { name == other.name && incarnation == other.incarnation }
}

/// The members of the cluster, in the order in which they joined.
///
/// A change of more than one voter takes two entries. After the first one the membership is joint: each decision needs a majority of the
/// old voters and a majority of the new ones. The second entry ends the change.
public struct Membership: Hashable, Sendable {
    /// No member is added to a cluster that has so many.
    package static let maxMembers = 9

    public var members: [Member]

    public init(members: [Member] = []) {
        self.members = members
    }

    /// Whether a change of several voters is in progress.
    public var isJoint: Bool {
        members.contains { $0.role == .incomingVoter || $0.role == .outgoingVoter || $0.role == .outgoingLearner }
    }

    /// The membership after the first of the two steps to `next`. Its ``leavingJoint()`` is the membership after the second step. Neither
    /// this membership nor `next` may be joint.
    public func enteringJoint(to next: Membership) -> Membership {
        precondition(!isJoint && !next.isJoint, "a change is entered from a state of rest, and leads to one")
        var joint: [Member] = []
        for member in members {
            let later = next.members.first { $0.isSame(as: member) }
            var step = later ?? member
            switch (member.role, later?.role) {
            case (.voter, .voter?), (.learner, .learner?): break
            case (.voter, nil): step.role = .outgoingVoter
            case (.voter, _?): step.role = .outgoingLearner
            case (_, nil): continue
            case (_, _?): step.role = .incomingVoter
            }
            joint.append(step)
        }
        for member in next.members where !members.contains(where: { $0.isSame(as: member) }) {
            var step = member
            if member.role == .voter { step.role = .incomingVoter }
            joint.append(step)
        }
        return Membership(members: joint)
    }

    /// The members after the change that is in progress.
    public func leavingJoint() -> Membership {
        Membership(
            members: members.compactMap { member in
                var member = member
                switch member.role {
                case .outgoingVoter: return nil
                case .incomingVoter: member.role = .voter
                case .outgoingLearner: member.role = .learner
                case .voter, .learner: break
                }
                return member
            })
    }
}
