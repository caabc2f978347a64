import BinlogInput
import Common
import TestSupport
import Testing

@testable import Undo

/// Earlier runs of `--whole-rows` in the binlog of the server on which they undid changes.
@Suite struct RunTests {
    private static let definition = """
        CREATE TABLE IF NOT EXISTS kingbus_flashback.progress (run CHAR(64) CHARACTER SET ascii COLLATE ascii_bin NOT NULL PRIMARY KEY, \
        undone BIGINT UNSIGNED NOT NULL) ENGINE=InnoDB
        """

    /// A transaction with rows of the table `a`. If a run made it, it first has a row of the table of runs.
    private static func add(_ type: EventType, _ images: [[UInt8]], of run: String? = nil, to script: inout BinlogScript) {
        script.begin()
        if let run {
            script.table(9, "progress", database: "kingbus_flashback", names: ["run"])
            script.rows(.updateRows, 9, [Array(run.utf8), Array(run.utf8)])
        }
        script.table(1, "a", columns: 2, names: ["id", "v"], key: [0])
        script.rows(type, 1, columnCount: 2, images)
        script.commit()
    }

    /// Three transactions.
    private static var changes: BinlogScript {
        var script = BinlogScript()
        for id: UInt8 in 1...3 { add(.writeRows, [[id, 1]], to: &script) }
        return script
    }

    /// The same, and the transactions of a run that has undone so many of them.
    private static func changes(undone: UInt8, by run: String) -> BinlogScript {
        var script = changes
        for statement in ["CREATE DATABASE IF NOT EXISTS kingbus_flashback", definition] {
            script.gtid()
            script.query(statement)
        }
        for id in (0..<undone).map({ 3 - $0 }) { add(.deleteRows, [[id, 1]], of: run, to: &script) }
        return script
    }

    /// What `--whole-rows` plans if the target knows runs.
    private static func plan(
        _ script: BinlogScript, _ runs: [String: RunProgress.State] = [:], gtids: String? = nil
    ) throws -> (run: String, transactions: UInt64, laterChange: String?) {
        let folder = try TemporaryFolder()
        var undo = UndoEngine()
        undo.runs = runs
        undo.transactions.included = try gtids.map { try GTIDSet(parsing: $0) }
        let (plan, verdict) = try undo.examine([folder.write(script.bytes)])
        guard verdict.outcome == .reversible else { throw Refused(verdict: verdict) }
        let warnsOfLaterChanges = verdict.warnings.contains { $0.contains("changes to `shop`.`a`") && $0.contains("are not undone") }
        #expect(plan.laterChange != nil || !warnsOfLaterChanges)
        let summary = try undo.summary(plan)
        #expect(summary.tables.keys.map(\.table) == ["a"])
        return (summary.run, summary.transactionCount, plan.laterChange)
    }

    @Test("the same command continues an interrupted run although the binlog has grown, and reports later changes")
    func unfinished() throws {
        let run = try Self.plan(Self.changes).run
        let known = [run: RunProgress.State(transactions: 3, undone: 1)]
        var script = Self.changes(undone: 1, by: run)
        let resumed = try Self.plan(script, known)
        #expect(resumed.run == run && resumed.laterChange == nil)
        Self.add(.writeRows, [[7, 1]], to: &script)
        let later = try Self.plan(script, known)
        #expect(later.run == run && later.laterChange?.hasSuffix(":7") == true, "\(later)")
    }

    @Test("after a finished run, the same command undoes later changes that are not the run's own")
    func finished() throws {
        let first = try Self.plan(Self.changes).run
        var known = [first: RunProgress.State(transactions: 3, undone: 3)]
        var script = Self.changes(undone: 3, by: first)
        #expect(try Self.plan(script, known).run == first)
        Self.add(.writeRows, [[7, 1]], to: &script)
        Self.add(.deleteRows, [[7, 1]], of: String(repeating: "f", count: 64), to: &script)
        let later = try Self.plan(script, known)
        #expect(later.run != first && later.transactions == 2)
        known[later.run] = RunProgress.State(transactions: 2, undone: 2)
        Self.add(.writeRows, [[7, 1]], of: later.run, to: &script)
        #expect(try Self.plan(script, known).run == later.run)
    }

    @Test("obstacles to undoing changes that a finished run has undone do not matter")
    func obstacles() throws {
        let definitions = """
            CREATE TABLE shop.a (id tinyint, v tinyint, PRIMARY KEY (id)); CREATE TABLE shop.b (id tinyint, PRIMARY KEY (id)); USE shop;
            CREATE TABLE c (p tinyint, FOREIGN KEY (p) REFERENCES a (id) ON DELETE CASCADE);
            CREATE TRIGGER log AFTER DELETE ON a FOR EACH ROW SET @n = 1
            """
        let schema = DatabaseSchema(tables: try TableSchema.tables(parsing: Array(definitions.utf8)), knowsForeignKeys: true)
        var script = BinlogScript()
        for id: UInt8 in 1...2 {
            script.begin()
            script.table(1, "a", columns: 2, names: ["id", "v"], key: [0])
            script.rows(.deleteRows, 1, columnCount: 2, flags: 0, [[id, 1]])
            script.commit()
        }
        let run = try Self.plan(script).run
        /// The reasons why changes cannot be undone, and the tables with changes to undo.
        func examine(_ runs: [String: RunProgress.State] = [:]) throws -> (reasons: [String], tables: [String]) {
            let folder = try TemporaryFolder()
            var undo = UndoEngine()
            undo.schema = SchemaStore(schema, of: "mysql://db", isLive: true, logLine: { _ in })
            (undo.runs, undo.isPlain) = (runs, true)
            let (plan, verdict) = try undo.examine([folder.write(script.bytes)])
            return (verdict.blockers.map(\.reason), try undo.summary(plan).tables.keys.map(\.table))
        }
        let finished = [run: RunProgress.State(transactions: 2, undone: 2)]
        #expect(try examine().reasons.count == 3)
        #expect(try examine(finished) == ([], ["a"]))
        script.begin()
        script.table(2, "b", names: ["id"], key: [0])
        script.rows(.writeRows, 2, [[1]])
        script.commit()
        #expect(try examine(finished) == ([], ["b"]))
    }

    @Test("a run that has undone nothing does not delay later changes, and --gtid ignores runs")
    func stale() throws {
        let run = try Self.plan(Self.changes).run
        var script = Self.changes
        Self.add(.writeRows, [[7, 1]], to: &script)
        let whole = try Self.plan(script)
        #expect(try Self.plan(script, [run: RunProgress.State(transactions: 3, undone: 0)]) == whole)
        let gtids = "00000000-0000-0001-0000-000000000002:1-4"
        #expect(try Self.plan(script, [run: RunProgress.State(transactions: 3, undone: 3)], gtids: gtids) == whole)
    }

    @Test("a run is recognised in a compressed row event, too")
    func compressed() throws {
        let run = try Self.plan(Self.changes).run
        var script = Self.changes
        script.begin()
        script.table(9, "progress", database: "kingbus_flashback", names: ["run"])
        // Two parts that are stored uncompressed, so that the digest is not in one piece.
        let row = [0] + Array(run.utf8)
        var body: [UInt8] = [9, 0, 0, 0, 0, 0, 1, 0, 2, 0, 1, 1, 1, 0x81, UInt8(row.count), 0x78, 0x01]
        for (isLast, part) in [(0, row[..<32]), (1, row[32...])] as [(UInt8, ArraySlice<UInt8>)] {
            let count = UInt8(part.count)
            body += [isLast, count, 0, ~count, 0xff] + part
        }
        var (low, high) = (1, 0)
        for byte in row {
            low += Int(byte)
            high = (high + low) % 65521
        }
        body += [high >> 8, high & 0xff, low >> 8, low & 0xff].map { UInt8($0) }
        script.add(.updateRowsCompressed, body)
        script.table(1, "a", columns: 2, names: ["id", "v"], key: [0])
        script.rows(.deleteRows, 1, columnCount: 2, [[3, 1]])
        script.commit()
        let found = try Self.plan(script, [run: RunProgress.State(transactions: 3, undone: 1)])
        #expect(found.run == run && found.laterChange == nil, "\(found)")
    }

    @Test("the table of runs is not an obstacle, and changes that only look like a run's count as others")
    func strangers() throws {
        let run = try Self.plan(Self.changes).run
        var script = Self.changes(undone: 1, by: run)
        script.gtid()
        script.query("DROP DATABASE `kingbus_flashback`")
        #expect(try Self.plan(script).transactions == 4)
        for statement in ["DROP DATABASE kingbus", "DROP TABLE kingbus_flashback.progress, a", "UPDATE progress SET undone=1"] {
            var script = Self.changes
            script.gtid()
            script.query(statement)
            #expect(throws: Refused.self, "\(statement)") { try Self.plan(script) }
        }
        var other = Self.changes
        Self.add(.deleteRows, [[3, 1]], to: &other)
        let found = try Self.plan(other, [run: RunProgress.State(transactions: 3, undone: 1)])
        #expect(found.run == run && found.laterChange?.hasSuffix(":4") == true, "\(found)")
    }
}
