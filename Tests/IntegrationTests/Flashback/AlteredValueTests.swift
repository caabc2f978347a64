import TestSupport
import Testing

extension IntegrationTests {
    @Suite("Flashback of values whose column was altered") struct AlteredValues {
        /// The changes of one column, and a value that it had before them.
        private struct Case {
            let type: String
            let value: String
            let changes: [String]
            /// A part of the reason if the undo is refused.
            var refusal: String?

            init(_ type: String, _ value: String, _ changes: String..., refusal: String? = nil) {
                (self.type, self.value, self.changes, self.refusal) = (type, value, changes, refusal)
            }
        }

        private enum Way: CaseIterable {
            case sql, binlog, apply
        }

        private static let latin1 = "VARCHAR(9) CHARSET latin1"
        private static let cases = [
            // The usual repair of UTF-8 in a column of latin1.
            Case(latin1, "x'47c3b674'", "MODIFY v VARBINARY(40)", "MODIFY v VARCHAR(9) CHARSET utf8mb4"),
            Case("TEXT CHARSET latin1", "x'47c3b674'", "MODIFY v BLOB", "MODIFY v TEXT CHARSET utf8mb4"),
            Case(latin1, "x'47c3b674'", "CONVERT TO CHARSET binary", "MODIFY v VARCHAR(9) CHARSET utf8mb4"),
            Case(latin1, "'Göt'", "MODIFY v BLOB", "MODIFY v TEXT CHARSET utf8mb4", refusal: "does not fit into text in utf8mb4"),
            Case(latin1, "'Göt'", "CONVERT TO CHARSET utf8mb4", "MODIFY v VARBINARY(9)"),
            Case(latin1, "'Göt €'", "MODIFY v VARCHAR(5) CHARSET utf16", "MODIFY v CHAR(100) CHARSET cp1250"),
            Case(latin1, "'a  '", "MODIFY v CHAR(9) CHARSET latin1", "MODIFY v \(latin1)"),
            Case(latin1, "'abc'", "MODIFY v VARCHAR(2)", "MODIFY v \(latin1)", refusal: "does not fit into varchar(2)"),
            Case("VARCHAR(9)", "'Göt'", "MODIFY v VARCHAR(3)", "MODIFY v VARCHAR(300)"),
            Case("VARCHAR(9)", "'a😀'", "CONVERT TO CHARSET utf8", "CONVERT TO CHARSET utf8mb4", refusal: "does not fit"),
            Case("BINARY(3)", "'a'", "MODIFY v VARBINARY(9)"),
            Case("VARBINARY(3)", "'a'", "MODIFY v BINARY(5)", "MODIFY v BLOB"),
            Case("CHAR(3) CHARSET latin1", "'a'", "MODIFY v BINARY(3)", refusal: "the result on the server is unknown"),
            Case("INT", "-128", "MODIFY v TINYINT", "MODIFY v BIGINT"),
            Case(
                "INT", "128", "MODIFY v TINYINT", "MODIFY v INT", refusal: "the value 128 in the row with `k`=1 does not fit into tinyint"),
            Case("INT", "-1", "MODIFY v BIGINT UNSIGNED", refusal: "does not fit into bigint unsigned"),
            Case("INT UNSIGNED", "4294967295", "MODIFY v DECIMAL(12,2)", "MODIFY v BIGINT"),
            Case("INT", "-17", "MODIFY v VARCHAR(9)", "MODIFY v SMALLINT"),
            Case("INT", "NULL", "MODIFY v INT NOT NULL", "MODIFY v INT", refusal: "is not allowed in a NOT NULL column"),
            Case("DECIMAL(30,12)", "-12345678901.0123456789", "MODIFY v DECIMAL(21,10)"),
            Case("DECIMAL(5,2)", "1.25", "MODIFY v DECIMAL(5,1)", "MODIFY v DECIMAL(5,2)", refusal: "does not fit into decimal(5,1)"),
            Case("FLOAT", "1.1", "MODIFY v DOUBLE"),
            Case("DOUBLE", "1.1", "MODIFY v FLOAT", "MODIFY v DOUBLE", refusal: "does not fit into float"),
            Case("BIT(3)", "5", "MODIFY v BIT(13)"),
            Case("DATE", "'2026-02-28'", "MODIFY v DATETIME(3)", "MODIFY v TIMESTAMP(1) NULL"),
            Case("TIMESTAMP(6) NULL", "'2026-03-01 01:02:03.45'", "MODIFY v DATETIME(2)"),
            Case("DATETIME(3)", "'2026-03-01 01:02:03.5'", "MODIFY v DATETIME", refusal: "does not fit into datetime"),
            Case("TIME(1)", "'-100:02:03.5'", "MODIFY v TIME(5)"),
            Case("ENUM('a','b','c')", "'b'", "MODIFY v ENUM('b','d')", "MODIFY v VARCHAR(9)", "MODIFY v ENUM('x','y','b')"),
            Case("ENUM('a','b')", "'b'", "MODIFY v ENUM('a')", "MODIFY v ENUM('a','b')", refusal: "is not in the new ENUM or SET"),
            Case("SET('a','b','c')", "'a,c'", "MODIFY v SET('c','1','2','3','4','5','6','7','a')"),
            Case("ENUM('a','b') CHARSET latin1", "'b'", "CONVERT TO CHARSET utf8mb4"),
            Case("INT", "1", "ADD w INT DEFAULT 2 FIRST, DROP v", "ADD v INT"),
            Case("INT", "1", "ADD w INT NOT NULL DEFAULT -7", "ALTER w SET DEFAULT 8", "MODIFY w DECIMAL(3,1) NOT NULL FIRST"),
            Case(
                "INT", "1", "ADD w VARCHAR(9) NOT NULL DEFAULT 'é', ADD x BOOL DEFAULT b'1'", "ALTER w DROP DEFAULT, ALTER x DROP DEFAULT"),
            Case(
                "INT", "1", "ADD w DATETIME(6) DEFAULT '2026-01-02 03:04:05.6', ADD x DOUBLE DEFAULT 0.1",
                "MODIFY w DATETIME(6), MODIFY x DOUBLE"),
            Case("INT", "1", "ADD w INT, ADD x ENUM('a','b') NOT NULL", "ALTER w SET DEFAULT 1, ALTER x SET DEFAULT 'b'"),
            Case("INT", "1", "ADD w TIMESTAMP(3) NOT NULL DEFAULT NOW(3) ON UPDATE NOW(3) FIRST, ADD x DATETIME DEFAULT CURRENT_TIMESTAMP"),
        ]

        @Test(
            "a restored value is what the ALTERs would have made of it, or it is refused",
            arguments: isLongRun ? TestedServer.allCases : [.mariadb])
        func values(on tested: TestedServer) async throws {
            try await tested.require()
            let server = try await tested.start()
            for way in Way.allCases { try await Self.check(way, on: server) }
            try await Self.checkLocalTime(on: server)
        }

        /// Changes rows, alters their tables, and undoes the changes. The binlog does not have the CREATE TABLE statements.
        private static func check(_ way: Way, on server: ScriptedServer) async throws {
            let database = "values_\(way)"
            let folder = try TemporaryFolder("values")
            // Without a key, a row is found by the values that the server has converted.
            let key = way == .apply ? " PRIMARY KEY" : ""
            let creation =
                "USE \(database);\n"
                + cases.enumerated().map { "CREATE TABLE t\($0) (k INT\(key), v \($1.type)) CHARSET utf8mb4;\n" }.joined()
            var script =
                "SET NAMES utf8mb4, sql_mode='', time_zone='+05:30', timestamp=1790000000.25; CREATE DATABASE \(database); \(creation)"
            for (number, one) in cases.enumerated() {
                script +=
                    "INSERT INTO t\(number) VALUES " + [1, 2, 1001, 1002].map { "(\($0), \(one.value))" }.joined(separator: ", ") + ";\n"
            }
            script += "FLUSH BINARY LOGS;\n"
            for (number, one) in cases.enumerated() {
                script += "DELETE FROM t\(number) WHERE k = 1; UPDATE t\(number) SET k = 4, v = NULL WHERE k = 2;\n"
                script +=
                    "INSERT INTO t\(number) VALUES (3, \(one.value));\n" + one.changes.map { "ALTER TABLE t\(number) \($0);\n" }.joined()
            }
            try await server.run(script)
            let binlog = try server.newestBinlog()
            try await server.run("FLUSH BINARY LOGS;")
            // Some tables are altered, and altered back.
            let old = ["--old-schema", try folder.write(creation, to: "old.sql"), "--trust-old-schema"]
            let selection = ["--type", "insert,update,delete", binlog] + old
            let output = ["--schema", server.url, "--output", way == .binlog ? "binlog" : "sql"]
            let reasons = try await Command.flashback(["--check"] + output + selection).text.split(separator: "\n")
            var undone: [Int] = []
            for (number, one) in cases.enumerated() {
                let found = reasons.filter { $0.contains("`t\(number)`") && !$0.contains("warning") }
                guard let refusal = one.refusal else {
                    #expect(found.isEmpty, "\(way): \(one)")
                    if found.isEmpty { undone.append(number) }
                    continue
                }
                #expect(found.contains { $0.contains(refusal) && $0.contains(": ALTER TABLE t\(number) ") }, "\(way): \(one) \(found)")
            }
            let tables = undone.flatMap { ["--table", "\(database).t\($0)"] }
            let result = try await Command.flashback(
                (way == .apply ? ["--yes", "--whole-rows", "--repair", server.url] : output + ["-o", folder.path("undo")]) + tables
                    + selection)
            try #require(result.status == .code(0), "\(way): \(result.errors)")
            if way == .binlog { try await server.decode(folder.path("undo"), to: folder.path("decoded")) }
            if way != .apply { try await server.run(path: folder.path(way == .sql ? "undo" : "decoded"), options: ["--binary-mode"]) }
            let comparisons = try await TwinTable.compare(
                undone.map { TwinTable(name: "t\($0)") }, in: database, zone: "+00:00", on: server)
            for (number, comparison) in zip(undone, comparisons) { #expect(comparison == .same, "\(way): \(cases[number])") }
        }

        /// Only the server knows the offset of the zone SYSTEM.
        private static func checkLocalTime(on server: ScriptedServer) async throws {
            try await server.run(
                """
                CREATE DATABASE local; USE local; CREATE TABLE t (k INT PRIMARY KEY); INSERT INTO t VALUES (1), (1001); FLUSH BINARY LOGS;
                SET time_zone='SYSTEM';
                SET timestamp=1790000000.25; DELETE FROM t WHERE k = 1; ALTER TABLE t ADD at DATETIME(6) DEFAULT CURRENT_TIMESTAMP(6);
                """)
            let selection = ["--type", "delete", try server.newestBinlog()]
            let refused = try await Command.flashback(["--check", "--output", "binlog", "--schema", server.url] + selection)
            #expect(refused.status == .code(3) && refused.text.contains("use SQL output or --repair"), "\(refused.text)")
            let result = try await Command.flashback(["--yes", "--whole-rows", "--repair", server.url] + selection)
            #expect(result.status == .code(0), "\(result.errors)")
            #expect(try await TwinTable.compare([TwinTable(name: "t")], in: "local", zone: "+00:00", on: server) == [.same])
        }
    }
}
