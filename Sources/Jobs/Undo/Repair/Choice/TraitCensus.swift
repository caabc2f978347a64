import Common
import Glibc

/// When something has occurred among the selected transactions.
struct Occurrences {
    /// Fewer are not evidence of anything.
    static let minCount = 4
    /// The natural logarithm of the odds against so late a beginning by chance.
    private static let minSurprise = 12.0

    private(set) var count = 0
    /// Of their ``Candidate/number``s. Those count from the end.
    private var (highest, sum) = (0, 0)

    mutating func add(_ transaction: Candidate) {
        (count, highest, sum) = (count + 1, max(highest, transaction.number), sum + transaction.number)
    }

    /// How unlikely they are if nothing has changed during the selection: they begin late, or become more frequent. 0 if they are likely.
    func surprise(among total: UInt64) -> Double {
        guard count >= Self.minCount else { return 0 }
        let (count, total) = (Double(count), Double(total))
        let beginning = -count * log(Double(highest + 1) / total)
        // The mean of evenly spread places is normal, with a variance of 1 / (12 × count).
        let shift = max(0, 0.5 - (Double(sum) / count + 0.5) / total)
        let surprise = max(beginning, 6 * count * shift * shift)
        return surprise >= Self.minSurprise ? surprise : 0
    }
}

/// Finds the ``Candidate/Trait``s that deserve a line of their own.
struct TraitCensus {
    private struct Column: Hashable {
        var table: TableName
        var name: String
    }

    /// If there are more, the rare ones are forgotten.
    private static let maxTraits = 4096
    /// A column with up to so many usual values, such as a state, gets a line for each.
    private static let maxStates = 8

    private var traits: [Candidate.Trait: Occurrences] = [:]
    private var columns: [Column: Int] = [:]
    /// How many new traits are ignored, because the last search for rare ones has freed too little.
    private var ignoredCount = 0
    private var surprises: [Candidate.Trait: Double] = [:]
    private var states: Set<Candidate.Trait> = []

    mutating func add(_ transaction: Candidate) {
        for change in transaction.changes {
            for name in change.kind.columns { columns[Column(table: change.kind.table, name: name), default: 0] += 1 }
        }
        for trait in transaction.traits {
            if traits.count >= Self.maxTraits, traits[trait] == nil {
                ignoredCount -= 1
                guard ignoredCount < 0 else { continue }
                traits = traits.filter { $0.value.count >= Occurrences.minCount }
                ignoredCount = traits.count
            }
            traits[trait, default: Occurrences()].add(transaction)
        }
    }

    /// Ends the counting.
    mutating func finish(total: UInt64) {
        traits = traits.filter { $0.value.count >= Occurrences.minCount }
        surprises = traits.mapValues { $0.surprise(among: total) }.filter { $0.value > 0 }
        for (column, usual) in Dictionary(grouping: traits, by: { Column(table: $0.key.table, name: $0.key.column) }) {
            let covered = usual.reduce(0) { $0 + $1.value.count }
            if (2...Self.maxStates).contains(usual.count), 10 * covered >= 9 * columns[column, default: 0] {
                states.formUnion(usual.map(\.key))
            }
        }
    }

    /// The trait that looks most like damage: one that is new, or that empties a column. Nil if the transaction has none.
    func suspect(in transaction: Candidate) -> Candidate.Trait? {
        transaction.traits.filter { surprises[$0] != nil }.max { surprises[$0, default: 0] < surprises[$1, default: 0] }
            ?? transaction.traits.first { $0.isEmptying && traits[$0] != nil }
    }

    /// The value that the transaction has given to a column with few values; nil if there is none.
    func state(in transaction: Candidate) -> Candidate.Trait? { transaction.traits.first(where: states.contains) }
}
