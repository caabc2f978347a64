import Common
import TestSupport
import Testing

@testable import DataRecovery

@Suite struct LaterChangesTests {
    private let name = TableName(database: "shop", table: "t")

    /// The table `shop.t (a, b, c)` after some statements.
    private func table(after statements: [String]) throws -> LaterChanges.Table {
        let start = LaterChanges.Table(lineage: ColumnLineage(["a", "b", "c"]), rows: RowHistory(key: ["a"]))
        var changes = LaterChanges(of: [name: start], ignoresLetterCase: false, incident: nil)
        for (index, statement) in statements.enumerated() {
            var bytes: [UInt8] = []
            QueryEvent.encode(
                statement.utf8, database: "shop".utf8, threadID: 1, in: EventEnvelope(serverID: 1, checksum: .none), into: &bytes)
            let gtid = try GTID(parsing: "\(SampleStatus.source):\(index + 1)")
            changes.take(try QueryEvent(decoding: bytes.span.bytes, checksum: .none), of: gtid, at: 0)
        }
        return try #require(changes.tables[name])
    }

    @Test(
        "columns are followed through renames, moves and online schema changes",
        arguments: [
            (["ALTER TABLE t RENAME COLUMN b TO x, RENAME INDEX c TO y, DROP KEY a, ADD KEY (a, b)"], "a<a x<b c<c"),
            (["ALTER TABLE t CHANGE b c INT, CHANGE COLUMN `C` b DECIMAL(4, 2)"], "a<a c<b b<c"),
            (["ALTER TABLE t MODIFY c ENUM('x,', 'FIRST') FIRST, ADD d INT AFTER c"], "c<c d+INT a<a b<b"),
            (
                ["ALTER TABLE t DROP b", "ALTER TABLE t ADD (d INT, KEY (d), b CHAR(9) DEFAULT 'x')"],
                "a<a c<c d+INT b<b+CHAR(9) DEFAULT 'x'"
            ),
            (["ALTER TABLE t DROP b, ADD b INT NOT NULL AFTER a", "ALTER TABLE t RENAME COLUMN b TO x"], "a<a x<b+INT NOT NULL c<c"),
            (["ALTER TABLE other DROP b", "ALTER TABLE t ALTER b DROP DEFAULT, RENAME TO t"], "a<a b<b c<c"),
            (["CREATE TABLE _t_new LIKE t", "ALTER TABLE _t_new CHANGE b x INT", "RENAME TABLE t TO _t_old, _t_new TO t"], "a<a x<b c<c"),
        ])
    func lineage(statements: [String], wanted: String) throws {
        let columns = try table(after: statements).lineage.columns
        let found = columns.map { column -> String in
            [column.name, column.origin.map { "<\($0)" }, column.addedAs.map { "+\($0)" }].compactMap(\.self).joined()
        }
        #expect(found.joined(separator: " ") == wanted)
    }

    @Test(
        "the history of the rows ends at a statement that changes them without row events",
        arguments: [
            ("DELETE FROM t WHERE a = 1", false), ("TRUNCATE t", false), ("DROP DATABASE shop", false), ("RENAME TABLE _t_new TO t", false),
            ("DELETE FROM other", true), ("CREATE TABLE IF NOT EXISTS t (a INT)", true), ("ANALYZE TABLE t", true),
            ("OPTIMIZE TABLE t", true),
            ("SAVEPOINT x", true), ("XA COMMIT X'31',X'',1", true), ("GRANT SELECT ON shop.t TO app", true),
            ("ALTER TABLE t ADD KEY (b)", true),
        ])
    func rows(statement: String, isKept: Bool) throws { #expect(try (table(after: [statement]).rows != nil) == isKept) }

    @Test("if the keys of all tables need too much memory, only the largest history is given up", arguments: [10_000, 1000])
    func memory(maxBytes: Int) throws {
        let other = TableName(database: "shop", table: "u")
        let start = LaterChanges.Table(lineage: ColumnLineage(["a"]), rows: RowHistory(key: ["a"]))
        var changes = LaterChanges(of: [name: start, other: start], ignoresLetterCase: false, incident: nil, maxBytes: maxBytes)
        let (envelope, gtid) = (EventEnvelope(serverID: 1, checksum: .crc32), try GTID(parsing: "\(SampleStatus.source):1"))
        for (id, table, count) in [(7, "t", 12), (8, "u", 6)] as [(UInt8, String, UInt8)] {
            let map = envelope.table(UInt64(id), "shop", table, types: [ColumnType.tiny.rawValue])
            let rows = envelope.event(.deleteRows, [id, 0, 0, 0, 0, 0, 1, 0, 2, 0, 1, 1] + (0..<count).flatMap { [0, $0] })
            try changes.take(event: map.span.bytes, .tableMap, .crc32, of: gtid)
            try changes.take(event: rows.span.bytes, .deleteRows, .crc32, of: gtid)
        }
        #expect(changes.tables[name]?.rows?.vacated.count == (maxBytes == 1000 ? nil : 12))
        #expect(changes.tables[other]?.rows?.vacated.count == 6)
    }
}
