import Foundation
import TestSupport
import Testing

extension IntegrationTests {
    /// Values that a server can read wrongly from SQL, and the checks that notice a wrong result.
    @Suite("Flashback of values", .serialized) struct FlashbackValues {
        /// Nil is MariaDB. MySQL 5.7 misreads the most values.
        private static let releases: [MySQLRelease?] = isLongRun ? [.v57, .v80, .v84, .newest, nil] : [.newest]

        @Test("values come back exactly by SQL and by --whole-rows, and a wrong result is noticed", arguments: releases)
        func values(release: MySQLRelease?) async throws {
            try await release?.require()
            let server = try await ScriptedServer.start(
                release == nil ? .mariadb : .mysql, release: release ?? .default, options: ["--binlog-format=ROW"])
            let bench = ValueBench(server: server, release: release, folder: try TemporaryFolder("values"))
            try await bench.server.run(ValueBench.zone)
            try await bench.restoresDelicateValues()
            try await bench.replaysDelicateValues()
            try await bench.noticesAnotherWriterZone()
            try await bench.noticesWrongValues()
            try await bench.verifiesUndoneRows()
        }
    }
}

/// A server on which mistakes are made in the database `v`, and undone.
private struct ValueBench {
    let server: ScriptedServer
    /// Nil for MariaDB.
    let release: MySQLRelease?
    let folder: TemporaryFolder

    private var url: String { "mysql://root@127.0.0.1:\(server.port)" }

    /// The default zone of the server: +07:00, and +08:00 until 2026-10-25 01:00 UTC.
    static let zone = """
        SET sql_log_bin=0;
        INSERT INTO mysql.time_zone VALUES (9, 'N');
        INSERT INTO mysql.time_zone_name VALUES ('Test/Fold', 9);
        INSERT INTO mysql.time_zone_transition_type VALUES (9, 0, 25200, 0, 'W'), (9, 1, 28800, 1, 'S');
        INSERT INTO mysql.time_zone_transition VALUES (9, 1774746000, 1), (9, 1792890000, 0);
        SET GLOBAL time_zone='Test/Fold';
        """

    private func run(_ sql: String) async throws { try await server.run("SET NAMES utf8mb4; SET sql_mode=''; USE v; \(sql);") }

    private func given(_ sql: String) async throws {
        try await server.run("DROP DATABASE IF EXISTS v; CREATE DATABASE v CHARSET utf8mb4;")
        try await run(sql)
    }

    /// Returns the binlog file that has only these statements.
    private func mistake(_ sql: String) async throws -> String {
        try await run("FLUSH BINARY LOGS; \(sql); FLUSH BINARY LOGS")
        let files = try server.binlogs()
        return files[files.count - 2]
    }

    @discardableResult
    private func flashback(_ arguments: [String], expecting code: Int32 = 0) async throws -> CommandResult {
        let result = try await Command.run(
            Repository.program("flashback"), arguments, environment: ["MYSQL_PWD": "", "HOME": "/nonexistent"])
        guard result.status == .code(code) else {
            throw CommandFailed(description: "flashback \(arguments) ended with \(result.status): \(result.errors)\(result.text)")
        }
        return result
    }

    /// Writes the SQL that undoes a file, and returns what the client makes of it.
    private func undoBySQL(_ file: String, _ options: [String] = []) async throws -> CommandResult {
        try await flashback(["--schema", url, "-o", folder.path("undo.sql"), file] + options)
        return try await server.output(of: folder.path("undo.sql"), options: [])
    }

    // MARK: - Values

    /// Tables with a column `k`, which the mistakes change, and what is read of each.
    private var tables: [(name: String, columns: String, rows: String, shown: String)] {
        let times = """
            (k, at) VALUES (1, '2026-03-01 02:00:00.5'), (2, '2026-07-01 07:30:00'), (3, NULL), (4, 0);
            SET time_zone='+08:00'; INSERT INTO @ (k, at) VALUES (5, '2026-10-25 08:30:00');
            SET time_zone='+07:00'; INSERT INTO @ (k, at) VALUES (6, '2026-10-25 08:30:00'); SET time_zone=DEFAULT
            """
        let id = "id INT AUTO_INCREMENT PRIMARY KEY"
        var tables = [
            (
                "days", "\(id), at TIMESTAMP(1) NULL, day DATE AS (DATE(at)) STORED, hour INT AS (HOUR(at)) VIRTUAL, KEY (hour)", times,
                "UNIX_TIMESTAMP(at), day, (SELECT COUNT(*) FROM @ FORCE INDEX (hour) WHERE hour=8)"
            ),
            ("loose_days", "at TIMESTAMP(1) NULL, hour INT AS (HOUR(at)) STORED", times, "UNIX_TIMESTAMP(at), hour"),
            (
                "stamps", "at TIMESTAMP DEFAULT 0 PRIMARY KEY, hour INT AS (HOUR(at)) VIRTUAL, KEY (hour)",
                times.replacing(", (3, NULL), (4, 0)", with: ""), "UNIX_TIMESTAMP(at)"
            ),
            (
                "locals", "\(id), local DATETIME, at TIMESTAMP AS (local) STORED",
                "(k, local) VALUES (1, '2026-03-01 02:00'), (2, '2026-07-01 07:30')", "at"
            ),
            (
                "moods", "e ENUM('up 🙂', 'up 🙃', 'why?', 'flat'), s SET('🍏', 'pear', '🍋')",
                "(k, e, s) VALUES (1, 2, 5), (2, 1, 6), (3, 3, 2), (4, 4, 0)", "e+0, s+0"
            ),
            ("tokens", "id BINARY(4) PRIMARY KEY", "(k, id) VALUES (1, x'05060700'), (2, x'ff000001'), (3, x'00')", "HEX(id)"),
            ("flags", "b BIT(64)", "(k, b) VALUES (1, 0x8000000000000001), (1, 0x8000000000000002), (2, 0x7fffffffffffffff)", "HEX(b)"),
            ("flag_keys", "b BIT(64) PRIMARY KEY", "(k, b) VALUES (1, 0xfffffffffffffffe), (2, 0xffffffffffffffff)", "HEX(b)"),
        ]
        if release != nil {
            let numbers = (1...60).map { "(\($0), JSON_ARRAY(\($0)/7e0*POW(10, \($0)-30), \($0)e-2, _binary x'00ff'))" }
            let plain = (1...60).map { "(\($0), JSON_OBJECT('n', \($0)/7e0*POW(10, \($0 % 9)-4)))" }
            tables += [
                ("docs", "j JSON", "(k, j) VALUES " + (numbers + plain).joined(separator: ", "), "j"),
                (
                    "parts", "\(id), j JSON, tags JSON AS (j->'$.tags') VIRTUAL",
                    #"(k, j) VALUES (1, '{"tags": [1]}'), (2, '{"tags": ["a"]}')"#, "j, tags"
                ),
            ]
        } else {
            tables.append(("texts", "\(id), t TEXT, UNIQUE (t)", "(k, t) VALUES (1, 'a'), (2, 'b')", "t"))
        }
        if let release, release >= .v80 {
            tables += [
                (
                    "indexed", "\(id), at TIMESTAMP(1) NULL, KEY day ((DATE(at)))", times,
                    "(SELECT COUNT(*) FROM @ FORCE INDEX (day) WHERE DATE(at)='2026-03-01')"
                ),
                (
                    "checked", "at TIMESTAMP NULL, CHECK (HOUR(at)<9)", "(k, at) VALUES (1, '2026-03-01 02:00'), (2, '2026-03-01 03:00')",
                    "at"
                ),
            ]
        }
        return tables
    }

    private var creation: String { tables.map { "CREATE TABLE \($0.name) (k INT, \($0.columns))" }.joined(separator: ";") }
    private var filling: String { tables.map { "INSERT INTO @ \($0.rows)".replacing("@", with: $0.name) }.joined(separator: ";") }

    private var changes: String {
        let json = release != nil ? #"UPDATE parts SET j='{"tags": ["b", "c"]}';"# : ""
        return "BEGIN; \(json)" + tables.map { "UPDATE \($0.name) SET k=k+100; DELETE FROM \($0.name) WHERE k%2=1;" }.joined() + "COMMIT"
    }

    private func contents() async throws -> [String] {
        let queries = tables.map { "SELECT '@', k, \($0.shown) FROM @;".replacing("@", with: $0.name) }
        return try await server.query("USE v; SET time_zone=DEFAULT;" + queries.joined()).map { $0.joined(separator: " ") }.sorted()
    }

    /// Generated columns and indexes of a TIMESTAMP, labels with emojis, binary and BIT keys, doubles in JSON, and hidden columns.
    func restoresDelicateValues() async throws {
        try await given("\(creation); \(filling)")
        let before = try await contents()
        for metadata in release == .v57
            ? [""] : ["SET GLOBAL binlog_row_metadata=FULL;", "SET GLOBAL binlog_row_metadata=MINIMAL;"]
        {
            try await server.run(metadata)
            let file = try await mistake(changes)
            try await flashback(["--verify", url, file])
            if metadata.contains("FULL") {
                try await flashback(["--whole-rows", "--repair", url, "--dry-run", file])
            } else {
                try await flashback(["--yes", "--whole-rows", "--repair", url, file])
                #expect(try await contents() == before)
                try await run(changes)
            }
            let undone = try await undoBySQL(file)
            #expect(undone.status == .code(0), "\(undone.errors)")
            #expect(try await contents() == before)
        }
    }

    /// The same values in the SQL of binlog-inspect.
    func replaysDelicateValues() async throws {
        try await given(creation)
        let file = try await mistake("\(filling); \(changes)")
        let after = try await contents()
        try await run(tables.map { "DELETE FROM \($0.name)" }.joined(separator: ";"))
        let inspect = try Repository.program("binlog-inspect")
        let redone = try await Command.succeed(
            inspect, ["--format", "sql", "--schema", url, "-r", folder.path("redo.sql"), file], environment: ["MYSQL_PWD": ""])
        #expect(redone.errors.contains("v.days: a generated column, index or CHECK constraint depends on the time zone"))
        try await server.run(path: folder.path("redo.sql"), options: [])
        #expect(try await contents() == after)

        let shown = try await Command.succeed(
            inspect, ["--schema", url, "--table", "v.moods", file], environment: ["MYSQL_PWD": ""])
        #expect(shown.text.contains("k=1, e=2, s=5") && shown.text.contains("e='flat'"), "\(shown.text)")
        #expect(shown.errors.contains("the values of `e` of `v`.`moods` that contain a ? are shown by number"))
    }

    // MARK: - Checks

    func noticesAnotherWriterZone() async throws {
        let writer = "SET time_zone='-05:00';"
        try await given(
            "CREATE TABLE t (id INT PRIMARY KEY, at TIMESTAMP NULL, day DATE AS (DATE(at)) STORED); \(writer)"
                + "INSERT INTO t (id, at) VALUES (1, '2026-03-01 22:00')")
        let file = try await mistake("\(writer) DELETE FROM t")
        let applied = try await flashback(["--yes", "--whole-rows", "--repair", url, file], expecting: 5)
        #expect(applied.errors.contains("`v`.`t`: the row `id`=1 has '2026-03-02' in `day`, but had '2026-03-01' before the change"))
        #expect(applied.errors.contains("specify that zone with --writer-time-zone"))
        let stopped = try await undoBySQL(file)
        #expect(stopped.status == .code(1) && stopped.errors.contains("ERROR 1231"), "\(stopped.errors)")
        #expect(try await server.query("SELECT * FROM v.t").isEmpty)

        try await flashback(["--yes", "--whole-rows", "--repair", url, "--writer-time-zone", "Test/Nowhere", file], expecting: 64)
        try await flashback(["--whole-rows", "--repair", url, "--writer-time-zone=-05:00", "--dry-run", file])
        #expect(try await undoBySQL(file, ["--writer-time-zone=-05:00"]).status == .code(0))
        #expect(try await server.query("SELECT day FROM v.t") == [["2026-03-01"]])

        try await given(
            "CREATE TABLE t (id INT PRIMARY KEY, at TIMESTAMP NULL, n VARCHAR(9), day DATE AS (DATE(at)) STORED); \(writer)"
                + "INSERT INTO t (id, at) VALUES (1, '2026-03-01 22:00')")
        let widened = try await mistake("\(writer) DELETE FROM t; ALTER TABLE t MODIFY n VARCHAR(20)")
        try await flashback(["--yes", "--whole-rows", "--repair", url, "--type", "delete", widened], expecting: 5)
        try await flashback(["--yes", "--whole-rows", "--repair", url, "--type", "delete", "--writer-time-zone", "-05:00", widened])
        #expect(try await server.query("SELECT day FROM v.t") == [["2026-03-01"]])
    }

    /// A DOUBLE(M,D) rounds without a warning, and a binlog does not show that a column has become one.
    func noticesWrongValues() async throws {
        for (key, row) in [("PRIMARY KEY", "`id`=2"), ("", "`id`=2, `name`='b', `d`=1.75")] {
            try await given(
                "CREATE TABLE t (id INT \(key), name CHAR(1), d DOUBLE); INSERT INTO t VALUES (1, 'a', 0.5), (2, 'b', 1.75), (3, 'c', 2)")
            let file = try await mistake("DELETE FROM t")
            try await run("SET sql_log_bin=0; ALTER TABLE t MODIFY d DOUBLE(5,1)")
            let message = "`v`.`t`: the row \(row) has 1.8 in `d`, but had 1.75 before the change"
            var runs: [(options: [String], code: Int32)] = [([], 5), (["--dry-run"], 5)]
            if release == .newest, !key.isEmpty {
                let executed = try await server.query("SELECT @@gtid_executed")[0][0]
                let last = executed.replacing(#/:\d+-/#, with: ":")
                runs.append((["--rewind", "--gtid", last], 3))
            }
            for (options, code) in runs {
                let mode = options.contains("--rewind") ? ["--apply", url] : ["--whole-rows", "--repair", url]
                let result = try await flashback(["--yes", "--disable-log-bin", file] + mode + options, expecting: code)
                #expect(result.errors.contains(message), "\(result.errors)")
                #expect(try await server.query("SELECT * FROM v.t").isEmpty)
            }
            #expect(try await undoBySQL(file).errors.contains("Nothing was changed. This table was altered"))
            #expect(try await undoBySQL(file, ["--plain"]).status == .code(0))
            let verified = try await flashback(["--verify", url, "--undone", file], expecting: 5)
            #expect(verified.text.contains(message) && verified.text.count { $0 == "\n" } == 1, "\(verified.text)")
        }
    }

    func verifiesUndoneRows() async throws {
        try await given(
            """
            CREATE TABLE t (id VARCHAR(5) PRIMARY KEY, n INT); INSERT INTO t VALUES ('a', 1), ('b', 1), ('c', 1);
            CREATE TABLE loose (n INT, m INT); INSERT INTO loose VALUES (1, NULL), (1, NULL), (2, 2)
            """)
        let file = try await mistake(
            """
            BEGIN; UPDATE t SET n=2; UPDATE t SET n=3, id='d' WHERE id='a'; DELETE FROM t WHERE id='b'; INSERT INTO t VALUES ('B', 9); COMMIT;
            BEGIN; UPDATE loose SET n=n+1; UPDATE loose SET n=7 WHERE n=3; DELETE FROM loose WHERE n=2; COMMIT
            """)
        let verify = ["--verify", url, "--undone", file]
        let lines = try await flashback(verify, expecting: 5).text
        for line in [
            "`id`='a' does not exist, but did before", "`id`='c' has 2 in `n`, but had 1 before", "`id`='d' exists, but did not before",
            "`id`='B' exists, but did not before", "`n`=1, `m`=NULL does not exist",
        ] {
            #expect(lines.contains(line), "\(lines)")
        }
        // Rows pass through other states inside a transaction.
        try await flashback(["--whole-rows", "--repair", url, "--dry-run", file])
        #expect(try await undoBySQL(file).status == .code(0))
        try await flashback(verify)
        try await run("INSERT INTO loose VALUES (7, 2)")
        #expect(try await flashback(verify, expecting: 4).text.contains("it is unknown whether it existed before"))
        try await run("DELETE FROM loose WHERE n=1 LIMIT 1")
        #expect(try await flashback(verify, expecting: 5).text.contains("exists 1 times, but existed at least 2 times"))
    }
}
