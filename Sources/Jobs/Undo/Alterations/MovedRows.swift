import Common

/// The obstacles and warnings for a table whose rows were removed, moved or copied without row events after the changes that are undone.
struct MovedRows {
    /// Obstacles to undoing any change, to finding a row as the change left it, to undoing an INSERT, and to undoing a DELETE.
    private var ofAll: [Obstacle] = []
    private var ofOldRows: [Obstacle] = []
    private var ofInserts: [Obstacle] = []
    private var ofDeletions: [Obstacle] = []
    /// To report if any change of the table is undone.
    private(set) var warnings: [String] = []

    /// - Parameters:
    ///   - findsRows: Whether the undo stops at a row that is missing.
    ///   - keepsEmptying: Whether no row may come back that a later statement might have removed anyway.
    init(_ map: TableMapEvent, _ rows: RowsLocation, findsRows: Bool, keepsEmptying: Bool) {
        let name = "`\(map.database)`.`\(map.table)`"
        if let statement = rows.swappedInBy {
            ofAll.append(
                Obstacle(
                    reason: "the rows of \(name) were copied from the table that it replaced: \(statement); exclude them with "
                        + "--exclude-table \(ShellText.word(map.pattern))"))
        }
        if let statement = rows.swappedInEmptyBy {
            ofInserts.append(
                Obstacle(
                    reason: "rows inserted into \(name) may have been copied from the table that it replaced: \(statement); exclude the "
                        + "copy with --exclude-gtid or --stop-position, and first undo later INSERTs in a run without --rows-copied",
                    dependsOnCopy: true)
            )
        }
        if let statement = rows.truncatedBy { ofOldRows.append(Obstacle(reason: "\(name) was emptied after the change: \(statement)")) }
        if let statement = rows.exchangedBy, !findsRows {
            ofOldRows.append(
                Obstacle(
                    reason:
                        "the changed rows of \(name) may be in another table now: \(statement); --repair undoes the changes if the rows "
                        + "are still there"))
        }
        if let statement = rows.emptiedBy {
            warnings.append("after the selected changes, rows of \(name) were removed or added without row events: \(statement)")
        }
        if let statement = rows.emptiedBy, keepsEmptying {
            ofDeletions.append(
                Obstacle(
                    reason: "even without the DELETE, a later statement might have removed these rows of \(name): \(statement); to "
                        + "insert them anyway, add --trust-values"))
        }
        if let statement = rows.nameReusedBy, let database = rows.database, let table = rows.table {
            warnings.append(
                "changes to \(name) are undone in `\(database)`.`\(table)` (its current name), not in the table that now has its "
                    + "old name: \(statement); if the rows were copied to that table, add --rows-copied \(rows.takenPattern(map))")
        }
    }

    func obstacles(to action: RowsEvent.Action) -> [Obstacle] {
        action == .delete ? ofAll + ofDeletions : ofAll + ofOldRows + (action == .insert ? ofInserts : [])
    }

    /// The obstacle if a table was renamed, and an existing table took its name.
    static func obstacle(to map: TableMapEvent, _ rows: RowsLocation, replacedBy statement: LoggedStatement) -> Obstacle {
        let pattern = rows.takenPattern(map)
        return Obstacle(
            reason:
                "another table replaced `\(map.database)`.`\(map.table)`, and it is unknown whether the rows were copied to it: "
                + "\(statement); if they were, add --rows-copied \(pattern), and if not, --rows-not-copied \(pattern)", dependsOnCopy: true)
    }

    static func obstacle(to map: TableMapEvent, droppedBy statement: LoggedStatement, recreatedBy other: LoggedStatement) -> Obstacle {
        Obstacle(
            reason: "`\(map.database)`.`\(map.table)` was dropped, and another table has its name now: \(statement); \(other); if the rows "
                + "were copied to it, add --rows-copied \(ShellText.word(map.pattern))", dependsOnCopy: true)
    }
}

extension RowsLocation {
    /// The name that another table took, for `--rows-copied`. The table may have been renamed before that.
    fileprivate func takenPattern(_ map: TableMapEvent) -> String {
        ShellText.word(takenName.map { TableName(database: $0.database, table: $0.table).pattern } ?? map.pattern)
    }
}

extension TableMapEvent {
    fileprivate var pattern: String { TableName(database: database, table: table).pattern }
}

extension TableName {
    /// The table as the value of an option such as `--table`.
    var pattern: String {
        let isPlain = (database + table).allSatisfy { $0.isLetter || $0.isNumber || $0 == "_" || $0 == "-" }
        return isPlain ? "\(database).\(table)" : quoted
    }
}
