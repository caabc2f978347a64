import Common

/// The statement that adds those rows of one table to another whose unique keys are free there.
struct RowMerge {
    let statement: String
    /// The clauses from FROM on that select the other rows as `r`; nil if the table has no unique key.
    let colliding: String?
    /// What LOCK TABLES must name besides the table that is written.
    let locks: [String]

    /// Nil without columns.
    ///
    /// - Parameters:
    ///   - columns: those that both tables have.
    ///   - keys: the columns of the target's unique keys.
    ///   - keyCount: the number of its unique keys, also of those with a prefix or an expression.
    ///   - partitions: only their rows are added; empty for all.
    init?(_ columns: [String], of source: TableName, into target: TableName, keys: [[String]], keyCount: Int = 0, partitions: [String] = [])
    {
        guard !columns.isEmpty else { return nil }
        let keys = keys.filter { $0.allSatisfy(columns.contains) }
        // Under LOCK TABLES, each use of a table needs a name of its own.
        let aliases = keys.indices.map { $0 == 0 ? "p" : "p\($0 + 1)" }
        let taken = zip(keys, aliases).map { key, alias in
            let equal = key.map(SQLText.identifier).map { "\(alias).\($0) = r.\($0)" }.joined(separator: " AND ")
            return "EXISTS (SELECT 1 FROM \(target.quoted) \(alias) WHERE \(equal))"
        }
        let names = partitions.map(SQLText.identifier).joined(separator: ", ")
        let from = "FROM \(source.quoted)\(names.isEmpty ? "" : " PARTITION (\(names))") r"
        let list = columns.map(SQLText.identifier).joined(separator: ", ")
        let free = taken.isEmpty ? "" : " WHERE " + taken.map { "NOT \($0)" }.joined(separator: " AND ")
        let first = "\(target.quoted).\(SQLText.identifier(columns[0]))"
        statement =
            "INSERT INTO \(target.quoted) (\(list)) SELECT \(list) \(from)\(free)"
            + (keyCount > keys.count ? " ON DUPLICATE KEY UPDATE \(first) = \(first)" : "")
        colliding = taken.isEmpty ? nil : "\(from) WHERE \(taken.joined(separator: " OR "))"
        locks = ["\(source.quoted) r READ"] + aliases.map { "\(target.quoted) \($0) READ" }
    }
}
