import BinlogInput
import Common
import Terminal
import TestSupport
import Testing

@testable import binlog_inspect

/// Output that depends on earlier batches, which other threads have printed.
@Suite struct BatchOrderTests {
    /// Adds a transaction that fills a batch.
    private func fill(_ file: inout ScriptedFile, table: String) {
        file.query("BEGIN")
        file.table(table == "t" ? 7 : 8, name: table)
        file.insert([[UInt8](repeating: UInt8(ascii: "x"), count: EventBatch.wantedBytes)], table: table == "t" ? 7 : 8)
        file.commit()
    }

    private func inspect(_ file: ScriptedFile, _ format: PrintOptions.Format) throws -> Inspected {
        var options = InspectOptions(threadCount: 3)
        options.print = PrintOptions(format: format)
        let folder = try TemporaryFolder()
        return try Inspected([folder.write(file.bytes)], options)
    }

    @Test("SQL checks the triggers of a table before its first change, and again only after DDL")
    func triggerChecks() throws {
        var file = ScriptedFile()
        for table in ["t", "t", "u", "t", "u"] { fill(&file, table: table) }
        file.query("CREATE TABLE v (a INT)")
        for table in ["u", "t", "u", "t"] { fill(&file, table: table) }
        // The output of this row does not fit into the memory of its thread.
        file.query("BEGIN")
        file.table(9, name: "w")
        file.insert([[UInt8](repeating: 0xff, count: Printer.sinkBytes)], table: 9)
        file.commit()
        let shown = try inspect(file, .sql)
        #expect(shown.error == nil)
        let steps: [String] = shown.lines.compactMap { line in
            if line.hasPrefix("INSERT INTO `d`.`") { return String(line.dropFirst(17).prefix(1)) }
            guard line.hasPrefix("SET @@SESSION.sql_safe_updates=IF(") else { return nil }
            return (line.contains("would fire again") ? "?" : "!") + line.dropLast(9).suffix(1)
        }
        #expect(steps.joined(separator: " ") == "!t ?t t t !u ?u u t u !u ?u u !t ?t t u t !w ?w w")
    }

    @Test("batches become smaller after one whose output was many times as large as its events", arguments: [false, true])
    func resizing(resizesBatches: Bool) throws {
        var file = ScriptedFile()
        // Each value gets a line of about 120 bytes.
        for _ in 0..<3000 {
            file.table(types: [ColumnType](repeating: .tiny, count: 7))
            file.row([UInt8](repeating: 100, count: 7), columnCount: 7)
        }
        let events = try file.events()
        let first = events[0]
        let description = try FormatDescriptionEvent(decoding: first.span.bytes)
        let source = InspectedFile(path: "f", description: description)
        let folder = try TemporaryFolder()
        let output = try ResultFile(OutputFile(path: folder.path("out"), catchesSignals: false))
        let pipeline = Pipeline(threadCount: 2, output: output, resizesBatches: resizesBatches) { Printer(PrintOptions(format: .csv)) }
        let batch = pipeline.make(in: source, isContinued: false)
        for event in events.dropFirst() { batch.bytes.append(contentsOf: event) }
        let byteCount = batch.bytes.count
        batch.addEvent(0..<byteCount, offset: 4, isUncommitted: false)
        pipeline.submit(batch)
        let failure = pipeline.finish().failure
        #expect(failure == nil)
        let next = pipeline.make(in: source, isContinued: false).targetBytes
        // The output has overflowed the printer's memory, and that of the next batch must fill only half of it.
        let isExpected: Bool = resizesBatches ? next < byteCount / 2 : next == EventBatch.wantedBytes
        #expect(isExpected, "\(next) bytes after \(byteCount)")
    }

    @Test("CSV has the rollback of an XA transaction that an earlier batch has prepared")
    func rollback() throws {
        var file = ScriptedFile()
        for _ in 0..<3 {
            file.query("XA START X'61',X'',1")
            file.table()
            file.insert([[UInt8](repeating: UInt8(ascii: "x"), count: EventBatch.wantedBytes)])
            file.query("XA END X'61',X'',1")
            // Two phases; the format, the lengths of both parts, and the XID.
            file.add(.xaPrepare, [0, 1, 0, 0, 0, 1, 0, 0, 0, 0, 0, 0, 0, 0x61])
            file.query("XA ROLLBACK X'61',X'',1")
        }
        let shown = try inspect(file, .csv)
        #expect(shown.error == nil)
        let types = shown.lines.dropFirst().map { $0.prefix(100).split(separator: ",", omittingEmptySubsequences: false)[6] }
        #expect(types == ["insert", "rollback", "insert", "rollback", "insert", "rollback"])
    }
}
