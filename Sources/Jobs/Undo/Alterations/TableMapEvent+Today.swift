import Common

extension TableMapEvent {
    /// The definition of the table today, if it has changed and still exists.
    var today: TableToday? { if case .exists(let today)? = fate { today } else { nil } }

    /// The table's name today, and today's names of those of its columns that still exist and are not hidden.
    var namesToday: (table: TableName, columns: [String]) {
        guard let today else { return (TableName(database: database, table: table), columns.filter { !$0.isHidden }.compactMap(\.name)) }
        let kept = today.columns.filter { column in column.origin.map { columns[$0].name != nil && !columns[$0].isHidden } ?? false }
        return (TableName(database: today.database, table: today.table), kept.map(\.name))
    }
}
