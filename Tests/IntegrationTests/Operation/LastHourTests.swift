import Foundation
import TestSupport
import Testing

/// The parts of `GET /v1/status` and `GET /v1/samples` that come from a node's memory.
private struct Remembered: Decodable {
    struct Replica: Decodable { var name: String? }

    struct Sample: Decodable {
        var transactionsPerSecond: Double?
        var commitSeconds: Double?
        var replicaLagSeconds: Double?
    }

    var replicas: [Replica]?
    var goneReplicas: [Replica]?
    var now: UInt64?
    var samples: [Sample]?

    init(_ path: String, of node: NodeProcess) async throws {
        let decoder = JSONDecoder()
        decoder.keyDecodingStrategy = .convertFromSnakeCase
        self = try decoder.decode(Self.self, from: try await node.get(path).body)
    }
}

extension IntegrationTests.AlertRules {
    @Test("a node remembers the load, and the name of a replica that has gone")
    func lastHour() async throws {
        let servers = try Site.current
        try await servers.settleAlerts()
        let leader = try await servers.cluster.waitForLeader()
        let start = try #require(try await Remembered("/v1/samples", of: leader).now)
        try await eventually("a sample with a commit and a replica") {
            try await servers.write(rows: 1, secondsAgo: 0)
            return try await Remembered("/v1/samples?after=\(start)", of: leader).samples?.contains {
                $0.transactionsPerSecond ?? 0 > 0 && $0.commitSeconds != nil && $0.replicaLagSeconds != nil
            } == true
        }

        func waitFor(connected: [String?], gone: [String?]) async throws {
            try await eventually("the leader to list \(connected), and \(gone) as gone") {
                let status = try await Remembered("/v1/status", of: leader)
                return status.replicas?.map(\.name) == connected && status.goneReplicas?.map(\.name).filter { $0 == "reports" } == gone
            }
        }
        try await waitFor(connected: ["reports"], gone: [])
        try await servers["replica"].execute("STOP REPLICA")
        try await waitFor(connected: [], gone: ["reports"])
        try await servers["replica"].execute("START REPLICA")
        try await waitFor(connected: ["reports"], gone: [])
    }
}
