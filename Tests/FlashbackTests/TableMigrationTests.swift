import TestSupport
import Testing

@testable import Common
@testable import Undo

@Suite struct TableMigrationTests {
    @Test("a generated column is computed again if it may read one that was redefined")
    func redefined() throws {
        let schema = Array("USE d; CREATE TABLE t (p INT, net INT AS (p*3) STORED, gross INT AS (net+1) STORED)".utf8)
        var history = TableHistory(today: try TableSchema.tables(parsing: schema), foldsTableNames: false)
        let text = Array("ALTER TABLE t MODIFY net INT AS (p*3) STORED".utf8)
        let statement = TableStatement(text.span.bytes, in: TableStatement.Session(database: "d", threadID: 1, isMariaDB: false))
        history.add(try #require(statement), at: 1, place: "#1")
        let event = RowScript.tableMap(Array(repeating: RowScript.Column(type: .long), count: 3))
        var former = try TableMapEvent(decoding: event.span.bytes, checksum: .crc32)
        for (index, name) in ["p", "net", "gross"].enumerated() { former.columns[index].name = name }
        try history.complete(&former, at: 0)
        guard case .exists(let today) = history.fate(of: former, at: 0) else {
            Issue.record("the table is not followed")
            return
        }
        let migration = TableMigration(former, today, for: .sql, isMariaDB: false, knowsZone: false)
        var computed: [Int] = []
        for index in migration.sources.indices { if case .computed = migration.sources[index] { computed.append(index) } }
        #expect(computed == [1, 2])
    }
}
