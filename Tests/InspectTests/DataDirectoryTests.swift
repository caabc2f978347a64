import BinlogInput
import Common
import Foundation
import LogStore
import Terminal
import TestSupport
import Testing

@testable import binlog_inspect

@Suite struct DataDirectoryTests {
    private func entries(_ shown: Inspected) -> [Int] {
        shown.events.compactMap { line in line.range(of: "  entry ").flatMap { Int(line[$0.upperBound...].prefix { $0 != " " }) } }
    }

    @Test("a directory is printed up to its last commit, with all segments", arguments: [false, true])
    func committed(verify: Bool) throws {
        let directory = try SampleDirectory()
        try directory.write()
        let shown = try Inspected([directory.path], InspectOptions(verify: verify))
        #expect(shown.error == nil)
        #expect(entries(shown) == Array(1...7))
        #expect(shown.events.contains { $0.contains("entry 5 term=1 kind=events chunk=begin commit=0") })
        #expect(!shown.events.contains { $0.contains("9562:3") })
    }

    @Test("entries that are not committed are printed only on demand, and marked")
    func uncommitted() throws {
        let directory = try SampleDirectory()
        try directory.write()
        let shown = try Inspected([directory.path], InspectOptions(verify: true, showsUncommitted: true))
        #expect(shown.error == nil)
        #expect(entries(shown) == Array(1...9))
        let marked = shown.events.filter { $0.hasSuffix("[uncommitted]") }
        #expect(marked.count == 5)
        #expect(marked.first?.contains("entry 8 ") == true)
        func lines(_ format: PrintOptions.Format) throws -> [String] {
            try Inspected([directory.path], InspectOptions(print: PrintOptions(format: format), showsUncommitted: true)).lines
        }
        #expect(try lines(.summary).contains { $0.hasSuffix("uncommitted transactions: 1") })
        let sql = try lines(.sql)
        #expect(sql.count { $0 == "# [uncommitted]" } == 1)
        #expect(sql.last { $0.hasPrefix("# ") }.map { $0.contains("uncommitted transactions") } == true)
    }

    @Test("a warning names transactions that are left out because they are not marked as committed")
    func omission() throws {
        func warnings(commit: UInt64, _ options: InspectOptions = InspectOptions()) throws -> [String] {
            let directory = try SampleDirectory()
            try directory.write(commit: commit)
            var (options, lines) = (options, [String]())
            options.logLine = { lines.append($0) }
            #expect(try Inspected([directory.path], options).error == nil)
            return lines.filter { $0.contains("the events after Raft log entry 7 are skipped") }
        }
        #expect(try warnings(commit: 7).count == 1)
        #expect(try warnings(commit: 8).count == 1)
        #expect(try warnings(commit: 9).isEmpty)
        #expect(try warnings(commit: 7, InspectOptions(showsUncommitted: true)).isEmpty)
    }

    @Test("a transaction that a running node has committed is read, although the node marks it only later")
    func justCommitted() throws {
        let directory = try SampleDirectory()
        try directory.write()
        let log = try Log.open(directory: directory.path, options: LogOptions(name: "n1"))
        defer { log.stop() }
        log.noteCommit(9)
        #expect(try LogBounds.read(directory.path, timeout: .zero).bounds.visible == 7)
        // The append thread marks the commit after a moment without writes.
        log.start(completion: { _ in }, failure: { Issue.record("\($0)") })
        let bounds = try LogBounds.read(directory.path, timeout: .seconds(600)).bounds
        #expect(bounds.visible == 9 && bounds.omission == nil)
    }

    @Test("binlog-inspect waits for the mark for three seconds after a node's last write", .enabled(if: runsAllTests))
    func waiting() throws {
        let directory = try SampleDirectory()
        try directory.write()
        try Log.open(directory: directory.path, options: LogOptions(name: "n1")).stop()
        let written = Date()
        try FileManager.default.setAttributes([.modificationDate: written], ofItemAtPath: directory.lastSegment)
        #expect(entries(try Inspected([directory.path])) == Array(1...7))
        #expect(Date().timeIntervalSince(written) > 2.9)
    }

    @Test("nobody waits for a commit in a backup, or if the last write is not recent", arguments: [nil, -3600, 3600] as [Double?])
    func noWaiting(secondsUntilWrite: Double?) throws {
        let directory = try SampleDirectory()
        try directory.write()
        if let secondsUntilWrite {
            try Log.open(directory: directory.path, options: LogOptions(name: "n1")).stop()
            let time = Date(timeIntervalSinceNow: secondsUntilWrite)
            try FileManager.default.setAttributes([.modificationDate: time], ofItemAtPath: directory.lastSegment)
        }
        let began = ContinuousClock.now
        let bounds = try LogBounds.read(directory.path, timeout: .seconds(300)).bounds
        #expect(bounds.visible == 7 && bounds.omission != nil && began.duration(to: .now) < .seconds(200))
    }

    @Test("the hard state's commit index counts too, and a transaction that is committed in part is not printed")
    func commitInHardState() throws {
        let whole = try SampleDirectory()
        try whole.write(commit: 9)
        #expect(entries(try Inspected([whole.path])) == Array(1...9))
        let part = try SampleDirectory()
        try part.write(commit: 8)
        #expect(entries(try Inspected([part.path])) == Array(1...7))
    }

    @Test("bytes that a crash left after the last committed entry are not printed, but reported with --uncommitted")
    func torn() throws {
        let directory = try SampleDirectory()
        try directory.write(commit: 9)
        var bytes = try Data(contentsOf: URL(filePath: directory.lastSegment))
        bytes += [UInt8](repeating: 0, count: 30)
        try bytes.write(to: URL(filePath: directory.lastSegment))
        let shown = try Inspected([directory.path])
        #expect(shown.error == nil && entries(shown) == Array(1...9))
        #expect(try Inspected([directory.path], InspectOptions(showsUncommitted: true)).error == nil)
    }

    @Test("a set selects its transactions in entries")
    func filtered() throws {
        let directory = try SampleDirectory()
        try directory.write()
        let set = try GTIDSet(parsing: "\(SampleDirectory.source):2")
        let shown = try Inspected([directory.path], InspectOptions(filter: TransactionFilter(included: set)))
        #expect(shown.events.count == 4)
        #expect(shown.events.first?.contains("Gtid") == true && shown.events.last?.contains("Xid") == true)
    }

    @Test("damage in the middle of the last segment is found although no later commit index is known")
    func damageBehindStaleMarks() throws {
        let directory = try SampleDirectory()
        try directory.write()
        try FileManager.default.removeItem(atPath: "\(directory.path)/hardstate")
        let intact = try Inspected([directory.path])
        let line = try #require(intact.events.first { $0.contains("entry 6 ") })
        let offset = try #require(Int(line.split(separator: " ")[0]))
        var bytes = try Data(contentsOf: URL(filePath: directory.lastSegment))
        bytes[offset + EventHeader.byteCount + 20] ^= 1
        try bytes.write(to: URL(filePath: directory.lastSegment))
        let shown = try Inspected([directory.path])
        #expect(shown.error?.code == .damaged)
        #expect(shown.error?.offset == UInt64(offset))
        #expect(entries(shown) == Array(1...5))
    }

    @Test("a log that ends before the durable mark is damaged; after it, the end is only reported")
    func truncated() throws {
        let directory = try SampleDirectory()
        try directory.write(commit: 9)
        let bytes = try Data(contentsOf: URL(filePath: directory.lastSegment))
        try bytes.dropLast(1).write(to: URL(filePath: directory.lastSegment))
        #expect(try Inspected([directory.path], InspectOptions(showsUncommitted: true)).error?.code == .damaged)
        try FileManager.default.removeItem(atPath: "\(directory.path)/hardstate")
        let shown = try Inspected([directory.path], InspectOptions(showsUncommitted: true))
        #expect(shown.error == nil)
        #expect(shown.comments.contains { $0.hasPrefix("# note: the last Raft log entry is still being written, or was never finished") })
    }
}
