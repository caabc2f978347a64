import Common

/// A pattern of names: `*` stands for any characters, `?` for one, and other characters for themselves.
///
///     Glob("order*").matches("orders".utf8)   // true
///
/// Backticks around it are ignored.
package struct Glob: Hashable, Sendable {
    private let pattern: [UInt8]
    /// Nil if it has no wildcard.
    private let wildcards: WildcardPattern?
    /// In lower case, and without white space around it.
    private let near: WildcardPattern

    package init(_ pattern: String) {
        let name = Self.unquoted(pattern)
        self.pattern = Array(name.utf8)
        wildcards = name.utf8.contains(where: "*?".utf8.contains) ? WildcardPattern(name, .glob) : nil
        near = WildcardPattern(Self.unquoted(name.asTyped.lowercased()), .glob)
    }

    private static func unquoted(_ pattern: String) -> String {
        let isQuoted = pattern.utf8.count > 1 && pattern.unicodeScalars.first == "`" && pattern.unicodeScalars.last == "`"
        return isQuoted ? SQLText.name(betweenBackticks: String(pattern.unicodeScalars.dropFirst().dropLast())) : pattern
    }

    var text: String { String(decoding: pattern, as: UTF8.self) }

    /// Whether a name matches if letter case is ignored, and white space around the pattern.
    func nearlyMatches(_ name: String) -> Bool { matches(name.utf8) || Array(name.inLowercase.utf8).withUnsafeBytes { near.matches($0) } }

    /// The only name that the pattern matches, if it consists of ASCII letters, digits, `_` and `$`; nil for other patterns.
    var plainText: String? {
        let isPlain = pattern.allSatisfy { byte in
            switch byte {
            case UInt8(ascii: "a")...UInt8(ascii: "z"), UInt8(ascii: "A")...UInt8(ascii: "Z"), UInt8(ascii: "0")...UInt8(ascii: "9"),
                UInt8(ascii: "_"), UInt8(ascii: "$"):
                true
            default: false
            }
        }
        return isPlain && !pattern.isEmpty ? String(decoding: pattern, as: UTF8.self) : nil
    }

    /// Whether the whole name matches the pattern. `?` stands for one byte, or for a whole character in UTF-8.
    package func matches(_ name: some Collection<UInt8>) -> Bool {
        guard let wildcards else { return name.count == pattern.count && name.elementsEqual(pattern) }
        return Array(name).withUnsafeBytes { wildcards.matches($0) }
    }
}
