import Foundation
import Testing

/// scripts/suites.sh, with lines that Swift Testing prints.
struct TestRunnerTests {
    private static let passed = #"echo '✔ Test "one" passed after 0.1 seconds.'"#
    private static let skipped = #"echo '➜ Test "two" skipped: "needs root"'"#
    private static let ended = "echo '✔ Test run with 2 tests in 1 suite passed after 0.1 seconds.'"

    /// Runs the commands in an empty checkout. `run BODY` begins or continues a run, with one suite whose process is that body.
    private func output(of commands: String) throws -> String {
        let script = """
            set -euo pipefail
            work=$(mktemp -d) && trap 'rm -rf "$work"' EXIT
            export KINGBUS_SERVERS=$work/cache
            . "$0/scripts/build.sh" && . "$0/scripts/suites.sh"
            mkdir "$work/checkout" && cd "$work/checkout"
            mkdir scripts && touch scripts/XCTMain.swift Package.swift
            begin_build tests
            run() { tests=(bash -c "$1") && begin_results all && job suite --filter . | run_jobs 1; }
            \(commands)
            """
        let (process, pipe) = (Process(), Pipe())
        (process.executableURL, process.arguments) = (URL(filePath: "/bin/bash"), ["-c", script, Checkout.root.path])
        (process.standardOutput, process.standardError) = (pipe, pipe)
        try process.run()
        defer { process.waitUntilExit() }
        return String(decoding: try pipe.fileHandleForReading.readToEnd() ?? Data(), as: UTF8.self)
    }

    private func run(_ lines: String...) -> String { "run \"$(cat <<'END'\n\(lines.joined(separator: "\n"))\nEND\n)\"\n" }

    /// It has no arguments, because Swift Testing would print their lines, and the run would take them for its own.
    @Test func `a suite passes only if its process has reached the end`() throws {
        let (passed, skipped, ended) = (Self.passed, Self.skipped, Self.ended)
        for (lines, result) in [
            ([passed, ended], "passed"), ([passed, skipped, ended], "partial"), ([skipped, ended], "skipped"),
            ([passed, #"printf 'left out: \377, because it is missing\n'"#, ended], "partial"),
            ([passed, "exit 0"], "failed"), ([passed, "exit 72"], "failed"), ([ended], "failed"),
            ([passed, ended, "kill -9 $$"], "failed"),
        ] {
            let printed = try output(of: run(lines.joined(separator: "\n")) + #"echo "result: $(cut -f 2 "$results/results")""#)
            #expect(printed.hasSuffix("result: \(result)\n"), "\(lines): \(printed)")
        }
    }

    @Test func `a continued run keeps a failure, and tries a skipped suite again`() throws {
        for (first, result) in [(run("exit 1"), "test: failed: suite"), (run(Self.skipped, Self.ended), "passed: 1 suites")] {
            let printed = try output(of: first + run(Self.passed, Self.ended) + "end_results")
            #expect(printed.contains("continuing the run") && printed.contains(result), "\(printed)")
        }
    }

    @Test func `results count for the sources that were built`() throws {
        let edit = "echo changed >Package.swift\n"
        let printed = try output(of: edit + run(Self.passed, Self.ended) + "begin_build tests\n" + run("exit 1") + "end_results")
        #expect(printed.hasSuffix("test: failed: suite\n"), "\(printed)")
    }

    @Test func `a run fails if it cannot note its suites`() throws {
        let printed = try output(of: "results=$work/missing\njob suite --filter . | run_jobs 1 || echo refused")
        #expect(printed.hasSuffix("refused\n"), "\(printed)")
    }
}
