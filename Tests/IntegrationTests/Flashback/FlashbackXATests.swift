import TestSupport
import Testing

extension IntegrationTests.Flashback {
    @Test("XA transactions are undone in the right order among others, and not if they were rolled back")
    func xa() async throws {
        let server = try await MySQLServer.start("flashback", options: ["--binlog-row-metadata=FULL"])
        try await server.execute(
            """
            CREATE DATABASE fb; CREATE TABLE fb.parent (id INT PRIMARY KEY);
            CREATE TABLE fb.child (id INT PRIMARY KEY, p INT, FOREIGN KEY (p) REFERENCES fb.parent (id));
            INSERT INTO fb.parent VALUES (1), (2), (3); INSERT INTO fb.child VALUES (10, 1), (20, 2);
            """)
        let tables = ["parent", "child"]
        let before = try await server.flashbackSums(of: tables)
        // What is prepared in one file is committed in the next one.
        let first = try await server.binlog(
            of: """
                XA START 'a'; INSERT INTO fb.parent VALUES (4); UPDATE fb.child SET p=4 WHERE id=10; XA END 'a'; XA PREPARE 'a';
                XA START 'b'; DELETE FROM fb.child WHERE id=20; XA END 'b'; XA PREPARE 'b';
                INSERT INTO fb.parent VALUES (5); INSERT INTO fb.child VALUES (30, 5);
                """)
        let second = try await server.binlog(
            of: """
                XA COMMIT 'a'; INSERT INTO fb.child VALUES (40, 4); XA ROLLBACK 'b';
                SET SESSION binlog_transaction_compression=ON;
                XA START 'a'; DELETE FROM fb.child WHERE id=20; DELETE FROM fb.parent WHERE id=2; XA END 'a'; XA COMMIT 'a' ONE PHASE;
                XA START 'c'; UPDATE fb.child SET p=3; XA END 'c'; XA PREPARE 'c'; INSERT INTO fb.parent VALUES (2); XA COMMIT 'c';
                """)
        let after = try await server.flashbackSums(of: tables)
        let folder = try TemporaryFolder("undo")
        try await Self.flashback(["--output", "binlog", "-o", folder.path("undo"), first, second])
        try await Self.flashback(["--output", "binlog", "-o", folder.path("redo"), folder.path("undo")])
        try await Self.flashback(["-o", folder.path("undo.sql"), first, second])
        try await Mysqlbinlog.replay([folder.path("undo")], into: server)
        #expect(try await server.flashbackSums(of: tables) == before)
        try await Mysqlbinlog.replay([folder.path("redo")], into: server)
        #expect(try await server.flashbackSums(of: tables) == after)
        try await server.query(contentsOf: folder.path("undo.sql"))
        #expect(try await server.flashbackSums(of: tables) == before)
        try await Mysqlbinlog.replay([folder.path("redo")], into: server)
        try await Self.flashback(["--yes", "--whole-rows", "--repair", server.flashbackURL, first, second])
        #expect(try await server.flashbackSums(of: tables) == before)
    }
}
