import BinlogInput
import Common
import TestSupport
import Testing

@testable import Undo

/// Changes of tables that later statements altered.
@Suite struct AlteredTableTests {
    /// A change of the row (1, 10, 20, 'done') of the table `a`.
    enum Change {
        case insert, delete
        /// A column becomes 1, or 'new'.
        case update(Int)
    }

    private static let columns: [ScriptColumn] = [
        .tiny("id"), .tiny("price"), .tiny("stock"), .enumeration("state", ["new", "paid", "done"]),
    ]
    /// The same table in a schema.
    private static let definition =
        "CREATE TABLE shop.a (id tinyint, price tinyint, stock tinyint, state enum('new','paid','done'), PRIMARY KEY (id))"

    /// A change, and statements after it.
    private static func script(
        _ change: Change, _ statements: [String], isFull: Bool = true, serverVersion: String = "9.7.4"
    ) -> BinlogScript {
        var script = BinlogScript(serverVersion: serverVersion)
        script.begin()
        script.table(1, "a", columns, isFull: isFull)
        let row: [UInt8] = [1, 10, 20, 3]
        switch change {
        case .insert: script.rows(.writeRows, 1, columnCount: 4, [row])
        case .delete: script.rows(.deleteRows, 1, columnCount: 4, [row])
        case .update(let column):
            var after = row
            after[column] = 1
            script.rows(.updateRows, 1, columnCount: 4, [row, after])
        }
        script.commit()
        for statement in statements {
            script.gtid()
            script.query(statement)
        }
        return script
    }

    private static func schema(_ text: String) throws -> SchemaStore {
        let database = DatabaseSchema(tables: try TableSchema.tables(parsing: Array(text.utf8)), knowsForeignKeys: true)
        return SchemaStore(database, of: "today", isLive: true, logLine: { _ in })
    }

    /// The statements that undo a script's rows, or the obstacles without their places and their ways on; empty if a binlog undoes
    /// them.
    private static func result(
        _ script: BinlogScript, schema: String? = nil, output: UndoEngine.Output = .sql, in folder: TemporaryFolder? = nil,
        change: (inout UndoEngine) throws -> Void = { _ in }
    ) throws -> [String] {
        let folder = try folder ?? TemporaryFolder()
        var undo = UndoEngine.rowsOnly
        (undo.output, undo.isPlain) = (output, true)
        undo.schema = try schema.map { try Self.schema($0) }
        try change(&undo)
        let (plan, verdict) = try undo.examine([folder.write(script.bytes)])
        guard verdict.outcome == .reversible else {
            return verdict.blockers.map {
                $0.reason.replacing(#/ \(/\S+ at byte [^)]*\)/#, with: "").replacing(#/; (exclude|specify|use) .*/#, with: "")
            }
        }
        try undo.write(plan, to: folder.path("undo"))
        guard output == .sql else { return [] }
        let lines = String(decoding: try folder.bytes("undo"), as: UTF8.self).split(separator: "\n").map { String($0) }
        return lines.filter { ["INSERT", "UPDATE", "DELETE"].contains($0.prefix(6)) }
    }

    @Test(
        "an unknown default of an added column stops a repair, but never a rewind",
        arguments: [UndoMode.repair, .rewind(.lastTransactions)])
    func unloggedDefault(mode: UndoMode) throws {
        var script = BinlogScript()
        script.begin()
        script.table(1, "a", [.tiny("id")])
        script.rows(.deleteRows, 1, [[1]])
        script.commit()
        let folder = try TemporaryFolder()
        let (plan, examined) = try UndoEngine(output: .sql).examine([folder.write(script.bytes)])
        var verdict = examined
        let added = UndoEngine.UnloggedStatement(table: TableName(database: "shop", table: "a"), addedColumns: ["v"], text: "")
        try UndoEngine(mode).checkDefaults(of: [added], plan, &verdict)
        #expect((verdict.outcome == .reversible) == mode.isRewind)
    }

    @Test(
        "sql uses today's names of columns, and restores their old values",
        arguments: [
            (
                .update(3), "ALTER TABLE a MODIFY state ENUM('new','sent','paid','done')",
                "UPDATE `shop`.`a` SET `state`='done' WHERE `id`<=>1 LIMIT 1;"
            ),
            (
                .delete, "ALTER TABLE a MODIFY state ENUM('done','paid','new')",
                "INSERT INTO `shop`.`a` (`id`, `price`, `stock`, `state`) VALUES (1, 10, 20, 'done');"
            ),
            (.update(2), "ALTER TABLE a DROP COLUMN price", "UPDATE `shop`.`a` SET `stock`=20 WHERE `id`<=>1 LIMIT 1;"),
            (.delete, "ALTER TABLE a DROP COLUMN price", "INSERT INTO `shop`.`a` (`id`, `stock`, `state`) VALUES (1, 20, 'done');"),
            (
                .delete, "ALTER TABLE a MODIFY stock TINYINT UNSIGNED",
                "INSERT INTO `shop`.`a` (`id`, `price`, `stock`, `state`) VALUES (1, 10, 20, 'done');"
            ),
            (.update(1), "ALTER TABLE a MODIFY state ENUM('new')", "UPDATE `shop`.`a` SET `price`=10 WHERE `id`<=>1 LIMIT 1;"),
            (.insert, "ALTER TABLE a DROP COLUMN price", "DELETE FROM `shop`.`a` WHERE `id`<=>1 LIMIT 1;"),
            (
                .update(1), "ALTER TABLE a RENAME COLUMN price TO stock, RENAME COLUMN stock TO price",
                "UPDATE `shop`.`a` SET `stock`=10 WHERE `id`<=>1 LIMIT 1;"
            ),
            (
                .delete, "ALTER TABLE a CHANGE stock left_over SMALLINT FIRST",
                "INSERT INTO `shop`.`a` (`left_over`, `id`, `price`, `state`) VALUES (20, 1, 10, 'done');"
            ),
            (
                .delete, "ALTER TABLE a ADD COLUMN c INT DEFAULT 5 FIRST",
                "INSERT INTO `shop`.`a` (`id`, `price`, `stock`, `state`) VALUES (1, 10, 20, 'done');"
            ),
            (
                .delete, "ALTER TABLE a ADD COLUMN c INT NOT NULL",
                "INSERT INTO `shop`.`a` (`id`, `price`, `stock`, `state`, `c`) VALUES (1, 10, 20, 'done', 0);"
            ),
            (
                .update(1), "ALTER TABLE a ADD COLUMN c DATETIME DEFAULT NOW() ON UPDATE NOW()",
                "UPDATE `shop`.`a` SET `c`=`c`, `price`=10 WHERE `id`<=>1 LIMIT 1;"
            ),
            (.update(1), "DROP TABLE A", "UPDATE `shop`.`a` SET `price`=10 WHERE `id`<=>1 LIMIT 1;"),
            (.update(1), "RENAME TABLE a TO `old``a`", "UPDATE `shop`.`old``a` SET `price`=10 WHERE `id`<=>1 LIMIT 1;"),
            (
                .update(1), "ALTER TABLE a DROP PRIMARY KEY, ADD PRIMARY KEY (stock)",
                "UPDATE `shop`.`a` SET `price`=10 WHERE `id`<=>1 AND `price`<=>1 AND `stock`<=>20 AND `state`<=>'done' LIMIT 1;"
            ),
        ] as [(Change, String, String)])
    func sql(change: Change, statement: String, undone: String) throws {
        #expect(try Self.result(Self.script(change, [statement])) == [undone])
    }

    @Test(
        "a value that sql cannot restore is refused, and the message names the statement",
        arguments: [
            (
                .update(3), ["ALTER TABLE a MODIFY state ENUM('new','paid')"],
                "`state` of `shop`.`a` was altered later, and the value 'done' in the row with `id`=1 is not in the new ENUM or SET "
                    + "definition: ALTER TABLE a MODIFY state ENUM('new','paid')"
            ),
            (
                .delete, ["ALTER TABLE a MODIFY stock DECIMAL(1)", "ALTER TABLE a MODIFY stock TINYINT"],
                "`stock` of `shop`.`a` was altered later, and the value 20 in the row with `id`=1 does not fit into decimal(1,0): "
                    + "ALTER TABLE a MODIFY stock DECIMAL(1)"
            ),
            (
                .delete, ["ALTER TABLE a ADD COLUMN c DOUBLE DEFAULT (RAND())"],
                "`c` of `shop`.`a` was added later, and its value for the row with `id`=1 is unknown: ALTER TABLE a ADD "
                    + "COLUMN c DOUBLE DEFAULT (RAND())"
            ),
            (.insert, ["DROP TABLE a"], "`shop`.`a` no longer exists: DROP TABLE a"),
            (
                .insert, ["DROP TABLE a", "CREATE TABLE a (id INT)"],
                "`shop`.`a` was dropped, and another table has its name now: DROP TABLE a; CREATE TABLE a (id INT); if the rows were copied to it, add --rows-copied shop.a"
            ),
            (
                .insert, ["CREATE TABLE b LIKE a", "RENAME TABLE a TO a_old, b TO a"],
                "another table replaced `shop`.`a`, and it is unknown whether the rows were copied to it: RENAME TABLE a TO a_old, "
                    + "b TO a; if they were, add --rows-copied shop.a, and if not, --rows-not-copied shop.a"
            ),
            (.insert, ["TRUNCATE TABLE a"], "`shop`.`a` was emptied after the change: TRUNCATE TABLE a"),
        ] as [(Change, [String], String)])
    func refused(change: Change, statements: [String], reason: String) throws {
        #expect(try Self.result(Self.script(change, statements)) == [reason])
        #expect(try Self.result(Self.script(change, ["ALTER TABLE b DROP COLUMN price"] + statements)) == [reason])
    }

    /// The first row of the binlog that undoes a script: its table, and each value after the number of its column.
    private static func binlogRow(_ script: BinlogScript, schema: String? = nil) throws -> String {
        let folder = try TemporaryFolder()
        #expect(try result(script, schema: schema, output: .binlog, in: folder) == [])
        let bytes = Array(try folder.bytes("undo").dropFirst(4))
        var cursor = EventCursor(bytes.span.bytes)
        _ = try cursor.next()
        var decoder = RowDecoder(format: try FormatDescriptionEvent(decoding: cursor.event))
        while let header = try cursor.next() {
            if header.type == .tableMap { try decoder.addTable(cursor.event) }
            guard header.rowsType != nil, let (event, plan) = try decoder.plan(for: cursor.event) else { continue }
            var rows = try RowReader(cursor.event, event: event, plan: plan)
            _ = try rows.next()
            var writer = ValueWriter()
            var text = ByteSink()
            for index in 0..<rows.afterCount {
                text.append(utf8: " @\(rows.after(index).columnIndex + 1)=")
                writer.write(rows.after(index), as: .text, into: &text)
            }
            return "\(plan.table.table)\(plan.table.columns.map(\.type.rawValue))\(text.string)"
        }
        return ""
    }

    @Test(
        "a binlog has the rows with the columns of today",
        arguments: [
            ("ALTER TABLE a ADD COLUMN c INT DEFAULT 5", "a[1, 1, 1, 247] @1=1 @2=10 @3=20 @4='done'"),
            ("ALTER TABLE a ADD COLUMN c INT FIRST", "a[3, 1, 1, 1, 247] @2=1 @3=10 @4=20 @5=3"),
            ("ALTER TABLE a DROP COLUMN price", "a[1, 1, 247] @1=1 @2=20 @3=3"),
            ("ALTER TABLE a MODIFY state ENUM('new','sent','paid','done')", "a[1, 1, 1, 247] @1=1 @2=10 @3=20 @4=4"),
            ("ALTER TABLE a MODIFY price DECIMAL(4,1) AFTER stock", "a[1, 1, 246, 247] @1=1 @2=20 @3=10.0 @4=3"),
            ("RENAME TABLE a TO b", "b[1, 1, 1, 247] @1=1 @2=10 @3=20 @4=3"),
        ])
    func binlog(statement: String, row: String) throws {
        #expect(try Self.binlogRow(Self.script(.delete, [statement])) == row)
    }

    @Test("a binlog is refused if the type of a column is not known, and a renamed column needs no name")
    func unknownInBinlog() throws {
        let statement = "ALTER TABLE a ADD c VARCHAR(5) FIRST"
        #expect(
            try Self.result(Self.script(.insert, [statement]), output: .binlog) == [
                "`c` of `shop`.`a` was altered later, and a row event requires its current definition, which is unknown: \(statement)"
            ])
        let renamed = Self.script(.delete, ["ALTER TABLE a RENAME COLUMN price TO cost"], isFull: false)
        #expect(try Self.binlogRow(renamed) == "a[1, 1, 1, 247] @1=1 @2=10 @3=20 @4=3")
    }

    @Test("MariaDB finds the columns of row events by their names, so these are left out after a column was renamed")
    func renamedInMariaDB() throws {
        let script = Self.script(.delete, ["ALTER TABLE a RENAME COLUMN price TO cost"], serverVersion: "10.11.19-MariaDB-log")
        #expect(try Self.binlogRow(script) == "a[1, 1, 1, 247] @1=1 @2=10 @3=20 @4=3")
    }

    /// A DELETE of a row for each text, and statements after it.
    private static func deletion(of texts: [[UInt8]], from column: ScriptColumn, isFull: Bool, _ statements: String...) -> BinlogScript {
        var script = BinlogScript()
        script.begin()
        script.table(1, "t", [.tiny("id"), column], isFull: isFull)
        script.rows(.deleteRows, 1, columnCount: 2, texts.map { [1, UInt8($0.count)] + $0 })
        script.commit()
        for statement in statements {
            script.gtid()
            script.query(statement)
        }
        return script
    }

    @Test("text passes each character set that its column had")
    func charsets() throws {
        let (bytes, text) = ("ALTER TABLE t MODIFY v VARBINARY(10)", "ALTER TABLE t MODIFY v VARCHAR(10) CHARSET utf8mb4")
        func insert(_ hex: String) -> [String] { ["INSERT INTO `shop`.`t` (`id`, `v`) VALUES (1, _utf8mb4 x'\(hex)');"] }
        #expect(try Self.result(Self.deletion(of: [[0xc3, 0xa9]], from: .latin1Text("v"), isFull: true, text)) == insert("c383c2a9"))
        #expect(try Self.result(Self.deletion(of: [[0xc3, 0xa9]], from: .latin1Text("v"), isFull: true, bytes, text)) == insert("c3a9"))
        let narrower = "ALTER TABLE t CONVERT TO CHARACTER SET latin1"
        #expect(
            try Self.result(Self.deletion(of: [Array("Я".utf8)], from: .utf8Text("v"), isFull: true, narrower, text)) == [
                "`v` of `shop`.`t` was altered later, and the value 'Я' in the row with `id`=1 does not fit into varchar(10) in latin1: "
                    + narrower
            ])
    }

    @Test(
        "text of an unknown charset is restored if it is ASCII, and a dump of the old table decides about other text",
        arguments: [
            // Two bytes may be one character of ucs2, unless another value has an odd number of bytes.
            (["ab"], " CHARSET latin1", false), (["ab", "abc"], " CHARSET latin1", true), (["a`c"], " CHARSET latin1", false),
            (["ab"], "", false), (["abc"], "", true), (["é"], "", false),
        ])
    func unknownCharset(texts: [String], charset: String, isUndone: Bool) throws {
        let statement = "ALTER TABLE t MODIFY v VARCHAR(20)\(charset)"
        let script = Self.deletion(of: texts.map { Array($0.utf8) }, from: .text("v", collation: nil), isFull: false, statement)
        let today = "CREATE TABLE shop.t (id tinyint, v varchar(20), PRIMARY KEY (id)) CHARSET latin1"
        let refusal =
            "`v` of `shop`.`t` was altered later, and the value '\(texts[0])' in the row with `id`=1 depends on the previous "
            + "character set of the column, which is unknown: \(statement)"
        let inserts = texts.reversed().map { "INSERT INTO `shop`.`t` (`id`, `v`) VALUES (1, '\($0)');" }
        #expect(try Self.result(script, schema: today) == (isUndone ? inserts : [refusal]))
        let old = try Self.schema(today.replacing("20", with: "10"))
        #expect(try Self.result(script, schema: today) { $0.schema?.former = old }.map { $0.prefix(6) } == texts.map { _ in "INSERT" })
    }

    @Test("an old schema that shows today's table after two MODIFYs counts only if the user insists")
    func oldSchemaOfToday() throws {
        let changes = ["ALTER TABLE a MODIFY state ENUM('done','paid','new')", "ALTER TABLE a MODIFY state ENUM('new','paid','done')"]
        func result(_ changes: [String], old: String, trusts: Bool) throws -> [String] {
            let former = try Self.schema(old)
            return try Self.result(Self.script(.delete, changes, isFull: false), schema: Self.definition) {
                $0.schema?.former = former
                $0.schema?.trustsFormer = trusts
            }
        }
        func insert(_ state: String) -> [String] {
            ["INSERT INTO `shop`.`a` (`id`, `price`, `stock`, `state`) VALUES (1, 10, 20, '\(state)');"]
        }
        let refused = try result(changes, old: Self.definition, trusts: false)
        #expect(refused.count == 1 && refused[0].hasPrefix("`state` of `shop`.`a` was altered later"), "\(refused)")
        #expect(
            try result(changes, old: Self.definition.replacing("'paid','done'", with: "'done','paid'"), trusts: false) == insert("paid"))
        #expect(try result(changes, old: Self.definition, trusts: true) == insert("done"))
        #expect(try result([changes[1]], old: Self.definition, trusts: true) == insert("done"))
    }

    @Test("each refusal names a way on, and the old values of a dropped column are reported as lost")
    func advice() throws {
        func verdict(_ script: BinlogScript, schema: String? = nil) throws -> Verdict {
            var undo = UndoEngine.rowsOnly
            undo.output = .sql
            undo.schema = try schema.map { try Self.schema($0) }
            let folder = try TemporaryFolder()
            return try undo.examine([folder.write(script.bytes)]).verdict
        }
        let longer = Self.script(.delete, ["ALTER TABLE a MODIFY state ENUM('new','paid','done')"], isFull: false)
        let open = try verdict(longer, schema: Self.definition)
        #expect(open.outcome == .undecidable && open.blockers.allSatisfy { $0.reason.hasSuffix("with --old-schema") })
        let shorter = try verdict(Self.script(.delete, ["ALTER TABLE a MODIFY state ENUM('new')"]))
        #expect(shorter.outcome == .irreversible && shorter.blockers.allSatisfy { $0.reason.contains("; exclude the row with --where") })
        let otherType = try verdict(Self.script(.delete, ["ALTER TABLE a MODIFY price JSON"])).blockers.map(\.reason)
        #expect(otherType.count == 1 && otherType[0].contains("all values of the column") && !otherType[0].contains("--where"))
        for (algorithm, outcome) in [("ALGORITHM=INSTANT", Verdict.Outcome.reversible), ("ALGORITHM COPY", .undecidable)] {
            let script = Self.script(.delete, ["ALTER TABLE a \(algorithm), MODIFY state ENUM('new','paid','done')"], isFull: false)
            #expect(try verdict(script, schema: Self.definition).outcome == outcome)
        }
        // No schema shows what a statement has done that is not understood.
        for (statement, isFull, advice) in [
            ("ALTER TABLE a MODIFY stock TINYINT FIRST", false, "with --schema"), ("ALTER TABLE a MODIFY stock", true, "--exclude-table"),
        ] {
            let undo = UndoEngine.rowsOnly
            let folder = try TemporaryFolder()
            let blockers = try undo.examine([folder.write(Self.script(.delete, [statement], isFull: isFull).bytes)]).verdict.blockers
            #expect(blockers.count == 1 && blockers[0].reason.hasSuffix(advice), "\(blockers)")
        }
        for (change, isLost) in [(Change.delete, true), (.update(1), true), (.update(2), false), (.insert, false)] {
            let found = try verdict(Self.script(change, ["ALTER TABLE a DROP price"]))
            #expect(found.outcome == .reversible)
            let warning = "`price` of `shop`.`a` was dropped, so its old values are not restored"
            #expect(found.warnings.contains { $0.hasPrefix(warning) } == isLost)
        }
    }

    @Test("the types of an event may show where a dropped column was, and an earlier statement what a column was")
    func inferred() throws {
        let script = Self.script(.delete, ["ALTER TABLE a DROP state"], isFull: false)
        #expect(
            try Self.result(script, schema: Self.definition.replacing("state enum('new','paid','done'), ", with: "")) == [
                "INSERT INTO `shop`.`a` (`id`, `price`, `stock`) VALUES (1, 10, 20);"
            ])
        var between = BinlogScript()
        between.gtid()
        between.query("ALTER TABLE a MODIFY state ENUM('done','new')")
        between.begin()
        between.table(1, "a", Self.columns, isFull: false)
        between.rows(.deleteRows, 1, columnCount: 4, [[1, 10, 20, 1]])
        between.commit()
        between.gtid()
        between.query("ALTER TABLE a MODIFY state ENUM('new','paid','done')")
        #expect(
            try Self.result(between, schema: Self.definition) == [
                "INSERT INTO `shop`.`a` (`id`, `price`, `stock`, `state`) VALUES (1, 10, 20, 'done');"
            ])
    }

    @Test("NULL is not stored in a column that no longer accepts it", arguments: UndoEngine.Output.allCases)
    func nulls(output: UndoEngine.Output) throws {
        let statement = "ALTER TABLE a MODIFY v TINYINT NOT NULL"
        for (nulls, row, reasons) in [
            (
                0b10, [1],
                [
                    "`v` of `shop`.`a` was altered later, and the value NULL in the row with `id`=1 is not allowed in a NOT NULL column: "
                        + statement
                ]
            ), (0, [1, 2], []),
        ] as [(UInt8, [UInt8], [String])] {
            var script = BinlogScript()
            script.begin()
            script.table(1, "a", [.tiny("id"), .tiny("v")], isNullable: true)
            script.rows(.deleteRows, 1, columnCount: 2, nulls: nulls, [row])
            script.commit()
            script.gtid()
            script.query(statement)
            #expect(try Self.result(script, output: output).filter { !$0.hasPrefix("INSERT") } == reasons)
        }
    }

    @Test("a schema gives columns their former names, and sql has today's names")
    func schema() throws {
        let script = Self.script(.update(1), ["ALTER TABLE a RENAME COLUMN price TO cost"], isFull: false)
        let today = Self.definition.replacing("price", with: "cost")
        let undone = ["UPDATE `shop`.`a` SET `cost`=10 WHERE `id`<=>1 LIMIT 1;"]
        #expect(try Self.result(script, schema: today) == undone)
        #expect(try Self.result(script, schema: today) { $0.rows.conditions = [try RowCondition(parsing: "price=10")] } == undone)
        #expect(try Self.result(script, schema: today) { $0.rows.conditions = [try RowCondition(parsing: "cost=10")] } == undone)
    }

    @Test("if a table's definition is not known, the result is open and names the statement that hides it")
    func unknown() throws {
        let statement = "ALTER TABLE a DROP COLUMN old"
        let script = Self.script(.update(1), [statement], isFull: false)
        let folder = try TemporaryFolder()
        var undo = UndoEngine.rowsOnly
        undo.output = .sql
        undo.schema = try Self.schema(Self.definition)
        let path = try folder.write(script.bytes)
        for output in UndoEngine.Output.allCases {
            undo.output = output
            let verdict = try undo.examine([path]).verdict
            #expect(verdict.outcome == .undecidable && verdict.blockers.count == 1)
            #expect(verdict.blockers.allSatisfy { $0.reason.contains("`shop`.`a`") && $0.reason.contains("\(statement) (") })
        }
        // The log itself has the definition of the table.
        var known = BinlogScript()
        known.gtid()
        known.query("CREATE TABLE a (id TINYINT PRIMARY KEY, old TINYINT)")
        known.begin()
        known.table(1, "a", [.tiny("id"), .tiny("old")], isFull: false)
        known.rows(.writeRows, 1, columnCount: 2, [[1, 2]])
        known.commit()
        known.gtid()
        known.query("ALTER TABLE a DROP COLUMN old")
        #expect(
            try Self.result(known, schema: "CREATE TABLE shop.a (id tinyint, PRIMARY KEY (id))") == [
                "DELETE FROM `shop`.`a` WHERE `id`<=>1 LIMIT 1;"
            ])
    }

    @Test("a schema with another definition than the binlog counts if no statement explains it")
    func undeclared() throws {
        let today = Self.definition.replacing("'new',", with: "'new','sent',")
        let script = Self.script(.update(3), [])
        #expect(try Self.result(script, schema: today) == ["UPDATE `shop`.`a` SET `state`='done' WHERE `id`<=>1 LIMIT 1;"])
        #expect(try Self.binlogRow(script, schema: today) == "a[1, 1, 1, 247] @1=1 @2=10 @3=20 @4=4")
        #expect(try Self.result(script, schema: Self.definition, output: .binlog) == [])
    }

    @Test("without a schema, SQL names the labels of an ENUM")
    func untoldLists() throws {
        let script = Self.script(.update(3), [])
        #expect(try Self.result(script) == ["UPDATE `shop`.`a` SET `state`='done' WHERE `id`<=>1 LIMIT 1;"])
    }

    @Test("an UPDATE keeps columns that would change by themselves and that the binlog does not hold")
    func unheldTimes() throws {
        func undone(_ columns: [ScriptColumn], held: [UInt8], _ images: [[UInt8]], _ statement: String? = nil) throws -> [String] {
            var script = BinlogScript()
            script.begin()
            script.table(1, "t", columns)
            script.rows(.updateRows, 1, columnCount: columns.count, columns: held, images)
            script.commit()
            if let statement {
                script.gtid()
                script.query(statement)
            }
            return try Self.result(script)
        }
        let columns: [ScriptColumn] = [.tiny("id"), .tiny("v"), .timestamp("at")]
        #expect(
            try undone(columns, held: [0b011, 0b010], [[1, 2], [3]]) == ["UPDATE `shop`.`t` SET `at`=`at`, `v`=2 WHERE `id`<=>1 LIMIT 1;"])
        #expect(
            try undone(columns, held: [0b111, 0b010], [[1, 2, 0, 0, 0, 0], [3]]) == [
                "UPDATE `shop`.`t` SET `v`=2, `at`=`at` WHERE `id`<=>1 LIMIT 1;"
            ])
        // Its value today depends on a time zone that is not known.
        let statement = "ALTER TABLE t MODIFY at DATETIME ON UPDATE NOW()"
        #expect(
            try undone(columns, held: [0b111, 0b010], [[1, 2, 0, 0, 0, 1], [3]], statement) == [
                "UPDATE `shop`.`t` SET `at`=`at`, `v`=2 WHERE `id`<=>1 LIMIT 1;"
            ])
    }

    @Test("a time gets its old value only in the rows in which the UPDATE has changed it")
    func untouchedTimes() throws {
        var script = BinlogScript()
        script.begin()
        let columns: [ScriptColumn] = [.tiny("id"), .tiny("v"), .timestamp("at")]
        script.table(1, "t", columns)
        script.rows(.updateRows, 1, columnCount: 3, [[1, 2, 0, 0, 0, 0], [1, 3, 0, 0, 0, 0], [2, 2, 0, 0, 0, 0], [2, 3, 0, 0, 0, 1]])
        script.commit()
        #expect(
            try Self.result(script) == [
                "UPDATE `shop`.`t` SET `v`=2, `at`='0000-00-00 00:00:00' WHERE `id`<=>2 LIMIT 1;",
                "UPDATE `shop`.`t` SET `v`=2, `at`=`at` WHERE `id`<=>1 LIMIT 1;",
            ])
    }

    @Test("a hidden column of an index on an expression does not keep a binlog from being written")
    func hiddenColumn() throws {
        let script = Self.script(.update(1), [], isFull: false)
        let today = "CREATE TABLE shop.a (id tinyint, price tinyint, stock tinyint, PRIMARY KEY (id))"
        #expect(try Self.result(script, schema: today, output: .binlog) == [])
    }

    @Test("kept statements before the first undone change also define tables")
    func earlierDefinition() throws {
        var script = BinlogScript()
        script.gtid()
        script.query("CREATE TABLE a (id TINYINT PRIMARY KEY, price TINYINT)")
        script.begin()
        script.table(1, "a", [.tiny("id"), .tiny("price")], isFull: false)
        script.rows(.writeRows, 1, columnCount: 2, [[1, 2]])
        script.commit()
        script.gtid()
        script.query("ALTER TABLE a MODIFY price INT")
        let undone = try Self.result(script) {
            $0.transactions.included = try GTIDSet(parsing: "00000000-0000-0001-0000-000000000002:2")
        }
        #expect(undone == ["DELETE FROM `shop`.`a` WHERE `id`<=>1 AND `price`<=>2 LIMIT 1;"])
    }

    @Test("with a schema, the files after the last input count, too")
    func followingFile() throws {
        let statement = "ALTER TABLE a DROP COLUMN price"
        var next = BinlogScript()
        next.gtid()
        next.query(statement)
        let folder = try TemporaryFolder()
        _ = try folder.write(next.bytes, "binlog.000002")
        let today = Self.definition.replacing("price tinyint, ", with: "")
        let script = Self.script(.update(1), [])
        #expect(try Self.result(script, schema: today, in: folder) == [])
        let undone = ["UPDATE `shop`.`a` SET `stock`=20 WHERE `id`<=>1 LIMIT 1;"]
        #expect(try Self.result(Self.script(.update(2), []), schema: today, in: folder) == undone)
    }

    @Test("statements about other tables are not reported, and rows that were added or removed without row events are")
    func warnings() throws {
        func warnings(_ statements: [String]) throws -> [String] {
            let folder = try TemporaryFolder()
            return try UndoEngine.rowsOnly.examine([folder.write(Self.script(.delete, statements).bytes)]).verdict.warnings
        }
        #expect(try warnings(["ALTER TABLE b DROP COLUMN price", "DROP TABLE c", "CREATE TABLE d (id INT)", "TRUNCATE TABLE b"]) == [])
        let told = try warnings(["TRUNCATE TABLE a"])
        #expect(
            told.count == 1 && told[0].hasPrefix("after the selected changes, rows of `shop`.`a` were removed or added without row events"))
    }
}
