import Common
import Foundation
import LogFormat
import MySQLClient
import TestSupport
import Testing

@testable import BinlogInput
@testable import binlog_inspect

/// Data directories without some of their files.
@Suite struct MissingFileTests {
    /// Four segments with two entries each, the second with a transaction.
    private func makeLog(
        clusterID: SourceID = SourceID(high: 1, low: 2), commit: UInt64 = 8, _ end: (SampleDirectory) throws -> Void = { _ in }
    ) throws -> SampleDirectory {
        let log = try SampleDirectory(clusterID: clusterID) { log in
            try log.append(.events, SampleDirectory.description + log.transaction(1))
            for number in 2...4 as ClosedRange<UInt64> {
                try log.appendSegment(at: 1_600_000_000)
                try log.append(.events, log.transaction(number))
            }
            try end(log)
        }
        try log.write(commit: commit)
        return log
    }

    private func remove(_ log: SampleDirectory, _ places: Int...) throws {
        let files = try log.segments
        for place in places { try FileManager.default.removeItem(atPath: files[place]) }
    }

    /// The numbers of the transactions that are printed, the error, and the messages on stderr.
    private func inspect(
        _ log: SampleDirectory, _ filter: TransactionFilter = TransactionFilter()
    ) throws -> (transactions: [Int], error: ToolError?, told: [String]) {
        final class Told { var lines: [String] = [] }
        let told = Told()
        var options = InspectOptions(filter: filter)
        options.logLine = { told.lines.append($0) }
        let shown = try Inspected([log.path], options)
        let transactions = shown.events.filter { $0.contains("Gtid") }.compactMap { line in
            line.range(of: "9562:").flatMap { Int(line[$0.upperBound...].prefix(while: \.isNumber)) }
        }
        return (transactions, shown.error, told.lines)
    }

    private func selection(_ numbers: String) throws -> TransactionFilter {
        TransactionFilter(included: try GTIDSet(parsing: "\(SampleDirectory.source):\(numbers)"))
    }

    @Test("a missing or empty file is an error, after everything before it was printed", arguments: 0..<4, [false, true])
    func missing(place: Int, isEmpty: Bool) throws {
        let log = try makeLog()
        let path = try log.segments[place]
        try remove(log, place)
        if isEmpty { try Data().write(to: URL(filePath: path)) }
        let shown = try inspect(log)
        #expect(shown.error?.code == .damaged && shown.transactions == Array(1..<place + 1))
    }

    @Test("a missing last file is an error, even if nobody knew that it was committed")
    func uncommittedEnd() throws {
        let log = try makeLog(commit: 2)
        #expect(try inspect(log).error == nil)
        try remove(log, 3)
        #expect(try inspect(log).error?.code == .damaged)
    }

    @Test("a file of another cluster is an error")
    func otherCluster() throws {
        let log = try makeLog()
        let other = try makeLog(clusterID: SourceID(high: 1, low: 3))
        let path = try log.segments[1]
        try remove(log, 1)
        try FileManager.default.copyItem(atPath: try other.segments[1], toPath: path)
        let shown = try inspect(log)
        #expect(shown.error?.file == path && shown.error?.code == .damaged && shown.transactions == [1])
    }

    @Test("a missing file is only reported if it had none of the selected transactions")
    func selected() throws {
        for (place, numbers) in [(0, "3"), (1, "4"), (1, "3-4"), (3, "1")] {
            let log = try makeLog()
            try remove(log, place)
            let shown = try inspect(log, try selection(numbers))
            #expect(shown.error == nil && shown.told.count == 1, "\(place), \(numbers)")
            #expect(shown.transactions.map(String.init).joined(separator: "-") == numbers)
        }
        for (place, numbers) in [(0, "1"), (0, "1:4"), (1, "2"), (3, "4")] {
            let log = try makeLog()
            try remove(log, place)
            #expect(try inspect(log, try selection(numbers)).error?.code == .damaged, "\(place), \(numbers)")
        }
        // The times of the nodes and of the primary may differ.
        let log = try makeLog()
        try remove(log, 0)
        #expect(try inspect(log, TransactionFilter(since: 1_650_000_000_000_000)).error?.code == .damaged)
    }

    @Test("files that the cluster has purged are not missing", arguments: [false, true])
    func purged(isFollowedBySegment: Bool) throws {
        let log = try makeLog(commit: 10) { log in
            try log.append(.purge, [5, 0, 0, 0, 0, 0, 0, 0])
            if isFollowedBySegment { try log.appendSegment() }
        }
        try remove(log, 0, 1)
        let shown = try inspect(log)
        #expect(shown.error == nil && shown.told.isEmpty && shown.transactions == [3, 4])
        try remove(log, 0)
        #expect(try inspect(log).error?.code == .damaged)
    }

    @Test("files that are purged while the log is read are not damage")
    func purgedWhileReading() throws {
        let log = try makeLog(commit: 9) { log in try log.append(.purge, [7, 0, 0, 0, 0, 0, 0, 0]) }
        let paths = try log.segments
        let files = try InputFiles(of: log.path, InputOptions(tool: "test"))
        try remove(log, 0)
        let file = try #require(try files.next())
        #expect(file.path == paths[1])
        file.progress.last = 4
        try remove(log, 0, 1)
        let error = #expect(throws: ToolError.self) { try files.next() }
        #expect(error?.code == .failure && error?.reason == "Raft log entries 5 to 6 were purged before they could be read")
    }

    @Test("a log that is followed must have its first file, too", arguments: [[0], [0, 1, 2, 3]])
    func followed(places: [Int]) throws {
        let log = try makeLog()
        let files = try log.segments
        for place in places { try FileManager.default.removeItem(atPath: files[place]) }
        var options = InspectOptions()
        options.follows = true
        options.stopper.stop()
        #expect(try Inspected([log.path], options).error?.code == .damaged)
    }
}
