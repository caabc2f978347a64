/// A value of the simple YAML that a cluster's file and ctl.yaml have: mappings and lists, as blocks or in braces and brackets, and values with or without
/// quotes. Anchors, tags and values of several lines are errors.
///
/// A library for all of YAML needs Foundation with its 40 MB of data, and would make the start of every command slower.
package struct YAMLNode: Hashable {
    package indirect enum Content: Hashable {
        /// Empty if the value is left out.
        case text(String)
        case list([YAMLNode])
        case mapping([Entry])
    }

    package struct Entry: Hashable {
        package var key: String
        /// Its line is that of the key.
        package var value: YAMLNode
    }

    /// What is wrong, and where. It never contains a value, which may be a secret.
    package struct Problem: Error, Hashable {
        /// Counts from 1.
        package var line: Int
        package var reason: String

        package init(_ line: Int, _ reason: String) { (self.line, self.reason) = (line, reason) }
    }

    package var content: Content
    package var line: Int

    init(_ content: Content, line: Int) { (self.content, self.line) = (content, line) }

    package init(parsing text: String) throws(Problem) {
        let lines = text.split(omittingEmptySubsequences: false, whereSeparator: \.isNewline)
        var parser = YAMLParser(characters: Array(lines.joined(separator: "\n") + "\n"))
        self = try parser.document()
    }

    /// A text as a value, with quotes if it needs them.
    package static func quoted(_ text: String) -> String {
        text.wholeMatch(of: /[\w\/.][\w\/.@:-]*[\w\/]|\w/) != nil ? text : "'\(text.replacing("'", with: "''"))'"
    }
}

private struct YAMLParser {
    typealias Problem = YAMLNode.Problem
    private static let maxDepth = 16

    /// They end with a line end.
    let characters: [Character]
    private var offset = 0
    private var line = 1
    private var lineStart = 0
    private var depth = 0

    init(characters: [Character]) { self.characters = characters }

    private var next: Character? { peek(0) }
    private var column: Int { offset - lineStart }
    private func peek(_ distance: Int) -> Character? { offset + distance < characters.count ? characters[offset + distance] : nil }
    private func isGap(_ distance: Int) -> Bool { peek(distance)?.isWhitespace ?? true }
    private var isItem: Bool { next == "-" && isGap(1) }

    mutating func document() throws(Problem) -> YAMLNode {
        try skipLines()
        if characters[offset...].starts(with: "---"), isGap(3) {
            offset += 3
            try skipLines()
        }
        guard next != nil else { return YAMLNode(.mapping([]), line: 1) }
        let node = try block()
        guard next == nil else { throw Problem(line, "the indentation does not match the preceding lines") }
        return node
    }

    /// Skips white space and a comment, up to the end of the line.
    private mutating func skipSpaces() {
        while let next, next != "\n", next.isWhitespace { offset += 1 }
        if next == "#" { while next != "\n" { offset += 1 } }
    }

    /// Moves to the next character that means something.
    private mutating func skipLines(allowsTabs: Bool = false) throws(Problem) {
        skipSpaces()
        guard next == "\n" || lineStart == 0 && characters[..<offset].allSatisfy(\.isWhitespace) else { return }
        while next == "\n" {
            offset += 1
            (line, lineStart) = (line + 1, offset)
            skipSpaces()
        }
        guard allowsTabs || next == nil || !characters[lineStart..<offset].contains("\t") else {
            throw Problem(line, "the line is indented with a tab; use spaces")
        }
    }

    /// A mapping or a list that begins here, with all its lines.
    private mutating func block() throws(Problem) -> YAMLNode {
        guard depth < Self.maxDepth else { throw Problem(line, "the value is nested too deeply") }
        depth += 1
        defer { depth -= 1 }
        let (indentation, first) = (column, line)
        if next == "[" || next == "{" { return try lineValue() }
        if isItem {
            var items: [YAMLNode] = []
            while isItem, column == indentation {
                offset += 1
                skipSpaces()
                items.append(try lineValue())
            }
            return YAMLNode(.list(items), line: first)
        }
        var (entries, keys) = ([YAMLNode.Entry](), Set<String>())
        while next != nil, column == indentation, !isItem {
            let place = line
            let key = try key(isInFlow: false, after: &keys)
            skipSpaces()
            var value = YAMLNode(.text(""), line: place)
            if next == "\n" {
                try skipLines()
                if next != nil, column > indentation || column == indentation && isItem { value.content = try block().content }
            } else {
                value = try lineValue()
            }
            entries.append(.init(key: key, value: value))
        }
        return YAMLNode(.mapping(entries), line: first)
    }

    private mutating func key(isInFlow: Bool, after keys: inout Set<String>) throws(Problem) -> String {
        let key = try scalar(isInFlow: isInFlow)
        skipSpaces()
        guard next == ":", !key.isEmpty else {
            throw Problem(line, "expected NAME: VALUE, with a space after the colon")
        }
        offset += 1
        guard keys.insert(key).inserted else { throw Problem(line, "\(key.prefix(40)) is specified twice") }
        return key
    }

    /// A value after which the line ends.
    private mutating func lineValue() throws(Problem) -> YAMLNode {
        let node = try value(isInFlow: false)
        skipSpaces()
        guard next == "\n" || next == nil else {
            throw Problem(
                line,
                next == ":" ? "two settings on one line; quote a value that contains a colon" : "unexpected text after the value")
        }
        try skipLines()
        return node
    }

    private mutating func value(isInFlow: Bool) throws(Problem) -> YAMLNode {
        let first = line
        guard let opening = next, opening == "[" || opening == "{" else {
            return YAMLNode(.text(try scalar(isInFlow: isInFlow)), line: first)
        }
        guard depth < Self.maxDepth else { throw Problem(line, "the value is nested too deeply") }
        depth += 1
        defer { depth -= 1 }
        let closing: Character = opening == "[" ? "]" : "}"
        var (entries, keys) = ([YAMLNode.Entry](), Set<String>())
        offset += 1
        try skipLines(allowsTabs: true)
        while next != closing {
            guard next != nil else { throw Problem(first, "the \(opening) is not closed") }
            let key = opening == "{" ? try key(isInFlow: true, after: &keys) : ""
            try skipLines(allowsTabs: true)
            entries.append(.init(key: key, value: try value(isInFlow: true)))
            try skipLines(allowsTabs: true)
            guard next == "," || next == closing else { throw Problem(first, "a comma or the closing \(closing) is missing") }
            if next == "," { offset += 1 }
            try skipLines(allowsTabs: true)
        }
        offset += 1
        return YAMLNode(opening == "[" ? .list(entries.map(\.value)) : .mapping(entries), line: first)
    }

    private mutating func scalar(isInFlow: Bool) throws(Problem) -> String {
        if let quote = next, quote == "'" || quote == "\"" { return try quoted(by: quote) }
        if let next, "“”‘’„".contains(next) { throw Problem(line, "typographic quotes are not allowed; use ' or \"") }
        if let next, "&*!|>%@`".contains(next) { throw Problem(line, "a value cannot begin with \(next); put it in quotes") }
        var text = ""
        while let next, next != "\n", !(next == ":" && isGap(1)), !(next == "#" && text.last?.isWhitespace != false),
            !(isInFlow && ",]}".contains(next))
        {
            text.append(next)
            offset += 1
        }
        while text.last?.isWhitespace == true { text.removeLast() }
        return text
    }

    private mutating func quoted(by quote: Character) throws(Problem) -> String {
        var text = ""
        offset += 1
        while let character = next, character != "\n" {
            offset += 1
            if character == quote, quote != "'" || next != "'" { return text }
            if character == quote || character == "\\" && quote == "\"" {
                guard let escaped = next, "\\\"'/".contains(escaped) else {
                    throw Problem(line, "unsupported backslash escape; use single quotes")
                }
                offset += 1
                text.append(escaped)
            } else {
                text.append(character)
            }
        }
        throw Problem(line, "the quotes are not closed")
    }
}
