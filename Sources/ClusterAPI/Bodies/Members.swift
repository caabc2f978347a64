/// `GET /v1/members`, and the answer to every change of the members.
package struct MembersAnswer: Codable, Hashable, Sendable {
    package var members: [MemberStatus]
    /// See ``StatusAnswer/featureLevel``.
    package var featureLevel: UInt64?

    package init(members: [MemberStatus], featureLevel: UInt64?) {
        self.members = members
        self.featureLevel = featureLevel
    }

    enum CodingKeys: String, CodingKey {
        case members
        case featureLevel = "feature_level"
    }
}

/// A member of the cluster, as the node that answers sees it. What that node does not know is nil.
package struct MemberStatus: Codable, Hashable, Sendable {
    package struct Role: Word {
        package let rawValue: String
        package init(rawValue: String) { self.rawValue = rawValue }

        package static let leader = Role(rawValue: "leader")
        package static let follower = Role(rawValue: "follower")
        package static let candidate = Role(rawValue: "candidate")
        package static let learner = Role(rawValue: "learner")
        package static let allCases = [leader, follower, candidate, learner]
    }

    package var name: String
    package var role: Role
    package var reachable: Bool
    /// The last entry up to which the member's log is known to equal the leader's.
    @Nullable package var matchIndex: UInt64?
    @Nullable package var appliedIndex: UInt64?
    /// Its addresses, as `host:port`.
    package var peer: String
    @Nullable package var mysql: String?
    @Nullable package var admin: String?
    @Nullable package var diskFreeBytes: UInt64?
    /// The release that it runs. Release 0.1.0 does not send it.
    @Nullable package var version: String?
    /// The highest feature level that it supports. Release 0.1.0 does not send it.
    @Nullable package var featureLevel: UInt64?
    /// How long the node that answers has heard nothing from the member. Members report once a second. Nil if it has never heard from it.
    @Nullable package var silentSeconds: Double?
    /// How long the member's disk has not finished a write or sync; 0 if nothing waits for it. Release 0.3.0 does not send it.
    @Nullable package var diskStalledSeconds: Double?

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

    enum CodingKeys: String, CodingKey {
        case name, role, reachable
        case matchIndex = "match_index"
        case appliedIndex = "applied_index"
        case peer, mysql, admin
        case diskFreeBytes = "disk_free_bytes"
        case version
        case featureLevel = "feature_level"
        case silentSeconds = "silent_seconds"
        case diskStalledSeconds = "disk_stalled_seconds"
    }
}

/// The body of `POST /v1/members`.
package struct MemberAddition: RequestParameters {
    /// The node's `--name`.
    package var name: String
    /// The address of its peer port, as `host:port`.
    package var peer: String
    /// Whether the node may replace a member with its name and address. Releases up to 0.4.0 refuse it.
    package var rejoin: Bool?

    /// The port if `peer` has none.
    package static let defaultPort: UInt16 = 7707

    package init(name: String, peer: String) {
        self.name = name
        self.peer = peer
    }

    package enum CodingKeys: CodingKey, CaseIterable { case name, peer, rejoin }
}

/// The body of `POST /v1/leader/transfer`.
package struct LeaderTransfer: RequestParameters {
    /// The next leader; nil for the voter whose log is the most complete.
    package var to: String?

    package init(to: String? = nil) { self.to = to }

    package enum CodingKeys: CodingKey, CaseIterable { case to }
}

/// The answer to `POST /v1/leader/transfer`.
package struct LeaderAnswer: Codable, Hashable, Sendable {
    package var leader: String
    package var term: UInt64

    package init(leader: String, term: UInt64) {
        self.leader = leader
        self.term = term
    }
}
