import Common
import TestSupport
import Testing

@testable import Undo

@Suite struct UndoTableCacheTests {
    /// An INSERT into a table with one column, as a decoder returns it.
    private static func insert(into name: String, id: UInt64, column: String = "id") throws -> (event: RowsEvent, plan: RowPlan) {
        var script = BinlogScript()
        script.table(1, name, names: [column], key: [0])
        script.rows(.writeRows, 1, [[1]])
        let events = try ReadEvent.all(script.bytes).suffix(2).map(\.bytes)
        let (tableMap, rows) = (events[0], events[1])
        var map = try TableMapEvent(decoding: tableMap.span.bytes, checksum: .crc32)
        map.tableID = id
        let event = try RowsEvent(decoding: rows.span.bytes, checksum: .crc32)
        return (event, try RowPlan(table: map, event: event))
    }

    @Test("the SQL of 5,000 tables that are used by turns is made once, and they share that of their columns")
    func manyTables() throws {
        let plans = try (0..<5000).map { try Self.insert(into: "t\($0)", id: $0) }
        var cache = UndoTableCache(comparesAll: false)
        let first = plans.map { cache.table($0) }
        let second = plans.map { cache.table($0) }
        let isKept = first.elementsEqual(second, by: ===)
        let isShared = first.allSatisfy { $0.columns === first[0].columns }
        #expect(isKept && isShared)
        #expect(String(decoding: first[4999].deleteHead, as: UTF8.self) == "DELETE FROM `shop`.`t4999` WHERE ")
    }

    @Test("a table gets neither the name nor the columns of an earlier table with its id")
    func reusedID() throws {
        var cache = UndoTableCache(comparesAll: false)
        let tables = try [("a\\", "id"), ("b", "id"), ("b", "n")].map { cache.table(try Self.insert(into: $0.0, id: 1, column: $0.1)) }
        #expect(
            tables.map { String(decoding: $0.quotedName + $0.names[0], as: UTF8.self) } == [
                "`shop`.`a\\``id`", "`shop`.`b``id`", "`shop`.`b``n`",
            ])
        #expect(tables.map(\.needsPlainBackslashes) == [true, false, false])
    }
}
