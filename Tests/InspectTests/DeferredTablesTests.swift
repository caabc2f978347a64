import BinlogInput
import Common
import TestSupport
import Testing

@testable import binlog_inspect

/// Statements that are read from their file a second time, because too many have waited.
@Suite struct DeferredTablesTests {
    /// A file whose last statements give the table `t` a column of this name, and which then maps that table without names.
    private func file(column: String) -> ScriptedFile {
        var file = ScriptedFile()
        file.query("CREATE TABLE t (old TINYINT)")
        let comment = String(repeating: "x", count: DeferredTables.maxKeptBytes / 32)
        for number in 0...32 { file.query("CREATE TABLE u\(number) (a INT) /* \(comment) */") }
        file.query("ALTER TABLE t RENAME COLUMN old TO \(column)")
        file.query("BEGIN")
        file.table(types: [.tiny])
        return file
    }

    @Test("a table gets its column names from statements that did not stay in memory")
    func names() throws {
        var file = file(column: "new")
        file.row([5], columnCount: 1)
        file.commit()
        let folder = try TemporaryFolder()
        #expect(try Inspected([folder.write(file.bytes)]).rows == ["+ new=5"])
    }

    @Test("a table gets no names if the file was replaced meanwhile", arguments: [("new", "new"), ("odd", nil)] as [(String, String?)])
    func replaced(column: String, expected: String?) throws {
        let folder = try TemporaryFolder()
        let tables = DeferredTables(rewrite: DatabaseRewrite(), hints: TableHints())
        let place = tables.begin(try folder.write(file(column: column).bytes), isReadableTwice: true)
        let events = try file(column: "new").events()
        var offset = UInt64(BinlogMagic.byteCount + events[0].count)
        for event in events.dropFirst().dropLast() {
            tables.take(event.span.bytes, checksum: .none, isMariaDB: false, isCompressed: false, at: offset)
            offset += UInt64(event.count)
        }
        let last = events[events.count - 1]
        var map = try TableMapEvent(decoding: last.span.bytes, checksum: .none, tableIDByteCount: 6, isMariaDB: false)
        tables.complete(&map, at: place.order(at: offset))
        #expect(map.columns[0].name == expected)
    }
}
