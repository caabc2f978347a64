import Common

/// Finds the rows that `--where` selects. Each thread has its own.
package struct RowMatcher: ~Copyable {
    private var scratch = ComparisonScratch()
    /// Whether it has met a row for which ``FilterMatches/checkNearMatch(of:)`` throws.
    package private(set) var hasNearMatch: Bool = false

    package init() {}

    /// Whether the conditions match one of the row's images. A column that is missing in the after image of an update has its old value.
    package mutating func matches(_ rows: borrowing RowReader, _ condition: TableCondition) -> Bool {
        if !condition.changed.isEmpty || !condition.outcomes.isEmpty {
            guard matchesChange(rows, condition) else { return false }
            if condition.expression == nil { condition.sightings.noteMatch() }
        }
        guard let expression = condition.expression else { return true }
        let after: Truth = rows.event.hasAfter ? truth(of: expression, rows, isAfter: true) : .no
        let before: Truth = after != .yes && rows.event.hasBefore ? truth(of: expression, rows, isAfter: false) : .no
        if after == .yes || before == .yes {
            condition.sightings.noteMatch()
            return true
        }
        if after.isUndecided || before.isUndecided { noteUndecided(condition) }
        return false
    }

    /// Whether `--changed` and `--became` select the change.
    package mutating func matchesChange(_ rows: borrowing RowReader, _ condition: TableCondition) -> Bool {
        for column in condition.changed where !rows.changes(column: column.index) { return false }
        for outcome in condition.outcomes where !becomesTrue(outcome, rows, condition) { return false }
        return true
    }

    /// Whether `--where` selects the row before its change, and after it. There must be such a condition.
    package mutating func matchesImages(_ rows: borrowing RowReader, _ condition: TableCondition) -> (before: Bool, after: Bool) {
        guard let expression = condition.expression else { return (false, false) }
        let after: Truth = rows.event.hasAfter ? truth(of: expression, rows, isAfter: true) : .no
        let before: Truth = rows.event.hasBefore ? truth(of: expression, rows, isAfter: false) : .no
        if after == .yes || before == .yes {
            condition.sightings.noteMatch()
        } else if after.isUndecided || before.isUndecided {
            noteUndecided(condition)
        }
        return (before == .yes, after == .yes)
    }

    private mutating func noteUndecided(_ condition: TableCondition) {
        if scratch.nearMatch != nil { hasNearMatch = true }
        condition.sightings.noteUndecided(scratch.nearMatch.take())
    }

    private mutating func becomesTrue(_ expression: LogicalExpression<ColumnTest>, _ rows: borrowing RowReader, _ condition: TableCondition)
        -> Bool
    {
        guard rows.event.hasBefore, rows.event.hasAfter else { return false }
        let after = truth(of: expression, rows, isAfter: true)
        let before = after == .yes ? truth(of: expression, rows, isAfter: false) : .no
        if after.isUndecided || before.isUndecided { noteUndecided(condition) }
        return after == .yes && !before.contains(.yes)
    }

    private mutating func truth(
        of expression: LogicalExpression<ColumnTest>, _ rows: borrowing RowReader, isAfter: Bool
    ) -> Truth {
        switch expression {
        case .test(let test):
            if isAfter, let place = rows.afterIndex(of: test.column) { return test.truth(of: rows.after(place), &scratch) }
            guard let place = rows.beforeIndex(of: test.column) else { return .missing }
            return test.truth(of: rows.before(place), &scratch)
        case .not(let part): return truth(of: part, rows, isAfter: isAfter).not
        case .has(let part, let wanted): return truth(of: part, rows, isAfter: isAfter).is(wanted)
        case .all(let parts):
            var all = Truth.yes
            for part in parts where all != .no { all = all.and(truth(of: part, rows, isAfter: isAfter)) }
            return all
        case .any(let parts):
            var any = Truth.no
            for part in parts where any != .yes { any = any.or(truth(of: part, rows, isAfter: isAfter)) }
            return any
        case .odd(let parts):
            var odd = Truth.no
            for part in parts { odd = odd.xor(truth(of: part, rows, isAfter: isAfter)) }
            return odd
        }
    }
}

extension RowReader {
    /// Whether the row is updated, and a column gets another value. If only the after image has the column, it counts as changed.
    package func changes(column: Int) -> Bool {
        guard event.hasBefore, let place = afterIndex(of: column) else { return false }
        let value = after(place)
        // The bytes of a partial JSON value are a list of changes.
        if value.isPartial { return !value.bytes.isEmpty }
        guard let old = beforeIndex(of: column) else { return true }
        return !value.isSame(as: before(old))
    }
}
