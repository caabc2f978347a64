import Common

/// The sections of `~/.aws/credentials` or `~/.aws/config`, in the syntax that botocore reads. Lines that are not understood are ignored.
///
/// Names are in lower case. A line that is indented below a name without a value is nested: `region` below `s3 =` has the name `s3.region`.
struct ProfileFile: Sendable {
    /// The profiles. `[profile NAME]` counts as `[NAME]`, and lines before any section as `[default]`.
    var sections: [String: [String: String]] = [:]
    /// The sections `[services NAME]`.
    var services: [String: [String: String]] = [:]
}

extension ProfileFile {
    init(_ text: String) {
        self.init()
        var section = (kind: "profile", name: "default")
        var parent: (name: String, indent: Int)?
        for whole in SavedText.lines(SavedText.utf8(Array(text.utf8))).map({ Substring(decoding: $0, as: UTF8.self) }) {
            let (line, indent) = (trimmed(whole), whole.prefix(while: \.isWhitespace).count)
            if line.hasPrefix("["), let end = line.firstIndex(of: "]") {
                (section, parent) = (Self.section(trimmed(line[..<end].dropFirst())), nil)
            } else if !line.hasPrefix("#"), !line.hasPrefix(";"), let sign = line.firstIndex(where: { $0 == "=" || $0 == ":" }) {
                var name = trimmed(line[..<sign]).lowercased()
                let value = trimmed(line[sign...].dropFirst())
                if let parent, indent > parent.indent {
                    name = parent.name + "." + name
                } else {
                    parent = value.isEmpty ? (name, indent) : nil
                }
                guard !value.isEmpty else { continue }
                if section.kind == "profile" { sections[section.name, default: [:]][name] = value }
                if section.kind == "services" { services[section.name, default: [:]][name] = value }
            }
        }
        // Python's parser gives the values of this section to all others.
        if let shared = sections["DEFAULT"] { sections = sections.mapValues { $0.merging(shared) { own, _ in own } } }
    }

    private static func section(_ title: String) -> (kind: String, name: String) {
        let kind = title.prefix { !$0.isWhitespace }
        let name = trimmed(title[kind.endIndex...])
        guard ["profile", "services", "sso-session"].contains(kind), !name.isEmpty else { return ("profile", title) }
        return (String(kind), shellWords(name).flatMap { $0.count == 1 ? $0[0] : nil } ?? name)
    }
}

/// Splits a text at white space, with the quotes and backslashes of a POSIX shell. Nothing is expanded. Nil if a quote is not closed.
func shellWords(_ text: String) -> [String]? {
    var (words, rest) = ([String](), text[...])
    var word: String?
    var quote: Character?
    while let character = rest.popFirst() {
        if character == quote {
            quote = nil
        } else if character == "\\", quote != "'" {
            guard let next = rest.popFirst() else { return nil }
            word = (word ?? "") + (quote == nil || next == "\"" || next == "\\" ? "" : "\\") + String(next)
        } else if quote == nil, character == "\"" || character == "'" {
            (quote, word) = (character, word ?? "")
        } else if quote == nil, character.isWhitespace {
            if let whole = word.take() { words.append(whole) }
        } else {
            word = (word ?? "") + String(character)
        }
    }
    return quote == nil ? words + (word.map { [$0] } ?? []) : nil
}

/// The text without white space at its ends.
func trimmed(_ text: Substring) -> String {
    var text = text.drop(while: \.isWhitespace)
    while text.last?.isWhitespace == true { text.removeLast() }
    return String(text)
}

/// The text of a file or a pipe of at most 1 MiB, in UTF-8 or UTF-16.
///
/// - Parameter failure: the code of the error if it cannot be read.
func readSmallFile(_ path: String, failure: StoreError.Code) throws(StoreError) -> String {
    do { return String(decoding: try ShortFile.readText(path, maxBytes: 1 << 20), as: UTF8.self) } catch {
        throw StoreError(failure, "\(path) cannot be read: \(error.openError == nil ? error.reason : error.reason.lowercased())")
    }
}
