import BinlogInput
import Common
import TestSupport
import Testing

@testable import Undo

@Suite struct StatementShapeTests {
    @Test("the events of a statement are reversed, after its tables, and the new last event ends it")
    func severalEvents() throws {
        var script = BinlogScript()
        script.begin()
        script.table(1, "a")
        script.table(2, "b")
        script.rows(.writeRows, 1, isLast: false, [[1], [2]])
        script.rows(.deleteRows, 2, isLast: false, [[3]])
        script.rows(.updateRows, 1, [[1], [4]])
        script.table(1, "a")
        script.rows(.deleteRows, 1, [[9]])
        script.commit()
        for blockBytes in [1, 100, BlockList.defaultBlockBytes] {
            let folder = try TemporaryFolder()
            var undo = UndoEngine(output: .binlog)
            undo.blockBytes = blockBytes
            let undone = try folder.undo(script, undo)
            #expect(
                try ReadEvent.shape(undone) == [
                    "begin", "map 1", "write 1 end", "map 1", "map 2", "update 1", "write 2", "delete 1 end", "commit",
                ])
            let rows = try ReadEvent.all(undone).filter { $0.header.rowsType != nil }
            #expect(rows.map { Array($0.body.suffix(4)) }[1] == [0, 4, 0, 1])
            #expect(rows.map { Array($0.body.suffix(4)) }[3] == [0, 2, 0, 1])
        }
    }

    @Test("a transaction that is listed at once gives the same blocks as its events one by one", arguments: [1, 99, 100, 250, 1000])
    func wholeTransactions(blockBytes: Int) {
        let events: [(type: EventType, length: UInt32)] = [(.gtid, 20), (.tableMap, 25), (.writeRows, 35), (.xid, 20)]
        func take(at start: UInt64, into list: inout BlockList) {
            var offset = start
            for (type, length) in events {
                list.take(EventHeader(type: type, serverID: 1, eventLength: length), at: offset, endsStatement: type == .xid)
                offset += UInt64(length)
            }
        }
        var (single, whole) = (BlockList(blockBytes: blockBytes), BlockList(blockBytes: blockBytes))
        var wholeCount = 0
        // There is a gap before the fourth transaction.
        for start in [4, 104, 204, 400, 500, 600, 700] as [UInt64] {
            take(at: start, into: &single)
            if whole.takeWhole(byteCount: 100, largestEvent: 35, at: start) { wholeCount += 1 } else { take(at: start, into: &whole) }
        }
        func shape(_ list: BlockList) -> [[Int]] { list.blocks.map { [Int($0.offset), $0.length] + $0.tables.map { Int($0.offset) } } }
        #expect(shape(whole) == shape(single))
        #expect(whole.byteCount == single.byteCount && whole.largestEvent == single.largestEvent)
        #expect(wholeCount > 0 || blockBytes <= 100)
    }

    @Test(
        "row events of an old version are undone by events of the same version",
        arguments: [(.writeRowsV0, .deleteRowsV0), (.deleteRowsV0, .writeRowsV0), (.writeRowsV1, .deleteRowsV1)]
            as [(EventType, EventType)])
    func oldVersions(type: EventType, reversed: EventType) throws {
        var script = BinlogScript()
        script.begin()
        script.table(1, "a")
        // One column, which is in the image, no NULL, the value.
        let rows: [UInt8] = [1, 1, 0, 7]
        script.add(type, [1, 0, 0, 0, 0, 0, 1, 0] + rows)
        script.commit()
        let undone = try ReadEvent.all(try TemporaryFolder().undo(script)).filter { $0.header.rowsType != nil }
        #expect(undone.map(\.header.type) == [reversed] && undone.map { Array($0.body.dropFirst(8)) } == [rows])
    }

    @Test("rows belong to the table with their id, not to the one that was mapped last")
    func tableIDs() throws {
        var script = BinlogScript()
        script.begin()
        script.table(1, "narrow")
        script.table(2, "wide", columns: 3)
        script.rows(.writeRows, 1, isLast: false, [[1]])
        script.rows(.writeRows, 2, columnCount: 3, [[1, 2, 3]])
        script.commit()
        let folder = try TemporaryFolder()
        _ = try folder.undo(script)
        let changes = try RowChanges.read(folder.path("undo")).transactions
        #expect(
            changes == [
                [
                    [
                        RowChange(table: "shop.wide", before: ["1", "2", "3"], after: nil),
                        RowChange(table: "shop.narrow", before: ["1"], after: nil),
                    ]
                ]
            ])
    }

    @Test("with a filter of tables, statements are complete and have only tables with undone rows")
    func filtered() throws {
        var script = BinlogScript()
        script.begin()
        script.table(1, "a")
        script.table(2, "b")
        script.rows(.writeRows, 2, isLast: false, [[1]])
        script.rows(.writeRows, 1, isLast: false, [[1]])
        script.rows(.writeRows, 2, [[2]])
        script.commit()
        script.begin()
        script.table(2, "b")
        script.rows(.writeRows, 2, [[3]])
        script.commit()
        let folder = try TemporaryFolder()
        var undo = UndoEngine(output: .binlog)
        undo.rows.tables = [TablePattern("shop.a")]
        #expect(try ReadEvent.shape(folder.undo(script, undo)) == ["begin", "map 1", "delete 1 end", "commit"])
    }

    @Test("a time limit inside a transaction selects all of it or nothing")
    func times() throws {
        var script = BinlogScript()
        for (table, start) in [(UInt8(1), UInt32(100)), (2, 200)] {
            script.time = start
            script.begin()
            script.table(table, "a")
            script.rows(.writeRows, table, isLast: false, [[1]])
            script.time = start + 50
            script.rows(.writeRows, table, [[2]])
            script.commit()
        }
        let folder = try TemporaryFolder()
        func shape(since: UInt64?, until: UInt64?) throws -> [String] {
            var undo = UndoEngine(output: .binlog)
            undo.transactions = TransactionFilter(since: since.map { $0 * 1_000_000 }, until: until.map { $0 * 1_000_000 })
            return try ReadEvent.shape(folder.undo(script, undo))
        }
        let first = ["begin", "map 1", "delete 1", "delete 1 end", "commit"]
        let second = ["begin", "map 2", "delete 2", "delete 2 end", "commit"]
        #expect(try shape(since: 120, until: nil) == second)
        #expect(try shape(since: nil, until: 220) == second + first)
        #expect(try shape(since: nil, until: 120) == first)
    }

    @Test("an event that only ends a statement is not reversed")
    func dummy() throws {
        var script = BinlogScript()
        script.begin()
        script.table(1, "a")
        script.rows(.writeRows, 1, isLast: false, [[1]])
        script.add(.writeRows, [255, 255, 255, 255, 255, 255, 1, 0, 2, 0, 1, 255])
        script.commit()
        let folder = try TemporaryFolder()
        #expect(try ReadEvent.shape(folder.undo(script)) == ["begin", "map 1", "delete 1 end", "commit"])
    }

    @Test("partitions are swapped only in an update, and unknown flags stay")
    func extraData() throws {
        var script = BinlogScript()
        script.begin()
        script.table(1, "a")
        script.rows(.updateRows, 1, extra: [1, 5, 0, 2, 1], flags: 0x4002, [[1], [2]])
        script.table(1, "a")
        script.rows(.writeRows, 1, extra: [1, 5, 0], flags: 0x0004, [[1]])
        script.commit()
        let folder = try TemporaryFolder()
        let rows = try ReadEvent.all(folder.undo(script)).filter { $0.header.rowsType != nil }
        #expect(rows.map(\.rowFlags) == [0x0007, 0x4003])
        #expect(Array(rows[0].body[8..<13]) == [5, 0, 1, 5, 0])
        #expect(Array(rows[1].body[8..<15]) == [7, 0, 1, 2, 1, 5, 0])
    }

    @Test("reversed events check foreign keys only for an update whose changes by foreign keys are not in the binlog")
    func foreignKeys() throws {
        var script = BinlogScript()
        script.begin()
        script.table(1, "a")
        script.rows(.updateRows, 1, isLast: false, flags: 0, [[1], [2]])
        script.rows(.updateRows, 1, isLast: false, flags: 0x10, [[1], [2]])
        script.rows(.updateRows, 1, isLast: false, flags: 2, [[1], [2]])
        script.rows(.writeRows, 1, isLast: false, flags: 0, [[1]])
        script.rows(.deleteRows, 1, flags: 0, [[1]])
        script.commit()
        let folder = try TemporaryFolder()
        let rows = try ReadEvent.all(folder.undo(script)).filter { $0.header.rowsType != nil }
        #expect(rows.map(\.rowFlags) == [2, 2, 2, 0x12, 1])
    }

    @Test("if later rows are kept, reversed events check foreign keys as the changes did, so that no row silently loses its parent")
    func keptForeignKeys() throws {
        var script = BinlogScript()
        script.begin()
        script.table(1, "parent", names: ["x"])
        script.rows(.writeRows, 1, isLast: false, [[1]])
        script.rows(.writeRows, 1, flags: 0x12, [[2]])
        script.commit()
        script.begin()
        script.table(2, "child", names: ["x"])
        script.rows(.writeRows, 2, [[1]])
        script.commit()
        let folder = try TemporaryFolder()
        var undo = UndoEngine(output: .binlog)
        undo.transactions.excluded = try GTIDSet(parsing: "00000000-0000-0001-0000-000000000002:2")
        let rows = try ReadEvent.all(folder.undo(script, undo)).filter { $0.header.rowsType != nil }
        #expect(rows.map(\.rowFlags) == [0x12, 0x11])
        undo.output = .sql
        let sql = String(decoding: try folder.undo(script, undo), as: UTF8.self)
        #expect(sql.contains("WHERE `x`<=>2 LIMIT 1;\nSET @@SESSION.foreign_key_checks=1;\nDELETE FROM `shop`.`parent` WHERE `x`<=>1"))
    }

    @Test("the row of an update with an incomplete after image is found by all known values")
    func smallAfterImage() throws {
        var script = BinlogScript()
        script.begin()
        script.table(1, "a", columns: 3)
        script.rows(.updateRows, 1, columnCount: 3, columns: [0b111, 0b010], [[1, 2, 3], [9]])
        script.commit()
        let folder = try TemporaryFolder()
        let rows = try ReadEvent.all(folder.undo(script)).filter { $0.header.rowsType != nil }
        #expect(Array(rows[0].body.suffix(11)) == [3, 0b111, 0b111, 0, 1, 9, 3, 0, 1, 2, 3])
    }

    @Test("the output has no GTIDs, so that a server neither skips nor refuses a transaction")
    func noGTIDs() throws {
        var script = BinlogScript()
        script.begin()
        script.table(1, "a")
        script.rows(.writeRows, 1, [[1]])
        script.commit()
        let folder = try TemporaryFolder()
        let types = try ReadEvent.all(folder.undo(script)).map(\.header.type)
        #expect(types == [.formatDescription, .query, .query, .tableMap, .deleteRows, .xid])
    }

    @Test("a transaction without rows gives a binlog without transactions")
    func empty() throws {
        var script = BinlogScript()
        script.begin()
        script.table(1, "a")
        script.commit()
        let folder = try TemporaryFolder()
        #expect(try ReadEvent.all(folder.undo(script)).map(\.header.type) == [.formatDescription, .query] as [EventType])
        script = BinlogScript()
        #expect(try ReadEvent.all(folder.undo(script)).map(\.header.type) == [.formatDescription, .query] as [EventType])
    }
}
