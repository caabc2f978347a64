/// Computes the rows that an undo may leave, and whether it has a reason to stop.
///
/// The model knows only the rows that the server showed after each statement. It reads no binlog, so it also sees what a binlog hides.
struct BusyModel {
    /// The changes of each statement.
    typealias Transaction = [[BusyChange]]

    /// Rows after an undo, and the rows whose changes it has left out.
    struct Outcome: Hashable {
        var rows: BusyRows
        var skipped: Set<BusyRowID> = []
    }

    let test: BusyCase
    let accident: [Transaction]
    /// What the application has changed since.
    let later: [BusyChange]
    /// The rows just before the undo.
    let present: BusyRows

    private var mistakes: [BusyChange] { accident.flatMap { $0.joined() } }

    // MARK: - SQL and binlog output

    /// The rows after none, one, and more transactions are undone, from the last one up to the first that cannot be undone.
    private var stages: [BusyRows] {
        var stages = [present]
        for transaction in accident.reversed() {
            guard let rows = undo(transaction, in: stages[stages.count - 1]) else { break }
            stages.append(rows)
        }
        return stages
    }

    /// The rows after the whole undo; nil if it would destroy a later write.
    var undone: BusyRows? { stages.dropFirst(accident.count).first(where: isConsistent) }

    /// Whether a stop may leave these rows.
    func allowsStop(at rows: BusyRows) -> Bool { stages.prefix(accident.count).contains(rows) && isConsistent(rows) }

    /// Why a form may stop; nil if it must finish.
    func obstacle(to form: BusyForm) -> BusyObstacle? {
        if mayHaveCascaded(for: form) { return .cascade }
        guard form != .repair else { return nil }
        if undone == nil { return .conflict }
        if mistakes.contains(where: isDisputed) { return .laterWrite }
        if mayCascadeAgain(for: form) { return .cascade }
        if form == .sql, let trigger = test.trigger,
            mistakes.contains(where: { ($0.row.table, $0.undoEvent) == (trigger.table, trigger.event) })
        {
            return .trigger
        }
        // Row events cannot compare single columns.
        return form == .binlog && mistakes.contains { mistake in later.contains { $0.row == mistake.row } } ? .laterWrite : nil
    }

    /// Whether children may have changed without a trace in the binlog.
    private func mayHaveCascaded(for form: BusyForm) -> Bool {
        // MariaDB maps the children at each UPDATE of a parent. Only a schema shows which columns they refer to.
        if test.server == .mariadb, form == .binlog, !test.hasSchema, test.foreignKey?.onUpdate ?? .restrict != .restrict,
            mistakes.contains(where: { $0.row.table == .parent && $0.event == .update })
        {
            return true
        }
        return test.hidesCascades && reachesChildren(for: form) { $0.event == .delete }
    }

    /// Whether the undo's own statements may change children. Only `--repair` can look for them.
    private func mayCascadeAgain(for form: BusyForm) -> Bool {
        // MariaDB's binlog does not show whether a table has children.
        if test.server == .mariadb, form == .binlog, !test.hasSchema, !later.isEmpty, mistakes.contains(where: { $0.event == .insert }) {
            return true
        }
        return (form == .sql || !later.isEmpty) && reachesChildren(for: form) { $0.undoEvent == .delete }
    }

    private func reachesChildren(for form: BusyForm, deletes: (BusyChange) -> Bool) -> Bool {
        guard let (onDelete, onUpdate) = test.foreignKey else { return false }
        // A binlog shows only that a table has children.
        let isBlind = form == .binlog && !test.hasSchema
        return mistakes.contains {
            $0.row.table == .parent
                && (deletes($0) && (isBlind || onDelete != .restrict) || $0.changesKey && (isBlind || onUpdate != .restrict))
        }
    }

    // MARK: - Repairs

    /// All that `--repair` may leave. It skips conflicts: a whole transaction of several statements, or single rows of one statement.
    var repairs: Set<Outcome> {
        accident.reversed().reduce([Outcome(rows: present)]) { outcomes, transaction in
            Set(outcomes.flatMap { repair(transaction, after: $0) })
        }
        .filter { isConsistent($0.rows) }
    }

    private func repair(_ transaction: Transaction, after start: Outcome) -> [Outcome] {
        let changes = Array(transaction.joined())
        // If a row was skipped, its earlier changes may be skipped, too.
        let optional = Set(changes.filter { isDisputed($0) || start.skipped.contains($0.row) }.map(\.row))
        // What a trigger wrote cannot be divided among the rows of its statement.
        if transaction.count > 1 || changes.contains(where: { $0.row.table == test.trigger?.target }) {
            let skipped = Outcome(rows: start.rows, skipped: start.skipped.union(changes.map(\.row)))
            guard let rows = undo(transaction, in: start.rows) else { return [skipped] }
            return [Outcome(rows: rows, skipped: start.skipped)] + (optional.isEmpty ? [] : [skipped])
        }
        let choices: [Set<BusyRowID>] = optional.reduce([[]]) { sets, row in sets + sets.map { $0.union([row]) } }
        return choices.map { left in
            let outcome = undo(statement: changes, in: start.rows, skipping: left)
            return Outcome(rows: outcome.rows, skipped: start.skipped.union(outcome.skipped))
        }
    }

    // MARK: - Rows

    /// Whether a later write has met a change: in the same column, with the same key, or at the parent that a child returns to.
    /// An undo may stop there, even if the values would fit.
    private func isDisputed(_ change: BusyChange) -> Bool {
        let hasKey = test.hasKey(change.row.table)
        return later.contains { write in
            if write.row == change.row { return !hasKey || write.changesKey || !write.columns.isDisjoint(with: change.columns) }
            let movesKey = write.columns.contains(.id)
            if write.row.table == change.row.table { return hasKey && movesKey && !write.keys.isDisjoint(with: change.keys) }
            guard test.foreignKey != nil else { return false }
            if (write.row.table, change.row.table) == (.child, .parent) {
                return change.columns.contains(.id) && write.after?[.parent].map(change.keys.contains) == true
            }
            return (write.row.table, change.row.table) == (.parent, .child) && movesKey && change.columns.contains(.parent)
                && change.before?[.parent].map(write.keys.contains) == true
        }
    }

    private func isConsistent(_ rows: BusyRows) -> Bool { test.foreignKey == nil || rows.orphans.isEmpty }

    /// Whether a later child refers to a key that the accident gave to another parent. It may lack a parent until the first one is back.
    private func getsParentBack(_ child: BusyRowID) -> Bool {
        guard let key = present[child]?[.parent], later.contains(where: { $0.row == child && $0.event == .insert }) else { return false }
        return mistakes.contains { $0.row.table == .parent && $0.columns.contains(.id) && $0.before?[.id] == key }
    }

    /// Returns nil unless all changes of the transaction can be undone.
    private func undo(_ transaction: Transaction, in rows: BusyRows) -> BusyRows? {
        transaction.reversed().reduce(rows) { (rows: BusyRows?, statement) in
            rows.map { undo(statement: statement, in: $0, skipping: []) }.flatMap { $0.skipped.isEmpty ? $0.rows : nil }
        }
    }

    /// Undoes all changes that destroy no later write and leave no orphan.
    private func undo(statement: [BusyChange], in start: BusyRows, skipping left: Set<BusyRowID>) -> Outcome {
        var outcome = Outcome(rows: start, skipped: left)
        for change in statement where !left.contains(change.row) {
            if !undo(change, in: &outcome.rows) { outcome.skipped.insert(change.row) }
        }
        guard let foreignKey = test.foreignKey else { return outcome }
        let done = statement.filter { !outcome.skipped.contains($0.row) }
        for orphan in outcome.rows.orphans {
            let key = outcome.rows[orphan]?[.parent]
            let parent = done.first { $0.row.table == .parent && $0.after?[.id] == key }
            if let parent, parent.changesKey, foreignKey.onUpdate == .cascade {
                outcome.rows[orphan]?[.parent] = parent.before?[.id]
            } else if !getsParentBack(orphan) {
                return undo(statement: statement, in: start, skipping: outcome.skipped.union([parent?.row ?? orphan]))
            }
        }
        return outcome
    }

    /// Returns false, and changes nothing, if a later write is in the way.
    private func undo(_ change: BusyChange, in rows: inout BusyRows) -> Bool {
        let table = change.row.table
        let hasKey = test.hasKey(table)
        if hasKey, change.columns.contains(.id), let key = change.before?[.id], rows.find(key, in: table) != nil { return false }
        guard let after = change.after else {
            rows[change.row] = change.before
            return true
        }
        guard let before = change.before else {
            guard rows[change.row] ?? after == after else { return false }
            rows[change.row] = nil
            return true
        }
        // No statement can tell a row from its successor that has the same key and the same values in the changed columns.
        guard let id = rows[change.row] != nil || !hasKey ? change.row : rows.find(after[.id], in: table), let row = rows[id],
            change.columns.allSatisfy({ row[$0] == after[$0] }) || change.columns.allSatisfy({ row[$0] == before[$0] })
        else { return false }
        for column in change.columns { rows[id]?[column] = before[column] }
        return true
    }
}
