import Common
import LogFormat

/// `GET /v1/status`: the cluster, as the node that answers sees it.
package struct StatusAnswer: APIObject {
    @Field("The Kingbus release of this node.")
    package var version: String
    @Field(
        "The feature level, which limits what the cluster log may contain. "
            + "It increases automatically once all members support a higher one.")
    package var featureLevel: UInt64
    @Field("The cluster's UUID. Null until the cluster exists.")
    package var clusterID: String?
    @Field("The cluster's name. Absent if it has none.", .occasional)
    package var clusterName: String?
    @Field("The generation that this node's cluster has claimed after its last recovery. Absent if there is none.", .occasional)
    package var generation: String?
    @Field("The name of this node, which handled the request.")
    package var node: String
    @Field("The name of the leader. Null if none is known.")
    package var leader: String?
    @Field("The Raft term.")
    package var term: UInt64
    @Field("The index of the last Raft log entry that a quorum has stored.")
    package var commitIndex: UInt64
    @Field("The index of the last Raft log entry that this node has applied.")
    package var appliedIndex: UInt64
    @Field("The server_id that MySQL servers see. Null until the cluster exists.")
    package var serverID: UInt32?
    @Field("The server_uuid that MySQL servers see. Null until the cluster exists.")
    package var serverUUID: String?
    @Field("All transactions in the cluster log, including purged ones.")
    package var executedGTIDSet: String
    @Field("The purged transactions, which replicas can no longer fetch.")
    package var purgedGTIDSet: String
    @Field("The active alerts. Empty if nothing needs attention.")
    package var alerts: [AlertAnswer]
    @Field("The alerts, grouped into causes and consequences. Present only if something needs attention.", .occasional)
    package var triage: Triage?
    @Field(
        "Risks caused by the configuration or a maintenance. They do not make the cluster degraded. Absent if there are none.", .occasional)
    package var warnings: [String]?
    @Field("The cluster's members.")
    package var members: [MemberStatus]
    @Field("The connection to the primary.")
    package var upstream: UpstreamStatusAnswer
    @Field("The replicas and other binlog clients that are connected to any node.")
    package var replicas: [ReplicaStatus]
    @Field("Binlog clients that disconnected in the last hour and have not reconnected, newest first. Excludes registered servers.")
    package var goneReplicas: [GoneReplica] = []
    @Field("Binlog clients that were refused in the last hour and not served since, newest first.")
    package var refused: [RefusedReader] = []
    @Field("The active maintenance windows: first for the whole cluster, then for individual servers.")
    package var maintenance: [MaintenanceStatus] = []
    @Field("The state of the archive. Absent if the cluster has none.", .occasional)
    package var archive: ArchiveAnswer?
    @Field("The encryption of the cluster log. Absent if it is auto, and nothing is encrypted.", .occasional)
    package var encryption: EncryptionAnswer?
    @Field("The recoverable time range, as verified by restore drills.", .newer)
    package var drill: DrillAnswer?
    @Field(
        "The proxies that poll the cluster, or stopped polling in the last hour, ordered by name. Absent if there are none.", .occasional)
    package var proxies: [ProxyStatus]?
    @Field("The minimum TLS requirements for the cluster's connections. Absent if none of its fields is set.", .occasional)
    package var tls: TLSAnswer?
    @Field("The two regions. Absent if the cluster has none.", .occasional)
    package var regions: RegionsAnswer?

    package init() {}

    package init(
        version: String, featureLevel: UInt64, clusterID: String?, node: String, leader: String?, term: UInt64, commitIndex: UInt64,
        appliedIndex: UInt64, serverID: UInt32?, serverUUID: String?, executedGTIDSet: String, purgedGTIDSet: String,
        alerts: [AlertAnswer], members: [MemberStatus], upstream: UpstreamStatusAnswer, replicas: [ReplicaStatus], refused: [RefusedReader]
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
}

/// The subjects of alerts about things that have no name.
package enum AlertSubject {
    package static let cluster: String = "cluster"
    package static let upstream: String = "upstream"
    package static let archive: String = "archive"
    package static let drill: String = "drill"
}

/// Something that needs a person's attention.
package struct AlertAnswer: APIObject {
    @Field("A machine-readable code. It does not change between releases.")
    package var code: String
    @Field(
        "The name of the member, server, consumer or proxy, or the replica's address. Otherwise cluster, upstream, archive or drill.",
        .newer)
    package var subject: String?
    @Field("What is wrong, and where.")
    package var message: String
    @Field("What to do. Empty if the message is sufficient.")
    package var hint: String
    @Field(
        "Distinguishes some causes that share a code: stalled_login, expired, consequence, filter, odd_primary or promoted.", .occasional)
    package var variant: String?

    /// The values of ``variant``. They decide which alert is shown first.
    package enum Variant: String, Sendable {
        /// `upstream_silent`: the primary accepts connections, but no login ends.
        case stalledLogin = "stalled_login"
        /// `certificate_expires`: the certificate has expired already.
        case expired
        /// `failover_paused`: another alert reports the cause.
        case consequence
        /// `server_rows`: the replica had a replication filter, so it cannot be promoted.
        case filter
        /// `server_rows`: all compared replicas differ from the primary in the same way.
        case oddPrimary = "odd_primary"
        /// `server_rows`: the server has become the primary, although it may be missing rows.
        case promoted
    }

    /// The command that lets commits go on without the cluster.
    package static let bypassCommand: String = "kingbus-ctl bypass"
    /// Ends the hint of each alert that says why the commits of a registered primary wait.
    package static let bypassHint: String = "If commits must go on now, run \(bypassCommand)."
    /// The hint if `bypass` finds only replaced nodes.
    package static let replacedBypassHint: String =
        "Its primary must not confirm commits. For a bypass of the new cluster, stop the replaced nodes, or leave them out of --admin."
    /// Begins the hint of an alert whose cause has an alert of its own.
    package static let otherAlertsHint: String = "The other alerts say how to correct that."

    /// The command that lets the server at `host:port` replicate from the nodes.
    package static func attachCommand(for address: String) -> String {
        "kingbus-ctl attach \(ShellText.word("mysql://root@\(address)")) --run"
    }

    /// For a replica at `host:port` that refuses Kingbus's password. With an old password for the nodes, too, it cannot get the new one.
    package static func snapshotHint(for address: String) -> String {
        "If the server was restored from a snapshot taken before a password rotation, run \(attachCommand(for: address))."
    }

    package init() {}

    package init(code: String, subject: String? = nil, message: String, hint: String) {
        self.code = code
        self.subject = subject
        self.message = message
        self.hint = hint
    }

    /// - Parameter subject: nil for an alert about this node. The node adds its name when it collects its alerts.
    package init(code: AlertCode, subject: String? = nil, message: String, hint: String, variant: Variant? = nil) {
        self.init(code: code.rawValue, subject: subject, message: message, hint: hint)
        self.variant = variant?.rawValue
    }

    /// Whether this is an alert with the code and the variant.
    package func has(_ code: AlertCode, _ variant: Variant) -> Bool { has(code) && self.variant == variant.rawValue }

    /// Whether this is an alert with the code.
    package func has(_ code: AlertCode) -> Bool { self.code == code.rawValue }

    /// Whether this is an alert with one of the codes.
    package func has(anyOf codes: [AlertCode]) -> Bool { codes.contains(where: has) }

    /// Whether this alert reports that the member cannot be reached.
    package func reportsUnreachable(member name: String) -> Bool { has(.memberUnreachable) && subject == name }
}
