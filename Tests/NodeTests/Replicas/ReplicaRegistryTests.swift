import ClusterAPI
import LogFormat
import NIOCore
import Testing

@testable import NodeAdmin
@testable import NodeServing
@testable import NodeStatus

/// What the metrics show about readers that connect again and again.
@Suite struct ReplicaRegistryTests {
    private let registry = ReplicaRegistry()

    private func dump(_ id: UInt32, as user: String = "repl", of uuid: String = "u1", bytes: UInt64) {
        registry.add(ReplicaRegistry.Connection(id: id, user: user, address: "10.0.0.9:1", since: .now())) { _ in }
        registry.update(id) { connection in
            connection.activity = .streaming
            connection.serverUUID = uuid
            (connection.sentBytes, connection.sentTransactions) = (bytes, 1)
        }
    }

    @Test func `what a replica was sent is counted over all of its connections`() throws {
        let reader = ReplicaRegistry.Reader(user: "repl", serverUUID: "u1")
        dump(1, bytes: 100)
        registry.remove(1)
        #expect(registry.readers[reader]?.dumps == 0)
        dump(2, bytes: 20)
        #expect(registry.readers[reader].map { [UInt64($0.dumps), $0.bytes, $0.transactions] } == [1, 120, 2])
        // The connection takes commands again, and then another dump begins on it.
        registry.update(2) { $0.activity = .command }
        registry.update(2) { $0.activity = .streaming }
        #expect(registry.readers[reader].map { [UInt64($0.dumps), $0.bytes, $0.transactions] } == [1, 120, 2])
    }

    @Test func `tools without a server_uuid that log in as the same user have one sample, the slowest`() {
        for (id, bytes) in [(UInt32(1), UInt64(5)), (2, 6)] { dump(id, as: "cdc", of: "", bytes: bytes) }
        let replicas = [(1, 3.0), (2, 0.5)].map { id, lag in
            ReplicaStatus(
                id: id, node: "n1", user: "cdc", address: "10.0.0.9:1", serverID: 0, serverUUID: nil, state: .streaming, sentGTID: nil,
                lagTransactions: id, lagSeconds: lag)
        }
        var metrics = MetricsWriter()
        metrics.writeReaders(registry.readers, replicas)
        let samples = metrics.text.split(separator: "\n").filter { !$0.hasPrefix("#") }.map {
            $0.replacing("{user=\"cdc\",server_uuid=\"\"}", with: "")
        }
        #expect(
            samples == [
                "kingbus_replica_connections 2", "kingbus_replica_bytes_total 11", "kingbus_replica_transactions_total 2",
                "kingbus_replica_lag_seconds 3.0", "kingbus_replica_lag_transactions 2",
            ])
    }

    @Test func `not more than a thousand readers are remembered`() {
        for id in 1...1005 { dump(UInt32(id), as: "u\(id)", bytes: 1); registry.remove(UInt32(id)) }
        #expect(registry.readers.count == 1000 && registry.readers[ReplicaRegistry.Reader(user: "u1005", serverUUID: "u1")] != nil)
    }

    @Test func `no two nodes give a connection the same number`() {
        let members = (1...Membership.maxMembers).map {
            Member(name: "n\($0)", incarnation: 1, role: .voter, peerAddress: "", mysqlAddress: "", adminAddress: "")
        }
        var ids: [UInt32] = []
        for node in members.map(\.name) + ["removed"] {
            let registry = ReplicaRegistry()
            for _ in 0..<30 { ids.append(registry.makeID(at: node, of: Membership(members: members))) }
        }
        #expect(Set(ids).count == ids.count)
    }
}
