/// The options of `--repair`.
package struct RepairSettings {
    /// The most rows in one transaction, at least 1; nil for one transaction.
    package var partRows: Int? = 5000
    /// Whether ``partRows`` also limits the rows of a table without a key that one scan finds. It does if the user has chosen the number.
    package var limitsScans = false
    /// Whether rows that were changed since get their old values, too.
    package var overwrites = false
    /// The file for rows that need a decision; nil for a new file in the current folder.
    package var conflictsPath: String?
    /// The URLs of replicas. The repair pauses while one of them lags.
    package var replicas: [String] = []
    package var columns: ColumnChoice = ColumnChoice()
    package var triggers: TriggerRule = .keep
    /// Whether the user has said that all stays which the filters cut off from the chosen transactions.
    package var excludesRest = false

    package init() {}
}

/// What a repair has done, or will do: numbers of row changes.
struct RepairCounts {
    /// The row was as the change left it.
    var unchanged: UInt64 = 0
    /// The row was changed since, in other columns.
    var changedElsewhere: UInt64 = 0
    /// The row had its old values already.
    var alreadyOld: UInt64 = 0
    /// An earlier run has undone the change.
    var remembered: UInt64 = 0
    /// Rollback SQL has undone the change.
    var rolledBack: UInt64 = 0
    var overwritten: UInt64 = 0
    /// A trigger has made the change, and it stays.
    var ofTriggers: UInt64 = 0
    /// The row needs a decision.
    var conflicts: UInt64 = 0
    /// The conflicts that `--on-conflict overwrite` can resolve.
    var overwritable: UInt64 = 0
    /// The file that lists the conflicts and the overwritten rows; nil if nothing was written.
    var conflictsPath: String?
    /// The conflicts that one column causes alone, in rows whose other wrong columns could be repaired. The key is `db.table.column`.
    var conflictsByColumn: [String: UInt64] = [:]

    var repaired: UInt64 { unchanged + changedElsewhere + overwritten }

    /// The column that causes at least half of the conflicts alone.
    var conflictingColumn: (name: String, count: UInt64)? {
        conflictsByColumn.max { ($0.value, $1.key) < ($1.value, $0.key) }.flatMap { 2 * $0.value >= conflicts ? ($0.key, $0.value) : nil }
    }
}
