import Common
import Job

/// The columns that a repair puts back: `--column` and `--exclude-column`. A name is `column`, `table.column` or `db.table.column`.
package struct ColumnChoice: Sendable {
    /// Stands for every column.
    static let all = "*"

    /// Empty for all. Otherwise only UPDATEs are undone.
    package var included: [String] = []
    package var excluded: [String] = []

    package init() {}

    var isEmpty: Bool { included.isEmpty && excluded.isEmpty }

    static func name(of column: String, in table: TableName) -> String { "\(table.database).\(table.table).\(column)" }

    /// Whether a typed name means a column.
    static func matches(_ name: String, _ column: String, of table: TableName) -> Bool {
        let typed = name.lowercased().filter { $0 != "`" }
        return [column, "\(table.table).\(column)", self.name(of: column, in: table)].contains { $0.lowercased() == typed }
    }

    /// Whether `--column` has the column by its name.
    func names(_ column: String, of table: TableName) -> Bool { included.contains { Self.matches($0, column, of: table) } }

    func excludes(_ column: String, of table: TableName) -> Bool { excluded.contains { Self.matches($0, column, of: table) } }

    func wants(_ column: String, of table: TableName) -> Bool {
        !excludes(column, of: table) && (included.isEmpty || included.contains(Self.all) || names(column, of: table))
    }

    /// - Parameter tables: The selected tables, with their columns.
    /// - Throws: `usage` for a name that none of them has. The exit code must not say that a misspelt column is repaired, or was spared.
    func check(against tables: [TableName: Set<String>]) throws(ToolError) {
        for (option, names) in [("--column", included), ("--exclude-column", excluded)] {
            for name in names where name != Self.all {
                guard !tables.contains(where: { table, columns in columns.contains { Self.matches(name, $0, of: table) } }) else {
                    continue
                }
                throw ToolError(
                    .usage, file: option, "no selected table has a column '\(name)'",
                    hint: "available columns: \(Wording.list(Set(tables.values.joined())))")
            }
        }
    }
}
