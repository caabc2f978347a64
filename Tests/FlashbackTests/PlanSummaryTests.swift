import BinlogInput
import Common
import TestSupport
import Testing

@testable import Undo

@Suite struct PlanSummaryTests {
    /// Three transactions; the second has two row events.
    private static func script(_ value: UInt8 = 1) -> BinlogScript {
        var script = BinlogScript()
        script.begin()
        script.table(1, "a", columns: 2, names: ["id", "v"], key: [0])
        script.rows(.writeRows, 1, columnCount: 2, [[1, 10], [2, 20]])
        script.commit()
        script.begin()
        script.table(1, "a", columns: 2, names: ["id", "v"], key: [0])
        script.rows(.deleteRows, 1, isLast: false, columnCount: 2, [[1, 10]])
        script.rows(.deleteRows, 1, columnCount: 2, [[2, 20]])
        script.commit()
        script.begin()
        script.table(2, "b", columns: 2, names: ["id", "!hidden!f!0!0"])
        script.rows(.writeRows, 2, columnCount: 2, [[3, value]])
        script.commit()
        return script
    }

    private static func summary(_ script: BinlogScript, _ undo: UndoEngine = UndoEngine(), name: String = "binlog.000001") throws
        -> PlanSummary
    {
        let folder = try TemporaryFolder()
        return try undo.summary(undo.examine([folder.write(script.bytes, name)]).plan)
    }

    @Test("it counts transactions and rows, and knows the columns that SQL names")
    func counts() throws {
        let summary = try Self.summary(Self.script())
        #expect(summary.transactionCount == 3 && summary.rowCount == 5)
        #expect(summary.tables[TableName(database: "shop", table: "a")] == ["id", "v"])
        #expect(summary.tables[TableName(database: "shop", table: "b")] == ["id"])
        #expect(summary.namelessTables.isEmpty)
    }

    @Test("a run is known by its changes, wherever the file is and however it is read")
    func identity() throws {
        let run = try Self.summary(Self.script()).run
        #expect(run.count == 64)
        #expect(try Self.summary(Self.script(), UndoEngine(blockBytes: 1), name: "copy").run == run)
        #expect(try Self.summary(Self.script(2)).run != run)
        let some = UndoEngine(rows: RowFilter(tables: [TablePattern("a")]))
        #expect(try Self.summary(Self.script(), some).run != run)
        let first = UndoEngine(transactions: TransactionFilter(included: try GTIDSet(parsing: "00000000-0000-0001-0000-000000000002:1-2")))
        #expect(try Self.summary(Self.script(), first).run == Self.summary(Self.script(), some).run)
    }

    /// A DELETE in a transaction of its own, which begins with a GTID or only with BEGIN.
    private static func delete(hasGTID: Bool = true, ahead: Bool = false, change: (inout BinlogScript) -> Void = { _ in }) -> BinlogScript {
        var script = BinlogScript()
        change(&script)
        // An event that is not undone, and that moves the rest.
        if ahead { script.query("FLUSH TABLES") }
        if hasGTID { script.gtid() }
        script.query("BEGIN")
        script.table(1, "a", columns: 2, names: ["id", "v"], key: [0])
        script.rows(.deleteRows, 1, columnCount: 2, [[1, 10]])
        script.commit()
        return script
    }

    @Test("the same change made again is another run: by its GTID, its time or its server")
    func again() throws {
        for hasGTID in [true, false] {
            let run = try Self.summary(Self.delete(hasGTID: hasGTID)).run
            #expect(try Self.summary(Self.delete(hasGTID: hasGTID, ahead: true)).run == run)
            #expect(try Self.summary(Self.delete(hasGTID: hasGTID) { $0.time += 1 }).run != run)
            #expect(try Self.summary(Self.delete(hasGTID: hasGTID) { $0.serverID = 2 }).run != run)
            #expect(try (Self.summary(Self.delete(hasGTID: hasGTID) { $0.number = 29 }).run != run) == hasGTID)
        }
    }

    @Test("two changes in one transaction are another run than in two")
    func transactions() throws {
        func run(areTwo: Bool) throws -> String {
            var script = BinlogScript()
            script.query("BEGIN")
            for value: UInt8 in [1, 2] {
                script.table(1, "a", names: ["id"])
                script.rows(.writeRows, 1, [[value]])
                guard areTwo, value == 1 else { continue }
                script.commit()
                script.query("BEGIN")
            }
            script.commit()
            return try Self.summary(script).run
        }
        #expect(try run(areTwo: false) != run(areTwo: true))
    }

    @Test("the GTID of the transaction that an event is in is found", arguments: [1, 200, BlockList.defaultBlockBytes])
    func places(blockBytes: Int) throws {
        let folder = try TemporaryFolder()
        let script = Self.script()
        let path = try folder.write(script.bytes)
        let plan = try UndoEngine(blockBytes: blockBytes).examine([path]).plan
        var cursor = EventCursor(script.bytes.span.bytes.extracting(4..<script.bytes.count))
        var told: [String] = []
        while let header = try cursor.next() {
            guard header.rowsType != nil else { continue }
            let offset = UInt64(cursor.start + 4)
            let unit = try #require(plan.units.last { $0.blocks[0].offset <= offset })
            told.append(String(try EventPlace(unit: unit, offset: offset).gtid()?.suffix(2) ?? ""))
        }
        #expect(told == [":1", ":2", ":2", ":3"])
    }
}
