import Foundation
import Glibc
import TestSupport
import Testing

extension IntegrationTests {
    /// Damage that is smaller or larger than a row event. The cases of a test share its server.
    @Suite("Repairs of applications", .serialized) struct RepairOfApplications {
        @Test("filters find transactions, and the person or an exact option says what is undone of them")
        func choice() async throws {
            // With this option, no release logs the changes by foreign keys.
            let server = RepairedServer(try await MySQLServer.start("choice", options: ["--loose-innodb-native-foreign-keys=ON"]))
            await server.check([
                "children in another table": server.offersChildren, "a wrong value": server.findsWrongValue,
                "the right half of a save": server.keepsRightColumns, "a version column": server.offersToLeaveColumn,
                "half of a transfer": server.offersRestOfTransfer, "a condition for the parent": server.asksAboutChildrenOfCondition,
                "a column and keys": server.followsNoKeptKey, "a column in the second run": server.remembersOldColumn,
                "a minimal image": server.namesRowImage, "cascades that are not logged": server.ignoresCascades,
                "a job that still writes": server.looksAgain, "a last check that fails": server.reportsFailedCheck,
                "a schema change that begins meanwhile": server.reportsLateSchemaChange,
                "whole rows": server.undoesWholeRows, "harmless statements": server.passesHarmlessStatements,
                "privileges": server.checksPrivileges, "a purged binlog": server.namesBeginning,
            ])
        }

        @Test("a repair leaves no state that never existed")
        func states() async throws {
            let mysql = try await MySQLServer.start("states")
            let server = RepairedServer(mysql)
            await server.check([
                "a transfer": server.keepsTransferWhole, "a stranger with the parent's key": server.holdsChildrenBack,
                "children before their parent": server.waitsForParents, "equal rows without a key": server.listsEqualRows,
                "an audit trail": server.keepsAuditTrail, "an online schema change": server.refusesSchemaChange,
                "updated_at": server.movesStampsForward, "a row that has taken a key": server.overwritesNoStranger,
                "other times": server.judgesOtherTimes, "a trigger that has not fired": server.ignoresIdleTrigger,
                "a sum that a trigger keeps": server.skipsRowWithItsTrigger,
                "taking a transfer back": server.takesTransferBackWhole, "a closed connection": server.connectsAgain,
                "Ctrl-C": { try await server.reportsInterruption(on: mysql) },
                "LOCK TABLES": { try await server.givesWayToTableLock(on: mysql) },
            ])
        }

        @Test("without GTIDs, a line can be chosen whose connections have also done right things")
        func positions() async throws {
            let server = RepairedServer(try await MySQLServer.start("positions", options: ["--gtid-mode=OFF"]))
            try await server.begin(with: RepairedServer.items(24))
            let since = try await server.sinceNow()
            try await server.pool(12) {
                "UPDATE t SET price=0 WHERE id=\($0); UPDATE t SET stock=4 WHERE id=\($0 + 12)\($0 == 6 ? "; FLUSH BINARY LOGS" : "")"
            }
            let text = try await server.repair(["--table", "fb.t"] + since, answers: ["1", "y"])
            try await server.expect("SELECT SUM(price=0), SUM(stock=4) FROM t", ["0 12"])
            #expect(try await server.repair(RepairedServer.printedOptions(in: text)).contains("Undone by an earlier run: 12"))
            #expect(try await server.repair(["--position", "binlog.000001:5", "--yes"], expecting: 64).contains("no transaction"))
        }
    }
}

extension RepairedServer {
    /// Runs statements for the numbers from 1 in the connections of a pool.
    fileprivate func pool(_ count: Int, _ sql: (Int) -> String) async throws {
        try await run((1...count).map { "SET pseudo_thread_id=\(900 + $0 % 6); \(sql($0))" }.joined(separator: "; "))
    }

    private static func family(_ count: Int, _ action: String = "") -> String {
        "\(items(count)); CREATE TABLE child (id INT PRIMARY KEY, t INT, FOREIGN KEY (t) REFERENCES t (id) \(action)); "
            + "INSERT INTO child SELECT id, id FROM t"
    }

    private static let deletion = "BEGIN; DELETE FROM child; DELETE FROM t; COMMIT"
    private static let counts = "SELECT (SELECT COUNT(*) FROM t), COUNT(*) FROM child"

    // MARK: - Choosing

    fileprivate func offersChildren() async throws {
        for (answers, rest, right) in [
            (["1", "", "y"], [], "3 3"), (["1", "n", "y"], [], "3 0"), (nil, ["--yes", "--exclude-table", "child"], "3 0"),
        ] {
            try await begin(with: Self.family(3))
            let options = try await sinceNow() + ["--table", "fb.t"]
            try await run(Self.deletion)
            let refusal = try await repair(options + ["--yes"], expecting: 64)
            #expect(refusal.contains("DELETE fb.child (3 rows)") && refusal.contains("--table fb.child,fb.t"), "\(refusal)")
            let text = try await repair(options + rest, answers: answers)
            try await expect(Self.counts, [right])
            #expect(text.contains("and not undone:") == (answers?[1] == "n"), "\(text)")
            try await repair(Self.printedOptions(in: text))
            try await expect(Self.counts, [right])
        }
    }

    fileprivate func findsWrongValue() async throws {
        try await begin(with: Self.items(3))
        let options = try await sinceNow() + ["--table", "fb.t", "--yes"]
        for sql in ["UPDATE t SET price=0", "UPDATE t SET stock=4 WHERE id=2", "UPDATE t SET price=33 WHERE id=3"] { try await run(sql) }
        #expect(try await repair(options + ["--where", "price=0"], expecting: 64).contains("--became"))
        try await repair(options + ["--became", "price=0"], expecting: 5)
        try await expect("SELECT * FROM t", ["1 10 5", "2 20 4", "3 33 5"])
        #expect(try await repair(options.dropLast() + ["--dry-run"], expecting: 64).contains("price → 0 [already repaired]"))
    }

    fileprivate func keepsRightColumns() async throws {
        try await begin(with: Self.items(12))
        let since = try await sinceNow()
        let saves = try await gtids { try await pool(12) { "UPDATE t SET price=NULL, stock=\(100 + $0) WHERE id=\($0)" } }
        let sums = "SELECT SUM(price), SUM(stock > 100) FROM t"
        #expect(try await undo(saves, .repair, ["--changed", "price"], expecting: 64).errors.contains("add --column price"))
        #expect(try await undo(saves, .repair, ["--column", "prize"], expecting: 64).errors.contains("no selected table has a column"))
        let text = try await repair(since, answers: ["1", "y", "y"])
        #expect(text.contains("Revert only fb.t.price?") && text.contains(/t id=12 +price +120 +NULL +NULL/), "\(text)")
        try await expect(sums, ["780 12"])
        // A later run puts back what the first one has left, and nothing twice.
        try await run("UPDATE t SET price=0 WHERE id=1")
        try await undo(saves)
        try await expect(sums, ["770 0"])
    }

    private static let transfer = "BEGIN; UPDATE t SET price=price-10 WHERE id=1; UPDATE t SET price=price+10 WHERE id=2; COMMIT"

    fileprivate func offersRestOfTransfer() async throws {
        for filter in [["--became", "price=0"], ["--where", "id=1"], ["--became", "price=0", "--column", "price"]] {
            try await begin(with: Self.items(2))
            let accident = try await commit(Self.transfer)
            #expect(try await undo(accident, .repair, filter, expecting: 64).errors.contains("exclude part of a small transaction"))
            let text = try await repair(["--gtid", accident] + filter, answers: ["y", "y"])
            try await expect("SELECT price FROM t", ["10", "20"])
            #expect(try await repair(Self.printedOptions(in: text)).contains("Undone by an earlier run: 2"))
        }
        try await undo(try await commit(Self.transfer), .repair, ["--where", "id=1", "--exclude-rest"])
        try await expect("SELECT price FROM t", ["10", "30"])
    }

    fileprivate func asksAboutChildrenOfCondition() async throws {
        try await begin(with: Self.family(3))
        let options = ["--gtid", try await commit(Self.deletion), "--table", "fb.t", "--where", "id=1"]
        #expect(try await repair(options + ["--dry-run"], expecting: 64).contains("related to the selected ones by a foreign key"))
        #expect(try await repair(options, answers: ["n", "y"]).contains("are related by a foreign key:"))
        try await expect(Self.counts, ["1 0"])
    }

    fileprivate func followsNoKeptKey() async throws {
        try await begin(with: Self.items(2))
        let accident = try await commit("UPDATE t SET price=0; UPDATE t SET id=9 WHERE id=1; UPDATE t SET id=1 WHERE id=2")
        for options in [["--type", "insert,update"], ["--on-conflict", "overwrite"]] {
            try await undo(accident, .repair, ["--column", "price"] + options, expecting: 5)
            try await expect("SELECT id, price FROM t", ["1 0", "9 0"])
        }
        #expect(try await undo(accident, .repair, ["--column", "stock"], expecting: 64).errors.contains("UPDATE changed stock"))
    }

    fileprivate func remembersOldColumn() async throws {
        try await begin(with: "\(Self.items(1)); ALTER TABLE t ADD updated_at DATETIME")
        let accident = try await commit("UPDATE t SET price=0, stock=6, updated_at=NOW()")
        for price in ["10", "33"] {
            try await run("UPDATE t SET price=\(price)")
            try await undo(accident, .repair, ["--exclude-column", "stock", "--on-conflict", "overwrite"])
            try await expect("SELECT price FROM t", [price])
        }
    }

    fileprivate func namesRowImage() async throws {
        try await begin(with: Self.items(1))
        let accident = try await commit("SET binlog_row_image=MINIMAL; UPDATE t SET price=0")
        #expect(try await undo(accident, .repair, ["--became", "price=0"], expecting: 3).errors.contains("binlog_row_image"))
    }

    fileprivate func offersToLeaveColumn() async throws {
        try await begin(with: "\(Self.items(4)); ALTER TABLE t ADD version INT DEFAULT 2")
        let accident = try await commit("UPDATE t SET price=0, version=version+1")
        try await run("UPDATE t SET stock=4, version=version+1 WHERE id<=2; UPDATE t SET price=33, version=version+1 WHERE id=3")
        let text = try await repair(["--gtid", accident], answers: ["y", "y"], expecting: 5)
        #expect(text.contains("In 2 rows, only fb.t.version conflicts") && text.contains("--exclude-column fb.t.version"), "\(text)")
        try await expect("SELECT * FROM t", ["1 10 4 4", "2 20 4 4", "3 33 5 4", "4 40 5 3"])
    }

    fileprivate func ignoresCascades() async throws {
        try await begin(with: Self.family(3, "ON DELETE CASCADE"))
        let accident = try await commit(Self.deletion)
        #expect(try await undo(accident, expecting: 3).errors.contains("--ignore-cascades"))
        #expect(try await undo(accident, .repair, ["--ignore-cascades"]).errors.contains("`child_ibfk_1`"))
        try await expect(Self.counts, ["3 3"])
    }

    fileprivate func looksAgain() async throws {
        try await begin(with: Self.items(20))
        let since = try await sinceNow()
        try await pool(12) { "UPDATE t SET price=0 WHERE id=\($0)" }
        var id = 12
        let text = try await repair(since, answers: ["1", "y"], expecting: 5) {
            id += 1
            try await run("UPDATE t SET price=0 WHERE id=\(id); UPDATE t SET stock=4 WHERE id=\(id)")
        }
        #expect(text.contains("Not repaired: 2 later transactions"), "\(text)")
        try await expect("SELECT id FROM t WHERE price=0", ["13", "14"])
    }

    /// The account loses its access to the binlog before the last answer.
    fileprivate func reportsFailedCheck() async throws {
        try await begin(with: "\(Self.items(20)); CREATE USER brief@'127.0.0.1'; GRANT ALL ON *.* TO brief@'127.0.0.1'")
        var brief = self
        brief.url = url.replacing("root@", with: "brief@")
        let since = try await sinceNow()
        try await run("UPDATE t SET price=0")
        var statements = ["REVOKE REPLICATION SLAVE ON *.* FROM brief@'127.0.0.1'", "DO 0"]
        let text = try await brief.repair(since, answers: ["1", "y"], expecting: 5) { try await run(statements.removeLast()) }
        #expect(text.contains("failed to check for newer transactions"), "\(text)")
        try await expect("SELECT COUNT(*) FROM t WHERE price=0", ["0"])
    }

    fileprivate func reportsLateSchemaChange() async throws {
        try await begin(with: "\(Self.items(1)); CREATE TRIGGER quiet AFTER UPDATE ON t FOR EACH ROW SET @fired=1")
        let accident = try await commit("UPDATE t SET price=0")
        let text = try await repair(["--gtid", accident], answers: ["y"], expecting: 5) {
            try await run(
                """
                CREATE TABLE _t_new LIKE t; INSERT INTO _t_new SELECT * FROM t;
                CREATE TRIGGER pt_osc_fb_t_upd AFTER UPDATE ON t FOR EACH ROW REPLACE INTO _t_new VALUES (NEW.id, NEW.price, NEW.stock)
                """)
        }
        #expect(text.contains("restart the schema change"), "\(text)")
        try await expect("SELECT price FROM t; SELECT price FROM _t_new", ["10", "0"])
    }

    fileprivate func undoesWholeRows() async throws {
        try await begin(with: Self.items(2))
        let options = ["--whole-rows", "--gtid", try await commit("UPDATE t SET price=0")]
        try await repair(options, expecting: 64)
        try await run("UPDATE t SET stock=4 WHERE id=1")
        try await repair(options + ["--yes"], expecting: 5)
        try await run("UPDATE t SET stock=5")
        try await repair(options + ["--yes"])
        try await expect("SELECT price FROM t", ["10", "20"])
    }

    fileprivate func passesHarmlessStatements() async throws {
        try await begin(with: "\(Self.items(2)); CREATE TABLE checksums (id INT PRIMARY KEY, crc BIGINT); CREATE USER guest")
        let since = try await sinceNow()
        let accident = try await commit("UPDATE t SET price=0")
        try await run("GRANT SELECT ON fb.* TO guest")
        #expect(try await !repair(since + ["--dry-run"], answers: ["1"]).contains("restore"))
        // The client would remove the comment that pt-table-checksum sends.
        try await run(
            "SET binlog_format=STATEMENT; PREPARE sum FROM 'REPLACE INTO checksums SELECT 1, BIT_XOR(CRC32(price)) FROM t /*checksum table*/'; EXECUTE sum"
        )
        try await undo(accident)
    }

    fileprivate func checksPrivileges() async throws {
        try await begin(
            with: """
                \(Self.items(1)); CREATE USER wild@'127.0.0.1'; GRANT ALL ON `f%`.* TO wild@'127.0.0.1'; GRANT SELECT ON `ki%`.* TO wild@'127.0.0.1';
                GRANT SELECT, REPLICATION SLAVE, REPLICATION CLIENT ON *.* TO wild@'127.0.0.1'
                """)
        var wild = self
        wild.url = url.replacing("root@", with: "wild@")
        let accident = try await commit("UPDATE t SET price=0")
        let refusal = try await wild.undo(accident, .repair, ["--dry-run"], expecting: 3).errors
        #expect(refusal.contains("GRANT ALL ON kingbus_flashback.* TO"), "\(refusal)")
        try await run("GRANT ALL ON `kingbus%`.* TO wild@'127.0.0.1'")
        try await wild.undo(accident)
        try await expect("SELECT price FROM t", ["10"])
    }

    fileprivate func namesBeginning() async throws {
        try await begin(with: Self.items(2))
        let options = try await sinceNow() + ["--became", "price=0"]
        let first = try await commit("UPDATE t SET price=0 WHERE id=1")
        try await run("FLUSH BINARY LOGS; UPDATE t SET price=0")
        let last = try #require(try await run("SHOW BINARY LOGS").last?.split(separator: " ").first)
        try await eventually("the purge") { try await run("PURGE BINARY LOGS TO '\(last)'; SHOW BINARY LOGS").count == 1 }
        let beginning = try Regex("the log starts with \\S+\(last)")
        #expect(try await repair(options + ["--yes"], expecting: 64).contains(beginning))
        #expect(try await repair(options + ["--dry-run"], expecting: 64).contains(beginning))
        #expect(try await repair(options + ["--whole-rows", "--yes"], expecting: 64).contains(beginning))
        let check = try await Command.run(
            Repository.program("flashback"), options + ["--check", "--schema", url, url], environment: Self.environment)
        #expect(check.status == .code(64) && check.errors.contains(beginning), "\(check.errors)")
        #expect(try await undo(first, expecting: 64).errors.contains(beginning))
        let printed = try await Command.run(Repository.program("binlog-inspect"), options.prefix(2) + [url], environment: ["MYSQL_PWD": ""])
        #expect(printed.errors.contains(beginning) && printed.text.contains("fb.t"), "\(printed.errors)")
    }

    // MARK: - States

    /// The account 2 moves on, the account 4 gets its old balance by chance, and the last transfer can be undone.
    fileprivate func keepsTransferWhole() async throws {
        try await begin(with: Self.items(6))
        let transfers = [1, 3, 5].map {
            "BEGIN; UPDATE t SET price=price-5 WHERE id=\($0); UPDATE t SET price=price+5 WHERE id=\($0 + 1); COMMIT"
        }
        let accident = try await commit(transfers.joined(separator: "; "))
        try await run("UPDATE t SET price=price+5 WHERE id=2; UPDATE t SET price=price-5 WHERE id=4")
        for rows in ["1", "5000"] {
            #expect(try await undo(accident, .repair, ["--part-rows", rows], expecting: 5).listedIDs == [1, 2, 3, 4])
            try await expect("SELECT price FROM t", ["5", "30", "25", "40", "50", "60"])
        }
    }

    /// These transactions are too large to be undone whole.
    fileprivate func holdsChildrenBack() async throws {
        for sql in [Self.deletion, "SET foreign_key_checks=0; BEGIN; DELETE FROM t; DELETE FROM child; COMMIT"] {
            try await begin(with: Self.family(60))
            let accident = try await commit(sql)
            try await run("INSERT INTO t VALUES (7, 1, 1)")
            #expect(try await undo(accident, .repair, ["--part-rows", "50"], expecting: 5).listedIDs == [7, 7])
            try await expect(Self.counts, ["60 59"])
        }
        try await begin(with: Self.family(1))
        let accident = try await commit(
            "BEGIN; INSERT INTO t VALUES \(Self.values(2...61)); INSERT INTO child SELECT id, id FROM t WHERE id>1; COMMIT")
        try await run("UPDATE t SET stock=4 WHERE id=7")
        #expect(try await undo(accident, expecting: 5).listedIDs == [7, 7])
        try await expect("SELECT t FROM child", ["1", "7"])
    }

    /// MySQL 9.7 logs a cascade through three tables in this order.
    fileprivate func waitsForParents() async throws {
        for rows in ["4", "all"] {
            try await begin(
                with:
                    "\(Self.family(40)); CREATE TABLE leaf (id INT PRIMARY KEY, c INT, FOREIGN KEY (c) REFERENCES child (id)); INSERT INTO leaf SELECT * FROM child"
            )
            let accident = try await commit("SET foreign_key_checks=0; BEGIN; DELETE FROM child; DELETE FROM leaf; DELETE FROM t; COMMIT")
            try await undo(accident, .repair, ["--part-rows", rows])
            try await expect("\(Self.counts); SELECT COUNT(*) FROM leaf", ["40 40", "40"])
        }
    }

    fileprivate func listsEqualRows() async throws {
        try await begin(with: "CREATE TABLE t (id INT); INSERT INTO t VALUES (1), (2), (2), (3)")
        let accident = try await commit("DELETE FROM t")
        try await run("INSERT INTO t VALUES (1), (2), (3); DELETE FROM t WHERE id=3")
        for _ in 0..<2 {
            #expect(try await undo(accident, expecting: 5).listedIDs == [1, 2])
            try await expect("SELECT id FROM t ORDER BY id", ["1", "2", "2", "3"])
        }
    }

    fileprivate func keepsAuditTrail() async throws {
        for (options, trail) in [([], "2"), (["--triggers", "fire"], "4")] {
            try await begin(with: Self.auditedItems(2, after: "UPDATE"))
            // The application's own row is a part of the accident.
            try await undo(try await commit("BEGIN; UPDATE t SET price=0; INSERT INTO audit (item) VALUES (9); COMMIT"), .repair, options)
            try await expect("SELECT price FROM t; SELECT COUNT(*), MAX(item) FROM audit", ["10", "20", "\(trail) 2"])
        }
    }

    fileprivate func refusesSchemaChange() async throws {
        try await begin(
            with: """
                \(Self.items(2)); CREATE TABLE _t_new LIKE t; INSERT INTO _t_new SELECT * FROM t;
                CREATE TRIGGER pt_osc_fb_t_upd AFTER UPDATE ON t FOR EACH ROW REPLACE INTO `fb`.`_t_new` VALUES (NEW.id, NEW.price, NEW.stock)
                """)
        let accident = try await commit("UPDATE t SET price=0")
        for mode in Mode.allCases {
            let refusal = try await undo(accident, mode, ["--table", "fb.t", "--exclude-rest"], expecting: 3)
            #expect(refusal.errors.contains("online schema change"))
        }
        try await undo(accident, .repair, ["--triggers", "fire"])
        try await expect("SELECT price FROM t; SELECT price FROM _t_new", ["10", "20", "10", "20"])
    }

    /// The application writes its local time. With a trigger, the new times are in row events.
    fileprivate func movesStampsForward() async throws {
        let zone = "SET time_zone='-05:30'"
        for trigger in ["DO 0", "CREATE TRIGGER quiet AFTER UPDATE ON t FOR EACH ROW SET @fired=1"] {
            try await begin(
                with:
                    "\(Self.items(6)); ALTER TABLE t ADD updated_at DATETIME(6), ADD at TIMESTAMP(3) NULL ON UPDATE NOW(3), ADD day DATETIME ON UPDATE NOW(); \(trigger)"
            )
            let accident = try await commit("\(zone); SET timestamp=UNIX_TIMESTAMP()-600; UPDATE t SET price=0, updated_at=NOW(6)")
            try await run("\(zone); SET timestamp=UNIX_TIMESTAMP()-500; UPDATE t SET stock=4, updated_at=NOW(6) WHERE id=1")
            try await undo(accident)
            let isNow = ["updated_at", "at", "day"].map { "\($0) BETWEEN NOW() - INTERVAL 300 SECOND AND NOW(6)" }.joined(
                separator: " AND ")
            try await expect("\(zone); SELECT SUM(price), SUM(stock) FROM t WHERE \(isNow)", ["210 29"])
        }
        // A wrong time alone is put back.
        let before = try await run("SELECT updated_at FROM t")
        try await undo(try await commit("UPDATE t SET updated_at='2001-01-01'"))
        try await expect("SELECT updated_at FROM t", before)
    }

    fileprivate func judgesOtherTimes() async throws {
        try await begin(with: "\(Self.items(2)); ALTER TABLE t ADD updated_at DATETIME; UPDATE t SET updated_at=NOW() - INTERVAL 1 HOUR")
        let accident = try await commit("UPDATE t SET price=0")
        let sold = try await run("UPDATE t SET stock=4, updated_at=NOW(); SELECT updated_at FROM t")
        try await undo(accident)
        try await expect("SELECT updated_at FROM t", sold)
        let wrongTime = try await commit("UPDATE t SET updated_at='2001-01-01'")
        try await run("UPDATE t SET updated_at='2002-01-01' WHERE id=1")
        #expect(try await repair(["--gtid", wrongTime, "--yes"], expecting: 5).contains("because of conflicts: 1 row"))
    }

    fileprivate func ignoresIdleTrigger() async throws {
        try await begin(
            with: """
                \(Self.items(2)); CREATE TABLE total (id INT PRIMARY KEY, sum INT); INSERT INTO total VALUES (1, 30);
                CREATE TRIGGER adds AFTER UPDATE ON t FOR EACH ROW UPDATE total SET sum=sum+NEW.price-OLD.price;
                CREATE TRIGGER clears BEFORE DELETE ON total FOR EACH ROW DELETE FROM t
                """)
        try await undo(try await commit("UPDATE t SET price=0"), .repair, ["--triggers", "fire"])
        try await expect("SELECT SUM(price) FROM t; SELECT sum FROM total", ["30", "30"])
        try await run("CREATE TRIGGER back AFTER UPDATE ON total FOR EACH ROW SET @text='update t'")
        let refusal = try await undo(try await commit("UPDATE t SET price=0"), .repair, ["--triggers", "fire"], expecting: 3).errors
        #expect(refusal.contains("write to each other"), "\(refusal)")
    }

    fileprivate func skipsRowWithItsTrigger() async throws {
        try await begin(
            with: """
                \(Self.items(2)); CREATE TABLE total (id INT PRIMARY KEY, sum INT); INSERT INTO total VALUES (1, 30);
                CREATE TRIGGER takes AFTER DELETE ON t FOR EACH ROW UPDATE total SET sum=sum-OLD.price
                """)
        let accident = try await commit("DELETE FROM t WHERE id=2")
        try await run("INSERT INTO t (id, price) VALUES (2, 0)")
        try await repair(["--gtid", accident, "--yes"], expecting: 5)
        try await expect("SELECT SUM(price) FROM t; SELECT sum FROM total", ["10", "10"])
    }

    fileprivate func takesTransferBackWhole() async throws {
        try await begin(with: Self.items(2))
        let text = try await undo(try await commit(Self.transfer)).text
        let options = try Self.printedOptions(in: String(text.trimmingPrefix(/(?s).*revert this repair:/))) + ["--yes"]
        try await run("UPDATE t SET price=price+1 WHERE id=2")
        try await repair(options, expecting: 5)
        try await expect("SELECT price FROM t", ["10", "21"])
        try await run("UPDATE t SET price=20 WHERE id=2")
        try await repair(options)
        try await expect("SELECT price FROM t", ["0", "30"])
    }

    fileprivate func overwritesNoStranger() async throws {
        try await begin(with: Self.items(1))
        let accident = try await commit("UPDATE t SET price=0; INSERT INTO t VALUES (2, 0, 0)")
        try await run("DELETE FROM t; INSERT INTO t VALUES (1, 7, 7), (2, 7, 7)")
        #expect(try await undo(accident, .repair, ["--on-conflict", "overwrite"], expecting: 5).listedIDs == [1, 2])
        try await expect("SELECT * FROM t", ["1 7 7", "2 7 7"])
    }

    // MARK: - What goes on meanwhile

    fileprivate func connectsAgain() async throws {
        try await begin(with: Self.items(2))
        let since = try await sinceNow()
        try await run("UPDATE t SET price=0")
        try await repair(since, answers: ["1", "y"]) {
            let sessions = try await run("SELECT id FROM information_schema.processlist WHERE command='Sleep' AND db IS NULL")
            try #require(!sessions.isEmpty)
            for id in sessions { _ = try? await run("KILL \(id)") }
        }
        try await expect("SELECT price FROM t", ["10", "20"])
    }

    fileprivate func reportsInterruption(on mysql: MySQLServer) async throws {
        try await begin(with: Self.items(4))
        let (accident, folder) = (try await commit("UPDATE t SET price=0"), try TemporaryFolder("interrupted"))
        try await mysql.withSession("BEGIN; SELECT id FROM fb.t WHERE id=1 FOR UPDATE") {
            let process = try ChildProcess(
                Repository.program("flashback"), ["--repair", url, "--gtid", accident, "--yes"], environment: Self.environment,
                standardOutput: folder.path("output"), standardError: folder.path("errors"))
            try await eventually("the repair to wait") { folder.text("errors").contains("waiting for") }
            process.signal(SIGTERM)
            #expect(try await process.exit(within: .seconds(60)) == .code(1))
        }
        let text = folder.text("output")
        #expect(text.contains("Repaired so far: 3 rows"), "\(text)")
        try await undo(String(try #require(text.firstMatch(of: /revert this repair:\n.* --gtid (\S+)/), "\(text)").1))
        try await expect("SELECT SUM(price) FROM t", ["0"])
    }

    fileprivate func givesWayToTableLock(on mysql: MySQLServer) async throws {
        try await begin(with: "\(Self.items(2)); CREATE TABLE b (id INT PRIMARY KEY, v INT); INSERT INTO b VALUES (1, 1)")
        let (accident, folder) = (try await commit("BEGIN; UPDATE b SET v=0; UPDATE t SET price=0; COMMIT"), try TemporaryFolder("locked"))
        var process: ChildProcess?
        try await mysql.withSession("LOCK TABLES fb.b READ") {
            process = try ChildProcess(
                Repository.program("flashback"), ["--repair", url, "--gtid", accident, "--yes"], environment: Self.environment,
                standardError: folder.path("errors"))
            try await eventually("the blocker's name") { folder.text("errors").contains("holds a lock on `fb`.`b`") }
            try await run("SET innodb_lock_wait_timeout=30; UPDATE t SET stock=4 WHERE id=1")
        }
        #expect(try await process?.exit(within: .seconds(120)) == .code(0), "\(folder.text("errors"))")
        try await expect("SELECT * FROM t; SELECT v FROM b", ["1 10 4", "2 20 5", "1"])
    }
}
