import TestSupport
import Testing

extension IntegrationTests {
    @Suite("Flashback of tables that servers treat in unexpected ways", .serialized) struct FlashbackRareTables {
        @Test(
            "the repeated hour, generated keys, generated text and damaged labels never make an undo wrong",
            arguments: isLongRun ? TestedServer.allCases : [.mysql(.v57), .mysql(.newest)])
        func tables(on tested: TestedServer) async throws {
            try await tested.require()
            let bench = RareTableBench(server: try await tested.start(), folder: try TemporaryFolder("rare"))
            try await bench.server.run(RandomZone.installation + "SET GLOBAL time_zone='\(RandomZone.seasonal)';")
            try await bench.keepsIndexOfTwoOffsets()
            try await bench.stopsAtLaterOffset()
            try await bench.stopsAtSecondColumn()
            if tested.isMySQL { try await bench.stopsAtOffsetOfStamp() }
            try await bench.computesTextInAnySession()
            if tested.isMySQL { try await bench.stopsAtMovedTime() }
            if tested.isMySQL8 { try await bench.findsGeneratedKey() }
            if !tested.isMySQL8 { try await bench.readsDamagedLabels() }
        }
    }
}

/// A server on which mistakes are made in the table `r`.`t`, and undone.
private struct RareTableBench {
    let server: ScriptedServer
    let folder: TemporaryFolder

    /// The two instants of 00:13, 01:13 in summer, and 05:13 in winter.
    private static let (first, second) = (RandomZone.now - 3600, RandomZone.now)
    private static let (summer, winter) = (RandomZone.now - 86400, RandomZone.now + 5 * 3600)

    /// Returns the arguments that select the changes of rows in the mistake.
    private func make(_ table: String, mistake: String) async throws -> [String] {
        try await server.run(
            "SET NAMES utf8mb4, sql_mode=''; DROP DATABASE IF EXISTS r; CREATE DATABASE r; USE r; \(table); FLUSH BINARY LOGS; \(mistake);")
        let binlog = try server.newestBinlog()
        try await server.run("FLUSH BINARY LOGS;")
        return ["--type", "insert,update,delete", binlog]
    }

    /// Writes an output, and returns what the client makes of it.
    private func undo(by output: String, _ arguments: [String], client: [String] = []) async throws -> CommandResult {
        let folder = try TemporaryFolder("undo")
        let written = try await Command.flashback(["--output", output, "-o", folder.path("sql")] + arguments)
        try #require(written.status == .code(0), "\(written.errors)")
        if output == "binlog" { try await server.decode(folder.path("sql"), to: folder.path(output)) }
        defer { withExtendedLifetime(folder) {} }
        return try await server.output(of: folder.path(output), options: ["--binary-mode"] + client)
    }

    private func read(_ query: String) async throws -> [String] { try await server.query("USE r; \(query)").flatMap(\.self) }

    /// The server computes the old entry of the index again, and needs the right offset for it.
    func keepsIndexOfTwoOffsets() async throws {
        func moving(from old: Int, to new: Int) async throws -> [String] {
            try await make(
                "CREATE TABLE t (k INT PRIMARY KEY, at TIMESTAMP NOT NULL DEFAULT NOW(), h INT AS (HOUR(at)) VIRTUAL, KEY (h)); "
                    + "SET timestamp=\(old); INSERT INTO t (k) VALUES (1)", mistake: "SET timestamp=\(new); UPDATE t SET at=DEFAULT")
        }
        let contents = "SELECT UNIX_TIMESTAMP(at) FROM t; SELECT h FROM t FORCE INDEX (h) WHERE h >= 0"
        for (old, new, hour) in [(Self.first, Self.winter, 0), (Self.summer, Self.second, 1), (Self.second, Self.winter, 0)] {
            let selection = try await moving(from: old, to: new)
            let trial = try await Command.flashback(["--whole-rows", "--repair", server.url, "--dry-run"] + selection)
            #expect(trial.status == .code(0), "\(trial.errors)")
            #expect(try await undo(by: "sql", ["--schema", server.url] + selection).status == .code(0))
            #expect(try await read(contents) == ["\(old)", "\(hour)"])
        }
        let selection = try await moving(from: Self.second, to: Self.summer)
        #expect(try await undo(by: "sql", ["--schema", server.url] + selection).errors.contains("a row needs two offsets"))
        let applied = try await Command.flashback(["--yes", "--whole-rows", "--repair", server.url] + selection)
        #expect(applied.status != .code(0) && applied.errors.contains("a row needs two offsets"), "\(applied.errors)")
        #expect(try await read(contents) == ["\(Self.summer)", "1"])
        #expect(try await undo(by: "binlog", selection).status == .code(0))
        #expect(try await read(contents) == ["\(Self.second)", "0"])
    }

    func stopsAtLaterOffset() async throws {
        for (later, hour, stops) in [(Self.summer, 1, true), (Self.winter, 5, false)] {
            // MariaDB logs no thread with rows.
            for repairs in server.tested.isMySQL ? [false, true] : [false] {
                let selection = try await make(
                    "CREATE TABLE t (k INT PRIMARY KEY, n INT, at TIMESTAMP NOT NULL DEFAULT NOW(), h INT AS (HOUR(at) + n) STORED); "
                        + "SET timestamp=\(Self.second); INSERT INTO t (k, n) VALUES (1, 0); SET timestamp=DEFAULT",
                    mistake: "SET pseudo_thread_id=7777; UPDATE t SET n = 100")
                try await server.run("SET timestamp=\(later); UPDATE r.t SET at=DEFAULT;")
                let repair = ["--repair", server.url, "--thread", "7777", "--yes", "--conflicts", folder.path("conflicts-\(later)")]
                let result =
                    repairs
                    ? try await Command.flashback(repair + selection)
                    : try await undo(by: "sql", ["--schema", server.url] + selection)
                #expect(stops ? result.errors.contains("with another offset") : result.status == .code(0), "\(result)")
                #expect(try await read("SELECT h FROM t") == ["\(stops ? hour + 100 : hour)"], "repairs: \(repairs)")
            }
        }
    }

    func stopsAtSecondColumn() async throws {
        let selection = try await make(
            "CREATE TABLE t (k INT PRIMARY KEY, n INT, m INT, a TIMESTAMP NOT NULL DEFAULT NOW(), b TIMESTAMP NULL, "
                + "h INT AS (HOUR(a) * 0 + HOUR(b) + n) STORED); SET timestamp=\(Self.second); "
                + "INSERT INTO t (k, n, b) VALUES (1, 0, FROM_UNIXTIME(\(Self.summer))); SET timestamp=DEFAULT",
            mistake: "UPDATE t SET n = 100")
        try await server.run("UPDATE r.t SET m = 1;")
        #expect(try await undo(by: "sql", ["--schema", server.url] + selection).errors.contains("with another offset"))
        #expect(try await read("SELECT h FROM t") == ["101"])
    }

    /// A repair sets `at` to the present time, which is in the zone's winter.
    func stopsAtOffsetOfStamp() async throws {
        for (time, stops) in [(Self.first, true), (Self.second, false)] {
            let selection = try await make(
                "CREATE TABLE t (k INT PRIMARY KEY, n INT, at TIMESTAMP NOT NULL DEFAULT NOW() ON UPDATE NOW(), "
                    + "h INT AS (HOUR(at) + n) STORED); SET timestamp=\(time - 60); INSERT INTO t (k, n) VALUES (1, 0)",
                mistake: "SET pseudo_thread_id=7777, timestamp=\(time); UPDATE t SET n = 100")
            let result = try await Command.flashback(
                ["--repair", server.url, "--thread", "7777", "--yes", "--conflicts", folder.path("stamp-\(time)")] + selection)
            #expect((result.status != .code(0)) == stops && result.errors.contains("with another offset") == stops, "\(result)")
            let row = try await read("SET time_zone='\(RandomZone.seasonal)'; SELECT h - HOUR(at), UNIX_TIMESTAMP(at) > \(time) FROM t")
            #expect(row == (stops ? ["100", "0"] : ["0", "1"]))
        }
    }

    func stopsAtMovedTime() async throws {
        for change in ["MODIFY k BIGINT", "FORCE, ALGORITHM=COPY"] {
            let selection = try await make(
                "CREATE TABLE t (k INT, at TIMESTAMP NOT NULL DEFAULT NOW())",
                mistake: "SET timestamp=\(Self.second); INSERT INTO t (k) VALUES (1); ALTER TABLE t \(change)")
            try #require(try await read("SELECT UNIX_TIMESTAMP(at) FROM t") == ["\(Self.first)"])
            #expect(try await undo(by: "sql", ["--schema", server.url] + selection).errors.contains("ERROR 1231"), "\(change)")
        }
    }

    func computesTextInAnySession() async throws {
        let selection = try await make(
            "CREATE TABLE t (k INT PRIMARY KEY, g VARCHAR(9) AS (CONCAT('é', k)) VIRTUAL) CHARSET latin1; INSERT INTO t (k) VALUES (1)",
            mistake: "DELETE FROM t; FLUSH LOCAL TABLES")
        let undone = try await undo(by: "binlog", selection, client: ["--default-character-set=gbk"])
        #expect(undone.status == .code(0), "\(undone.errors)")
        #expect(try await read("SELECT HEX(g) FROM t") == ["E931"])
    }

    func findsGeneratedKey() async throws {
        let table = "SET sql_generate_invisible_primary_key=ON; CREATE TABLE t (k INT); INSERT INTO t VALUES (1), (2)"
        let mistake = "DELETE FROM t WHERE k = 1; UPDATE t SET k = 3"
        let widened = try await make(table, mistake: "\(mistake); ALTER TABLE t ADD n INT DEFAULT 7")
        #expect(try await undo(by: "binlog", ["--schema", server.url] + widened).status == .code(0))
        #expect(try await read("SELECT my_row_id, k, n FROM t") == ["1", "1", "7", "2", "2", "7"])

        let indexed = try await make("\(table); ALTER TABLE t ADD KEY ((k * 2))", mistake: mistake)
        let dump = try folder.write(
            "USE r; CREATE TABLE t (my_row_id BIGINT UNSIGNED NOT NULL PRIMARY KEY, k INT, KEY twice (((`k` * 2))));", to: "dump.sql")
        for schema in [server.url, dump] {
            let refused = try await Command.flashback(["--check", "--output", "binlog", "--schema", schema] + indexed)
            #expect(refused.status == .code(3) && refused.text.contains("and a functional index"), "\(refused.text)")
        }
        let warned = try await Command.flashback(["--check", "--output", "binlog"] + indexed)
        #expect(warned.status == .code(0) && (warned.text + warned.errors).contains("with error 1105"))
        #expect(try await undo(by: "binlog", indexed).errors.contains("ERROR 1105"))
        #expect(try await undo(by: "sql", ["--schema", server.url] + indexed).status == .code(0))
        #expect(try await read("SELECT k FROM t") == ["1", "2"])
    }

    /// Servers show `?` for such a label. information_schema of MySQL 5.7 has only the beginning of the list.
    func readsDamagedLabels() async throws {
        let selection = try await make(
            "CREATE TABLE t (e ENUM('a', '🎲', 'b')) CHARSET utf8mb4; ALTER TABLE t CONVERT TO CHARSET utf8; INSERT INTO t VALUES (2), (3)",
            mistake: "DELETE FROM t")
        #expect(try await undo(by: "sql", ["--schema", server.url] + selection).status == .code(0))
        #expect(try await read("SELECT e+0 FROM t ORDER BY 1") == ["2", "3"])
    }
}
