/// Statements that are kept, although they came after changes to be undone.
struct KeptStatements {
    private static let maxShown = 3

    /// The first ones that may have changed the same tables, and the number of all of these.
    private var related: [String] = []
    private var relatedCount = 0
    /// The first one that changed rows of other tables.
    private var other: String?
    /// What was reported as assumed about statements that the filters leave out: see ``StatementReach``.
    var assumptions: Set<String> = []
    /// Whether one of them has caused a refusal.
    var isRefused: Bool = false

    /// Whether the next one is reported with its text.
    func hasRoom(isRelated: Bool) -> Bool { isRelated ? related.count < Self.maxShown : other == nil }

    /// - Parameters:
    ///   - statement: its text and its place; nil if it is only counted.
    ///   - isRelated: Whether it may have changed a table in which something is undone.
    mutating func take(_ statement: String?, isRelated: Bool) {
        if isRelated { relatedCount += 1 }
        guard let statement else { return }
        if isRelated { related.append(statement) } else { other = statement }
    }

    var warnings: [String] {
        var warnings: [String] = []
        if !related.isEmpty {
            let rest = relatedCount > related.count ? "; and \(relatedCount - related.count) more" : ""
            warnings.append(
                "later statements are not undone, and may have changed the same rows or their tables: "
                    + related.joined(separator: "; ") + rest)
        }
        if let other {
            warnings.append(
                "later statements that changed rows of other tables are not undone (first: \(other)): it is unknown whether they "
                    + "changed the same rows through triggers or foreign keys")
        }
        return warnings
    }
}
