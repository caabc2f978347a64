import ClusterAPI
import NodeBase

/// The replicas that any node has served in the last hour, so that the status still lists a replica after it has disconnected. ``Sampler``
/// updates it once a second. It is only in memory, and the caller passes the time.
struct RecentReplicas {
    /// A replica is forgotten this long after it has disconnected, or once ``maxGone`` others have disconnected after it.
    static let maxAgeSeconds: UInt64 = 3600
    static let maxGone = 200

    /// What stays the same if a replica connects again, also to another node.
    private enum Identity: Hashable {
        case server(user: String, uuid: String)
        case tool(user: String, serverID: UInt32, host: String)

        /// Nil for a tool without a server_id, such as mysqlbinlog, and for a bounded reader. They are expected to end.
        init?(_ replica: ReplicaStatus) {
            guard replica.bounded != true else { return nil }
            if let uuid = replica.serverUUID {
                self = .server(user: replica.user, uuid: uuid)
            } else if replica.serverID != 0 {
                self = .tool(user: replica.user, serverID: replica.serverID, host: replica.host)
            } else {
                return nil
            }
        }
    }

    private typealias Contact = (replica: ReplicaStatus, time: UInt64)

    private var seen: [Identity: Contact] = [:]

    /// Records the replicas that are connected at `time`, in seconds since 1970.
    mutating func record(_ connected: [ReplicaStatus], at time: UInt64) {
        let gone = contacts(without: connected).filter { time < $0.value.time + Self.maxAgeSeconds }
        seen = Dictionary(uniqueKeysWithValues: gone.prefix(Self.maxGone).map { ($0.key, $0.value) })
        for replica in connected {
            if let identity = Identity(replica) { seen[identity] = (replica, time) }
        }
    }

    /// The replicas that are not connected any more, the latest first, except those with a `server_uuid` in `servers`.
    func gone(from connected: [ReplicaStatus], except servers: Set<String>) -> [GoneReplica] {
        contacts(without: connected).map(\.value).filter { !servers.contains($0.replica.serverUUID ?? "") }.prefix(Self.maxGone)
            .map { GoneReplica($0.replica, lastSeen: UnixTime.text($0.time)) }
    }

    /// The last contacts of the replicas that are not connected, the latest first.
    private func contacts(without connected: [ReplicaStatus]) -> [(key: Identity, value: Contact)] {
        let present = Set(connected.compactMap(Identity.init))
        return seen.filter { !present.contains($0.key) }.sorted { first, second in
            (second.value.time, first.value.replica.node, first.value.replica.id)
                < (first.value.time, second.value.replica.node, second.value.replica.id)
        }
    }
}
