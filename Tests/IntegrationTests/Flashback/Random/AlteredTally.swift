/// Counts the altered tables whose changes were undone or refused.
struct AlteredTally: RandomRunTally {
    enum Outcome: Equatable {
        case exact
        /// With the reason.
        case refused(String)
        /// With what is wrong.
        case wrong(String)
    }

    private struct Entry {
        let outcome: Outcome
        let way: AlteredBatch.Way
        let traits: Set<AlteredCase.Trait>
    }

    private var entries: [Entry] = []

    var count: Int { entries.count }
    var exactCount: Int { entries.count { $0.outcome == .exact } }
    var refusedCount: Int { reasons.count }
    private var reasons: [String] { entries.compactMap { if case .refused(let reason) = $0.outcome { reason } else { nil } } }

    mutating func note(_ outcome: Outcome, _ way: AlteredBatch.Way, traits: Set<AlteredCase.Trait>) {
        entries.append(Entry(outcome: outcome, way: way, traits: traits))
    }

    static func += (tally: inout AlteredTally, other: AlteredTally) { tally.entries += other.entries }

    /// The part of the tables that were undone in one way.
    subscript(way: AlteredBatch.Way) -> AlteredTally { part { $0.way == way } }
    /// The part of the tables that have a trait.
    subscript(trait: AlteredCase.Trait) -> AlteredTally { part { $0.traits.contains(trait) } }

    private func part(_ isIncluded: (Entry) -> Bool) -> AlteredTally {
        var part = self
        part.entries = entries.filter(isIncluded)
        return part
    }

    var summary: String {
        "\(count) tables, \(exactCount) undone exactly (\(exactCount * 100 / max(count, 1)) %), \(refusedCount) refused, "
            + "\(count - exactCount - refusedCount) wrong"
    }

    var text: String {
        let ways = AlteredBatch.Way.allCases.map { ($0.rawValue, self[$0]) }
        return ([summary] + ways.filter { $1.count > 0 }.map { "  \($0): \($1.summary)" }).joined(separator: "\n")
    }

    /// The counts for each trait, and for each kind of refusal.
    var details: String {
        let traits = AlteredCase.Trait.allCases.filter { self[$0].count > 0 }.map { "  \($0.rawValue): \(self[$0].summary)" }
        // A kind is the beginning of a reason, without its names and values.
        let kinds = reasons.map { reason in
            reason.replacing("b`c", with: "").replacing(/(?s)the value .* in (the|a) row( with \S+)?/, with: "a value")
                .replacing(/`[^`]*`(\.`[^`]*`)?|mysql:\S+/, with: "…").replacing(/(?s): .*/, with: "")
        }
        let counts = Dictionary(kinds.map { ($0, 1) }, uniquingKeysWith: +).sorted { ($1.value, $0.key) < ($0.value, $1.key) }
        return (traits + counts.prefix(12).map { "  refused \($0.value) times: \($0.key)" }).joined(separator: "\n")
    }
}
