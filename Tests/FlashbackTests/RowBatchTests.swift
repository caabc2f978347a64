import Common
import TestSupport
import Testing

@testable import Undo

@Suite struct RowBatchTests {
    /// The lines of the guarded SQL for the transactions of a script, without those that begin and commit them.
    private static func statements(_ script: BinlogScript) throws -> [String] {
        let text = String(decoding: try TemporaryFolder().undo(script, UndoEngine(output: .sql), isPlain: false), as: UTF8.self)
        let lines = text.split(separator: "\n").drop { !$0.hasSuffix(",autocommit=0;") }.prefix { $0 != "ROLLBACK;" }
        return lines.filter { !$0.contains("autocommit") }.map { String($0) }
    }

    /// Adds a statement for the table `a`, whose rows have a key and the price 5.
    private static func add(_ type: EventType, _ ids: ClosedRange<UInt8>, to script: inout BinlogScript, key: [UInt8] = [0]) {
        script.table(1, "a", columns: 2, names: ["id", "price"], key: key)
        script.rows(type, 1, columnCount: 2, ids.map { [$0, 5] })
    }

    private static func transaction(_ type: EventType, _ statements: [ClosedRange<UInt8>], key: [UInt8] = [0]) -> BinlogScript {
        var script = BinlogScript()
        script.begin()
        for ids in statements { add(type, ids, to: &script, key: key) }
        script.commit()
        return script
    }

    @Test("one INSERT restores the rows of several events, the last row first, and its count is checked")
    func insert() throws {
        let values = (2...21).reversed().map { "  (\($0), 5)," }
        #expect(
            try Self.statements(Self.transaction(.deleteRows, [1...10, 11...21]))
                == [#"SET @kingbus_rows=IF(@kingbus_ok,"INSERT INTO `shop`.`a` (`id`, `price`) VALUES"#] + values + [
                    #"  (1, 5)",'DO 0');"#, "PREPARE kingbus_rows FROM @kingbus_rows;", "EXECUTE kingbus_rows;",
                    "SET @kingbus_ok=ROW_COUNT()=21,@kingbus_rows=NULL;",
                ])
    }

    @Test("one DELETE removes the rows of several events, the last row first, and compares all their values")
    func delete() throws {
        let ids = (1...21).reversed()
        let list = ids.map { "\($0)" }.joined(separator: ",")
        let cases = ids.map { "  WHEN \($0) THEN `id`<=>\($0) AND `price`<=>5" }
        #expect(
            try Self.statements(Self.transaction(.writeRows, [1...10, 11...21]))
                == ["DELETE FROM `shop`.`a` WHERE `id` IN (\(list)) AND CASE `id`"] + cases
                + ["  END AND @kingbus_ok ORDER BY FIELD(`id`,\(list));"])
    }

    @Test("up to 20 rows have an INSERT each, or a DELETE for each event")
    func fewRows() throws {
        #expect(try Self.statements(Self.transaction(.deleteRows, [1...20])).map { $0.hasPrefix("INSERT") } == (1...20).map { _ in true })
        #expect(
            try Self.statements(Self.transaction(.writeRows, [1...2, 3...3])) == [
                "DELETE FROM `shop`.`a` WHERE `id`<=>3 AND `price`<=>5 AND @kingbus_ok LIMIT 1;",
                "DELETE FROM `shop`.`a` WHERE (`id`<=>1 AND `price`<=>5", "  OR `id`<=>2 AND `price`<=>5) AND ROW_COUNT()>0;",
            ])
    }

    @Test("a DELETE by a key of two columns has at most 20 rows")
    func compositeKey() throws {
        let lines = try Self.statements(Self.transaction(.writeRows, [1...41], key: [0, 1]))
        #expect(lines.indices.filter { lines[$0].hasPrefix("DELETE") } == [0, 20, 40])
    }

    @Test("a batch ends with its transaction, and before another kind of change", arguments: [true, false])
    func boundaries(isOneTransaction: Bool) throws {
        var script = BinlogScript()
        script.begin()
        Self.add(.deleteRows, 1...30, to: &script)
        if isOneTransaction {
            Self.add(.writeRows, 1...1, to: &script)
        } else {
            script.commit()
            script.begin()
        }
        Self.add(.deleteRows, 31...55, to: &script)
        script.commit()
        let ends = try Self.statements(script).filter { $0.hasPrefix("DELETE") || $0.hasPrefix("SET @kingbus_ok") }
        let delete = isOneTransaction ? ["DELETE FROM `shop`.`a` WHERE `id`<=>1 AND `price`<=>5 AND @kingbus_ok LIMIT 1;"] : []
        let (first, second) = ("SET @kingbus_ok=ROW_COUNT()=25,@kingbus_rows=NULL;", "SET @kingbus_ok=ROW_COUNT()=30,@kingbus_rows=NULL;")
        #expect(ends == [first] + delete + [second])
    }

    @Test("a large transaction is divided into statements of limited size, and loses no row")
    func size() throws {
        let lines = try Self.statements(Self.transaction(.deleteRows, Array(repeating: 100...119, count: 1000)))
        let statements = lines.split { !$0.hasPrefix("  (") }
        #expect(statements.map(\.count) == [RowBatch.maxBytes / 6, 20_000 - RowBatch.maxBytes / 6])
    }

    @Test("quotes and backslashes in names and values are escaped in the string of an INSERT")
    func escapes() throws {
        var script = BinlogScript()
        script.begin()
        script.table(1, #"a\"b"#, [.tiny("id"), .latin1Text("s")])
        script.rows(.deleteRows, 1, columnCount: 2, (1...21).map { (id: UInt8) in [id, 2] + Array(#""'"#.utf8) })
        script.commit()
        let lines = try Self.statements(script)
        #expect(lines.first?.hasSuffix(#""INSERT INTO `shop`.`a\\""b` (`id`, `s`) VALUES"#) == true)
        #expect(lines.contains(#"  (21, '""'''),"#))
    }
}
