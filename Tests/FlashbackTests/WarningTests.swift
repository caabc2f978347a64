import BinlogInput
import Common
import TestSupport
import Testing

@testable import Undo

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

    @Test("the writer counts each literal in a charset that MySQL is going to remove")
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
        let undo = UndoEngine()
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
