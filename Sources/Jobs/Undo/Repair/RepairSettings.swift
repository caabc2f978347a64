/// The options of `--repair`.
package struct RepairSettings {
    /// The most rows in one transaction, at least 1; nil for one transaction.
    package var partRows: Int? = 5000
    /// Whether rows that were changed since get their old values, too.
    package var overwrites = false
    /// The file for rows that need a decision; nil for a new file in the current folder.
    package var conflictsPath: String?
    /// The URLs of replicas. The repair pauses while one of them lags.
    package var replicas: [String] = []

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
    var overwritten: UInt64 = 0
    /// The row needs a decision.
    var conflicts: UInt64 = 0
    /// The conflicts that `--on-conflict overwrite` can resolve.
    var overwritable: UInt64 = 0
    /// The file that lists the conflicts and the overwritten rows; nil if nothing was written.
    var conflictsPath: String?
}
