import Common

/// Whether the images of a row event hold enough to undo it.
///
/// The value of binlog_row_image on the server does not show this, because each session can set it.
package enum RowSafety {
    /// Why an event cannot be undone; nil if it can.
    package static func obstacle(_ event: RowsEvent, _ table: TableMapEvent) -> String? {
        let name = "`\(table.database)`.`\(table.table)`"
        guard event.columnCount == table.columns.count else {
            return "a row event for \(name) has \(event.columnCount) columns, but the table has \(table.columns.count)"
        }
        switch event.action {
        case .delete:
            // The row must be inserted again.
            guard let missing = firstMissing(event.beforeColumns, event.columnCount) else { return nil }
            return "the row image of a DELETE from \(name) is missing \(columnName(missing, table)): binlog_row_image was not FULL"
        case .insert:
            // The row must be found.
            guard !holdsKey(event.afterColumns, table), let missing = firstMissing(event.afterColumns, event.columnCount) else {
                return nil
            }
            return "the row image of an INSERT into \(name) contains neither \(columnName(missing, table)) nor a known primary key: "
                + "binlog_row_image was not FULL"
        case .update, .partialUpdate:
            // The old values of changed columns must be known. Other columns have the same value in both images. So the row is found by the
            // columns of the before image, with their new values.
            guard let missing = (0..<event.columnCount).first(where: { event.afterColumns[bit: $0] && !event.beforeColumns[bit: $0] })
            else {
                return nil
            }
            return "an UPDATE of \(name) was logged without the old value of \(columnName(missing, table)): binlog_row_image was not FULL"
        }
    }

    private static func firstMissing(_ columns: [UInt8], _ count: Int) -> Int? { (0..<count).first { !columns[bit: $0] } }

    private static func holdsKey(_ columns: [UInt8], _ table: TableMapEvent) -> Bool {
        !table.primaryKey.isEmpty && table.primaryKey.allSatisfy { columns[bit: $0.column] }
    }

    private static func columnName(_ index: Int, _ table: TableMapEvent) -> String {
        table.columns[index].name.map { "`\($0)`" } ?? "column \(index + 1)"
    }
}

extension [UInt8] {
    /// A bit of a bitmap of columns. The first column is the lowest bit.
    package subscript(bit index: Int) -> Bool { self[index / 8] >> UInt8(index % 8) & 1 == 1 }
}

/// MariaDB's sequences. In the binlog they are tables with one row, which is written again whenever numbers are reserved. This cannot be
/// undone: used numbers are not returned, as with AUTO_INCREMENT, and the row cannot be deleted.
package enum SequenceTable {
    /// The columns as in `sql_sequence.cc` of MariaDB.
    private static let names = [
        "next_not_cached_value", "minimum_value", "maximum_value", "start_value", "increment", "cache_size", "cycle_option", "cycle_count",
    ]
    private static let types: [ColumnType] = [.longLong, .longLong, .longLong, .longLong, .longLong, .longLong, .tiny, .longLong]

    /// Whether a table of MariaDB is a sequence. Nil if it may be one: its columns have the types of a sequence of BIGINT, but their names are
    /// not known.
    package static func matches(_ table: TableMapEvent) -> Bool? {
        guard table.columns.count == names.count else { return false }
        guard table.columns.contains(where: { $0.name == nil }) else { return zip(table.columns, names).allSatisfy { $0.name == $1 } }
        return zip(table.columns, types).allSatisfy { $0.type == $1 && !$0.isNullable } ? nil : false
    }
}
