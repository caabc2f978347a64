import Common

/// The pattern of a LIKE, which values in UTF-8 are matched with by their column's ``Collation``. As in MySQL, it compares one character
/// at a time, so `ß` is not like `ss`, and spaces at the end count.
struct TextPattern: Sendable {
    private enum Part: Equatable {
        case anyText, anyCharacter
        case character(UInt32)
    }

    private let exact: WildcardPattern
    private let collation: Collation
    private var parts: [Part] = []
    private let isPrintableASCII: Bool

    /// - Parameter isBinary: Whether each byte of a value is a character.
    init(_ pattern: String, escape: Unicode.Scalar?, isBinary: Bool, _ collation: Collation) {
        exact = WildcardPattern(pattern, .like(escape: escape), isBinary: isBinary, knowsCase: true)
        self.collation = collation
        isPrintableASCII = pattern.unicodeScalars.allSatisfy(\.value.isPrintableASCII)
        var scalars = pattern.unicodeScalars.makeIterator()
        while let scalar = scalars.next() {
            let escaped = scalar == escape ? scalars.next() : nil
            parts.append(
                escaped.map { .character($0.value) }
                    ?? (scalar == "%" ? .anyText : scalar == "_" ? .anyCharacter : .character(scalar.value)))
        }
    }

    /// Nil if the result depends on rules of the collation that are not known.
    func matches(_ value: UnsafeRawBufferPointer) -> Bool? {
        if exact.matches(value) { return true }
        switch collation {
        case .binary: return false
        case .baseLetters: return matches(value) { BaseLetters.of($0) == BaseLetters.of($1) }
        case .other(let readings, _): return matches(value, by: readings.mayBeEqual) ? nil : false
        case .irregular: return nil
        }
    }

    private func matches(_ value: UnsafeRawBufferPointer, by isEqual: (UInt32, UInt32) -> Bool) -> Bool {
        if isPrintableASCII, value.allSatisfy({ UInt32($0).isPrintableASCII }) { return exact.matches(value, ignoringCase: true) }
        var (text, index) = (CodePoints(value), 0)
        // The part after the last `%`, and the rest of the text with which it was last tried.
        var retry: (index: Int, text: CodePoints)?
        while text.offset < value.count {
            let part = index < parts.count ? parts[index] : nil
            index += 1
            if part == .anyText {
                retry = (index, text)
                continue
            }
            let character = text.next() ?? 0
            if part == .anyCharacter { continue }
            if case .character(let wanted) = part, isEqual(wanted, character) { continue }
            _ = retry?.text.next()
            guard let retry else { return false }
            (index, text) = retry
        }
        return parts[index...].allSatisfy { $0 == .anyText }
    }
}
