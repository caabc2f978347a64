import Foundation
import TestSupport
import Testing

extension IntegrationTests {
    @Suite("Flashback after later changes of tables") struct FlashbackLaterChanges {
        @Test("exit code 0 means that rows are as they were", arguments: isLongRun ? TestedServer.allCases : [.mariadb])
        func laterChanges(on tested: TestedServer) async throws {
            try await tested.require()
            let bench = LaterBench(server: try await tested.start(), folder: try TemporaryFolder("later"))
            try await bench.copiesOnce()
            try await bench.refusesCopyingInserts()
            try await bench.refusesUnprovenSwap()
            try await bench.doubtsOldCharsets()
            try await bench.followsHiddenColumns()
            try await bench.readsLaterFiles()
            try await bench.refusesMisspeltTables()
            try await bench.comparesGeneratedColumns()
            try await bench.usesDefaults()
            try await bench.forgetsIdleRuns()
            try await bench.provesWithoutIndex()
        }
    }
}

/// A server on which mistakes are made in the database `c`. The row with `k`=1 has a twin that shows what it must be.
private struct LaterBench {
    let server: ScriptedServer
    let folder: TemporaryFolder

    private var apply: [String] { ["--yes", "--whole-rows", "--repair", server.url, "--type", "insert,update,delete"] }

    private func run(_ sql: String) async throws { try await server.run("SET NAMES utf8mb4; SET sql_mode=''; USE c; \(sql);") }

    /// Returns the binlog file that has only the statements of `changes`.
    private func log(given: String, _ changes: String) async throws -> String {
        try await server.run(
            "DROP DATABASE IF EXISTS kingbus_flashback; DROP DATABASE IF EXISTS c; CREATE DATABASE c CHARSET utf8mb4; SET NAMES utf8mb4; "
                + "SET sql_mode=''; USE c; \(given); FLUSH BINARY LOGS; \(changes); FLUSH BINARY LOGS;")
        let files = try server.binlogs()
        return files[files.count - 2]
    }

    private static func table(_ name: String = "t", _ type: String = "INT", _ value: String = "5") -> String {
        "CREATE TABLE \(name) (k INT PRIMARY KEY, v \(type)); INSERT INTO \(name) VALUES (1, \(value)), (1001, \(value))"
    }

    /// Returns what flashback has printed.
    @discardableResult
    private func flashback(_ arguments: [String], _ code: Int32 = 0, place: SourceLocation = #_sourceLocation) async throws -> String {
        let result = try await Command.flashback(arguments)
        #expect(result.status == .code(code), "\(result.errors)\(result.text)", sourceLocation: place)
        return result.errors + result.text
    }

    private func expectRestored(_ tables: [String] = ["t"], place: SourceLocation = #_sourceLocation) async throws {
        let found = try await TwinTable.compare(tables.map { TwinTable(name: $0) }, in: "c", zone: "+00:00", on: server)
        #expect(found == tables.map { _ in .same }, sourceLocation: place)
    }

    private func undoByBinlog(_ arguments: [String], place: SourceLocation = #_sourceLocation) async throws {
        let folder = try TemporaryFolder("undo")
        let result = try await Command.flashback(["--output", "binlog", "--type", "delete", "-o", folder.path("undo")] + arguments)
        #expect(result.status == .code(0), "\(result.errors)", sourceLocation: place)
        guard result.status == .code(0) else { return }
        try await server.decode(folder.path("undo"), to: folder.path("decoded"))
        try await server.run(path: folder.path("decoded"), options: ["--binary-mode"])
    }

    // MARK: - Copies

    /// The copy is altered while it is empty, so no value passes the definitions in between.
    func copiesOnce() async throws {
        let latin1 = "VARCHAR(9) CHARSET latin1"
        let cases: [(type: String, value: String, changes: [String])] = [
            (latin1, "x'47c3b674'", ["MODIFY v VARBINARY(40)", "MODIFY v VARCHAR(9) CHARSET utf8mb4"]),
            (latin1, "'a  '", ["MODIFY v CHAR(9) CHARSET latin1", "MODIFY v \(latin1)"]),
            ("INT", "300", ["MODIFY v TINYINT", "MODIFY v BIGINT"]),
            ("INT", "5", ["DROP v", "ADD v BIGINT DEFAULT 7"]),
            ("INT", "5", ["DROP v, ADD v INT DEFAULT 7"]),
            ("INT", "5", ["ADD w INT DEFAULT 1", "MODIFY w INT DEFAULT 2"]),
        ]
        let names = cases.indices.map { "t\($0)" }
        let given = zip(names, cases).map { Self.table($0, $1.type, $1.value) }.joined(separator: ";")
        let old = try folder.write(
            "USE c;" + zip(names, cases).map { "CREATE TABLE \($0) (k INT PRIMARY KEY, v \($1.type));" }.joined(), to: "old.sql")
        for isOfTool in [true, false] {
            let changes = zip(names, cases).map { name, one -> String in
                let copy = isOfTool ? "lhmn_\(name)" : "new_\(name)"
                let trigger = "CREATE TRIGGER lhmt_del_\(name) AFTER DELETE ON \(name) FOR EACH ROW DELETE FROM \(copy) WHERE k = OLD.k;"
                let alterations = one.changes.map { "ALTER TABLE \(copy) \($0);" }.joined()
                return "DELETE FROM \(name) WHERE k = 1; CREATE TABLE \(copy) LIKE \(name); \(alterations) \(isOfTool ? trigger : "") "
                    + "INSERT INTO \(copy) (k, v) SELECT k, v FROM \(name); RENAME TABLE \(name) TO old, \(copy) TO \(name); DROP TABLE old"
            }
            let file = try await log(given: given, changes.joined(separator: ";"))
            let selection = ["--old-schema", old, "--trust-old-schema", "--table", "c.t?", file]
            try await flashback(apply + selection + (isOfTool ? [] : ["--rows-copied", "c.t?"]))
            try await expectRestored(names)
        }
        // Some rows were copied before the last change of the column, and others may have been copied after it.
        let file = try await log(
            given: Self.table(),
            "DELETE FROM t WHERE k = 1; CREATE TABLE _t_gho LIKE t; ALTER TABLE _t_gho ADD w INT DEFAULT 1; "
                + "INSERT INTO _t_gho (k, v) SELECT * FROM t; ALTER TABLE _t_gho MODIFY w INT DEFAULT 2; RENAME TABLE t TO old, _t_gho TO t"
        )
        #expect(try await flashback(apply + [file], 3).contains("depends on how the rows were copied"))
    }

    func refusesCopyingInserts() async throws {
        let mistake = "UPDATE t SET v = 0 WHERE k = 1"
        var file = try await log(
            given: Self.table(),
            "\(mistake); RENAME TABLE t TO u; CREATE TABLE n LIKE u; INSERT INTO n SELECT * FROM u; RENAME TABLE u TO old, n TO u")
        for name in ["c.t", "c.u"] {
            #expect(try await flashback(apply + ["--dry-run", "--rows-copied", name, file], 3).contains("--exclude-table c.n"))
        }
        try await flashback(apply + ["--rows-copied", "c.t", "--exclude-table", "c.n", file])
        try await expectRestored(["u"])

        file = try await log(
            given: Self.table(), "\(mistake); RENAME TABLE t TO old; CREATE TABLE t LIKE old; INSERT INTO t SELECT * FROM old")
        #expect(try await flashback(apply + ["--dry-run", "--rows-copied", "c.t", file], 3).contains("may have been copied"))
        try await flashback(["--yes", "--whole-rows", "--repair", server.url, "--type", "update", "--rows-copied", "c.t", file])
        try await expectRestored()
    }

    func refusesUnprovenSwap() async throws {
        let file = try await log(
            given: Self.table(),
            "UPDATE t SET v = 0 WHERE k = 1; RENAME TABLE t TO u; CREATE TABLE t LIKE u; CREATE TABLE n LIKE u; "
                + "INSERT INTO n SELECT * FROM u; RENAME TABLE u TO old, n TO u")
        #expect(try await flashback(apply + ["--dry-run", "--table", "c.t", file], 3).contains("add --rows-copied c.u"))
        try await flashback(apply + ["--table", "c.t", "--rows-copied", "c.u", file])
        try await expectRestored(["u"])
    }

    // MARK: - Definitions

    /// MODIFY without a character set gives a column that of its table. The old bytes of these values look like ASCII.
    func doubtsOldCharsets() async throws {
        for (type, value) in [("VARCHAR(8) CHARSET ucs2", "'中'"), ("VARCHAR(8) CHARSET swe7", "'Åsa'"), ("BINARY(4)", "'abc'")] {
            let file = try await log(given: Self.table("t", type, value), "DELETE FROM t WHERE k = 1; ALTER TABLE t MODIFY v VARCHAR(20)")
            // Newer MySQL logs character sets by default.
            if !server.tested.isMySQL8 { #expect(try await flashback(apply + ["--dry-run", file], 4).contains("--old-schema")) }
            let old = try folder.write("CREATE TABLE c.t (k INT PRIMARY KEY, v \(type))", to: "old.sql")
            // MariaDB logs addresses as BINARY, too.
            if server.tested.isMySQL || !type.hasPrefix("BINARY") {
                try await flashback(apply + ["--old-schema", old, file])
                try await expectRestored()
            }
        }
    }

    func followsHiddenColumns() async throws {
        guard !server.tested.isMySQL else { return }
        for metadata in ["FULL", "NO_LOG"] {
            let file = try await log(
                given: "SET GLOBAL binlog_row_metadata=\(metadata); CREATE TABLE t (k INT PRIMARY KEY, v INT, u TEXT, UNIQUE (u, k)); "
                    + "INSERT INTO t VALUES (1, 5, 'a'), (1001, 5, 'a')",
                "DELETE FROM t WHERE k = 1; ALTER TABLE t ADD w INT DEFAULT 3, MODIFY v BIGINT")
            try await flashback(apply + [file])
            try await expectRestored()
        }
    }

    /// Without a schema, the ALTER is only in a file that is not an input.
    func readsLaterFiles() async throws {
        let creation = "CREATE TABLE t (k INT PRIMARY KEY, a INT, b INT); INSERT INTO t VALUES (1, 10, 20), (1001, 10, 20)"
        let alteration = "ALTER TABLE t MODIFY b INT AFTER k"
        var file = try await log(given: creation, "DELETE FROM t WHERE k = 1")
        try await run(alteration)
        let refusal = try await flashback(["--check", "--output", "binlog", file], 4)
        #expect(refusal.contains("cannot determine what happened to `c`.`t`") && refusal.contains("with --schema"), "\(refusal)")

        for hasLastFile in [false, true] {
            file = try await log(given: "DO 0", "\(creation); DELETE FROM t WHERE k = 1")
            // With a file missing between the inputs, only a GTID shows that the selection is complete.
            let newest = "CONCAT(@@server_uuid, ':', SUBSTRING_INDEX(SUBSTRING_INDEX(@@GLOBAL.gtid_executed, ':', -1), '-', -1))"
            let gtid = try await server.query("SELECT \(server.tested.isMySQL ? newest : "@@GLOBAL.gtid_binlog_pos")")[0][0]
            try await run("\(alteration); FLUSH BINARY LOGS")
            try await undoByBinlog([file] + (hasLastFile ? [try server.newestBinlog(), "--gtid", gtid] : []))
            try await expectRestored()
        }
        // The names for --where are those of the CREATE TABLE.
        #expect(try await flashback(["--type", "delete", "--where", "a=10", file]).contains("(`k`, `b`, `a`) SELECT 1, 20, 10 FROM"))

        let alone = folder.path("copy.000001")
        try FileManager.default.copyItem(atPath: file, toPath: alone)
        #expect(try await flashback(["--check", "--output", "binlog", "--type", "delete", alone], 3).contains("not among the inputs"))

        // The server has the later files of a copy.
        file = try await log(given: "DO 0", "\(creation); DELETE FROM t WHERE k = 1")
        try await run(alteration)
        let copy = folder.path("moved.000001")
        try FileManager.default.copyItem(atPath: file, toPath: copy)
        try await flashback(["--yes", "--whole-rows", "--repair", server.url, "--type", "delete", "--old-schema", server.url, copy], 64)
        try await flashback(["--yes", "--whole-rows", "--repair", server.url, "--type", "delete", copy])
        try await expectRestored()
    }

    func refusesMisspeltTables() async throws {
        let file = try await log(given: "\(Self.table()); \(Self.table("quiet"))", "DELETE FROM t WHERE k = 1")
        let verify = ["--verify", server.url, "--undone"]
        for filter in [["--table", "c.tt"], ["--database", "cc"], ["--table", "c.quiet,c.T"]] {
            try await flashback(apply + filter + [file], 64)
            try await flashback(verify + filter + [file], 64)
        }
        try await flashback(apply + ["--table", "c.quiet,c.tmp*", file])
        try await flashback(verify + ["--table", "c.quiet", file], 64)
    }

    func comparesGeneratedColumns() async throws {
        let given =
            "SET time_zone='-05:00'; CREATE TABLE t (k INT PRIMARY KEY, at TIMESTAMP NULL, d DECIMAL(4,1), s VARCHAR(9), "
            + "day DATE AS (DATE(at)) STORED); INSERT INTO t (k, at, d, s) VALUES (1, '2026-03-01 22:00', 1.5, 'abc'), "
            + "(1001, '2026-03-01 22:00', 1.5, 'abc')"
        for change in ["d DECIMAL(9,3)", "at TIMESTAMP(3) NULL"] {
            let file = try await log(given: given, "DELETE FROM t WHERE k = 1; ALTER TABLE t MODIFY \(change)")
            // No expression reads `d`, so the comparison also shows that a zone which the user has named is wrong.
            if change.hasPrefix("d") { try await flashback(apply + ["--writer-time-zone=+00:00", "--dry-run", file], 5) }
            #expect(try await flashback(apply + [file], 5).contains("specify that zone with --writer-time-zone"))
            try await flashback(apply + ["--writer-time-zone=-05:00", file])
            try await expectRestored()
        }
        let file = try await log(
            given: "CREATE TABLE t (k INT PRIMARY KEY, v INT, s VARCHAR(9), twice INT AS (2 * v) STORED); "
                + "INSERT INTO t (k, v, s) VALUES (1, 5, 'abc'), (1001, 5, 'abc')",
            "DELETE FROM t WHERE k = 1; ALTER TABLE t MODIFY s VARCHAR(200)")
        try await undoByBinlog(["--schema", server.url, file])
        try await expectRestored()
    }

    func usesDefaults() async throws {
        let file = try await log(given: Self.table(), "DELETE FROM t WHERE k = 1; ALTER TABLE t ADD n INT AUTO_INCREMENT UNIQUE")
        #expect(try await flashback(apply + [file], 3).contains("--use-defaults"))
        let warning = "`n` of `c`.`t` was added later; with --use-defaults, restored rows get its current default"
        #expect(try await flashback(apply + ["--use-defaults", file]).contains(warning))
        #expect(try await server.query("SELECT k, v, n FROM c.t ORDER BY k") == [["1", "5", "2"], ["1001", "5", "1"]])
    }

    func forgetsIdleRuns() async throws {
        let file = try await log(given: "\(Self.table()); \(Self.table("u"))", "DELETE FROM t WHERE k = 1; DELETE FROM u WHERE k = 1")
        try await run("INSERT INTO u VALUES (1, 0)")
        try await flashback(apply + [file], 5)
        #expect(try await !flashback(apply + ["--table", "c.t", file]).contains("is unfinished"))
    }

    // MARK: - Tables without an index

    func provesWithoutIndex() async throws {
        let (rowCount, transactionCount) = (2048, 40)
        let doubling = (0..<11).map { "INSERT INTO t SELECT k + \(1 << $0), d FROM t;" }.joined()
        let given = "CREATE TABLE t (k INT, d DOUBLE); INSERT INTO t VALUES (0, 1.75); \(doubling) DO 0"
        let deletions = (0..<transactionCount).map { "DELETE FROM t WHERE k = \($0)" }.joined(separator: ";")
        func readCount() async throws -> Int {
            Int(try await server.query("SHOW GLOBAL STATUS LIKE 'Handler_read_rnd_next'")[0][1]) ?? 0
        }
        var file = try await log(given: given, deletions)
        // Reading the schema counts, too.
        var before = try await readCount()
        try await flashback(apply + ["--type", "insert", file])
        let schemaReads = try await readCount() - before
        before = try await readCount()
        try await flashback(apply + [file])
        let reads = try await readCount() - before - schemaReads
        #expect(reads < 10 * rowCount)
        #expect(try await server.query("SELECT COUNT(*), SUM(d = 1.75) FROM c.t") == [["\(rowCount)", "\(rowCount)"]])

        file = try await log(given: given, "\(deletions); SET sql_log_bin=0; ALTER TABLE t MODIFY d DOUBLE(5,1); SET sql_log_bin=1")
        #expect(try await flashback(apply + [file], 5).contains("has 1.8 in `d`, but had 1.75"))
        #expect(try await server.query("SELECT COUNT(*) FROM c.t") == [["\(rowCount - transactionCount)"]])

        // The first row with this `k` is another one, and no list of values selects by `d`.
        file = try await log(given: "\(given); INSERT INTO t VALUES (7, 2.5)", "DELETE FROM t WHERE d = 2.5")
        try await flashback(apply + [file])
        #expect(try await server.query("SELECT k FROM c.t WHERE d = 2.5") == [["7"]])
    }
}
