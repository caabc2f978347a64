import Foundation
import TestSupport
import Testing

extension IntegrationTests.FlashbackAfterWrites {
    @Test("many rows share a statement and a scan, with or without a key, and each gets exactly its old values")
    func bulk() async throws {
        let server = RepairedServer(try await MySQLServer.start("repair"))
        await server.check([
            "scans without a key": server.scansFewTimes,
            "scans of --verify": server.verifiesWithFewScans,
            "an index without a key": server.prefersIndexForFewRows,
            "--part-rows without a key": server.obeysPartRows,
            "values": server.restoresEveryType,
            "equal numbers": server.restoresEqualNumbers,
            "rows that differ only in equal numbers": server.tellsEqualNumbersApart,
            "identical rows": server.countsIdenticalRows,
            "a write between the scans": server.noticesWriteBetweenScans,
            "changed keys": server.movesKeysTogether,
            "wrong statistics": server.ignoresWrongStatistics,
        ])
    }

    @Test("on MariaDB, rows that share a statement get exactly their old values")
    func bulkOnMariaDB() async throws {
        let mariaDB = try await MariaDBServer.start("repair", options: ["--binlog-format=ROW"])
        let server = try await RepairedServer(mariaDB)
        await server.check([
            "values": server.restoresEveryType, "identical rows": server.countsIdenticalRows, "changed keys": server.movesKeysTogether,
        ])
    }
}

extension RepairedServer {
    /// The statements that create the table `n`, with the numbers from 1 to `1 << bits` in its column `i`.
    private static func numbers(bits: Int) -> String {
        "CREATE TABLE n (i INT PRIMARY KEY); INSERT INTO n VALUES (1)"
            + (0..<bits).map { "; INSERT INTO n SELECT i+\(1 << $0) FROM n" }.joined()
    }

    /// The rows that the server reads from the table `t` meanwhile.
    private func reads(of body: () async throws -> Void) async throws -> Int {
        let query =
            "SELECT COUNT_FETCH FROM performance_schema.table_io_waits_summary_by_table WHERE OBJECT_SCHEMA='fb' AND OBJECT_NAME='t'"
        let before = try #require(Int(try await run(query).joined()))
        try await body()
        return try #require(Int(try await run(query).joined())) - before
    }

    /// Undoes an accident in the table `t`, and expects the earlier rows.
    ///
    /// - Returns: The number of UPDATE and DELETE statements for that.
    @discardableResult
    private func revert(_ sql: String, _ mode: Mode, selecting columns: String = "*") async throws -> Int {
        let before = try await run("SELECT \(columns) FROM t").sorted()
        let accident = try await commit(sql)
        let statements = try await status("Com_update", "Com_delete")
        try await undo(accident, mode)
        let after = try await run("SELECT \(columns) FROM t").sorted()
        #expect(zip(before, after).first { $0 != $1 } == nil && before.count == after.count, "\(mode.rawValue) of \(sql)")
        return try await status("Com_update", "Com_delete") - statements
    }

    fileprivate func scansFewTimes() async throws {
        let trigger = "CREATE TRIGGER spoil BEFORE UPDATE ON t FOR EACH ROW SET NEW.stock=NEW.stock+1"
        let cases = [
            ("", "UPDATE t SET price=0"), ("", "UPDATE t SET id=id+1, price=price+10"), ("", "UPDATE t SET id=0, price=0"),
            ("", "INSERT INTO t SELECT * FROM t"), ("", "BEGIN; UPDATE t SET price=1; UPDATE t SET price=2 WHERE id%2; COMMIT"),
            ("; \(trigger)", "UPDATE t SET price=0"), ("; ALTER TABLE t ADD INDEX (stock)", "UPDATE t SET stock=id%2"),
            ("; ALTER TABLE t PARTITION BY HASH (id) PARTITIONS 3", "UPDATE t SET id=-id"),
        ]
        for (extra, accident) in cases {
            try await begin(with: "\(Self.numbers(bits: 11)); CREATE TABLE t (id INT, price INT, stock INT)\(extra)")
            try await run("INSERT INTO t SELECT i, i*10, 5 FROM n")
            for mode in Mode.allCases {
                let count = try await reads { try await revert(accident, mode) }
                #expect(count < 20 * 2048, "\(mode.rawValue) of \(accident)\(extra)")
            }
        }
    }

    fileprivate func verifiesWithFewScans() async throws {
        try await begin(with: "\(Self.numbers(bits: 11)); CREATE TABLE t (id INT, price INT); INSERT INTO t SELECT i, i FROM n")
        let accident = try await commit("UPDATE t SET price=0")
        try await run("UPDATE t SET price=-1 WHERE id<=800")
        for (options, differences, scans) in [([], 800, 1), (["--undone"], 2048 + 1248, 17)] {
            let count = try await reads {
                let result = try await Command.run(
                    Repository.program("flashback"), ["--verify", url, "--gtid", accident, url] + options, environment: Self.environment)
                #expect(result.status == .code(5) && result.text.split(separator: "\n").count == differences, "\(result.errors)")
            }
            #expect(count <= scans * 2049, "\(options)")
        }
    }

    fileprivate func prefersIndexForFewRows() async throws {
        try await begin(with: "\(Self.numbers(bits: 11)); CREATE TABLE t (id INT, price INT, INDEX (id)); INSERT INTO t SELECT i, i FROM n")
        try await run("ANALYZE TABLE t")
        let accident = try await commit("UPDATE t SET price=0 WHERE id<=20")
        let count = try await reads { try await undo(accident) }
        #expect(count < 100)
        try await expect("SELECT SUM(price=id) FROM t", ["2048"])
    }

    fileprivate func obeysPartRows() async throws {
        try await begin(with: "\(Self.numbers(bits: 13)); CREATE TABLE t (id INT, price INT); INSERT INTO t SELECT i, i FROM n")
        for (options, parts) in [([], 2...2), (["--part-rows", "500"], 17...100)] {
            let accident = try await commit("UPDATE t SET price=0")
            let before = try await status("Com_update")
            try await undo(accident, .repair, options)
            // A part also updates the progress.
            let count = (try await status("Com_update") - before) / 2
            #expect(parts.contains(count), "\(options)")
            try await expect("SELECT SUM(price=id) FROM t", ["8192"])
        }
    }

    /// Each column changes only in some rows, so the others must keep their values.
    fileprivate func restoresEveryType() async throws {
        let columns: [(type: String, old: String, wrong: String, shown: String)] = [
            ("FLOAT", "i/7", "0.1", "@*1e0"), ("DOUBLE", "i/7e300", "1e300", "@"), ("DECIMAL(30,10)", "i/7", "0", "@"),
            ("BIT(64)", "IF(i%2, i, ~i)", "1", "@+0"), ("JSON", "JSON_ARRAY(i*1.50, 'a')", "'{}'", "@, JSON_TYPE(JSON_EXTRACT(@, '$[0]'))"),
            ("BLOB", "CONCAT(x'00ff', i)", "''", "HEX(@)"), ("GEOMETRY", "POINT(i, 0.1)", "POINT(0, 0)", "HEX(@)"),
            ("VARCHAR(9) CHARSET latin1", "ELT(i%4+1, 'a', 'A', 'a ', _latin1 x'e4')", "'b'", "HEX(@)"),
            ("TEXT CHARSET utf8mb4", "IF(i<20, _utf8mb4 x'c3a4', i)", "''", "HEX(@)"), ("SET('a','b')", "i%4", "'a'", "@+0"),
            ("ENUM('2','1')", "i%2+1", "NULL", "@+0"), ("YEAR", "IF(i%2, 0, 2000)", "1999", "@+0"),
            ("DATETIME(3)", "'2020-01-01'+INTERVAL i*1000 MICROSECOND", "'2021-01-01'", "@"),
        ]
        let numbered = Array(columns.enumerated())
        let definitions = numbered.map { "c\($0) \($1.type)" }.joined(separator: ", ")
        let values = numbered.map { "IF(i%13=\($0), NULL, \($1.old))" }.joined(separator: ", ")
        let shown = numbered.map { $1.shown.replacing("@", with: "c\($0)") }.joined(separator: ", ")
        let changes = numbered.map { "UPDATE t SET c\($0)=\($1.wrong) WHERE id%11<>\($0)" }
        let mixed = "UPDATE t SET " + columns.indices.map { "c\($0)=IF(id%3=\($0 % 3), NULL, c\($0))" }.joined(separator: ", ")
        for key in ["", "PRIMARY KEY"] {
            try await begin(
                with: "\(Self.numbers(bits: 7)); CREATE TABLE t (id INT \(key), \(definitions)); INSERT INTO t SELECT i, \(values) FROM n")
            for mode in Mode.allCases {
                let count = try await revert(mixed, mode, selecting: "id, \(shown)")
                #expect(count < 10, "\(mode.rawValue) \(key)")
                let chained = try await revert("BEGIN; \(changes.joined(separator: "; ")); COMMIT", mode, selecting: "id, \(shown)")
                #expect(chained < 100, "\(mode.rawValue) \(key)")
            }
        }
    }

    /// SQL takes the old and the new values for equal.
    fileprivate func restoresEqualNumbers() async throws {
        for key in ["", "PRIMARY KEY"] {
            try await begin(
                with: """
                    \(Self.numbers(bits: 3)); CREATE TABLE t (id INT \(key), j JSON, f FLOAT, v INT);
                    INSERT INTO t SELECT i, '[10.0]', '-0e0', 1 FROM n
                    """)
            for mode in Mode.allCases {
                for accident in ["UPDATE t SET j='[10]', f=0, v=2", "UPDATE t SET j='[10]', f=0, v=2 WHERE id=1"] {
                    try await revert(accident, mode)
                }
            }
        }
    }

    /// The first rows differ from the changed ones only in a number that SQL takes for equal.
    fileprivate func tellsEqualNumbersApart() async throws {
        let trigger = "; CREATE TRIGGER spoil BEFORE UPDATE ON t FOR EACH ROW SET NEW.v=NEW.v+0"
        for (type, first, second) in [("JSON", "'[1.0]'", "'[1]'"), ("DOUBLE", "-0e0", "0"), ("FLOAT", "0", "-0e0")] {
            for extra in ["", trigger] {
                try await begin(
                    with: """
                        \(Self.numbers(bits: 3)); CREATE TABLE t (x \(type), v INT); INSERT INTO t SELECT \(first), 0 FROM n;
                        INSERT INTO t SELECT \(second), i FROM n\(extra)
                        """)
                for accident in ["UPDATE t SET v=0 WHERE v=1", "UPDATE t SET v=0", "INSERT INTO t SELECT \(second), 0 FROM n"] {
                    try await revert(accident, .repair)
                }
            }
            for key in ["", "PRIMARY KEY"] {
                try await begin(with: "CREATE TABLE t (id INT \(key), x \(type))")
                let accident = try await commit("INSERT INTO t VALUES (1, \(first))")
                for (value, code): (String, Int32) in [(first, 0), (second, 5)] {
                    try await run("SET sql_log_bin=0; DELETE FROM t; INSERT INTO t VALUES (1, \(value))")
                    let result = try await Command.run(
                        Repository.program("flashback"), ["--verify", url, "--gtid", accident, url], environment: Self.environment)
                    #expect(result.status == .code(code), "\(type) \(key): \(result.text)\(result.errors)")
                }
            }
        }
    }

    fileprivate func countsIdenticalRows() async throws {
        let texts = "ELT(i%4+1, 'a', 'A', 'a ', NULL)"
        try await begin(with: "\(Self.numbers(bits: 6)); CREATE TABLE t (s VARCHAR(9), v INT); INSERT INTO t SELECT \(texts), i%3 FROM n")
        let counter = String(repeating: "UPDATE t SET v=v+10 LIMIT 1; ", count: 6)
        for mode in Mode.allCases {
            for accident in [
                "UPDATE t SET v=0", "UPDATE t SET s='a' LIMIT 30", "INSERT INTO t SELECT * FROM t WHERE HEX(s)<>'61' LIMIT 30",
                "BEGIN; \(counter) UPDATE t SET v=v+1; INSERT INTO t SELECT * FROM t; UPDATE t SET v=v-1; DELETE FROM t LIMIT 9; COMMIT",
            ] { try await revert(accident, mode, selecting: "HEX(s), v") }
        }

        // One statement changes the same row again and again.
        try await begin(with: "CREATE TABLE t (id INT UNIQUE, v INT); INSERT INTO t VALUES (1, 0)")
        try await revert("INSERT INTO t VALUES (1,0)\(String(repeating: ",(1,0)", count: 1100)) ON DUPLICATE KEY UPDATE v=v+1", .repair)

        // The binlog does not show that three of the identical rows are gone.
        try await begin(with: "\(Self.numbers(bits: 4)); CREATE TABLE t (id INT, v INT); INSERT INTO t SELECT i%2, 7 FROM n")
        let accident = try await commit("UPDATE t SET v=0")
        try await run("SET sql_log_bin=0; UPDATE t SET v=9 WHERE id=1 LIMIT 3")
        try await undo(accident, .apply, expecting: 5)
        try await expect("SELECT SUM(v) FROM t", ["27"])
        #expect(try await undo(accident, expecting: 5).listedIDs == [1, 1, 1])
        try await expect("SELECT id, v, COUNT(*) FROM t GROUP BY id, v ORDER BY id, v", ["0 7 8", "1 7 5", "1 9 3"])
    }

    /// The query sees the row 3 as the accident has left it, and the write sees the new value.
    fileprivate func noticesWriteBetweenScans() async throws {
        try await begin(with: "\(Self.numbers(bits: 7)); CREATE TABLE t (id INT, price INT); INSERT INTO t SELECT i, i FROM n")
        let accident = try await commit("UPDATE t SET price=0")
        let write = "SET TRANSACTION ISOLATION LEVEL READ COMMITTED; BEGIN; UPDATE t SET price=-1 WHERE id=3; DO SLEEP(110); COMMIT"
        async let writer = run(write)
        var session = ""
        try await eventually("the row to be locked") {
            session = try await run("SELECT id FROM information_schema.processlist WHERE state='User sleep'").joined()
            return !session.isEmpty
        }
        // In one transaction, the repair does not give up waiting after a second.
        async let running = undo(accident, .repair, ["--part-rows", "all"], expecting: 5)
        try await eventually("the repair to wait") { try await status("Innodb_row_lock_current_waits") > 0 }
        try await run("KILL QUERY \(session)")
        _ = try await writer
        let repaired = try await running
        #expect(repaired.listedIDs == [3])
        try await expect("SELECT * FROM t WHERE price<>id", ["3 -1"])
    }

    fileprivate func movesKeysTogether() async throws {
        let cases = [
            ("id", "id=id+1000, v=0"), ("id", "id=id+1 ORDER BY id DESC"), ("id", "id=id-1, v=0 ORDER BY id"),
            ("s", "s=CONCAT('x', s), v=0"),
            ("id, s", "id=-id, v=0"),
        ]
        for (key, assignments) in cases {
            try await begin(
                with: """
                    \(Self.numbers(bits: 8)); CREATE TABLE t (id INT, s VARCHAR(9), v INT, PRIMARY KEY (\(key)));
                    INSERT INTO t SELECT i, i, i FROM n
                    """)
            for mode in Mode.allCases {
                #expect(try await revert("UPDATE t SET \(assignments)", mode) < 20, "\(mode.rawValue) of \(assignments)")
            }
        }
    }

    /// The statistics say that the table is empty, as they can after a bulk load.
    fileprivate func ignoresWrongStatistics() async throws {
        try await begin(
            with: """
                \(Self.numbers(bits: 11)); CREATE TABLE t (id INT PRIMARY KEY, price INT) STATS_AUTO_RECALC=0; INSERT INTO t SELECT i, i FROM n;
                FLUSH TABLE t
                """)
        let accident = try await commit("UPDATE t SET price=0")
        let count = try await reads { try await undo(accident) }
        #expect(count < 4 * 2048)
        try await expect("SELECT SUM(price=id) FROM t", ["2048"])
    }
}
