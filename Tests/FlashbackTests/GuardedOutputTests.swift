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
        #expect(lines[first + 2].hasPrefix("-- undone above: 1 row") && lines[first + 3] == lines[first - 1])
        #expect(!text.contains("Unknown whether"))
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
