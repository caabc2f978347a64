/// `GET /v1/members`, and the answer to every change of the members.
package struct MembersAnswer: APIObject {
    @Field("The cluster's members.")
    package var members: [MemberStatus]
    @Field(
        "The feature level, which limits what the cluster log may contain. "
            + "It increases automatically once all members support a higher one.")
    package var featureLevel: UInt64

    package init() {}

    package init(members: [MemberStatus], featureLevel: UInt64) {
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
    @Field("The member's Raft role. A learner copies the cluster log and does not vote yet.")
    package var role: Role
    @Field("Whether this node has heard from the member in the last three seconds.")
    package var reachable: Bool
    @Field("The index of the last Raft log entry up to which the member's log is known to match the leader's. Null if unknown.")
    package var matchIndex: UInt64?
    @Field("The index of the last Raft log entry that the member has applied. Null if unknown.")
    package var appliedIndex: UInt64?
    @Field("The address of the member's peer port, as host:port.")
    package var peer: String
    @Field("The address of the member's MySQL port, as host:port. Null if unknown.")
    package var mysql: String?
    @Field("The address of the member's admin port, as host:port. Null if unknown.")
    package var admin: String?
    @Field("Free bytes on the disk that holds the member's data directory. Null if unknown.")
    package var diskFreeBytes: UInt64?
    @Field("The Kingbus release that the member runs. Null if unknown.")
    package var version: String?
    @Field("The highest feature level that the member supports. Null if unknown.")
    package var featureLevel: UInt64?
    @Field("The time since this node last heard from the member. Null if it never has.")
    package var silentSeconds: Double?
    @Field("How long a disk write has been stalled on the member; 0 if no write is pending. Null if unknown.")
    package var diskStalledSeconds: Double?
    @Field("The member's --zone. Absent if it has none.", .occasional)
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
    @Field("The address of the node's peer port, as host:port.")
    package var peer: String
    @Field("Whether the node replaces an unreachable member that has the same name and address.")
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
    @Field("The new leader. Defaults to the member with the most complete log.")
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
