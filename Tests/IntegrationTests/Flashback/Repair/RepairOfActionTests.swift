import TestSupport
import Testing

extension IntegrationTests.RepairOfApplications {
    @Test("an action comes back whole, or the last lines name what is missing")
    func actions() async throws {
        let mysql = try await MySQLServer.start("actions")
        let server = RepairedServer(mysql)
        await server.check([
            "a small transaction on a terminal": server.offersSmallTransaction, "half of a transaction with --yes": server.refusesHalf,
            "a dry run": server.doesWhatDryRunShows, "what only looks like a half": server.acceptsWholeTransactions,
            "a collation": server.followsCollation, "nothing to verify": server.refusesEmptyVerification,
            "several transactions": { try await server.namesConnection(on: mysql) },
            "a small and a large transaction": server.countsLargeTransaction,
            "a thread before a failover": server.repeatsReasonRarely,
            "a file that begins too late": { try await server.refusesLateFile(of: mysql) },
        ])
    }

    @Test("each way of undoing gives the right rows, or refuses and names a way that does")
    func ways() async throws {
        // With this option, no release logs the changes by foreign keys.
        let server = RepairedServer(try await MySQLServer.start("ways", options: ["--loose-innodb-native-foreign-keys=ON"]))
        await server.check([
            "a dropped key": server.refusesAfterDroppedKey, "a cascade in the output": server.refusesCascadingOutput,
            "JSON that SQL cannot create": server.writesInexactJSON, "a generated key": server.keepsGeneratedKeyFirst,
            "a time that only SQL can compute": server.refusesUnfilledTime,
            "a longer ENUM": server.followsAppendedValue,
        ])
    }
}

extension RepairedServer {
    /// A page with two revisions. No foreign key connects them.
    private static let wiki = "\(items(1)); CREATE TABLE revision (id INT PRIMARY KEY, t INT); INSERT INTO revision VALUES (1, 1), (2, 1)"
    private static let removal = "BEGIN; DELETE FROM revision; DELETE FROM t; COMMIT"
    private static let pages = "SELECT (SELECT COUNT(*) FROM t), COUNT(*) FROM revision"

    /// The options of the command in the last line.
    private static func widerOptions(in text: String) throws -> [String] {
        try printedOptions(in: String(try #require(text.split(whereSeparator: \.isNewline).last)))
    }

    // MARK: - Actions

    fileprivate func offersSmallTransaction() async throws {
        for (filter, answer, right) in [([], "", "1 2"), (["--where", "id=1"], "", "1 2"), ([], "n", "1 0")] {
            try await begin(with: Self.wiki)
            let since = try await sinceNow()
            try await run(Self.removal)
            let text = try await repair(since + ["--table", "fb.t"] + filter, answers: ["1", answer, "y"])
            try await expect(Self.pages, [right])
            #expect(text.contains("[Y/n]") && text.contains("Not selected") == (answer == "n"), "\(text)")
        }
    }

    fileprivate func countsLargeTransaction() async throws {
        try await begin(with: "\(Self.items(200)); CREATE TABLE ledger (id INT PRIMARY KEY)")
        let accident = try await commit(
            ["id=1", "id>1"].map { "BEGIN; INSERT INTO ledger SELECT id FROM t WHERE \($0); DELETE FROM t WHERE \($0); COMMIT" }.joined(
                separator: "; "))
        let text = try await repair(["--gtid", accident, "--table", "fb.t"], answers: ["n", "y"])
        #expect(text.contains(/200 rows +INSERT fb.ledger\s+Undo them, too\? \[y\/n\]/), "\(text)")
    }

    fileprivate func refusesHalf() async throws {
        // A small transaction, a large one, and one statement.
        for (count, sql) in [(1, Self.removal), (200, Self.removal), (1, "DELETE t, revision FROM t, revision")] {
            try await begin(with: Self.wiki.replacing(Self.items(1), with: Self.items(count)))
            let gtid = ["--gtid", try await commit(sql)]
            for filter in [["--table", "fb.t"], ["--where", "price>0"], ["--table", "fb.t", "--whole-rows"]] {
                for consent in ["--yes", "--dry-run"] {
                    let text = try await repair(gtid + filter + [consent], expecting: 64)
                    #expect(text.contains("DELETE fb.revision (2 rows)") && text.contains("--exclude-rest"), "\(text)")
                }
            }
            try await expect(Self.pages, ["0 0"])
            // The command that a declined question leads to has the answer.
            let plan = try await repair(gtid + ["--table", "fb.t", "--dry-run"], answers: ["n"])
            try await repair(Self.printedOptions(in: plan) + (count > 1 ? ["--whole-rows"] : []))
            try await expect(Self.pages, ["\(count) 0"])
            try await repair(Self.widerOptions(in: plan) + ["--yes"])
            try await expect(Self.pages, ["\(count) 2"])
        }
    }

    /// One connection has written two lines of the list.
    fileprivate func doesWhatDryRunShows() async throws {
        try await begin(with: Self.wiki)
        let since = try await sinceNow()
        try await run("UPDATE t SET price=0; DELETE FROM revision")
        let (plan, result) = (try await repair(since + ["--dry-run"]), try await repair(since + ["--yes"]))
        let changes = /(?s)Changes to undo \(2 transactions\).*?UPDATE fb.t: price/
        #expect(try #require(plan.firstMatch(of: changes), "\(plan)").0 == result.firstMatch(of: changes)?.0, "\(result)")
        try await expect("SELECT price FROM t; \(Self.pages)", ["10", "1 2"])
    }

    fileprivate func acceptsWholeTransactions() async throws {
        try await begin(with: Self.auditedItems(2, after: "UPDATE"))
        try await undo(try await commit("UPDATE t SET price=0"), .repair, ["--table", "fb.t"])
        try await expect("SELECT price FROM t; SELECT COUNT(*) FROM audit", ["10", "20", "2"])
        try await begin(with: Self.items(2))
        try await undo(try await commit("UPDATE t SET price=10, stock=0"), .repair, ["--table", "fb.t", "--exclude-column", "stock"])
        try await undo(try await commit("DELETE FROM t"), .repair, ["--where", "id=2"])
        try await expect("SELECT * FROM t", ["2 20 0"])
    }

    fileprivate func followsCollation() async throws {
        try await begin(
            with: "SET NAMES utf8mb4; CREATE TABLE t (id INT PRIMARY KEY, city VARCHAR(9) COLLATE utf8mb4_general_ci); "
                + "INSERT INTO t VALUES (1, 'Zurich'), (2, 'zurich'), (3, 'Zürich'), (4, 'Bern')")
        let accident = try await commit("DELETE FROM t")
        #expect(try await undo(accident, .repair, ["--where", "city='Zurich'"], expecting: 64).errors.contains("BINARY"))
        try await undo(accident, .repair, ["--where", "city IN (BINARY 'Zurich', BINARY 'Zürich')"])
        try await expect("SELECT id FROM t", ["1", "3"])
    }

    fileprivate func refusesEmptyVerification() async throws {
        try await begin(with: Self.wiki)
        let result = try await Command.flashback(["--verify", url, "--gtid", try await commit("DELETE FROM t"), "--type", "update", url])
        #expect(result.status == .code(64) && result.errors.contains("nothing to verify"), "\(result.errors)")
    }

    /// Another connection, and the same one twelve seconds earlier, have made right changes.
    fileprivate func namesConnection(on mysql: MySQLServer) async throws {
        for (isFile, isNamed) in [(false, false), (false, true), (true, false)] {
            try await begin(with: "\(Self.wiki); CREATE TABLE sale (id INT PRIMARY KEY); CREATE TABLE old LIKE sale")
            let thread = "SET pseudo_thread_id=\(UInt32.random(in: 10_000...(.max)))"
            try await run(isNamed ? "\(thread); INSERT INTO old VALUES (1); DO SLEEP(12)" : "INSERT INTO old VALUES (1)")
            let since = try await sinceNow()
            try await run("\(thread); DELETE FROM revision WHERE id=1")
            try await run("INSERT INTO sale VALUES (1)")
            let gtid = try await commit("\(thread); DELETE FROM t")
            try await run("\(thread); DELETE FROM revision")
            let inputs = isFile ? try mysql.binlogFiles : []
            let text = try await repair((isNamed ? ["--gtid", gtid] : since) + ["--table", "fb.t", "--yes"] + inputs)
            #expect(text.contains("2 transactions  fb.revision") && text.contains(", in fb.revision."), "\(text)")
            #expect(try !Self.widerOptions(in: text).contains("--yes"))
            try await repair(Self.widerOptions(in: text) + ["--yes"])
            try await expect("\(Self.pages); SELECT COUNT(*) FROM sale; SELECT COUNT(*) FROM old", ["1 2", "1", "1"])
        }
    }

    /// A transaction with an earlier original commit time looks like one that the server got as a replica.
    fileprivate func repeatsReasonRarely() async throws {
        try await begin(with: Self.items(20))
        let updates = (1...20).map {
            "SET original_commit_timestamp=UNIX_TIMESTAMP() * 1000000 - 30000000; UPDATE t SET price=0 WHERE id=\($0)"
        }
        let text = try await repair(["--gtid", try await commit(updates.joined(separator: "; ")), "--thread", "9", "--yes"], expecting: 3)
        #expect(text.ranges(of: "as a replica").count == 4 && text.contains("and 17 more"), "\(text)")
    }

    fileprivate func refusesLateFile(of mysql: MySQLServer) async throws {
        try await begin(with: Self.items(2))
        let options = ["--became", "price=0", "--yes"]
        let since = try await sinceNow()
        try await run("UPDATE t SET price=0 WHERE id=1; FLUSH BINARY LOGS; UPDATE t SET price=0")
        let file = try #require(try mysql.binlogFiles.last)
        #expect(try await repair(options + since + [file], expecting: 64).contains("use --start-position 4 instead of --since"))
        let remote = "\(url)/\(try #require(file.split(separator: "/").last))"
        #expect(try await repair(options + since + [remote], expecting: 64).contains("lacks earlier transactions"))
        for way in [[], ["--whole-rows"]] {
            let piped = try await Command.run(
                Repository.program("flashback"), ["--repair", url, "-"] + options + since + way, environment: Self.environment, input: file)
            #expect(piped.status == .code(64) && piped.errors.contains("lacks earlier transactions"), "\(piped.errors)")
        }
        try await expect("SELECT price FROM t", ["0", "0"])
        try await repair(options + ["--start-position", "4", file])
        try await expect("SELECT price FROM t", ["0", "20"])
    }

    // MARK: - Ways

    private static let owned = """
        \(items(2)); CREATE TABLE child (id INT PRIMARY KEY, t INT, CONSTRAINT owner FOREIGN KEY (t) REFERENCES t (id) ON DELETE CASCADE);
        INSERT INTO child VALUES (1, 1)
        """

    /// Writes the SQL that undoes some transactions.
    private func writeSQL(_ gtids: String, _ options: [String] = []) async throws -> CommandResult {
        try await Command.flashback(["--gtid", gtids, url] + options)
    }

    fileprivate func refusesAfterDroppedKey() async throws {
        try await begin(with: Self.owned)
        let accident = try await commit("DELETE FROM t WHERE id=1")
        try await run("ALTER TABLE child DROP FOREIGN KEY owner; ALTER TABLE child ADD FOREIGN KEY (t) REFERENCES t (id)")
        for mode in Mode.allCases { #expect(try await undo(accident, mode, expecting: 3).errors.contains("DROP FOREIGN KEY owner")) }
        try await undo(try await commit("DELETE FROM t WHERE id=2"))
        try await undo(accident, .repair, ["--ignore-cascades"])
        try await expect("SELECT id FROM t", ["1", "2"])
    }

    fileprivate func refusesCascadingOutput() async throws {
        try await begin(with: Self.owned)
        let accident = try await commit("INSERT INTO t VALUES (3, 0, 0)")
        try await run("INSERT INTO child VALUES (3, 3)")
        let refused = try await writeSQL(accident, ["--schema", url, "--plain"])
        #expect(refused.status == .code(3) && refused.text.isEmpty && refused.errors.contains("--repair"), "\(refused.errors)")
        #expect(try await writeSQL(accident, ["--schema", url, "--plain", "--ignore-cascades"]).text.contains("DELETE FROM"))
        try await undo(accident, expecting: 5)
        try await expect("SELECT id FROM child", ["1", "3"])
    }

    fileprivate func writesInexactJSON() async throws {
        let rows = "SELECT *, JSON_TYPE(j->'$[0]') FROM t ORDER BY id"
        for (key, mode) in [("PRIMARY KEY", Mode.repair), ("", .repair), ("PRIMARY KEY", .apply), ("", .apply)] {
            try await begin(
                with: """
                    CREATE TABLE t (id INT \(key), at TIMESTAMP NULL, j JSON); INSERT INTO t (id, at) VALUES (1, NOW()), (2, NOW()), (3, NULL);
                    UPDATE t SET j=JSON_ARRAY(at)
                    """)
            let before = try await run(rows)
            try await undo(
                try await commit(
                    "UPDATE t SET j='[]' WHERE id=1; DELETE FROM t WHERE id>1; INSERT INTO t VALUES (4, NOW(), JSON_ARRAY(at))"),
                mode)
            try await expect(rows, before)
        }
        try await run("ALTER TABLE t ADD PRIMARY KEY (id)")
        let accident = try await commit("UPDATE t SET j=NULL WHERE id=1; DELETE FROM t WHERE id=2")
        try await run("ALTER TABLE t ADD n INT DEFAULT 7 FIRST, RENAME TO u; UPDATE u SET n=8 WHERE id=1")
        try await undo(accident)
        try await expect("SELECT n, JSON_TYPE(j->'$[0]') FROM u ORDER BY id", ["8 TIMESTAMP", "7 TIMESTAMP", "7 NULL"])
        try await run("CREATE TRIGGER quiet AFTER INSERT ON u FOR EACH ROW SET @fired=1")
        let refusal = try await undo(try await commit("DELETE FROM u"), .repair, ["--triggers", "fire"], expecting: 3).errors
        #expect(refusal.contains("omit --triggers fire"), "\(refusal)")
    }

    fileprivate func refusesUnfilledTime() async throws {
        try await begin(with: "CREATE TABLE t (id INT PRIMARY KEY, j JSON); INSERT INTO t VALUES (1, JSON_ARRAY(NOW()))")
        try await run("ALTER TABLE t ADD at TIMESTAMP NULL; UPDATE t SET at=NOW(), j=JSON_ARRAY(at)")
        let accident = try await commit("DELETE FROM t")
        try await run("SET time_zone='SYSTEM'; ALTER TABLE t ADD created DATETIME NOT NULL DEFAULT CURRENT_TIMESTAMP")
        #expect(try await undo(accident, expecting: 3).errors.contains("cannot compute the time"))
        try await undo(accident, .repair, ["--use-defaults"])
        try await expect("SELECT id FROM t", ["1"])
    }

    fileprivate func keepsGeneratedKeyFirst() async throws {
        for (change, order) in [("FORCE", "my_row_id,region,site,page"), ("ALTER my_row_id SET VISIBLE", "region,site,my_row_id,page")] {
            try await begin(
                with: """
                    SET sql_generate_invisible_primary_key=ON; CREATE TABLE t (page INT); ALTER TABLE t \(change);
                    ALTER TABLE t ADD site BIGINT UNSIGNED NOT NULL FIRST; INSERT INTO t (site, page) VALUES (77, 5)
                    """)
            let accident = try await commit("DELETE FROM t")
            try await run("ALTER TABLE t ADD region INT FIRST")
            try await expect(
                "SELECT GROUP_CONCAT(column_name ORDER BY ordinal_position) FROM information_schema.columns WHERE table_schema='fb'",
                [order])
            let sql = try await writeSQL(accident, ["--plain"])
            try #require(sql.status == .code(0), "\(sql.errors)")
            try await run(sql.text.split(separator: "\n").filter { $0.hasPrefix("INSERT") }.joined())
            try await expect("SELECT my_row_id, site, page FROM t; DELETE FROM t", ["1 77 5"])
            try await undo(accident)
            try await expect("SELECT my_row_id, site, page FROM t", ["1 77 5"])
        }
    }

    fileprivate func followsAppendedValue() async throws {
        try await begin(
            with:
                "SET sql_log_bin=0; CREATE TABLE t (id INT PRIMARY KEY, e ENUM('a','b'), s SET('a','b')); INSERT INTO t VALUES (1, 'b', 'a,b')"
        )
        let accident = try await commit("DELETE FROM t")
        try await run("ALTER TABLE t MODIFY e ENUM('a','b','c'), MODIFY s SET('a','b','c'), ALGORITHM=INSTANT")
        try await undo(accident)
        try await expect("SELECT * FROM t", ["1 b a,b"])
    }
}
