import ArgumentParser
import TestSupport
import Testing

@testable import Undo
@testable import flashback

/// Command lines that are refused before anything is read.
@Suite struct CommandTests {
    private func isTaken(_ arguments: [String]) -> Bool { (try? Flashback.parse(arguments)) != nil }

    @Test("--whole-rows needs options that select the same changes when the command continues", .enabled(if: runsAllTests))
    func relativeTimes() {
        let apply = ["--whole-rows", "--repair", "mysql://admin@db1", "binlog.000012"]
        #expect(isTaken(apply) && isTaken(apply + ["--not-in", "http://n1:8707"]))
        #expect(isTaken(apply + ["--since", "2026-11-21T08:00:00Z"]))
        #expect(isTaken(apply + ["--since=-15m", "--dry-run"]))
        #expect(isTaken(["--since=-15m", "binlog.000012"]))
        #expect(isTaken(["--since", "-15m", "--until", "-5m", "binlog.000012"]))
        #expect(!isTaken(apply + ["--since=-15m"]))
        #expect(!isTaken(apply + ["--until=-15m"]))
    }

    @Test("--max-memory accepts the units of other sizes")
    func sizes() throws {
        let texts = ["65536", "64KiB", "64MB", "1GiB"]
        #expect(texts.map { ByteCount(argument: $0)?.value } == [65536, 65536, 64_000_000, 1 << 30])
        #expect(ByteCount(argument: "64X") == nil && ByteCount(64 << 20).defaultValueDescription == "64MiB")
    }

    private static let modes: [(String, UndoMode)] = [
        ("", .write), ("--check", .check), ("--repair URL --whole-rows", .apply), ("--repair URL", .repair),
        ("--verify URL", .verify), ("--verify URL --undone", .verifyUndone),
        ("--apply URL --rewind --disable-log-bin", .rewind(.lastTransactions)),
        ("--apply URL --rewind --disable-log-bin --while-session 7", .rewind(.selectedTransactions)),
    ]

    @Test("each mode takes --dry-run and --yes", .enabled(if: runsAllTests), arguments: modes)
    func mode(options: String, expected: UndoMode) throws {
        let line = options.replacing("URL", with: "mysql://admin@db1") + " --gtid 3e11fa47-71ca-11e1-9e33-c80aa9429562:5 binlog.000012"
        for extra in [[], ["--dry-run"], ["--yes"]] {
            let command = try Flashback.parse(line.split(separator: " ").map(String.init) + extra)
            #expect(command.mode == expected)
        }
    }

    @Test("options that cannot be combined are refused", .enabled(if: runsAllTests))
    func contradictions() {
        #expect(!isTaken([]))
        #expect(!isTaken(["--check", "-o", "undo.sql", "binlog.000012"]))
        #expect(!isTaken(["--disable-log-bin", "binlog.000012"]))
        #expect(!isTaken(["--whole-rows", "--repair", "mysql://admin@db1", "--check", "binlog.000012"]))
        #expect(!isTaken(["--not-in", "http://n1:8707", "--table", "t", "binlog.000012"]))
        #expect(isTaken(["--not-in", "http://n1:8707", "binlog.000012"]))
        #expect(!isTaken(["--not-in", "http://n1:8707", "--stop-position", "400", "binlog.000012"]))
        #expect(!isTaken(["--start-position", "400", "/"]))
        #expect(!isTaken(["--format", "json", "binlog.000012"]))
    }
}
