import ArgumentParser
import BinlogInput
import Common
import TestSupport
import Testing

@testable import binlog_inspect

/// `--format transactions`, `--thread`, `--changed`, `--gtid @FILE`, and what the statements of a log show about its tables.
@Suite struct FindingTests {
    private static let creation = "CREATE TABLE t (net tinyint, gross tinyint)"

    /// Adds a transaction of MariaDB that updates rows of two columns. Each row is its before image and its after image.
    private static func update(
        _ file: inout ScriptedFile, _ number: UInt64, thread: UInt64?, events: Int = 1, before: UInt8 = 3, _ rows: [[UInt8]]
    ) {
        file.group(number, thread: thread)
        file.table(number, types: [.tiny, .tiny])
        for event in 1...events {
            file.add(.updateRows, [UInt8(number), 0, 0, 0, 0, 0, event == events ? 1 : 0, 0, 2, 0, 2, before, 3] + rows.flatMap(\.self))
        }
        file.commit()
    }

    private static func shop(thread: UInt64? = 9) -> ScriptedFile {
        var file = ScriptedFile(serverVersion: "11.8.2-MariaDB")
        file.query(creation)
        update(&file, 1, thread: 8, [[0, 1, 2, 0, 0, 2], [0, 3, 4, 0, 3, 5]])
        update(&file, 2, thread: thread, [[0, 1, 2, 0, 1, 7]])
        return file
    }

    private static func inspect(_ paths: [String], _ arguments: [String], _ format: PrintOptions.Format = .transactions) throws -> Inspected
    {
        try Inspected(paths, InspectOptions(print: PrintOptions(format: format, rows: FilterOptions.parse(arguments).rows())))
    }

    private static func inspect(_ file: ScriptedFile, _ arguments: [String] = []) throws -> (lines: [String], error: ToolError?) {
        let folder = try TemporaryFolder()
        let shown = try inspect([folder.write(file.bytes)], arguments)
        withExtendedLifetime(folder) {}
        return (shown.events.map { $0.split(separator: " ").dropFirst().joined(separator: " ") }, shown.error)
    }

    @Test("a transaction has one line, with the names that the log's CREATE TABLE gives to its changed columns")
    func lines() throws {
        let lines = try Self.inspect(Self.shop()).lines
        #expect(lines.first?.hasSuffix(" 0 -- \(Self.creation)") == true)
        #expect(lines.dropFirst() == ["0-1-1 8 2 update d.t (net, gross)", "0-1-2 9 1 update d.t (gross)"])
    }

    @Test("json, and a condition with the number of a column, do not use the log's CREATE TABLE")
    func numbers() throws {
        let folder = try TemporaryFolder()
        let path = try folder.write(Self.shop().bytes)
        #expect(try Self.inspect([path], [], .json).lines.contains { $0.contains(#""after":{"@1":0,"@2":2}"#) })
        #expect(try Self.inspect(Self.shop(), ["--where", "@2=7"]).lines == ["0-1-2 9 1 update d.t (@2)"])
        withExtendedLifetime(folder) {}
    }

    @Test("a transaction of several work units has one line", .enabled(if: runsAllTests))
    func large() throws {
        var file = ScriptedFile(serverVersion: "11.8.2-MariaDB")
        Self.update(&file, 1, thread: 8, events: 400, Array(repeating: [0, 1, 2, 0, 0, 2], count: 1000))
        #expect(try Self.inspect(file, ["--thread", "8"]).lines == ["0-1-1 8 400000 update d.t (@1)"])
    }

    @Test("--thread and --changed select rows, and fail if the log does not decide them")
    func filters() throws {
        #expect(try Self.inspect(Self.shop(), ["--thread", "9"]).lines == ["0-1-2 9 1 update d.t (gross)"])
        #expect(try Self.inspect(Self.shop(), ["--changed", "NET"]).lines == ["0-1-1 8 1 update d.t (net)"])
        #expect(try Self.inspect(Self.shop(), ["--changed", "tax"]).error?.code == .usage)
        #expect(try Self.inspect(Self.shop(thread: nil), ["--thread", "9"]).error?.reason == RowFilter.unknownThread)
        var minimal = ScriptedFile(serverVersion: "11.8.2-MariaDB")
        Self.update(&minimal, 1, thread: 8, before: 1, [[0, 1, 0, 1, 2]])
        #expect(try Self.inspect(minimal, ["--changed", "@2"]).error?.reason.contains("old value") == true)
        #expect(try Self.inspect(minimal, ["--changed", "net"]).error?.reason.contains("has no column names") == true)
    }

    @Test("--table shows the DDL of the table, but does not write it as SQL")
    func definitions() throws {
        var file = ScriptedFile()
        file.query("DROP TABLE other")
        file.query("DROP TABLE t")
        let folder = try TemporaryFolder()
        let path = try folder.write(file.bytes)
        for format in [PrintOptions.Format.text, .json, .transactions, .sql] {
            let drops = try Self.inspect([path], ["--table", "d.t"], format).lines.filter { $0.contains("DROP TABLE") }
            #expect(drops.map { $0.contains("DROP TABLE t") } == (format == .sql ? [] : [true]))
        }
    }

    @Test("a CREATE TABLE names no columns after a missing file", arguments: [2, 3])
    func gap(number: Int) throws {
        var (first, second) = (ScriptedFile(serverVersion: "11.8.2-MariaDB"), ScriptedFile(serverVersion: "11.8.2-MariaDB"))
        first.query(Self.creation)
        Self.update(&second, 1, thread: 8, [[0, 1, 2, 0, 0, 2]])
        let folder = try TemporaryFolder()
        let paths = [try folder.write(first.bytes, "b.000001"), try folder.write(second.bytes, "b.00000\(number)")]
        #expect(try Self.inspect(paths, []).lines.last?.hasSuffix(number == 2 ? "(net)" : "(@1)") == true)
    }

    @Test("GTIDs are read from a file as people save it, and a file without any is refused")
    func gtidFile() throws {
        let folder = try TemporaryFolder()
        func selected(_ text: String) throws -> String? {
            let path = try folder.write(text, to: "list\(text.utf8.count)")
            return (try? FilterOptions.parse(["--gtid", "@" + path]).transactions())?.includedMariaDB?.description
        }
        #expect(try selected("\u{feff}# bad\r\n\"0-1-1\"\r\n\r\n0-1-2,0-1-3;0-1-4\r\n") == selected("0-1-1:4"))
        #expect(try selected("0-1-1:4") != nil && selected("\n") == nil && selected("gtid\n0-1-1") == nil)
        let error = #expect(throws: (any Error).self) { try GTIDFile.text(at: folder.write("gtid\r0-1-1", to: "heading")) }
        #expect(error.map { "\($0)".contains(/line 1 of .* remove a column heading/) } == true)
    }

    @Test("--verify accepts positions that skip bytes before the first transaction of a node's file, and nowhere else", arguments: [1, 2])
    func copyAfterFailover(skipsAt: UInt64) throws {
        var (bytes, skipped) = (BinlogMagic.plain, 0)
        var envelope: EventEnvelope { EventEnvelope(serverID: 1, position: .startingAt(UInt64(bytes.count + skipped)), checksum: .crc32) }
        bytes += envelope.format("9.7.4", checksum: .crc32)
        for number: UInt64 in 1...2 {
            if number == skipsAt { skipped = 500 }
            bytes += envelope.gtid(number, of: SourceID(high: 1, low: 2))
            bytes += envelope.query("DROP TABLE t", database: "d")
        }
        let folder = try TemporaryFolder()
        #expect(try Inspected([folder.write(bytes)], InspectOptions(verify: true)).error?.code == (skipsAt == 1 ? nil : .damaged))
    }
}
