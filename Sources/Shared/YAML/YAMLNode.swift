/// A value in a YAML file, with its line. The node's option file, the cluster configuration file and `ctl.yaml` are read as such trees.
///
/// Values have no types: `0123`, `on` and `~` are texts, and the reader of each setting decides what they mean. Aliases and merge keys
/// (`<<`) are already replaced with their values.
package struct YAMLNode: Hashable, Sendable {
    package enum Content: Hashable, Sendable {
        /// Empty if the value is left out.
        case text(String)
        case list([YAMLNode])
        case mapping([Entry])
    }

    package struct Entry: Hashable, Sendable {
        package var key: String
        /// Its line is that of the key.
        package var value: YAMLNode
    }

    /// What is wrong, and where. It never contains a value, which may be a secret.
    package struct Problem: Error, Hashable {
        /// Counts from 1.
        package var line: Int
        package var reason: String

        package init(_ line: Int, _ reason: String) {
            self.line = line
            self.reason = reason
        }
    }

    package var content: Content
    /// Counts from 1.
    package var line: Int

    package init(_ content: Content, line: Int) {
        self.content = content
        self.line = line
    }

    /// Parses a text with one document. A text without any is an empty mapping.
    ///
    /// - Parameter refusesLikelyMistakes: whether to refuse valid YAML that would not mean what its author sees: tags, which are ignored
    ///   otherwise, and typographic quotes or non-breaking spaces from a pasted document, which become a part of the value.
    package init(parsing text: String, refusesLikelyMistakes: Bool = true) throws(Problem) {
        self = try YAMLReader.read(text, refusesLikelyMistakes: refusesLikelyMistakes)
    }

    /// A text as a value, with quotes if it needs them.
    package static func quoted(_ text: String) -> String {
        // Between single quotes, YAML refuses control characters, and reads a line break as a space.
        func needsEscape(_ scalar: Unicode.Scalar) -> Bool {
            [.control, .lineSeparator, .paragraphSeparator].contains(scalar.properties.generalCategory) && scalar != "\t"
        }
        guard text.unicodeScalars.contains(where: needsEscape) else {
            return text.wholeMatch(of: /[\w\/.][\w\/.@:-]*[\w\/]|\w/) != nil ? text : "'\(text.replacing("'", with: "''"))'"
        }
        let parts = text.unicodeScalars.map { scalar in
            needsEscape(scalar) || scalar == "\"" || scalar == "\\"
                ? "\\u" + String(0x10000 + scalar.value, radix: 16).dropFirst() : String(scalar)
        }
        return "\"\(parts.joined())\""
    }
}
