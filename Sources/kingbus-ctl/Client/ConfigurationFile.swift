import ClusterAPI
import Common
import Glibc
import Job
import Terminal

/// `~/.config/kingbus/ctl.yaml`, which saves typing the same options with every command.
///
///     admin: https://kb1:8707,https://kb2:8707
///     token-file: token        # relative to this file
///     tls-ca: ~/kingbus/ca.pem
///
/// The file is simple YAML: one value for each name, and also a list for `admin`. This type reads just that, because a library for all of
/// YAML needs Foundation with its 40 MB of data, and would make the start of every command slower.
struct ConfigurationFile: Hashable {
    enum Setting: String, CaseIterable {
        case admin
        case tokenFile = "token-file"
        case authority = "tls-ca"
        case passwordFile = "password-file"
        case replicaPasswordFile = "replica-password-file"
    }

    private static let maxBytes = 1 << 16

    private var values: [Setting: String] = [:]

    /// A file without settings.
    init() {}

    subscript(_ setting: Setting) -> String? { values[setting] }

    /// The file's path; nil if there is no home directory.
    static func path(_ environment: Environment) -> String? {
        // The XDG specification ignores relative paths.
        if let folder = environment["XDG_CONFIG_HOME"], folder.hasPrefix("/") { return folder + "/kingbus/ctl.yaml" }
        return environment["HOME"].flatMap { $0.isEmpty ? nil : $0 + "/.config/kingbus/ctl.yaml" }
    }

    /// Reads the file. If it does not exist, or the user may not read it, there are no settings.
    init(reading path: String, home: String?) throws(ToolError) {
        let bytes: [UInt8]
        do { bytes = try ShortFile.read(path, upTo: Self.maxBytes) } catch {
            guard let number = error.openError, [ENOENT, ENOTDIR, EACCES].contains(number) else {
                throw ToolError(.usage, "\(path) cannot be read: \(error.reason)")
            }
            self.init()
            return
        }
        guard bytes.count < Self.maxBytes else { throw ToolError(.usage, "\(path) is too large for a configuration file") }
        guard let text = String(validating: SavedText.utf8(bytes), as: UTF8.self) else {
            throw ToolError(.usage, "\(path) is not UTF-8")
        }
        try self.init(parsing: text, path: path, home: home)
    }

    // MARK: - Parsing

    /// What is wrong with a line. It never contains a value, which may be a secret.
    private struct Problem: Error {
        var reason: String
        var hint: String?

        init(_ reason: String, hint: String? = nil) {
            self.reason = reason
            self.hint = hint
        }
    }

    /// - Parameters:
    ///   - path: for error messages, and for the folder that relative paths begin at.
    ///   - home: the folder for `~/`.
    init(parsing text: String, path: String, home: String?) throws(ToolError) {
        var last: Setting?
        for (number, line) in text.split(omittingEmptySubsequences: false, whereSeparator: \.isNewline).enumerated() {
            do throws(Problem) { try read(line, &last) } catch {
                throw ToolError(.usage, "\(path), line \(number + 1): \(error.reason)", hint: error.hint)
            }
        }
        let folder = path.prefix(upTo: path.lastIndex(of: "/") ?? path.startIndex)
        for setting in Setting.allCases where setting != .admin {
            guard let value = values[setting], !value.hasPrefix("/") else { continue }
            values[setting] = value.hasPrefix("~/") ? (home ?? "") + value.dropFirst() : "\(folder)/\(value)"
        }
    }

    /// - Parameter last: the setting of the line before, which a list may follow.
    private mutating func read(_ line: Substring, _ last: inout Setting?) throws(Problem) {
        let content = Self.withoutComment(line)
        guard let first = content.first(where: { !$0.isWhitespace }), content != "---" else { return }
        if first == "-" {
            guard last == .admin else { throw Problem("only admin can have a list") }
            let item = try Self.value(content.drop(while: \.isWhitespace).dropFirst())
            values[.admin] = [values[.admin] ?? "", item].filter { !$0.isEmpty }.joined(separator: ",")
            return
        }
        guard !content.hasPrefix(" "), !content.hasPrefix("\t"),
            let colon = content.indices.first(where: { content[$0] == ":" && content[content.index(after: $0)...].first ?? " " == " " })
        else { throw Problem("this is not a setting", hint: "write one in each line, as in admin: https://kb1:8707") }
        let name = String(content[..<colon])
        guard let setting = Setting(rawValue: name) else { throw Self.unknown(name) }
        guard values[setting] == nil else { throw Problem("\(name) is given twice") }
        last = setting
        let text = content[content.index(after: colon)...]
        // A list may follow.
        let value = setting == .admin && text.allSatisfy(\.isWhitespace) ? "" : try Self.value(text)
        if setting == .tokenFile, value.count >= 32, value.allSatisfy(\.isHexDigit) { throw Self.tokenInside }
        values[setting] = value
    }

    private static var tokenInside: Problem {
        Problem("a token must not be in this file", hint: "write it to a file of its own, and name that file: token-file: PATH")
    }

    private static func unknown(_ name: String) -> Problem {
        if name == "token" { return tokenInside }
        let names = Setting.allCases.map(\.rawValue)
        return Problem(
            "'\(name)' is not a setting\(Similarity.question(name, among: names))",
            hint: "the settings are \(names.joined(separator: ", "))")
    }

    /// Without a comment and white space at the end. `#` begins a comment at the beginning, or after a space.
    private static func withoutComment(_ line: Substring) -> Substring {
        var isAfterSpace = true
        var quote: Character?
        var end = line.endIndex
        for index in line.indices {
            let character = line[index]
            if character == "#", isAfterSpace, quote == nil {
                end = index
                break
            }
            if character == quote { quote = nil } else if quote == nil, isAfterSpace, "'\"".contains(character) { quote = character }
            isAfterSpace = character.isWhitespace
        }
        var content = line[..<end]
        while content.last?.isWhitespace == true { content.removeLast() }
        return content
    }

    /// A value with or without quotes.
    private static func value(_ text: Substring) throws(Problem) -> String {
        let text = text.drop(while: \.isWhitespace)
        guard let first = text.first else { throw Problem("a value is missing") }
        if "'\"".contains(first) {
            let inner = text.dropFirst().dropLast()
            guard text.count > 1, text.last == first, !inner.contains(first), !inner.contains("\\") else {
                throw Problem("the quotes cannot be read", hint: "leave them out")
            }
            return String(inner)
        }
        guard !"[]{}&*!|>%@`,?".contains(first) else {
            throw Problem("a value cannot begin with '\(first)'", hint: "write several addresses as admin: URL,URL")
        }
        return String(text)
    }
}
