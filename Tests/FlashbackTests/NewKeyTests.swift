import ArgumentParser
import BinlogInput
import Common
import TestSupport
import Testing

@testable import Undo
@testable import flashback

/// `--no-primary-key`.
@Suite struct NewKeyTests {
    private static func undo(_ schema: String? = nil) throws -> UndoEngine {
        var undo = UndoEngine(output: .sql)
        undo.givesNewKeys = true
        undo.rows.changes = [.delete]
        undo.schema = try schema.map { text in
            let database = DatabaseSchema(tables: try TableSchema.tables(parsing: Array(text.utf8)), knowsForeignKeys: true)
            return SchemaStore(database, of: "mysql://db", isLive: true, logLine: { _ in })
        }
        return undo
    }

    /// Deletes two rows.
    private static func script(names: [String] = ["v", "id"], key: [UInt8], of type: ColumnType = .tiny) -> BinlogScript {
        var script = BinlogScript()
        script.begin()
        script.table(1, "a", columns: 2, of: type, names: names, key: key)
        script.rows(.deleteRows, 1, columnCount: 2, [[1, 2], [3, 4]])
        script.commit()
        return script
    }

    @Test("rows come back without their keys, and the server gives them new ones or refuses")
    func keys() throws {
        let folder = try TemporaryFolder()
        for (script, schema) in [
            (Self.script(key: [1]), nil), (Self.script(names: [], key: []), "CREATE TABLE shop.a (v tinyint, id tinyint PRIMARY KEY)"),
        ] {
            let text = String(decoding: try folder.undo(script, Self.undo(schema)), as: UTF8.self)
            #expect(
                text.split(separator: "\n").filter { $0.hasPrefix("INSERT") } == [
                    "INSERT INTO `shop`.`a` (`v`, `id`) VALUES (3, NULL);", "INSERT INTO `shop`.`a` (`v`, `id`) VALUES (1, NULL);",
                ])
        }
    }

    @Test("a key that is not a single integer, or that others refer to, is an obstacle")
    func refused() throws {
        let folder = try TemporaryFolder()
        func blockers(_ script: BinlogScript, _ schema: String? = nil) throws -> [String] {
            try Self.undo(schema).examine([folder.write(script.bytes)]).verdict.blockers.map(\.reason)
        }
        for script in [Self.script(key: []), Self.script(key: [0, 1]), Self.script(key: [0], of: .year)] {
            #expect(try blockers(script).map { $0.contains("requires a primary key of one integer column") } == [true])
        }
        let child = """
            CREATE TABLE shop.a (v tinyint, id tinyint PRIMARY KEY); USE shop;
            CREATE TABLE c (p tinyint, CONSTRAINT fk FOREIGN KEY (p) REFERENCES a (id));
            """
        #expect(try blockers(Self.script(key: [1]), child).map { $0.contains("`shop`.`c` references `id` of `shop`.`a`") } == [true])
    }

    @Test("it is only for sql and for deleted rows", .enabled(if: runsAllTests))
    func arguments() {
        func isTaken(_ arguments: String...) -> Bool { (try? Flashback.parse(["--no-primary-key"] + arguments + ["binlog.000012"])) != nil }
        #expect(isTaken("--type", "delete"))
        #expect(!isTaken())
        #expect(!isTaken("--type", "delete,update"))
        #expect(!isTaken("--type", "delete", "--output", "binlog"))
        #expect(!isTaken("--type", "delete", "--whole-rows", "--repair", "mysql://admin@db1"))
    }
}
