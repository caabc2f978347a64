import BinlogInput
import Common
import TestSupport
import Testing

@testable import Undo

@Suite struct SQLOutputTests {
    /// The statements between the beginning and the end of the output.
    private static func statements(_ script: BinlogScript, blockBytes: Int = BlockList.defaultBlockBytes) throws -> [String] {
        let folder = try TemporaryFolder()
        let undo = UndoEngine(output: .sql, blockBytes: blockBytes)
        let lines = String(decoding: try folder.undo(script, undo), as: UTF8.self).split(separator: "\n").map { String($0) }
        #expect(lines.first?.hasPrefix("# SQL by flashback") == true)
        #expect(lines.last?.hasPrefix("SET @@SESSION.character_set_client=@kingbus_character_set_client") == true)
        let start = try #require(lines.firstIndex { $0.hasPrefix("SET @@SESSION.time_zone='+00:00'") })
        return lines[(start + 1)...].dropLast().filter { !$0.hasPrefix("-- undone above: ") }
    }

    @Test("MariaDB takes back rows that break a CHECK constraint, and its session is as before afterwards")
    func checkConstraints() throws {
        var script = BinlogScript()
        script.begin()
        script.commit()
        let folder = try TemporaryFolder()
        let text = String(decoding: try folder.undo(script, UndoEngine(output: .sql)), as: UTF8.self)
        #expect(
            text.matches(of: #/\/\*M!100201 ,([^*]*)\*\/;/#).map { String($0.output.1) } == [
                "@kingbus_check_constraint_checks=@@SESSION.check_constraint_checks", "@@SESSION.check_constraint_checks=0",
                "@@SESSION.check_constraint_checks=@kingbus_check_constraint_checks",
            ])
    }

    @Test("each row is undone by its key, the last row and the last transaction first")
    func byKey() throws {
        var script = BinlogScript()
        script.begin()
        script.table(1, "a", columns: 2, names: ["id", "v"], key: [0])
        script.rows(.writeRows, 1, columnCount: 2, [[1, 10], [2, 20]])
        script.commit()
        script.begin()
        script.table(1, "a", columns: 2, names: ["id", "v"], key: [0])
        script.rows(.updateRows, 1, isLast: false, columnCount: 2, [[1, 10], [3, 10]])
        script.rows(.deleteRows, 1, columnCount: 2, [[2, 20]])
        script.commit()
        let expected = [
            "BEGIN;", "INSERT INTO `shop`.`a` (`id`, `v`) VALUES (2, 20);", "UPDATE `shop`.`a` SET `id`=1 WHERE `id`<=>3 LIMIT 1;",
            "COMMIT;",
            "BEGIN;", "DELETE FROM `shop`.`a` WHERE `id`<=>2 LIMIT 1;", "DELETE FROM `shop`.`a` WHERE `id`<=>1 LIMIT 1;", "COMMIT;",
        ]
        #expect(try Self.statements(script) == expected)
        #expect(try Self.statements(script, blockBytes: 1) == expected)
    }

    @Test("without a key, a row is found by all known values, and an update without a change needs no statement")
    func byAllColumns() throws {
        var script = BinlogScript()
        script.begin()
        script.table(1, "a", columns: 3, names: ["x", "y", "z"])
        script.rows(.updateRows, 1, isLast: false, columnCount: 3, columns: [0b111, 0b010], [[1, 2, 3], [9]])
        script.rows(.updateRows, 1, columnCount: 3, [[1, 2, 3], [1, 2, 3]])
        script.commit()
        #expect(
            try Self.statements(script) == [
                "BEGIN;", "UPDATE `shop`.`a` SET `y`=2 WHERE `x`<=>1 AND `y`<=>9 AND `z`<=>3 LIMIT 1;", "COMMIT;",
            ])
    }

    @Test("names are quoted whatever characters they have, and hidden columns are not named")
    func names() throws {
        var script = BinlogScript()
        script.begin()
        script.table(1, "t`able", columns: 2, database: "my-shop", names: ["or`der", "!hidden!f!0!0"])
        script.rows(.deleteRows, 1, isLast: false, columnCount: 2, [[1, 2]])
        script.rows(.writeRows, 1, columnCount: 2, [[3, 4]])
        script.commit()
        #expect(
            try Self.statements(script) == [
                "BEGIN;", "DELETE FROM `my-shop`.`t``able` WHERE `or``der`<=>3 LIMIT 1;",
                "INSERT INTO `my-shop`.`t``able` (`or``der`) VALUES (1);", "COMMIT;",
            ])
    }

    @Test("foreign keys are checked only for an update whose changes by foreign keys are not in the binlog")
    func foreignKeys() throws {
        var script = BinlogScript()
        script.begin()
        script.table(1, "a", names: ["x"])
        script.rows(.writeRows, 1, isLast: false, flags: 0, [[1]])
        script.rows(.updateRows, 1, flags: 0, [[1], [2]])
        script.commit()
        #expect(
            try Self.statements(script) == [
                "BEGIN;", "SET @@SESSION.foreign_key_checks=1;", "UPDATE `shop`.`a` SET `x`=1 WHERE `x`<=>2 LIMIT 1;",
                "SET @@SESSION.foreign_key_checks=0;", "DELETE FROM `shop`.`a` WHERE `x`<=>1 LIMIT 1;", "COMMIT;",
            ])
    }

    @Test("MariaDB's client finds the end of a name with a backslash at its end")
    func backslashes() throws {
        var script = BinlogScript()
        script.begin()
        script.table(1, "a", names: ["x\\"])
        script.rows(.writeRows, 1, [[1]])
        script.table(2, "b\\c", names: ["y"])
        script.rows(.writeRows, 2, [[2]])
        script.commit()
        #expect(
            try Self.statements(script) == [
                "BEGIN;", "DELETE FROM `shop`.`b\\c` WHERE `y`<=>2 LIMIT 1;",
                "SET @@SESSION.sql_mode='NO_AUTO_VALUE_ON_ZERO,ALLOW_INVALID_DATES,NO_BACKSLASH_ESCAPES';",
                "DELETE FROM `shop`.`a` WHERE `x\\`<=>1 LIMIT 1;", "COMMIT;",
                "SET @@SESSION.sql_mode='NO_AUTO_VALUE_ON_ZERO,ALLOW_INVALID_DATES';",
            ])
    }

    /// The condition that finds the inserted values of a FLOAT column, in a key of its own or in a table without a key.
    private static func floatConditions(_ values: [Float], isKey: Bool, definition: String? = nil) throws -> [String] {
        var script = BinlogScript()
        script.begin()
        script.table(1, "t", isKey ? [.float("x"), .tiny("n")] : [.tiny("n"), .float("x")], hasKey: isKey)
        let images: [[UInt8]] = values.map { value in
            let bytes = withUnsafeBytes(of: value.bitPattern.littleEndian) { [UInt8]($0) }
            return isKey ? bytes + [1] : [1] + bytes
        }
        script.rows(.writeRows, 1, columnCount: 2, images)
        script.commit()
        let folder = try TemporaryFolder()
        var undo = UndoEngine.rowsOnly
        undo.output = .sql
        undo.schema = try definition.map { definition in
            let tables = try TableSchema.tables(parsing: Array("CREATE TABLE shop.t (\(definition))".utf8))
            return SchemaStore(DatabaseSchema(tables: tables, knowsForeignKeys: true), of: "today", isLive: true, logLine: { _ in })
        }
        let text = String(decoding: try folder.undo(script, undo), as: UTF8.self)
        return text.matches(of: #/`x`\S*/#).map { String($0.output) }.reversed()
    }

    @Test(
        "MySQL finds no FLOAT(M,D) that is equal to the end of its range: so it is compared as a DOUBLE there, and otherwise by its index")
    func floatLimits() throws {
        let values: [Float] = [12.5, 999_999.99, -1e6, 1e5]
        let unknown = ["`x`<=>1.25e1", "`x`+0e0<=>1e6", "`x`+0e0<=>-1e6", "`x`+0e0<=>1e5"]
        #expect(try Self.floatConditions(values, isKey: true) == unknown)
        let known = ["`x`<=>1.25e1", "`x`+0e0<=>1e6", "`x`+0e0<=>-1e6", "`x`<=>1e5"]
        #expect(try Self.floatConditions(values, isKey: true, definition: "x float(8,2), n tinyint, PRIMARY KEY (x)") == known)
        let never = ["`x`<=>1.25e1", "`x`<=>1e6", "`x`<=>-1e6", "`x`<=>1e5"]
        #expect(try Self.floatConditions(values, isKey: true, definition: "x float, n tinyint, PRIMARY KEY (x)") == never)
        #expect(try Self.floatConditions(values, isKey: false, definition: "n tinyint, x float(8,2)") == known)
    }

    @Test("a long event of many rows is reversed too", .enabled(if: runsAllTests))
    func longEvent() throws {
        var script = BinlogScript()
        script.begin()
        script.table(1, "a", names: ["id"])
        let rows = (0..<600_000).map { [UInt8($0 % 100)] }
        script.rows(.writeRows, 1, rows)
        script.commit()
        let statements = try Self.statements(script)
        #expect(statements.count == rows.count + 2)
        #expect(statements[1] == "DELETE FROM `shop`.`a` WHERE `id`<=>99 LIMIT 1;")
        #expect(statements[600_000] == "DELETE FROM `shop`.`a` WHERE `id`<=>0 LIMIT 1;")
    }

    @Test("the output is a script even if there is nothing to undo")
    func nothing() throws {
        var script = BinlogScript()
        script.begin()
        script.commit()
        #expect(try Self.statements(script).isEmpty)
    }

    @Test("a table whose columns have no names is reported once, and leaves the result open")
    func nameless() throws {
        var script = BinlogScript()
        script.begin()
        script.table(1, "a")
        script.rows(.writeRows, 1, [[1]])
        script.table(2, "a")
        script.rows(.writeRows, 2, [[1]])
        script.commit()
        let folder = try TemporaryFolder()
        let verdict = try UndoEngine(output: .sql).examine([folder.write(script.bytes)]).verdict
        #expect(verdict.outcome == .undecidable)
        #expect(verdict.blockers.count == 1)
    }
}
