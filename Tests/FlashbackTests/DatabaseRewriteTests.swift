import BinlogInput
import Common
import TestSupport
import Testing

@testable import Undo

/// `--rewrite-db`.
@Suite struct DatabaseRewriteTests {
    private static func undo(_ output: UndoEngine.Output, _ rules: String...) throws -> UndoEngine {
        var undo = UndoEngine(output: output)
        undo.rewrite = try DatabaseRewrite(parsing: rules)
        return undo
    }

    private static var script: BinlogScript {
        var script = BinlogScript()
        script.begin()
        script.table(1, "a", names: ["id"], key: [0])
        script.table(2, "b", database: "other", names: ["id"], key: [0])
        script.rows(.writeRows, 1, isLast: false, [[1]])
        script.rows(.deleteRows, 2, isLast: false, [[2]])
        script.rows(.deleteRows, 1, [[3]])
        script.commit()
        return script
    }

    @Test("a binlog has the new names in valid events, wherever blocks begin", arguments: [1, BlockList.defaultBlockBytes])
    func binlog(blockBytes: Int) throws {
        let folder = try TemporaryFolder()
        var undo = try Self.undo(.binlog, "shop->a longer name", "other->x")
        undo.blockBytes = blockBytes
        _ = try folder.undo(Self.script, undo)
        // Reading checks lengths, positions and checksums.
        let changes = try RowChanges.read(folder.path("undo")).transactions.flatMap(\.self).flatMap(\.self)
        #expect(changes.map(\.table) == ["a longer name.a", "x.b", "a longer name.a"])
        #expect(changes.map(\.after) == [["3"], ["2"], nil])
    }

    @Test("two databases can change their names")
    func sql() throws {
        let folder = try TemporaryFolder()
        let text = String(decoding: try folder.undo(Self.script, Self.undo(.sql, "shop->other", "other->shop")), as: UTF8.self)
        #expect(
            text.split(separator: "\n").filter { $0.hasPrefix("INSERT") || $0.hasPrefix("DELETE") } == [
                "INSERT INTO `other`.`a` (`id`) VALUES (3);", "INSERT INTO `shop`.`b` (`id`) VALUES (2);",
                "DELETE FROM `other`.`a` WHERE `id`<=>1 LIMIT 1;",
            ])
    }

    @Test("filters use the new name")
    func filters() throws {
        let folder = try TemporaryFolder()
        var undo = try Self.undo(.binlog, "shop->copy")
        undo.rows.databases = [Glob("copy")]
        #expect(try ReadEvent.shape(folder.undo(Self.script, undo)).contains("write 1"))
        undo.rows.databases = [Glob("shop")]
        #expect(try undo.examine([folder.write(Self.script.bytes)]).verdict.rowEventCount == 0)
    }

    @Test("a rule that differs from a database only by letter case is refused, and one that matches none causes a warning")
    func unmet() throws {
        let folder = try TemporaryFolder()
        let input = try folder.write(Self.script.bytes)
        #expect { try Self.undo(.binlog, "SHOP->copy").examine([input]) } throws: { ($0 as? ToolError)?.code == .usage }
        let warnings = try Self.undo(.binlog, "shpo->copy").examine([input]).verdict.warnings
        #expect(warnings.contains { $0.contains("no changes were found in the database `shpo`") })
    }

    @Test("a schema may have the old names or the new ones")
    func schema() throws {
        var script = BinlogScript()
        script.begin()
        script.table(1, "a")
        script.rows(.deleteRows, 1, [[3]])
        script.commit()
        let folder = try TemporaryFolder()
        for (schema, column) in [
            ("CREATE TABLE shop.a (v tinyint)", "v"), ("CREATE TABLE copy.a (w tinyint)", "w"),
            ("CREATE TABLE shop.a (v tinyint); CREATE TABLE copy.a (w tinyint)", "w"),
        ] {
            var undo = try Self.undo(.sql, "shop->copy")
            let path = try folder.write(Array(schema.utf8), "schema.sql")
            undo.schema = try SchemaStore(path, passwordFile: nil, tool: "", rewrite: undo.rewrite, logLine: { _ in })
            let text = String(decoding: try folder.undo(script, undo), as: UTF8.self)
            #expect(text.contains("INSERT INTO `copy`.`a` (`\(column)`) VALUES (3);"))
        }
    }
}
