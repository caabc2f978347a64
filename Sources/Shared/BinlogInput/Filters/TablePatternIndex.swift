/// The patterns of `--table`, which may be thousands. Those without a wildcard in the table's name are found by that name.
struct TablePatternIndex: Sendable {
    private var named: [String: [TablePattern]] = [:]
    private var others: [TablePattern] = []

    init(_ patterns: [TablePattern]) {
        for pattern in patterns {
            if let name = pattern.plainName { named[name, default: []].append(pattern) } else { others.append(pattern) }
        }
    }

    /// The patterns that match a table, in any order.
    func matching(database: String, table: String) -> [TablePattern] {
        [named[table, default: []], others].flatMap { $0.filter { $0.matches(database: database, table: table) } }
    }
}
