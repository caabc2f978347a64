import Common

/// A name that matches nothing, and may be a typing mistake.
///
///     Misspelling("shop.oders").mayMean("shop.orders")   // true
///     Misspelling("shop.log").mayMean("shop.blog")       // false
///
/// A command is refused for such a mistake, so the rule is narrower than that for the advice "did you mean".
struct Misspelling {
    /// Shorter names that differ in one letter are often different words, such as `cart` and `card`.
    private static let minLettersForSubstitution: Int = 5

    /// The database, if there is one, and the table, in lower case.
    private let parts: [String]

    /// - Parameter text: `name` or `database.table`.
    init(_ text: String) { parts = Self.parts(of: text.filter { $0 != "`" }) }

    /// - Parameter name: a database, or `database.table`.
    func mayMean(_ name: String) -> Bool {
        let others = Self.parts(of: name)
        return parts.count <= others.count && zip(parts.reversed(), others.reversed()).allSatisfy { Self.isClose($0, to: $1) }
    }

    private static func parts(of name: String) -> [String] {
        name.lowercased().split(separator: ".", maxSplits: 1, omittingEmptySubsequences: false).map { String($0).asTyped }
    }

    private static func isClose(_ typed: String, to name: String) -> Bool {
        if Glob(typed.replacing("%", with: "*")).matches(name.utf8) { return true }
        // Shards such as log_1 and log_2 are no mistake, and the first letter is rarely mistyped.
        guard typed.first == name.first, typed.filter({ !$0.isNumber }) != name.filter({ !$0.isNumber }) else { return false }
        let start = zip(typed, name).prefix { $0 == $1 }.count
        let end = zip(typed.dropFirst(start).reversed(), name.dropFirst(start).reversed()).prefix { $0 == $1 }.count
        let (one, other) = (String(typed.dropFirst(start).dropLast(end)), String(name.dropFirst(start).dropLast(end)))
        switch (one.count, other.count) {
        case (0, 1), (1, 0): return true
        case (1, 1): return typed.count >= minLettersForSubstitution
        case (2, 2): return one == String(other.reversed())
        default: return end == 0 && [["", "es"], ["ies", "y"]].contains([one, other].sorted())
        }
    }
}
