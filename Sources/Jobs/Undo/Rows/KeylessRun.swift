import LogFormat

/// Consecutive changes of a table without a key that one statement can undo.
///
/// A statement changes each row once. So a run ends before a change whose row may exist only after the run.
struct KeylessRun {
    private(set) var count = 0
    private var last: RowChanges.Source
    /// The rows that the undo of earlier statements of the log restores.
    private var restored: Set<Chain> = []
    /// Those of the last statement. They do not end the run: after `SET n=n+1`, the new values of a row are the old ones of another row.
    private var pending: [Chain] = []

    init(_ first: RowChanges.Change) {
        last = first.source
        record(first)
    }

    /// Adds the next change of the table.
    ///
    /// - Returns: False if the run ends before it.
    mutating func add(_ change: RowChanges.Change) -> Bool {
        guard last.canShareStatement(with: change.source) else { return false }
        if change.source.statement != last.statement {
            restored.formUnion(pending)
            pending.removeAll(keepingCapacity: true)
        }
        guard !restored.contains(change.key) else { return false }
        record(change)
        return true
    }

    private mutating func record(_ change: RowChanges.Change) {
        count += 1
        last = change.source
        if change.key != change.oldKey { pending.append(change.oldKey) }
    }
}
