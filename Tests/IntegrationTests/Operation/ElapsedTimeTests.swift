import Foundation
import Glibc
import TestSupport
import Testing

/// The line with which a command shows on a terminal that it still runs. The commands wait for a named pipe that nobody writes to.
@Suite struct ElapsedTimeTests {
    /// A program whose three streams are a terminal.
    private final class Run {
        let process: ChildProcess
        private let terminal: PasswordPromptTests.Terminal
        private var text = ""

        init(_ name: String, _ arguments: [String], standardError: String? = nil) throws {
            let terminal = try PasswordPromptTests.Terminal()
            self.terminal = terminal
            process = try ChildProcess(
                try Repository.program(name), arguments, environment: ["TZ": "Europe/Berlin"], standardInput: terminal.path,
                standardOutput: terminal.path, standardError: standardError ?? terminal.path)
        }

        /// All that it has written to the terminal.
        var shown: String {
            text += terminal.output()
            return text
        }
    }

    private static let erase = "\r\u{1b}[K"
    private let folder: TemporaryFolder

    init() throws { folder = try TemporaryFolder("elapsed") }

    private func pipe(_ name: String) throws -> String {
        try #require(mkfifo(folder.path(name), 0o600) == 0)
        return folder.path(name)
    }

    /// The command reads its token before it connects.
    private func status(_ name: String, _ options: [String] = [], standardError: String? = nil) throws -> Run {
        let arguments = ["status", "--admin", "http://127.0.0.1:\(FreePort.next())", "--token-file", try pipe(name)]
        return try Run("kingbus-ctl", arguments + options, standardError: standardError)
    }

    /// Ends the wait of the program that reads a pipe.
    private func closePipe(_ name: String) async throws {
        try await eventually("a reader of \(name)") {
            let descriptor = open(folder.path(name), O_WRONLY | O_NONBLOCK | O_CLOEXEC)
            return descriptor >= 0 && close(descriptor) == 0
        }
    }

    @Test func `a silent command shows its time, but not over a prompt, in a file, with JSON, or with a higher log level`() async throws {
        _ = try folder.write("", to: "binlog.000001")
        let asking = try Run("binlog-inspect", [folder.path("binlog.000001"), "--since", "2020-01-05 14:05"])
        try await eventually("the question about the time zone") { asking.shown.hasSuffix("[y/N] ") }
        let silent = [
            try status("json", ["--output", "json"]), try status("warning", ["--log-level", "warning"]), try status("watch", ["--watch"]),
            try status("file", standardError: folder.path("errors")),
        ]
        let tools = try ["binlog-inspect", "flashback"].map { (name: $0, run: try Run($0, [try pipe($0)])) }
        let waiting = try status("plain")

        for (name, run) in tools { try await eventually("the time of \(name)") { run.shown.contains("\(Self.erase)\(name) (") } }
        try await eventually("the time to advance") { Set(waiting.shown.components(separatedBy: Self.erase).dropFirst()).count > 1 }
        #expect(waiting.shown.contains(/kingbus-ctl status \(\d+ s\): running/), "\(waiting.shown)")
        #expect(asking.shown.hasSuffix("[y/N] "), "\(asking.shown)")
        for run in silent { #expect(run.process.isRunning && run.shown.isEmpty, "\(run.shown)") }
        #expect(folder.text("errors").isEmpty)

        try await closePipe("plain")
        _ = try await waiting.process.exit(within: .seconds(120))
        let last = try #require(waiting.shown.components(separatedBy: Self.erase).last)
        #expect(last.hasPrefix("kingbus-ctl: ") && last.hasSuffix("\r\n"), "\(waiting.shown)")
        for run in silent + tools.map(\.run) + [asking] { await run.process.kill() }
    }
}
