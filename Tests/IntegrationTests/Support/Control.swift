/// Runs kingbus-ctl so that a failure has its error code.
enum Control {
    /// A wait may run these commands and dry runs again, because they change nothing.
    private static let views: Set = ["status", "list", "history", "primary", "verify"]

    /// The words that name a command, without its values.
    static func name(_ arguments: [String]) -> String {
        arguments.dropFirst(arguments.first == "-c" ? 2 : 0).prefix(2).prefix { $0.allSatisfy(\.isLetter) }.joined(separator: " ")
    }

    /// - Parameter run: runs kingbus-ctl with the arguments that it gets.
    /// - Throws: `CommandFailed` unless the exit code is 0.
    static func succeed(
        _ arguments: [String], isolation: isolated (any Actor)? = #isolation, by run: ([String]) async throws -> CommandResult
    ) async throws -> CommandResult {
        let result = try await run(arguments + ["--log-level", "debug"])
        let lines = result.errors.split(separator: "\n").filter { !$0.contains(/^kingbus-ctl: (GET|PUT|POST|PATCH|DELETE) http/) }
        let errors = lines.map { $0 + "\n" }.joined()
        guard result.status != .code(0) else { return CommandResult(status: result.status, output: result.output, errors: errors) }
        let code = errors.firstMatch(of: /kingbus-ctl: error code: (\w+)/).map { String($0.1) } ?? "failure"
        let isView = arguments.contains("--dry-run") || name(arguments).split(separator: " ").contains { views.contains(String($0)) }
        throw CommandFailed(
            description: "kingbus-ctl \(arguments.joined(separator: " ")) ended with \(result.status): \(result.text)\(errors)",
            code: isView ? nil : code)
    }
}
