import BinlogInput
import BinlogReader
import Common
import TestSupport
import Testing

@testable import Undo

@Suite struct PreflightTests {
    private static let gtid = "00000000-0000-0001-0000-000000000002:"

    /// The obstacles, as `<number of the transaction>: <reason>`.
    private static func blockers(_ script: BinlogScript, _ undo: UndoEngine = UndoEngine(output: .binlog)) throws -> [String] {
        let folder = try TemporaryFolder()
        let path = try folder.write(script.bytes)
        return try undo.examine([path]).verdict.blockers.map { "\(($0.gtid ?? "").replacing(gtid, with: "")): \($0.reason)" }
    }

    @Test("each event that cannot be undone is reported with GTID, file, position and reason, and nothing is written")
    func place() throws {
        var script = BinlogScript()
        script.begin()
        script.table(1, "a")
        script.rows(.writeRows, 1, [[1]])
        script.commit()
        script.gtid()
        let position = UInt64(script.bytes.count)
        script.query("ALTER TABLE a ADD b INT")
        let folder = try TemporaryFolder()
        let path = try folder.write(script.bytes)
        let verdict = try UndoEngine(output: .binlog).examine([path]).verdict
        #expect(
            verdict.blockers == [
                Verdict.Blocker(gtid: Self.gtid + "2", file: path, position: position, reason: "DDL: ALTER TABLE a ADD b INT")
            ])
        #expect(verdict.outcome == .irreversible)
        #expect(verdict.transactionCount == 1)
        #expect(throws: Refused.self) { try UndoEngine(output: .binlog).undo([path], to: folder.path("undo")) }
        #expect(try folder.names == ["binlog.000001"])
    }

    @Test(
        "statements are an obstacle unless no row can depend on them",
        arguments: [
            ("SAVEPOINT s", nil), ("RELEASE SAVEPOINT s", nil), ("SET @@SESSION.GTID_NEXT='AUTOMATIC'", nil),
            ("DROP /*!40005 TEMPORARY */ TABLE IF EXISTS `x`", nil), ("/* c */ create temporary table x (a int)", nil),
            ("UPDATE a SET b=1", "1: a statement without row images: UPDATE a SET b=1"),
            ("ROLLBACK TO s", "1: a ROLLBACK that rolled back only some of the preceding row changes"),
            ("drop\ttable  x", "1: DDL: drop table x"),
            ("/*!50001 CREATE VIEW v AS SELECT 1 */", "1: DDL: /*!50001 CREATE VIEW v AS SELECT 1 */"),
            ("/*!999999 ANALYZE */ TRUNCATE TABLE t", "1: a statement without row images: /*!999999 ANALYZE */ TRUNCATE TABLE t"),
            ("SET PASSWORD FOR 'a'='b'", "1: DDL: SET PASSWORD FOR '…'='…'"),
        ])
    func statements(text: String, blocker: String?) throws {
        var script = BinlogScript()
        script.begin()
        script.table(1, "a")
        script.rows(.writeRows, 1, [[1]])
        script.query(text)
        script.commit()
        #expect(try Self.blockers(script) == [blocker].compactMap { $0 })
    }

    @Test(
        "with --table, DDL of other tables is not an obstacle",
        arguments: [
            ("CREATE USER 'x'", true), ("ALTER TABLE b ADD c INT", true), ("ALTER TABLE`A`ADD c INT", false), ("DROP TABLE b,a", false),
            ("DROP DATABASE shop", false), ("CREATE OR REPLACE SCHEMA shop", false), ("CREATE DATABASE IF NOT EXISTS shop", true),
            ("/*!50001 CREATE VIEW v AS SELECT 1 */", true), ("UPDATE b SET c=1", false),
        ])
    func otherTables(text: String, isPassed: Bool) throws {
        var script = BinlogScript.oneInsert
        script.gtid()
        script.query(text)
        var undo = UndoEngine(output: .binlog)
        undo.rows = RowFilter(tables: [TablePattern("shop.a")])
        #expect(try Self.blockers(script, undo).isEmpty == isPassed)
        undo.rows = RowFilter(tables: [TablePattern("shop.a*")])
        // A pattern can only be compared with a name that is known.
        #expect(try Self.blockers(script, undo).isEmpty == (text == "ALTER TABLE b ADD c INT"))
        undo.rows = RowFilter(tables: [TablePattern("shop.a*"), TablePattern("shop.b*")])
        #expect(try !Self.blockers(script, undo).isEmpty)
    }

    @Test("positions select the transactions that begin between them")
    func positions() throws {
        var script = BinlogScript.oneInsert
        let second = UInt64(script.bytes.count)
        script.gtid()
        let begin = UInt64(script.bytes.count)
        script.query("BEGIN")
        script.table(1, "a")
        script.rows(.writeRows, 1, [[2], [3]])
        script.commit()
        let folder = try TemporaryFolder()
        let path = try folder.write(script.bytes)
        let end = UInt64(script.bytes.count)
        for (start, stop, count) in [(0, nil, 2), (4, nil, 2), (second, nil, 1), (end, nil, 0), (0, second, 1), (second, second + 1, 1)] {
            var undo = UndoEngine(output: .binlog)
            undo.startPosition = start
            undo.stopPosition = stop
            #expect(try undo.examine([path]).verdict.transactionCount == count, "\(start) to \(stop ?? 0)")
        }
        for (start, reason) in [
            (second + 1, "is inside the event that ends here"), (begin, "is inside the transaction that starts here; use \(second) "),
            (end + 1, "the file ends before --start-position"),
        ] {
            var undo = UndoEngine(output: .binlog)
            undo.startPosition = start
            #expect { try undo.examine([path]) } throws: { ($0 as? ToolError)?.code == .usage && "\($0)".contains(reason) }
        }
    }

    @Test("an obstacle in a transaction that was cut short is reported for the next one, too")
    func cutShortNameless() throws {
        var script = BinlogScript()
        script.begin()
        script.table(1, "a")
        script.rows(.writeRows, 1, [[1]])
        script.begin()
        script.table(1, "a")
        script.rows(.writeRows, 1, [[2]])
        script.commit()
        let told = try Self.blockers(script, UndoEngine(output: .sql))
        #expect(told.count == 1 && told[0].hasPrefix("2: SQL output requires the column names of `shop`.`a`"))
    }

    @Test("an event of an unknown type is an obstacle in each transaction that has one")
    func unknownType() throws {
        var script = BinlogScript()
        for _ in 1...2 {
            script.begin()
            script.add(EventType(rawValue: 99), [1])
            script.commit()
        }
        #expect(try Self.blockers(script).map { $0.prefix(2) } == ["1:", "2:"])
    }

    @Test("an input that is named twice is refused")
    func twice() throws {
        let folder = try TemporaryFolder()
        let path = try folder.write(BinlogScript.oneInsert.bytes)
        #expect { try UndoEngine(output: .binlog).examine([path, path]) } throws: {
            ($0 as? ToolError)?.code == .failure && "\($0)".contains("was specified twice")
        }
    }

    @Test("damaged rows with a correct checksum are found before anything is written")
    func damagedRows() throws {
        var script = BinlogScript()
        script.begin()
        script.table(1, "a", columns: 2)
        script.rows(.writeRows, 1, columnCount: 2, [[1]])
        script.commit()
        let folder = try TemporaryFolder()
        let path = try folder.write(script.bytes)
        #expect { try UndoEngine(output: .binlog).examine([path]) } throws: { ($0 as? ToolError)?.code == .damaged }
    }

    @Test("the output never replaces an input")
    func ontoInput() throws {
        let folder = try TemporaryFolder()
        let path = try folder.write(BinlogScript.oneInsert.bytes)
        let undo = UndoEngine(output: .binlog)
        #expect { try undo.write(undo.examine([path]).plan, to: path) } throws: { "\($0)".contains("the output file is also an input") }
        #expect(try folder.names == ["binlog.000001"])
    }

    @Test("images that lack needed columns are refused, each for its own reason")
    func images() throws {
        var script = BinlogScript()
        script.begin()
        script.table(1, "a", columns: 3)
        script.rows(.deleteRows, 1, columnCount: 3, columns: [0b001], [[1]])
        script.table(1, "a", columns: 3)
        script.rows(.updateRows, 1, columnCount: 3, columns: [0b001, 0b010], [[1], [2]])
        script.table(1, "a", columns: 3)
        script.rows(.writeRows, 1, columnCount: 3, columns: [0b011], [[1, 2]])
        script.table(1, "a", columns: 3)
        script.rows(.updateRows, 1, columnCount: 3, columns: [0b011, 0b010], [[1, 2], [3]])
        script.commit()
        #expect(
            try Self.blockers(script) == [
                "1: the row image of a DELETE from `shop`.`a` is missing column 2: binlog_row_image was not FULL",
                "1: an UPDATE of `shop`.`a` was logged without the old value of column 2: binlog_row_image was not FULL",
                "1: the row image of an INSERT into `shop`.`a` contains neither column 3 nor a known primary key: binlog_row_image was "
                    + "not FULL",
            ])
    }

    @Test("rows whose TABLE_MAP is missing are refused, even if another statement had one")
    func missingTable() throws {
        var script = BinlogScript()
        script.begin()
        script.table(1, "a")
        script.rows(.writeRows, 1, [[1]])
        script.rows(.writeRows, 1, [[2]])
        script.rows(.writeRows, 9, [[3]])
        script.commit()
        #expect(
            try Self.blockers(script) == [
                "1: rows of table id 1, whose TABLE_MAP is missing", "1: rows of table id 9, whose TABLE_MAP is missing",
            ])
    }

    @Test("a transaction that is not complete at the end of the file is refused, and damage is reported as damage")
    func truncated() throws {
        var script = BinlogScript()
        script.begin()
        script.table(1, "a")
        script.rows(.writeRows, 1, [[1]])
        #expect(try Self.blockers(script) == ["1: the file ends inside the transaction, which may not have been committed"])
        let folder = try TemporaryFolder()
        let path = try folder.write(Array(script.bytes.dropLast()))
        #expect { try UndoEngine(output: .binlog).examine([path]) } throws: { ($0 as? ToolError)?.code == .damaged }
        var flipped = script.bytes
        flipped[flipped.count - 6] ^= 1
        let other = try folder.write(flipped, "flipped")
        #expect { try UndoEngine(output: .binlog).examine([other]) } throws: { ($0 as? ToolError)?.code == .damaged }
    }

    @Test("a transaction that the next one cut short was never committed, and is left out")
    func cutShort() throws {
        var script = BinlogScript()
        script.begin()
        script.table(1, "a")
        script.rows(.writeRows, 1, [[1]])
        script.commit()
        script.begin()
        script.table(1, "a")
        script.rows(.writeRows, 1, [[2]])
        script.query("UPDATE a SET b=1")
        script.begin()
        script.table(1, "a")
        script.rows(.writeRows, 1, [[3]])
        script.commit()
        for blockBytes in [1, BlockList.defaultBlockBytes] {
            let folder = try TemporaryFolder()
            let undo = UndoEngine(output: .binlog, blockBytes: blockBytes)
            let path = try folder.write(script.bytes)
            let verdict = try undo.examine([path]).verdict
            #expect(verdict.transactionCount == 2)
            #expect(verdict.warnings == ["transaction \(Self.gtid)2 in \(path) is incomplete and is skipped"])
            try undo.undo([path], to: folder.path("undo"))
            let rows = try RowChanges.read(folder.path("undo")).transactions.flatMap { $0.flatMap { $0.map(\.before) } }
            #expect(rows == [["3"], ["1"]])
        }
    }

    @Test("INCIDENTs and unknown types are refused")
    func others() throws {
        var script = BinlogScript()
        script.add(.incident, [1, 0, 0])
        script.begin()
        script.add(EventType(rawValue: 99), [1])
        script.add(EventType(rawValue: 98), [1], flags: .ignorable)
        script.commit()
        #expect(
            try Self.blockers(script) == [
                ": an INCIDENT event: changes are missing from the binlog here", "1: an event of unknown type (99)",
            ])
    }

    @Test("a definition that is too long to be read does not end the reading: it is an obstacle, or skipped", .enabled(if: runsAllTests))
    func longDefinition() throws {
        var script = BinlogScript()
        script.gtid()
        let text = Array("ALTER TABLE a ADD b INT".utf8) + [UInt8](repeating: UInt8(ascii: " "), count: ByteInput.maxPieceBytes)
        script.add(.query, [0, 0, 0, 0, 0, 0, 0, 0, 4, 0, 0, 0, 0] + Array("shop".utf8) + [0] + text)
        script.begin()
        script.table(1, "a")
        script.rows(.writeRows, 1, [[1]])
        script.commit()
        let folder = try TemporaryFolder()
        let path = try folder.write(script.bytes)
        var undo = UndoEngine(output: .binlog)
        #expect(try undo.examine([path]).verdict.blockers.map(\.reason) == ["DDL: ALTER TABLE a ADD b INT…"])
        undo.transactions.included = try GTIDSet(parsing: Self.gtid + "2")
        #expect(try undo.examine([path]).verdict.outcome == .reversible)
    }

    @Test("statements that the filters leave out are not an obstacle")
    func filters() throws {
        var script = BinlogScript()
        script.begin()
        script.table(1, "a", columns: 2)
        script.rows(.deleteRows, 1, columnCount: 2, columns: [1], [[1]])
        script.commit()
        script.gtid()
        script.query("CREATE TABLE x (a INT)")
        script.begin()
        script.table(2, "b")
        script.rows(.deleteRows, 2, [[1]])
        script.commit()
        #expect(try Self.blockers(script).count == 2)
        var undo = UndoEngine(output: .binlog)
        undo.transactions.included = try GTIDSet(parsing: Self.gtid + "3")
        #expect(try Self.blockers(script, undo).isEmpty)
        undo = UndoEngine(output: .binlog)
        undo.rows.tables = [TablePattern("b")]
        #expect(try Self.blockers(script, undo).isEmpty)
        undo.rows.changes = [.delete]
        #expect(try Self.blockers(script, undo).isEmpty)
        #expect(try Self.warnings(script, undo) == [])
        script.gtid()
        script.query("INSERT b SET a=1")
        #expect(try Self.blockers(script, undo).isEmpty)
        undo.trustsValues = true
        #expect(try Self.warnings(script, undo).map { $0.contains(": INSERT b SET a=1 (") } == [true])
    }

    @Test("there is a warning for a kept change of a table after an undone one, in any transaction, and not for one before it")
    func keptLater() throws {
        var script = BinlogScript()
        for table in ["a", "b", "a", "c"] {
            script.begin()
            script.table(UInt8(ascii: Unicode.Scalar(table) ?? " "), table)
            script.rows(.writeRows, UInt8(ascii: Unicode.Scalar(table) ?? " "), [[1]])
            script.commit()
        }
        func warnings(_ set: String) throws -> [Substring] {
            var undo = UndoEngine.plainSQL
            undo.transactions.included = try GTIDSet(parsing: Self.gtid + set)
            return try Self.warnings(script, undo).map { $0.prefix { $0 != "(" } }
        }
        let kept = "later changes to `shop`.`a` are not undone "
        #expect(try warnings("1") == [kept[...]])
        #expect(try warnings("1-2") == [kept[...]])
        #expect(try warnings("2") == [])
        #expect(try warnings("3-4") == [])
        #expect(try warnings("1:3") == [])
        var undo = UndoEngine.plainSQL
        undo.rows.changes = [.delete]
        script = BinlogScript()
        script.begin()
        script.table(1, "a")
        script.rows(.deleteRows, 1, isLast: false, [[1]])
        script.rows(.writeRows, 1, [[1]])
        script.commit()
        #expect(try Self.warnings(script, undo).map { $0.prefix { $0 != "(" } } == [kept[...]])
    }

    @Test("the first kept statements that may have changed the same tables later are reported")
    func keptStatements() throws {
        var script = BinlogScript()
        script.gtid()
        script.query("DELETE FROM a WHERE b=0")
        script.begin()
        script.table(1, "a")
        script.rows(.writeRows, 1, [[1]])
        script.commit()
        var undo = UndoEngine.plainSQL
        undo.transactions.included = try GTIDSet(parsing: Self.gtid + "2")
        func add(_ texts: [String]) throws -> [String] {
            for text in texts {
                script.gtid()
                script.query(text)
            }
            return try Self.warnings(script, undo)
        }
        #expect(try add(["CREATE USER x", "GRANT SELECT ON a TO x", "CREATE VIEW v AS SELECT * FROM a", "REPAIR TABLE b"]) == [])
        let others = try add(["DELETE FROM b", "INSERT INTO b VALUES (1)"])
        #expect(others.map { $0.contains("of other tables") && $0.contains("(first: DELETE FROM b (") } == [true])
        // After a GTID event.
        let position = script.bytes.count + 48
        let told = try add(["DELETE FROM A WHERE b=1", "CALL p()", "REPAIR TABLE shop.a", "DELETE FROM a", "DELETE FROM a"])
        let head = "later statements are not undone, and may have changed the same rows or their tables: "
        #expect(told.count == 2 && told[0].hasPrefix(head + "DELETE FROM A WHERE b=1 ("))
        #expect(told[0].contains("binlog.000001 at byte \(position), \(Self.gtid)9); CALL p() ("))
        #expect(told[0].hasSuffix("; and 2 more"))
    }

    @Test(
        "a kept definition of the same table is named only if rows may depend on it",
        arguments: [
            ("ALTER TABLE a COMMENT='x'", false), ("ALTER TABLE a ADD KEY (b)", false), ("CREATE INDEX i ON a (b)", false),
            ("ALTER TABLE a ADD UNIQUE KEY (b)", true), ("CREATE UNIQUE INDEX i ON a (b)", true), ("REPAIR TABLE a", true),
        ])
    func keptDefinitions(text: String, isNamed: Bool) throws {
        var script = BinlogScript.oneInsert
        script.gtid()
        script.query(text)
        var undo = UndoEngine(output: .binlog)
        undo.transactions.included = try GTIDSet(parsing: Self.gtid + "1")
        #expect(try Self.warnings(script, undo).contains { $0.hasPrefix("later statements are not undone") } == isNamed)
    }

    @Test("there is also a warning for a kept change in a compressed transaction")
    func keptPayload() throws {
        var undo = UndoEngine.rowsOnly
        (undo.output, undo.isPlain) = (.sql, true)
        // It changes shop.t, and so does the next transaction, which is compressed and kept.
        undo.transactions.included = try GTIDSet(parsing: "d3cbdedb-e555-11f1-a893-02fc00000001:11")
        let warnings = try undo.examine([Corpus.path("mysql-9.7.4-shapes.000001")]).verdict.warnings
        #expect(warnings.contains { $0.hasPrefix("later changes to `shop`.`t` are not undone") && $0.contains("02fc00000001:13)") })
    }

    private static func warnings(_ script: BinlogScript, _ undo: UndoEngine) throws -> [String] {
        let folder = try TemporaryFolder()
        return try undo.examine([try folder.write(script.bytes)]).verdict.warnings
    }

    @Test("temporal columns of MariaDB with an unknown length leave the result open")
    func undecidable() throws {
        let verdict = try UndoEngine.rowsOnly.examine([Corpus.path("rows-mariadb-10.11.000002")]).verdict
        #expect(verdict.outcome == .undecidable)
        #expect(verdict.blockers.map(\.position) == [4430])
    }

    @Test("a sequence of any type is known by the names of its columns, and its numbers are not returned")
    func sequence() throws {
        var script = BinlogScript(serverVersion: "11.8.2-MariaDB")
        script.begin()
        let names = [
            "next_not_cached_value", "minimum_value", "maximum_value", "start_value", "increment", "cache_size", "cycle_option",
            "cycle_count",
        ]
        script.table(1, "s", columns: 8, names: names)
        script.rows(.writeRows, 1, columnCount: 8, [[1, 1, 9, 1, 1, 1, 0, 0]])
        script.commit()
        let folder = try TemporaryFolder()
        let verdict = try UndoEngine(output: .binlog).examine([try folder.write(script.bytes)]).verdict
        #expect(verdict.outcome == .reversible && verdict.rowEventCount == 0)
    }

    @Test("an encrypted file is not read, and the message says so")
    func encrypted() throws {
        #expect { try UndoEngine(output: .binlog).examine([Corpus.path("mariadb-10.11.19-encrypted.000001")]) } throws: {
            ($0 as? ToolError)?.reason.contains("encrypted") == true
        }
    }
}
