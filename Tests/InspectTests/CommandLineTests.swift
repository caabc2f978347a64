import ArgumentParser
import BinlogInput
import TestSupport
import Testing
import ToolArguments

@testable import binlog_inspect

/// How the command line is parsed, and what is refused.
@Suite struct CommandLineTests {
    /// The exit code of the process; nil if the command would run.
    private func exitCode(_ arguments: [String]) -> Int32? {
        do {
            // The parser returns another command, which prints the help.
            return try BinlogInspect.command(from: arguments) is BinlogInspect ? nil : 0
        } catch { return BinlogInspect.exitCode(for: error).rawValue }
    }

    @Test(
        "a mistake is never taken for a request for help", .enabled(if: runsAllTests),
        arguments: [
            ["--since", "-1h30", "binlog.000001"], ["--since", "-1h", "--type", "nothing", "binlog.000001"], ["-dshop", "binlog.000001"],
            ["-schema", "shop.sql", "binlog.000001"], ["--limit", "-1h", "binlog.000001"], ["--verify", "-hx", "binlog.000001"],
            ["-hlocalhost", "binlog.000001"], ["--since", "-1h"],
        ])
    func mistakes(arguments: [String]) { #expect(exitCode(arguments) == 64) }

    @Test(
        "help and the version are printed on request",
        arguments: [["-h"], ["--help"], ["-vh"], ["--since", "-1h30m", "--help"], ["--since", "x", "-h"], ["--version"]])
    func help(arguments: [String]) { #expect(exitCode(arguments) == 0) }

    @Test(
        "values may begin with a dash",
        arguments: [
            ["--since", "-1h30m", "binlog.000001"], ["--since", "-2 hours", "--until", "-1hour", "binlog.000001"],
            ["--time-zone", "-05:00", "--since", "2026-11-21", "binlog.000001"], ["--", "-h"],
        ])
    func values(arguments: [String]) { #expect(exitCode(arguments) == nil) }

    private func times(_ arguments: [String]) throws -> [UInt64?] {
        let filter = try FilterOptions.parse(arguments).transactions()
        return [filter.since, filter.until]
    }

    @Test("mysqlbinlog's options for times use the machine's time zone, unless there is another one")
    func zones() throws {
        let text = "2026-11-21 08:00"
        let utc = try TimeText(timeZone: "UTC").microseconds(text)
        let local = try TimeText(timeZone: "SYSTEM").microseconds(text)
        #expect(try times(["--since", text, "--until", text]) == [utc, utc])
        #expect(try times(["--start-datetime", text, "--stop-datetime", text]) == [local, local])
        let named = try times(["--time-zone", "-05:00", "--start-datetime", text, "--until", text])
        #expect(named == [utc + 18_000_000_000, utc + 18_000_000_000])
        func isAccepted(_ arguments: String...) throws -> Bool {
            try FilterOptions.parse(arguments).times().allSatisfy { (try? $0.checkZone(asking: nil)) != nil }
        }
        #expect(try isAccepted("--start-datetime", text) == (local == utc))
        #expect(try isAccepted("--start-datetime", text, "--time-zone", "UTC"))
        #expect(try FilterOptions.parse(["--since", text, "--time-zone", "JST"]).timeZoneWarning?.contains("Asia/Tokyo") == true)
    }

    @Test("if both names of an option are used, both values count")
    func bothNames() throws {
        let days = ["2026-11-20", "2026-11-25"].map { $0 + "T00:00:00Z" }
        let expected = try days.map { try TimeText(timeZone: "UTC").microseconds($0) }
        #expect(try times(["--since", days[0], "--start-datetime", days[1]]) == [expected[1], nil])
        #expect(try times(["--until", days[0], "--stop-datetime", days[1]]) == [nil, expected[0]])
    }
}
