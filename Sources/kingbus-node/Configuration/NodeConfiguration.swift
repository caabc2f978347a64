import ClusterAPI
import Common
import Logging
import NodeBase
import NodeFailover

/// The node's options, checked.
struct NodeConfiguration: Sendable {
    struct TLSFiles: Hashable, Sendable {
        var certificate: String
        var key: String
    }

    struct PeerTLSFiles: Hashable, Sendable {
        var certificate: String
        var key: String
        var authority: String
    }

    var name: String
    var dataDirectory: String
    /// Nil if the option was not given.
    var clusterName: String?
    var peerListen: HostPort
    var peerAdvertise: HostPort
    var mysqlListen: HostPort
    var mysqlAdvertise: HostPort
    /// At least 1; nil if the option was not given.
    var maxUserConnections: Int?
    var adminListen: HostPort
    var adminAdvertise: HostPort
    /// Nil if this node is alone, or can only join a cluster.
    var initialCluster: InitialCluster?
    /// The admin ports of nodes in the cluster that this node joins, as `http://host:port`, with commas between them.
    var join: String?
    /// Whether this node joins again if it has lost its data directory, or was removed before its start.
    var rejoins: Bool
    /// Whether this node leaves its cluster and continues alone, unless it has done so before.
    var forcesNewCluster: Bool
    /// Without passwords.
    var upstreamURLs: [String]
    /// Nil if none was given. The node asks for it only if it needs it.
    var upstreamPassword: SecretBytes?
    var replicaUser: (name: String, password: SecretBytes)?
    var startSet: GTIDSet?
    var serverID: UInt32?
    var serverUUID: SourceID?
    /// Nil if the option was not given.
    var segmentSize: UInt64?
    /// Nil if the option is not set.
    var retainBytes: Limit<UInt64>?
    /// In seconds; nil for no limit.
    var retainAge: UInt64?
    var minimumFree: MinimumFree
    var electionTimeoutNanoseconds: Int64
    var heartbeatNanoseconds: Int64
    /// 0 to 100. A voter with a higher priority than the leader's becomes the leader once its log is complete.
    var leaderPriority: Int
    /// Nil if it is not set.
    var zone: String?
    /// The program that this node runs around a change of the MySQL primary while it leads.
    var failoverHook: FailoverHook?
    var secretFile: String
    var peerTLS: PeerTLSFiles?
    var mysqlTLS: TLSFiles?
    /// The CA file for certificates of clients. If it is set, all clients need one.
    var mysqlAuthority: String?
    var mysqlRequiresTLS: Bool
    /// Whether the MySQL port refuses all readers while the cluster has no users.
    var mysqlRequiresUser: Bool
    var adminTLS: TLSFiles?
    /// The CA file for `join`.
    var adminAuthority: String?
    var adminToken: SecretBytes?
    var adminReadToken: SecretBytes?
    var adminTokenFile: String?
    var adminReadTokenFile: String?
    /// The files of the upstream's and the first user's password.
    var passwordFiles: [String]
    var isInsecure: Bool
    var logLevel: Logger.Level
    /// Likely mistakes in how the options were given. They are a part of ``warnings(at:)``.
    var optionWarnings: [String]

    /// The more ticks there are, the less often two candidates draw the same election timeout.
    static let ticksPerHeartbeat = 4

    /// The length of a `Raft` tick.
    var tickNanoseconds: Int64 { heartbeatNanoseconds / Int64(Self.ticksPerHeartbeat) }

    /// Whether this node creates a cluster of its own if its data directory is empty.
    var isAlone: Bool { join == nil && initialCluster.map { $0.entries.count == 1 } ?? true }

    /// Whether this node writes the cluster's first entry if its data directory is empty, and no cluster exists.
    var seeds: Bool { initialCluster.map { $0.entries[0].name == name } ?? (join == nil) }

    static let defaultSegmentSize: UInt64 = 1 << 30

    /// Refuses a MySQL port that other machines can reach if the options name no user. Call this only if the cluster has no users yet.
    ///
    /// A node from a bundle has ``mysqlRequiresUser``, and gets its users from `kingbus-ctl apply`.
    func checkReplicaUser() throws {
        guard replicaUser == nil, !mysqlRequiresUser, !mysqlListen.isLoopback, !isInsecure else { return }
        throw NodeError(
            "--mysql-listen \(mysqlListen) is reachable from other hosts, "
                + "and requires --replica-user and --replica-password-file (or --insecure)",
            exitCode: 64)
    }
}
