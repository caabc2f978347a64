import Foundation
import TestSupport

/// A program that ran to its end.
struct CommandResult: Sendable {
    let status: ExitStatus
    let output: Data
    let errors: String

    /// Standard output as text.
    var text: String { String(decoding: output, as: UTF8.self) }
}

struct CommandFailed: PossiblyFinal, CustomStringConvertible {
    let description: String
    /// The error code with which Kingbus has refused a change. No wait repeats such a command; ``Repetition`` can.
    var code: String?

    var isFinal: Bool { code != nil }
}

/// Runs programs to their end.
enum Command {
    /// Runs a program and returns what it wrote, whatever its exit status.
    ///
    /// - Parameters:
    ///   - input: the file that is its standard input.
    ///   - output: a file that takes its standard output, which is then absent from the result.
    static func run(
        _ executable: String, _ arguments: [String], environment: [String: String?] = [:], input: String = "/dev/null",
        output: String? = nil, within deadline: Duration = .seconds(120)
    ) async throws -> CommandResult {
        let folder = try TemporaryFolder("command")
        let process = try ChildProcess(
            executable, arguments, environment: environment, standardInput: input,
            standardOutput: output ?? folder.path("output"), standardError: folder.path("errors"))
        let status = try await process.exit(within: deadline)
        return CommandResult(
            status: status,
            output: output == nil ? try Data(contentsOf: URL(filePath: folder.path("output"))) : Data(),
            errors: String(decoding: try Data(contentsOf: URL(filePath: folder.path("errors"))), as: UTF8.self))
    }

    /// Runs a program that must exit with 0.
    ///
    /// - Throws: `CommandFailed` with what it wrote to standard error.
    @discardableResult
    static func succeed(
        _ executable: String, _ arguments: [String], environment: [String: String?] = [:], input: String = "/dev/null",
        output: String? = nil, within deadline: Duration = .seconds(120)
    ) async throws -> CommandResult {
        let result = try await run(
            executable, arguments, environment: environment, input: input, output: output, within: deadline)
        guard result.status == .code(0) else {
            throw CommandFailed(description: "\(executable) ended with \(result.status): \(result.errors)")
        }
        return result
    }
}

extension Data {
    /// A binlog that flashback has written, without the times of its events and their checksums, which differ from run to run.
    var withoutEventTimes: Data {
        var bytes = [UInt8](self)
        var start = 4
        while start + 19 <= bytes.count {
            let end = start + (0..<4).reduce(0) { $0 | Int(bytes[start + 9 + $1]) << (8 * $1) }
            guard end >= start + 19, end <= bytes.count else { break }
            for range in [start..<start + 4, end - 4..<end] { bytes.replaceSubrange(range, with: [0, 0, 0, 0]) }
            start = end
        }
        return Data(bytes)
    }
}
