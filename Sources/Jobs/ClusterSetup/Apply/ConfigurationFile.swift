import Common
import Glibc
import Job
import Terminal
import YAML

/// `~/.config/kingbus/ctl.yaml`, which saves typing the same options with every command.
///
///     admin: https://kb1:8707,https://kb2:8707
///     token-file: token        # relative to this file
///     tls-ca: ~/kingbus/ca.pem
///
/// Each setting has one value; `admin` may have a list.
package struct ConfigurationFile: Hashable {
    package enum Setting: String, CaseIterable {
        case admin
        case tokenFile = "token-file"
        case authority = "tls-ca"
        case passwordFile = "password-file"
        case replicaPasswordFile = "replica-password-file"
    }

    private static let maxBytes = 1 << 16

    private var values: [Setting: String] = [:]

    /// A file without settings.
    package init() {}

    package subscript(_ setting: Setting) -> String? { values[setting] }

    /// The file's path; nil if there is no home directory.
    package static func path(_ environment: Environment) -> String? {
        // The XDG specification ignores relative paths.
        if let folder = environment["XDG_CONFIG_HOME"], folder.hasPrefix("/") { return folder + "/kingbus/ctl.yaml" }
        return environment["HOME"].flatMap { $0.isEmpty ? nil : $0 + "/.config/kingbus/ctl.yaml" }
    }

    /// Reads the file. If it does not exist, or the user may not read it, there are no settings.
    package init(reading path: String, home: String?) throws(ToolError) {
        let text: String
        do { text = try ShortFile.readString(path, maxBytes: Self.maxBytes) } catch {
            guard let number = error.openError, [ENOENT, ENOTDIR, EACCES].contains(number) else {
                throw ToolError(.usage, "\(path) cannot be read: \(error.reason)")
            }
            self.init()
            return
        }
        try self.init(parsing: text, path: path, home: home)
    }

    // MARK: - Parsing

    /// - Parameters:
    ///   - path: for error messages, and for the folder that relative paths begin at.
    ///   - home: the folder for `~/`.
    package init(parsing text: String, path: String, home: String?) throws(ToolError) {
        func problem(in line: Int, _ reason: String, hint: String? = nil) -> ToolError {
            ToolError(.usage, "\(path), line \(line): \(reason)", hint: hint)
        }
        let lines = Self.asYAML(text)
        let root: YAMLNode
        do { root = try YAMLNode(parsing: lines.joined(separator: "\n")) } catch { throw problem(in: error.line, error.reason) }
        guard case .mapping(let entries) = root.content else {
            throw problem(in: root.line, "expected NAME: VALUE, with a space after the colon")
        }
        for entry in entries {
            let (name, line) = (entry.key, entry.value.line)
            let value = Self.text(of: entry.value, allowsList: name == Setting.admin.rawValue)
            let looksLikeToken = value.map { $0.count >= 32 && $0.allSatisfy(\.isHexDigit) } ?? false
            guard name != "token", name != Setting.tokenFile.rawValue || !looksLikeToken else {
                throw problem(
                    in: line, "tokens are not allowed in this file",
                    hint: "store the token in a separate file, and specify it with token-file: PATH")
            }
            guard let setting = Setting(rawValue: name) else {
                let names = Setting.allCases.map(\.rawValue)
                throw problem(
                    in: line, "unknown setting '\(name)'\(Similarity.question(name, among: names))",
                    hint: "valid settings: \(names.joined(separator: ", "))")
            }
            guard let value else { throw problem(in: line, "\(name) must be a single value; only admin can have a list") }
            let hasQuotes = lines.dropFirst(line - 1).first?.contains(where: "'\"".contains) == true
            guard !value.isEmpty || setting == .admin || hasQuotes else { throw problem(in: line, "a value is missing") }
            values[setting] = value
        }
        let folder = path.prefix(upTo: path.lastIndex(of: "/") ?? path.startIndex)
        for setting in Setting.allCases where setting != .admin {
            guard let value = values[setting], !value.hasPrefix("/") else { continue }
            values[setting] = value.hasPrefix("~/") ? (home ?? "") + value.dropFirst() : "\(folder)/\(value)"
        }
    }

    /// The items of a list get commas between them. Nil for other nested values.
    private static func text(of node: YAMLNode, allowsList: Bool) -> String? {
        if case .text(let text) = node.content { return text }
        guard allowsList, case .list(let items) = node.content else { return nil }
        let texts = items.compactMap { text(of: $0, allowsList: false) }
        return texts.count == items.count ? texts.filter { !$0.isEmpty }.joined(separator: ",") : nil
    }

    // MARK: - Files that are not quite YAML

    /// Operators wrote this file by hand when it was read line by line. This corrects what was accepted then: `---` anywhere, items with any spacing, items after a first address, and values
    /// that need quotes.
    private static func asYAML(_ text: String) -> [String] {
        var lines: [String] = []
        var firstAddress: (index: Int, value: String)?
        for line in text.split(omittingEmptySubsequences: false, whereSeparator: \.isNewline) {
            let (content, key) = (line.drop(while: \.isWhitespace), line.prefix { !$0.isWhitespace })
            if key == "---" {
                lines.append(String(line.dropFirst(key.count)))
            } else if content.first == "-" {
                if let first = firstAddress.take() {
                    lines.replaceSubrange(first.index...first.index, with: ["admin:", "- \(first.value)"])
                }
                lines.append("- \(quotedIfPlain(content.dropFirst()))")
            } else if key.last == ":", Setting(rawValue: String(key.dropLast())) != nil {
                let value = quotedIfPlain(line.dropFirst(key.count))
                firstAddress = key == "admin:" && !value.isEmpty && value.first != "#" ? (lines.count, value) : nil
                lines.append("\(key) \(value)")
            } else {
                lines.append(String(line))
            }
        }
        return lines
    }

    private static func quotedIfPlain(_ text: Substring) -> String {
        var value = text.drop(while: \.isWhitespace)
        guard let first = value.first, !"'\"#[{&*!|>%@`".contains(first) else { return String(value) }
        // No comment begins between quotes inside the value.
        if value.contains("#"), let match = value.prefixMatch(of: /(?:\s'[^']*'?|\s\x22[^\x22]*\x22?|\s(?!#)|\S)*/) { value = match.output }
        while value.last?.isWhitespace == true { value.removeLast() }
        return YAMLNode.quoted(String(value))
    }
}
