import Foundation
import TestSupport
import Testing

extension IntegrationTests {
    @Suite("OlderMembers") struct OlderMembers {
        /// The programs of release 0.7.0 are not part of this repository. They are used if they lie beside the checkout.
        private static let archive = "../shared/compat/programs-43e3aab.tar.zst"

        @Test(
            "an upgraded node refuses members of release 0.7.0 and waits, and nothing is lost when the second node is upgraded",
            .enabled(if: FileManager.default.fileExists(atPath: archive), "needs the programs of release 0.7.0 in ../shared/compat"))
        func refusal() async throws {
            let primary = try await MySQLServer.start("primary")
            try await primary.create()
            try await primary.execute("CREATE DATABASE shop; CREATE TABLE shop.t (id INT PRIMARY KEY AUTO_INCREMENT)")
            let cluster = try NodeCluster(upstreamPort: primary.port)
            let folder = try TemporaryFolder("release")
            try await Command.succeed("/usr/bin/env", ["tar", "-C", folder.path, "--zstd", "-xf", Self.archive, "./kingbus-node"])
            let processes = try cluster.nodes.map { try $0.launch(folder.path("kingbus-node")) }
            for (node, process) in zip(cluster.nodes, processes) { try await node.waitUntilReady(process) }
            func write(storedAt node: NodeProcess) async throws {
                try await primary.execute("INSERT INTO shop.t VALUES ()")
                let executed = try await primary.executedGTIDSet()
                try await eventually("\(executed) at \(node.name)") { try await status(of: node).contains("\"\(executed)\"") }
            }
            func status(of node: NodeProcess) async throws -> String {
                String(decoding: try await node.get("/v1/status").body, as: UTF8.self)
            }
            let (first, second) = (cluster["n1"], cluster["n2"])
            try await write(storedAt: first)

            try await first.stop()
            try first.launch()
            let message = "n2 runs 0.7.0 or older, and this release can share a cluster only with 0.8.0 or newer"
            try await eventually("both refusals") {
                let text = (try? await status(of: first)) ?? ""
                return text.contains(message) && text.contains("n3 runs 0.7.0")
            }
            let before = try #require(try await status(of: first).firstMatch(of: /"applied_index":\d+/)).output
            try await write(storedAt: second)
            #expect(try await first.get("/readyz").status == 503 && first.errors.contains("error no connection to n2: \(message)"))
            #expect(String(decoding: try await first.get("/readyz").body, as: UTF8.self).contains("runs 0.7.0 or older"))
            let waiting = try await status(of: first)
            #expect(!waiting.contains("member_unreachable") && !waiting.contains("kingbus-ctl recover"))
            #expect(try await status(of: first).firstMatch(of: /"applied_index":\d+/)?.output == before)

            try await second.stop()
            try await second.start()
            try await write(storedAt: first)
            #expect(try await status(of: first).contains(#""feature_level":8"#))
            let replica = try await MySQLServer.start("replica")
            try await replica.replicate(fromPort: first.mysqlPort)
            try await replica.waitToApply(try await primary.executedGTIDSet())
            #expect(try await replica.value("SELECT COUNT(*) FROM shop.t") == "3")
        }
    }
}
