import BinlogInput
import Common
import Foundation
import TestSupport
import Testing

@testable import Undo

/// `--since` and `--until` with the time index of a data directory.
@Suite struct TimeSkippingTests {
    private struct Result: Equatable {
        var blockers: [Verdict.Blocker]
        var warnings: [String]
        var transactionCount: UInt64
        /// The events that undo the changes; nil if these cannot be undone.
        var events: [[UInt8]]?
    }

    private func result(_ log: UnorderedLog, _ filter: TransactionFilter, _ undo: UndoEngine) throws -> Result {
        var undo = undo
        undo.transactions = filter
        let (plan, verdict): (Plan, Verdict)
        do throws(ToolError) { (plan, verdict) = try undo.examine([log.directory.path]) } catch {
            // A range may reach beyond the log.
            guard error.code == .usage else { throw error }
            return Result(blockers: [], warnings: ["\(error)"], transactionCount: 0)
        }
        var result = Result(blockers: verdict.blockers, warnings: verdict.warnings, transactionCount: verdict.transactionCount)
        guard verdict.outcome == .reversible, verdict.transactionCount > 0 else { return result }
        let folder = try TemporaryFolder()
        try undo.write(plan, to: folder.path("out"))
        let bytes = Array(try folder.bytes("out").dropFirst(BinlogMagic.byteCount))
        var cursor = EventCursor(bytes.span.bytes)
        result.events = []
        while let header = try cursor.next() {
            // Headers and checksums may have the time of the run.
            guard header.rowsType != nil || header.type == .tableMap else { continue }
            result.events?.append(Array(cursor.event.array.dropFirst(EventHeader.byteCount).dropLast(4)))
        }
        return result
    }

    @Test(.enabled(if: runsAllTests), arguments: [UInt64(1), 2, 3])
    func `no index changes the verdict or the output`(seed: UInt64) throws {
        let log = try UnorderedLog(seed: seed)
        let times = log.times(5) + [log.transactions[log.transactions.count - 3].time]
        let filters = times.flatMap { [TransactionFilter(since: $0), TransactionFilter(since: $0, until: $0 + 3_000_000)] }
        let undo = seed == 1 ? UndoEngine(output: .sql) : seed == 2 ? UndoEngine(output: .binlog) : UndoEngine.rowsOnly
        let expected = try filters.map { try result(log, $0, undo) }
        #expect(expected.contains { $0.transactionCount > 0 } && (seed == 1 || expected.contains { $0.events != nil }))
        for state in [UnorderedLog.Indexes.sound, .damaged, .foreign] {
            try log.setIndexes(state)
            for (filter, expected) in zip(filters, expected) { #expect(try result(log, filter, undo) == expected) }
        }
    }

    @Test func `a part before the first change that is undone is not read, and every later one is`() throws {
        let log = try UnorderedLog(seed: 5)
        let late = TransactionFilter(since: log.transactions[log.transactions.count - 5].time)
        let expected = try result(log, late, .rowsOnly)
        try log.setIndexes(.sound)
        try log.ruinOrdinaryMark()
        #expect(try result(log, late, .rowsOnly) == expected)
        let first = TransactionFilter(included: try GTIDSet(parsing: "\(SourceID.sample):1-3"))
        #expect(throws: ToolError.self) { try result(log, first, .rowsOnly) }
    }
}
