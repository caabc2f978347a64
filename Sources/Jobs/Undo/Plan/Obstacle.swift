import BinlogInput
import Common

/// What prevents the undoing of a row event.
struct Obstacle: Hashable, Sendable {
    var reason: String
    /// Whether a schema would help.
    var needsSchema = false
    /// With ``needsSchema``: the table whose definition is needed, by its name in the binlog.
    var table: TableName?
    /// Whether it depends on whether rows were copied between two tables. Earlier statements may show that.
    var dependsOnCopy = false
    /// Whether `--ignore-cascades` passes it.
    var isOfCascade = false
    /// Whether it is a later change that the output would overwrite or duplicate.
    var isOfLaterChange = false
    /// Whether the inputs cannot rule out such a change.
    var isOfUnknownChange: Bool = false
    /// The end of the message if it names another output, with its punctuation. A rewind leaves it out, because a node has no such choice.
    var outputAdvice = ""

    /// The whole message.
    var text: String { reason + outputAdvice }

    /// The obstacle in the head of an event; nil if there is none.
    ///
    /// - Parameter isDescribed: Whether a schema describes the table.
    static func find(_ event: RowsEvent, _ table: TableMapEvent, isMariaDB: Bool, isDescribed: Bool) -> Obstacle? {
        if let reason = RowSafety.obstacle(event, table) { return Obstacle(reason: reason) }
        if isMariaDB, SequenceTable.matches(table) == nil {
            return Obstacle(
                reason:
                    "`\(table.database)`.`\(table.table)` may be a sequence, which cannot be rolled back, or a table with the same "
                    + "columns: the binlog does not show which (binlog_row_metadata was not FULL)", needsSchema: true,
                table: TableName(table))
        }
        if isMariaDB, !isDescribed, let obstacle = unknownLength(table) { return obstacle }
        do {
            _ = try RowPlan(table: table, event: event)
            return nil
        } catch { return Obstacle(reason: "`\(table.database)`.`\(table.table)`: \(error.reason)") }
    }

    /// Why the length of a MariaDB table's rows is not known without a schema.
    static func unknownLength(_ table: TableMapEvent) -> Obstacle? {
        guard let column = table.columns.firstIndex(where: { [.time, .dateTime, .timestamp].contains($0.type) }) else { return nil }
        return Obstacle(
            reason:
                "column \(column + 1) of `\(table.database)`.`\(table.table)` has a temporal type whose length is not in the binlog "
                + "(mysql56_temporal_format=OFF)", needsSchema: true, table: TableName(table))
    }
}

extension TableName {
    /// The name that a table has in the binlog.
    init(_ map: TableMapEvent) { self.init(database: map.database, table: map.table) }
}
