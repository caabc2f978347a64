import BinlogInput
import Common
import TestSupport
import Testing

@testable import Undo

/// XA transactions. They are undone if they were committed, in one phase or by a later XA COMMIT.
@Suite struct XATests {
    private static let source = "00000000-0000-0001-0000-000000000002:"

    /// The rows that are deleted again, in this order.
    private static func undone(_ scripts: [BinlogScript], _ undo: UndoEngine = UndoEngine(output: .binlog)) throws -> [String] {
        let folder = try TemporaryFolder()
        let paths = try scripts.enumerated().map { try folder.write($1.bytes, "binlog.00000\($0 + 1)") }
        try undo.undo(paths, to: folder.path("undo"))
        // Each was in a transaction of its own.
        return try RowChanges.read(folder.path("undo")).transactions.map { $0.flatMap(\.self).compactMap(\.before?.first).joined() }
    }

    private static func verdict(_ scripts: [BinlogScript], _ undo: UndoEngine = UndoEngine(output: .binlog)) throws -> Verdict {
        let folder = try TemporaryFolder()
        return try undo.examine(try scripts.enumerated().map { try folder.write($1.bytes, "binlog.00000\($0 + 1)") }).verdict
    }

    private static func only(_ set: String) throws -> UndoEngine {
        var undo = UndoEngine(output: .binlog)
        undo.transactions.included = try GTIDSet(parsing: source + set)
        return undo
    }

    @Test("a transaction that is committed in one phase is undone like any other")
    func onePhase() throws {
        var script = BinlogScript.oneInsert
        script.xa("61", row: 2, isOnePhase: true)
        script.insert(3)
        #expect(try Self.undone([script]) == ["3", "2", "1"])
    }

    @Test(
        "a prepared transaction is undone in the order of its XA COMMIT, and one that is rolled back is ignored", arguments: [1, 1 << 18])
    func twoPhases(blockBytes: Int) throws {
        var script = BinlogScript()
        script.xa("61", row: 1)
        script.xa("62", row: 2)
        script.xa("63", row: 3)
        script.insert(4)
        script.end("XA COMMIT", "62")
        script.end("XA ROLLBACK", "63")
        script.insert(5)
        script.end("XA COMMIT", "61")
        // The XID can be used again.
        script.xa("61", row: 6, isOnePhase: true)
        let undo = UndoEngine(output: .binlog, blockBytes: blockBytes)
        #expect(try Self.undone([script], undo) == ["6", "1", "5", "2", "4"])
        #expect(try Self.verdict([script], undo).warnings == [])
    }

    @Test("a rewind rolls back what is left prepared, and prepares again what was only ended")
    func rewind() throws {
        var script = BinlogScript()
        for (row, xid) in ["61", "62", "63"].enumerated() { script.xa(xid, row: UInt8(row + 1)) }
        script.end("XA COMMIT", "61")
        script.end("XA ROLLBACK", "62")
        script.xa("64", row: 4)
        script.end("XA COMMIT", "64")
        script.xa("61", row: 5)
        var undo = try Self.only("4-8")
        undo.mode = .rewind(.selectedTransactions)
        #expect(try Self.undone([script], undo) == ["4", "1"])
        let folder = try TemporaryFolder()
        let plan = try undo.examine([try folder.write(script.bytes, "binlog.000001")]).plan
        #expect(plan.preparedXA == ["X'61',X'',1"])
        #expect(plan.endedXA.map { "\($0.xid) \($0.gtid.number)" } == ["X'61',X'',1 1", "X'62',X'',1 2"])
    }

    @Test("the XA COMMIT may be in a later file")
    func files() throws {
        var first = BinlogScript(time: 1)
        first.xa("61", row: 1)
        first.insert(2)
        var second = BinlogScript(time: 2)
        second.number = first.number
        // The same id is another table here.
        second.insert(3, into: "b")
        second.end("XA COMMIT", "61")
        second.insert(4, into: "b")
        #expect(try Self.undone([first, second]) == ["4", "1", "3", "2"])
    }

    @Test("either GTID selects or excludes a transaction, and the other filters apply to its XA COMMIT")
    func filters() throws {
        var script = BinlogScript()
        script.xa("61", row: 1)
        script.time = 200
        script.end("XA COMMIT", "61")
        script.insert(2)
        #expect(try Self.undone([script], Self.only("1")) == ["1"])
        #expect(try Self.undone([script], Self.only("2")) == ["1"])
        for excluded in ["1", "2"] {
            var undo = UndoEngine(output: .binlog)
            undo.transactions.excluded = try GTIDSet(parsing: Self.source + excluded)
            #expect(try Self.undone([script], undo) == ["2"])
        }
        var undo = UndoEngine(output: .binlog)
        undo.transactions.since = 150_000_000
        #expect(try Self.undone([script], undo) == ["2", "1"])
        undo.transactions = TransactionFilter(until: 150_000_000)
        #expect(try Self.verdict([script], undo).transactionCount == 0)
    }

    @Test("a transaction that was prepared before --until or --stop-position and committed after it is reported", arguments: ["a", "b"])
    func cut(table: String) throws {
        var script = BinlogScript()
        script.xa("61", row: 1)
        let position = UInt64(script.bytes.count)
        script.time = 200
        script.end("XA COMMIT", "61")
        var undo = UndoEngine(output: .binlog)
        undo.rows.tables = [TablePattern(table)]
        undo.transactions.until = 150_000_000
        let warnings = try Self.verdict([script], undo).warnings
        undo.transactions.until = nil
        undo.stopPosition = position
        for (option, found) in [("--until", warnings), ("--stop-position", try Self.verdict([script], undo).warnings)] {
            let expected = "the XA transaction X'61',X'',1 was prepared before \(option) and committed after it, so it is not undone"
            #expect(found.filter { $0.hasPrefix("the XA") }.map { $0.hasPrefix(expected) } == (table == "a" ? [true] : []))
        }
    }

    @Test("there is a warning for a kept XA transaction as for any other")
    func kept() throws {
        var script = BinlogScript()
        script.xa("61", row: 1)
        script.insert(2)
        script.end("XA COMMIT", "61")
        var undo = try Self.only("2")
        (undo.output, undo.isPlain) = (.sql, true)
        let warnings = try Self.verdict([script], undo).warnings
        #expect(warnings.contains { $0.hasPrefix("later changes to `shop`.`a` are not undone") && $0.contains("\(Self.source)1") })
    }

    @Test("a transaction whose end is in none of the inputs is refused by its XID, if it has selected changes")
    func undecided() throws {
        var script = BinlogScript()
        script.insert(1)
        let position = UInt64(script.bytes.count)
        script.xa("61", row: 2)
        let blocker = try #require(try Self.verdict([script]).blockers.first)
        #expect(blocker.gtid == Self.source + "2" && blocker.position == position)
        #expect(
            blocker.reason.hasPrefix("the XA transaction X'61',X'',1 was prepared, and no input shows whether it was committed: ")
        )
        #expect(try Self.verdict([script], Self.only("1")).outcome == .reversible)
        var undo = UndoEngine(output: .binlog)
        undo.rows.tables = [TablePattern("b")]
        #expect(try Self.verdict([script], undo).outcome == .reversible)
        // Another transaction has its XID, so its own end is in a missing file.
        script.xa("61", row: 3)
        script.end("XA COMMIT", "61")
        #expect(try Self.verdict([script]).blockers.map(\.position) == [position])
    }

    @Test("an XA COMMIT without its changes is refused, an XA ROLLBACK is not")
    func withoutChanges() throws {
        var script = BinlogScript()
        script.end("XA ROLLBACK", "61")
        #expect(try Self.verdict([script]).outcome == .reversible)
        script.end("XA COMMIT", "62")
        let blockers = try Self.verdict([script]).blockers
        #expect(blockers.map(\.gtid) == [Self.source + "2"])
        #expect(blockers.map { $0.reason.hasPrefix("the XA transaction X'62',X'',1 ends here, but its XA PREPARE") } == [true])
    }

    @Test(
        "a transaction that the cluster has prepared, and the server alone has ended, is an obstacle",
        arguments: ["XA COMMIT", "XA ROLLBACK"])
    func tail(statement: String) throws {
        var script = BinlogScript()
        script.xa("61", row: 1)
        script.end(statement, "61")
        var undo = UndoEngine(output: .binlog)
        undo.mustBeTail = true
        undo.transactions.excluded = try GTIDSet(parsing: Self.source + "1")
        #expect(try Self.verdict([script], undo).blockers.map { $0.reason.contains("it cannot be prepared again") } == [true])
    }

    @Test("XA transactions of MariaDB are undone in the same way")
    func mariaDB() throws {
        let folder = try TemporaryFolder()
        // After these, a table is dropped.
        let path = try folder.write(Array(try Corpus.bytes("mariadb-10.11.19-shapes.000001")[..<4432]))
        var undo = UndoEngine.rowsOnly
        undo.transactions = TransactionFilter(included: try GTIDSelection(parsing: "0-42-11:14"), excluded: nil)
        try undo.undo([path], to: folder.path("undo"))
        // One was committed, and one rolled back.
        #expect(try RowChanges.read(folder.path("undo")).transactions.map { $0.flatMap(\.self).map(\.table) } == [["shop.t"]])
    }
}

extension BinlogScript {
    /// A transaction that inserts a row.
    fileprivate mutating func insert(_ row: UInt8, into table: String = "a") {
        begin()
        self.table(1, table)
        rows(.writeRows, 1, [[row]])
        commit()
    }

    /// An XA transaction that inserts a row, up to its XA PREPARE.
    ///
    /// - Parameter xid: One byte in hexadecimal digits.
    fileprivate mutating func xa(_ xid: String, row: UInt8, isOnePhase: Bool = false) {
        gtid()
        query("XA START X'\(xid)',X'',1")
        table(1, "a")
        rows(.writeRows, 1, [[row]])
        query("XA END X'\(xid)',X'',1")
        add(.xaPrepare, [isOnePhase ? 1 : 0, 1, 0, 0, 0, 1, 0, 0, 0, 0, 0, 0, 0, UInt8(xid, radix: 16) ?? 0])
    }

    /// The transaction that ends a prepared one.
    fileprivate mutating func end(_ statement: String, _ xid: String) {
        gtid()
        query("\(statement) X'\(xid)',X'',1")
    }
}
