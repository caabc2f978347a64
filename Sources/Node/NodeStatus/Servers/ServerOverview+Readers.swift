import ClusterAPI
import LogFormat
import MySQLClient
import NodeFailover

/// Alerts and warnings about unregistered replicas and CDC tools, which can silently get other rows than the primary has.
extension ServerOverview {
    /// An alert for each unregistered replica of any node that has the `server_id` of the upstream or of a registered server. MySQL stops a
    /// replica whose source has the same `server_id`. With Kingbus in between, the replica skips that server's transactions without an
    /// error.
    var replicaServerIDAlerts: [AlertAnswer] {
        var owners = settings.servers.compactMap { server in
            view[server.name].serverID.map { (name: server.name, serverID: $0, serverUUID: server.serverUUID) }
        }
        if settings.servers.isEmpty, let id = cluster.upstream.serverID, let uuid = cluster.upstream.serverUUID {
            owners = [("the upstream", id, uuid)]
        }
        return cluster.replicas.compactMap { reader in
            // A reader without a server_uuid is not a MySQL server.
            guard let uuid = reader.serverUUID, !settings.servers.contains(where: { $0.serverUUID == uuid }),
                let owner = owners.first(where: { $0.serverID == reader.serverID && $0.serverUUID != uuid })
            else { return nil }
            return AlertAnswer(
                code: .replicaServerID, subject: reader.address,
                message: "the replica at \(reader.address) has the same server_id (\(owner.serverID)) as \(owner.name), "
                    + "so it skips that server's transactions",
                hint: "Give the replica a unique server_id and restart its replication. If it has applied later transactions, re-clone it.")
        }
    }

    /// The binlog clients that read directly from a registered server. A client is at risk if it is a MySQL replica of the primary, and a
    /// failover is possible. It may have received transactions that the failover rolls back.
    private var directReaders: [(text: String, reader: DirectReader, isAtRisk: Bool)] {
        let hasCandidates = settings.servers.contains { !isPrimary($0) && $0.priority > 0 && !$0.isLeaving }
        return settings.servers.flatMap { server in
            (readers[server.name] ?? []).map { reader in
                (reader.risk(at: server.name), reader, isPrimary(server) && hasCandidates && !reader.serverUUID.isEmpty)
            }
        }
    }

    var directReplicaAlerts: [AlertAnswer] {
        directReaders.filter(\.isAtRisk).map {
            AlertAnswer(code: .directReplica, subject: $0.reader.serverUUID, message: $0.text, hint: $0.reader.advice)
        }
    }

    /// The direct readers that are not at risk. They do not make the status unhealthy.
    var readerWarnings: [String] { directReaders.filter { !$0.isAtRisk }.map { "\($0.text). \($0.reader.advice)" } }
}

extension DirectReader {
    /// What a failover would do to this reader, as a sentence without a full stop.
    package func risk(at server: String) -> String {
        "\(name) reads directly from \(server) instead of the Kingbus nodes; it will not follow a failover, and may keep transactions "
            + "that are rolled back"
    }
}
