/// What happened to a table between a TABLE_MAP and the end of the log.
///
/// It is indirect, because few tables have one, and a ``TableMapEvent`` is copied often.
public indirect enum TableFate: Hashable, Sendable {
    case exists(TableToday)
    /// The table was dropped.
    ///
    /// - `recreatedBy`: the statement that made the table which has its name today; nil if there is none.
    case dropped(by: LoggedStatement, recreatedBy: LoggedStatement?)
    /// The table was renamed, and another table got its old name, as in an online schema change or a rotation of tables. It is not known whether
    /// the rows were copied to the other table.
    case replaced(by: LoggedStatement)
    case unknown(SchemaGap)
}

/// A table as it is at the end of the log, compared with an earlier TABLE_MAP.
public struct TableToday: Hashable, Sendable {
    /// Its name today.
    public var database: String
    public var table: String
    /// The last statement since then that removed or added rows without a row event: TRUNCATE TABLE, DROP PARTITION, EXCHANGE PARTITION, IMPORT
    /// TABLESPACE.
    public var emptiedBy: LoggedStatement?
    /// The last statement since then that changed or dropped the primary key.
    public var rekeyedBy: LoggedStatement?
    /// The columns of its primary key today; nil if no schema contains them.
    public var primaryKey: [String]?
    /// What happened to each column of the TABLE_MAP.
    public var fates: [ColumnFate]
    /// All columns that the table has today, in the order in which row events have them.
    public var columns: [Column]
    /// Whether its rows may have been copied since then in a time zone that turns its clocks back. MySQL copies a TIMESTAMP as a local time,
    /// so a value in the repeated hour becomes an hour earlier.
    package var mayHaveShiftedTimes = false

    public struct Column: Hashable, Sendable {
        public var name: String
        /// Nil if only the name is known.
        public var definition: ColumnSchema?
        /// Whether the column is known to be NOT NULL.
        public var isMandatory: Bool
        /// The last statement since then that defined it; nil if there is none.
        public var redefinedBy: LoggedStatement?
        /// Its index in the TABLE_MAP; nil if it was added later.
        public var origin: Int?
        /// How it was added; nil if no statement of the log did.
        public var addition: ColumnAddition?
        /// What each statement since then made of it, in their order.
        package var stages: [ColumnStage] = []
    }

    /// Whether the table has exactly the columns of the TABLE_MAP, in the same order and unchanged.
    func isSame(as map: TableMapEvent) -> Bool {
        columns.count == fates.count
            && fates.enumerated().allSatisfy { index, fate in
                guard case .kept(let column) = fate else { return false }
                return column.index == index && column.changes.isEmpty && !(map.columns[index].isNullable && columns[index].isMandatory)
            }
    }
}

/// How a column was added to an existing table.
public struct ColumnAddition: Hashable, Sendable {
    public var statement: LoggedStatement
    /// The value of the column in new rows for which an INSERT gives none.
    public var fill: ColumnFill
}

/// The value of a column in new rows for which an INSERT gives none.
public enum ColumnFill: Hashable, Sendable {
    /// The value that ADD COLUMN gave to all existing rows, as text. A generated column is constant, too.
    case constant(String)
    /// The implicit default value of its type, because the column is NOT NULL and has no DEFAULT. Servers print a warning for such an INSERT.
    case implicit
    /// Possibly another value than ADD COLUMN gave to existing rows: the current time, an AUTO_INCREMENT number, the result of an expression, or
    /// a DEFAULT that was changed later.
    case changing
}

/// What happened to a column.
public enum ColumnFate: Hashable, Sendable {
    case kept(KeptColumn)
    case dropped(by: LoggedStatement)
}

/// A column that still exists.
public struct KeptColumn: Hashable, Sendable {
    /// Which of ``TableToday/columns`` it is.
    public var index: Int
    /// Its name today.
    public var name: String
    /// What is different today.
    public var changes: [Change]
    /// Why SQL cannot write every old value into the column without changing it; nil if it can.
    public var obstacleToText: String?
    /// Why a row event cannot write every old value into the column without changing it; nil if it can. A server reads the bytes of the event by
    /// today's definition. See ``ColumnChange/obstacleToRow``.
    public var obstacleToRow: String?
    /// Whether the obstacle is that the old definition or today's is not known.
    public var isUndecided = false

    public struct Change: Hashable, Sendable {
        public var aspect: ColumnAspect
        /// The last statement that changed it; nil if no statement of the log did.
        public var statement: LoggedStatement?
    }
}

extension TableFate {
    /// Today's definition of a column of the TABLE_MAP. Nil if at most its name and position have changed, or if the definition is not known.
    public func changedDefinition(of column: Int) -> ColumnSchema? {
        guard case .exists(let today) = self, today.fates.indices.contains(column), case .kept(let kept) = today.fates[column],
            kept.changes.contains(where: { $0.aspect != .position && $0.aspect != .name })
        else { return nil }
        return today.columns[kept.index].definition
    }
}

/// The properties of a column that can change.
public enum ColumnAspect: Hashable, Sendable, CaseIterable {
    /// Its place among the columns: another one was added, dropped or moved before it, or it was moved itself.
    case position
    case name
    /// The type or its length.
    case type
    /// Whether it is unsigned.
    case sign
    case charset
    /// The values of an ENUM or SET.
    case labels
    /// Whether it is computed from other columns.
    case generation
}

/// What one statement made of a column. A value passes all stages of its column, from its own time to today.
package struct ColumnStage: Hashable, Sendable {
    package enum Kind: Hashable, Sendable {
        /// ADD, MODIFY or CHANGE, and the column that the server made of it; nil if the statement does not show that.
        case defined(DeclaredColumn, ColumnSchema?)
        /// CONVERT TO CHARACTER SET; nil if the charset is not known.
        case converted(Charset?)
        /// It is not known what became of the values. The text is what is said of a value.
        case unknown(String)

        /// The definition in the statement; nil for other stages.
        var declared: DeclaredColumn? { if case .defined(let column, _) = self { column } else { nil } }
    }

    package var kind: Kind
    package var statement: LoggedStatement

    package var declared: DeclaredColumn? { kind.declared }
}
