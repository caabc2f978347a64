import Foundation
import TestSupport
import Testing

extension IntegrationTests.Traffic {
    @Test("--start-datetime and --stop-datetime print from the segments what they print from the primary's files")
    func timesSelectTheSame() async throws {
        let servers = try Site.current
        try await servers.settle()
        let events = try servers.primaryEvents()
        let seconds = Set(events.filter { [33, 42].contains($0.type) }.map(\.timestamp)).sorted()
        try #require(seconds.count > 3)
        let early = seconds[1]
        let middle = seconds[seconds.count / 2]
        // This time is after the bulk of the traffic, whose rows would be hundreds of megabytes of text. The small transactions after it have a pause
        // of a second.
        let tableMap: UInt8 = 19
        let bulk = try #require(events.last { $0.type == tableMap && $0.bytes.range(of: Data("many".utf8)) != nil })
        let late = try #require(seconds.first { $0 > bulk.timestamp })
        for (start, stop) in [(nil, early), (early, middle), (late, nil)] {
            var options = ["--base64-output=DECODE-ROWS"]
            if start == nil || stop == nil { options.append("--verbose") }
            if let start { options.append("--start-datetime=\(Self.text(start))") }
            if let stop { options.append("--stop-datetime=\(Self.text(stop))") }
            let expected = try await Self.decoded(try servers.primary.binlogFiles, options)
            #expect(expected.count { $0.contains("GTID_NEXT= '") } > 0)
            let found = try await Self.decoded(try servers.node.segmentFiles, options)
            #expect(found.count == expected.count)
            let difference = zip(found, expected).first { $0 != $1 }
            #expect(difference == nil, "\(options): \(String(describing: difference))")
        }
    }

    private static func decoded(_ files: [String], _ options: [String]) async throws -> [String] {
        let loaded = try TemporaryFolder("loaded")
        let result = try await Command.succeed(
            try await RealServers.program("mysqlbinlog"), options + ["--local-load=\(loaded.path)"] + files, environment: ["TZ": "UTC"],
            within: .seconds(120))
        return transactionLines(result.output, besides: loaded)
    }

    /// The output of mysqlbinlog without the parts that depend on the files: comments with positions, and the ROLLBACK that it prints for the start
    /// of a server.
    ///
    /// - Parameter loaded: the folder to which it has written the files of LOAD DATA.
    static func transactionLines(_ output: Data, besides loaded: TemporaryFolder) -> [String] {
        output.split(separator: UInt8(ascii: "\n"))
            .filter { $0.first != UInt8(ascii: "#") || $0.starts(with: "###".utf8) }
            .map { String(decoding: $0, as: UTF8.self).replacing(loaded.path, with: "") }
            .filter { $0 != "ROLLBACK/*!*/;" && !$0.contains("/* added by mysqlbinlog */") }
    }

    private static func text(_ seconds: UInt32) -> String {
        let style = Date.ISO8601FormatStyle(dateSeparator: .dash, dateTimeSeparator: .space, timeSeparator: .colon, timeZone: .gmt)
            .year().month().day().time(includingFractionalSeconds: false)
        return Date(timeIntervalSince1970: TimeInterval(seconds)).formatted(style)
    }
}
