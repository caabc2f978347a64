import Common

/// A pattern of LIKE: `%` stands for any text, `_` for one character.
struct LikePattern {
    static let maxCharacters = 1024
    /// The cost of one comparison, as a part of ``SQLLimits/maxWorkBytes``.
    static let workBytesPerStep = 8

    private let wildcards: WildcardPattern
    private let ignoresCase: Bool

    /// Nil for a pattern of more than ``maxCharacters``.
    init?(_ pattern: String, escape: Character? = "\\", ignoresCase: Bool = true) {
        let pattern = ignoresCase ? pattern.lowercased() : pattern
        guard pattern.unicodeScalars.count <= Self.maxCharacters else { return nil }
        wildcards = WildcardPattern(pattern, .like(escape: escape?.lowercased().unicodeScalars.first))
        self.ignoresCase = ignoresCase
    }

    /// - Parameters:
    ///   - text: the text to compare with the pattern.
    ///   - steps: the number of comparisons that may still be made. It is reduced by those that were made.
    /// - Returns: nil if there were too few steps.
    func matches(_ text: String, steps: inout Int) -> Bool? {
        Array((ignoresCase ? text.lowercased() : text).utf8).withUnsafeBytes { wildcards.matches($0, steps: &steps) }
    }
}
