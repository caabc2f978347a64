import ArgumentParser
import Common
import Glibc
import Terminal

extension LogLevel: ExpressibleByArgument {}

extension ParsableCommand {
    /// Runs the command of the command line, and hides the passwords in it from `ps`.
    package static func runHidingPasswords() {
        // The copy for the parser is made before the memory that `ps` shows is overwritten.
        let arguments = Array(CommandLine.arguments.dropFirst())
        hidePasswordsInArguments(CommandLine.unsafeArgv, count: Int(CommandLine.argc))
        var command = parsed(arguments)
        do { try command.run() } catch { end(with: error) }
    }

    /// Parses the command line. If it is wrong, the process ends with exit code 64 and one line on stderr.
    package static func parsed(_ arguments: [String]) -> any ParsableCommand {
        do { return try command(from: arguments) } catch { end(with: error) }
    }

    /// Parses the command line without the program's name.
    ///
    /// The parser reads every letter after a single dash as an option. If it finds a mistake anywhere, it takes the `h` in `-1h30m` or
    /// `-dshop` for `-h`, and returns the command that prints the help, with exit code 0. This function reports the mistake instead.
    ///
    /// - Throws: an error for ``end(with:)``.
    package static func command(from arguments: [String]) throws -> any ParsableCommand {
        let command = try parseAsRoot(arguments)
        let options = arguments.prefix { $0 != "--" }
        guard type(of: command).configuration.commandName == helpCommandName, !options.contains(where: asksForHelp),
            let place = options.firstIndex(where: looksLikeHelp)
        else { return command }
        // The argument after a long option is its value.
        if place > 0, options[place - 1].hasPrefix("--"), !options[place - 1].contains("=") {
            let joined = "\(options[place - 1])=\(options[place])"
            return try self.command(from: Array(arguments[..<(place - 1)]) + [joined] + Array(arguments[(place + 1)...]))
        }
        // The text after the letter may be a password, as after mysql's -p.
        throw ValidationError("Unknown option '\(options[place].prefix(2))'; long options begin with two dashes")
    }

    private static var helpCommandName: String { "help" }

    /// Whether an argument asks for help; `-vh` does too.
    private static func asksForHelp(_ argument: String) -> Bool { argument.wholeMatch(of: /-v*h|--?help(-hidden)?/) != nil }

    private static func looksLikeHelp(_ argument: String) -> Bool {
        argument.hasPrefix("-") && !argument.hasPrefix("--") && argument.contains("h")
    }

    /// Runs the command, whether it is asynchronous or not.
    package mutating func perform() async throws {
        if var command = self as? any AsyncParsableCommand { try await command.run() } else { try run() }
    }

    /// Ends the process with an error of the parser or the command. Wrong usage is reported in one line; `--help` is printed as a whole.
    package static func end(with error: any Error) -> Never {
        guard let reason = wrongUsage(error) else { exit(withError: error) }
        let name = configuration.commandName ?? _commandName
        writeToStandardError("\(name): \(reason); see \(name) --help\n")
        Glibc.exit(ExitCode.validationFailure.rawValue)
    }

    /// What is wrong with the command line, in one line and without passwords; nil for other errors.
    package static func wrongUsage(_ error: any Error) -> String? {
        // If an exit code is thrown, the reason was reported before.
        guard !(error is ExitCode), exitCode(for: error) == .validationFailure else { return nil }
        let reason = UsageText.ofProcess.withoutPasswords(message(for: error)).split(whereSeparator: \.isWhitespace).joined(separator: " ")
        return (reason.hasSuffix(".") ? String(reason.dropLast()) : reason).onOneLine
    }
}
