import BinlogInput
import Common
import TestSupport
import Testing

@testable import Undo

/// The flag of TABLE_MAP events, and the foreign keys that only statements of the log show.
@Suite struct CascadeTests {
    private static let parent = "CREATE TABLE a (id tinyint PRIMARY KEY, v tinyint)"
    private static let restricting = "CREATE TABLE c (p tinyint, CONSTRAINT fk FOREIGN KEY (p) REFERENCES a (id))"
    private static let cascading = "CREATE TABLE c (p tinyint, CONSTRAINT fk FOREIGN KEY (p) REFERENCES a (id) ON DELETE CASCADE)"

    /// A change of `shop`.`a` between some statements.
    private struct Incident {
        var referenced: Referenced
        var before: [String] = []
        var after: [String] = []
        var type = EventType.deleteRows
        var images: [[UInt8]] = [[1, 2]]
        var rowFlags: RowsEvent.Flags = []
        var version = "8.4.9"
        var hasLaterRows = false
        /// Whether `binlog_row_metadata` is FULL.
        var hasMetadata = true

        var script: BinlogScript {
            var script = BinlogScript(serverVersion: version)
            // The FORMAT_DESCRIPTION is that of server 1.
            if referenced == .unknown { script.serverID = 2 }
            func run(_ statements: [String]) {
                for statement in statements {
                    script.gtid()
                    script.query(statement)
                }
            }
            run(before)
            script.begin()
            let names: [UInt8] = [4] + Array("shop".utf8) + [0, 1] + Array("a".utf8) + [0]
            let columns: [UInt8] = [2, 1, 1, 0, 0, 1, 1, 0, 4, 5, 2] + Array("id".utf8) + [1] + Array("v".utf8) + [8, 1, 0]
            let head: [UInt8] = [1, 0, 0, 0, 0, 0, referenced == .yes ? 3 : 1, 0]
            script.add(.tableMap, head + names + (hasMetadata ? columns : Array(columns.prefix(8))))
            script.rows(type, 1, columnCount: 2, flags: rowFlags.rawValue, images)
            script.commit()
            run(after)
            guard hasLaterRows else { return script }
            script.begin()
            script.table(2, "other", names: ["p"])
            script.rows(.writeRows, 2, [[1]])
            script.commit()
            return script
        }

        func examine(
            _ output: UndoEngine.Output = .sql, schema: [String]? = nil, change: (inout UndoEngine) -> Void = { _ in }
        ) throws -> (plan: Plan, verdict: Verdict) {
            let folder = try TemporaryFolder()
            var undo = UndoEngine(output: output)
            (undo.rows.changes, undo.rows.tables) = ([.insert, .update, .delete], [TablePattern("shop.a")])
            undo.schema = try schema.map { statements in
                let tables = try TableSchema.tables(parsing: Array((["USE shop"] + statements).joined(separator: ";").utf8))
                return SchemaStore(DatabaseSchema(tables: tables, knowsForeignKeys: true), of: "today", isLive: true, logLine: { _ in })
            }
            change(&undo)
            return try undo.examine([folder.write(script.bytes)])
        }

        func outcome(_ output: UndoEngine.Output = .sql, schema: [String]? = nil) throws -> Verdict.Outcome {
            try examine(output, schema: schema).verdict.outcome
        }
    }

    @Test("a clear flag counts only if MySQL has logged its own transaction")
    func trust() throws {
        func found(_ incident: Incident) throws -> Referenced {
            try incident.examine().plan.references.referenced(TableName(database: "shop", table: "a"), at: .delete)
        }
        for referenced in [Referenced.no, .unknown, .yes] { #expect(try found(Incident(referenced: referenced)) == referenced) }
        #expect(try found(Incident(referenced: .no, version: "10.11.19-MariaDB-log")) == .unknown)
        #expect(try found(Incident(referenced: .yes, rowFlags: .noForeignKeyChecks)) == .no)
        #expect(try found(Incident(referenced: .yes, rowFlags: .showsCascades, version: "9.7.4")) == .no)
    }

    @Test("binlog output needs a schema for a DELETE that may have cascaded, and SQL leaves that to the server")
    func blindOutput() throws {
        let clear = try Incident(referenced: .no).examine(.binlog).verdict
        #expect(clear.outcome == .reversible && clear.warnings == [])
        for referenced in [Referenced.yes, .unknown] {
            let incident = Incident(referenced: referenced)
            #expect(try incident.outcome(.binlog) == .undecidable)
            #expect(try incident.outcome(.sql) == .reversible)
            #expect(try incident.outcome(.binlog, schema: [Self.parent, Self.restricting]) == .reversible)
            #expect(try incident.examine(.binlog) { $0.ignoresCascades = true }.verdict.outcome == .reversible)
            #expect(try Incident(referenced: referenced, before: [Self.parent, Self.restricting]).outcome(.binlog) == .reversible)
        }
    }

    @Test("binlog output needs a schema for an UPDATE only if the key changes, and for an INSERT only if later rows are kept")
    func blindUpdatesAndInserts() throws {
        #expect(try Incident(referenced: .yes, type: .updateRows, images: [[1, 2], [1, 3]]).outcome(.binlog) == .reversible)
        #expect(try Incident(referenced: .yes, type: .updateRows, images: [[1, 2], [3, 2]]).outcome(.binlog) == .undecidable)
        #expect(try Incident(referenced: .yes, type: .writeRows).outcome(.binlog) == .reversible)
        #expect(try Incident(referenced: .yes, type: .writeRows, hasLaterRows: true).outcome(.binlog) == .undecidable)
        #expect(try Incident(referenced: .no, type: .writeRows, hasLaterRows: true).outcome(.binlog) == .reversible)
        let mariaDB = Incident(referenced: .no, type: .writeRows, version: "10.11.19-MariaDB-log", hasLaterRows: true)
        #expect(try mariaDB.outcome(.binlog) == .undecidable && mariaDB.outcome(.binlog, schema: [Self.parent]) == .reversible)
        #expect(
            try Incident(referenced: .no, after: [Self.cascading], type: .writeRows, hasLaterRows: true).outcome(.binlog) == .irreversible)
    }

    @Test("if the binlog does not show the key, binlog output needs a schema for each UPDATE of a table that may be referenced")
    func unknownKey() throws {
        for referenced in [Referenced.no, .unknown, .yes] {
            var incident = Incident(referenced: referenced, type: .updateRows, images: [[1, 2], [3, 2]], hasMetadata: false)
            #expect(try incident.outcome(.binlog) == (referenced == .no ? .reversible : .undecidable))
            #expect(try incident.outcome(.binlog, schema: [Self.parent, Self.restricting]) == .reversible)
            #expect(try incident.examine(.binlog) { $0.ignoresCascades = true }.verdict.outcome == .reversible)
            incident.before = [Self.parent, Self.restricting]
            #expect(try incident.outcome(.binlog) == .reversible)
        }
    }

    @Test(
        "a cascade that a statement of the input defines is refused without a schema",
        arguments: [
            [cascading], ["ALTER TABLE other.c ADD FOREIGN KEY (p) REFERENCES `shop`.`A` (id) ON UPDATE NO ACTION ON DELETE SET NULL"],
            [cascading.replacing("REFERENCES a", with: "REFERENCES old"), "RENAME TABLE old TO a"],
            [cascading.replacing("TABLE", with: "TABLE IF NOT EXISTS")],
        ])
    func loggedKeys(before: [String]) throws {
        for output in UndoEngine.Output.allCases {
            let verdict = try Incident(referenced: .yes, before: before).examine(output).verdict
            #expect(verdict.outcome == .irreversible && verdict.blockers.map { $0.reason.contains("with ON DELETE") } == [true])
        }
    }

    @Test("a key of the input counts only while it exists")
    func lifetimes() throws {
        for end in ["ALTER TABLE c DROP FOREIGN KEY fk", "DROP TABLE c"] {
            #expect(try Incident(referenced: .unknown, before: [Self.cascading, end]).outcome() == .reversible)
            #expect(try Incident(referenced: .unknown, before: [Self.cascading], after: [end]).outcome() == .irreversible)
            #expect(try Incident(referenced: .yes, before: [Self.restricting], after: [end]).outcome() == .reversible)
        }
        let today = [Self.parent, Self.cascading]
        for referenced in [Referenced.no, .unknown] {
            #expect(try Incident(referenced: referenced, after: [Self.cascading]).outcome(schema: today) == .reversible)
        }
        #expect(try Incident(referenced: .unknown, before: [Self.cascading]).outcome(schema: today) == .irreversible)
        // A replay with mysqlbinlog on MySQL 5.7 looks like the server's own transaction.
        #expect(try Incident(referenced: .no).outcome(schema: today) == .irreversible)
    }

    @Test(
        "a dropped key is an obstacle unless the flag is clear",
        arguments: [
            "ALTER TABLE c DROP FOREIGN KEY fk", "alter table other.c add x int, drop /* ! */ constraint fk",
            "ALTER TABLE c DROP FOREIGN KEY fk, ADD CONSTRAINT fk FOREIGN KEY (p) REFERENCES a (id)",
        ])
    func droppedKeys(statement: String) throws {
        for schema in [nil, [Self.parent]] {
            #expect(try Incident(referenced: .no, after: [statement]).outcome(schema: schema) == .reversible)
            for referenced in [Referenced.unknown, .yes] {
                #expect(try Incident(referenced: referenced, after: [statement]).outcome(schema: schema) == .irreversible)
                #expect(try Incident(referenced: referenced, before: [statement]).outcome(schema: schema) == .reversible)
            }
        }
        #expect(
            try Incident(referenced: .yes, after: [statement], type: .updateRows, images: [[1, 2], [3, 2]]).outcome() == .irreversible)
        let other = Incident(referenced: .yes, after: [statement], type: .updateRows, images: [[1, 2], [1, 3]])
        #expect(try other.outcome() == .undecidable && other.outcome(schema: [Self.parent]) == .reversible)
        let unique = [Self.parent.replacing("v tinyint", with: "v tinyint, UNIQUE KEY (v)")]
        #expect(try other.outcome(schema: unique) == .irreversible)
        #expect(try other.examine(schema: unique) { $0.mode = .rewind(.selectedTransactions) }.verdict.outcome == .reversible)
        let ignored = try Incident(referenced: .yes, after: [statement]).examine { $0.ignoresCascades = true }.verdict
        #expect(ignored.outcome == .reversible && ignored.warnings.contains { $0.contains("dropped later") })
    }

    @Test(
        "statements that drop no key to the table are not obstacles",
        arguments: [
            ["ALTER TABLE c DROP FOREIGN KEY `fk`, ADD CONSTRAINT `_fk` FOREIGN KEY (`p`) REFERENCES `shop`.`a` (`id`)"],
            ["ALTER TABLE c DROP FOREIGN KEY fk, ADD CONSTRAINT fk FOREIGN KEY (p) REFERENCES b (id)"],
            ["ALTER TABLE c DROP CONSTRAINT c_chk_1"], ["ALTER TABLE c DROP CONSTRAINT n, ADD CONSTRAINT n CHECK (p > 0)"],
            ["ALTER TABLE c ADD CONSTRAINT n UNIQUE (p)", "ALTER TABLE c DROP CONSTRAINT n"],
            ["CREATE TABLE c (p int, CONSTRAINT n CHECK (p > 0))", "ALTER TABLE c DROP CONSTRAINT n"],
            ["ALTER TABLE c DROP `foreign`, COMMENT 'DROP FOREIGN KEY'"], ["CREATE PROCEDURE p() ALTER TABLE c DROP FOREIGN KEY fk"],
        ])
    func harmlessDrops(statements: [String]) throws {
        #expect(try Incident(referenced: .yes, after: statements).outcome() == .reversible)
    }

    @Test("a dropped table is suspected if no other key explains the flag, or if its successor has a cascading key")
    func droppedTables() throws {
        let dropped = Incident(referenced: .yes, after: ["DROP TABLE d"])
        #expect(try dropped.outcome(schema: [Self.parent]) == .irreversible)
        #expect(try dropped.examine { $0.isPlain = true }.verdict.outcome == .undecidable)
        #expect(try dropped.examine().plan.survey?.doubtfulParents.map(\.table) == ["a"])
        #expect(try dropped.outcome(schema: [Self.parent, Self.restricting]) == .reversible)
        #expect(try dropped.examine(schema: [Self.parent]) { $0.mode = .rewind(.selectedTransactions) }.verdict.outcome == .reversible)
        for referenced in [Referenced.no, .unknown] {
            #expect(try Incident(referenced: referenced, after: ["DROP TABLE d"]).outcome(schema: [Self.parent]) == .reversible)
        }
        let swap = [Self.cascading.replacing("TABLE c", with: "TABLE new"), "RENAME TABLE c TO old, new TO c", "DROP TABLE old"]
        #expect(try Incident(referenced: .unknown, after: swap).outcome(schema: [Self.parent, Self.cascading]) == .irreversible)
    }

    @Test("binlog output needs a schema if MariaDB maps a table that is not selected at an UPDATE")
    func mariaDBUpdate() throws {
        var script = BinlogScript(serverVersion: "10.11.19-MariaDB-log")
        script.begin()
        script.table(1, "a", names: ["id"])
        script.table(2, "c", names: ["id"])
        script.rows(.updateRows, 1, flags: 0, [[1], [2]])
        script.commit()
        let folder = try TemporaryFolder()
        var undo = UndoEngine(output: .binlog)
        undo.rows.tables = [TablePattern("shop.a")]
        #expect(try undo.examine([folder.write(script.bytes)]).verdict.outcome == .undecidable)
    }

    @Test("binlog output needs a schema if MariaDB maps a table twice, or one that is not selected", arguments: ["a", "c"])
    func mariaDBTargets(child: String) throws {
        var script = BinlogScript(serverVersion: "10.11.19-MariaDB-log")
        script.begin()
        script.table(1, "a", names: ["id"])
        script.table(child == "a" ? 1 : 2, child, names: ["id"])
        script.rows(.deleteRows, 1, flags: 0, [[1]])
        script.commit()
        let folder = try TemporaryFolder()
        for (output, outcome) in [(UndoEngine.Output.binlog, Verdict.Outcome.undecidable), (.sql, .reversible)] {
            var undo = UndoEngine(output: output)
            undo.rows.tables = [TablePattern("shop.a")]
            #expect(try undo.examine([folder.write(script.bytes)]).verdict.outcome == outcome)
        }
    }

    @Test("rows get new keys without a schema only if nothing can refer to the old ones")
    func newKeys() throws {
        for (referenced, outcome) in [(Referenced.no, Verdict.Outcome.reversible), (.unknown, .undecidable), (.yes, .undecidable)] {
            let verdict = try Incident(referenced: referenced, rowFlags: .showsCascades).examine { $0.givesNewKeys = true }.verdict
            #expect(verdict.outcome == outcome && verdict.warnings == [])
        }
    }
}
