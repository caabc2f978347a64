/// The columns of a restored table, followed through the ALTER TABLE statements after the recovery point.
struct ColumnLineage: Hashable {
    struct Column: Hashable {
        var name: String
        /// Its name at the recovery point; nil for a new column.
        let origin: String?
        /// The definition with which it was added, if it is new or was dropped in between.
        var addedAs: String?
    }

    /// In their present order.
    private(set) var columns: [Column]
    /// The restored columns that were dropped, even if they were added again.
    private(set) var dropped: Set<String> = []
    /// The name that each of them had when it was dropped, in lower case.
    private var lastNames: [String: String] = [:]

    init(_ names: [String]) { columns = names.map { Column(name: $0, origin: $0) } }

    /// What has become of a restored column, or has been added in its place.
    func column(from origin: String) -> Column? { columns.first { $0.origin == origin } }

    /// Applies one statement. As in MySQL, a clause names the column that it changes as it was before the statement, and the column after
    /// which it goes as it is afterwards.
    mutating func apply(_ clauses: [ColumnClause]) {
        var moving: [String: Column] = [:]
        columns = columns.compactMap { column in
            guard let clause = clauses.first(where: { $0.old?.lowercased() == column.name.lowercased() }) else { return column }
            guard let name = clause.new else {
                if let origin = column.origin { lastNames[column.name.lowercased()] = origin }
                dropped.formUnion(column.origin.map { [$0] } ?? [])
                return nil
            }
            let renamed = Column(name: name, origin: column.origin, addedAs: column.addedAs)
            if clause.place != nil { moving[name] = renamed }
            return clause.place == nil ? renamed : nil
        }
        for clause in clauses {
            guard let name = clause.new, clause.old == nil || moving[name] != nil else { continue }
            let column =
                moving[name] ?? Column(name: name, origin: lastNames.removeValue(forKey: name.lowercased()), addedAs: clause.definition)
            let index =
                switch clause.place {
                case .first: 0
                case .after(let other): columns.firstIndex { $0.name.lowercased() == other.lowercased() }.map { $0 + 1 } ?? columns.count
                case nil: columns.count
                }
            columns.insert(column, at: index)
        }
    }
}
