import Common

extension SchemaStore {
    /// Sets the ``ColumnUse`` of an event's columns, according to the table of today.
    ///
    /// The columns must have their names. If the table was altered after the event, ``TableMapEvent/fate`` must say what became of it.
    ///
    /// - Returns: False if the schema does not have the table.
    package func markUses(in map: inout TableMapEvent) -> Bool {
        var name = Name(database: map.database, table: map.table)
        var places = map.columns.map { (name: $0.name, isRedefined: false) }
        if case .exists(let today)? = map.fate {
            name = Name(database: today.database, table: today.table)
            for (index, later) in zip(places.indices, today.fates) {
                guard case .kept(let column) = later else { continue }
                places[index] = (column.name, today.columns[column.index].redefinedBy != nil)
            }
        }
        guard let table = table(name) else { return false }
        table.markUses(in: &map, places)
        return true
    }

    /// Whether the schema shows that a name is not a view, and has no triggers. A server lists views like tables, but without a primary key.
    package func hasTableWithoutTriggers(database: String, table name: String) -> Bool {
        guard let found = table(Name(database: database, table: name)) else { return false }
        return !found.primaryKey.isEmpty && found.triggers == []
    }
}
