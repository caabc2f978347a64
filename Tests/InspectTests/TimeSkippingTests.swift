import BinlogInput
import Common
import Foundation
import Terminal
import TestSupport
import Testing

@testable import binlog_inspect

/// `--since` and `--until` with the time index of a data directory.
@Suite struct TimeSkippingTests {
    /// Everything that a user sees: the output, the notes and the error.
    private func result(_ path: String, _ filter: TransactionFilter, _ format: PrintOptions.Format = .text) throws -> [String] {
        var notes: [String] = []
        var options = InspectOptions(filter: filter)
        options.print.format = format
        options.logLine = { notes.append($0) }
        let inspected = try Inspected([path], options)
        return inspected.lines + notes + [inspected.error.map { "\($0)" } ?? "no error"]
    }

    private func filters(_ log: UnorderedLog) throws -> [TransactionFilter] {
        let times = log.times(4)
        var filters = times.flatMap { [TransactionFilter(since: $0), TransactionFilter(until: $0)] }
        filters += times.map { TransactionFilter(since: $0, until: $0 + 1) }
        let some = try GTIDSet(parsing: "\(SourceID.sample):70-72:9999")
        filters += times.map { TransactionFilter(included: some, since: $0) }
        filters.append(TransactionFilter(included: some))
        filters.append(TransactionFilter(excluded: some, since: times[1]))
        var ofServer = TransactionFilter(since: times[1])
        ofServer.serverID = 3
        return filters + [ofServer]
    }

    @Test(.enabled(if: runsAllTests), arguments: [(UInt64(1), PrintOptions.Format.text), (2, .json), (3, .summary)])
    func `no index changes what is printed`(seed: UInt64, format: PrintOptions.Format) throws {
        let log = try UnorderedLog(seed: seed)
        let filters = try filters(log)
        let expected = try filters.map { try result(log.directory.path, $0, format) }
        #expect(expected.allSatisfy { $0.last == "no error" })
        for state in [UnorderedLog.Indexes.sound, .damaged, .foreign] {
            try log.setIndexes(state)
            for (filter, expected) in zip(filters, expected) { #expect(try result(log.directory.path, filter, format) == expected) }
        }
    }

    @Test func `exactly the transactions with the wanted times are printed`() throws {
        let log = try UnorderedLog(seed: 4)
        try log.setIndexes(.sound)
        for time in log.times(8) {
            let filter = TransactionFilter(since: time, until: time + 30_000_000)
            let lines = try Inspected([log.directory.path], InspectOptions(filter: filter)).events
            let printed = lines.compactMap { $0.firstMatch(of: /[0-9a-f-]{36}:[0-9]+/).map { String($0.output) } }
            #expect(printed == log.transactions.filter { filter.wants(committedAt: $0.time) }.map { "\($0.gtid)" })
        }
    }

    @Test func `a part without wanted transactions is not read, unless the log is verified`() throws {
        let log = try UnorderedLog(seed: 5)
        let filter = TransactionFilter(since: log.transactions[log.transactions.count - 5].time)
        let expected = try result(log.directory.path, filter)
        try log.setIndexes(.sound)
        try log.ruinOrdinaryMark()
        #expect(try result(log.directory.path, filter) == expected)
        #expect(try Inspected([log.directory.path], InspectOptions(filter: filter, verify: true)).error?.code == .damaged)
        try log.setIndexes(.missing)
        #expect(try Inspected([log.directory.path], InspectOptions(filter: filter)).error?.code == .damaged)
    }

    @Test func `a segment that is shorter than its index is damaged`() throws {
        let log = try UnorderedLog(seed: 5)
        try log.setIndexes(.sound)
        #expect(truncate(try log.directory.segments[0], 3000) == 0)
        #expect(try Inspected([log.directory.path], InspectOptions(filter: TransactionFilter(since: .max))).error?.code == .damaged)
    }
}
