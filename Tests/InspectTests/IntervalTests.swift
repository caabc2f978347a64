import ArgumentParser
import Common
import TestSupport
import Testing

@testable import binlog_inspect

/// `--interval`.
@Suite struct IntervalTests {
    /// The lines of a summary that begin with a time, without it.
    private static func lines(_ file: ScriptedFile, seconds: UInt64 = 60, threads: Int = 1) throws -> [[String]] {
        let folder = try TemporaryFolder()
        var options = InspectOptions(threadCount: threads)
        options.print.format = .summary
        options.print.interval = seconds
        let shown = try Inspected([try folder.write(file.bytes)], options)
        if let error = shown.error { throw error }
        return shown.lines.filter { $0.hasPrefix("19") }.map { $0.split(separator: " ").map(String.init) }
    }

    @Test("transactions are counted with all their rows at their commit time, and an interval without any has no line", arguments: [1, 4])
    func counts(threads: Int) throws {
        var file = ScriptedFile()
        for (time, rowCount) in [(59, 2), (60, 1), (119, 3), (300, 1)] as [(UInt32, Int)] {
            file.time = time
            file.query("BEGIN")
            // Rows may be printed long after the beginning of their transaction, and by another thread.
            file.time = time + 30
            file.table()
            for _ in 0..<rowCount { file.insert([[UInt8](repeating: 1, count: 1 << 20)], endsStatement: false) }
            file.commit()
        }
        let lines = try Self.lines(file, threads: threads)
        #expect(
            lines.map { Array($0.prefix(5)) } == [
                ["1970-01-01T00:00:00Z", "1", "2", "0", "0"], ["1970-01-01T00:01:00Z", "2", "4", "0", "0"],
                ["1970-01-01T00:05:00Z", "1", "1", "0", "0"],
            ])
        let bytes = lines.compactMap { $0.last.flatMap { Int($0) } }
        #expect(bytes.count == 3 && bytes[0] > 2 << 20 && bytes[2] < 2 << 20)
        #expect(try Self.lines(file, seconds: 3600, threads: threads).map { Array($0.prefix(3)) } == [["1970-01-01T00:00:00Z", "4", "7"]])
    }

    @Test("too many intervals are refused, and not silently left out")
    func tooMany() {
        var summary = IntervalSummary(seconds: 1)
        for second in 0..<IntervalSummary.maxCount { summary.add(rows: 1, .insert, at: UInt64(second) * 1_000_000) }
        summary.add(rows: 1, .insert, at: 0)
        #expect(!summary.isFull)
        summary.add(rows: 1, .insert, at: UInt64(IntervalSummary.maxCount) * 1_000_000)
        #expect(summary.isFull)
    }

    @Test("an interval has whole seconds, and is only for the summary")
    func arguments() {
        for interval in ["30s", "1m", "6h", "1d"] {
            #expect(throws: Never.self) { try BinlogInspect.parse(["--format", "summary", "--interval", interval, "binlog.000012"]) }
        }
        for interval in ["0s", "500ms", "60", "-1m", "minute"] {
            #expect((try? BinlogInspect.parse(["--format", "summary", "--interval=\(interval)", "binlog.000012"])) == nil)
        }
        #expect((try? BinlogInspect.parse(["--interval", "1m", "binlog.000012"])) == nil)
    }
}
