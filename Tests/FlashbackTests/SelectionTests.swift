import ArgumentParser
import BinlogInput
import Common
import TestSupport
import Testing

@testable import Undo
@testable import flashback

/// `--thread`, `--changed`, schema files of another time, and the statements and times of binlog output.
@Suite struct SelectionTests {
    private static func undo(_ arguments: String...) throws -> UndoEngine {
        UndoEngine(output: .binlog, rows: try FilterOptions.parse(arguments).rows())
    }

    @Test("only the transactions of --thread are undone, also XA transactions", arguments: [false, true])
    func thread(isXA: Bool) throws {
        var script = BinlogScript()
        for thread: UInt8 in [7, 8, 9] {
            script.gtid()
            var begin: [UInt8] = []
            QueryEvent.encode(
                (isXA ? "XA START X'6b',X'',1" : "BEGIN").utf8, database: [], threadID: UInt32(thread), in: script.envelope, into: &begin)
            script.bytes += begin
            script.table(thread, "t\(thread)")
            script.rows(.writeRows, thread, [[1]])
            if isXA { script.add(.xaPrepare, [1, 1, 0, 0, 0, 1, 0, 0, 0, 0, 0, 0, 0, 0x6b]) } else { script.commit() }
        }
        #expect(
            try ReadEvent.shape(TemporaryFolder().undo(script, Self.undo("--thread", "8"))) == ["begin", "map 8", "delete 8 end", "commit"])
    }

    @Test("--thread is refused for rows whose thread MariaDB has not logged")
    func unknownThread() throws {
        var script = BinlogScript(serverVersion: "10.11.19-MariaDB")
        script.add(.mariaDBGTID, [1] + [UInt8](repeating: 0, count: 18))
        script.table(1, "t")
        script.rows(.writeRows, 1, [[1]])
        script.commit()
        let folder = try TemporaryFolder()
        #expect(
            try Self.undo("--thread", "8").examine([folder.write(script.bytes)]).verdict.blockers.map(\.reason) == [RowFilter.unknownThread]
        )
    }

    @Test("--changed undoes only the rows in which the column has changed")
    func changed() throws {
        var script = BinlogScript()
        script.begin()
        script.table(1, "t", columns: 2, names: ["price", "stock"])
        script.rows(.writeRows, 1, isLast: false, columnCount: 2, [[5, 5]])
        script.rows(.updateRows, 1, columnCount: 2, [[1, 2], [0, 2], [3, 4], [3, 9]])
        script.commit()
        let events = try ReadEvent.all(TemporaryFolder().undo(script, Self.undo("--changed", "price")))
        #expect(events.filter { $0.header.rowsType != nil }.map { Array($0.body.dropFirst(13)) } == [[0, 0, 2, 0, 1, 2]])
        let folder = try TemporaryFolder()
        let warnings = try Self.undo("--changed", "price").examine([folder.write(script.bytes)]).verdict.warnings
        #expect(warnings.contains { $0.contains("--changed does not select all rows") }, "\(warnings)")
    }

    @Test("--changed refuses a statement without row images, unless --type leaves it out")
    func changedByStatement() throws {
        var script = BinlogScript()
        script.begin()
        script.query("UPDATE t SET price = 0")
        script.table(1, "t", columns: 2, names: ["price", "stock"])
        script.rows(.updateRows, 1, columnCount: 2, [[1, 2], [0, 2]])
        script.commit()
        let folder = try TemporaryFolder()
        defer { withExtendedLifetime(folder) {} }
        let file = try folder.write(script.bytes)
        let refused = try Self.undo("--table", "shop.t", "--changed", "price").examine([file]).verdict
        #expect(refused.blockers.map(\.reason) == ["a statement without row images: UPDATE t SET price = 0"])
        #expect(try Self.undo("--changed", "price", "--type", "update").examine([file]).verdict.blockers.isEmpty)
    }

    @Test("an empty --gtid is wrong usage")
    func emptyGTIDs() { #expect((try? Flashback.parse(["--gtid", "", "binlog.000012"])) == nil) }

    @Test("binlog output divides a large statement inside of its transaction, and has the time of the undoing", .enabled(if: runsAllTests))
    func largeStatement() throws {
        var script = BinlogScript()
        script.begin()
        script.table(1, "t")
        for event in 1...100 { script.rows(.writeRows, 1, isLast: event == 100, Array(repeating: [1], count: 4000)) }
        script.commit()
        let output = try TemporaryFolder().undo(script)
        let shape = try ReadEvent.shape(output).filter { $0 != "delete 1" }
        #expect(shape == ["begin"] + repeatElement(["map 1", "delete 1 end"], count: 4).joined() + ["commit"])
        #expect(try ReadEvent.all(output).drop { $0.header.type != .tableMap }.allSatisfy { $0.header.timestamp > 1_700_000_000 })
    }

    /// The verdict for SQL that undoes a DELETE in `shop`.`t`, with statements before and after it.
    private static func verdict(schema: String, old: String? = nil, before: [String] = [], after: [String] = []) throws -> Verdict {
        var script = BinlogScript()
        for statement in before { script.query(statement) }
        script.begin()
        script.table(1, "t", columns: 2)
        script.rows(.deleteRows, 1, columnCount: 2, [[1, 200]])
        script.commit()
        for statement in after { script.query(statement) }
        let folder = try TemporaryFolder()
        func store(_ text: String) throws -> SchemaStore {
            try SchemaStore(folder.write(text, to: "schema.sql"), passwordFile: nil, tool: "flashback") { _ in }
        }
        var undo = UndoEngine.rowsOnly
        undo.output = .sql
        undo.schema = try store(schema)
        undo.schema?.former = try old.map(store)
        return try undo.examine([folder.write(script.bytes)]).verdict
    }

    @Test(
        "a schema file that is older than a statement of the log is refused",
        arguments: [
            ("ALTER TABLE t MODIFY net tinyint AFTER gross", false), ("ALTER TABLE t MODIFY gross tinyint AFTER net", true),
            ("ALTER TABLE t RENAME COLUMN net TO tax", false), ("ALTER TABLE t MODIFY gross tinyint unsigned", false),
            ("ALTER TABLE t DROP net, ADD net tinyint FIRST", true), ("CREATE TABLE t (gross tinyint, net tinyint)", false),
            ("CREATE TABLE t (net tinyint, total tinyint)", true), ("ALTER TABLE t ADD total tinyint", true),
        ])
    func outdatedSchema(statement: String, fits: Bool) throws {
        let verdict = try Self.verdict(schema: "CREATE TABLE t (net tinyint, gross tinyint)", before: [statement])
        #expect(verdict.outcome == (fits ? .reversible : .undecidable))
    }

    @Test("dumps of several databases in one file are told apart by their headers")
    func appendedDumps() throws {
        let dumps = """
            -- Host: db1    Database: shop
            CREATE TABLE t (net tinyint, gross tinyint);
            -- Host: db1    Database: other
            CREATE TABLE t (id int);
            """
        #expect(try Self.verdict(schema: dumps).outcome == .reversible)
        #expect(try Self.verdict(schema: dumps.replacing("shop", with: "copy").replacing("t (id", with: "u (id")).outcome == .reversible)
    }

    @Test("an old schema that shows the table of today is not trusted")
    func oldSchemaOfToday() throws {
        let (today, change) = ("CREATE TABLE t (net tinyint, gross tinyint)", ["ALTER TABLE t MODIFY net tinyint FIRST"])
        #expect(try Self.verdict(schema: today, old: today, after: change).outcome == .undecidable)
        #expect(try Self.verdict(schema: today, old: "CREATE TABLE t (gross tinyint, net tinyint)", after: change).outcome == .reversible)
    }
}
