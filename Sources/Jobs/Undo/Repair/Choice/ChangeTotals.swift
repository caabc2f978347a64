import Common

/// The rows that some transactions have changed, by table and statement.
struct ChangeTotals {
    struct Part {
        /// With the columns of all transactions.
        var kind: Candidate.Kind
        var rowCount: UInt64
        /// Whether it has the other columns of rows that are chosen.
        var isOfChosenRows = false

        /// Whether another part has the same table and statement.
        func isAlike(_ other: Part) -> Bool { kind.table == other.kind.table && kind.statement == other.kind.statement }
    }

    /// By their kinds without columns.
    private var known: [Candidate.Kind: Part] = [:]

    /// Sorted by table and statement.
    var parts: [Part] { known.values.sorted { ($0.kind.table, $0.kind.statement) < ($1.kind.table, $1.kind.statement) } }

    private static func key(_ kind: Candidate.Kind) -> Candidate.Kind { Candidate.Kind(table: kind.table, statement: kind.statement) }

    mutating func add(_ transaction: Candidate) {
        for change in transaction.changes {
            var part = known[Self.key(change.kind)] ?? Part(kind: change.kind, rowCount: 0)
            let columns = part.kind.columns
            part.kind.columns += change.kind.columns.filter { !columns.contains($0) }
            part.rowCount += change.rowCount
            known[Self.key(change.kind)] = part
        }
    }

    func hasTable(_ table: TableName) -> Bool { known.keys.contains { $0.table == table } }

    func includes(_ kind: Candidate.Kind) -> Bool {
        known[Self.key(kind)].map { kind.columns.allSatisfy($0.kind.columns.contains) } ?? false
    }

    /// The rows that are not among those of `chosen`. If it has all rows of an UPDATE, the part has the columns that it lacks.
    func parts(besides chosen: ChangeTotals) -> [Part] {
        parts.compactMap { part in
            guard let own = chosen.known[Self.key(part.kind)] else { return part }
            var rest = part
            guard own.rowCount >= part.rowCount else { return Part(kind: part.kind, rowCount: part.rowCount - own.rowCount) }
            rest.kind.columns.removeAll(where: own.kind.columns.contains)
            rest.isOfChosenRows = true
            return rest.kind.columns.isEmpty ? nil : rest
        }
    }
}
