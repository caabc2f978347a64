import TestSupport
import Testing

extension IntegrationTests.FlashbackAfterWrites {
    @Test("a new row at the key of a deleted one stays, also if it comes after the binlog was read")
    func newRowAtDeletedKey() async throws {
        let server = RepairedServer(try await MySQLServer.start("reused"))
        try await server.begin(with: RepairedServer.items(3))
        let accident = try await server.commit(
            """
            UPDATE t SET price=0 WHERE id IN (1, 3); UPDATE t SET id=12 WHERE id=2; INSERT INTO t VALUES (4, 0, 1), (5, 0, 1);
            DELETE FROM t WHERE id=3; INSERT INTO t VALUES (3, 7, 7)
            """)
        // The row 3 that the application deletes is not the one whose price is wrong.
        try await server.run("DELETE FROM t")
        try await server.run("SET sql_log_bin=0; INSERT INTO t VALUES (1, 0, 1), (4, 0, 1), (12, 99, 1)")
        let outcome = try await server.undo(accident, expecting: 5)
        #expect(outcome.conflicts.count == 3)
        try await server.expect("SELECT id, price FROM t", ["1 0", "3 30", "4 0", "12 99"])
    }
}
