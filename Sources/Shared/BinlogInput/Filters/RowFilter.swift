import Common

/// The row changes and statements that are selected in the selected transactions: `--database`, `--table`, `--type`, `--where`,
/// `--changed`, `--became`, `--thread`, `--exclude-database` and `--exclude-table`.
package struct RowFilter: Sendable {
    package var databases: [Glob] = []
    /// Compared with `table`, or with `database.table` if the pattern has a dot.
    package var tables: [TablePattern] = [] { didSet { tableIndex = TablePatternIndex(tables) } }
    /// Like ``databases`` and ``tables``, but names that match are left out.
    package var excludedDatabases: [Glob] = []
    package var excludedTables: [TablePattern] = [] { didSet { excludedTableIndex = TablePatternIndex(excludedTables) } }
    private(set) var tableIndex: TablePatternIndex
    private(set) var excludedTableIndex: TablePatternIndex = TablePatternIndex([])
    /// Empty for all.
    package var changes: Set<ChangeKind> = []
    /// All of them must match one of a row's images.
    package var conditions: [RowCondition] = []
    /// The connections whose changes are selected; empty for all.
    package var threads: Set<UInt64> = []
    /// Whether messages must not have values of the input.
    package var hidesValues = false
    /// Shared by all copies of the filter.
    package let sightings = FilterMatches()

    package init(
        databases: [Glob] = [], tables: [TablePattern] = [], changes: Set<ChangeKind> = [], conditions: [RowCondition] = []
    ) {
        tableIndex = TablePatternIndex(tables)
        self.databases = databases
        self.tables = tables
        self.changes = changes
        self.conditions = conditions
    }

    /// Whether it selects some changes of a table, and not others.
    package var selectsRows: Bool { !changes.isEmpty || !conditions.isEmpty }

    /// Whether everything is selected.
    package var isEmpty: Bool {
        databases.isEmpty && tables.isEmpty && excludedDatabases.isEmpty && excludedTables.isEmpty && changes.isEmpty
            && conditions.isEmpty && threads.isEmpty
    }

    /// The options that gave the ``conditions``, for messages.
    package var conditionOptions: String {
        conditions.isEmpty ? "--where" : Set(conditions.map(\.option)).sorted(by: >).joined(separator: " with ")
    }

    /// Why `--thread` cannot be decided for rows.
    package static let unknownThread =
        "the binlog has no thread id for these rows, which --thread requires (MariaDB logs it since 11.5); select them with --gtid, "
        + "--since or --changed instead"

    /// Why `--thread` cannot be decided for rows that a replica has logged.
    package static let replicatedThread: String =
        "this server applied these rows as a replica and did not log their thread id, which --thread requires; read the binlog of the "
        + "originating server or of a node that replicated from it, exclude the rows with --since or --server-id, or use --gtid instead"

    /// Whether the changes of a connection are selected.
    package func wants(thread: UInt64) -> Bool {
        guard !threads.isEmpty else { return true }
        guard threads.contains(thread) else { return false }
        sightings.noteThread()
        return true
    }

    package func wants(database: String, table: String) -> Bool {
        guard !excludes(database: database.utf8), !excludes(database: database, table: table) else { return false }
        guard databases.isEmpty || databases.contains(where: { $0.matches(database.utf8) }) else { return false }
        return tables.isEmpty || !tableIndex.matching(database: database, table: table).isEmpty
    }

    /// Whether changes in a database are selected, as far as its name shows.
    package func wants(database: some Collection<UInt8>) -> Bool {
        !excludes(database: database) && (databases.isEmpty || databases.contains { $0.matches(database) })
    }

    /// Whether `--exclude-database` leaves a database out.
    package func excludes(database: some Collection<UInt8>) -> Bool { excludedDatabases.contains { $0.matches(database) } }

    /// Whether `--exclude-table` leaves a table out.
    package func excludes(database: String, table: String) -> Bool {
        !excludedTables.isEmpty && !excludedTableIndex.matching(database: database, table: table).isEmpty
    }

    package func wants(_ kind: ChangeKind) -> Bool {
        guard !changes.isEmpty else { return true }
        guard changes.contains(kind) else { return false }
        sightings.noteKind()
        return true
    }

    /// Whether a statement is selected by its kind and by the database in which it was executed. For the options that leave out changes,
    /// see ``exclusion(of:_:)``.
    package func wants(statement kind: ChangeKind, database: RawSpan) -> Bool {
        guard wants(kind), tables.isEmpty, conditions.isEmpty else { return false }
        guard !databases.isEmpty else { return true }
        let name = database.array
        let isWanted = databases.contains { $0.matches(name) }
        if isWanted { sightings.take(defined: [(database.string, "")], of: self) }
        return isWanted
    }
}
