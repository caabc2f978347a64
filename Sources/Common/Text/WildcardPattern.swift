/// A pattern with one wildcard for any text and one for a single character. Other characters stand for themselves.
///
///     WildcardPattern("order%", .like(escape: "\\")).matches(bytes)
///
/// A match takes at most as many steps as the product of the lengths of pattern and text, and does not allocate.
package struct WildcardPattern: Hashable, Sendable {
    package enum Syntax {
        /// `*` and `?`.
        case glob
        /// `%` and `_`. The character after the escape character stands for itself, and so does an escape character at the end.
        case like(escape: Unicode.Scalar?)
    }

    private enum Part: Hashable {
        case anyText
        case anyCharacter
        /// A byte, and the same byte of the letter in lower and in upper case.
        case byte(UInt8, lowercase: UInt8, uppercase: UInt8)
    }

    private var parts: [Part] = []
    private let isBinary: Bool

    /// - Parameters:
    ///   - isBinary: whether each byte of a text is a character. Otherwise texts are in UTF-8.
    ///   - knowsCase: whether to look up the other case of each letter, which ``matches(_:ignoringCase:)`` needs to ignore case.
    package init(_ pattern: String, _ syntax: Syntax, isBinary: Bool = false, knowsCase: Bool = false) {
        self.isBinary = isBinary
        var marks: (anyText: Unicode.Scalar, anyCharacter: Unicode.Scalar, escape: Unicode.Scalar?) = ("*", "?", nil)
        if case .like(let escape) = syntax { marks = ("%", "_", escape) }
        var scalars = pattern.unicodeScalars.makeIterator()
        while let scalar = scalars.next() {
            if scalar == marks.escape, let escaped = scalars.next() {
                append(escaped, knowsCase: knowsCase)
            } else if scalar == marks.anyText {
                if parts.last != .anyText { parts.append(.anyText) }
            } else if scalar == marks.anyCharacter {
                parts.append(.anyCharacter)
            } else {
                append(scalar, knowsCase: knowsCase)
            }
        }
    }

    private mutating func append(_ scalar: Unicode.Scalar, knowsCase: Bool) {
        let letter = String(scalar)
        var (lower, upper) = knowsCase ? (letter.lowercased(), letter.uppercased()) : (letter, letter)
        if lower.utf8.count != letter.utf8.count || upper.utf8.count != letter.utf8.count { (lower, upper) = (letter, letter) }
        for (byte, cases) in zip(letter.utf8, zip(lower.utf8, upper.utf8)) {
            parts.append(.byte(byte, lowercase: cases.0, uppercase: cases.1))
        }
    }

    /// Whether the whole text matches the pattern.
    package func matches(_ text: UnsafeRawBufferPointer, ignoringCase: Bool = false) -> Bool {
        match(text, ignoringCase: ignoringCase) { _ in true } == true
    }

    /// Whether a whole text in UTF-8 matches the pattern; nil if there were too few steps.
    ///
    /// - Parameter steps: the number of characters that may still be compared. It is reduced by those that were compared.
    package func matches(_ text: UnsafeRawBufferPointer, steps: inout Int) -> Bool? {
        match(text, ignoringCase: false) { byte in
            if UTF8.isContinuation(byte) { return true }
            guard steps > 0 else { return false }
            steps -= 1
            return true
        }
    }

    /// - Parameter mayCompare: asked before each comparison of a byte. If it returns false, the result is nil.
    @inline(__always)
    private func match(_ text: UnsafeRawBufferPointer, ignoringCase: Bool, mayCompare: (UInt8) -> Bool) -> Bool? {
        var (part, at) = (0, 0)
        // The part after the last wildcard for any text, and the place in the text at which it was last tried.
        var retry: (part: Int, at: Int)?
        while at < text.count {
            guard mayCompare(text[at]) else { return nil }
            if part < parts.count {
                switch parts[part] {
                case .anyText:
                    part += 1
                    retry = (part, at)
                    continue
                case .anyCharacter:
                    part += 1
                    at = characterEnd(text, at)
                    continue
                case .byte(let byte, let lowercase, let uppercase):
                    if text[at] == byte || ignoringCase && (text[at] == lowercase || text[at] == uppercase) {
                        part += 1
                        at += 1
                        continue
                    }
                }
            }
            guard let last = retry else { return false }
            part = last.part
            at = characterEnd(text, last.at)
            retry = (part, at)
        }
        return parts[part...].allSatisfy { $0 == .anyText }
    }

    private func characterEnd(_ text: UnsafeRawBufferPointer, _ start: Int) -> Int {
        var end = start + 1
        while !isBinary, end < text.count, UTF8.isContinuation(text[end]) { end += 1 }
        return end
    }
}
