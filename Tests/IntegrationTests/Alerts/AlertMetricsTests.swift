import TestSupport
import Testing

extension IntegrationTests {
    /// The metrics of nodes that have replicas, consumers and registered servers.
    @Suite("Metrics", .serialized) struct Metrics {
        @Test("the dashboard's slowest replica is the one that is sent least, or that has applied least without a delay")
        func slowestReplica() async throws {
            let labels = #"job="kingbus",kingbus_cluster="shop""#
            let (sent, applied) = (
                #"kingbus_replica_lag_seconds{\#(labels),user="repl"}"#, #"kingbus_server_lag_seconds{\#(labels),server="db2"}"#
            )
            let delay = #"kingbus_server_delay_seconds{\#(labels),server="db2"}"#
            let delayed = [[applied: 49, delay: 0], [sent: 49, applied: 3600, delay: 3600]]
            for samples in [[sent: 0, applied: 49], [sent: 49, applied: 0], [sent: 49]] + delayed {
                try await Promtool.check(panel: "Maximum replica lag", shows: 49, for: samples)
            }
        }

        @Test(
            "promtool finds nothing wrong with the rules, and with the metrics of nodes that have replicas, consumers and registered servers"
        )
        func checked() async throws {
            try await Promtool.checkFiles()
            let servers = try await Site.forFailover()
            let nodes = servers.cluster.nodes
            try await servers.cluster.control("consumers", "add", "kingbus")
            let names = [
                "kingbus_server_primary{server=\"\(try await servers.settleServers())\"} 1",
                "kingbus_server_delay_seconds{server=",
                "kingbus_consumer_connected{consumer=\"kingbus\"} ",
            ]
            for node in nodes {
                var metrics = ""
                // A follower applies a change a moment after the command has returned.
                try await eventually("metrics of \(node.name) with \(names)") {
                    metrics = try await node.metrics()
                    return names.allSatisfy { metrics.contains("\n\($0)") }
                }
                #expect(try await Promtool.problems(ofMetrics: metrics) == "", "\(node.name)")
            }
            let healthy = await Scrape(of: nodes)
            #expect(healthy.samples.keys.contains { $0.hasPrefix("kingbus_replica_bytes_total{") })

            // Kingbus also reports a problem of a registered server as an alert.
            await servers["db2"].kill()
            // A node reports server_unknown for as long as another one has a recent answer of the server.
            for node in nodes {
                try await eventually("\(node.name) to report that db2 is gone") {
                    try await node.report().alerts.contains { $0.code == "server_unsuitable" }
                }
            }
            let fired = try await Site.wait(for: ["KingbusNeedsAttention", "KingbusReplicaGone"], at: nodes, since: healthy)
            #expect(fired["KingbusNeedsAttention"]?.contains("Kingbus reports server_unsuitable.") == true, "\(fired)")
        }
    }
}
