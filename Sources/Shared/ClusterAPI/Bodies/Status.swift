import Common
import LogFormat

/// `GET /v1/status`: the cluster, as the node that answers sees it.
package struct StatusAnswer: APIObject {
    @Field("The release of the node that answers.")
    package var version: String
    /// Release 0.1.0 does not send it.
    @Field("What the log may contain. It rises by itself once all members support more.", .newer)
    package var featureLevel: UInt64?
    @Field("The cluster's UUID. Null until the cluster exists.")
    package var clusterID: String?
    @Field("Only if the cluster has a name: that name.", .occasional)
    package var clusterName: String?
    @Field("The name of the node that answers.")
    package var node: String
    @Field("The name of the leader. Null if none is known.")
    package var leader: String?
    @Field("The Raft term.")
    package var term: UInt64
    @Field("The last entry of the log that a majority has stored.")
    package var commitIndex: UInt64
    @Field("The last entry that this node has applied.")
    package var appliedIndex: UInt64
    @Field("The server_id that MySQL servers see. Null until the cluster exists.")
    package var serverID: UInt32?
    @Field("The server_uuid that MySQL servers see. Null until the cluster exists.")
    package var serverUUID: String?
    @Field("All transactions that the log had or has.")
    package var executedGTIDSet: String
    @Field("The transactions that replicas cannot get any more.")
    package var purgedGTIDSet: String
    @Field("What needs attention. Empty if nothing does.")
    package var alerts: [AlertAnswer]
    @Field("Only if something needs attention: the alerts sorted for people, with causes apart from their consequences.", .occasional)
    package var triage: Triage?
    @Field("Only if there are any: risks that follow from the set-up or a maintenance. They do not make it degraded.", .occasional)
    package var warnings: [String]?
    @Field("The cluster's members.")
    package var members: [MemberStatus]
    @Field("The connection to the primary.")
    package var upstream: UpstreamStatusAnswer
    @Field("The connected replicas and other readers, at all nodes.")
    package var replicas: [ReplicaStatus]
    /// Release 0.4.0 does not send it.
    @Field("Readers that were connected in the last hour and are not now, the latest first. Without registered servers.", .newer)
    package var goneReplicas: [GoneReplica]?
    /// Release 0.1.0 does not send it.
    @Field("Readers that were refused in the last hour and not served since, the newest first.", .newer)
    package var refused: [RefusedReader]?
    /// Releases before 0.5.0 do not send it.
    @Field("What Kingbus leaves alone for a time: first the whole cluster, then single servers.", .newer)
    package var maintenance: [MaintenanceStatus]?
    @Field("Only if the cluster has an archive: its state.", .occasional)
    package var archive: ArchiveAnswer?
    /// Releases before 0.6.0 do not send it.
    @Field("From when to when the data can be recovered, as drills have proved.", .newer)
    package var drill: DrillAnswer?
    @Field("Only if there are any: the proxies that follow the cluster or have gone silent in the last hour, by name.", .occasional)
    package var proxies: [ProxyStatus]?
    @Field("Only if one of its fields is set: the TLS that the links of the cluster must have at least.", .occasional)
    package var tls: TLSAnswer?

    package init() {}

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
    @Field("For programs. It does not change between releases.")
    package var code: String
    /// Releases before 0.7.0 do not send it.
    @Field(
        "The name of the member, server, consumer or proxy, or the replica's address. Otherwise cluster, upstream, archive or drill.",
        .newer)
    package var subject: String?
    @Field("What is wrong, and where.")
    package var message: String
    @Field("What to do. Empty if the message says everything.")
    package var hint: String

    /// The command that lets commits go on without the cluster.
    package static let bypassCommand: String = "kingbus-ctl bypass"
    /// Ends the hint of each alert that says why the commits of a registered primary wait.
    package static let bypassHint: String = "If commits must go on now, run \(bypassCommand)."
    /// Begins the hint of an alert whose cause has an alert of its own.
    package static let otherAlertsHint: String = "The other alerts say how to correct that."
    /// In the message of `certificate_expires` after the end of the certificate.
    package static let expiredText: String = "has expired"

    /// The command that lets the server at `host:port` replicate from the nodes.
    package static func attachCommand(for address: String) -> String {
        "kingbus-ctl attach \(ShellText.word("mysql://root@\(address)")) --run"
    }

    /// For a replica at `host:port` that refuses Kingbus's password. With an old password for the nodes, too, it cannot get the new one.
    package static func snapshotHint(for address: String) -> String {
        "If it was restored from a snapshot from before a rotate, run \(attachCommand(for: address))."
    }

    package init() {}

    package init(code: String, subject: String? = nil, message: String, hint: String) {
        self.code = code
        self.subject = subject
        self.message = message
        self.hint = hint
    }

    /// - Parameter subject: nil for an alert about this node. The node adds its name when it collects its alerts.
    package init(code: AlertCode, subject: String? = nil, message: String, hint: String) {
        self.init(code: code.rawValue, subject: subject, message: message, hint: hint)
    }

    /// Whether this is an alert with the code.
    package func has(_ code: AlertCode) -> Bool { self.code == code.rawValue }

    /// Whether this is an alert with one of the codes.
    package func has(anyOf codes: [AlertCode]) -> Bool { codes.contains(where: has) }

    /// Whether this alert reports that the member cannot be reached.
    package func reportsUnreachable(member name: String) -> Bool {
        guard has(.memberUnreachable) else { return false }
        // Fallback for nodes before 0.7.0, which send no subject.
        guard let subject else { return message.hasPrefix("member \(name) ") }
        return subject == name
    }
}
