import BinlogInput
import Common
import TestSupport
import Testing

@testable import Undo

@Suite struct SchemaTests {
    /// A schema with all tables, or with some of them if it is a file.
    private static func store(_ text: String, isLive: Bool = true) throws -> SchemaStore {
        guard isLive else {
            let folder = try TemporaryFolder()
            return try SchemaStore(folder.write(Array(text.utf8), "schema.sql"), passwordFile: nil, tool: "", logLine: { _ in })
        }
        let database = DatabaseSchema(tables: try TableSchema.tables(parsing: Array(text.utf8)), knowsForeignKeys: true)
        return SchemaStore(database, of: "mysql://db", isLive: true, logLine: { _ in })
    }

    private static func verdict(
        _ script: BinlogScript, _ schema: String?, output: UndoEngine.Output = .sql, change: (inout UndoEngine) throws -> Void = { _ in }
    ) throws -> Verdict {
        let folder = try TemporaryFolder()
        var undo = UndoEngine(output: output)
        undo.schema = try schema.map { try store($0) }
        try change(&undo)
        return try undo.examine([folder.write(script.bytes)]).verdict
    }

    private static func reasons(
        _ script: BinlogScript, _ schema: String?, output: UndoEngine.Output = .sql, change: (inout UndoEngine) throws -> Void = { _ in }
    ) throws -> [String] { try verdict(script, schema, output: output, change: change).blockers.map(\.reason) }

    private static func sql(_ script: BinlogScript, _ schema: String) throws -> [String] {
        let folder = try TemporaryFolder()
        var undo = UndoEngine(output: .sql)
        undo.schema = try store(schema)
        let lines = String(decoding: try folder.undo(script, undo), as: UTF8.self).split(separator: "\n").map { String($0) }
        return lines.filter { ["INSERT", "UPDATE", "DELETE"].contains($0.prefix(6)) }
    }

    private static var changes: BinlogScript {
        var script = BinlogScript()
        script.begin()
        script.table(1, "a", columns: 3)
        script.rows(.writeRows, 1, isLast: false, columnCount: 3, [[1, 2, 3]])
        script.rows(.updateRows, 1, isLast: false, columnCount: 3, [[1, 2, 3], [1, 4, 5]])
        script.rows(.deleteRows, 1, columnCount: 3, [[1, 4, 5]])
        script.commit()
        return script
    }

    @Test("a schema names the columns, and generated ones are neither set nor compared")
    func generated() throws {
        #expect(try Self.reasons(Self.changes, nil).count == 1)
        let columns = "id tinyint, v tinyint, g tinyint AS (v + 1)"
        let expected = [
            "INSERT INTO `shop`.`a` (`id`, `v`) VALUES (1, 4);", "UPDATE `shop`.`a` SET `v`=2 WHERE `id`<=>1 AND `v`<=>4 LIMIT 1;",
            "DELETE FROM `shop`.`a` WHERE `id`<=>1 AND `v`<=>2 LIMIT 1;",
        ]
        #expect(try Self.sql(Self.changes, "USE shop; CREATE TABLE a (\(columns) STORED)") == expected)
        #expect(try Self.sql(Self.changes, "USE shop; CREATE TABLE a (\(columns) VIRTUAL)") == expected)
        // A generated key column is only compared if the columns are not known from which it is computed.
        #expect(try Self.sql(Self.changes, "USE shop; CREATE TABLE a (\(columns) STORED, PRIMARY KEY (g))") == expected)
        #expect(
            try Self.sql(Self.changes, "USE shop; CREATE TABLE a (\(columns), PRIMARY KEY (id))").last
                == "DELETE FROM `shop`.`a` WHERE `id`<=>1 LIMIT 1;")
    }

    @Test("a table with another definition in the schema leaves the result open, and a missing table only for sql")
    func otherTables() throws {
        for (schema, why, binlog) in [
            ("CREATE TABLE shop.b (id tinyint)", "does not contain `shop`.`a`", Verdict.Outcome.reversible),
            (
                "CREATE TABLE shop.a (id tinyint, v tinyint)",
                "does not match `shop`.`a` at the time of the change: the table has 3 columns in the binlog, but 2 in the schema",
                .reversible
            ),
        ] {
            let verdict = try Self.verdict(Self.changes, schema)
            #expect(verdict.outcome == .undecidable && verdict.blockers.count == 1)
            #expect(verdict.blockers[0].reason.contains(why), "\(verdict.blockers[0].reason)")
            #expect(try Self.verdict(Self.changes, schema, output: .binlog).outcome == binlog)
        }
        var named = BinlogScript()
        named.begin()
        named.table(1, "a", columns: 2, names: ["id", "v"])
        named.rows(.writeRows, 1, columnCount: 2, [[1, 2]])
        named.commit()
        #expect(try Self.verdict(named, "CREATE TABLE shop.a (id tinyint, v tinyint)").outcome == .reversible)
        let renamed = try Self.verdict(named, "CREATE TABLE shop.a (id tinyint, w tinyint)")
        #expect(renamed.outcome == .undecidable)
    }

    @Test("a table with triggers is refused only for plain SQL, and without a schema that has a note")
    func triggers() throws {
        let schema = """
            CREATE TABLE shop.a (x tinyint, y tinyint, z tinyint); USE shop;
            CREATE TRIGGER log AFTER DELETE ON a FOR EACH ROW SET @n = 1
            """
        #expect(
            try Self.reasons(Self.changes, schema) { $0.isPlain = true } == [
                "`shop`.`a` has triggers (`log`), which SQL output would fire again, although the binlog already contains their effects; --repair and binlog output do not fire them"
            ])
        #expect(try Self.verdict(Self.changes, schema) { $0.isPlain = true }.outcome == .irreversible)
        #expect(try Self.reasons(Self.changes, schema) == [])
        #expect(try Self.reasons(Self.changes, schema, output: .binlog) == [])
        let folder = try TemporaryFolder()
        var named = BinlogScript()
        named.begin()
        named.table(1, "a", names: ["id"])
        named.rows(.writeRows, 1, [[1]])
        named.commit()
        let head = String(decoding: try folder.undo(named, UndoEngine(output: .sql)), as: UTF8.self).prefix { $0 != ";" }
        #expect(
            head.contains("# Unknown whether tables have triggers")
                && head.contains("# Add --schema to check all of this for `shop`.`a`.\n"))
    }

    private static let cascading = """
        CREATE TABLE shop.a (id tinyint, v tinyint, PRIMARY KEY (id)); USE shop;
        CREATE TABLE c (p tinyint, CONSTRAINT fk FOREIGN KEY (p) REFERENCES a (id) ON DELETE CASCADE ON UPDATE CASCADE);
        """

    private static func parents(_ version: String, flags: UInt16 = 0, images: [[UInt8]], type: EventType) -> BinlogScript {
        var script = BinlogScript(serverVersion: version)
        script.begin()
        script.table(1, "a", columns: 2)
        script.rows(type, 1, columnCount: 2, flags: flags, images)
        script.commit()
        return script
    }

    @Test("changes by foreign keys are an obstacle if they are not in the binlog", arguments: ["8.4.9", "10.11.19-MariaDB-log"])
    func cascades(version: String) throws {
        let delete = Self.parents(version, images: [[1, 2]], type: .deleteRows)
        for output in UndoEngine.Output.allCases {
            let verdict = try Self.verdict(delete, Self.cascading, output: output)
            #expect(verdict.outcome == .irreversible)
            #expect(verdict.blockers.map(\.gtid) == ["00000000-0000-0001-0000-000000000002:1"])
            #expect(
                verdict.blockers.map { $0.reason.prefix { $0 != ":" } } == [
                    "a DELETE from `shop`.`a`, which `shop`.`c` (`fk`) references with ON DELETE CASCADE"
                ])
            let key = Self.parents(version, images: [[1, 2], [3, 2]], type: .updateRows)
            let update = try Self.verdict(key, Self.cascading, output: output)
            #expect(update.blockers.map(\.gtid) == ["00000000-0000-0001-0000-000000000002:1"])
            #expect(
                update.blockers.map { $0.reason.prefix { $0 != ":" } } == [
                    "an UPDATE of a key of `shop`.`a`, which `shop`.`c` (`fk`) references with ON UPDATE CASCADE"
                ])
        }
        let other = Self.parents(version, images: [[1, 2], [1, 3]], type: .updateRows)
        #expect(try Self.verdict(other, Self.cascading).outcome == .reversible)
        // The session did not check foreign keys.
        let unchecked = Self.parents(version, flags: RowsEvent.Flags.noForeignKeyChecks.rawValue, images: [[1, 2]], type: .deleteRows)
        #expect(try Self.verdict(unchecked, Self.cascading).outcome == .reversible)
        #expect(try Self.verdict(delete, nil, output: .binlog).warnings.isEmpty)
        #expect(try Self.verdict(delete, "CREATE TABLE shop.a (id tinyint, v tinyint)", output: .binlog).warnings.isEmpty)
    }

    @Test("all obstacles are reported in order, whether they are found in the heads of events or in rows")
    func headsAndRows() throws {
        var script = Self.parents("8.4.9", images: [[1, 2], [3, 2]], type: .updateRows)
        script.gtid()
        script.query("ALTER TABLE b ADD c INT")
        let reasons = try Self.reasons(script, Self.cascading)
        #expect(reasons.map { $0.prefix { $0 != " " } } == ["an", "DDL:"] && reasons[0].contains("an UPDATE of a key of `shop`.`a`"))
    }

    @Test("plain SQL has a warning if a kept change may have changed undone rows through foreign keys, also through other tables")
    func keptCascades() throws {
        func warnings(_ schema: String?, flags: UInt16 = 0, _ type: EventType = .deleteRows, origin: UInt32 = 1) throws -> [String] {
            var script = BinlogScript(serverVersion: "8.4.9")
            script.begin()
            script.table(2, "c")
            script.rows(.writeRows, 2, [[1]])
            script.commit()
            script.serverID = origin
            script.begin()
            script.table(1, "a", columns: 2)
            script.rows(type, 1, columnCount: 2, flags: flags, [[1, 2]])
            script.commit()
            return try Self.verdict(script, schema) { ($0.rows.tables, $0.isPlain) = ([TablePattern("shop.c")], true) }.warnings
        }
        let told = "changes to `shop`.`a` that follow the selected changes to `shop`.`c` are not undone "
        #expect(try warnings(Self.cascading).map { $0.hasPrefix(told) } == [true])
        let chain = """
            CREATE TABLE shop.a (id tinyint, v tinyint); USE shop;
            CREATE TABLE b (id tinyint, CONSTRAINT f1 FOREIGN KEY (id) REFERENCES a (id) ON DELETE CASCADE);
            CREATE TABLE c (p tinyint, CONSTRAINT f2 FOREIGN KEY (p) REFERENCES b (id) ON DELETE SET NULL);
            """
        #expect(try warnings(chain).map { $0.hasPrefix(told) } == [true])
        #expect(try warnings(chain.replacing("ON DELETE CASCADE", with: "")) == [])
        #expect(try warnings(chain, .writeRows) == [])
        #expect(try warnings(chain, flags: RowsEvent.Flags.showsCascades.rawValue) == [])
        #expect(try warnings(nil) == [])
        #expect(try warnings(nil, origin: 2).contains { $0.contains("it is unknown whether they cascaded to the same rows") })
    }

    @Test("output is refused if rows that are deleted again may delete kept ones")
    func emptiedParents() throws {
        var script = Self.parents("9.7.4", images: [[1, 2]], type: .writeRows)
        func warnings(_ schema: String?) throws -> [String] {
            try Self.verdict(script, schema, output: .binlog) { $0.rows.tables = [TablePattern("shop.a")] }.warnings
        }
        #expect(try warnings(Self.cascading) == [])
        #expect(try warnings(nil) == [])
        script.begin()
        script.table(2, "c")
        script.rows(.writeRows, 2, [[1]])
        script.commit()
        let risk =
            "undoing INSERTs into `shop`.`a` cascades to child rows, including rows that are not selected (`shop`.`c` "
            + "(`fk`), ON DELETE CASCADE)"
        for output in UndoEngine.Output.allCases {
            let refused = try Self.verdict(script, Self.cascading, output: output) {
                ($0.rows.tables, $0.isPlain) = ([TablePattern("shop.a")], true)
            }
            #expect(refused.outcome == .irreversible && refused.blockers.map(\.obstacle.reason) == [risk])
            #expect(
                refused.blockers.first?.gtid != nil && VerdictText.advice(refused, isOfErrant: false)?.contains("--ignore-cascades") == true
            )
            #expect(VerdictText.advice(refused, isOfErrant: true)?.contains("; or re-clone the server") == true)
            let accepted = try Self.verdict(script, Self.cascading, output: output) {
                ($0.rows.tables, $0.ignoresCascades, $0.isPlain) = ([TablePattern("shop.a")], true, true)
            }
            #expect(accepted.outcome == .reversible && accepted.warnings == [risk])
        }
        #expect(try warnings(nil) == [])
    }

    @Test("a refusal names few places for one reason, and --check names all")
    func repeatedReasons() throws {
        var verdict = Verdict()
        for position in UInt64(0)..<900 { verdict.add(Verdict.Blocker(file: "f", position: position, reason: position == 5 ? "b" : "a")) }
        #expect(VerdictText.lines(verdict, maxRepeats: 1) == ["f at byte 0: a", "f at byte 5: b", "and 898 more that cannot be undone"])
        #expect(VerdictText.text(verdict).split(separator: "\n").count == 901)
    }

    @Test("a file may lack the children: binlog output is refused, and plain SQL has a warning")
    func partialFile() throws {
        let delete = Self.parents("5.6.51", images: [[1, 2]], type: .deleteRows)
        let parent = "CREATE TABLE shop.a (id tinyint, v tinyint, PRIMARY KEY (id))"
        let verdict = try Self.verdict(delete, nil, output: .binlog) { $0.schema = try Self.store(parent, isLive: false) }
        let advice = "the --schema file may not contain all tables"
        #expect(verdict.outcome == .undecidable && verdict.blockers.map { $0.reason.contains(advice) } == [true])
        let plain = try Self.verdict(delete, nil) { ($0.schema, $0.isPlain) = (try Self.store(parent, isLive: false), true) }
        #expect(plain.outcome == .reversible && plain.warnings.map { $0.contains(advice) } == [true])
        let whole = try Self.verdict(delete, nil) { $0.schema = try Self.store(Self.cascading, isLive: false) }
        #expect(whole.outcome == .irreversible)
    }

    @Test("MariaDB maps tables that a foreign key may have changed, and this is not an obstacle if a schema describes them")
    func mappedAlone() throws {
        var script = BinlogScript(serverVersion: "10.11.19-MariaDB-log")
        script.begin()
        script.table(1, "a", columns: 2, names: ["id", "v"])
        script.table(2, "c", names: ["p"])
        script.rows(.deleteRows, 1, columnCount: 2, flags: 0, [[1, 2]])
        script.commit()
        let parent = "CREATE TABLE shop.a (id tinyint, v tinyint, PRIMARY KEY (id));"
        for (child, outcome) in [
            ("", Verdict.Outcome.undecidable), ("CREATE TABLE shop.c (q tinyint)", .undecidable),
            ("CREATE TABLE shop.c (p tinyint)", .reversible),
        ] {
            for isLive in [true, false] {
                let verdict = try Self.verdict(script, nil, output: .binlog) { $0.schema = try Self.store(parent + child, isLive: isLive) }
                #expect(verdict.outcome == outcome, "\(child) \(isLive)")
                let reason = "the statement has a TABLE_MAP but no row events for `shop`.`c`"
                #expect(verdict.blockers.allSatisfy { $0.reason.hasPrefix(reason) })
            }
        }
    }

    @Test(
        "an UPDATE of columns without names leaves the result open if a foreign key cascades", arguments: ["8.4.9", "10.11.19-MariaDB-log"])
    func namelessKeys(version: String) throws {
        let schema = Self.cascading.replacing("v tinyint", with: "v tinyint, w tinyint")
        let update = Self.parents(version, images: [[1, 2], [3, 2]], type: .updateRows)
        let verdict = try Self.verdict(update, schema, output: .binlog)
        #expect(verdict.outcome == .undecidable)
        #expect(
            verdict.blockers.map { $0.reason.prefix { $0 != ":" } } == [
                "an UPDATE of `shop`.`a`, which `shop`.`c` (`fk`) references with ON UPDATE CASCADE",
                "cannot determine what happened to `shop`.`a`",
            ])
        let some = try Self.verdict(update, schema, output: .binlog) { $0.rows.conditions = [try RowCondition(parsing: "@1=1")] }
        #expect(some.outcome == .undecidable)
        let restricted = schema.replacing(" ON UPDATE CASCADE", with: "")
        let others = try Self.verdict(update, restricted, output: .binlog)
        #expect(others.blockers.map { $0.reason.prefix { $0 != ":" } } == ["cannot determine what happened to `shop`.`a`"])
    }

    @Test("newer servers log the changes of foreign keys, unless they leave it to InnoDB")
    func loggedCascades() throws {
        let flag = RowsEvent.Flags.showsCascades.rawValue
        let delete = Self.parents("9.7.4", flags: flag, images: [[1, 2]], type: .deleteRows)
        #expect(try Self.verdict(delete, Self.cascading).outcome == .reversible)
        #expect(try Self.verdict(delete, nil, output: .binlog).warnings.isEmpty)
        let native = Self.parents("9.7.4", images: [[1, 2]], type: .deleteRows)
        #expect(try Self.verdict(native, Self.cascading).outcome == .irreversible)
        let insert = Self.parents("9.7.4", images: [[1, 2]], type: .writeRows)
        #expect(try Self.verdict(insert, Self.cascading).outcome == .reversible)
        #expect(try Self.verdict(insert, Self.cascading).warnings.isEmpty)
    }

    @Test("a system-versioned table is refused for sql, because of the schema or of its rows")
    func versioned() throws {
        let schema = "CREATE TABLE shop.a (x tinyint, y tinyint, z tinyint) WITH SYSTEM VERSIONING"
        #expect(try Self.reasons(Self.changes, schema).first?.contains("is system-versioned") == true)
        #expect(try Self.reasons(Self.changes, schema, output: .binlog) == [])
    }
}
