/// An element of the XML that S3 answers with. Attributes are skipped.
///
///     let code = XMLElement(parsing: body)?["Code"]
///
/// A document that is cut is refused, because a cut listing would look like a shorter one.
struct XMLElement: Hashable, Sendable {
    /// S3's documents have four levels.
    static let maxDepth = 16

    var name: String
    /// The text directly in the element, without entities.
    var text = ""
    var children: [XMLElement] = []

    /// The text of the first child with this name.
    subscript(name: String) -> String? { child(name)?.text }

    func child(_ name: String) -> XMLElement? { children.first { $0.name == name } }
}

extension XMLElement {
    /// The root of a document; nil if the document is malformed or incomplete.
    init?(parsing bytes: [UInt8]) {
        var scanner = XMLScanner(rest: bytes[...])
        guard let root = try? scanner.document() else { return nil }
        self = root
    }

    /// Text as it stands between tags.
    static func escaped(_ text: String) -> String {
        text.unicodeScalars.map { $0 == "&" ? "&amp;" : $0 == "<" ? "&lt;" : $0 == ">" ? "&gt;" : String($0) }.joined()
    }
}

private struct XMLScanner {
    private struct Malformed: Error {}

    private static let entities: [String: Unicode.Scalar] = ["amp": "&", "lt": "<", "gt": ">", "quot": "\"", "apos": "'"]

    var rest: ArraySlice<UInt8>

    mutating func document() throws -> XMLElement {
        _ = skip("\u{FEFF}")
        repeat { skipSpace() } while try skipRemark()
        let root = try element(depth: 1)
        repeat { skipSpace() } while try skipRemark()
        guard rest.isEmpty else { throw Malformed() }
        return root
    }

    private mutating func element(depth: Int) throws -> XMLElement {
        guard depth <= XMLElement.maxDepth, skip("<") else { throw Malformed() }
        let name = try name()
        var element = XMLElement(name: String(decoding: name, as: UTF8.self))
        while !skip(">") {
            if skip("/>") { return element }
            guard let byte = rest.popFirst(), byte != UInt8(ascii: "<") else { throw Malformed() }
            if byte == UInt8(ascii: "\"") { _ = try take(through: "\"") } else if byte == UInt8(ascii: "'") { _ = try take(through: "'") }
        }
        var text: [UInt8] = []
        while true {
            text += take { $0 != UInt8(ascii: "<") && $0 != UInt8(ascii: "&") }
            if skip("</") { break }
            if skip("&") {
                text += try entity().utf8
            } else if skip("<![CDATA[") {
                text += try take(through: "]]>")
            } else if try !skipRemark() {
                element.children.append(try self.element(depth: depth + 1))
            }
        }
        guard try self.name() == name else { throw Malformed() }
        skipSpace()
        guard skip(">") else { throw Malformed() }
        element.text = String(decoding: text, as: UTF8.self)
        return element
    }

    /// A declaration such as `<!DOCTYPE` has no name, so entities of the document's own are never expanded.
    private mutating func name() throws -> ArraySlice<UInt8> {
        let name = take { ObjectNames.isPlain($0) || $0 == UInt8(ascii: ":") }
        guard !name.isEmpty else { throw Malformed() }
        return name
    }

    private mutating func entity() throws -> Unicode.Scalar {
        let name = String(decoding: try take(through: ";"), as: UTF8.self)
        let code = name.hasPrefix("#x") ? UInt32(name.dropFirst(2), radix: 16) : name.hasPrefix("#") ? UInt32(name.dropFirst()) : nil
        guard let scalar = code.flatMap(Unicode.Scalar.init) ?? Self.entities[name] else { throw Malformed() }
        return scalar
    }

    /// Skips a comment or the XML declaration, and returns whether there was one.
    private mutating func skipRemark() throws -> Bool {
        if skip("<!--") { _ = try take(through: "-->") } else if skip("<?") { _ = try take(through: "?>") } else { return false }
        return true
    }

    private mutating func skipSpace() { _ = take { $0 == 0x20 || $0 == 0x09 || $0 == 0x0A || $0 == 0x0D } }

    private mutating func skip(_ text: String) -> Bool {
        guard rest.starts(with: text.utf8) else { return false }
        rest = rest.dropFirst(text.utf8.count)
        return true
    }

    private mutating func take(while isTaken: (UInt8) -> Bool) -> ArraySlice<UInt8> {
        let taken = rest.prefix(while: isTaken)
        rest = rest[taken.endIndex...]
        return taken
    }

    /// The bytes before `end`, which is skipped.
    private mutating func take(through end: String) throws -> ArraySlice<UInt8> {
        let start = rest
        while true {
            let index = rest.startIndex
            if skip(end) { return start[..<index] }
            guard rest.popFirst() != nil else { throw Malformed() }
        }
    }
}
