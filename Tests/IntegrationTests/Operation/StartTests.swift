import Foundation
import TestSupport
import Testing

extension IntegrationTests {
    /// What clients find at a node that cannot serve yet.
    @Suite("Starting", .serialized) struct Starting {
        @Test("a node that waits for its cluster has its ports open, and says what it waits for")
        func waiting() async throws {
            let cluster = try NodeCluster(upstreamPort: nil)
            let node = cluster["n1"]
            let process = try node.launch()
            func ping() async throws -> CommandResult {
                try await Command.run(
                    try await RealServers.program("mysqladmin"),
                    ["--host=127.0.0.1", "--port=\(node.mysqlPort)", "--user=nobody", "--connect-timeout=20", "ping"])
            }

            try await eventually("n1 to name the members that are missing") {
                let answer = try await node.get("/v1/status")
                let text = String(decoding: answer.body, as: UTF8.self)
                return answer.status == 503 && text.contains("this node is starting") && text.contains("'n2'") && text.contains("'n3'")
            }
            #expect(try await node.get("/healthz").status == 200)
            let early = try await ping()
            #expect(early.status == .code(1) && early.errors.contains("this node is starting"), "\(early.errors)")

            try await cluster.startAll()
            #expect(process.isRunning)
            // A server that refuses the login is alive.
            #expect(try await ping().status == .code(0))
        }

        @Test("a node starts in spite of likely mistakes, and both the start and --check-config warn about them")
        func mistakes() async throws {
            let folder = try TemporaryFolder("mistakes")
            let flags = ["--min-free", "5", "--log-format", "json"]
            let check = try await Command.succeed(
                try Repository.program("kingbus-node"), flags + ["--data-dir", folder.path("data"), "--check-config"])
            #expect(check.text.hasPrefix("the node can start, but the configuration has "), "\(check.text)")
            let node = try await NodeProcess.start(upstreamPort: nil, flags: flags)
            for errors in [check.errors, node.errors] { #expect(errors.contains(#"{"level":"warning","message":"--min-free is only 5"#)) }

            let address = node.adminURL.replacing("http:", with: "https:")
            let status = try await Command.run(try Repository.program("kingbus-ctl"), ["status", "--admin", address])
            #expect(status.status == .code(69) && status.errors.contains("use http:// instead"), "\(status.errors)")
            #expect(try await node.stop() == .code(0))
        }

        @Test("a new cluster can have an upstream that release 0.1.0 cannot read, and founding it causes no warning")
        func upstreamOfNewerReleases() async throws {
            let upstream = "mysql://repl@127.0.0.1:\(FreePort.next())?compression=zstd"
            let cluster = try NodeCluster(
                upstreamPort: nil, ownFlags: { $0 == "n1" ? ["--upstream", upstream] : [] },
                environment: { $0 == "n1" ? ["KINGBUS_UPSTREAM_PASSWORD": "secret"] : [:] })
            for node in cluster.nodes { try node.launch() }
            try await eventually("the cluster to have its upstream") {
                let answer = try await cluster.nodes[2].get("/v1/upstream")
                return String(decoding: answer.body, as: UTF8.self).contains("compression=zstd")
            }
            #expect(!cluster.logs.contains("no connection to n2: n2 is starting"))
        }
    }
}
