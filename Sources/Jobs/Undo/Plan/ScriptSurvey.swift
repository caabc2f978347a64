import Common

/// What rollback SQL does to each table. The script's guards are made from it, and are written before its first statement.
struct ScriptSurvey {
    /// What is undone in one table.
    struct Table: Hashable {
        /// The columns that statements may name. A name can occur with several definitions.
        var columns: Set<TableMapEvent.Column> = []
        var keyColumns: Set<String> = []
        /// The kinds of the original changes.
        var kinds: Set<RowsEvent.Action> = []
        /// The kinds that were made with foreign_key_checks=0.
        var uncheckedKinds: Set<RowsEvent.Action> = []
        /// The columns that UPDATEs have changed.
        var changedColumns: Set<String> = []
        /// Whether the binlog may have UPDATEs of it together with their cascades.
        var hasLoggedCascades = false
        /// Whether some rows are found by all their columns.
        var lacksKey: Bool = false
        /// The columns that the table is known to have, if INSERTs are undone.
        var insertedColumns: Set<String> = []
        /// For FLOAT and DOUBLE columns: how many decimals the restored values need, if they need any.
        var decimals: [String: Int] = [:]
        /// False only if the table could not roll back when it was changed, and each of its transactions has one row. A single statement
        /// for a single row changes all or nothing, even if the script is cut off or the server rejects a value.
        var needsRollback: Bool = false
        /// The tables that were changed by the same statements, if these had the flag for referenced tables.
        var companions: Set<TableName> = []

        /// The columns of the primary key that UPDATEs have changed.
        var changedKey: Set<String> { changedColumns.intersection(keyColumns) }

        /// Whether a statement sets or compares a column.
        func names(_ column: TableMapEvent.Column) -> Bool {
            lacksKey || kinds.contains(.insert) || assigns(column) || column.name.map(keyColumns.contains) == true
        }

        /// Whether a statement gives a column a value.
        func assigns(_ column: TableMapEvent.Column) -> Bool {
            kinds.contains(.delete) || column.name.map(changedColumns.contains) == true || kinds.contains(.update) && column.mayBeStamp
        }

        mutating func formUnion(_ other: Table) {
            columns.share(other.columns)
            keyColumns.share(other.keyColumns)
            kinds.formUnion(other.kinds)
            uncheckedKinds.formUnion(other.uncheckedKinds)
            changedColumns.formUnion(other.changedColumns)
            hasLoggedCascades = hasLoggedCascades || other.hasLoggedCascades
            lacksKey = lacksKey || other.lacksKey
            insertedColumns.share(other.insertedColumns)
            decimals.merge(other.decimals, uniquingKeysWith: max)
            needsRollback = needsRollback || other.needsRollback
            companions.formUnion(other.companions)
        }
    }

    var tables: [TableName: Table] = [:]
    /// The tables with undone INSERTs to which a foreign key of the schema refers.
    var parents: Set<TableName> = []
    /// The tables that an unknown foreign key referenced before some table was dropped. If no key references one today, that table had it.
    var doubtfulParents: Set<TableName> = []
    /// The tables with DELETEs whose flag shows a foreign key that neither the log nor a schema knows. It may have been dropped since.
    var flaggedParents: Set<TableName> = []
    /// For tables without a key: conditions that all find a row if the script has run before. See ``RestoredRows``.
    var restoredRows: [TableName: [String]] = [:]
    /// For tables that were written with foreign_key_checks=0: the rows that do not count as children of a row that the script deletes.
    var ownRows: [TableName: (condition: String, maxCount: Int?)] = [:]
    /// Whether a table had no column names when it was surveyed.
    var lacksNames = false
    var updatedRowCount: UInt64 = 0

    mutating func formUnion(_ other: ScriptSurvey) {
        for (name, table) in other.tables { tables[name, default: Table()].formUnion(table) }
        lacksNames = lacksNames || other.lacksNames
        updatedRowCount += other.updatedRowCount
    }
}

extension Set {
    /// Like `formUnion`, but a set that is empty or equal needs no memory of its own.
    fileprivate mutating func share(_ other: Set) { if isEmpty { self = other } else if self != other { formUnion(other) } }
}

extension TableMapEvent.Column {
    /// Whether its type allows ON UPDATE CURRENT_TIMESTAMP. Each UPDATE of rollback SQL sets such a column.
    var mayBeStamp: Bool { isTimestamp || [.dateTime, .dateTime2].contains(type) }
}
