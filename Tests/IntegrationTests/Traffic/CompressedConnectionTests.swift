import Foundation
import TestSupport
import Testing

extension IntegrationTests {
    /// The compressed protocol, with servers and clients that accept no other.
    @Suite("Compressed connections", .serialized) struct CompressedConnections {
        /// The second row is larger than a packet, compressed or not.
        private static let traffic = """
            CREATE DATABASE shop; CREATE TABLE shop.t (id INT PRIMARY KEY, b LONGBLOB);
            INSERT INTO shop.t VALUES (1, RANDOM_BYTES(1000)), (2, REPEAT(RANDOM_BYTES(1000), 20000)), (3, NULL)
            """

        @Test("replicas and clients that want their connection compressed are served", arguments: ["zstd", "zlib"])
        func served(algorithm: String) async throws {
            async let starting = MySQLServer.start("replica")
            let primary = try await MySQLServer.start("primary")
            try await primary.create()
            try await primary.execute(Self.traffic)
            let node = try await NodeProcess.start(upstreamPort: primary.port)
            let replica = try await starting
            try await replica.replicate(fromPort: node.mysqlPort, settings: ["SOURCE_COMPRESSION_ALGORITHMS = '\(algorithm)'"])
            try await replica.waitToApply(try await primary.executedGTIDSet())
            // The dump must continue after it has waited for new events.
            try await primary.execute("INSERT INTO shop.t VALUES (4, RANDOM_BYTES(1000))")
            try await replica.waitToApply(try await primary.executedGTIDSet())
            #expect(try await replica.tableChecksums("shop") == primary.tableChecksums("shop"))

            let account = MySQLServer.Account()
            let option = "--compression-algorithms=\(algorithm)"
            let text = String(repeating: "a", count: 100)
            let answer = try await Command.succeed(
                try await RealServers.program("mysql"),
                [
                    "--host=127.0.0.1", "--port=\(node.mysqlPort)", "--user=\(account.name)", "--batch", "--skip-column-names", option,
                    "--execute=SELECT 1; SELECT '\(text)'",
                ], environment: ["MYSQL_PWD": account.password])
            #expect(answer.text == "1\n\(text)\n")
            let copies = try TemporaryFolder("copies")
            try await Mysqlbinlog.copy(fromPort: node.mysqlPort, startingAt: "binlog.000001", to: copies.path, options: [option])
            let sql = try await Mysqlbinlog.decode([copies.path("binlog.000001")], options: ["--verify-binlog-checksum"]).text
            #expect(sql.contains("CREATE DATABASE shop"))
        }

        @Test("a primary that accepts only compressed connections is pulled from", arguments: ["zstd", "zlib"])
        func pulled(algorithm: String) async throws {
            let primary = try await MySQLServer.start("primary", options: ["--protocol-compression-algorithms=\(algorithm)"])
            try await primary.create()
            try await primary.execute(Self.traffic)
            let node = try await NodeProcess.start(upstreamPort: primary.port)
            try await node.waitToHold(try await primary.executedGTIDSet())
            try await primary.execute("INSERT INTO shop.t VALUES (4, RANDOM_BYTES(1000))")
            try await node.waitToHold(try await primary.executedGTIDSet())
        }
    }
}
