import Foundation
import TestSupport
import Testing

extension IntegrationTests.FlashbackAfterWrites {
    @Test("a run refuses what the binlog or the user's privileges leave in doubt, and the way that it names works")
    func doubts() async throws {
        // With this option, no release logs the changes by foreign keys.
        let mysql = try await MySQLServer.start("doubts", options: ["--loose-innodb-native-foreign-keys=ON"])
        let server = RepairedServer(mysql)
        await server.check([
            "tables that the user cannot see": server.refusesHiddenTables,
            "a dropped key to a unique column": server.refusesDroppedKey,
            "a later TRUNCATE": server.refusesAfterTruncate,
            "later statements": server.refusesLaterStatements,
            "a target without the accident": { try await server.refusesTargetWithoutAccident(on: mysql) },
            "a copy without earlier transactions": { try await server.ignoresEarlierTransactions(on: mysql) },
            "a selection that continues after the inputs": { try await server.refusesSelectionAfterInputs(on: mysql) },
            "the printed GTIDs": server.printsOwnGTIDs,
            "the rewind of a repair": { try await server.rewindsRepair(on: mysql) },
            "compressed transactions": server.selectsThreadOfCompressed,
        ])
    }
}

extension RepairedServer {
    private static let trust = ["--trust-values"]
    private static let otherSource = "11111111-2222-3333-4444-555555555555"

    /// The statements that make the server write one transaction with a GTID of another source.
    private static func foreign(_ number: Int, _ sql: String) -> String {
        "SET gtid_next='\(otherSource):\(number)'; \(sql); SET gtid_next=AUTOMATIC"
    }

    /// Runs `flashback` with any arguments, and returns its messages.
    @discardableResult
    private func flashback(_ arguments: [String], expecting code: Int32 = 0, line: Int = #line) async throws -> String {
        let result = try await Command.flashback(arguments)
        try #require(result.status == .code(code), "line \(line): \(result.text)\(result.errors)")
        return result.errors
    }

    /// The children are in a database that the user may not see.
    fileprivate func refusesHiddenTables() async throws {
        try await begin(
            with: """
                \(Self.items(2)); CREATE DATABASE hidden;
                CREATE TABLE hidden.child (id INT PRIMARY KEY, t INT, FOREIGN KEY (t) REFERENCES fb.t (id) ON DELETE CASCADE);
                INSERT INTO hidden.child VALUES (7,1); CREATE USER narrow@'127.0.0.1'; GRANT ALL ON fb.* TO narrow@'127.0.0.1';
                GRANT ALL ON kingbus_flashback.* TO narrow@'127.0.0.1';
                GRANT REPLICATION SLAVE, REPLICATION CLIENT ON *.* TO narrow@'127.0.0.1'
                """)
        var narrow = self
        narrow.url = url.replacing("root@", with: "narrow@")
        let deletion = try await commit("DELETE FROM t WHERE id=1")
        let insertion = try await commit("INSERT INTO t VALUES (3,30,5)")
        try await run("INSERT INTO hidden.child VALUES (8,3)")
        let update = try await commit("UPDATE t SET id=4 WHERE id=2")
        let cases = [(insertion, "whether it references the rows"), (deletion, "whether the DELETE from"), (update, "UPDATE of a key")]
        for mode in Mode.allCases {
            for (accident, reason) in cases {
                let errors = try await narrow.undo(accident, mode, expecting: 3).errors
                #expect(errors.contains(reason) && errors.contains("GRANT SELECT ON *.*") && !errors.contains("--schema"), "\(errors)")
            }
        }
        try await expect("SELECT id FROM t; SELECT id FROM hidden.child", ["3", "4", "8"])
        try await narrow.undo(deletion, .repair, ["--ignore-cascades"])
        try await narrow.undo(update, .apply, ["--ignore-cascades"])
        try await narrow.undo(insertion, .repair, ["--ignore-cascades"], expecting: 3)
        try await expect("SELECT id FROM t; SELECT id FROM hidden.child; DROP DATABASE hidden", ["1", "2", "3", "8"])
    }

    fileprivate func refusesDroppedKey() async throws {
        try await begin(
            with: """
                \(Self.items(1)); ALTER TABLE t ADD UNIQUE (price);
                CREATE TABLE c (price INT, CONSTRAINT fk FOREIGN KEY (price) REFERENCES t (price) ON UPDATE CASCADE); INSERT INTO c VALUES (10)
                """)
        let (price, stock) = (try await commit("UPDATE t SET price=0"), try await commit("UPDATE t SET stock=0"))
        try await run("ALTER TABLE c DROP FOREIGN KEY fk")
        #expect(try await undo(price, expecting: 3).errors.contains("dropped later"))
        try await undo(stock)
        try await expect("SELECT * FROM t; SELECT * FROM c", ["1 0 5", "0"])
    }

    fileprivate func refusesAfterTruncate() async throws {
        try await begin(with: Self.items(2))
        let accident = try await commit("DELETE FROM t WHERE id=1")
        try await run("TRUNCATE t")
        let errors = try await undo(accident, expecting: 3).errors
        #expect(errors.contains("TRUNCATE t") && errors.contains("--trust-values"), "\(errors)")
        try await expect("SELECT id FROM t", [])
        try await undo(accident, .repair, Self.trust)
        try await expect("SELECT id FROM t", ["1"])
    }

    /// A statement about an ordinary other table is not in the way. One about the table is, also through a trigger or by a new name.
    func refusesLaterStatements() async throws {
        let others = """
            CREATE TABLE beat (id INT PRIMARY KEY); CREATE TABLE sale (id INT PRIMARY KEY);
            CREATE TRIGGER sold AFTER INSERT ON sale FOR EACH ROW UPDATE t SET price=0
            """
        for (later, table, isRefused) in [
            ("INSERT INTO beat VALUES (1)", "t", false), ("UPDATE t SET price=1; UPDATE t SET price=0", "t", true),
            ("INSERT INTO sale VALUES (1)", "t", true), ("RENAME TABLE t TO u; UPDATE u SET price=0", "u", true),
        ] {
            try await begin(with: "\(Self.items(1)); \(others)")
            let accident = try await commit("UPDATE t SET price=0")
            try await run("SET binlog_format=STATEMENT; \(later)")
            if isRefused {
                let errors = try await undo(accident, expecting: 3).errors
                #expect(errors.contains("may have written the same values") && errors.contains("--trust-values"), "\(errors)")
                try await expect("SELECT price FROM \(table)", ["0"])
            }
            try await undo(accident, .repair, isRefused ? Self.trust : [])
            try await expect("SELECT price FROM \(table)", ["10"])
        }
    }

    /// The server loses the accident and its GTID, as one that is restored from a backup. At first it has no GTID of that source at all.
    fileprivate func refusesTargetWithoutAccident(on mysql: MySQLServer) async throws {
        try await begin(with: "CREATE TABLE k (v INT); INSERT INTO k VALUES (1)")
        try await run(Self.foreign(2, "DELETE FROM k"))
        let (folder, accident) = (try TemporaryFolder("copy"), "\(Self.otherSource):2")
        let file = try #require(try mysql.binlogFiles.last)
        let copy = try folder.write([UInt8](try Data(contentsOf: URL(filePath: file))), "copy")
        let reset = mysql.release.spelling(of: "RESET BINARY LOGS AND GTIDS")
        try await run("INSERT INTO k VALUES (1); DROP DATABASE IF EXISTS kingbus_flashback; \(reset)")
        let unknown = try await undo(accident, from: copy, expecting: 3).errors
        #expect(unknown.contains("does not show that the server executed \(accident)"), "\(unknown)")
        #expect(try await undo(accident, .apply, ["--dry-run"], from: copy).errors.contains("assumed to be a copy"))
        try await run(Self.foreign(1, "BEGIN; COMMIT"))
        for mode in Mode.allCases { try await undo(accident, mode, from: copy, expecting: 3) }
        try await expect("SELECT v FROM k; DELETE FROM k", ["1"])
        try await undo(accident, .repair, Self.trust, from: copy)
        try await expect("SELECT v FROM k", ["1"])
    }

    /// A dump by GTIDs leaves out the first transactions of a file. Those of another source have set the price, and moved the columns.
    fileprivate func ignoresEarlierTransactions(on mysql: MySQLServer) async throws {
        try await begin(with: Self.items(2))
        let start = Int(try await mysql.binlogEnd().position)
        try await run(Self.foreign(11, "UPDATE t SET price=price+1"))
        try await run(Self.foreign(12, "ALTER TABLE t MODIFY price INT AFTER stock"))
        let end = Int(try await mysql.binlogEnd().position)
        let accident = try await commit("UPDATE t SET price=0")
        let file = try #require(try mysql.binlogFiles.last)
        var bytes = [UInt8](try Data(contentsOf: URL(filePath: file)))
        bytes.removeSubrange(start..<end)
        let folder = try TemporaryFolder("copy")
        let copy = try folder.write(bytes, "copy")
        try await run(Self.foreign(13, "UPDATE t SET price=1 WHERE id=2"))
        try await run(Self.foreign(14, "UPDATE t SET price=0 WHERE id=2"))
        let repaired = try await undo(accident, from: copy, expecting: 5)
        #expect(repaired.conflicts.map(\.changedBy) == ["\(Self.otherSource):14"])
        try await expect("SELECT id, price, stock FROM t", ["1 11 5", "2 0 5"])
    }

    fileprivate func refusesSelectionAfterInputs(on mysql: MySQLServer) async throws {
        try await begin(with: Self.items(2))
        // --since must be after the second in which the file begins.
        try await run("DO SLEEP(1.1)")
        let since = try await sinceNow()
        try await run("UPDATE t SET price=0 WHERE id=1")
        let file = try #require(try mysql.binlogFiles.last)
        try await run("FLUSH BINARY LOGS")
        let missed = try await commit("UPDATE t SET price=0 WHERE id=2")
        let errors = try await flashback(
            ["--yes", "--whole-rows", "--repair", url, "--until", "2099-01-01T00:00:00Z", file], expecting: 64)
        #expect(errors.contains("after the end of the inputs (first: \(missed))"), "\(errors)")
        try await expect("SELECT price FROM t", ["0", "0"])
        #expect(try await flashback(["--yes", "--whole-rows", "--repair", url, file] + since, expecting: 64).contains(missed))
        try await expect("SELECT price FROM t", ["0", "0"])
    }

    /// The GTIDs in the command that takes a run back.
    private static func ownGTIDs(in outcome: Outcome) throws -> String {
        let output = outcome.text + outcome.errors
        let match = output.firstMatch(of: #/To revert this repair:\n +flashback --repair \S+ --gtid (\S+)\n/#)
        return try #require(match.map { String($0.1) }, "\(output)")
    }

    func printsOwnGTIDs() async throws {
        for rows in ["1", "all"] {
            try await begin(with: Self.items(3))
            let accident = try await commit("UPDATE t SET price=0")
            let repaired = try await undo(accident, .repair, ["--part-rows", rows])
            let again = try await undo(accident)
            #expect(!(again.text + again.errors).contains("To revert"))
            try await undo(try Self.ownGTIDs(in: repaired))
            try await expect("SELECT price FROM t", ["0", "0", "0"])
        }
    }

    /// The server must also forget the repair, as the others have never known it.
    fileprivate func rewindsRepair(on mysql: MySQLServer) async throws {
        try await begin(with: Self.items(2))
        try await undo(try await commit("UPDATE t SET stock=0"))
        let accident = try await commit("UPDATE t SET price=0")
        let state = "SELECT * FROM t; SELECT run, undone FROM kingbus_flashback.progress; SELECT id FROM kingbus_flashback.undone"
        let before = try await run(state)
        let repair = try await gtids { try await undo(accident, .repair, ["--part-rows", "1"]) }
        let file = try #require(try mysql.binlogFiles.last)
        try await flashback(["--apply", url, "--rewind", "--disable-log-bin", "--gtid", repair, file])
        try await expect(state, before)
    }

    fileprivate func selectsThreadOfCompressed() async throws {
        try await begin(with: "\(Self.items(3)); SET GLOBAL binlog_transaction_compression=ON")
        let thread = try await run("UPDATE t SET price=0 WHERE id<3; SELECT CONNECTION_ID()").joined()
        try await run("UPDATE t SET price=33 WHERE id=3; UPDATE t SET stock=4 WHERE id=1")
        let result = try await Command.flashback(["--repair", url, "--thread", thread, "--yes"])
        #expect(result.status == .code(0), "\(result.errors)")
        try await expect("SELECT * FROM t", ["1 10 4", "2 20 5", "3 33 5"])
        try await undo(try Self.ownGTIDs(in: Outcome(text: result.text, errors: result.errors, conflicts: [])))
        try await expect("SELECT * FROM t", ["1 0 4", "2 0 5", "3 33 5"])
    }
}
