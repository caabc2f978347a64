import Foundation
import FoundationNetworking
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

            var request = URLRequest(url: try #require(URL(string: node.adminURL + "/v1/upstream")), timeoutInterval: 60)
            request.httpMethod = "PUT"
            request.setValue("application/json", forHTTPHeaderField: "Content-Type")
            for (count, status, text) in [(1 << 20, 400, "not valid JSON"), ((1 << 20) + 1, 413, "1048576 bytes")] {
                request.httpBody = Data(repeating: 0x20, count: count)
                let (body, response) = try await URLSession.shared.data(for: request)
                #expect((response as? HTTPURLResponse)?.statusCode == status)
                #expect(String(decoding: body, as: UTF8.self).contains(text), "\(count) bytes")
            }
            #expect(try await node.stop() == .code(0))
        }
    }
}
