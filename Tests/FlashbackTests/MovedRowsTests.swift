import BinlogInput
import Common
import TestSupport
import Testing

@testable import Undo

/// Changes of tables whose rows were copied or moved to another table later.
@Suite struct MovedRowsTests {
    private static let undone = "UPDATE `shop`.`a` SET `v`=10 WHERE `id`<=>1 LIMIT 1;"
    private static let ghost = ["CREATE TABLE _a_gho LIKE a", "rows _a_gho", "rows _a_ghc", "RENAME TABLE a TO _a_del, _a_gho TO a"]

    /// Undoes all row changes: an UPDATE in `a`, and the INSERTs after it.
    ///
    /// - Parameter later: Statements. `rows x` stands for an INSERT into the table `x`.
    /// - Returns: The statements that undo them or the obstacles, and the warnings. Both are without places.
    private static func result(
        _ later: [String], schema: String? = nil, change: (inout UndoEngine) -> Void = { _ in }
    ) throws -> (lines: [String], warnings: [String]) {
        var script = BinlogScript()
        script.begin()
        script.table(1, "a", [.tiny("id"), .tiny("v")])
        script.rows(.updateRows, 1, columnCount: 2, [[1, 10], [1, 20]])
        script.commit()
        for (id, text) in zip(UInt8(2)..., later) {
            guard text.hasPrefix("rows ") else {
                script.gtid()
                script.query(text)
                continue
            }
            script.begin()
            script.table(id, String(text.dropFirst("rows ".count)), [.tiny("id"), .tiny("v")])
            script.rows(.writeRows, id, columnCount: 2, [[1, 20]])
            script.commit()
        }
        var undo = UndoEngine.rowsOnly
        (undo.output, undo.isPlain) = (.sql, true)
        if let schema {
            let database = DatabaseSchema(tables: try TableSchema.tables(parsing: Array(schema.utf8)), knowsForeignKeys: true)
            undo.schema = SchemaStore(database, of: "today", isLive: true, logLine: { _ in })
        }
        change(&undo)
        let folder = try TemporaryFolder()
        let (plan, verdict) = try undo.examine([folder.write(script.bytes)])
        func plain(_ text: String) -> String { text.replacing(#/ \(/\S+ at byte [^)]*\)/#, with: "") }
        guard verdict.outcome == .reversible else { return (verdict.blockers.map { plain($0.reason) }, []) }
        try undo.write(plan, to: folder.path("undo"))
        let lines = String(decoding: try folder.bytes("undo"), as: UTF8.self).split(separator: "\n").map { String($0) }
        return (lines.filter { ["INSERT", "UPDATE", "DELETE"].contains($0.prefix(6)) }, verdict.warnings.map(plain))
    }

    @Test(
        "the rows that a tool has written to its own tables are left out",
        arguments: [nil, "CREATE TABLE shop.a (id tinyint PRIMARY KEY, v tinyint)"])
    func shadows(schema: String?) throws {
        let triggered = [
            "CREATE TABLE _a_new (id TINYINT PRIMARY KEY, v TINYINT)",
            "CREATE TRIGGER pt_osc_shop_a_del AFTER DELETE ON a FOR EACH ROW DELETE IGNORE FROM _a_new WHERE id <=> OLD.id", "rows _a_new",
            "RENAME TABLE a TO _a_old, _a_new TO a", "DROP TABLE _a_old",
        ]
        for (later, shadow) in [(Self.ghost, "_a_gho"), (Array(Self.ghost.dropLast()), "_a_ghc"), (triggered, "_a_new")] {
            let (lines, warnings) = try Self.result(later, schema: schema)
            #expect(lines == [Self.undone])
            #expect(warnings.contains { $0.hasPrefix("changes to `shop`.`\(shadow)` are skipped") }, "\(warnings)")
        }
    }

    @Test("changes between two online schema changes are not taken for copies")
    func betweenSwaps() throws {
        let swap = Self.ghost + ["DROP TABLE _a_del"]
        #expect(try Self.result(swap + ["rows a"] + swap).lines == ["DELETE FROM `shop`.`a` WHERE `id`<=>1 LIMIT 1;", Self.undone])
    }

    @Test("a rewind takes the rows of a shadow table back, too")
    func rewind() throws {
        let lines = try Self.result(Array(Self.ghost.prefix(2))) { $0.mode = .rewind(.selectedTransactions) }.lines
        #expect(lines == ["DELETE FROM `shop`.`_a_gho` WHERE `id`<=>1 LIMIT 1;", Self.undone])
    }

    @Test("the rows of a copy that the user has named are refused, until they are left out")
    func namedCopy() throws {
        let later = ["CREATE TABLE b LIKE a", "rows b", "RENAME TABLE a TO old, b TO a"]
        #expect(
            try Self.result(later) { $0.hints.copied = [TablePattern("shop.a")] }.lines == [
                "the rows of `shop`.`b` were copied from the table that it replaced: \(later[2]); exclude them with --exclude-table shop.b"
            ])
        let spared = try Self.result(later) { undo in
            undo.hints.copied = [TablePattern("shop.a")]
            undo.rows.excludedTables = [TablePattern("shop.b")]
        }
        #expect(spared.lines == [Self.undone])
    }

    @Test("the rows that fill a copy after its swap are refused, also if no earlier change of the table is selected")
    func filledAfterSwap() throws {
        let later = ["RENAME TABLE b TO old", "CREATE TABLE b LIKE old", "rows b"]
        let lines = try Self.result(later) { $0.hints.copied = [TablePattern("shop.b")] }.lines
        #expect(lines.count == 1 && lines[0].hasPrefix("rows inserted into `shop`.`b` may have been copied"), "\(lines)")
    }

    @Test("a warning names the table that is changed, if another one has the old name")
    func reusedName() throws {
        let later = ["RENAME TABLE a TO old", "CREATE TABLE a LIKE old"]
        let (lines, warnings) = try Self.result(later)
        #expect(lines == [Self.undone.replacing("`a`", with: "`old`")])
        #expect(warnings.count == 1 && warnings[0].hasPrefix("changes to `shop`.`a` are undone in `shop`.`old`"), "\(warnings)")
        #expect(try Self.result(later) { $0.hints.copied = [TablePattern("a")] } == ([Self.undone], []))
        #expect(try Self.result([later[0]]).warnings == [])
    }

    @Test("a later statement about partitions does not hide that rows were exchanged or removed")
    func exchanged() throws {
        let dropping = "ALTER TABLE a DROP PARTITION p"
        for exchange in ["ALTER TABLE a EXCHANGE PARTITION p WITH TABLE x", "ALTER TABLE x EXCHANGE PARTITION p WITH TABLE a"] {
            let lines = try Self.result([exchange, dropping]).lines
            #expect(lines.count == 1 && lines[0].hasPrefix("the changed rows of `shop`.`a` may be in another table now: \(exchange)"))
            #expect(try Self.result([exchange]) { $0.mode = .apply }.lines == [Self.undone])
        }
        #expect(try Self.result(["TRUNCATE a", dropping]).lines == ["`shop`.`a` was emptied after the change: TRUNCATE a"])
    }

    @Test("a database with a new name is found in a statement that uses another letter case")
    func rewrittenCase() throws {
        let rewrite = try DatabaseRewrite(parsing: ["shop->copy"])
        for (ignoresCase, table) in [(true, "b"), (false, "a")] {
            let lines = try Self.result(["RENAME TABLE Shop.a TO shop.b"]) { undo in
                undo.rewrite = rewrite
                undo.hints.ignoresCase = ignoresCase
            }.lines
            #expect(lines == [Self.undone.replacing("`shop`.`a`", with: "`copy`.`\(table)`")])
        }
    }

    @Test("foreign keys are found for a table that was renamed, or that they name in another letter case", arguments: ["b", "B"])
    func foreignKeys(parent: String) throws {
        var script = BinlogScript(serverVersion: "8.0.33")
        script.begin()
        script.table(1, "a", [.tiny("id")])
        script.rows(.deleteRows, 1, flags: 0, [[1]])
        script.commit()
        script.gtid()
        script.query("RENAME TABLE a TO b")
        let text = "USE shop; CREATE TABLE b (id tinyint); CREATE TABLE c (p tinyint REFERENCES \(parent) (id) ON DELETE CASCADE)"
        var undo = UndoEngine.rowsOnly
        undo.output = .sql
        let database = DatabaseSchema(tables: try TableSchema.tables(parsing: Array(text.utf8)), knowsForeignKeys: true)
        undo.schema = SchemaStore(database, of: "today", isLive: false, logLine: { _ in })
        let folder = try TemporaryFolder()
        let blockers = try undo.examine([folder.write(script.bytes)]).verdict.blockers
        #expect(blockers.contains { $0.reason.contains("`shop`.`c` references with ON DELETE CASCADE") })
    }
}
