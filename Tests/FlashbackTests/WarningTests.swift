import BinlogInput
import Common
import TestSupport
import Testing

@testable import flashback

@Suite struct WarningTests {
    /// Counts something in the SQL that undoes each row.
    private struct CountingOutput: ReversedOutput, ~Copyable {
        final class Counts { var all: [Int] = [] }

        let counts: Counts
        let count: (borrowing RowReader, UndoTable) -> Int
        var tables = UndoTableCache(comparesAll: true)

        mutating func enter(_ format: FileFormat) {}
        mutating func beginStatement() {}
        mutating func addTable(_ event: RawSpan, id: UInt64, checksum: ChecksumAlgorithm) {}
        mutating func makeRoom() {}
        mutating func undo(
            _ event: RawSpan, _ header: EventHeader, _ plan: (event: RowsEvent, plan: RowPlan)
        ) throws(CodecError) {
            let table = tables.table(plan)
            try BackwardRows().forEach(of: event, plan) { row in counts.all.append(count(row, table)) }
        }
        mutating func endStatement() {}
        mutating func endTransaction() {}
        mutating func finish() {}
    }

    @Test("a warning is expected for an ENUM that is set to the value of an error and for the last FLOAT(M,D), and in no other case")
    func expected() throws {
        var script = BinlogScript()
        script.begin()
        script.table(1, "t", [.tiny("id"), .enumeration("e", ["a", "b"]), .float("x")])
        func row(_ label: UInt8, _ number: Float) -> [UInt8] {
            [1, label] + withUnsafeBytes(of: number.bitPattern.littleEndian) { [UInt8]($0) }
        }
        script.rows(.deleteRows, 1, isLast: false, columnCount: 3, [row(0, 999_999.99), row(0, 1), row(1, 1e5), row(2, 1e6)])
        script.rows(.updateRows, 1, isLast: false, columnCount: 3, [row(0, 1), row(0, 2), row(0, 1e6), row(1, 1), row(1, 1), row(0, 1e6)])
        script.rows(.writeRows, 1, columnCount: 3, [row(0, 1e6)])
        script.commit()
        let definition = "CREATE TABLE shop.t (id tinyint, e enum('a','b'), x float(8,2), PRIMARY KEY (id))"
        let tables = try TableSchema.tables(parsing: Array(definition.utf8))
        var undo = Undo()
        undo.schema = SchemaStore(DatabaseSchema(tables: tables, knowsForeignKeys: true), of: "today", isLive: true, logLine: { _ in })
        let folder = try TemporaryFolder()
        let counts = CountingOutput.Counts()
        let plan = try undo.examine([folder.write(script.bytes)]).plan
        try undo.walk(plan, CountingOutput(counts: counts) { row, table in table.expectedWarnings(of: row) })
        #expect(counts.all.reversed() == [2, 1, 0, 1, 0, 2, 0, 0])
    }

    @Test("a warning is expected for each literal in a charset that MySQL is going to remove")
    func charsets() throws {
        let macce: UInt8 = 38
        var script = BinlogScript()
        script.begin()
        script.table(1, "t", [.tiny("id"), .text("a", collation: macce), .text("b", collation: macce)])
        script.rows(.deleteRows, 1, isLast: false, columnCount: 3, [[1, 1, 0x80, 1, 0x81], [1, 1, 0x61, 1, 0x81], [1, 0, 0]])
        // What undoes it sets one column and compares both.
        script.rows(.updateRows, 1, columnCount: 3, [[1, 1, 0x80, 1, 0x81], [1, 1, 0x82, 1, 0x81]])
        script.commit()
        let folder = try TemporaryFolder()
        let counts = CountingOutput.Counts()
        let undo = Undo()
        let plan = try undo.examine([folder.write(script.bytes)]).plan
        try undo.walk(
            plan,
            CountingOutput(counts: counts) { row, table in
                var writer = ValueWriter()
                var sink = ByteSink()
                SQLOutput.write(row, table, &writer, into: &sink)
                #expect(sink.string.matches(of: #/_macce x'/#).count == writer.deprecatedCharsetCount)
                return writer.deprecatedCharsetCount
            })
        #expect(counts.all.reversed() == [2, 1, 0, 3])
    }
}
