import Common

/// Finds the statements that a ``DefinitionLog`` can skip, because they concern only tables that are not selected. The definitions of
/// other tables would otherwise fill its history, and then nothing would be known about the selected tables either.
///
/// A skipped statement matters after all if its table is later connected with a selected one, for example by a RENAME. The log must then be
/// read again without a sieve.
package struct DefinitionSieve: Sendable {
    /// So many statements are never skipped. They take little time, and most logs are then read only once.
    package static let unsiftedCount: Int = 1000

    private var rows: RowFilter
    private var count = 0
    private var hasSkipped = false
    /// Whether a statement may have connected a selected table with another one. No statement is skipped after that.
    private var isConnected = false

    /// Returns nil if the filter needs all statements. Exclusions are checked against the names of all tables.
    package init?(selecting rows: RowFilter) {
        guard !rows.tables.isEmpty || !rows.databases.isEmpty, rows.excludedTables.isEmpty, rows.excludedDatabases.isEmpty else {
            return nil
        }
        self.rows = rows
        // Any table of a selected database shows that the name of the database is right.
        if !rows.databases.isEmpty { self.rows.tables = [] }
    }

    /// Whether the history of a selected table may depend on a statement that was skipped.
    var hasSkippedTooMuch: Bool { hasSkipped && isConnected }

    /// Takes the next isolated statement, and returns whether to skip it.
    mutating func skips(_ definition: IsolatedDefinition) -> Bool {
        count += 1
        guard count > Self.unsiftedCount, !isConnected, !definition.mayBeSelected(by: rows) else { return false }
        hasSkipped = true
        return true
    }

    /// Takes a statement that is not isolated.
    mutating func take(_ statement: TableStatement, of query: borrowing QueryEvent) {
        let areSelected = statement.tables.map { rows.mayInclude(database: $0.database, table: $0.table) }
        guard areSelected.contains(true) else { return }
        // The tables of a CREATE TABLE do not include the one after LIKE.
        if areSelected.contains(false) || Self.names(in: query).contains(where: { $0.table.inLowercase == "like" }) { isConnected = true }
    }

    /// Takes the statement of a ``CopyTrigger``. A table without a database may be in any database that the statement names.
    mutating func take(trigger query: borrowing QueryEvent) {
        let names = Self.names(in: query)
        for database in Set(names.map(\.database) + [query.database.string]) {
            if names.contains(where: { rows.mayInclude(database: database, table: $0.table) }) { isConnected = true }
        }
    }

    private static func names(in query: borrowing QueryEvent) -> [QueryEvent.Name] {
        var names: [QueryEvent.Name] = []
        query.forEachName { names.append($0) }
        return names
    }
}
