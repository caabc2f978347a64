import Foundation
import TestSupport
import Testing

extension IntegrationTests {
    @Suite("Tour") struct Tour {
        @Test("the commands of start.md print what the page shows")
        func page() async throws {
            let page = try String(contentsOfFile: Repository.root + "/docs/guides/start.md", encoding: .utf8)
            let steps = TourStep.all(in: page)
            try #require(steps.count > 15)
            let shell = try await TourShell(setup: try #require(page.blocks(of: "sh").first))
            for step in steps { try await shell.run(step) }
        }

        @Test(arguments: [
            ("a\nb", true), ("a\n…", true), ("…\nb", true), ("a\n…\nb", true), ("a", false), ("b\n…", false), ("…\na", false), ("", false),
        ]) func `a page can leave out lines, but only with a mark`(shown: String, isRight: Bool) {
            #expect(TourStep(command: "", shown: shown.split(separator: "\n").map(String.init)).fits("a\nb\n") == isRight)
        }
    }
}

extension String {
    fileprivate func blocks(of language: String) -> [String] {
        components(separatedBy: "```\(language)\n").dropFirst().map { $0.components(separatedBy: "```")[0] }
    }
}

/// A command of the page, and the lines below it.
private struct TourStep {
    let command: String
    var shown: [String] = []

    static func all(in page: String) -> [TourStep] {
        var steps: [TourStep] = []
        for line in page.blocks(of: "console").joined().split(separator: "\n").map(String.init) {
            if line.hasPrefix("$ ") {
                steps.append(TourStep(command: String(line.dropFirst(2))))
            } else {
                steps[steps.count - 1].shown.append(line)
            }
        }
        return steps
    }

    /// What the page has after each question.
    var answers: [String] { shown.compactMap { $0.firstMatch(of: /\? \[.*\] (\S+)$/).map { "\($0.1)\n" } } }

    /// Whether it only looks, so that a reader can repeat it until the cluster is that far.
    var isRepeatable: Bool { ["status", "history", "servers list"].contains { command.hasPrefix("kingbus-ctl \($0)") } }

    func fits(_ output: String) -> Bool {
        Self.fits(shown.map(Self.masked)[...], output.split(separator: "\n").map { Self.masked(String($0)) }[...])
    }

    private static func fits(_ shown: ArraySlice<String>, _ printed: ArraySlice<String>) -> Bool {
        guard let line = shown.first else { return printed.isEmpty }
        if line == "…" { return (0...printed.count).contains { fits(shown.dropFirst(), printed.dropFirst($0)) } }
        return line == printed.first && fits(shown.dropFirst(), printed.dropFirst())
    }

    /// The line without what differs from run to run: times, threads, UUIDs, MySQL's release, and the widths of columns.
    private static func masked(_ line: String) -> String {
        line.replacing(/(\d{4}-\d\d-\d\d[ T])?\d\d:\d\d:\d\d(\.\d+)?( +\d+)?/, with: "TIME").replacing(/[\d.]+ s after/, with: "TIME")
            .replacing(/[0-9a-f-]{36}/, with: "UUID").replacing(/9\.\d+\.\d+\S*/, with: "RELEASE")
            .replacing(/\d+[sm] ago/, with: "TIME")
            .split(separator: " ").joined(separator: " ")
    }
}

/// Runs each command in a shell of its own, after the page's first block, and with free ports in place of the page's.
private final class TourShell {
    private let folder: TemporaryFolder
    private let setup: String
    private let environment: [String: String?]
    private let ports = ["3311": "\(FreePort.next())", "3312": "\(FreePort.next())"]
    private var jobs: [ChildProcess] = []

    init(setup: String) async throws {
        folder = try TemporaryFolder("tour")
        let home = try #require(try await RealServers.home(of: .newest))
        self.setup = setup.replacing("scripts/mysql-server prepare", with: "echo \(home)").replacing("mktemp -d", with: "pwd")
            .replacing("331$1", with: "$(($1 == 1 ? 3311 : 3312))")
        let programs = URL(filePath: try Repository.program("kingbus-node")).deletingLastPathComponent().path(percentEncoded: false)
        let admin = "127.0.0.1:\(FreePort.next())"
        environment = [
            "PATH": "\(programs):/usr/bin:/bin", "HOME": "/nonexistent", "XDG_CONFIG_HOME": nil, "TERM": "dumb", "NO_COLOR": "1",
            "TZ": "UTC",
            "TMPDIR": folder.path, "KINGBUS_ADMIN": "http://\(admin)", "KINGBUS_ADMIN_LISTEN": admin,
            "KINGBUS_PEER_LISTEN": "127.0.0.1:\(FreePort.next())", "KINGBUS_MYSQL_LISTEN": "127.0.0.1:\(FreePort.next())",
        ]
    }

    func run(_ step: TourStep) async throws {
        if step.command.hasSuffix(" &") { return try await start(String(step.command.dropLast(2))) }
        let check = {
            let output = try await self.output(of: step.command, answers: step.answers)
            guard step.fits(output) else { throw CommandFailed(description: "\(step.command) has printed:\n\(output)") }
            return true
        }
        if step.isRepeatable { try await eventually(step.command, check) } else { _ = try await check() }
    }

    /// The program takes the place of its shell, so that it ends with the test.
    private func start(_ command: String) async throws {
        let functions = ["server", "kingbus-node"].map { "\($0)() { exec \($0) \"$@\"; }; " }.joined()
        jobs.append(
            try ChildProcess("/usr/bin/env", ["-C", folder.path, "bash", "-c", script(functions + command)], environment: environment))
        let probe = command.hasPrefix("start ") ? "sql \(command.dropFirst("start ".count)) 'DO 1'" : "kingbus-ctl status"
        try await eventually(command) {
            _ = try await output(of: probe)
            return true
        }
    }

    private func script(_ command: String) -> String {
        (setup + command).replacing(/\b331[12]\b/.wordBoundaryKind(.simple)) { ports[String($0.0)]! }
    }

    /// - Throws: if the exit code is not 0.
    private func output(of command: String, answers: [String] = []) async throws -> String {
        let (status, text) = try await Dialogue.run(script(command), in: folder, environment: environment, answers: answers)
        guard status == .code(0) else { throw CommandFailed(description: "\(command) has ended with \(status):\n\(text)") }
        return ports.reduce(text) { $0.replacing("127.0.0.1:\($1.value)", with: "127.0.0.1:\($1.key)") }
    }
}
