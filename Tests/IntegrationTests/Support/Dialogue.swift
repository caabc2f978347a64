import Common
import Foundation
import TestSupport

/// Runs a line of a shell at a terminal, as a person does.
enum Dialogue {
    /// - Parameters:
    ///   - answers: What to type after each question.
    ///   - meanwhile: What happens while a question waits for its answer.
    /// - Returns: The text that stays on the screen.
    static func run(
        _ line: String, in folder: TemporaryFolder, environment: [String: String?], answers: [String],
        meanwhile: () async throws -> Void = {}
    ) async throws -> (status: ExitStatus, text: String) {
        let terminal = try PasswordPromptTests.Terminal()
        let process = try ChildProcess(
            "/usr/bin/env", ["-C", folder.path, "bash", "-c", "exec >\(terminal.path) 2>&1\n\(line)"], environment: environment,
            standardInput: terminal.path)
        var text = ""
        for (index, answer) in answers.enumerated() {
            try await eventually("question \(index + 1)") {
                text += terminal.output()
                return text.ranges(of: "? [").count > index || !process.isRunning
            }
            try await meanwhile()
            terminal.type(answer)
        }
        try await eventually("the end of \(line)") {
            text += terminal.output()
            return !process.isRunning
        }
        let status = try await process.exit(within: .seconds(120))
        // Progress is drawn on a line that is erased again.
        let lines = (text + terminal.output()).components(separatedBy: "\r\n").map { $0.components(separatedBy: "\u{1b}[K").last ?? "" }
        return (status, lines.joined(separator: "\n"))
    }

    /// Runs a program that asks one question, and answers yes after something else has happened. Its servers need no password.
    static func agree(
        to command: (program: String, arguments: [String]), environment: [String: String?] = [:], after meanwhile: () async throws -> Void
    ) async throws -> (status: ExitStatus, text: String) {
        let line = ([command.program] + command.arguments).map(ShellText.word).joined(separator: " ")
        return try await run(
            line, in: try TemporaryFolder("dialogue"), environment: environment.merging(["MYSQL_PWD": ""]) { $1 }, answers: ["y\n"],
            meanwhile: meanwhile)
    }
}
