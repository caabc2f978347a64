import Common
import Glibc
import MySQLWire

/// The command that repairs the same rows later without a question. It is made from the user's command, so it has all options that it needs.
struct RepairCommandLine {
    private static let timeOptions: Set<Substring> = ["--since", "--until", "--start-datetime", "--stop-datetime", "--time-zone"]
    /// Options that say where in the log the transactions are.
    private static let placeOptions = timeOptions.union(["--gtid", "--include-gtids", "--start-position", "--stop-position", "--position"])
    /// Options with a value that select transactions.
    private static let selectingOptions = placeOptions.union(["--exclude-gtid", "--exclude-gtids", "--server-id"])
    private static let tableOptions: Set<Substring> = ["--table", "--database", "-d", "--type"]
    private static let conditionOptions: Set<Substring> = ["--where", "--became", "--changed"]
    /// A longer GTID set is written to a file.
    private static let maxGTIDCharacters = 200

    private var arguments: [String]

    /// - Parameter arguments: The command line without the program's name.
    init(_ arguments: [String]) { self.arguments = arguments.filter { $0 != "--yes" && $0 != "--dry-run" } }

    /// Replaces the options that select transactions.
    mutating func select(_ selection: [String]) { replace(Self.selectingOptions, with: selection) }

    /// Replaces the options that select threads and a part of the log. Exclusions stay.
    mutating func selectConnection(_ selection: [String]) { replace(Self.placeOptions.union(["--thread"]), with: selection) }

    /// Replaces the options that select by time.
    mutating func replaceTimes(with times: [String]) { replace(Self.timeOptions, with: times) }

    /// Replaces the options that select tables, kinds of changes and rows.
    mutating func replaceRows(with tables: [String]) { replace(Self.tableOptions.union(Self.conditionOptions), with: tables) }

    mutating func add(_ options: [String]) { replace([], with: options) }

    private mutating func replace(_ options: Set<Substring>, with selection: [String]) {
        var kept: [String] = []
        var rest = arguments[...]
        while let argument = rest.first, argument != "--" {
            rest.removeFirst()
            if !options.contains(argument.prefix { $0 != "=" }) {
                kept.append(argument)
            } else if !argument.contains("=") {
                rest = rest.dropFirst()
            }
        }
        arguments = kept + selection + rest
    }

    /// The command for a shell, without passwords.
    var text: String {
        var words = arguments
        words.insert("--yes", at: words.firstIndex(of: "--") ?? words.endIndex)
        return Self.text(of: words)
    }

    /// The same command without `--yes`.
    var askingText: String { Self.text(of: arguments) }

    /// A command with these arguments for a shell, without passwords.
    static func text(of arguments: [String]) -> String {
        (["flashback"] + arguments.map { ShellText.word(withoutPassword($0)) }).joined(separator: " ")
    }

    /// The value for `--gtid` or `--position`: the set, or the name of a new file with it if it is long.
    static func value(ofGTIDs set: String, temporaryFolder: String) throws(ToolError) -> String {
        guard set.count > maxGTIDCharacters else { return set }
        let suffix = ".gtids"
        var name = Array("\(temporaryFolder)/flashback-XXXXXX\(suffix)".utf8CString)
        let descriptor = mkstemps(&name, Int32(suffix.count))
        defer { if descriptor >= 0 { close(descriptor) } }
        let bytes = Array(set.utf8) + [UInt8(ascii: "\n")]
        guard descriptor >= 0, write(descriptor, bytes, bytes.count) == bytes.count else {
            throw ToolError(.failure, file: temporaryFolder, "cannot write a file with the GTIDs", hint: "specify another --temp-dir")
        }
        return "@" + String(decoding: name.dropLast().map(UInt8.init(bitPattern:)), as: UTF8.self)
    }

    private static func withoutPassword(_ argument: String) -> String {
        let option = argument.hasPrefix("--") ? argument.prefix(argument.prefix { $0 != "=" }.count + 1) : ""
        let value = String(argument.dropFirst(option.count))
        guard MySQLURL.isURL(value), let url = try? MySQLURL(parsing: value), url.password != nil else { return argument }
        return option + url.withoutPassword
    }
}
