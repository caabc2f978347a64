import Foundation
import TestSupport
import Testing

/// Compares the command lines in README and `docs` with the options of the programs.
@Suite struct ManualTests {
    private static let programs: Set = ["kingbus-node", "kingbus-ctl", "binlog-inspect", "flashback"]
    /// The commands, by the names of their programs. Each program runs only once.
    private static let commands = Result { try Dictionary(uniqueKeysWithValues: programs.map { ($0, try ProgramCommand(of: $0)) }) }

    private static let root = URL(filePath: #filePath).deletingLastPathComponent().deletingLastPathComponent().deletingLastPathComponent()

    private static func pages(in folder: String) throws -> [URL] {
        let paths = try FileManager.default.subpathsOfDirectory(atPath: root.appending(path: folder).path(percentEncoded: false))
        return paths.filter { $0.hasSuffix(".md") }.map { root.appending(path: "\(folder)/\($0)") }
    }

    @Test(.enabled(if: runsAllTests))
    func `every command line of the manual can be used`() throws {
        let commands = try Self.commands.get()
        let pages = try Self.pages(in: "docs") + [Self.root.appending(path: "README.md")]
        var found: Set<String> = []
        for page in pages {
            for line in ManualLine.all(in: try String(contentsOf: page, encoding: .utf8)) {
                for words in line.commands {
                    guard let start = words.firstIndex(where: { Self.programs.contains(Self.name($0)) }) else { continue }
                    let name = Self.name(words[start])
                    found.insert(name)
                    let problem = commands[name]?.problem(words[(start + 1)...], isComplete: line.isComplete)
                    #expect(problem == nil, "\(page.lastPathComponent): \(words.joined(separator: " "))")
                }
            }
        }
        #expect(found == Self.programs)
    }

    @Test func `the commands of the guides name the cluster, and its service and folders`() throws {
        // The tour has a single node, and a pod knows its cluster.
        let exceptions: Set<String> = ["start.md", "kubernetes.md"]
        // These get a file, a folder or URLs instead of the name.
        let beginnings = [
            "-c ", "init ", "apply ", "backup ", "recover ", "archive list ", "archive fetch ", "servers trim ", "bypass mysql:",
            "status --all",
        ]
        for page in try Self.pages(in: "docs/guides") where !exceptions.contains(page.lastPathComponent) {
            let text = try String(contentsOf: page, encoding: .utf8)
            let unnamed = text.firstMatch(of: #/(?:systemctl|journalctl) [a-z -]*kingbus[\s`]|/var/lib/kingbus[^-]|/etc/kingbus(?!/shop)/#)
            let found: String? = unnamed.map { String($0.output) }
            #expect(found == nil, "\(page.lastPathComponent)")
            for words in ManualLine.all(in: text).flatMap(\.commands) {
                guard let start = words.firstIndex(where: { Self.name($0) == "kingbus-ctl" }) else { continue }
                let rest: String = words[(start + 1)...].joined(separator: " ")
                let isNamed: Bool = rest.isEmpty || beginnings.contains { rest.hasPrefix($0) }
                #expect(isNamed, "\(page.lastPathComponent): kingbus-ctl \(rest)")
            }
        }
    }

    @Test(.enabled(if: runsAllTests))
    func `the reference has every command with its options, and no other`() throws {
        let page = try String(contentsOf: Self.root.appending(path: "docs/reference/commands.md"), encoding: .utf8)
        var printed: Set<String> = []
        for row in page.split(separator: "\n") where row.hasPrefix("| `") {
            let cells = row.split(separator: "|")
            let command: String = cells[0].trimmingCharacters(in: CharacterSet(charactersIn: " `"))
            printed.insert(command)
            for option in cells[2].split(separator: "`") where option.hasPrefix("--") { printed.insert("\(command) \(option)") }
        }
        // The page names these once.
        let common: Set<String> = ["cluster", "admin", "token-file", "tls-ca", "output", "log-level"]
        var wanted: Set<String> = []
        for (name, command) in try Self.commands.get() {
            wanted.formUnion(command.entries(as: name, without: name == "kingbus-ctl" ? common : []))
        }
        wanted.remove("kingbus-ctl")
        #expect(printed.symmetricDifference(wanted).sorted() == [])
    }

    /// The name of a program that may have a path, as in the service of a unit.
    private static func name(_ word: String) -> String { word.split(separator: "/").last.map(String.init) ?? "" }

    @Test(arguments: [
        ("users passwd repl --keep-old 1d", nil), ("-o json users list", nil), ("failover --to db2", nil), ("failover auto on", nil),
        ("users passwd repl --keep 1d", "--keep does not exist"), ("users rename repl", "2 arguments are too many"),
        ("-o xml users list", "xml is not a value of -o"), ("members add n3", "1 argument is missing"),
        ("purge --keep-age", "--keep-age has no value"),
    ]) func `a command line with an error is found`(line: String, problem: String?) throws {
        let control = try #require(try Self.commands.get()["kingbus-ctl"])
        #expect(control.problem(line.split(separator: " ").map(String.init)[...], isComplete: true) == problem)
    }

    @Test func `commands are found in blocks, sentences and scripts`() {
        let page = """
            Run `sudo a --b 'c d'`, then:

                a --e \\
                  f  # not `this`
                x | a "$(date)" && A=1 a ; done
            """
        let lines = ManualLine.all(in: page)
        #expect(lines.map(\.isComplete) == [false, true, true])
        #expect(
            lines.flatMap(\.commands) == [
                ["sudo", "a", "--b", "c d"], ["a", "--e", "f"], ["x"], ["a", "$(date)"], ["A=1", "a"], ["done"],
            ])
    }
}

/// A line of a code block, or code in a sentence.
private struct ManualLine {
    /// The words of each command of a pipe or list.
    var commands: [[String]] = [[]]
    /// Whether it is in a block. In a sentence, arguments may be missing.
    let isComplete: Bool

    /// Blocks between fences are left out: they are pictures, or have a test of their own.
    static func all(in page: String) -> [ManualLine] {
        var lines: [ManualLine] = []
        var isFenced = false
        for line in page.replacing(/\\\n +/, with: "").split(separator: "\n") {
            if line.hasPrefix("```") { isFenced.toggle() }
            if isFenced { continue }
            if line.hasPrefix("    ") {
                lines.append(ManualLine(line, isComplete: true))
            } else {
                lines += line.matches(of: /`([^`]+)`/).map { ManualLine($0.1, isComplete: false) }
            }
        }
        return lines
    }

    /// Splits a line into words as a shell does, but expands nothing.
    private init(_ text: Substring, isComplete: Bool) {
        self.isComplete = isComplete
        var word: String?
        var quote: Character?
        func end(_ commands: inout [[String]]) {
            if let word { commands[commands.count - 1].append(word) }
            word = nil
        }
        scan: for character in text {
            switch character {
            case quote: quote = nil
            case _ where quote != nil: word?.append(character)
            case "'", "\"":
                quote = character
                word = word ?? ""
            case " ": end(&commands)
            case "#" where word == nil: break scan
            case "|", ";", "&":
                end(&commands)
                if commands.last != [] { commands.append([]) }
            default: word = (word ?? "") + String(character)
            }
        }
        end(&commands)
        commands.removeAll(where: \.isEmpty)
    }
}

/// A command of a program, as the program describes it to the scripts that write manual pages.
private struct ProgramCommand: Decodable {
    struct Argument: Decodable {
        struct Name: Decodable {
            var kind: String
            var name: String

            var typed: String { (kind == "long" ? "--" : "-") + name }
        }

        var kind: String
        var names: [Name]?
        var allValues: [String]?
        var isOptional: Bool
        var isRepeating: Bool
        var shouldDisplay: Bool
    }

    private struct Description: Decodable { var command: ProgramCommand }

    var commandName: String
    var subcommands: [ProgramCommand]?
    var arguments: [Argument]?

    /// Asks the program, which was built beside these tests.
    init(of program: String) throws {
        let tests = URL(filePath: try FileManager.default.destinationOfSymbolicLink(atPath: "/proc/self/exe"))
        let process = Process()
        let output = Pipe()
        process.executableURL = tests.deletingLastPathComponent().appending(path: program)
        process.arguments = ["--experimental-dump-help"]
        process.standardOutput = output
        try process.run()
        let text = try output.fileHandleForReading.readToEnd() ?? Data()
        process.waitUntilExit()
        self = try JSONDecoder().decode(Description.self, from: text).command
    }

    /// The arguments of this command and those below it, one of which may be the default.
    private var allArguments: [Argument] { (arguments ?? []) + (subcommands ?? []).flatMap(\.allArguments) }

    /// This command and those below it, alone and with each long option of their help: `kingbus-ctl top`, `kingbus-ctl top --once`.
    func entries(as path: String, without common: Set<String>) -> [String] {
        let omitted = common.union(["help", "version"])
        var found = [path]
        for argument in arguments ?? [] where argument.shouldDisplay {
            for name in argument.names ?? [] where name.kind == "long" && !omitted.contains(name.name) {
                found.append("\(path) \(name.typed)")
            }
        }
        for command in subcommands ?? [] where command.commandName != "help" {
            found += command.entries(as: "\(path) \(command.commandName)", without: common)
        }
        return found
    }

    /// What is wrong with the words after this command's name; nil if nothing is.
    func problem(_ words: ArraySlice<String>, isComplete: Bool) -> String? {
        var command = self
        var rest = words
        var values = 0
        while let word = rest.popFirst() {
            if word.hasPrefix("-"), word.count > 1 {
                let name = word.split(separator: "=", maxSplits: 1)
                guard let argument = command.allArguments.first(where: { $0.names?.contains { $0.typed == name[0] } ?? false }) else {
                    return "\(name[0]) does not exist"
                }
                guard argument.kind == "option" else { continue }
                guard let value = name.count > 1 ? String(name[1]) : rest.popFirst() else {
                    if isComplete { return "\(word) has no value" }
                    continue
                }
                if let known = argument.allValues, !known.contains(value) { return "\(value) is not a value of \(name[0])" }
            } else if values == 0, let next = command.subcommands?.first(where: { $0.commandName == word }) {
                command = next
            } else if [">", "<"].contains(word) {
                _ = rest.popFirst()
            } else {
                values += 1
            }
        }
        let positional = (command.arguments ?? []).filter { $0.kind == "positional" }
        if values > positional.count, !positional.contains(where: \.isRepeating) { return "\(values) arguments are too many" }
        let missing = positional.count { !$0.isOptional } - values
        return isComplete && missing > 0 ? "\(missing) argument\(missing == 1 ? " is" : "s are") missing" : nil
    }
}
