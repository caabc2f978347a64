import BinlogInput
import Common
import Foundation
import TestSupport
import Testing

/// Schema files as people save them.
@Suite struct SchemaFileTests {
    private static let table = "CREATE TABLE `kunden` (\n  `Größe` enum('groß') NOT NULL COMMENT 'it''s'\n);\n"

    private final class Told { var lines: [String] = [] }

    private func store(_ bytes: [UInt8], told: Told = Told()) throws -> SchemaStore {
        let folder = try TemporaryFolder()
        return try SchemaStore(try folder.write(bytes, "schema.sql"), passwordFile: nil, tool: "test") { told.lines.append($0) }
    }

    /// The column's name and label with which a binlog without names is printed.
    private func names(_ store: SchemaStore, table: String = "kunden") throws -> [String] {
        // A table map of one ENUM of one byte.
        let event = EventEnvelope(serverID: 1, checksum: .none).table(
            7, "f", table, types: [ColumnType.string.rawValue], metadata: [ColumnType.enumeration.rawValue, 1], nullable: [0])
        var map = try TableMapEvent(decoding: event.span.bytes, checksum: .none)
        store.complete(&map, at: 0)
        return map.columns.flatMap { [$0.name ?? ""] + $0.labels.map { String(decoding: $0, as: UTF8.self) } }
    }

    private static func utf16(_ text: String) -> [UInt8] {
        text.utf16.flatMap { unit -> [UInt8] in [UInt8(unit & 255), UInt8(unit >> 8)] }
    }

    private static let forms: [[UInt8]] = {
        let batch = "Table\tCreate Table\nkunden\t" + table.replacing("\n", with: "\\n") + "\n"
        let texts = [table, "\u{feff}" + table, "\n\nToday's tables\n\n" + table, table.replacing("\n", with: "\r\n"), batch]
        let withCR = ("-- MySQL dump\n" + table).replacing("\n", with: "\r")
        return (texts + [withCR]).map { Array($0.utf8) } + [utf16("\u{feff}" + table)]
    }()

    @Test("names are the same in every encoding of Windows, below a title, and as mysql prints them", arguments: forms)
    func encodings(bytes: [UInt8]) throws { #expect(try names(store(bytes)) == ["Größe", "groß"]) }

    @Test("a file that is not UTF-8 is refused with the byte, if names are in it")
    func misencoded() throws {
        let bytes = Array(Self.table.utf16.map { UInt8(truncatingIfNeeded: $0) })
        let error = try #require(throws: ToolError.self) { try store(bytes) }
        #expect(error.offset == UInt64(bytes.firstIndex(of: 0xf6) ?? 0) && error.reason.contains("not UTF-8: it has 0xf6"))
        // Comments and data are not checked.
        let data = Array("INSERT INTO kunden VALUES ('".utf8) + [0xfc] + Array("');\n".utf8)
        #expect(try names(store(Array(Self.table.utf8) + data)) == ["Größe", "groß"])
    }

    @Test("a table is found with another letter case if the name is unique")
    func letterCase() throws {
        #expect(try names(store(Array(Self.table.utf8)), table: "Kunden") == ["Größe", "groß"])
        let both = Self.table + Self.table.replacing("kunden", with: "KUNDEN")
        #expect(try names(store(Array(both.utf8)), table: "Kunden") == [""])
    }

    @Test("a table with another letter case is another table if the server says so")
    func significantCase() throws {
        let store = try store(Array(Self.table.utf8))
        store.hints.ignoresCase = false
        #expect(try names(store, table: "Kunden") == [""])
    }

    @Test("statements that take a migration back are not applied", arguments: ["-- +goose ", "-- +migrate ", "-- migrate:"])
    func downMigrations(mark: String) throws {
        let text = """
            \(mark)Up
            \(Self.table)
            \(mark)Down
            DROP TABLE kunden;
            \(mark)up
            ALTER TABLE kunden CHANGE `Größe` size ENUM('big');
            \(mark)down
            ALTER TABLE kunden CHANGE size `Größe` ENUM('groß');
            """
        #expect(try names(store(Array(text.utf8))) == ["size", "big"])
    }

    @Test("tables that the schema lacks are reported once each, up to a limit")
    func manyMissingTables() throws {
        let told = Told()
        let store = try store(Array(Self.table.utf8), told: told)
        for number in 0..<2 * WarnOnce.maxCount { _ = try names(store, table: "t\(number / 2)") }
        #expect(told.lines.count == WarnOnce.maxCount + 1)
        for number in 0..<10 { _ = try names(store, table: "u\(number)") }
        #expect(told.lines.count == WarnOnce.maxCount + 1)
    }

    @Test("if a user may not see any table, one message names the missing privilege")
    func restricted() throws {
        let told = Told()
        var database = DatabaseSchema(tables: [], knowsForeignKeys: false)
        database.restrictedAccount = "'repl'@'%'"
        let store = SchemaStore(database, of: "mysql://repl@db1", isLive: true) { told.lines.append($0) }
        #expect(try names(store) == [""])
        #expect(told.lines.count == 1 && told.lines[0].contains("GRANT SELECT ON *.* TO 'repl'@'%'"))
    }
}
