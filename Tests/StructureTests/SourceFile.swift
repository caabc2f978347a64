import Foundation

/// A Swift file, as far as its words show what it declares and uses. A use that never names the type is not seen.
struct SourceFile {
    /// The path in its module.
    let path: String
    /// The words and punctuation, without comments and the text of strings.
    let tokens: [String]
    /// The names at the top level that other files can use.
    private(set) var declared: Set<String> = []
    /// The names that it uses, and does not declare itself.
    private(set) var used: Set<String> = []

    /// The first folder of the path; `.` for a file that lies directly in its module.
    var folder: String { path.contains("/") ? String(path.prefix { $0 != "/" }) : "." }

    init(_ path: String, text: String) {
        self.path = path
        var scanner = Tokenizer(bytes: Array(text.utf8))
        tokens = scanner.code()
        let introducers: Set = ["struct", "class", "enum", "actor", "protocol", "typealias", "func", "let", "var"]
        let padded = ["", ""] + tokens + [""]
        var own: Set<String> = []
        var depth = 0
        for index in 2..<padded.count - 1 {
            let (previous, token, next) = (padded[index - 1], padded[index], padded[index + 1])
            if token == "{" { depth += 1 }
            if token == "}" { depth -= 1 }
            guard let first = token.first, first.isLetter, previous != ".", previous != "import" else { continue }
            if introducers.contains(token) {
                own.insert(next)
                if depth == 0, !padded[index - 2..<index].contains(where: { $0.hasSuffix("private") }) { declared.insert(next) }
            } else if first.isUppercase || next != ":" {
                used.insert(token)
            }
        }
        used.subtract(own)
    }
}

private struct Tokenizer {
    let bytes: [UInt8]
    var offset = 0

    /// Reads to the end, or to the parenthesis that ends an interpolation.
    mutating func code() -> [String] {
        var tokens: [String] = []
        var depth = 0
        while offset < bytes.count {
            let (start, byte) = (offset, bytes[offset])
            if byte <= UInt8(ascii: " ") {
                offset += 1
            } else if Self.isInWord(byte) {
                while offset < bytes.count, Self.isInWord(bytes[offset]) { offset += 1 }
                tokens.append(String(decoding: bytes[start..<offset], as: UTF8.self))
            } else if take("//") {
                skip(past: "\n")
            } else if take("/*") {
                skip(past: "*/")
            } else if let interpolated = string() {
                tokens += interpolated
            } else {
                offset += 1
                if byte == UInt8(ascii: "(") { depth += 1 }
                if byte == UInt8(ascii: ")") { depth -= 1 }
                if depth < 0 { break }
                tokens.append(String(Unicode.Scalar(byte)))
            }
        }
        return tokens
    }

    /// Reads a string, and returns the code in it; nil if none begins here.
    private mutating func string() -> [String]? {
        let hashes = String(repeating: "#", count: bytes[offset...].prefix { $0 == UInt8(ascii: "#") }.count)
        guard let quote = ["\"\"\"", "\""].first(where: { take(hashes + $0) }) else { return nil }
        let (end, escape) = (quote + hashes, "\\" + hashes)
        var tokens: [String] = []
        while offset < bytes.count, !take(end) {
            if take(escape), take("(") { tokens += ["("] + code() + [")"] } else { offset += 1 }
        }
        return tokens
    }

    private mutating func take(_ text: String) -> Bool {
        guard offset < bytes.count, bytes[offset] == text.utf8.first, bytes[offset...].starts(with: text.utf8) else { return false }
        offset += text.utf8.count
        return true
    }

    private mutating func skip(past end: String) {
        let first = end.utf8.first
        while offset < bytes.count, bytes[offset] != first || !take(end) { offset += 1 }
    }

    private static func isInWord(_ byte: UInt8) -> Bool { byte < 128 && isalnum(Int32(byte)) != 0 || byte == UInt8(ascii: "_") }
}
