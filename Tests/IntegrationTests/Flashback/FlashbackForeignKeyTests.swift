import Foundation
import TestSupport
import Testing

extension IntegrationTests.Flashback {
    private static let tables = """
        CREATE DATABASE fb;
        CREATE TABLE fb.parent (id INT PRIMARY KEY, n INT);
        CREATE TABLE fb.child (id INT PRIMARY KEY, p INT,
            FOREIGN KEY (p) REFERENCES fb.parent (id) ON DELETE CASCADE ON UPDATE SET NULL);
        INSERT INTO fb.parent VALUES (1, 1), (2, 2);
        INSERT INTO fb.child VALUES (10, 1), (20, 2);
        """

    /// Children that are inserted before their parents, with foreign_key_checks=0.
    private static let orphans = """
        SET foreign_key_checks=0;
        INSERT INTO fb.child VALUES (30, 3), (40, 4);
        SET foreign_key_checks=1;
        INSERT INTO fb.parent VALUES (3, 3), (4, 4);
        DELETE FROM fb.child WHERE id=40;
        DELETE FROM fb.parent WHERE id=4;
        """

    @Test("on MySQL, undoing the INSERT of a parent does not delete a child that was inserted before it")
    func orphansOnMySQL() async throws {
        let server = try await MySQLServer.start("flashback", options: ["--binlog-row-metadata=FULL"])
        try await server.execute(Self.tables)
        let before = try await server.flashbackSums(of: ["parent", "child"])
        let cascades = server.release.logsCascades ? "DELETE FROM fb.parent WHERE id=1; UPDATE fb.parent SET id=5 WHERE id=2;" : ""
        let file = try await server.binlog(of: Self.orphans + cascades)
        let after = try await server.flashbackSums(of: ["parent", "child"])
        let folder = try TemporaryFolder("undo")
        try await Self.flashback(["--output", "binlog", "-o", folder.path("undo"), file])
        try await Mysqlbinlog.replay([folder.path("undo")], into: server)
        #expect(try await server.flashbackSums(of: ["parent", "child"]) == before)
        try await Self.flashback(["--output", "binlog", "-o", folder.path("redo"), folder.path("undo")])
        try await Mysqlbinlog.replay([folder.path("redo")], into: server)
        #expect(try await server.flashbackSums(of: ["parent", "child"]) == after)
        try await Self.flashback(["-o", folder.path("undo.sql"), file])
        try await server.query(contentsOf: folder.path("undo.sql"))
        #expect(try await server.flashbackSums(of: ["parent", "child"]) == before)
    }

    @Test("on MariaDB, the verdict is open if changes may have cascaded, and all others are undone without foreign key checks")
    func cascadesOnMariaDB() async throws {
        let server = try await MariaDBServer.start("flashback", options: ["--binlog-format=ROW", "--binlog-row-metadata=FULL"])
        try await server.query(Self.tables)
        let sums = "CHECKSUM TABLE fb.parent, fb.child"
        let before = try await server.query(sums)
        try await server.query("FLUSH BINARY LOGS; \(Self.orphans.replacing("DELETE FROM fb.parent WHERE id=4;", with: ""))")
        try await server.query("FLUSH BINARY LOGS; UPDATE fb.parent SET n=7 WHERE id=3; DELETE FROM fb.parent WHERE id=1")
        try await server.query("FLUSH BINARY LOGS; SET foreign_key_checks=0; DELETE FROM fb.parent WHERE id=2; FLUSH BINARY LOGS")

        for output in ["sql", "binlog"] {
            let result = try await Command.run(Repository.program("flashback"), ["--check", "--output", output, server.binlog(3)])
            #expect(result.status == .code(4))
            let lines = result.text.split(separator: "\n").filter { $0.contains(" at byte ") }
            // The SQL asks the server about the UPDATE.
            #expect(lines.count == (output == "sql" ? 1 : 2))
            #expect(
                lines.allSatisfy { $0.contains("a TABLE_MAP but no row events for `fb`.`child`: a foreign key may have cascaded to that") })
        }
        // Binlog output would bring the parents back without their children.
        #expect(
            try await Command.run(
                Repository.program("flashback"), ["--check", "--output", "binlog", "--table", "fb.parent", server.binlog(3)]
            ).status == .code(4))

        let folder = try TemporaryFolder("undo")
        try await server.query("SET foreign_key_checks=0; INSERT INTO fb.parent VALUES (1, 1); INSERT INTO fb.child VALUES (10, 1)")
        // The later changes are undone by then, which the binlog does not show. A copy of a file is read without them.
        for number in [4, 2] {
            let copy = folder.path("copy-\(number)")
            try FileManager.default.copyItem(atPath: server.binlog(number), toPath: copy)
            try await Self.flashback(["--output", "binlog", "--trust-values", "-o", folder.path("undo"), copy])
            try await Self.replay(folder.path("undo"), into: server)
        }
        #expect(try await server.query(sums) == before)
    }
}
