import LogFormat

/// `GET /v1/status`: the cluster, as the node that answers sees it.
package struct StatusAnswer: Codable, Hashable, Sendable {
    /// The release of the node that answers.
    package var version: String
    /// The feature level of the cluster's log. It rises by itself once all members support a higher one. Release 0.1.0 does not send it.
    package var featureLevel: UInt64?
    /// Nil until the cluster exists.
    @Nullable package var clusterID: String?
    /// The name of the node that answers.
    package var node: String
    /// Nil if no leader is known.
    @Nullable package var leader: String?
    package var term: UInt64
    package var commitIndex: UInt64
    package var appliedIndex: UInt64
    /// The server ID and UUID that Kingbus reports to MySQL servers. Both are derived from the cluster's ID, and nil until there is one.
    @Nullable package var serverID: UInt32?
    @Nullable package var serverUUID: String?
    package var executedGTIDSet: String
    package var purgedGTIDSet: String
    /// Empty if nothing needs attention.
    package var alerts: [AlertAnswer]
    package var members: [MemberStatus]
    package var upstream: UpstreamStatusAnswer
    package var replicas: [ReplicaStatus]
    /// The latest first. Release 0.4.0 does not send it.
    package var goneReplicas: [GoneReplica]?
    /// Release 0.1.0 does not send it.
    package var refused: [RefusedReader]?
    /// Releases before 0.5.0 do not send it.
    package var maintenance: [MaintenanceStatus]?
    /// Only if the cluster has an archive.
    package var archive: ArchiveAnswer?

    package init(
        version: String, featureLevel: UInt64?, clusterID: String?, node: String, leader: String?, term: UInt64, commitIndex: UInt64,
        appliedIndex: UInt64, serverID: UInt32?, serverUUID: String?, executedGTIDSet: String, purgedGTIDSet: String,
        alerts: [AlertAnswer], members: [MemberStatus], upstream: UpstreamStatusAnswer, replicas: [ReplicaStatus], refused: [RefusedReader]?
    ) {
        self.version = version
        self.featureLevel = featureLevel
        self.clusterID = clusterID
        self.node = node
        self.leader = leader
        self.term = term
        self.commitIndex = commitIndex
        self.appliedIndex = appliedIndex
        self.serverID = serverID
        self.serverUUID = serverUUID
        self.executedGTIDSet = executedGTIDSet
        self.purgedGTIDSet = purgedGTIDSet
        self.alerts = alerts
        self.members = members
        self.upstream = upstream
        self.replicas = replicas
        self.refused = refused
    }

    enum CodingKeys: String, CodingKey {
        case version
        case featureLevel = "feature_level"
        case clusterID = "cluster_id"
        case node, leader, term
        case commitIndex = "commit_index"
        case appliedIndex = "applied_index"
        case serverID = "server_id"
        case serverUUID = "server_uuid"
        case executedGTIDSet = "executed_gtid_set"
        case purgedGTIDSet = "purged_gtid_set"
        case goneReplicas = "gone_replicas"
        case alerts, members, upstream, replicas, refused, maintenance, archive
    }
}

/// Something that needs a person's attention.
package struct AlertAnswer: Codable, Hashable, Sendable {
    /// For programs, in snake case.
    package var code: String
    package var message: String
    /// What to do about it.
    package var hint: String

    package init(code: String, message: String, hint: String) {
        self.code = code
        self.message = message
        self.hint = hint
    }

    package init(code: AlertCode, message: String, hint: String) { self.init(code: code.rawValue, message: message, hint: hint) }

    /// Whether this is an alert with the code.
    package func has(_ code: AlertCode) -> Bool { self.code == code.rawValue }
}
