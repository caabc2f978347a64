import BinlogInput
import Common
import TestSupport
import Testing

@testable import Undo

@Suite struct GuardedOutputTests {
    /// Adds a transaction with one event for the table `a`, which has three columns.
    private static func add(_ type: EventType, _ images: [[UInt8]], to script: inout BinlogScript, hasKey: Bool = true) {
        script.begin()
        script.table(1, "a", columns: 3, names: ["id", "price", "stock"], key: hasKey ? [0] : [])
        script.rows(type, 1, columnCount: 3, images)
        script.commit()
    }

    @Test("each statement compares what it replaces and depends on the one before it, and no statement commits unconditionally")
    func chain() throws {
        var script = BinlogScript()
        Self.add(.updateRows, [[1, 10, 5], [1, 0, 5], [2, 20, 5], [2, 20, 5], [3, 30, 5], [3, 0, 5]], to: &script)
        Self.add(.deleteRows, [[2, 20, 5]], to: &script)
        Self.add(.writeRows, [[4, 40, 5]], to: &script)
        let text = String(decoding: try TemporaryFolder().undo(script, UndoEngine(output: .sql), isPlain: false), as: UTF8.self)
        let lines = text.split(separator: "\n").map { String($0) }
        #expect(
            lines.filter { $0.contains(#/^(INSERT|UPDATE|DELETE|BEGIN|COMMIT)/#) } == [
                "DELETE FROM `shop`.`a` WHERE `id`<=>4 AND `price`<=>40 AND `stock`<=>5 AND @kingbus_ok LIMIT 1;",
                "INSERT INTO `shop`.`a` (`id`, `price`, `stock`) SELECT 2, 20, 5 FROM DUAL WHERE @kingbus_ok;",
                "UPDATE `shop`.`a` SET `price`=30 WHERE `id`<=>3 AND `price`<=>0 AND @kingbus_ok LIMIT 1;",
                "UPDATE `shop`.`a` SET `price`=10 WHERE `id`<=>1 AND `price`<=>0 AND ROW_COUNT()>0 LIMIT 1;",
            ])
        // A transaction has as many statements as a plain one, and its comment follows the commit.
        let first = try #require(lines.firstIndex { $0.hasPrefix("DELETE") })
        #expect(lines[first - 1].hasSuffix(",autocommit=0;") && lines[first + 1].hasPrefix("SET autocommit=IF(ROW_COUNT()>0,'ON',"))
        #expect(lines[first + 1].contains("; -- undone above: 1 row") && lines[first + 2] == lines[first - 1])
        #expect(!text.contains("Unknown whether"))
    }

    @Test("rows are decoded by the TABLE_MAP of their statement, whichever tables have the flag for foreign keys")
    func flagsByTurns() throws {
        var script = BinlogScript()
        let statements: [(name: String, flags: UInt8)] = [("a", 3), ("a", 1), ("a", 3), ("b", 1), ("a", 3), ("b", 3), ("a", 1)]
        for (number, statement) in statements.enumerated() {
            var mapped = BinlogScript()
            mapped.table(1, statement.name, names: ["id"], key: [0])
            var body = try #require(ReadEvent.all(mapped.bytes).last).body
            body[6] = statement.flags
            script.begin()
            script.add(.tableMap, body)
            script.table(2, "c", names: ["id"], key: [0])
            script.rows(.deleteRows, 2, isLast: false, [[UInt8(number)]])
            script.rows(.deleteRows, 1, [[UInt8(number)]])
            script.commit()
        }
        let text = String(decoding: try TemporaryFolder().undo(script, UndoEngine(output: .sql), isPlain: false), as: UTF8.self)
        let restored = text.matches(of: #/INSERT INTO `shop`.`(.)` \(`id`\) SELECT (\d)/#).map { "\($0.1)\($0.2)" }
        #expect(restored.joined(separator: " ") == "a6 c6 b5 c5 a4 c4 b3 c3 a2 c2 a1 c1 a0 c0")
    }

    @Test(
        "a deleted row without a key shows a second run only if it was not inserted, even many rows and work units earlier",
        arguments: [true, false], [1, 1 << 18])
    func restoredRow(isInserted: Bool, blockBytes: Int) throws {
        var script = BinlogScript()
        Self.add(.writeRows, [[9, 9, isInserted ? 9 : 8]], to: &script, hasKey: false)
        for _ in 0..<8 {
            Self.add(.deleteRows, [[9, 9, 9]], to: &script, hasKey: false)
            Self.add(.writeRows, [[9, 9, 9]], to: &script, hasKey: false)
        }
        for price: UInt8 in 1...3 { Self.add(.writeRows, (0..<100).map { [$0, price, 0] }, to: &script, hasKey: false) }
        Self.add(.deleteRows, [[9, 9, 9]], to: &script, hasKey: false)
        var undo = UndoEngine(output: .sql)
        (undo.blockBytes, undo.threadCount) = (blockBytes, 3)
        let text = String(decoding: try TemporaryFolder().undo(script, undo, isPlain: false), as: UTF8.self)
        #expect(text.contains("may have run before") != isInserted)
    }

    @Test("each of many tables is checked once and in order, and each check is counted", arguments: [1, 2, 4])
    func manyTables(threadCount: Int) throws {
        let names: [String] = (1000..<1300).map { "t\($0)" }
        var script = BinlogScript()
        for name in names.reversed() {
            script.begin()
            script.table(1, name, names: ["id"], key: [0])
            script.rows(.deleteRows, 1, [[1]])
            script.commit()
        }
        var undo = UndoEngine(output: .sql)
        undo.threadCount = threadCount
        let text = String(decoding: try TemporaryFolder().undo(script, undo, isPlain: false), as: UTF8.self)
        let lines = text.utf8.split(separator: UInt8(ascii: "\n")).map { String(decoding: $0, as: UTF8.self) }
        let checked: [String] = lines.filter { $0.hasPrefix("  'This table was altered") }.map { line in
            String(line.split(separator: "`")[3])
        }
        #expect(checked == names)
        let count = lines.count { $0.hasPrefix("SET @kingbus_passed=@kingbus_passed+1,") || $0.hasPrefix("SELECT @kingbus_passed+1,") }
        #expect(count > 3 * names.count && text.contains("@kingbus_passed=\(count)"))
    }

    @Test("a column that only a later row of the UPDATE has changed is restored", arguments: [0, 2])
    func laterColumn(column: Int) throws {
        var script = BinlogScript()
        var changed: [UInt8] = [2, 0, 5]
        changed[column] = 9
        Self.add(.updateRows, [[1, 10, 5], [1, 0, 5], [2, 20, 5], changed], to: &script)
        let text = String(decoding: try TemporaryFolder().undo(script, UndoEngine(output: .sql), isPlain: false), as: UTF8.self)
        #expect(text.contains(column == 0 ? "SET `id`=2, `price`=20 WHERE" : "SET `price`=20, `stock`=5 WHERE"))
    }

    @Test("the decimals of a FLOAT count only in rows in which it is restored, in any order of the rows", arguments: [false, true])
    func decimals(isReversed: Bool) throws {
        func image(_ id: UInt8, _ number: Float, _ stock: UInt8) -> [UInt8] {
            var bytes: [UInt8] = [id]
            bytes.append(littleEndian: number.bitPattern)
            return bytes + [stock]
        }
        let changed: [[UInt8]] = [image(1, 1.5, 5), image(1, 2, 5)]
        let unchanged: [[UInt8]] = [image(2, 1.125, 5), image(2, 1.125, 4)]
        var script = BinlogScript()
        script.begin()
        script.table(1, "a", [.tiny("id"), .float("price"), .tiny("stock")])
        script.rows(.updateRows, 1, columnCount: 3, isReversed ? unchanged + changed : changed + unchanged)
        script.commit()
        let text = String(decoding: try TemporaryFolder().undo(script, UndoEngine(output: .sql), isPlain: false), as: UTF8.self)
        #expect(text.contains("(NUMERIC_SCALE<1) IS NOT TRUE"))
    }

    @Test(
        "a DOUBLE needs the decimals of its longest value, in any order of the rows",
        arguments: [[0.11, 3e-23], [3e-23, 0.11]] as [[Double]])
    func longestDouble(numbers: [Double]) throws {
        var script = BinlogScript()
        script.begin()
        script.table(1, "a", [.tiny("id"), .double("price")])
        let images = numbers.enumerated().map { id, number in
            var bytes = [UInt8(id)]
            bytes.append(littleEndian: number.bitPattern)
            return bytes
        }
        script.rows(.deleteRows, 1, columnCount: 2, images)
        script.commit()
        let text = String(decoding: try TemporaryFolder().undo(script, UndoEngine(output: .sql), isPlain: false), as: UTF8.self)
        #expect(text.contains("(NUMERIC_SCALE<23) IS NOT TRUE"))
    }

    @Test("a table must be able to roll back, unless each of its transactions has one row", arguments: [[1], [2], [1, 1]], [false, true])
    func withoutRollback(rowsOfEvents: [UInt8], isOneTransaction: Bool) throws {
        var script = BinlogScript()
        for (event, count) in rowsOfEvents.enumerated() {
            if event == 0 || !isOneTransaction { script.begin() }
            script.table(1, "a", columns: 3, names: ["id", "price", "stock"], key: [0, 1])
            script.rows(.writeRows, 1, columnCount: 3, (0..<count).map { [UInt8(event), $0, 5] })
            if event == rowsOfEvents.count - 1 || !isOneTransaction { script.query("COMMIT") }
        }
        let text = String(decoding: try TemporaryFolder().undo(script, UndoEngine(output: .sql), isPlain: false), as: UTF8.self)
        #expect(text.contains("cannot roll back") == (rowsOfEvents == [2] || rowsOfEvents == [1, 1] && isOneTransaction))
    }

    @Test(
        "binlog output is refused only if it would overwrite a later change of the same row", arguments: [true, false], [1, 2] as [UInt8])
    func laterChange(hasKey: Bool, id: UInt8) throws {
        var script = BinlogScript()
        Self.add(.updateRows, [[1, 0, 5], [1, 10, 5]], to: &script, hasKey: hasKey)
        let start = script.bytes.count
        Self.add(.updateRows, [[1, 10, 5], [1, 0, 5]], to: &script, hasKey: hasKey)
        let stop = script.bytes.count
        Self.add(.updateRows, [[id, 0, 5], [id, 0, 4]], to: &script, hasKey: hasKey)
        var undo = UndoEngine(output: .binlog)
        (undo.startPosition, undo.stopPosition) = (UInt64(start), UInt64(stop))
        let folder = try TemporaryFolder()
        let verdict = try undo.examine([folder.write(script.bytes)]).verdict
        #expect(verdict.blockers.map { $0.gtid?.suffix(2) } == (id == 1 ? [":3"] : []))
        #expect(verdict.warnings.isEmpty)
    }

    @Test(
        "binlog output is refused after a statement without row images for the same table",
        arguments: [
            ("UPDATE a SET c=1", true), ("UPDATE mysql.b SET c=1", false), ("INSERT a SET c=1", false),
            ("INSERT a SET c=1 ON DUPLICATE KEY UPDATE c=2", true),
        ])
    func laterStatement(text: String, isRefused: Bool) throws {
        var script = BinlogScript.oneInsert
        var undo = UndoEngine(output: .binlog)
        undo.stopPosition = UInt64(script.bytes.count)
        script.gtid()
        script.query(text)
        let folder = try TemporaryFolder()
        #expect(try undo.examine([folder.write(script.bytes)]).verdict.outcome == (isRefused ? .irreversible : .reversible))
    }

    @Test("binlog output lets the server check the parent of a restored row only if later changes are kept", arguments: [true, false])
    func parent(keepsLater: Bool) throws {
        var script = BinlogScript()
        Self.add(.deleteRows, [[1, 10, 5]], to: &script)
        var undo = UndoEngine(output: .binlog)
        if keepsLater { undo.stopPosition = UInt64(script.bytes.count) }
        Self.add(.deleteRows, [[2, 20, 5]], to: &script)
        let restored = try #require(ReadEvent.all(TemporaryFolder().undo(script, undo)).last { $0.header.type == .writeRows })
        #expect(RowsEvent.Flags(rawValue: restored.rowFlags).contains(.noForeignKeyChecks) != keepsLater)
    }

    @Test("an UPDATE that has changed only the encoding of a JSON value gets no statement")
    func sameDocument() throws {
        var script = BinlogScript()
        script.begin()
        script.table(1, "t", [.tiny("id"), .json("j")])
        let (empty, null, truth): ([UInt8], [UInt8], [UInt8]) = ([0, 0, 0, 0], [2, 0, 0, 0, 4, 0], [2, 0, 0, 0, 4, 1])
        script.rows(.updateRows, 1, columnCount: 2, [[1] + empty, [1] + null, [2] + null, [2] + truth])
        script.commit()
        let text = String(decoding: try TemporaryFolder().undo(script, UndoEngine(output: .sql), isPlain: false), as: UTF8.self)
        #expect(text.split(separator: "\n").filter { $0.hasPrefix("UPDATE") }.map { $0.contains("`id`<=>2") } == [true])
    }

    @Test("the flag of a logged cascade does not count as foreign_key_checks=0", arguments: [true, false])
    func loggedCascade(isUnchecked: Bool) throws {
        let flags: RowsEvent.Flags = [.showsCascades, .noForeignKeyChecks]
        var script = BinlogScript()
        script.begin()
        script.table(1, "parent")
        script.table(2, "child")
        script.rows(.deleteRows, 2, isLast: false, flags: flags.rawValue, [[1]])
        script.rows(.deleteRows, 1, flags: (isUnchecked ? flags : .showsCascades).rawValue, [[1]])
        script.commit()
        let (undo, folder) = (UndoEngine(output: .binlog), try TemporaryFolder())
        #expect(try undo.summary(undo.examine([folder.write(script.bytes)]).plan).hasUncheckedRows == isUnchecked)
    }

    @Test(
        "a deleted row without a key is not restored if it was inserted again", arguments: [UndoEngine.Output.sql, .binlog],
        [1, 2] as [UInt8])
    func insertedAgain(output: UndoEngine.Output, id: UInt8) throws {
        var script = BinlogScript()
        Self.add(.deleteRows, [[1, 10, 5]], to: &script, hasKey: false)
        var undo = UndoEngine(output: output)
        undo.stopPosition = UInt64(script.bytes.count)
        Self.add(.writeRows, [[id, 10, 5]], to: &script, hasKey: false)
        let folder = try TemporaryFolder()
        #expect(try undo.examine([folder.write(script.bytes)]).verdict.outcome == (id == 1 ? .irreversible : .reversible))
    }

    @Test("binlog output is refused if a later change of the same row follows a RENAME or ALTER", arguments: [true, false])
    func alteredBetween(isRenamed: Bool) throws {
        var script = BinlogScript()
        script.begin()
        script.table(1, "a", columns: 2)
        script.rows(.updateRows, 1, columnCount: 2, [[1, 10], [1, 0]])
        script.commit()
        var undo = UndoEngine(output: .binlog)
        undo.stopPosition = UInt64(script.bytes.count)
        script.gtid()
        script.query(isRenamed ? "RENAME TABLE a TO b" : "ALTER TABLE a ADD n tinyint NOT NULL")
        let added: [UInt8] = isRenamed ? [] : [0]
        script.begin()
        script.table(2, isRenamed ? "b" : "a", columns: 2 + added.count)
        script.rows(.updateRows, 2, columnCount: 2 + added.count, [[1, 0] + added, [1, 7] + added])
        script.commit()
        let folder = try TemporaryFolder()
        #expect(try undo.examine([folder.write(script.bytes)]).verdict.blockers.map(\.obstacle.isOfLaterChange) == [true])
    }

    @Test("binlog output is refused if a filter keeps a later change of the same row", arguments: [1, 2] as [UInt8])
    func filteredChange(id: UInt8) throws {
        var script = BinlogScript()
        Self.add(.writeRows, [[1, 10, 5]], to: &script)
        Self.add(.updateRows, [[id, 10, 5], [id, 10, 4]], to: &script)
        var undo = UndoEngine(output: .binlog)
        undo.rows.changes = [.insert]
        let folder = try TemporaryFolder()
        #expect(try undo.examine([folder.write(script.bytes)]).verdict.outcome == (id == 1 ? .irreversible : .reversible))
    }
}
