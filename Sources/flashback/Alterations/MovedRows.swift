import Common

/// The obstacles and warnings for a table whose rows were removed, moved or copied without row events after the changes that are undone.
struct MovedRows {
    /// Obstacles to undoing any change, and to finding a row as the change left it.
    private var ofAll: [Obstacle] = []
    private var ofOldRows: [Obstacle] = []
    /// To report if any change of the table is undone.
    private(set) var warnings: [String] = []

    /// - Parameter findsRows: Whether the undo stops at a row that is missing.
    init(_ map: TableMapEvent, _ rows: Whereabouts, findsRows: Bool) {
        let name = "`\(map.database)`.`\(map.table)`"
        if let statement = rows.swappedInBy {
            ofAll.append(
                Obstacle(
                    reason: "the rows of \(name) are copies from the table whose name it took: \(statement); leave them out with "
                        + "--exclude-table \(map.pattern)"))
        }
        if let statement = rows.truncatedBy { ofOldRows.append(Obstacle(reason: "\(name) was emptied after the change: \(statement)")) }
        if let statement = rows.exchangedBy, !findsRows {
            ofOldRows.append(
                Obstacle(
                    reason: "the changed rows of \(name) may be in another table now: \(statement); --apply undoes the changes if the rows "
                        + "are still there"))
        }
        if let statement = rows.emptiedBy {
            warnings.append("after changes to be undone, rows of \(name) were removed or added without row events: \(statement)")
        }
        if let statement = rows.nameReusedBy, let database = rows.database, let table = rows.table {
            warnings.append(
                "changes of \(name) are undone in `\(database)`.`\(table)`, which is its name today, and not in the table that took its "
                    + "old name: \(statement); if the rows were copied to that table, add --rows-copied \(map.pattern)")
        }
    }

    func obstacles(to action: RowsEvent.Action) -> [Obstacle] { action == .delete ? ofAll : ofAll + ofOldRows }

    /// The obstacle if a table was renamed, and an existing table took its name.
    static func obstacle(to map: TableMapEvent, replacedBy statement: LoggedStatement) -> Obstacle {
        Obstacle(
            reason:
                "another table took the name of `\(map.database)`.`\(map.table)`, and it is not known whether the rows were copied to it: "
                + "\(statement); if they were, add --rows-copied \(map.pattern), and if not, --rows-not-copied \(map.pattern)")
    }

    static func obstacle(to map: TableMapEvent, droppedBy statement: LoggedStatement, recreatedBy other: LoggedStatement) -> Obstacle {
        Obstacle(
            reason: "`\(map.database)`.`\(map.table)` was dropped, and another table has its name now: \(statement); \(other); if the rows "
                + "were copied to it, add --rows-copied \(map.pattern)")
    }
}

extension TableMapEvent {
    /// The table as the value of an option such as `--table`, for a shell.
    var pattern: String {
        let isPlain = (database + table).allSatisfy { $0.isLetter || $0.isNumber || $0 == "_" || $0 == "-" }
        return isPlain ? "\(database).\(table)" : "'\(TableName(database: database, table: table).quoted.replacing("'", with: #"'\''"#))'"
    }
}
