import ArgumentParser
import Common
import TestSupport
import Testing

@testable import binlog_inspect

/// `--full-statements`.
@Suite struct FullStatementTests {
    private static let statement = "UPDATE t SET a = '" + String(repeating: "x", count: 200) + "',\n\tb  = 'c:\\dir\r\n'"
    private static let shown = "UPDATE t SET a = '" + String(repeating: "x", count: 200) + "',\\n\\tb  = 'c:\\dir\\r\\n'"

    /// A statement that is logged as text, and the same one with a row.
    private static func lines(_ print: PrintOptions) throws -> [String] {
        var file = ScriptedFile()
        file.query("BEGIN")
        file.query(statement)
        file.add(.rowsQuery, [0] + Array(statement.utf8))
        file.table()
        file.insert([[1]])
        file.commit()
        let folder = try TemporaryFolder()
        return try Inspected([try folder.write(file.bytes)], InspectOptions(print: print)).lines
    }

    @Test("with the option, statements are printed completely, each on its line")
    func text() throws {
        #expect(try Self.lines(PrintOptions()).count { $0.hasSuffix("…") } == 2)
        let whole = try Self.lines(PrintOptions(showsWholeStatements: true))
        #expect(whole.count { $0.hasSuffix(" " + Self.shown) } == 2)
        #expect(try whole.count == Self.lines(PrintOptions()).count)
    }

    @Test("the history of a row has them too")
    func history() throws {
        let whole = try Self.lines(PrintOptions(format: .history, showsWholeStatements: true))
        #expect(whole.contains { $0.hasPrefix("    sql ") && $0.hasSuffix(Self.shown) })
    }

    @Test("whole statements have no control characters")
    func control() {
        var sink = ByteSink()
        sink.append(whole: ([0x61, 0x1b, 0x20, 0x20, 0xff] + Array("ü\0".utf8)).span.bytes)
        #expect(sink.string == "a?  ?ü?")
    }

    @Test("a format that always has whole statements refuses the option")
    func formats() {
        for format in ["json", "sql", "summary"] {
            #expect(throws: (any Error).self) { try BinlogInspect.parse(["--full-statements", "--format", format, "binlog.000012"]) }
        }
        #expect(throws: Never.self) { try BinlogInspect.parse(["--full-statements", "--history", "shop.orders", "binlog.000012"]) }
    }
}
