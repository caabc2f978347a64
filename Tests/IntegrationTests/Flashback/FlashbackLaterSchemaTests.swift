import Foundation
import TestSupport
import Testing

extension IntegrationTests {
    /// `--schema URL` with a copy of an older binlog file, which has no column names.
    @Suite("A server's schema with a copied file", .serialized) struct LaterSchema {
        private static func run(_ program: String, _ arguments: [String]) async throws -> CommandResult {
            try await Command.run(Repository.program(program), arguments, environment: ["MYSQL_PWD": ""], within: .seconds(300))
        }

        @Test(
            "columns get the names that they had, or none if the later binlog cannot be read and the table was altered",
            arguments: [[], ["--gtid-mode=OFF"]])
        func laterAlteration(options: [String]) async throws {
            let server = try await MySQLServer.start("later", options: options)
            // MySQL 5.7 takes CREATE_TIME from a file, so the changes claim a later time.
            try await server.execute(
                """
                CREATE DATABASE fb; CREATE TABLE fb.kept (id INT PRIMARY KEY); CREATE TABLE fb.old (id INT PRIMARY KEY, moved INT);
                CREATE TABLE fb.people (id INT PRIMARY KEY, one INT, two INT); INSERT INTO fb.people VALUES (1, 11, 22);
                CREATE USER reader; GRANT SELECT, TRIGGER ON *.* TO reader;
                """)
            let file = try await server.binlog(of: "DELETE FROM fb.people; INSERT INTO fb.old VALUES (1, 33)")
            let keptFile = try await server.binlog(of: "SET timestamp=UNIX_TIMESTAMP()+5; INSERT INTO fb.kept VALUES (1); SET timestamp=0")
            let folder = try TemporaryFolder("copy")
            let keptFolder = try TemporaryFolder("copy")
            let copy = folder.path(URL(filePath: file).lastPathComponent)
            let keptCopy = keptFolder.path(URL(filePath: keptFile).lastPathComponent)
            try FileManager.default.copyItem(atPath: file, toPath: copy)
            try FileManager.default.copyItem(atPath: keptFile, toPath: keptCopy)
            try await server.execute(
                """
                ALTER TABLE fb.people CHANGE one two INT, CHANGE two one INT;
                RENAME TABLE fb.old TO fb.new; CREATE TABLE fb.old (other INT);
                """)
            let root = ["--schema", "mysql://root@127.0.0.1:\(server.port)"]
            let reader = ["--schema", "mysql://reader@127.0.0.1:\(server.port)"]
            let people = ["--table", "fb.people", copy]

            let undone = try await Self.run("flashback", ["--where", "one=11"] + root + people)
            #expect(undone.status == .code(0) && undone.text.contains("(`id`, `two`, `one`)"), "\(undone.errors)")
            let redone = try await Self.run("binlog-inspect", ["--format", "sql"] + root + people)
            #expect(redone.status == .code(0) && redone.text.contains("DELETE FROM `fb`.`people`"), "\(redone.errors)")
            let listed = try await Self.run("binlog-inspect", ["--where", "one=11"] + root + people)
            #expect(listed.text.contains("22"), "\(listed.errors)")
            // Only the definition of the selected table is read at first.
            let renamed = try await Self.run("binlog-inspect", root + ["--table", "fb.old", copy])
            #expect(renamed.text.contains("moved"), "\(renamed.errors)")

            for output in ["sql", "binlog"] {
                let refused = try await Self.run("flashback", ["--output", output] + reader + people)
                #expect(refused.status == .code(4) && refused.errors.contains("REPLICATION SLAVE"), "\(refused.errors)")
            }
            let unnamed = try await Self.run("binlog-inspect", ["--format", "sql"] + reader + people)
            #expect(unnamed.status != .code(0) && !unnamed.text.contains("DELETE FROM"), "\(unnamed.text)")
            let spared = try await Self.run("flashback", reader + [keptCopy])
            #expect(spared.status == .code(0) && spared.text.contains("DELETE FROM `fb`.`kept`"), "\(spared.errors)")
        }

        @Test("a swap with an older table is noticed without the later binlog")
        func laterSwap() async throws {
            let server = try await MySQLServer.start("swap")
            try await server.execute(
                """
                CREATE DATABASE fb; USE fb; CREATE TABLE a (one INT, two INT); CREATE TABLE b LIKE a; CREATE TABLE kept LIKE a;
                CREATE TABLE new_a (two INT, one INT); CREATE TABLE new_b LIKE new_a; CREATE USER reader; GRANT SELECT ON *.* TO reader;
                """)
            let time = try await server.value("SELECT UNIX_TIMESTAMP()")
            try await eventually("the next second") { try await server.value("SELECT UNIX_TIMESTAMP()") != time }
            let file = try await server.binlog(
                of: ["a", "b", "kept"].map { "INSERT INTO fb.\($0) VALUES (11, 22)" }.joined(separator: ";"))
            let folder = try TemporaryFolder("copy")
            let copy = folder.path(URL(filePath: file).lastPathComponent)
            try FileManager.default.copyItem(atPath: file, toPath: copy)
            try await server.execute("USE fb; RENAME TABLE a TO old, new_a TO a; DROP TABLE old, b; ALTER TABLE new_b RENAME TO fb.b")
            let schema = ["--schema", "mysql://reader@127.0.0.1:\(server.port)"]
            for (table, row) in [("a", "@1=11, @2=22"), ("b", "@1=11, @2=22"), ("kept", "one=11, two=22")] {
                let listed = try await Self.run("binlog-inspect", schema + ["--table", "fb.\(table)", copy])
                #expect(listed.text.contains(row), "\(listed.text) \(listed.errors)")
            }
        }
    }
}
