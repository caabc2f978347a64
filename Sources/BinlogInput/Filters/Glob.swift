import Common

/// A pattern of names: `*` stands for any characters, `?` for one, and other characters for themselves.
///
///     Glob("order*").matches("orders".utf8)   // true
///
/// Backticks around it are ignored.
package struct Glob: Hashable, Sendable {
    private let pattern: [UInt8]

    package init(_ pattern: String) {
        let isQuoted = pattern.utf8.count > 1 && pattern.hasPrefix("`") && pattern.hasSuffix("`")
        let name = isQuoted ? String(pattern.dropFirst().dropLast()).replacing("``", with: "`") : pattern
        self.pattern = Array(name.utf8)
    }

    var text: String { String(decoding: pattern, as: UTF8.self) }

    /// Whether a name matches if letter case is ignored, and white space around the pattern.
    func nearlyMatches(_ name: String) -> Bool { matches(name.utf8) || Glob(text.asTyped.lowercased()).matches(name.lowercased().utf8) }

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
        let name = Array(name)
        // The place of the last `*` in the pattern, and the end of the text in the name that this `*` stands for.
        var star: (pattern: Int, name: Int)?
        var (p, n) = (0, 0)
        while n < name.count {
            if p < pattern.count, pattern[p] == UInt8(ascii: "*") {
                star = (p, n)
                p += 1
            } else if p < pattern.count, pattern[p] == UInt8(ascii: "?") {
                p += 1
                n = Self.characterEnd(name, n)
            } else if p < pattern.count, pattern[p] == name[n] {
                p += 1
                n += 1
            } else if let last = star {
                star = (last.pattern, last.name + 1)
                p = last.pattern + 1
                n = last.name + 1
            } else {
                return false
            }
        }
        return pattern[p...].allSatisfy { $0 == UInt8(ascii: "*") }
    }

    private static func characterEnd(_ name: [UInt8], _ start: Int) -> Int {
        var end = start + 1
        while end < name.count, name[end] & 0xc0 == 0x80 { end += 1 }
        return end
    }
}
