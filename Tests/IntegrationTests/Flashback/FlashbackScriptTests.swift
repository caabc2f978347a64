import Foundation
import TestSupport
import Testing

extension IntegrationTests {
    @Suite("Rollback SQL guards itself") struct FlashbackScript {
        @Test(
            "the SQL gives the right rows, or stops between transactions", arguments: isLongRun ? TestedServer.allCases : [.mysql(.newest)])
        func guards(on tested: TestedServer) async throws {
            try await tested.require()
            let server = try await tested.start(options: tested.isMySQL57 ? [] : ["--binlog-row-metadata=FULL"])
            let bench = ScriptBench(server: server, folder: try TemporaryFolder("script"))
            try await server.run(ScriptBench.accounts)
            try await bench.comparesRows()
            try await bench.checksColumns()
            try await bench.checksValues()
            try await bench.leavesNoHalfWithoutRollback()
            try await bench.runsOnce()
            try await bench.checksTriggers()
            try await bench.checksForeignKeys()
            try await bench.findsLaterChildrenOfLoad()
            try await bench.survivesClients()
        }

        @Test("statements for many rows have the same guards", arguments: isLongRun ? TestedServer.allCases : [.mysql(.newest)])
        func batches(on tested: TestedServer) async throws {
            try await tested.require()
            let server = try await tested.start(options: tested.isMySQL57 ? [] : ["--binlog-row-metadata=FULL"])
            let bench = ScriptBench(server: server, folder: try TemporaryFolder("batches"))
            try await server.run(ScriptBench.accounts)
            try await bench.guardsBatches()
            try await bench.keepsValuesAndOrderInBatches()
        }
    }
}

/// A server on which a mistake is made in the database `g`. The SQL is written at once, and runs after further changes.
private struct ScriptBench {
    let server: ScriptedServer
    let folder: TemporaryFolder

    static let accounts = """
        CREATE DATABASE g; CREATE TABLE g.t (id INT); CREATE USER writer, owner, reviewer;
        GRANT SELECT, INSERT, UPDATE, DELETE ON g.t TO writer; GRANT SELECT, INSERT, UPDATE, DELETE, TRIGGER ON g.t TO owner;
        GRANT SELECT, REFERENCES ON *.* TO reviewer; GRANT ALL ON g.* TO reviewer;
        """
    private static let items = "CREATE TABLE t (id INT PRIMARY KEY, price INT, stock INT); INSERT INTO t VALUES (1, 10, 5), (2, 20, 5)"

    private static func family(_ actions: String) -> String {
        "CREATE TABLE t (id INT PRIMARY KEY, n INT); INSERT INTO t VALUES (1, 1), (2, 2); "
            + "CREATE TABLE c (id INT PRIMARY KEY, p INT, FOREIGN KEY (p) REFERENCES t (id) \(actions)); INSERT INTO c VALUES (7, 1)"
    }

    private var script: String { folder.path("undo.sql") }

    /// The rows of `t`, and then those of `c`.
    private func rows() async throws -> String {
        var rows: [[String]] = []
        for table in try await server.query("SHOW TABLES FROM g").reversed() {
            rows += try await server.query("SELECT * FROM g.\(table[0]) ORDER BY 1")
        }
        return rows.map { $0.joined(separator: " ") }.joined(separator: ";")
    }

    /// Writes the script, and returns the rows before the mistake.
    private func prepare(_ tables: String, _ mistake: String, _ options: [String]) async throws -> String {
        try await server.run("SET NAMES utf8mb4; DROP DATABASE g; CREATE DATABASE g CHARSET utf8mb4; USE g; \(tables); FLUSH BINARY LOGS;")
        let before = try await rows()
        try await server.run("SET NAMES utf8mb4; USE g; \(mistake);")
        // MySQL 5.7 logs no column names.
        let schema = server.tested.isMySQL57 ? ["--schema", server.url] : []
        let result = try await Command.flashback(["-o", script, try server.newestBinlog()] + schema + options)
        try #require(result.status == .code(0), "\(result.errors)")
        return before
    }

    /// Runs the script in a client that continues after errors.
    ///
    /// - Parameters:
    ///   - stop: A part of the first error; nil if there must be none.
    ///   - expected: The rows; by default those before the mistake, or unchanged ones after a stop.
    private func undo(
        _ tables: String, _ mistake: String, later: String = "DO 0", options: [String] = [], as user: String = "root", stop: String? = nil,
        rows expected: String? = nil, place: SourceLocation = #_sourceLocation
    ) async throws {
        let before = try await prepare(tables, mistake, options)
        try await server.run("USE g; \(later);")
        let unchanged = try await rows()
        let result = try await server.output(of: script, options: ["--force", "--comments", "--user=\(user)"])
        let error = result.errors.split(separator: "\n").first { $0.hasPrefix("ERROR") }
        #expect(stop.map { error?.contains($0) == true } ?? (error == nil), "\(result.errors)", sourceLocation: place)
        #expect(result.text.contains(stop == nil ? "Done. " : "Stopped by an error. "), sourceLocation: place)
        #expect(try await rows() == expected ?? (stop == nil ? before : unchanged), sourceLocation: place)
    }

    func comparesRows() async throws {
        let (items, conflict) = (Self.items, "is rolled back, because a row was changed or is missing. Use flashback --repair for the rest")
        try await undo(items, "UPDATE t SET price=0", later: "UPDATE t SET stock=4", rows: "1 10 4;2 20 4")
        try await undo(items, "UPDATE t SET price=0", later: "UPDATE t SET id=id+10", stop: conflict)
        try await undo(
            items, "UPDATE t SET stock=0 WHERE id=2; UPDATE t SET price=0; INSERT INTO t VALUES (3, 3, 3)",
            later: "UPDATE t SET price=25 WHERE id=1", stop: "'1 transaction(s) undone. The next one \(conflict)", rows: "1 25 5;2 0 0")
        try await undo(items, "DELETE FROM t", later: "INSERT INTO t VALUES (1, 1, 1)", stop: "Duplicate entry")
        // Inserted rows are deleted in groups.
        let many = "INSERT INTO t VALUES " + (3...43).map { "(\($0), 1, 1)" }.joined(separator: ", ")
        try await undo(items, many)
        for id in [3, 42, 43] { try await undo(items, many, later: "UPDATE t SET stock=0 WHERE id=\(id)", stop: conflict) }
        for key in ["PRIMARY KEY", ""] {
            let texts = "CREATE TABLE t (id INT \(key), s VARCHAR(9))"
            try await undo(texts, "INSERT INTO t VALUES (1, 'a')", later: "UPDATE t SET s='A'", stop: conflict)
        }
        // MySQL 5.7 prints both numbers as 1.
        if !server.tested.isMySQL57 {
            let numbers = "CREATE TABLE t (j JSON, n INT); INSERT INTO t VALUES ('1.0', 3)"
            try await undo(numbers, "INSERT INTO t VALUES ('1', 3)", rows: "1.0 3")
        }
        // MariaDB stores -0 as 0.
        if server.tested.isMySQL {
            try await undo("CREATE TABLE t (f DOUBLE, n INT); INSERT INTO t VALUES (-0e0, 3)", "INSERT INTO t VALUES (0, 3)", rows: "-0 3")
        }
        // Long values are compared by checksums. Both blobs end with their own CRC-32.
        let long = "CREATE TABLE t (id INT PRIMARY KEY, s TEXT, b BLOB)"
        func sealed(_ letter: String) -> String {
            "CONCAT(REPEAT('\(letter)', 5001), REVERSE(UNHEX(LPAD(HEX(CRC32(REPEAT('\(letter)', 5001))), 8, '0'))))"
        }
        let insert = "INSERT INTO t VALUES (1, CONCAT(REPEAT('é', 100), 'a'), \(sealed("a")))"
        try await undo(long, "\(insert); UPDATE t SET s=CONCAT('b', s)")
        try await undo(long, insert, later: "UPDATE t SET s=REPLACE(s, 'a', 'A')", stop: conflict)
        try await undo(long, insert, later: "UPDATE t SET b=\(sealed("b"))", stop: conflict)
        func times(_ onUpdate: String) -> String {
            "CREATE TABLE t (id INT PRIMARY KEY, a INT, b INT, at DATETIME DEFAULT '2020-01-01' \(onUpdate)); "
                + "INSERT INTO t (id, a, b) VALUES (1, 1, 1), (2, 2, 2)"
        }
        let later = "UPDATE t SET b=9, at='2021-01-01' WHERE id=1"
        try await undo(
            times("ON UPDATE CURRENT_TIMESTAMP"), "UPDATE t SET a=0", later: later,
            rows: "1 1 9 2021-01-01 00:00:00;2 2 2 2020-01-01 00:00:00")
        try await undo(times(""), "UPDATE t SET a=0, at=NOW()", later: later, stop: conflict)
        try await undo(
            """
            SET sql_mode=''; CREATE TABLE t (id INT PRIMARY KEY, f FLOAT, g FLOAT(8,2), e ENUM('a'), j JSON, b BLOB, d DATE, c CHAR(3));
            INSERT INTO t VALUES (1, 0.1, 999999.99, 'z', '{"a":1.5}', x'0041', '0000-00-00', 'é'), (2, 0.2, 1, 'a', NULL, NULL, NULL, NULL)
            """,
            """
            SET sql_mode=''; DELETE FROM t WHERE id=1; UPDATE t SET f=0.3, g=999999.99, e='z', j=JSON_OBJECT('b', _binary'x'), b='x', c='ü';
            INSERT INTO t SELECT 3, f, g, e, j, b, d, c FROM t
            """)
    }

    /// An INSERT into `t` with a row for each number.
    private static func insert(_ ids: some Sequence<Int>, _ values: (Int) -> String) -> String {
        "INSERT INTO t VALUES " + ids.map { "(\($0), \(values($0)))" }.joined(separator: ", ")
    }

    private func expectInScript(_ text: String, atLeast count: Int, place: SourceLocation = #_sourceLocation) throws {
        #expect(try String(contentsOfFile: script, encoding: .utf8).ranges(of: text).count >= count, sourceLocation: place)
    }

    func guardsBatches() async throws {
        let (table, conflict) = ("CREATE TABLE t (id INT PRIMARY KEY, s VARCHAR(100))", "a row was changed or is missing")
        let fill = Self.insert(1...800) { _ in "REPEAT('a', 100)" }
        let full = "\(table); \(fill)"
        try await undo(full, "DELETE FROM t")
        try expectInScript("EXECUTE kingbus_rows", atLeast: 2)
        for id in [1, 800] { try await undo(full, "DELETE FROM t", later: "INSERT INTO t VALUES (\(id), '')", stop: "Duplicate entry") }
        // After a conflict, the INSERT would fail at the row that was not deleted.
        try await undo(
            full, "BEGIN; DELETE FROM t; INSERT INTO t VALUES (800, 'new'); COMMIT", later: "UPDATE t SET s='later'", stop: conflict)
        try await undo(full, "DELETE FROM t WHERE id<30; UPDATE t SET s='new' WHERE id=30", later: "DELETE FROM t", stop: conflict)
        // No rollback would remove the rows of this INSERT.
        try await undo(full, "DELETE FROM t", later: "ALTER TABLE t ENGINE=MyISAM", stop: "cannot roll back")
        try await undo(full, "DELETE FROM t", later: "ALTER TABLE t ADD n INT NOT NULL", stop: "have a default value")

        try await undo(table, fill)
        try expectInScript("ORDER BY FIELD", atLeast: 4)
        for later in ["UPDATE t SET s=UPPER(s) WHERE id=1", "UPDATE t SET s=NULL WHERE id=400", "DELETE FROM t WHERE id=800"] {
            try await undo(table, fill, later: later, stop: conflict)
        }

        // A client that reconnects continues in a session that commits each statement.
        _ = try await prepare(full, "DELETE FROM t", [])
        let text = try String(contentsOfFile: script, encoding: .utf8)
        let batch = try #require(text.firstRange(of: "SET @kingbus_rows=")).lowerBound
        _ = try await server.output(of: folder.write(String(text[batch...]), to: "rest.sql"), options: ["--force"])
        #expect(try await rows() == "")
        // The server refuses the second string. Without a key, nothing else would reject the rows of the first one.
        let keyless = "CREATE TABLE t (id INT, s VARCHAR(3000)); " + Self.insert(11...52) { _ in "REPEAT('a', 3000)" }
        _ = try await prepare(keyless, "DELETE FROM t", [])
        var refused = try String(contentsOfFile: script, encoding: .utf8)
        try expectInScript("ROW_COUNT()=21,", atLeast: 2)
        refused.replaceSubrange(try #require(refused.ranges(of: "SET @kingbus_rows=IF").last), with: "SET @kingbus_rows=MISSING")
        _ = try await server.output(of: folder.write(refused, to: "refused.sql"), options: ["--force"])
        #expect(try await rows() == "")
    }

    func keepsValuesAndOrderInBatches() async throws {
        let table =
            "SET sql_mode=''; CREATE TABLE t (id BIGINT PRIMARY KEY, u BIGINT UNSIGNED, l VARCHAR(9) CHARSET latin1, s TEXT, "
            + "b VARBINARY(9), f FLOAT, e ENUM('a'), j JSON, d DATETIME(3))"
        // The empty ENUM value needs a statement of its own.
        let fill = Self.insert(-30...30) { id in
            id % 2 == 0
                ? #"1, '";''', 'a\\b\n-- ', 'x', 0.1, '\#(id == 0 ? "z" : "a")', '{"a":"b"}', '0000-00-00'"#
                : "~0, 'é', 'é', x'ff00', NULL, NULL, '1.5', '2020-01-01 00:00:00.5'"
        }
        let sum = "SELECT BIT_XOR(CRC32(CONCAT_WS(',', id, HEX(l), HEX(s), HEX(b)))) FROM g.t"
        try await undo("\(table); \(fill)", "DELETE FROM t")
        try expectInScript("EXECUTE kingbus_rows", atLeast: 2)
        let restored = try await server.query(sum)
        try await server.run("SET NAMES utf8mb4; USE g; DROP TABLE t; \(table); \(fill);")
        #expect(try await server.query(sum) == restored)
        try await undo(table, "SET sql_mode=''; \(fill)")

        // Each row is the child of the one before it, and the keys are in no order.
        let ids = (0..<50).map { $0 * 37 % 50 }
        let chain = Self.insert(ids) { $0 == 0 ? "NULL" : "\(($0 + 13) % 50)" }
        let key = "ALTER TABLE t ADD FOREIGN KEY (p) REFERENCES t (id)"
        let tree = "CREATE TABLE t (id INT PRIMARY KEY, p INT)"
        let lastFirst = ids.reversed().map { "\($0)" }.joined(separator: ",")
        try await undo("\(tree); \(key); \(chain)", "DELETE FROM t ORDER BY FIELD(id, \(lastFirst))")
        try await undo(tree, chain, later: key)
        try await undo("\(tree); \(key)", chain)
        try await undo("\(tree); \(key)", chain, later: "INSERT INTO t VALUES (99, 7)", stop: "has child rows")
    }

    func checksColumns() async throws {
        let table =
            "CREATE TABLE t (id INT PRIMARY KEY, m DECIMAL(6,2), s VARCHAR(9), e ENUM('a','b')); INSERT INTO t VALUES (1, 1.25, 'long', 'b')"
        for change in ["MODIFY m DECIMAL(6,1)", "MODIFY s VARCHAR(2)", "DROP s"] {
            try await undo(table, "DELETE FROM t", later: "ALTER TABLE t \(change)", stop: "Nothing was changed. This table was altered")
        }
        try await undo(table, "DELETE FROM t", later: "ALTER TABLE t MODIFY e ENUM('a')", stop: "Data truncated")
        try await undo(table, "DELETE FROM t", later: "ALTER TABLE t MODIFY id BIGINT, MODIFY s TEXT, MODIFY e ENUM('c','b')")
        try await undo(table, "DELETE FROM t", later: "ALTER TABLE t ENGINE=MyISAM", stop: "cannot roll back")
        try await undo(Self.items, "UPDATE t SET price=0", later: "ALTER TABLE t DROP stock", rows: "1 10;2 20")
        if !server.tested.isMySQL { try await checksColumnsOutsideOfStrictMode() }
        guard server.tested.isMySQL8 else { return }
        try await undo(
            "CREATE TABLE t (id INT PRIMARY KEY, s TEXT, g INT AS (id+1)); INSERT INTO t (id, s) VALUES (1, 'long')", "DELETE FROM t",
            later: "ALTER TABLE t MODIFY s VARCHAR(2)", options: ["--schema", server.url], stop: "Data too long")
        let generated = "CREATE TABLE t (id INT PRIMARY KEY, a INT, b INT, g INT AS (a+1)); INSERT INTO t (id, a, b) VALUES (1, 1, 1)"
        try await undo(generated, "UPDATE t SET b=2")
        try await undo(generated, "UPDATE t SET a=2; UPDATE t SET b=2", stop: "Nothing was changed. This table has generated columns")
    }

    /// MariaDB takes a value for a generated column only outside of strict mode.
    private func checksColumnsOutsideOfStrictMode() async throws {
        let table =
            "CREATE TABLE t (id INT PRIMARY KEY, s TEXT, e ENUM('a','b''é','👍\\nx'), n INT, m INT, g INT AS (id+1)); "
            + "INSERT INTO t (id, s, e, n) VALUES (1, REPEAT('ж', 300), 2, -1)"
        try await undo(table, "DELETE FROM t")
        try await undo(
            table, "DELETE FROM t", later: "ALTER TABLE t MODIFY s LONGTEXT, MODIFY e ENUM('c','a','b''é','👍\\nx'), MODIFY n BIGINT")
        for change in ["s TINYTEXT", "s TEXT CHARSET latin1", "e ENUM('a')", "n INT UNSIGNED", "m INT NOT NULL"] {
            try await undo(table, "DELETE FROM t", later: "ALTER TABLE t MODIFY \(change)", stop: "This table was altered")
        }
    }

    func checksValues() async throws {
        let altered = "Nothing was changed. This table was altered"
        for type in ["FLOAT", "DOUBLE"] {
            let table = "CREATE TABLE t (id INT PRIMARY KEY, f \(type)(8,3)); INSERT INTO t VALUES (1, 0.5), (2, -2.675), (3, 99999.1)"
            try await undo(table, "DELETE FROM t")
            for mistake in ["DELETE FROM t", "UPDATE t SET f=2"] {
                try await undo(table, mistake, later: "ALTER TABLE t MODIFY f \(type)(8,2)", stop: altered)
            }
        }
        // The empty label keeps the row out of strict mode.
        let lenient =
            "SET sql_mode=''; CREATE TABLE t (id INT PRIMARY KEY, e ENUM('a'), k ENUM('a','b'), s TEXT); "
            + "INSERT INTO t VALUES (1, 'z', 'b', 'long')"
        for change in ["s VARCHAR(2)", "k ENUM('a')"] {
            try await undo(lenient, "DELETE FROM t", later: "ALTER TABLE t MODIFY \(change)", stop: "a value does not fit its column")
        }
        let (row, added) = ("INSERT INTO t VALUES (3, 3, 3)", "ALTER TABLE t ADD a INT, ADD b INT NOT NULL DEFAULT 7")
        try await undo(Self.items, row, later: added, stop: "without comparing a new column")
        try await undo(Self.items, row, later: "ALTER TABLE t ADD g INT AS (id+1)", rows: "1 10 5 2;2 20 5 3")
        let options = ["--type", "insert", "--table", "g.t"]
        try await undo(Self.items, "\(row); \(added)", options: options, rows: "1 10 5 NULL 7;2 20 5 NULL 7")
        for column in ["a", "b"] {
            try await undo(Self.items, "\(row); \(added)", later: "UPDATE t SET \(column)=1", options: options, stop: "a row was changed")
        }
        // The existing rows get the first value of the type, or the time of the statement.
        for (type, value) in [
            ("INT", "1"), ("VARCHAR(9)", "' '"), ("ENUM('x','y')", "'y'"), ("FLOAT", "0.5"),
            ("TIMESTAMP DEFAULT CURRENT_TIMESTAMP", "'2020-01-01'"), ("DATETIME DEFAULT CURRENT_TIMESTAMP", "'2020-01-01'"),
        ] {
            let (table, mistake) = (
                "CREATE TABLE t (id INT PRIMARY KEY)", "INSERT INTO t VALUES (1), (2); ALTER TABLE t ADD a \(type) NOT NULL"
            )
            try await undo(table, mistake, options: options)
            try await undo(table, mistake, later: "UPDATE t SET a=\(value) WHERE id=1", options: options, stop: "a row was changed")
        }
    }

    func leavesNoHalfWithoutRollback() async throws {
        func items(_ keys: String, _ engine: String = "MyISAM") -> String {
            "CREATE TABLE t (id INT, s VARCHAR(9) \(keys)) ENGINE=\(engine); INSERT INTO t VALUES (1, 'a'), (2, '*/'), (3, '/*')"
        }
        let (keyed, refusal) = (items(", PRIMARY KEY (id)"), "Nothing was changed. This table cannot roll back")
        let singleRows = "INSERT INTO t VALUES (4, 'b'); UPDATE t SET s='f' WHERE id=2; DELETE FROM t WHERE id=3"
        for engine in ["MyISAM", "MEMORY"] + (server.tested.isMySQL ? [] : ["Aria"]) {
            try await undo(items(", PRIMARY KEY (id)", engine), singleRows)
            try await undo(items(", PRIMARY KEY (id)", engine), "UPDATE t SET s='x'; \(singleRows)", stop: refusal)
        }
        try await undo(items(""), singleRows)
        try await undo(keyed, "UPDATE t SET s='x' WHERE id=1", later: "UPDATE t SET s='y'", stop: "The next one is not, because a row")
        try await undo(items(", UNIQUE (s)"), "DELETE FROM t WHERE id=1", later: "UPDATE t SET s='a' WHERE id=2", stop: "Duplicate entry")
        let (nullable, notNull) = ("\(keyed); UPDATE t SET s=NULL WHERE id=2", "ALTER TABLE t MODIFY s VARCHAR(9) NOT NULL")
        try await undo(nullable, "DELETE FROM t", later: notNull, stop: refusal)
        try await undo(nullable, "DELETE FROM t WHERE id=2", later: notNull, stop: "cannot be null")
        try await undo(keyed, "DELETE FROM t", later: "ALTER TABLE t ENGINE=InnoDB")
        // The empty label keeps the row out of strict mode, so the server would cut the text.
        try await undo(
            "SET sql_mode=''; CREATE TABLE t (id INT PRIMARY KEY, e ENUM('a'), s TEXT) ENGINE=MyISAM; INSERT INTO t VALUES (1, 'z', 'long')",
            "DELETE FROM t", later: "ALTER TABLE t MODIFY s VARCHAR(2)", stop: "cannot roll back a wrong value")
        // The write must not follow the half of the transaction before it.
        try await undo(
            "\(keyed); CREATE TABLE c (id INT PRIMARY KEY)", "DELETE FROM t WHERE id=1; INSERT INTO c VALUES (1), (2)",
            later: "DELETE FROM c WHERE id=1", stop: "is rolled back")
        _ = try await prepare(keyed, "UPDATE t SET s='x' WHERE id=1", [])
        let text = try String(contentsOfFile: script, encoding: .utf8)
        let cut = try #require(text.ranges(of: " WHERE `id`").last).lowerBound
        _ = try await server.output(of: folder.write(String(text[..<cut]), to: "cut.sql"), options: [])
        #expect(try await rows() == "1 x;2 */;3 /*")
    }

    func runsOnce() async throws {
        let table = "CREATE TABLE t (id INT, n INT); INSERT INTO t VALUES (1, 1), (2, 2), (2, 2)"
        for mistake in ["DELETE FROM t", "UPDATE t SET n=0; DELETE FROM t", "DELETE FROM t ORDER BY id LIMIT 2"] {
            try await undo(table, mistake)
            let restored = try await rows()
            #expect(try await server.output(of: script, options: ["--force"]).errors.contains("may have run before"))
            #expect(try await rows() == restored)
        }
        try await undo(table, "DELETE FROM t; INSERT INTO t VALUES (1, 1)")
    }

    func checksTriggers() async throws {
        let (items, trigger) = (Self.items, "CREATE TRIGGER sold BEFORE INSERT ON t FOR EACH ROW SET NEW.stock=0")
        try await undo(items, "DELETE FROM t", later: trigger, stop: "would fire again")
        try await undo(items, "UPDATE t SET price=0", later: trigger)
        try await undo("\(items); \(trigger)", "UPDATE t SET price=0", options: server.tested.isMySQL57 ? [] : ["--schema", server.url])
        try await undo(items, "DELETE FROM t", later: trigger, options: ["--triggers", "fire"], rows: "1 10 0;2 20 0")
        let isMySQL = server.tested.isMySQL
        try await undo(items, "DELETE FROM t", later: trigger, as: "writer", stop: isMySQL ? "the TRIGGER privilege" : "would fire again")
        try await undo(
            items, "UPDATE t SET price=0; DELETE FROM t WHERE id=1; INSERT INTO t VALUES (3, 3, 3)", as: "owner",
            stop: isMySQL ? nil : "needs SELECT and REFERENCES")
    }

    func checksForeignKeys() async throws {
        let family = Self.family("ON DELETE CASCADE ON UPDATE CASCADE")
        let (parents, child) = ("INSERT INTO t VALUES (3, 3), (4, 4)", "INSERT INTO c VALUES (9, 3)")
        try await undo(family, parents, later: child, as: "owner", stop: "needs SELECT and REFERENCES")
        try await undo(family, parents, later: child, as: "reviewer", stop: "has child rows")
        try await undo(family, parents, later: child, options: ["--ignore-cascades"], stop: "has child rows")
        try await undo(
            family, "BEGIN; \(parents); SET foreign_key_checks=0; INSERT INTO c VALUES (8, 3); COMMIT; UPDATE c SET p=3 WHERE id=7",
            options: ["--type", "insert"], stop: "has child rows")
        try await undo(family, "\(parents); \(child)", as: "reviewer")
        try await undo(family, "SET foreign_key_checks=0; \(child); \(parents)")
        try await undo(Self.family(""), "DELETE FROM c", later: "DELETE FROM t WHERE id=1", stop: "foreign key constraint fails")
        try await undo(
            "CREATE TABLE t (id INT PRIMARY KEY, p INT, FOREIGN KEY (p) REFERENCES t (id))", "INSERT INTO t VALUES (1, 1), (2, 1)")
        try await undo(family, "UPDATE t SET n=0")
        // On MySQL 5.7, the schema shows these cascades to flashback.
        guard !server.tested.isMySQL57 else { return }
        let areLogged = server.tested.release?.logsCascades == true
        let newKey = "UPDATE t SET id=5 WHERE id=1"
        // MariaDB's binlog shows that a DELETE may have cascaded.
        if server.tested.isMySQL { try await undo(family, "DELETE FROM t WHERE id=1", stop: areLogged ? nil : "may have cascaded") }
        if server.tested.isMySQL {
            let dropped = "ALTER TABLE c DROP FOREIGN KEY c_ibfk_1"
            try await undo(family, "DELETE FROM t WHERE id=1", later: dropped, stop: areLogged ? nil : "a dropped foreign key")
            let plain = Self.family("")
            try await undo(plain, "DELETE FROM c; DELETE FROM t")
            try await undo(plain, "DELETE c, t FROM c JOIN t ON t.id=2")
            try await undo(plain, "DELETE FROM c WHERE p IN (SELECT id FROM t)")
            try await undo(plain, "DELETE c FROM c JOIN t ON t.id=c.p")
        }
        try await undo(Self.family("ON UPDATE SET NULL"), newKey, stop: areLogged ? nil : "may have changed child rows")
        try await undo(family, newKey)
        try await undo(
            "CREATE TABLE t (id INT PRIMARY KEY, n INT UNIQUE); INSERT INTO t VALUES (1, 1); "
                + "CREATE TABLE c (id INT PRIMARY KEY, p INT, FOREIGN KEY (p) REFERENCES t (n) ON UPDATE CASCADE); INSERT INTO c VALUES (7, 1)",
            "UPDATE t SET n=2", stop: areLogged ? "outside of the primary key" : nil)
        try await undo(
            family, newKey, later: "INSERT INTO c VALUES (9, 5)", stop: areLogged ? "has child rows" : nil,
            rows: areLogged ? nil : "1 1;2 2;7 1;9 1")
    }

    /// As in a dump, the children are inserted before their parents.
    func findsLaterChildrenOfLoad() async throws {
        func tables(_ type: String, _ key: String) -> String {
            "CREATE TABLE t (id INT PRIMARY KEY); INSERT INTO t VALUES (1); "
                + "CREATE TABLE c (id \(type), p INT, \(key) FOREIGN KEY (p) REFERENCES t (id))"
        }
        let load =
            "SET foreign_key_checks=0; INSERT INTO c VALUES \((1...70).map { "(\($0 * 2), 2)" }.joined(separator: ", ")); "
            + "INSERT INTO t VALUES (2)"
        let (keyed, stop) = (tables("INT", "PRIMARY KEY (id),"), "has child rows")
        for empty in [keyed, tables("INT", "PRIMARY KEY (id, p),"), tables("VARCHAR(9)", "PRIMARY KEY (id),"), tables("INT", "")] {
            try await undo(empty, load)
            for id in [3, 500] { try await undo(empty, load, later: "INSERT INTO c VALUES (\(id), 2)", stop: stop) }
        }
        // Rows of other parents are no reason to stop.
        try await undo(keyed, load, later: "INSERT INTO c VALUES (500, 1)", rows: "1;500 1")
        let few = "SET foreign_key_checks=0; INSERT INTO c VALUES (-1, 2), (9, 2); INSERT INTO t VALUES (2)"
        try await undo("\(keyed); INSERT INTO c VALUES (3, 1)", few)
        try await undo(keyed, few, later: "INSERT INTO c VALUES (3, 2)", stop: stop)
        try await undo(keyed, few, later: "INSERT INTO c VALUES (3, 2)", options: ["--ignore-cascades"], rows: "1;3 2")
        let texts = tables("VARCHAR(9)", "PRIMARY KEY (id),")
        for table in [keyed, texts] { try await undo("\(table); INSERT INTO c VALUES (3, 1)", load) }
        let moved = "SET foreign_key_checks=0; UPDATE c SET p=IF(id=3, 2, 7); INSERT INTO t VALUES (2)"
        let older = "\(keyed); INSERT INTO c VALUES (3, 1), (4, 1)"
        try await undo(older, moved)
        try await undo(older, moved, later: "UPDATE c SET p=2", stop: stop)
        // These rows are too many for a list.
        let many = load.replacing("(2, 2), ", with: (1000...6000).map { "(\($0), 2), " }.joined())
        try await undo(texts, many)
        try await undo(texts, many, later: "INSERT INTO c VALUES (3, 2)", stop: stop)
        // A second load has replaced the rows of the first one.
        try await undo("\(keyed); \(load)", "SET foreign_key_checks=0; DELETE FROM c; DELETE FROM t WHERE id=2; \(load)")
    }

    func survivesClients() async throws {
        _ = try await prepare(Self.items, "UPDATE t SET price=0", [])
        let text = try String(contentsOfFile: script, encoding: .utf8)
        // The client runs what it has of the last statement.
        let cut = try #require(text.ranges(of: " WHERE `id`").last).lowerBound
        _ = try await server.output(of: folder.write(String(text[..<cut]), to: "cut.sql"), options: [])
        #expect(try await rows() == "1 0 5;2 0 5")
        // The second script must not commit what the first one has left open.
        _ = try await server.output(of: folder.write(text[..<cut] + ";\n" + text, to: "twice.sql"), options: ["--force"])
        #expect(try await rows() == "1 0 5;2 0 5")
        let sourced = try folder.write("SET autocommit=0;\nsource \(script)\nSELECT @@autocommit;\n", to: "source.sql")
        let result = try await server.output(of: sourced, options: server.tested == .mysql(.newest) ? ["--commands"] : [])
        #expect(result.text.contains("Done. Transactions undone: 1\n0"), "\(result.errors)")
        #expect(try await rows() == "1 10 5;2 20 5")
    }
}
