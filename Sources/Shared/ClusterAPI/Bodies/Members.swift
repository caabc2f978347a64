/// `GET /v1/members`, and the answer to every change of the members.
package struct MembersAnswer: APIObject {
    @Field("The cluster's members.")
    package var members: [MemberStatus]
    @Field("What the log may contain. It rises by itself once all members support more.", .newer)
    package var featureLevel: UInt64?

    package init() {}

    package init(members: [MemberStatus], featureLevel: UInt64?) {
        self.members = members
        self.featureLevel = featureLevel
    }
}

/// A member of the cluster, as the node that answers sees it. What that node does not know is nil.
package struct MemberStatus: APIObject {
    package struct Role: Word {
        package let rawValue: String
        package init(rawValue: String) { self.rawValue = rawValue }

        package static let leader = Role(rawValue: "leader")
        package static let follower = Role(rawValue: "follower")
        package static let candidate = Role(rawValue: "candidate")
        package static let learner = Role(rawValue: "learner")
        package static let allCases = [leader, follower, candidate, learner]
    }

    @Field("The member's name.")
    package var name: String
    @Field("What the member does. A learner copies the log and does not vote yet.")
    package var role: Role
    @Field("Whether the node that answers has heard from the member in the last three seconds.")
    package var reachable: Bool
    @Field("The last entry up to which the member's log is known to equal the leader's. Null if it is not known.")
    package var matchIndex: UInt64?
    @Field("The last entry that the node has applied. Null if it is not known.")
    package var appliedIndex: UInt64?
    @Field("The address of its peer port, as host:port.")
    package var peer: String
    @Field("The address of its MySQL port, as host:port. Null if it is not known.")
    package var mysql: String?
    @Field("The address of its admin port, as host:port. Null if it is not known.")
    package var admin: String?
    @Field("Free bytes on the disk of its data directory. Null if it is not known.")
    package var diskFreeBytes: UInt64?
    /// Release 0.1.0 does not send it.
    @Field("The release that the member runs. Null if it is not known.")
    package var version: String?
    /// Release 0.1.0 does not send it.
    @Field("The highest feature level that the member supports. Null if it is not known.")
    package var featureLevel: UInt64?
    @Field("How long the node that answers has heard nothing from the member. Null if it never has.")
    package var silentSeconds: Double?
    /// Release 0.3.0 does not send it.
    @Field("How long the member's disk has not finished a write; 0 if nothing waits for it. Null if it is not known.")
    package var diskStalledSeconds: Double?
    @Field("Only if the member has the option --zone: its value.", .occasional)
    package var zone: String?

    package init() {}

    package init(
        name: String, role: Role, reachable: Bool, matchIndex: UInt64?, appliedIndex: UInt64?, peer: String, mysql: String?, admin: String?,
        diskFreeBytes: UInt64?, version: String?, featureLevel: UInt64?, silentSeconds: Double? = nil, diskStalledSeconds: Double? = nil
    ) {
        self.name = name
        self.role = role
        self.reachable = reachable
        self.matchIndex = matchIndex
        self.appliedIndex = appliedIndex
        self.peer = peer
        self.mysql = mysql
        self.admin = admin
        self.diskFreeBytes = diskFreeBytes
        self.version = version
        self.featureLevel = featureLevel
        self.silentSeconds = silentSeconds
        self.diskStalledSeconds = diskStalledSeconds
    }
}

/// The body of `POST /v1/members`.
package struct MemberAddition: RequestParameters {
    @Field("The node's --name.")
    package var name: String
    @Field("The address of its peer port, as host:port.")
    package var peer: String
    @Field("Whether the node replaces an unreachable member with its name and address.")
    package var rejoin: Bool?

    /// The port if `peer` has none.
    package static let defaultPort: UInt16 = 7707

    package init() {}

    package init(name: String, peer: String) {
        self.name = name
        self.peer = peer
    }
}

/// The body of `POST /v1/leader/transfer`.
package struct LeaderTransfer: RequestParameters {
    @Field("The next leader. Without it, the member with the most complete log.")
    package var to: String?

    package init() {}

    package init(to: String? = nil) { self.to = to }
}

/// The answer to `POST /v1/leader/transfer`.
package struct LeaderAnswer: APIObject {
    @Field("The name of the leader after the transfer.")
    package var leader: String
    @Field("The Raft term.")
    package var term: UInt64

    package init() {}

    package init(leader: String, term: UInt64) {
        self.leader = leader
        self.term = term
    }
}
