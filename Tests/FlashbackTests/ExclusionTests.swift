import ArgumentParser
import BinlogInput
import Common
import TestSupport
import Testing

@testable import Undo

/// `--exclude-table` and `--exclude-database`.
@Suite struct ExclusionTests {
    private static func undo(_ arguments: String...) throws -> UndoEngine {
        var undo = UndoEngine(output: .binlog)
        undo.rows = try FilterOptions.parse(arguments).rows()
        return undo
    }

    @Test("changes of a table that is left out are kept, and its DDL does not prevent the undoing")
    func tables() throws {
        var script = BinlogScript()
        script.begin()
        script.table(1, "a")
        script.rows(.writeRows, 1, [[1]])
        script.table(2, "audit")
        script.rows(.writeRows, 2, [[2]])
        script.commit()
        script.gtid()
        script.query("ALTER TABLE audit ADD v INT")
        let folder = try TemporaryFolder()
        #expect(
            try ReadEvent.shape(folder.undo(script, Self.undo("--exclude-table", "audit"))) == ["begin", "map 1", "delete 1 end", "commit"])
        #expect(throws: Refused.self) { try folder.undo(script, Self.undo("--exclude-table", "a")) }
        #expect(throws: Refused.self) { try folder.undo(script, Self.undo("--exclude-database", "other")) }
        let nothing = try Self.undo("--exclude-database", "shop").examine([folder.write(script.bytes)]).verdict
        #expect(nothing.outcome == .reversible && nothing.rowEventCount == 0)
    }

    @Test(
        "a table is not undone if a pattern misses it only by letter case or spaces",
        arguments: [
            ["--exclude-table", "A"], ["--exclude-table", "Shop.a*"], ["--exclude-table", "a ,b"], ["--exclude-database", "SHOP"],
        ])
    func misspelt(arguments: [String]) throws {
        var undo = UndoEngine(output: .binlog)
        undo.rows = try FilterOptions.parse(arguments).rows()
        let folder = try TemporaryFolder()
        let path = try folder.write(BinlogScript.oneInsert.bytes)
        let error = #expect(throws: ToolError.self) { try undo.examine([path]) }
        #expect(error?.code == .usage && error?.reason.contains("does not exclude `shop`.`a`") == true)
    }

    @Test("two tables whose names differ only by letter case can be told apart")
    func twins() throws {
        var script = BinlogScript.oneInsert
        script.begin()
        script.table(2, "A")
        script.rows(.writeRows, 2, [[2]])
        script.commit()
        let folder = try TemporaryFolder()
        #expect(
            try ReadEvent.shape(folder.undo(script, Self.undo("--exclude-table", "A"))) == ["begin", "map 1", "delete 1 end", "commit"])
    }

    @Test(
        "there is a warning for a filter that matches nothing",
        arguments: [
            (["--exclude-table", "b"], "--exclude-table b matches no table"), (["--gtid", ""], "--gtid is empty"),
            (
                ["--exclude-gtid", "00000000-0000-0001-0000-000000000002:2"],
                "--exclude-gtid 00000000-0000-0001-0000-000000000002:2 matches no transaction"
            ),
            (["--server-id", "2"], "--server-id 2 matches no transaction"), (["--type", "delete"], "--type delete selects nothing"),
            (["--stop-position", "4"], "the filters select no transaction"),
        ])
    func idle(arguments: [String], warning: String) throws {
        let filters = try FilterOptions.parse(arguments)
        var undo = UndoEngine(output: .binlog, transactions: try filters.transactions(), rows: try filters.rows())
        undo.stopPosition = filters.stopPosition
        let folder = try TemporaryFolder()
        let warnings = try undo.examine([folder.write(BinlogScript.oneInsert.bytes)]).verdict.warnings
        #expect(warnings.count == 1 && warnings.allSatisfy { $0.contains(warning) }, "\(warnings)")
    }

    @Test("there is a warning for restored rows that may have lost their parents")
    func orphans() throws {
        var script = BinlogScript()
        script.begin()
        script.table(1, "items")
        script.rows(.deleteRows, 1, [[1]])
        script.table(2, "orders")
        script.rows(.deleteRows, 2, [[1]])
        script.commit()
        let schema = """
            CREATE TABLE shop.orders (id tinyint, PRIMARY KEY (id)); USE shop;
            CREATE TABLE items (o tinyint, CONSTRAINT fk FOREIGN KEY (o) REFERENCES orders (id));
            """
        func warnings(_ arguments: String...) throws -> [String] {
            var undo = UndoEngine.plainSQL
            undo.rows = try FilterOptions.parse(arguments).rows()
            let database = DatabaseSchema(tables: try TableSchema.tables(parsing: Array(schema.utf8)), knowsForeignKeys: true)
            undo.schema = SchemaStore(database, of: "mysql://db", isLive: true, logLine: { _ in })
            let folder = try TemporaryFolder()
            let verdict = try undo.examine([folder.write(script.bytes)]).verdict
            return verdict.warnings.filter { $0.contains("rows that no longer exist (`fk`)") }
        }
        #expect(try warnings("--exclude-table", "orders").count == 1)
        #expect(try warnings("--table", "items").count == 1)
        #expect(try warnings("--exclude-table", "items").isEmpty)
        #expect(try warnings().isEmpty)
    }
}
