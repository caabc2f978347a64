import CLibyaml
import Common

/// Builds a ``YAMLNode`` from the events of libyaml's parser, and words libyaml's errors for an operator.
struct YAMLReader {
    typealias Problem = YAMLNode.Problem

    /// A node with the measures that it has when its aliases are expanded.
    private struct Tree {
        var node: YAMLNode
        /// The bytes of all texts, and one for each node.
        var size = 1
        /// The levels of lists and mappings.
        var height = 0
    }

    private struct Event {
        var type: yaml_event_type_t
        var line: Int
        /// The name that an alias refers to, or that a node gets.
        var anchor: String?
        var text = ""
        /// Whether the event is a scalar without quotes.
        var isPlain = false
    }

    private static let maxDepth = 32
    /// A few lines of aliases that refer to each other can stand for billions of values.
    private static let maxExpandedBytes = 4 << 20

    private let parser: UnsafeMutablePointer<yaml_parser_t>
    private let input: [UInt8]
    private let refusesLikelyMistakes: Bool
    private var anchors: [String: Tree] = [:]

    static func read(_ text: String, refusesLikelyMistakes: Bool) throws(Problem) -> YAMLNode {
        // Editors leave tabs on empty lines and before comments, and libyaml would refuse them as indentation.
        let input = SavedText.lines(Array(text.utf8)).flatMap { line in
            let content = line.drop { $0 == UInt8(ascii: " ") || $0 == UInt8(ascii: "\t") }
            let isBlank = content.isEmpty || content.first == UInt8(ascii: "#")
            return (isBlank && line[..<content.startIndex].contains(UInt8(ascii: "\t")) ? content : line) + [UInt8(ascii: "\n")]
        }
        let parser = UnsafeMutablePointer<yaml_parser_t>.allocate(capacity: 1)
        defer { parser.deallocate() }
        guard yaml_parser_initialize(parser) == 1 else { throw Problem(1, "out of memory") }
        defer { yaml_parser_delete(parser) }
        return try input.withUnsafeBufferPointer { (bytes) throws(Problem) in
            yaml_parser_set_input_string(parser, bytes.baseAddress, bytes.count)
            var reader = YAMLReader(parser: parser, input: input, refusesLikelyMistakes: refusesLikelyMistakes)
            return try reader.readOnlyDocument()
        }
    }

    /// Empty documents do not count, so a file may end with `---`.
    private mutating func readOnlyDocument() throws(Problem) -> YAMLNode {
        var root: YAMLNode?
        while case let event = try nextEvent(), event.type != YAML_STREAM_END_EVENT {
            guard event.type == YAML_DOCUMENT_START_EVENT else { continue }
            let node = try readTree(from: try nextEvent(), depth: 0).node
            if node.content == .text("") { continue }
            guard root == nil else { throw Problem(event.line, "a second YAML document begins here; remove the ---") }
            root = node
        }
        return root ?? YAMLNode(.mapping([]), line: 1)
    }

    /// - Parameter depth: the number of lists and mappings around the node.
    private mutating func readTree(from event: Event, depth: Int) throws(Problem) -> Tree {
        var tree = Tree(node: YAMLNode(.text(event.text), line: event.line), size: 1 + event.text.utf8.count)
        if event.type == YAML_ALIAS_EVENT {
            guard let known = anchors[event.anchor ?? ""] else {
                throw Problem(event.line, "a value cannot begin with *, except for an alias of an earlier anchor; put it in quotes")
            }
            tree = known
            tree.node.line = event.line
        } else if event.type != YAML_SCALAR_EVENT {
            tree.height = 1
        }
        guard depth + tree.height <= Self.maxDepth else { throw Problem(event.line, "the value is nested too deeply") }
        if event.type == YAML_SEQUENCE_START_EVENT {
            var items: [YAMLNode] = []
            while case let first = try nextEvent(), first.type != YAML_SEQUENCE_END_EVENT {
                items.append(try readChild(from: first, of: &tree, depth: depth))
            }
            tree.node.content = .list(items)
        } else if event.type == YAML_MAPPING_START_EVENT {
            tree.node.content = .mapping(try readEntries(of: &tree, depth: depth))
        }
        if let anchor = event.anchor, event.type != YAML_ALIAS_EVENT { anchors[anchor] = tree }
        return tree
    }

    private mutating func readChild(from event: Event, of parent: inout Tree, depth: Int) throws(Problem) -> YAMLNode {
        let child = try readTree(from: event, depth: depth + 1)
        parent.size += child.size
        parent.height = max(parent.height, child.height + 1)
        guard parent.size <= Self.maxExpandedBytes else {
            throw Problem(event.line, "the aliases expand to more than \(Self.maxExpandedBytes >> 20) MiB")
        }
        return child.node
    }

    /// The mapping's own entries win over merged ones, and an earlier merged mapping wins over a later one.
    private mutating func readEntries(of tree: inout Tree, depth: Int) throws(Problem) -> [YAMLNode.Entry] {
        var entries: [YAMLNode.Entry] = []
        var merged: [YAMLNode.Entry] = []
        var keys: Set<String> = []
        while case let key = try nextEvent(), key.type != YAML_MAPPING_END_EVENT {
            guard !key.text.isEmpty else { throw Problem(key.line, "a key must be a name, not a list, a mapping or a YAML alias") }
            guard keys.insert(key.text).inserted else {
                // Other text may be a part of a URL with a password.
                throw Problem(key.line, "\(key.text.wholeMatch(of: /[\w.-]{1,40}/)?.output ?? "the key") is specified twice")
            }
            _ = try readChild(from: key, of: &tree, depth: depth)
            let value = YAMLNode(try readChild(from: try nextEvent(), of: &tree, depth: depth).content, line: key.line)
            guard key.text == "<<", key.isPlain else {
                entries.append(YAMLNode.Entry(key: key.text, value: value))
                continue
            }
            let sources = if case .list(let items) = value.content { items } else { [value] }
            for source in sources {
                guard case .mapping(let more) = source.content else { throw Problem(key.line, "<< must be followed by a mapping's alias") }
                merged += more
            }
        }
        return merged.filter { keys.insert($0.key).inserted } + entries
    }

    // MARK: - libyaml

    private func nextEvent() throws(Problem) -> Event {
        var raw = yaml_event_t()
        guard yaml_parser_parse(parser, &raw) == 1 else { throw syntaxProblem() }
        defer { yaml_event_delete(&raw) }
        var event = Event(type: raw.type, line: raw.start_mark.line + 1)
        let names: (anchor: UnsafeMutablePointer<UInt8>?, tag: UnsafeMutablePointer<UInt8>?) =
            switch raw.type {
            case YAML_ALIAS_EVENT: (raw.data.alias.anchor, nil)
            case YAML_SCALAR_EVENT: (raw.data.scalar.anchor, raw.data.scalar.tag)
            case YAML_SEQUENCE_START_EVENT: (raw.data.sequence_start.anchor, raw.data.sequence_start.tag)
            case YAML_MAPPING_START_EVENT: (raw.data.mapping_start.anchor, raw.data.mapping_start.tag)
            default: (nil, nil)
            }
        event.anchor = names.anchor.map { String(cString: $0) }
        if raw.type == YAML_SCALAR_EVENT {
            event.text = String(decoding: UnsafeBufferPointer(start: raw.data.scalar.value, count: raw.data.scalar.length), as: UTF8.self)
            event.isPlain = raw.data.scalar.style == YAML_PLAIN_SCALAR_STYLE
        }
        guard refusesLikelyMistakes else { return event }
        guard names.tag == nil else { throw Problem(event.line, "a value cannot begin with !; put it in quotes") }
        if event.isPlain, let first = event.text.first, "“”‘’„".contains(first) {
            throw Problem(event.line, "typographic quotes are not allowed; use ' or \"")
        }
        if event.isPlain, Self.hasUnusualSpace(event.text) { throw Problem(event.line, Self.unusualSpace) }
        return event
    }

    private static let unusualSpace = "the line has a non-breaking or other special space; use a plain space, or put the value in quotes"

    private static func hasUnusualSpace(_ text: String) -> Bool {
        text.unicodeScalars.contains { !$0.isASCII && $0.properties.isWhitespace }
    }

    /// The error at which the parser has stopped. libyaml's texts never quote the input.
    private func syntaxProblem() -> Problem {
        let state = parser.pointee
        let problem = state.problem.map { String(cString: $0) } ?? "out of memory"
        guard state.error != YAML_READER_ERROR else {
            return Problem(1 + input.prefix(state.problem_offset).count { $0 == UInt8(ascii: "\n") }, problem)
        }
        // An open quote or bracket, or a missing colon, is noticed only on a later line. The context is where it began.
        let contextLine = state.context_mark.line + 1
        let lacksColon = problem == "could not find expected ':'"
        let line = lacksColon ? contextLine : state.problem_mark.line + 1
        let text = String(decoding: SavedText.lines(input).dropFirst(line - 1).first ?? [], as: UTF8.self)
        let character = text.unicodeScalars.dropFirst(state.problem_mark.column).first
        if Self.hasUnusualSpace(text) { return Problem(line, Self.unusualSpace) }
        if lacksColon { return Problem(line, "expected NAME: VALUE, with a space after the colon") }
        if character == "\t" { return Problem(line, "a tab is used as indentation; use spaces") }
        switch problem {
        case "found character that cannot start any token":
            return Problem(line, "a value cannot begin with \(character ?? "?"); put it in quotes")
        case "did not find expected alphabetic or numeric character", "did not find expected comment or line break",
            "block sequence entries are not allowed in this context":
            return Problem(line, "a value that begins with *, &, |, > or - must be in quotes")
        case "found unexpected end of stream", "found unexpected document indicator":
            return Problem(contextLine, "the quotes are not closed")
        case "found unknown escape character", "did not find expected hexdecimal number":
            return Problem(line, "unsupported backslash escape; use single quotes")
        case "mapping values are not allowed in this context":
            return Problem(line, "unexpected colon; check the indentation and the preceding line, and quote a value that contains a colon")
        case "did not find expected key", "did not find expected '-' indicator", "did not find expected <document start>":
            return Problem(line, "the indentation does not match the preceding lines, or there is text after a closing quote or bracket")
        case "did not find expected node content": return Problem(line, "a value is missing, or begins with punctuation and needs quotes")
        case "did not find expected ',' or ']'": return Problem(contextLine, "a comma or the closing ] is missing")
        case "did not find expected ',' or '}'": return Problem(contextLine, "a comma or the closing } is missing")
        default: return Problem(line, problem)
        }
    }
}
