import Common

/// The conditions of a ``RowFilter``, prepared for the rows of one table.
package final class TableCondition: Sendable {
    /// Nil if every row matches.
    let expression: LogicalExpression<ColumnTest>?
    /// The columns that are compared, and their names in the conditions.
    package let columns: [(index: Int, name: String)]
    /// Those of `--where`.
    package let comparedColumns: [Int]
    /// The columns of `--changed`, and their names there.
    let changed: [(index: Int, name: String)]
    /// The conditions of `--became`.
    let outcomes: [LogicalExpression<ColumnTest>]
    let sightings: FilterMatches

    init(
        _ expressions: [LogicalExpression<ColumnTest>], columns: [(index: Int, name: String)], changed: [(index: Int, name: String)] = [],
        outcomes: [LogicalExpression<ColumnTest>] = [], compared: [Int] = [], _ sightings: FilterMatches
    ) {
        self.changed = changed
        (self.outcomes, comparedColumns) = (outcomes, compared)
        expression = expressions.count > 1 ? .all(expressions) : expressions.first
        self.columns = columns
        self.sightings = sightings
    }

    /// Why it is not known whether the rows of an event have changed a column of `--changed`; nil if that is known.
    package func obstacleToChanges(in event: RowsEvent) -> String? {
        guard event.hasBefore, event.hasAfter else { return nil }
        let unknown = changed.first {
            $0.index < event.columnCount && event.afterColumns[bit: $0.index] && !event.beforeColumns[bit: $0.index]
        }
        return unknown.map { "is missing the old value of `\($0.name)`, which --changed requires: binlog_row_image was not FULL" }
    }
}

/// The rows of a table that a ``RowFilter`` selects.
package enum WantedRows: Sendable {
    /// None: the table is not selected, or it does not have a column of a condition.
    case nothing
    /// It is not known which rows match: a condition names a column, but the names of the table's columns are not known.
    case undecidable
    case matching(TableCondition)
}

extension RowFilter {
    /// The rows of a table that are selected.
    ///
    /// - Throws: ``RowCondition/ParseError`` if a column cannot be compared with its value in a condition.
    package func rows(of map: TableMapEvent) throws(RowCondition.ParseError) -> WantedRows {
        guard wants(database: map.database, table: map.table) else { return .nothing }
        guard !conditions.isEmpty else { return .matching(TableCondition([], columns: [], sightings)) }
        guard let indices = indices(in: map) else {
            let isUndecidable = conditions.allSatisfy { $0.columns.allSatisfy { $0.index(in: map) != nil || $0.mayBeNameless(in: map) } }
            return isUndecidable ? .undecidable : .nothing
        }
        var expressions: [LogicalExpression<ColumnTest>] = []
        var outcomes: [LogicalExpression<ColumnTest>] = []
        var columns: [(index: Int, name: String)] = []
        var changed: [(index: Int, name: String)] = []
        let compared = zip(conditions, indices).flatMap { $0.isChange || $0.isOutcome ? [] : $1 }
        for (condition, indices) in zip(conditions, indices) {
            if condition.isChange {
                changed += indices.map { ($0, condition.text) }
                continue
            }
            var compiler = ConditionCompiler(condition, map, indices: indices)
            let expression = try compiler.compile()
            if condition.isOutcome { outcomes.append(expression) } else { expressions.append(expression) }
            sightings.take(hints: compiler.hints)
            columns += zip(indices, condition.columns).map { ($0, $1.name) }
        }
        return .matching(TableCondition(expressions, columns: columns, changed: changed, outcomes: outcomes, compared: compared, sightings))
    }

    /// The columns of each condition; nil if the table does not have all of them.
    private func indices(in map: TableMapEvent) -> [[Int]]? {
        var all: [[Int]] = []
        for condition in conditions {
            let indices = condition.columns.compactMap { $0.index(in: map) }
            guard indices.count == condition.columns.count else { return nil }
            all.append(indices)
        }
        return all
    }

    /// Returns the rows of a table that are selected. Also records the names of the table and of its columns, so that names in the filter
    /// that match nothing can be reported. If a column cannot be compared with its value in a condition, no row of the table is selected.
    /// If this is true for all tables, it is an error; otherwise it is reported as a note.
    package func take(_ map: TableMapEvent) -> WantedRows {
        var rows = WantedRows.nothing
        do { rows = try self.rows(of: map) } catch {
            sightings.take(refusal: "\(error)")
            if error.lacksLabels { sightings.takeUnsearched("\(map.database).\(map.table)".onOneLine) }
        }
        sightings.take(map, rows, of: self)
        return rows
    }
}
