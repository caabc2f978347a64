import Common
import Glibc

/// The login in a user's option file: `user` and `password` of the group `[client]` in `~/.my.cnf` and in the files that it includes.
///
/// Format: "Using Option Files" in the MySQL manual, and `search_default_file_with_ext` in MySQL's `my_default.cc`. If MySQL's clients
/// would stop at a line, this type notes a problem and reads on.
struct OptionFile {
    private static let maxBytes = 1 << 20
    /// The same limit as in MySQL's clients.
    private static let maxIncludeDepth = 10
    private static let group = "client"

    private(set) var user: String?
    private(set) var password: SecretBytes?
    /// The first other group with a password; nil if there is none.
    private(set) var otherGroup: String?
    /// Why files or lines were skipped. The texts do not quote lines, which may have passwords.
    private(set) var problems: [String] = []

    /// The folder that `~` stands for.
    private let home: String
    /// The files that are being read, from the first to the one that was included last.
    private var openPaths: [String] = []

    /// Nil if the file does not exist.
    init?(path: String, home: String = "") {
        guard access(path, F_OK) == 0 else { return nil }
        self.home = home
        read(path)
    }

    init(parsing text: ArraySlice<UInt8>) {
        home = ""
        parse(Array(text), of: "")
    }

    // MARK: - Files

    private mutating func read(_ path: String) {
        guard !openPaths.contains(path), openPaths.count <= Self.maxIncludeDepth else {
            return skip(path, "files include each other")
        }
        var text: [UInt8]
        // A link to /dev/null is a common way to have no options.
        do { text = try ShortFile.readProtected(path, maxBytes: Self.maxBytes) } catch { return skip(path, error.reason) }
        defer { explicit_bzero(&text, text.count) }
        openPaths.append(path)
        parse(text, of: path)
        openPaths.removeLast()
    }

    /// Reads the files of a folder whose names end in `.cnf`, in the order of their names.
    private mutating func read(folder: String) {
        guard let stream = opendir(folder) else { return skip(folder, String(cString: strerror(errno))) }
        var names: [String] = []
        while let entry = readdir(stream) {
            let name = UnsafeRawPointer(entry) + (MemoryLayout<dirent>.offset(of: \.d_name) ?? 0)
            names.append(String(cString: name.assumingMemoryBound(to: CChar.self)))
        }
        closedir(stream)
        openPaths.append(folder)
        for name in names.filter({ $0.hasSuffix(".cnf") }).sorted() { read(folder + (folder.hasSuffix("/") ? "" : "/") + name) }
        openPaths.removeLast()
    }

    private mutating func skip(_ place: String, _ reason: String) {
        let problem = "\(place) is ignored: \(reason)".onOneLine
        if !problems.contains(problem) { problems.append(problem) }
    }

    // MARK: - Lines

    private mutating func parse(_ text: [UInt8], of path: String) {
        // An included file does not inherit the group, and does not change it.
        var group: String?
        for (index, line) in SavedText.lines(text).map(Self.trimmed).enumerated() {
            guard let first = line.first, first != UInt8(ascii: "#"), first != UInt8(ascii: ";") else { continue }
            if first == UInt8(ascii: "!") {
                include(Self.trimmed(Self.withoutComment(line.dropFirst())))
            } else if first == UInt8(ascii: "[") {
                let end = line.firstIndex(of: UInt8(ascii: "]"))
                if end == nil { skip("the group at line \(index + 1) of \(path)", "its name does not end with ]") }
                // MySQL's clients ignore spaces after the name, but not before it.
                group =
                    end.map { String(decoding: line[line.startIndex + 1..<Self.trimmed(line[..<$0]).endIndex], as: UTF8.self) } ?? ""
            } else if let group {
                take(line, of: group)
            } else {
                skip("the beginning of \(path)", "write [client] before the options")
            }
        }
    }

    /// Takes a line after its `!`. MySQL's clients ignore other words than `include` and `includedir`.
    private mutating func include(_ line: ArraySlice<UInt8>) {
        let word = line.prefix { !Self.isSpace($0) }
        var path = String(decoding: Self.trimmed(line[word.endIndex...]), as: UTF8.self)
        guard !path.isEmpty else { return }
        if path.hasPrefix("~/") { path = home + path.dropFirst() }
        if word.elementsEqual("include".utf8) { read(path) }
        if word.elementsEqual("includedir".utf8) {
            if openPaths.contains(path) { skip(path, "files include each other") } else { read(folder: path) }
        }
    }

    private mutating func take(_ line: ArraySlice<UInt8>, of group: String) {
        let equals = Self.withoutComment(line).firstIndex(of: UInt8(ascii: "="))
        let name = String(decoding: Self.trimmed(equals.map { line[..<$0] } ?? Self.withoutComment(line)), as: UTF8.self).lowercased()
        let option = name.hasPrefix("loose-") || name.hasPrefix("loose_") ? name.dropFirst("loose-".count) : name[...]
        let isPassword = option == "password" || option == "password1"
        guard group.lowercased() == Self.group else {
            if isPassword, equals != nil, otherGroup == nil, !group.isEmpty { otherGroup = group.onOneLine }
            return
        }
        var value = equals.map { Self.value(Self.trimmed(line[($0 + 1)...])) } ?? []
        defer { explicit_bzero(&value, value.count) }
        if option == "user", equals != nil { user = String(decoding: value, as: UTF8.self) }
        // Without a value, the client asks for the password.
        if isPassword { password = equals == nil ? nil : SecretBytes(value) }
    }

    private static func isSpace(_ byte: UInt8) -> Bool { byte == UInt8(ascii: " ") || (0x09...0x0d).contains(byte) }

    private static func trimmed(_ text: ArraySlice<UInt8>) -> ArraySlice<UInt8> {
        let start = text.firstIndex { !isSpace($0) } ?? text.endIndex
        let end = text.lastIndex { !isSpace($0) }.map { $0 + 1 } ?? start
        return text[start..<max(start, end)]
    }

    private static func isQuote(_ byte: UInt8) -> Bool { byte == UInt8(ascii: "'") || byte == UInt8(ascii: "\"") }

    /// The text before the first # that is not in quotes.
    private static func withoutComment(_ text: ArraySlice<UInt8>) -> ArraySlice<UInt8> {
        var quote: UInt8?
        var isEscaped = false
        for (index, byte) in zip(text.indices, text) {
            if byte == UInt8(ascii: "#"), quote == nil { return trimmed(text[..<index]) }
            if isQuote(byte), !isEscaped, quote == nil || quote == byte { quote = quote == nil ? byte : nil }
            isEscaped = quote != nil && byte == UInt8(ascii: "\\") && !isEscaped
        }
        return text
    }

    /// A value without its quotes or the comment after it, and with its escapes replaced.
    private static func value(_ text: ArraySlice<UInt8>) -> [UInt8] {
        var text = withoutComment(text)
        if let quote = text.first, isQuote(quote), text.count > 1, text.last == quote { text = text.dropFirst().dropLast() }
        var value: [UInt8] = []
        var bytes = text.makeIterator()
        while let byte = bytes.next() {
            guard byte == UInt8(ascii: "\\"), let escaped = bytes.next() else {
                value.append(byte)
                continue
            }
            switch escaped {
            case UInt8(ascii: "n"): value.append(UInt8(ascii: "\n"))
            case UInt8(ascii: "t"): value.append(UInt8(ascii: "\t"))
            case UInt8(ascii: "r"): value.append(UInt8(ascii: "\r"))
            case UInt8(ascii: "b"): value.append(0x08)
            case UInt8(ascii: "s"): value.append(UInt8(ascii: " "))
            case UInt8(ascii: "\\"), UInt8(ascii: "\""), UInt8(ascii: "'"): value.append(escaped)
            default: value += [byte, escaped]
            }
        }
        return value
    }
}
