import BinlogInput
import Common
import Foundation
import LogFormat
import LogStore
import TestSupport
import Testing

@testable import Undo

/// A node's log as an input: everything that is committed counts, and nothing else.
@Suite struct DataDirectoryTests {
    /// Two segments, each with a transaction that inserts a row. In between, the upstream began a new file.
    private let directory: SampleDirectory

    init() throws {
        var script = BinlogScript.oneInsert
        let first = Array(script.bytes.dropFirst(BinlogMagic.plain.count))
        let changed = script.bytes.count
        script.add(.rotate, [4, 0, 0, 0, 0, 0, 0, 0] + Array("binlog.000002".utf8))
        let rotated = script.bytes.count
        script.begin()
        script.table(2, "b")
        script.rows(.writeRows, 2, [[1]])
        script.commit()
        directory = try SampleDirectory { log in
            try log.append(.events, first)
            try log.append(.events, Array(script.bytes[changed..<rotated]))
            try log.appendSegment()
            try log.append(.events, Array(script.bytes[rotated...]))
        }
        try directory.write(commit: 5)
    }

    private func verdict(mustBeTail: Bool = false, of numbers: String? = nil) throws -> Verdict {
        var undo = UndoEngine(output: .binlog)
        undo.mustBeTail = mustBeTail
        undo.transactions.included = try numbers.map { try GTIDSet(parsing: "00000000-0000-0001-0000-000000000002:\($0)") }
        return try undo.examine([directory.path]).verdict
    }

    private func change(_ path: String, _ body: (inout Data) -> Void) throws {
        var bytes = try Data(contentsOf: URL(filePath: path))
        body(&bytes)
        try bytes.write(to: URL(filePath: path))
    }

    @Test("if the upstream ended a file, none is missing", arguments: [false, true])
    func rotation(mustBeTail: Bool) throws {
        let verdict = try verdict(mustBeTail: mustBeTail)
        #expect(verdict.transactionCount == 2 && verdict.blockers.isEmpty && verdict.warnings.isEmpty)
    }

    @Test("a selection that may include transactions which are not marked as committed is refused", arguments: [false, true])
    func omission(namesSegment: Bool) throws {
        let events = Array(BinlogScript.oneInsert.bytes.dropFirst(BinlogMagic.plain.count))
        let killed = try SampleDirectory { try $0.append(.events, events) }
        try killed.write(commit: 1)
        let inputs = namesSegment ? try killed.segments : [killed.path]
        let error = #expect(throws: ToolError.self) { try UndoEngine(output: .binlog).examine(inputs) }
        #expect(error?.reason.contains("the events after Raft log entry 1 are skipped") == true)
    }

    @Test func `skipped transactions are a gap, and its message has only the beginning of a long GTID set`() throws {
        let lost = (UInt64(1)...100).reduce(into: GTIDSet()) { $0.insert(source: SourceID(high: $1, low: 9), range: 1...1000) }
        let old = try SampleDirectory { log in
            try log.append(.events, Array(BinlogScript.oneInsert.bytes.dropFirst(BinlogMagic.plain.count)))
            try log.appendSegment(losing: lost)
        }
        try old.write(commit: 3)
        let error = #expect(throws: ToolError.self) { try UndoEngine(output: .binlog).examine([old.path]) }
        #expect(error?.reason.contains("transactions are missing between") == true && error?.reason.count ?? 0 < 1500)
    }

    @Test func `an input that was closed to save open files is opened again, unless it was replaced`() throws {
        let pool = FilePool(limit: 1)
        let paths = try directory.segments
        let files = try paths.map { try pool.openInput($0) }
        for file in files { #expect(try file.bytes(at: 0, count: BinlogMagic.plain.count) == Array(BinlogMagic.plain)) }
        try Data(contentsOf: URL(filePath: paths[0])).write(to: URL(filePath: paths[0]), options: .atomic)
        #expect(throws: LogError.self) { try files[0].size() }
    }

    @Test("an earlier segment is not reported for that")
    func noOmission() throws {
        let killed = try SampleDirectory()
        try killed.write()
        let warnings = try killed.segments.map { try UndoEngine(output: .binlog).examine([$0]).verdict.warnings }
        #expect(warnings.map { $0.contains { $0.contains("are skipped") } } == [false, true])
    }

    @Test("a log without all committed entries is refused, wherever it ends")
    func shortened() throws {
        let last = try directory.segments[1]
        let whole = try Data(contentsOf: URL(filePath: last))
        for count in stride(from: whole.count - 1, to: 0, by: -13) {
            try change(last) { $0 = whole.prefix(count) }
            let error = #expect(throws: ToolError.self, "\(count) of \(whole.count) bytes") { _ = try verdict() }
            #expect(error?.code == .damaged)
        }
        try FileManager.default.removeItem(atPath: last)
        #expect(throws: ToolError.self) { try verdict() }
    }

    @Test("bytes that a crash left after the last committed entry are ignored")
    func torn() throws {
        try change(try directory.segments[1]) { $0 += [UInt8](repeating: 0, count: 30) }
        #expect(try verdict().transactionCount == 2)
    }

    @Test("a log without its first file is refused, unless everything that is undone came later")
    func missingFile() throws {
        try FileManager.default.removeItem(atPath: try directory.segments[0])
        for numbers in [nil, "1-2"] {
            let error = #expect(throws: ToolError.self) { try verdict(of: numbers) }
            #expect(error?.code == .damaged)
        }
        #expect(try verdict(of: "2").transactionCount == 1)
    }
}
