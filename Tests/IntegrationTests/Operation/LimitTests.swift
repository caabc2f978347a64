import Foundation
import TestSupport
import Testing

extension IntegrationTests {
    /// Requests that a node refuses because they are too large, as its clients see it.
    @Suite("Limits", .serialized) struct Limits {
        @Test("a MySQL client reads why its packet is too large, and the connection takes the next statement")
        func packets() async throws {
            let node = try await NodeProcess.start(upstreamPort: nil)
            let account = MySQLServer.Account()
            let folder = try TemporaryFolder("limits")
            // The first statement is too large for a packet, the second is larger than a statement may be, and the third is accepted.
            let statements = [17, 5, 3].map { "SELECT LENGTH('\(String(repeating: "x", count: $0 << 20))') AS bytes;\n" }.joined()
            let result = try await Command.run(
                try await RealServers.program("mysql"),
                [
                    "--host=127.0.0.1", "--port=\(node.mysqlPort)", "--user=\(account.name)",
                    "--password=\(account.password)",
                    "--max-allowed-packet=64M", "--force", "--skip-reconnect", "--skip-column-names",
                ], input: try folder.write(statements, to: "statements"))
            #expect(result.text == "\(3 << 20)\n")
            let errors = result.errors.split(separator: "\n").filter { $0.hasPrefix("ERROR 1153 ") }
            #expect(errors.count == 2, "\(result.errors.prefix(1000))")
            #expect(errors.first?.contains("16777216") == true && errors.last?.contains("4194304") == true)
            #expect(try await node.stop() == .code(0))
        }

        @Test("an HTTP client reads why its request is too large")
        func requests() async throws {
            let node = try await NodeProcess.start(upstreamPort: nil)
            let head = try await node.get("/v1/status?" + String(repeating: "x", count: 81 << 10))
            #expect(head.status == 431 && String(decoding: head.body, as: UTF8.self).contains("81920 bytes"))

            for (count, status, text) in [(1 << 20, 400, "not valid JSON"), ((1 << 20) + 1, 413, "1048576 bytes")] {
                let answer = try await node.request("PUT", "/v1/upstream", String(repeating: " ", count: count), withinSeconds: 60)
                #expect(answer.status == status)
                #expect(String(decoding: answer.body, as: UTF8.self).contains(text), "\(count) bytes")
            }
            #expect(try await node.stop() == .code(0))
        }
    }
}
