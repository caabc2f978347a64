import ArgumentParser
import Common
import Glibc
import Terminal
import ToolArguments

/// The command line as people type it, turned into what the parser reads.
///
/// Options that all commands have may come before the command, and commands have the names that other tools use:
/// `kingbus-ctl -o json member ls` is `kingbus-ctl members list -o json`.
struct TypedCommand {
    /// What the parser reads.
    private(set) var arguments: [String] = []
    /// The command, without its arguments: `["members", "list"]`.
    private(set) var words: [String] = []
    /// Why the command is not known; nil if it is.
    private(set) var problem: String?
    private let format: ConnectionOptions.OutputFormat

    /// - Parameter typed: without the program's name.
    init(_ typed: [String]) {
        format = Self.format(typed)
        var rest = typed[...]
        var options: [String] = []
        var command: any ParsableCommand.Type = KingbusCtl.self
        while !command.configuration.subcommands.isEmpty, let first = rest.first {
            if let count = ConnectionOptions.lengthOfOption(at: rest) {
                options += rest.prefix(count)
                rest = rest.dropFirst(count)
            } else if first.hasPrefix("-") || first == "help" {
                if words.isEmpty { problem = Self.problem(withOption: first) }
                break
            } else if words.isEmpty, first == "version" {
                rest = ["--version"]
                break
            } else if let found = Self.subcommand(first, of: command) {
                words.append(found._commandName)
                command = found
                rest = rest.dropFirst()
            } else if words.isEmpty, rest.count > 1, let swapped = Self.swapped(first, rest[rest.startIndex + 1]) {
                rest = ArraySlice(swapped) + rest.dropFirst(2)
            } else {
                problem = Self.problem(withCommand: first, after: words, of: command)
                break
            }
        }
        if words.isEmpty, rest.isEmpty, !options.isEmpty { problem = "a command is missing" }
        arguments = words + options + rest
    }

    /// - Throws: an error for ``end(with:)``.
    func parsed() throws -> any ParsableCommand {
        if let problem { throw ValidationError(problem) }
        if asksForFailoverHelp { throw CleanExit.message(FailoverCommand.Help.helpMessage()) }
        do { return try KingbusCtl.command(from: arguments) } catch {
            // A script may give --yes to every command. It has no effect on a command that asks nothing.
            guard let place = arguments.prefix(while: { $0 != "--" }).firstIndex(of: "--yes") else { throw error }
            guard let command = try? KingbusCtl.command(from: Array(arguments[..<place] + arguments[(place + 1)...])) else { throw error }
            return command
        }
    }

    /// Shows on a terminal that the parsed command still runs, unless its options forbid that.
    func showElapsedTime(of command: any ParsableCommand) {
        if let command = command as? any ReportingCommand, command.runsUntilStopped || !command.connection.showsProgress { return }
        TerminalLine.showElapsedTime(of: (["kingbus-ctl"] + words).joined(separator: " "))
    }

    private var asksForFailoverHelp: Bool {
        arguments.suffix(2) == ["help", "failover"] && words.isEmpty
            || words == ["failover"] && (arguments.contains("--help") || arguments.contains("-h"))
    }

    /// Ends the process with an error of the parser or the command.
    func end(with error: any Error) -> Never {
        guard let reason = KingbusCtl.wrongUsage(error) else { KingbusCtl.exit(withError: error) }
        let question = reason.replacing(/\. Did you mean (.*)\?$/) { " (did you mean \($0.1)?)" }
        let help = (["kingbus-ctl"] + words + ["--help"]).joined(separator: " ")
        ToolError(.usage, question, hint: "see \(help)").report(as: format)
        Glibc.exit(ToolError.Code.usage.exitCode)
    }

    // MARK: - Options of all commands

    /// The format for errors, which may also come from the parser.
    private static func format(_ typed: [String]) -> ConnectionOptions.OutputFormat {
        let options = Array(typed.prefix { $0 != "--" })
        let isJoined = options.contains { ["-ojson", "-o=json", "--output=json"].contains($0) }
        let isSeparate = zip(options, options.dropFirst()).contains { ["-o", "--output"].contains($0) && $1 == "json" }
        return isJoined || isSeparate ? .json : .table
    }

    /// Nil if the parser knows the option, or has to report it.
    private static func problem(withOption option: String) -> String? {
        let name = String(option.prefix { $0 != "=" })
        if ConnectionOptions.commonNames.contains(name) { return "\(name) needs a value" }
        let question = name == "--" ? "" : Similarity.question(name, among: ConnectionOptions.commonNames.filter { $0.hasPrefix("--") })
        return question.isEmpty ? nil : "unknown option '\(name)'\(question)"
    }

    // MARK: - Names of commands

    /// The names of commands in other tools, each with its possible names here. The first of these that exists is used.
    private static let synonyms: [String: [String]] = [
        "ls": ["list", "show"], "get": ["list", "show"], "show": ["list"], "list": ["show"], "describe": ["list", "show"],
        "rm": ["remove"], "delete": ["remove"], "del": ["remove"], "destroy": ["remove"], "create": ["add"],
        "node": ["members"], "nodes": ["members"],
    ]

    private static func subcommand(_ name: String, of command: any ParsableCommand.Type) -> (any ParsableCommand.Type)? {
        let subcommands = command.configuration.subcommands
        return ([name, name + "s"] + (synonyms[name] ?? [])).lazy.compactMap { name in
            subcommands.first { $0._commandName == name || $0.configuration.aliases.contains(name) }
        }.first
    }

    /// `list members`, as maxctrl and kubectl have it, in the order of this tool; nil if that is not a command.
    private static func swapped(_ verb: String, _ noun: String) -> [String]? {
        guard let group = subcommand(noun, of: KingbusCtl.self) else { return nil }
        if group.configuration.subcommands.isEmpty { return synonyms[verb]?.contains("list") == true || verb == "list" ? [noun] : nil }
        return subcommand(verb, of: group) == nil ? nil : [noun, verb]
    }

    private static func problem(withCommand name: String, after words: [String], of command: any ParsableCommand.Type) -> String {
        // Anything else may be a URL with a password.
        guard name.allSatisfy({ $0.isLetter || $0.isNumber || "-_".contains($0) }) else { return "a command is missing" }
        if words.isEmpty, ["flashback", "binlog-inspect"].contains(name) { return "\(name) is a separate program: run \(name) --help" }
        let known = command.configuration.subcommands.filter { $0.configuration.shouldDisplay }.map { $0._commandName }
        return "unknown command '\((words + [name]).joined(separator: " "))'\(Similarity.question(name, among: known))"
    }
}
