import BinlogInput
import Common
import TestSupport
import Testing

@testable import Undo

/// `--where`: only matching rows are undone.
@Suite struct WhereTests {
    private static func undo(_ conditions: String..., output: UndoEngine.Output = .binlog) throws -> UndoEngine {
        var undo = UndoEngine(output: output)
        undo.rows.conditions = try conditions.map { try RowCondition(parsing: $0) }
        return undo
    }

    private static var changes: BinlogScript {
        var script = BinlogScript()
        script.begin()
        script.table(1, "a", columns: 2, names: ["id", "v"], key: [0])
        script.rows(.writeRows, 1, isLast: false, columnCount: 2, [[1, 10], [2, 20], [3, 10]])
        script.rows(.deleteRows, 1, columnCount: 2, [[4, 20]])
        script.commit()
        script.begin()
        script.table(2, "b", columns: 1, names: ["id"])
        script.rows(.writeRows, 2, [[10]])
        script.commit()
        script.begin()
        script.table(1, "a", columns: 2, names: ["id", "v"], key: [0])
        script.rows(.updateRows, 1, columnCount: 2, [[1, 10], [1, 30], [2, 20], [2, 10], [5, 5], [5, 6]])
        script.commit()
        return script
    }

    @Test("a table whose labels are unknown is not passed over")
    func unknownLabels() throws {
        var script = BinlogScript()
        for (id, name, labels) in [(1, "a", ["open", "paid"]), (2, "b", [])] as [(UInt8, String, [String])] {
            script.begin()
            script.table(id, name, [.tiny("id"), .enumeration("state", labels)])
            script.rows(.writeRows, id, columnCount: 2, [[1, 2]])
            script.commit()
        }
        let folder = try TemporaryFolder()
        let inputs = [try folder.write(script.bytes)]
        var undo = try Self.undo("state=paid")
        let verdict = try undo.examine(inputs).verdict
        #expect(verdict.outcome == .undecidable && verdict.warnings.contains { $0.contains("shop.b was not searched") })
        undo = try Self.undo("state=paid")
        undo.rows.excludedTables = [TablePattern("b")]
        #expect(try undo.examine(inputs).verdict.outcome == .reversible)
    }

    @Test("a row without columns is refused, and bytes after it do no harm")
    func rowWithoutColumns() throws {
        var script = BinlogScript()
        script.begin()
        script.table(1, "a", columns: 2, names: ["id", "v"], key: [0])
        script.rows(.writeRows, 1, columnCount: 2, columns: [0], [])
        script.commit()
        for _ in 0..<20 {
            script.begin()
            script.table(1, "a", columns: 2, names: ["id", "v"], key: [0])
            script.rows(.writeRows, 1, columnCount: 2, [[1, 10]])
            script.commit()
        }
        var undo = try Self.undo("v=10")
        undo.blockBytes = 1
        let folder = try TemporaryFolder()
        #expect(try undo.examine([folder.write(script.bytes)]).verdict.outcome == .irreversible)
    }

    @Test("rows with a matching before or after image are undone, in whole statements, with a warning about the other rows")
    func rows() throws {
        for blockBytes in [1, BlockList.defaultBlockBytes] {
            let folder = try TemporaryFolder()
            var undo = try Self.undo("v=10")
            undo.blockBytes = blockBytes
            let bytes = try folder.undo(Self.changes, undo)
            let changes = try RowChanges.read(folder.path("undo")).transactions.flatMap { $0 }
            #expect(
                changes == [
                    [
                        RowChange(table: "shop.a", before: ["2", "10"], after: ["2", "20"]),
                        RowChange(table: "shop.a", before: ["1", "30"], after: ["1", "10"]),
                    ],
                    [
                        RowChange(table: "shop.a", before: ["3", "10"], after: nil),
                        RowChange(table: "shop.a", before: ["1", "10"], after: nil),
                    ],
                ])
            #expect(try ReadEvent.shape(bytes) == ["begin", "map 1", "update 1 end", "commit", "begin", "map 1", "delete 1 end", "commit"])
            let verdict = try undo.examine([folder.write(Self.changes.bytes)]).verdict
            #expect(verdict.transactionCount == 2 && verdict.rowEventCount == 2)
            #expect(
                verdict.warnings == [
                    "only some of the changes are undone: --where does not select all rows of `shop`.`a`"
                ])
        }
    }

    @Test(
        "only rows that match a whole expression are undone",
        arguments: [
            ("v=10 AND id=2", [["2", "10"]]), ("(V=30 OR id=2) AND NOT v=20", [["2", "10"], ["1", "30"]]),
            ("a.v IN (10, 11) AND id BETWEEN 2 AND 2", [["2", "10"]]),
        ])
    func expression(condition: String, expected: [[String]]) throws {
        let folder = try TemporaryFolder()
        _ = try folder.undo(Self.changes, Self.undo(condition))
        let rows = try RowChanges.read(folder.path("undo")).transactions.flatMap { $0.flatMap { $0 } }
        #expect(rows.map(\.before) == expected)
    }

    @Test("if --where does not fit any table, this is an error before anything is written", arguments: ["v=x", "id=1 AND w=2"])
    func refused(condition: String) throws {
        let folder = try TemporaryFolder()
        let path = try folder.write(Self.changes.bytes)
        #expect { try Self.undo(condition).examine([path]) } throws: { ($0 as? ToolError)?.code == .usage }
    }

    @Test("sql undoes the same rows")
    func sql() throws {
        let folder = try TemporaryFolder()
        let text = String(decoding: try folder.undo(Self.changes, Self.undo("id>1", "v=10", output: .sql)), as: UTF8.self)
        #expect(
            text.split(separator: "\n").filter { ["INSERT", "UPDATE", "DELETE"].contains($0.prefix(6)) } == [
                "UPDATE `shop`.`a` SET `v`=20 WHERE `id`<=>2 LIMIT 1;", "DELETE FROM `shop`.`a` WHERE `id`<=>3 LIMIT 1;",
            ])
    }

    @Test("there is no warning if all rows of a table match, or none")
    func allOrNone() throws {
        let folder = try TemporaryFolder()
        let path = try folder.write(Self.changes.bytes)
        #expect(try Self.undo("id>0").examine([path]).verdict.warnings.isEmpty)
        let none = try Self.undo("v=99").examine([path]).verdict
        #expect(none.outcome == .reversible && none.transactionCount == 0 && none.warnings == ["no row matches --where"])
    }

    @Test("rows that can be compared only with a schema leave the result open")
    func untoldLength() throws {
        var script = BinlogScript(serverVersion: "10.11.19-MariaDB-log")
        script.begin()
        script.table(1, "a", of: .dateTime, names: ["at"])
        script.rows(.writeRows, 1, [[1, 2, 3, 4, 5, 6, 7]])
        script.commit()
        let folder = try TemporaryFolder()
        let verdict = try Self.undo("at='2026-01-02'").examine([folder.write(script.bytes)]).verdict
        #expect(verdict.outcome == .undecidable)
        #expect(verdict.blockers.map { $0.reason.contains("mysql56_temporal_format=OFF") } == [true])
    }

    @Test("if the names of columns are not known, a name leaves the result open, and a number works")
    func nameless() throws {
        var script = BinlogScript()
        script.begin()
        script.table(1, "a", columns: 2)
        script.rows(.writeRows, 1, columnCount: 2, [[1, 10], [2, 20]])
        script.commit()
        let folder = try TemporaryFolder()
        let path = try folder.write(script.bytes)
        let open = try Self.undo("v=10").examine([path]).verdict
        #expect(open.outcome == .undecidable && open.blockers.map { $0.reason.contains("--where requires the column names") } == [true])
        var described = try Self.undo("v=10")
        let tables = try TableSchema.tables(parsing: Array("CREATE TABLE shop.a (id tinyint, v tinyint)".utf8))
        described.schema = SchemaStore(
            DatabaseSchema(tables: tables, knowsForeignKeys: true), of: "schema", isLive: true, logLine: { _ in })
        for undo in [described, try Self.undo("@2=10")] {
            #expect(try undo.examine([path]).verdict.outcome == .reversible)
            try undo.undo([path], to: folder.path("undo"))
            #expect(try RowChanges.read(folder.path("undo")).transactions.flatMap { $0.flatMap { $0.map(\.before) } } == [["1", "10"]])
        }
    }

    @Test("incomplete images are an obstacle for rows that match, or may match")
    func images() throws {
        var script = BinlogScript()
        script.begin()
        script.table(1, "a", columns: 2, names: ["id", "v"])
        script.rows(.deleteRows, 1, isLast: false, columnCount: 2, columns: [0b01], [[1]])
        script.rows(.deleteRows, 1, columnCount: 2, columns: [0b01], [[2]])
        script.commit()
        let folder = try TemporaryFolder()
        let path = try folder.write(script.bytes)
        let found = try Self.undo("id=2").examine([path]).verdict
        #expect(
            found.blockers.map(\.reason) == ["the row image of a DELETE from `shop`.`a` is missing `v`: binlog_row_image was not FULL"])
        #expect(found.blockers.map(\.gtid) == ["00000000-0000-0001-0000-000000000002:1"])
        #expect(try Self.undo("id=3").examine([path]).verdict.outcome == .reversible)
        let untold = try Self.undo("v=2").examine([path]).verdict
        #expect(
            untold.blockers.count == 2 && untold.blockers.allSatisfy { $0.reason.contains("does not contain `v`, which --where requires") })
    }
}
