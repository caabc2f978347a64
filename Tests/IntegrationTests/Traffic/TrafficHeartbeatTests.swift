import Foundation
import TestSupport
import Testing

extension IntegrationTests.Traffic {
    /// The replica receives nothing but heartbeats for this long. It would end the connection after a shorter silence.
    private static var idleSeconds: Int { isLongRun ? 180 : Site.silenceLimitSeconds + 2 }

    @Test("a replica idles on heartbeats without a reconnect")
    func replicaIdlesOnHeartbeats() async throws {
        let servers = try Site.current
        try await servers.settle()
        let replica = servers.replicas[1]
        let transactions = try await servers.sentTransactions(to: replica)
        // If the machine is so busy that a heartbeat comes too late, the replica connects again.
        try await eventually("\(Self.idleSeconds) s on one connection", within: .seconds(Self.idleSeconds * 5 + 120)) {
            let connection = try await servers.connectionID(of: replica)
            let before = try await replica.heartbeats()
            try await eventually("heartbeats for \(Self.idleSeconds) s", within: .seconds(Self.idleSeconds * 2 + 60)) {
                let now = try await replica.heartbeats()
                return now.count >= before.count + Self.idleSeconds && now.last >= before.last + Double(Self.idleSeconds)
            }
            return try await servers.connectionID(of: replica) == connection
        }
        #expect(try await replica.heartbeats().state == "ON")
        #expect(try await servers.sentTransactions(to: replica) == transactions)
    }
}

extension MySQLServer {
    /// What a replica reports about heartbeats.
    fileprivate struct Heartbeats {
        var count: Int
        /// When the last came, in seconds since 1970.
        var last: Double
        var state: String
    }

    fileprivate func heartbeats() async throws -> Heartbeats {
        let row = try #require(
            try await query(
                """
                SELECT count_received_heartbeats, UNIX_TIMESTAMP(last_heartbeat_timestamp), service_state
                FROM performance_schema.replication_connection_status
                """
            ).first)
        return Heartbeats(count: try #require(Int(row[0])), last: try #require(Double(row[1])), state: row[2])
    }
}

extension Site {
    /// The ID that the node has given to a replica's connection.
    fileprivate func connectionID(of replica: MySQLServer) async throws -> UInt64 {
        try #require(try await node.report().replicas.first { $0.serverID == replica.serverID }).id
    }

    /// The number of transactions that the node has sent to a replica, according to its metrics.
    fileprivate func sentTransactions(to replica: MySQLServer) async throws -> Substring {
        let uuid = try await replica.value("SELECT @@server_uuid")
        let text = String(decoding: try await node.get("/metrics").body, as: UTF8.self)
        let line = text.split(separator: "\n").first {
            $0.hasPrefix("kingbus_replica_transactions_total{") && $0.contains("server_uuid=\"\(uuid)\"")
        }
        return try #require(line?.split(separator: " ").last)
    }
}
