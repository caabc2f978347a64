import TestSupport
import Testing

extension IntegrationTests {
    @Suite("flashback, killed before each change", .serialized) struct InterruptedUndo {
        /// The table without a key has equal rows, so a change that is undone twice does not fail there.
        private static let tables = """
            DROP DATABASE IF EXISTS fb; DROP DATABASE IF EXISTS kingbus_flashback; DROP DATABASE IF EXISTS kingbus_flashback_local;
            RESET BINARY LOGS AND GTIDS;
            CREATE DATABASE fb; USE fb; CREATE TABLE t (id INT PRIMARY KEY, n INT); CREATE TABLE nokey (n INT);
            INSERT INTO t VALUES (1, 0), (2, 0), (3, 0); INSERT INTO nokey VALUES (1), (1)
            """
        private static let accident =
            "USE fb; BEGIN; UPDATE t SET n = 7 WHERE id = 1; DELETE FROM t WHERE id = 2; COMMIT; DELETE FROM nokey"

        @Test(arguments: ["flashback-apply", "flashback-repair", "flashback-rewind"])
        func undo(job: String) async throws {
            let server = try await MySQLServer.start("undo")
            let url = try await InterruptedJob.administrator(of: server)
            let hasXA = job == "flashback-rewind"
            var checksums: [String: String] = [:]
            try await InterruptedJob(name: job).run {
                try await server.execute(server.release.spelling(of: Self.tables))
                if hasXA { try await server.execute(MySQLServer.preparing("earlier", "INSERT INTO fb.t VALUES (9, 9)")) }
                checksums = try await server.tableChecksums("fb")
                let before = try await server.executedGTIDSet()
                if hasXA { try await server.execute("XA COMMIT 'earlier'") }
                try await server.execute(Self.accident)
                if hasXA { try await server.execute(MySQLServer.preparing("later", "DELETE FROM fb.t WHERE id = 3")) }
                return [url, try await server.value("SELECT GTID_SUBTRACT(@@gtid_executed, '\(before)')")]
            } judge: { place async throws in
                #expect(try await server.tableChecksums("fb") == checksums, place)
                #expect(try await server.preparedXA() == (hasXA ? ["earlier"] : []), place)
                if hasXA { try await server.execute("XA ROLLBACK 'earlier'") }
            }
        }
    }
}
