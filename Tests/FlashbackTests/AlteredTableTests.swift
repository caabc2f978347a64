import BinlogInput
import Common
import Testing
import TestSupport
import ToolArguments

@testable import flashback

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

    /// The statements that undo a script's rows, or the obstacles without their places; empty if a binlog undoes them.
    private static func result(
        _ script: BinlogScript, schema: String? = nil, output: Undo.Output = .sql, in folder: TemporaryFolder? = nil,
        change: (inout Undo) throws -> Void = { _ in }
    ) throws -> [String] {
        let folder = try folder ?? TemporaryFolder()
        var undo = Undo.rowsOnly
        undo.output = output
        undo.schema = try schema.map { try Self.schema($0) }
        try change(&undo)
        let (plan, verdict) = try undo.examine([folder.write(script.bytes)])
        guard verdict.outcome == .reversible else {
            return verdict.blockers.map { $0.reason.replacing(#/ \(/\S+ at byte [^)]*\)/#, with: "") }
        }
        try undo.write(plan, to: folder.path("undo"))
        guard output == .sql else { return [] }
        let lines = String(decoding: try folder.bytes("undo"), as: UTF8.self).split(separator: "\n").map { String($0) }
        return lines.filter { ["INSERT", "UPDATE", "DELETE"].contains($0.prefix(6)) }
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
            (.insert, "ALTER TABLE a DROP COLUMN price", "DELETE FROM `shop`.`a` WHERE `id`<=>1 LIMIT 1;"),
            (
                .update(1), "ALTER TABLE a RENAME COLUMN price TO stock, RENAME COLUMN stock TO price",
                "UPDATE `shop`.`a` SET `stock`=10 WHERE `id`<=>1 LIMIT 1;"
            ),
            (
                .delete, "ALTER TABLE a CHANGE stock left_over SMALLINT FIRST",
                "INSERT INTO `shop`.`a` (`id`, `price`, `left_over`, `state`) VALUES (1, 10, 20, 'done');"
            ),
            (
                .delete, "ALTER TABLE a ADD COLUMN c INT DEFAULT 5 FIRST",
                "INSERT INTO `shop`.`a` (`id`, `price`, `stock`, `state`) VALUES (1, 10, 20, 'done');"
            ),
            (
                .delete, "ALTER TABLE a ADD COLUMN c INT NOT NULL",
                "INSERT INTO `shop`.`a` (`c`, `id`, `price`, `stock`, `state`) VALUES (0, 1, 10, 20, 'done');"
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
            (.update(1), ["ALTER TABLE a DROP COLUMN price"], "`price` of `shop`.`a` is gone: ALTER TABLE a DROP COLUMN price"),
            (.delete, ["ALTER TABLE a DROP COLUMN price"], "`price` of `shop`.`a` is gone: ALTER TABLE a DROP COLUMN price"),
            (
                .update(3), ["ALTER TABLE a MODIFY state ENUM('new','paid')"],
                "`state` of `shop`.`a` has changed since then, `done` is not among its values today: ALTER TABLE a MODIFY state "
                    + "ENUM('new','paid')"
            ),
            (
                .delete, ["ALTER TABLE a MODIFY stock TINYINT UNSIGNED"],
                "`stock` of `shop`.`a` has changed since then, not every tinyint fits into tinyint unsigned: ALTER TABLE a MODIFY stock "
                    + "TINYINT UNSIGNED"
            ),
            (
                .delete, ["ALTER TABLE a ADD COLUMN c DATETIME DEFAULT CURRENT_TIMESTAMP"],
                "`c` of `shop`.`a` was added, and new rows get another value in it: ALTER TABLE a ADD COLUMN c DATETIME DEFAULT "
                    + "CURRENT_TIMESTAMP"
            ),
            (.insert, ["DROP TABLE a"], "`shop`.`a` is gone: DROP TABLE a"),
            (
                .insert, ["DROP TABLE a", "CREATE TABLE a (id INT)"],
                "`shop`.`a` was dropped, and another table has its name now: DROP TABLE a; CREATE TABLE a (id INT); if the rows were copied to it, add --rows-copied shop.a"
            ),
            (
                .insert, ["CREATE TABLE b LIKE a", "RENAME TABLE a TO a_old, b TO a"],
                "another table took the name of `shop`.`a`, and it is not known whether the rows were copied to it: RENAME TABLE a TO a_old, "
                    + "b TO a; if they were, add --rows-copied shop.a, and if not, --rows-not-copied shop.a"
            ),
            (.insert, ["TRUNCATE TABLE a"], "`shop`.`a` was emptied after the change: TRUNCATE TABLE a"),
        ] as [(Change, [String], String)])
    func refused(change: Change, statements: [String], reason: String) throws {
        #expect(try Self.result(Self.script(change, statements)) == [reason])
        #expect(try Self.result(Self.script(change, ["ALTER TABLE b DROP COLUMN price"] + statements)) == [reason])
    }

    @Test(
        "a binlog needs columns with the same position and type, and is refused otherwise",
        arguments: [
            (.delete, "ALTER TABLE a ADD COLUMN c INT DEFAULT 5", nil), (.update(3), "ALTER TABLE a DROP PRIMARY KEY", nil),
            (.delete, "ALTER TABLE a RENAME COLUMN price TO stock, RENAME COLUMN stock TO price", nil),
            (.update(3), "ALTER TABLE a MODIFY state ENUM('new','paid','done','sent')", nil),
            (.insert, "ALTER TABLE a ADD COLUMN c INT FIRST", "`id` of `shop`.`a` has another position today"),
            (.insert, "ALTER TABLE a DROP COLUMN price", "`price` of `shop`.`a` is gone"),
            (
                .update(1), "ALTER TABLE a MODIFY state ENUM('new','sent','paid','done')",
                "`state` of `shop`.`a` has changed since then, its values have other numbers today"
            ),
            (
                .insert, "ALTER TABLE a MODIFY price INT",
                "`price` of `shop`.`a` has changed since then, a row event has tinyint in other bytes than int"
            ),
            (.insert, "RENAME TABLE a TO b", "`shop`.`a` is `shop`.`b` today"),
        ] as [(Change, String, String?)])
    func binlog(change: Change, statement: String, reason: String?) throws {
        let found = try Self.result(Self.script(change, [statement]), output: .binlog)
        let onlySQL = ", which only sql output takes into account"
        #expect(found.map { $0.replacing(onlySQL, with: "") } == (reason.map { ["\($0): \(statement)"] } ?? []))
    }

    @Test("MariaDB finds the columns of row events by their names, if these are known")
    func renamedInMariaDB() throws {
        let statement = "ALTER TABLE a RENAME COLUMN price TO cost"
        for (isFull, reasons) in [
            (true, ["`price` of `shop`.`a` has changed since then, which only sql output takes into account: \(statement)"]), (false, []),
        ] {
            // Without a schema, a renamed column is not found if columns have no names.
            let schema = isFull ? nil : Self.definition.replacing("price", with: "cost")
            let script = Self.script(.insert, [statement], isFull: isFull, serverVersion: "10.11.19-MariaDB-log")
            #expect(try Self.result(script, schema: schema, output: .binlog) == reasons)
        }
    }

    @Test("text is compared in today's character set, and not restored if it may not fit")
    func charsets() throws {
        func script(_ column: ScriptColumn, _ statement: String) -> BinlogScript {
            var script = BinlogScript()
            script.begin()
            script.table(1, "t", [column], isFull: true)
            script.rows(.writeRows, 1, [[1, 0x61]])
            script.commit()
            script.gtid()
            script.query(statement)
            return script
        }
        // The column is the only key of the table.
        let wider = script(.latin1Text("v"), "ALTER TABLE t CONVERT TO CHARACTER SET utf8mb4, DROP PRIMARY KEY")
        let undone = try Self.result(wider)
        #expect(undone.count == 1 && undone[0].contains("CAST(`v` AS BINARY)<=>CAST(CONVERT('a' USING utf8mb4) AS BINARY)"), "\(undone)")
        let binlog = try Self.result(wider, output: .binlog)
        #expect(binlog.count == 1 && binlog[0].hasPrefix("`v` of `shop`.`t` has changed since then, a row event has "), "\(binlog)")
        let narrower = script(.utf8Text("v"), "ALTER TABLE t CONVERT TO CHARACTER SET latin1, DROP PRIMARY KEY")
        #expect(
            try Self.result(narrower) == [
                "`v` of `shop`.`t` has changed since then, latin1 does not have every character of utf8mb4: ALTER TABLE t CONVERT TO "
                    + "CHARACTER SET latin1, DROP PRIMARY KEY"
            ])
    }

    @Test("text of an unknown charset is not restored after a statement that may have changed the charset", arguments: Undo.Output.allCases)
    func unknownCharset(output: Undo.Output) throws {
        let statement = "ALTER TABLE t MODIFY v VARCHAR(10) CHARACTER SET utf8mb4"
        for (charset, statements, reasons) in [
            ("utf8mb4", [statement], ["`v` of `shop`.`t` has changed since then, its character set is not known: \(statement)"]),
            ("latin1", [], []),
        ] {
            var script = BinlogScript()
            script.begin()
            script.table(1, "t", [.tiny("id"), .text("v", collation: nil)], isFull: false)
            script.rows(.deleteRows, 1, columnCount: 2, [[1, 1, 0xe9]])
            script.commit()
            for statement in statements {
                script.gtid()
                script.query(statement)
            }
            let today = "CREATE TABLE shop.t (id tinyint, v varchar(10) CHARACTER SET \(charset), PRIMARY KEY (id))"
            #expect(try Self.result(script, schema: today, output: output).filter { !$0.hasPrefix("INSERT") } == reasons)
        }
    }

    @Test("NULL is not stored in a column that no longer accepts it", arguments: Undo.Output.allCases)
    func nulls(output: Undo.Output) throws {
        let statement = "ALTER TABLE a MODIFY v TINYINT NOT NULL"
        for (nulls, row, reasons) in [
            (0b10, [1], ["`v` of `shop`.`a` does not accept NULL today: \(statement)"]), (0, [1, 2], []),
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
        #expect(throws: ToolError.self) {
            try Self.result(script, schema: today) { $0.rows.conditions = [try RowCondition(parsing: "cost=10")] }
        }
    }

    @Test("if a table's definition is not known, the result is open and names the statement that hides it")
    func unknown() throws {
        let statement = "ALTER TABLE a DROP COLUMN old"
        let script = Self.script(.update(1), [statement], isFull: false)
        let folder = try TemporaryFolder()
        var undo = Undo.rowsOnly
        undo.output = .sql
        undo.schema = try Self.schema(Self.definition)
        let path = try folder.write(script.bytes)
        for output in Undo.Output.allCases {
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
        #expect(
            try Self.result(script, schema: today, output: .binlog) == [
                "`state` of `shop`.`a` has changed since then, its values have other numbers today, according to the schema"
            ])
        #expect(try Self.result(script, schema: Self.definition, output: .binlog) == [])
    }

    @Test("without a schema, SQL names the labels of an ENUM, and for a binlog there is a warning about them")
    func untoldLists() throws {
        let script = Self.script(.update(3), [])
        #expect(try Self.result(script) == ["UPDATE `shop`.`a` SET `state`='done' WHERE `id`<=>1 LIMIT 1;"])
        func warnings(_ output: Undo.Output, schema: String? = nil) throws -> [String] {
            var undo = Undo(output: output)
            undo.schema = try schema.map { try Self.schema($0) }
            let folder = try TemporaryFolder()
            return try undo.examine([folder.write(script.bytes)]).verdict.warnings
        }
        let told = try warnings(.binlog)
        #expect(told.count == 1 && told[0].contains("`shop`.`a` must still have the same lists of values"), "\(told)")
        #expect(try warnings(.sql) == [] && warnings(.binlog, schema: Self.definition) == [])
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
                "UPDATE `shop`.`t` SET `v`=2, `at`='0000-00-00 00:00:00' WHERE `id`<=>1 LIMIT 1;"
            ])
        // The column has another type today than in the binlog.
        let statement = "ALTER TABLE t MODIFY at DATETIME ON UPDATE NOW()"
        #expect(
            try undone(columns, held: [0b111, 0b010], [[1, 2, 0, 0, 0, 0], [3]], statement) == [
                "UPDATE `shop`.`t` SET `at`=`at`, `v`=2 WHERE `id`<=>1 LIMIT 1;"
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
        let reasons = try Self.result(script, output: .binlog) {
            $0.transactions.included = try GTIDSet(parsing: "00000000-0000-0001-0000-000000000002:2")
        }
        #expect(reasons.count == 1 && reasons[0].contains("a row event has tinyint in other bytes than int"), "\(reasons)")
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
        #expect(try Self.result(script, schema: today, in: folder) == ["`price` of `shop`.`a` is gone: \(statement)"])
        let undone = ["UPDATE `shop`.`a` SET `stock`=20 WHERE `id`<=>1 LIMIT 1;"]
        #expect(try Self.result(Self.script(.update(2), []), schema: today, in: folder) == undone)
    }

    @Test("statements about other tables are not reported, and rows that were added or removed without row events are")
    func warnings() throws {
        func warnings(_ statements: [String]) throws -> [String] {
            let folder = try TemporaryFolder()
            let warnings = try Undo.rowsOnly.examine([folder.write(Self.script(.delete, statements).bytes)]).verdict.warnings
            return warnings.filter { !$0.hasPrefix("a binlog holds the values of ENUM and SET columns as numbers") }
        }
        #expect(try warnings(["ALTER TABLE b DROP COLUMN price", "DROP TABLE c", "CREATE TABLE d (id INT)", "TRUNCATE TABLE b"]) == [])
        let told = try warnings(["TRUNCATE TABLE a"])
        #expect(
            told.count == 1 && told[0].hasPrefix("after changes to be undone, rows of `shop`.`a` were removed or added without row events"))
    }
}
