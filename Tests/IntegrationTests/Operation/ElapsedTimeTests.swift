import Common
import Foundation
import Glibc
import TestSupport
import Testing

/// The line with which a command shows on a terminal that it still runs. The commands wait for a named pipe that nobody writes to.
@Suite struct ElapsedTimeTests {
    /// A program whose three streams are a terminal, unless it gets others.
    private final class Run {
        let process: ChildProcess
        private let terminal: PasswordPromptTests.Terminal
        private var text = ""

        /// - Parameter columns: the terminal's width; 0 if it reports none.
        init(
            _ name: String, _ arguments: [String], columns: UInt16 = 0, standardInput: String? = nil, standardOutput: String? = nil,
            standardError: String? = nil
        ) throws {
            let terminal = try PasswordPromptTests.Terminal()
            self.terminal = terminal
            try terminal.resize(columns: columns)
            process = try ChildProcess(
                try Repository.program(name), arguments, environment: ["TZ": "Europe/Berlin"],
                standardInput: standardInput ?? terminal.path,
                standardOutput: standardOutput ?? terminal.path, standardError: standardError ?? terminal.path)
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

    /// Both ends of a new pipe. A program that opens it does not wait for the other side.
    private func openPipe(_ name: String) throws -> FileHandle {
        let descriptor = open(try pipe(name), O_RDWR | O_NONBLOCK | O_CLOEXEC)
        try #require(descriptor >= 0)
        return FileHandle(fileDescriptor: descriptor, closeOnDealloc: true)
    }

    /// Returns when a command that starts now has drawn its line several times. The commands that started earlier had the time for it, too.
    private func waitForAnotherCommandsLine() async throws {
        let other = try status(UUID().uuidString)
        try await eventually("the time to advance") { Set(other.shown.components(separatedBy: Self.erase).dropFirst()).count > 1 }
        await other.process.kill()
    }

    @Test func `the line is cut to the terminal's width`() async throws {
        let run = try Run("binlog-inspect", [try pipe("binlog")], columns: 17)
        try await eventually("two lines") { run.shown.components(separatedBy: Self.erase).count > 2 }
        #expect(run.shown.components(separatedBy: Self.erase)[1] == "binlog-inspect (")
        await run.process.kill()
    }

    @Test func `the line waits for the first bytes of a pipe, whose writer may prompt the user`() async throws {
        let pipes = try ["inspected", "undone", "named", "unread"].map(openPipe)
        let runs = [
            try Run("binlog-inspect", ["-"], standardInput: folder.path("inspected")),
            try Run("flashback", ["-"], standardInput: folder.path("undone")),
            try Run("binlog-inspect", [folder.path("named")]),
            // It waits for another input before it reads stdin.
            try Run("binlog-inspect", [try pipe("first"), "-"], standardInput: folder.path("unread")),
        ]
        try await waitForAnotherCommandsLine()
        for run in runs { #expect(run.process.isRunning && run.shown.isEmpty, "\(run.shown)") }
        for pipe in pipes { try pipe.write(contentsOf: BinlogMagic.plain.prefix(1)) }
        for run in runs {
            try await eventually("a line") { run.shown.contains(Self.erase) }
            await run.process.kill()
        }
        withExtendedLifetime(pipes) {}
    }

    @Test(arguments: ["mysql", "tee"])
    func `flashback shows its progress beside a pipe only after a MySQL client has begun to read`(reader: String) async throws {
        // Much more than a pipe holds.
        var value: [UInt8] = []
        value.append(littleEndian: UInt32(4 << 20))
        let columns = [RowScript.Column(type: .blob, metadata: [4], value: value + [UInt8](repeating: 1, count: 4 << 20))]
        let events = [
            ServerBinlogFile(earlier: GTIDSet()).bytes, EventEnvelope.sample.gtid(1), EventEnvelope.sample.query("BEGIN"),
            RowScript.tableMap(columns), RowScript.insert(columns), EventEnvelope.sample.event(.xid, [UInt8](repeating: 1, count: 8)),
        ]
        let output = try openPipe("output")
        // This process only has the name and the pipe. The test reads in its place.
        let named = try ChildProcess("/bin/sh", ["-c", "kill -STOP $$", reader], standardInput: folder.path("output"))
        let run = try Run(
            "flashback", ["--output", "binlog", try folder.write(Array(events.joined()))], standardOutput: folder.path("output"))
        var state = pollfd(fd: output.fileDescriptor, events: Int16(POLLOUT), revents: 0)
        try await eventually("a full pipe") { poll(&state, 1, 0) == 0 }
        let before = run.shown
        try await waitForAnotherCommandsLine()
        #expect(run.shown == before)

        var (bytes, count) = ([UInt8](repeating: 0, count: 64 << 10), 0)
        try await eventually("the first part of the output") {
            count += max(0, read(output.fileDescriptor, &bytes, bytes.count))
            return count > 2 * bytes.count
        }
        if reader == "mysql" {
            try await eventually("the progress") { run.shown.dropFirst(before.count).contains("flashback: undoing 4 of 4 MB") }
        } else {
            try await waitForAnotherCommandsLine()
            #expect(run.process.isRunning && run.shown == before)
        }
        await run.process.kill()
        await named.kill()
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
