import Foundation
import TestSupport
import Testing

extension IntegrationTests {
    @Suite("Locate") struct Locate {
        private struct Cut: Decodable, Equatable {
            struct Transaction: Decodable, Equatable {
                let gtid: String
                let time: String
                let file: String
                let position: UInt64
                let summary: String
            }

            let transaction: Transaction?
            let previous: Transaction?
            let gtidSetBefore: String
        }

        private static func locate(_ cluster: NodeCluster, _ arguments: String...) async throws -> Cut {
            let decoder = JSONDecoder()
            decoder.keyDecodingStrategy = .convertFromSnakeCase
            return try decoder.decode(Cut.self, from: Data(try await cluster.control(["locate", "--output", "json"] + arguments).utf8))
        }

        /// Commits three segments of rows at 08:00, and among them one DROP TABLE at 09:00:00.25 and a later row at 08:30.
        ///
        /// - Returns: what the primary had before the DROP TABLE, and where it wrote it.
        private static func write(at primary: MySQLServer) async throws -> (executed: String, file: String, position: UInt64) {
            func run(_ statement: String, atSecond second: Double, count: Int = 1) async throws {
                let time = 1_767_600_000_000_000 + Int(second * 1e6)
                try await primary.execute(
                    String(repeating: "SET SESSION original_commit_timestamp = \(time); \(statement);\n", count: count))
            }
            let insert = "INSERT INTO shop.t (note) VALUES (REPEAT(UUID(), 6945))"
            try await run("CREATE TABLE shop.orders (id INT PRIMARY KEY)", atSecond: 0)
            try await run(insert, atSecond: 0, count: 7)
            let (executed, end) = (try await primary.executedGTIDSet(), try await primary.binlogEnd())
            try await run("DROP TABLE shop.orders", atSecond: 3600.25)
            try await run(insert, atSecond: 1800)
            try await run(insert, atSecond: 0, count: 7)
            return (executed, end.file, end.position)
        }

        @Test("a time and a GTID lead to the primary's own transaction, with and without the files of the index, and in the archive")
        func timeAndGTID() async throws {
            let archived = try await Site.forArchive(schema: nil)
            let (primary, cluster) = (archived.primary, archived.cluster)
            let early = "SET SESSION original_commit_timestamp = 1767500000000000"
            let setup = try await primary.executedGTIDSet()
            try await primary.execute(
                "\(early); CREATE DATABASE shop; \(early); CREATE TABLE shop.t (id INT PRIMARY KEY AUTO_INCREMENT, note LONGTEXT)")
            try await cluster.startAll()
            let drop = try await Self.write(at: primary)
            let executed = try await primary.executedGTIDSet()
            try await cluster.control("wait", "--gtid", executed, "--timeout", "110s")
            #expect(setup.isEmpty, "transactions with the time of the test would be at every cut")

            let directory = cluster.nodes[0].dataDirectory
            func count(_ folder: String) -> Int {
                (try? FileManager.default.contentsOfDirectory(atPath: "\(directory)/\(folder)"))?.count ?? 0
            }
            try await eventually("each closed segment to have an index") { count("index") == count("segments") - 1 }
            #expect(count("index") >= 3)
            func inspect() async throws -> String {
                try await Command.succeed(try Repository.program("binlog-inspect"), [directory, "--since", "2026-01-05 08:15"]).text
            }
            let printed = try await inspect()
            #expect(printed.contains("DROP TABLE"))

            let cut = try await Self.locate(cluster, "--time", "2026-01-05 09:15", "--time-zone", "+01:00")
            let found = try #require(cut.transaction)
            #expect(found.time == "2026-01-05T09:00:00.250000Z" && found.summary == "DROP TABLE shop.orders")
            #expect(found.file == drop.file && found.position == drop.position && cut.gtidSetBefore == drop.executed)
            #expect(cut.previous?.summary == "rows of shop.t")
            #expect(try await cluster.control("locate", "--gtid", found.gtid).contains("DROP TABLE shop.orders"))
            let end = try await Self.locate(cluster, "--time", "2026-01-05T09:00:00.250001Z")
            #expect(end.transaction == nil && end.gtidSetBefore == executed)

            try FileManager.default.removeItem(atPath: "\(directory)/index")
            #expect(try await inspect() == printed)
            #expect(try await Self.locate(cluster, "--gtid", found.gtid) == cut)

            try await archived.setArchive()
            try await archived.purgeLocalLog()
            try await eventually("the indexes of purged segments to be gone") { count("index") == 0 }
            #expect(try await Self.locate(cluster, "--gtid", found.gtid) == cut)
            #expect(try await Self.locate(cluster, "--time", "2026-01-05T08:15:00Z") == cut)
            withExtendedLifetime(archived) {}
        }
    }
}
