import Common

/// The statement that adds those rows of one table to another whose unique keys are free there.
struct RowMerge {
    /// The clause that reads the source as `r`.
    let from: String
    /// The condition that a row of the target has a key of `r`; nil if the table has no unique key.
    let isTaken: String?
    /// Further conditions for the rows that are added.
    var conditions: [String] = []
    /// What LOCK TABLES must name besides the table that is written.
    var locks: [String]

    private let head: String
    private let tail: String

    /// Nil without columns.
    ///
    /// - Parameters:
    ///   - columns: those that both tables have, each with its name in the source and in the target.
    ///   - keys: the columns of the target's unique keys.
    ///   - keyCount: the number of its unique keys, also of those with a prefix or an expression.
    ///   - partitions: only their rows are added; empty for all.
    init?(
        _ columns: [(source: String, target: String)], of source: TableName, into target: TableName, keys: [[String]], keyCount: Int = 0,
        partitions: [String] = []
    ) {
        guard !columns.isEmpty else { return nil }
        let keys = keys.filter { $0.allSatisfy(columns.map(\.target).contains) }
        // Under LOCK TABLES, each use of a table needs a name of its own.
        let aliases = keys.indices.map { $0 == 0 ? "p" : "p\($0 + 1)" }
        let taken = zip(keys, aliases).map { key, alias in
            let equal = columns.filter { key.contains($0.target) }.map {
                "\(alias).\(SQLText.identifier($0.target)) = r.\(SQLText.identifier($0.source))"
            }
            return "EXISTS (SELECT 1 FROM \(target.quoted) \(alias) WHERE \(equal.joined(separator: " AND ")))"
        }
        func list(_ names: [String]) -> String { names.map(SQLText.identifier).joined(separator: ", ") }
        from = "FROM \(source.quoted)\(partitions.isEmpty ? "" : " PARTITION (\(list(partitions)))") r"
        isTaken = taken.isEmpty ? nil : taken.joined(separator: " OR ")
        head = "INSERT INTO \(target.quoted) (\(list(columns.map(\.target)))) SELECT \(list(columns.map(\.source)))"
        let first = "\(target.quoted).\(SQLText.identifier(columns[0].target))"
        tail = keyCount > keys.count ? " ON DUPLICATE KEY UPDATE \(first) = \(first)" : ""
        locks = ["\(source.quoted) r READ"] + aliases.map { "\(target.quoted) \($0) READ" }
    }

    var statement: String { "\(head) \(free)\(tail)" }

    /// The clauses from FROM on that select the rows which are added.
    var free: String {
        let all = (isTaken.map { ["NOT (\($0))"] } ?? []) + conditions
        return from + (all.isEmpty ? "" : " WHERE " + all.joined(separator: " AND "))
    }

    /// The clauses from FROM on that select the rows whose keys are taken; nil if the table has no unique key.
    var colliding: String? { isTaken.map { "\(from) WHERE \($0)" } }
}
