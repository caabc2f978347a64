import BinlogInput
import Common
import TestSupport
import Testing

@testable import Undo

/// `--not-in`: transactions that a cluster lacks are undone if they are the end of the binlog and no kept change depends on them.
@Suite struct TailTests {
    private static let source = "00000000-0000-0001-0000-000000000002:"

    private static func verdict(_ script: BinlogScript, held: String, schema: String? = nil) throws -> Verdict {
        let folder = try TemporaryFolder()
        return try undo(held: held, schema: schema).examine([folder.write(script.bytes, "copy")]).verdict
    }

    /// Nothing shows that the tests' file is the last one, not even its name.
    private static func others(_ verdict: Verdict) -> [String] {
        verdict.warnings.filter { !$0.contains("is the last binlog file") }
    }

    private static func undo(held: String, schema: String? = nil) throws -> UndoEngine {
        var undo = UndoEngine(output: .binlog)
        undo.mustBeTail = true
        undo.transactions.excluded = try GTIDSet(parsing: source + held)
        undo.schema = try schema.map {
            SchemaStore(
                DatabaseSchema(tables: try TableSchema.tables(parsing: Array($0.utf8)), knowsForeignKeys: true), of: "schema", isLive: true,
                logLine: { _ in })
        }
        return undo
    }

    /// A transaction for each table, which inserts a row.
    private static func inserts(_ tables: String...) -> BinlogScript {
        var script = BinlogScript()
        for (index, table) in tables.enumerated() {
            script.begin()
            script.table(UInt8(index + 1), table, names: ["id"])
            script.rows(.writeRows, UInt8(index + 1), [[1]])
            script.commit()
        }
        return script
    }

    @Test("the transactions that the cluster lacks are undone")
    func tail() throws {
        let verdict = try Self.verdict(Self.inserts("a", "b", "a", "b"), held: "1-2")
        #expect(verdict.outcome == .reversible && verdict.transactionCount == 2)
        #expect(verdict.warnings.count == 1 && Self.others(verdict).isEmpty)
        #expect(try Self.verdict(Self.inserts("a", "b"), held: "1-2").transactionCount == 0)
    }

    @Test("each later transaction of the cluster in the same table is an obstacle")
    func later() throws {
        let verdict = try Self.verdict(Self.inserts("a", "a", "b", "a"), held: "1:3-4")
        #expect(verdict.outcome == .irreversible)
        #expect(verdict.blockers.map(\.gtid) == [Self.source + "4"])
        #expect(
            verdict.blockers.map { $0.reason.contains("it changes `shop`.`a` after a transaction that the cluster does not have") }
                == [true])
        #expect(try Self.verdict(Self.inserts("a", "a", "a"), held: "2-3").blockers.map(\.gtid) == [Self.source + "2", Self.source + "3"])
        // In another table, it is not known without a schema whether foreign keys connect them.
        let other = try Self.verdict(Self.inserts("a", "b"), held: "2")
        #expect(
            other.outcome == .reversible && Self.others(other).map { $0.contains("whether foreign keys connect these tables") } == [true])
    }

    @Test("a later transaction of the cluster in a table that a foreign key connects is an obstacle", arguments: ["a", "b"])
    func foreignKeys(first: String) throws {
        let tables = "CREATE TABLE shop.a (id tinyint); CREATE TABLE shop.b (id tinyint"
        let script = Self.inserts(first, first == "a" ? "b" : "a")
        let tied = try Self.verdict(script, held: "2", schema: tables + ", FOREIGN KEY (id) REFERENCES shop.a (id))")
        #expect(tied.blockers.map(\.gtid) == [Self.source + "2"])
        #expect(tied.blockers.map { $0.reason.contains("by a foreign key) after a transaction") } == [true])
        let free = try Self.verdict(script, held: "2", schema: tables + ")")
        #expect(free.outcome == .reversible && Self.others(free).isEmpty)
    }

    @Test("later statements of the cluster, transactions without GTIDs, and a binlog that continues are obstacles")
    func others() throws {
        var script = Self.inserts("a")
        script.gtid()
        script.query("ALTER TABLE a ADD b INT")
        #expect(try Self.verdict(script, held: "2").blockers.map(\.gtid) == [Self.source + "2"])
        script = Self.inserts("a")
        script.query("BEGIN")
        script.table(1, "a", names: ["id"])
        script.rows(.writeRows, 1, [[1]])
        script.commit()
        #expect(try Self.verdict(script, held: "1").blockers.map { $0.reason.prefix(26) } == ["the transaction has no MyS"])
        script = Self.inserts("a")
        script.add(.rotate, [4, 0, 0, 0, 0, 0, 0, 0] + Array("binlog.000002".utf8))
        #expect(
            try Self.verdict(script, held: "9").blockers.map(\.reason) == [
                "the binlog continues in binlog.000002, which is not among the inputs"
            ])
    }

    @Test("a file that does not name the next one is the last one only if the next one does not exist")
    func unnamedNext() throws {
        let undo = try Self.undo(held: "9")
        for ending: EventType? in [nil, .stop] {
            let folder = try TemporaryFolder()
            var script = Self.inserts("a")
            if let ending { script.add(ending, []) }
            let path = try folder.write(script.bytes, "binlog.000009")
            let next = folder.path("binlog.000010")
            let last = try undo.examine([path]).verdict
            #expect(last.outcome == .reversible)
            #expect(
                last.warnings == [
                    "assuming that \(path) is the last binlog file: it does not point to a next file, and \(next) does not exist"
                ])
            var later = BinlogScript()
            later.number = 1
            later.begin()
            later.commit()
            #expect(try folder.write(later.bytes, "binlog.000010") == next)
            let verdict = try undo.examine([path]).verdict
            #expect(
                verdict.blockers == [
                    Verdict.Blocker(
                        file: path, position: UInt64(script.bytes.count), reason: "the binlog continues in \(next): add that file")
                ])
            #expect(VerdictText.advice(verdict, isOfErrant: true)?.contains("to add a binlog file; otherwise") == true)
            #expect(try undo.examine([path, next]).verdict.outcome == .reversible)
            // Without --not-in, the end of the inputs does not matter.
            #expect(try UndoEngine(output: .binlog).examine([path]).verdict.warnings.isEmpty)
        }
    }

    @Test(arguments: [false, true])
    func `a refusal does not advise a restore, which cannot stop before an errant transaction`(needsSchema: Bool) throws {
        var verdict = Verdict()
        verdict.add(Verdict.Blocker(file: "binlog.000001", position: 4, reason: "a reason", needsSchema: needsSchema))
        let errant = try #require(VerdictText.advice(verdict, isOfErrant: true))
        #expect(errant.hasPrefix("nothing was undone: follow any advice in the messages above"), "\(errant)")
        #expect(errant.contains("; otherwise re-clone the server") && !errant.contains("kingbus-ctl restore"), "\(errant)")
        #expect(VerdictText.advice(verdict, isOfErrant: false)?.contains("kingbus-ctl restore") == true)
    }

    @Test(
        "the next file has the next number, with as many digits or one more",
        arguments: [
            ("/a/binlog.000009", "/a/binlog.000010"), ("b.999999", "b.1000000"), ("a.b.01", "a.b.02"), ("binlog", nil), ("binlog.", nil),
            ("binlog.x1", nil), ("binlog.+1", nil), ("b.18446744073709551615", nil),
        ])
    func names(path: String, next: String?) {
        #expect(NumberedName(path)?.next == next)
    }
}
