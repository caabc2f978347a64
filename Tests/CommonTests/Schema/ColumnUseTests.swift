import TestSupport
import Testing

@testable import Common

@Suite struct ColumnUseTests {
    private func map(_ types: [ColumnType], names: [String]? = nil) throws -> TableMapEvent {
        let columns = types.map { RowScript.Column(type: $0, metadata: $0 == .timestamp2 ? [0] : []) }
        var map = try TableMapEvent(decoding: RowScript.tableMap(columns).span.bytes, checksum: .crc32)
        for (index, name) in (names ?? []).enumerated() { map.columns[index].name = name }
        return map
    }

    private func table(_ text: String) throws -> TableSchema { try #require(try TableSchema.tables(parsing: Array(text.utf8)).first) }

    @Test(
        "a TIMESTAMP depends on the time zone only if an expression of a dump reads it",
        arguments: [
            ("n INT AS (HOUR(`At`)) STORED);", true), ("n INT, KEY d ((CAST(at AS DATE))));", true), ("n INT CHECK (HOUR(at) < 9));", true),
            ("n INT); CREATE INDEX d ON t ((DATE(at)));", true), ("n INT, KEY (at, n));", false), ("n INT AS (1), KEY (at));", false),
            ("n INT); CREATE TABLE u (at TIMESTAMP, n INT AS (HOUR(at)));", false),
        ])
    func zones(rest: String, isZoned: Bool) throws {
        var map = try map([.timestamp2, .long])
        try table("CREATE TABLE t (at TIMESTAMP, " + rest).markUses(in: &map, [("at", false), ("n", false)])
        #expect(map.dependsOnTimeZone == isZoned)
    }

    @Test(
        "expressions follow a table through LIKE and RENAME",
        arguments: [
            "CREATE TABLE u LIKE t;", "CREATE TABLE u (LIKE t);", "RENAME TABLE t TO v, v TO u; CREATE TABLE t (a INT);",
            "ALTER TABLE t RENAME TO u; CREATE TABLE t (a INT);", "DELIMITER $$\nCREATE TABLE u LIKE t$$",
        ])
    func carried(statements: String) throws {
        let text = "CREATE TABLE t (at TIMESTAMP, n INT AS (HOUR(at)) STORED);\n" + statements
        let found = try TableSchema.tables(parsing: Array(text.utf8)).first { $0.name == "u" }
        let schema = try #require(found)
        var map = try map([.timestamp2, .long])
        schema.markUses(in: &map, [("at", false), ("n", false)])
        #expect(map.dependsOnTimeZone)
    }

    @Test("a DATETIME depends on the time zone if it is a TIMESTAMP today", arguments: ["TIMESTAMP", "DATETIME"])
    func alteredType(today: String) throws {
        var map = try map([.dateTime, .long])
        try table("CREATE TABLE t (at \(today), n INT AS (HOUR(at)) STORED)").markUses(in: &map, [("at", true), ("n", false)])
        #expect(map.dependsOnTimeZone == (today == "TIMESTAMP"))
    }

    @Test("the value of a generated column is kept if it is stored or indexed")
    func keptResults() throws {
        var map = try map([.long, .long, .long, .long])
        try table("CREATE TABLE t (a INT, b INT AS (a) STORED, c INT AS (a), d INT AS (a), UNIQUE KEY k (a, d))")
            .markUses(in: &map, ["a", "b", "c", "d"].map { ($0, false) })
        #expect(map.columns.map { $0.use.contains(.keptResult) } == [false, true, false, true])
    }

    @Test("a binlog may have the hash of a long unique key, and a generated primary key, which a dump does not show")
    func hiddenColumns() throws {
        var hashed = try map([.long, .longLong])
        #expect(throws: TableSchema.Mismatch.self) { try table("CREATE TABLE t (a INT, UNIQUE KEY a (a))").apply(to: &hashed) }
        try table("CREATE TABLE t (a INT, UNIQUE KEY a (a) USING HASH)").apply(to: &hashed)
        #expect(hashed.columns.map(\.isHidden) == [false, true])

        var own = try map([.long, .longLong], names: ["a", "DB_ROW_HASH_1"])
        own.markHashColumns()
        #expect(own.columns[1].isHidden)
        try table("CREATE TABLE t (a INT, DB_ROW_HASH_1 BIGINT)").apply(to: &own)
        #expect(!own.columns[1].isHidden)

        var keyed = try map([.longLong, .long], names: ["my_row_id", "a"])
        try table("CREATE TABLE t (a INT)").apply(to: &keyed)
        #expect(keyed.columns.allSatisfy { !$0.isHidden && !$0.isGenerated })
    }
}
