import BinlogInput
import Common

/// The parts of a ``GuardedTable`` that depend only on its columns.
struct GuardedColumns {
    /// How a column is compared after its row was found by the key.
    enum Comparison {
        /// The condition that finds the row has compared it exactly, or SQL cannot name it.
        case none
        /// A label and the value are all that it needs.
        case plain
        /// The same, but a long value is compared by its ``ValueChecksum``.
        case string
        /// See ``UndoColumns/hasSpecialCondition``.
        case special
        case json
        /// A later ALTER TABLE may have moved the TIMESTAMP by an hour.
        case shiftedTime
    }

    let comparisons: [Comparison]
    let checksumLabels: ColumnLabels
    /// The columns that can have values for which ``GuardedTable/needsLenientMode(_:)`` is true.
    let delicateColumns: [Int]

    init(_ table: UndoColumns) {
        let map = table.map
        let key = Set(map.primaryKey.map(\.column))
        checksumLabels = ColumnLabels(table.parts.columnNames.map(ValueChecksum.label), separator: Array(" AND ".utf8))
        delicateColumns = map.columns.indices.filter { [.enumeration, .float, .json, .geometry].contains(map.columns[$0].type) }
        comparisons = map.columns.enumerated().map { index, column in
            // MySQL 5.7 and 8.0 find no row if the condition on a binary key is repeated.
            guard table.isNamed[index], table.isText[index] || !key.contains(index) else { return .none }
            if column.type == .json { return .json }
            if column.isTimestamp, column.use.contains(.shifted) { return .shiftedTime }
            return table.hasSpecialCondition[index] ? .special : ValueChecksum.applies(to: column) ? .string : .plain
        }
    }
}
