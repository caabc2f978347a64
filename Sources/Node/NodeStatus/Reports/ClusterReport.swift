import ClusterAPI
import FoundationEssentials
import LogFormat
import NodeBase
import NodeFailover
import NodeServing

/// What a node reports to the other members once a second, as JSON and outside the Raft log. The members use it for their status, to detect
/// a failed primary, to choose the leader, and to decide what may be purged. Members may run different releases. So new fields must be
/// optional, and a field must stay while a supported release needs it.
package struct ClusterReport: Codable, Hashable, Sendable {
    /// The maximum size of an encoded report.
    static let maxBytes = 256 << 10

    package var name: String
    /// Identifies the node's data directory.
    var incarnation: UInt64
    var version: String
    /// The number of the highest ``FeatureLevel`` that the node supports.
    var featureLevel: UInt64
    var term: UInt64
    var role: MemberStatus.Role
    /// `--leader-priority`.
    var priority: Int
    var appliedIndex: UInt64
    var commitIndex: UInt64
    var diskFreeBytes: UInt64
    /// The node's durable ballot, and its last entry that is durable and applied. Members remember them to detect a data directory that has
    /// lost data: see `PeerMemory`.
    package var ballot: UInt64
    package var keptIndex: UInt64
    /// Addresses, as `host:port`.
    var peer: String
    var mysql: String
    var admin: String
    /// From a leader: the last entry of each member's log that is known to be durable and equal to its own, by name. Otherwise empty.
    var matches: [String: UInt64]
    var upstream: UpstreamStatusAnswer
    /// Problems of this node itself.
    var alerts: [AlertAnswer]
    package var replicas: [ReplicaStatus]
    var needs: LogNeeds
    /// Seconds since 1970 by the node's clock.
    var clock: UInt64 = 0
    /// Nil if the list did not fit into the report.
    var refused: [RefusedReader]?
    /// Whether the node could replicate from the primary immediately as the leader: it has a standby connection and disk space.
    var canPull: Bool = false
    /// Why the node has no standby connection. See ``Upstream/Status/standbyProblem``.
    var standbyProblem: String?
    /// What the node knows about the registered MySQL servers.
    package var failover: FailoverReport = FailoverReport()
    /// How long a disk write has been stalled.
    var diskStalledSeconds: Double = 0
    var secret: SecretReport
    /// The ``Sealer/fingerprint(of:)`` of each ``SharedFile`` that the node has, by its raw value.
    var fingerprints: [String: String] = [:]
    /// The free space that `--min-free` requires.
    var diskMinimumBytes: UInt64 = 0
    /// The size that the cluster log can reach on the node's disk. Release 0.8.0 does not report it.
    var logRoomBytes: UInt64?
    /// Nil if the node knows no archive.
    var archive: ReportedArchive?
    /// `--zone`; nil if it is not set.
    var zone: String?
    /// The members from which the node gets no reports.
    var unheard: [String] = []
    /// The node's rows of SHOW REPLICAS.
    var registered: [ReplicaFacts] = []
    package var proxies: [KnownProxies.Contact] = []
    /// The generation that has replaced the node's cluster; nil if there is none.
    package var replacedBy: String?
    /// Release 0.8.0 does not report it.
    package var encryption: ReportedEncryption?
    /// Only from a leader that works on a pass of the row comparison.
    var rowPass: ReportedPass?
    /// Only from a leader whose standby region has a node; see ``RegionLoss``.
    var regionLossSeconds: Double?
    /// Only from a node of the standby region.
    var standby: Standby?

    /// What shows whether the standby region could take over.
    struct Standby: Codable, Hashable, Sendable {
        /// See ``ClusterReports/ageSeconds(at:in:applied:hasLeader:now:)``; nil if it is not known.
        var logAgeSeconds: Double?
        /// The proxies that poll this node itself.
        var proxies: [String]
    }

    /// Whether the node cannot poll a registered server, because its secret file lacks the secret that decrypts the server's password.
    func cannotPoll(_ server: String) -> Bool { secret.isWrong && failover.quietSeconds[server] == nil }

    /// The highest level that both the node and this build support.
    package var supportedLevel: FeatureLevel { FeatureLevel(rawValue: min(featureLevel, FeatureLevel.supported.rawValue)) ?? .one }

    /// The report as JSON. While it exceeds ``maxBytes``, parts are dropped in this order: the refused readers, the archive's GTID sets,
    /// the replicas, and then the upstream's GTID sets and the alerts. Empty if it still does not fit.
    package func encoded() -> [UInt8] {
        var report = self
        while true {
            guard let bytes = try? JSONEncoder().encode(report) else { return [] }
            if bytes.count <= Self.maxBytes { return Array(bytes) }
            if report.refused != nil {
                report.refused = nil
            } else if report.archive?.writer?.archivedGTIDSet != nil || report.archive?.writer?.lostGTIDSet != nil {
                report.archive?.writer?.archivedGTIDSet = nil
                report.archive?.writer?.lostGTIDSet = nil
            } else if !report.registered.isEmpty {
                report.registered.removeLast((report.registered.count + 1) / 2)
            } else if !report.replicas.isEmpty {
                report.replicas.removeLast((report.replicas.count + 1) / 2)
            } else if !report.upstream.missingGTIDSet.isEmpty || !report.upstream.errantGTIDSet.isEmpty || !report.alerts.isEmpty {
                report.upstream.missingGTIDSet = ""
                report.upstream.errantGTIDSet = ""
                report.alerts = []
            } else {
                return []
            }
        }
    }
}

extension ClusterReport {
    /// Nil if the bytes are not a report.
    init?(decoding bytes: [UInt8]) {
        guard bytes.count <= Self.maxBytes, let report = try? JSONDecoder().decode(Self.self, from: Data(bytes)) else { return nil }
        self = report
    }
}
