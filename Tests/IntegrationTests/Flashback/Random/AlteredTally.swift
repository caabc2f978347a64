/// Counts the altered tables whose changes were undone or refused.
struct AlteredTally {
    /// The reasons of refusals, without names.
    private static let reasons = [
        " does not name the columns", " does not show which columns", " still exists: ", " is gone: ", " has changed since then, ",
        " has another position today", " was added, and new rows get another value in it", " does not accept NULL today",
        " today, which only sql output takes into account",
    ]

    /// Tables with other columns than the test expects, because the server refused a statement.
    var unreadable = 0
    /// Wrong results, with the statements that lead to them.
    var wrong: [String] = []
    private(set) var exact: [AlteredBatch.Way: Int] = [:]
    private(set) var refused: [AlteredBatch.Way: [String: Int]] = [:]

    var exactCount: Int { exact.values.reduce(0, +) }
    var refusedCount: Int { refused.values.reduce(0) { $0 + $1.values.reduce(0, +) } }
    var count: Int { exactCount + refusedCount + unreadable }

    mutating func noteExact(_ way: AlteredBatch.Way) { exact[way, default: 0] += 1 }

    mutating func noteRefused(_ way: AlteredBatch.Way, _ reason: String) {
        let kind = Self.reasons.first { reason.contains($0) } ?? reason
        refused[way, default: [:]][kind, default: 0] += 1
    }

    static func += (tally: inout AlteredTally, other: AlteredTally) {
        tally.unreadable += other.unreadable
        tally.wrong += other.wrong
        tally.exact.merge(other.exact, uniquingKeysWith: +)
        tally.refused.merge(other.refused) { $0.merging($1, uniquingKeysWith: +) }
    }

    var text: String {
        var lines = ["\(count) tables: \(exactCount) undone exactly, \(refusedCount) refused, \(unreadable) not compared"]
        for way in AlteredBatch.Way.allCases {
            let refusals = (refused[way] ?? [:]).sorted { $0.key < $1.key }.map { "\($0.value) ×\($0.key)…" }
            lines.append("  \(way.rawValue): \(exact[way] ?? 0) exactly; refused: \(refusals.joined(separator: "; "))")
        }
        return lines.joined(separator: "\n")
    }
}
