import Common
import MySQLClient
import TestSupport
import Testing

@testable import DataRecovery

/// Which later transactions `pitr --skip` refuses. Each line of a log is a transaction, from 1 on, and `!` marks the skipped ones.
///
/// `items 1,10,5>1,0,5` is an UPDATE of a table of integers; `>1,10,5` is an INSERT, and `1,10,5>` a DELETE. An image lacks a column with `_`,
/// and `N` is NULL. Lines that begin with a capital are statements.
@Suite struct SkipCheckTests {
    private static let envelope = EventEnvelope(serverID: 1, checksum: .crc32)
    private static let server: [String: TableKeys] = [
        "items": TableKeys(columns: ["id", "price", "stock"], primaryKey: [0]), "keyless": TableKeys(columns: ["id", "price", "stock"]),
        "users": TableKeys(columns: ["id", "age"], primaryKey: [0], children: [child("orders", onDelete: .cascade, onUpdate: .cascade)]),
        "orders": TableKeys(columns: ["id", "user"], primaryKey: [0], children: [child("notes", onDelete: .setNull, onUpdate: .restrict)]),
    ]

    private static func child(_ name: String, onDelete: ForeignKey.Action, onUpdate: ForeignKey.Action) -> TableKeys.Child {
        .init(table: TableName(database: "shop", table: name), columns: [1], parentColumns: [0], onDelete: onDelete, onUpdate: onUpdate)
    }

    /// The TABLE_MAP and the row event of a line.
    private func events(_ line: Substring) -> [(EventType, [UInt8])] {
        let parts = line.split(separator: " ")
        let images = parts[1].split(separator: ">").map { $0.split(separator: ",") }
        func bits(_ flags: [Bool]) -> UInt8 { flags.reversed().reduce(0) { $0 << 1 | ($1 ? 1 : 0) } }
        var body: [UInt8] = [7, 0, 0, 0, 0, 0, 1, 0, 2, 0, UInt8(images[0].count)] + images.map { bits($0.map { $0 != "_" }) }
        for image in images {
            body.append(bits(image.filter { $0 != "_" }.map { $0 == "N" }))
            body += image.compactMap { UInt8($0) }
        }
        let type: EventType = images.count == 2 ? .updateRows : parts[1].hasPrefix(">") ? .writeRows : .deleteRows
        let map = Self.envelope.table(7, "shop", String(parts[0]), types: images[0].map { _ in ColumnType.tiny.rawValue })
        return [(.tableMap, map), (type, Self.envelope.event(type, body))]
    }

    private func conflict(_ log: [String], maxRows: Int = 100, filter: ReplayFilter? = nil) throws -> (SkipCheck.Conflict?, PitrPlan) {
        let gtids = try log.indices.map { try GTID(parsing: "\(SampleStatus.source):\($0 + 1)") }
        var plan = PitrPlan(server: RestoredServer(replica: ReplicaServer(facts: ObservedServer())), before: nil, goal: GTIDSet())
        plan.filter = filter
        for (gtid, line) in zip(gtids, log) where line.hasPrefix("!") { plan.skip.insert(gtid) }
        var check = SkipCheck(plan, maxRows: maxRows) { Self.server[$0.table] ?? TableKeys() }
        for (gtid, line) in zip(gtids, log.map { $0.trimmingPrefix("!") }) {
            let isStatement = line.first?.isUppercase == true
            let query = Self.envelope.query(isStatement ? String(line) : "BEGIN", database: "shop")
            check.take(try QueryEvent(decoding: query.span.bytes, checksum: .crc32), of: gtid, at: 0)
            for (type, event) in isStatement ? [] : events(line) where check.needsEvent(type, of: gtid) {
                try check.take(event: event.span.bytes, type, .crc32, of: gtid)
            }
        }
        return (try check.result(), plan)
    }

    private static let wrong = "!items 1,10,5>1,0,5"
    private static let otherRow = "items 2,20,5>2,20,4"

    private static let refused: [[String]] = [
        [wrong, otherRow, "items 1,0,5>1,0,4"], [wrong, "items 1,0,5>"], [wrong, "items 1,_,_>_,_,4"],
        ["!items 1,10,5>", "items >1,11,5"], ["!items >1,10,5", "items 1,10,5>1,10,4"], ["!items 1,10,5>3,10,5", "items 2,20,5>1,20,5"],
        ["!keyless 1,10,5>1,0,5", "keyless 1,10,5>1,10,4", "keyless >1,0,5", "keyless 1,0,5>1,0,4"],
        ["CREATE TABLE fresh (a INT, b INT)", "!fresh 1,_>_,0", "fresh 2,_>_,4", "fresh 1,_>_,4"],
        ["ALTER TABLE items DROP id, ADD id INT", "!items 10,5,1>0,5,1", "items 0,5,2>0,4,2", "items 0,5,1>0,4,1"],
        [wrong, "ALTER TABLE items ADD note INT", "items 2,20,5,N>2,20,4,N", "items 1,0,5,N>1,0,4,N"],
        [wrong, "ALTER TABLE items ADD note INT FIRST", "items N,1,0,5>N,1,0,4"],
        [wrong, "RENAME TABLE items TO goods", "goods 2,20,5>2,20,4", "goods 1,0,5>1,0,4"],
        [wrong, "_items_new >1,0,5", "RENAME TABLE items TO _items_old, _items_new TO items"],
        ["!UPDATE items SET price = 0", "items >3,30,5", "keyless 1,1,1>", otherRow],
        [wrong, "UPDATE items SET id = 2", otherRow], ["!ALTER TABLE items DROP price", "items >3,5"],
        ["!users 1,30>", "orders 8,2>8,3", "notes 5,8>6,8", "notes 4,N>5,N"], ["!users 1,30>9,30", "orders 7,9>8,9"],
        ["CREATE TABLE tags (a INT, b INT, FOREIGN KEY (b) REFERENCES items (id) ON DELETE SET NULL)", "!items 1,10,5>", "tags 1,N>2,N"],
    ]

    private static let accepted: [[String]] = [
        ["items 1,9,5>1,10,5", wrong, otherRow, "items >3,0,5", "keyless 1,0,5>"], [wrong, "!items 1,0,5>1,0,4", otherRow],
        ["!DROP TABLE items", "keyless >1,1,1"], ["!TRUNCATE items", "items >3,30,5", "items 3,30,5>3,30,4"],
        [wrong, "TRUNCATE items", "items >1,10,5", "items 1,10,5>"], [wrong, "DROP TABLE items", "CREATE TABLE items (a INT)", "items >1"],
        [wrong, "UPDATE items SET stock = stock - 1"], ["!DELETE FROM items WHERE id = 1", otherRow],
        ["!keyless 1,10,5>", "keyless 1,10,5>1,10,4"], ["!ALTER TABLE items DROP stock", "items 1,10>1,11"],
        ["!ALTER TABLE items ADD note INT", "items >3,30,5,1"], ["!users 1,30>1,0", "orders 7,1>8,1", "notes 4,N>5,N"],
    ]

    @Test("the first transaction that touches a skipped row, or may do so, is found", arguments: refused)
    func touched(log: [String]) throws { #expect(try conflict(log).0?.gtid.number == UInt64(log.count)) }

    @Test("transactions on other rows are accepted", arguments: accepted)
    func untouched(log: [String]) throws { #expect(try conflict(log).0?.reason == nil) }

    @Test("with more skipped rows than fit into memory, each later change of their table is a conflict")
    func manyRows() throws {
        let log = [Self.wrong, "!items 3,30,5>3,0,5", Self.otherRow]
        #expect(try conflict(log, maxRows: 2).0 == nil)
        #expect(try conflict(log, maxRows: 1).0?.reason.hasPrefix("may change a row of shop.items") == true)
    }

    @Test("rows outside --database do not count")
    func filter() throws { #expect(try conflict([Self.wrong, "items 1,0,5>"], filter: ReplayFilter(databases: ["crm"])).0 == nil) }

    @Test("the refusal names options that the next run accepts")
    func hint() throws {
        let (found, plan) = try conflict([Self.wrong, "items 1,0,5>", "!DROP TABLE users"])
        let (text, source) = ("\(try #require(found).refusal(of: plan))", SampleStatus.source)
        #expect(text.contains("--before \(source):2 --skip \(source):1,") && text.contains("--skip \(source):1-3;"), "\(text)")
    }
}
