import Common

/// The foreign keys that refer to a table.
package struct ForeignKeysToTable {
    /// Each with the name of the table that has it. This may be the table itself.
    package var keys: [(child: String, key: ForeignKey)] = []
    /// The tables whose rows may change through foreign keys if rows of the table change, also indirectly. The table itself may be one of them.
    package var cascadeTargets: Set<String> = []

    package init() {}
}

extension SchemaStore {
    /// The foreign keys that refer to the table of an event today, also if it has been renamed since.
    ///
    /// - Parameter order: the place of the event in the log, see ``DefinitionLog``.
    package func foreignKeys(to map: TableMapEvent, at order: UInt64) -> ForeignKeysToTable {
        foreignKeys(to: TableName(database: map.database, table: map.table), at: order)
    }

    /// Like ``foreignKeys(to:at:)``, for the name that the table has in the event.
    package func foreignKeys(to table: TableName, at order: UInt64) -> ForeignKeysToTable {
        var found = ForeignKeysToTable()
        let keys = keys(to: table, at: order)
        found.keys = keys.map { ($0.child.shown, $0.key) }
        found.cascadeTargets = Set(keys.flatMap(targets).map(\.shown))
        return found
    }

    /// The same keys, each with the tables whose rows it may change, also indirectly.
    package func cascades(from map: TableMapEvent, at order: UInt64) -> [(key: ForeignKey, tables: [TableName])] {
        keys(to: TableName(database: map.database, table: map.table), at: order).map {
            ($0.key, targets(of: $0).map { TableName(database: $0.database, table: $0.table) }.sorted())
        }
    }

    private func keys(to name: TableName, at order: UInt64) -> [(child: Name, key: ForeignKey)] {
        guard !keys.isEmpty else { return [] }
        let today = history?.locateRows(database: name.database, table: name.table, since: order)
        return keys(to: Name(database: today?.database ?? name.database, table: today?.table ?? name.table))
    }

    private func targets(of first: (child: Name, key: ForeignKey)) -> Set<Name> {
        var (found, open) = (Set<Name>(), [first])
        while let (child, key) = open.popLast() {
            if key.onDelete.changesRows || key.onUpdate.changesRows, found.insert(child).inserted { open += keys(to: child) }
        }
        return found
    }

    private func keys(to parent: Name) -> [(child: Name, key: ForeignKey)] {
        // The output of SHOW CREATE TABLE has no database.
        let candidates = Set([parent.database, ""]).sorted().flatMap { keys[Name(database: $0, table: parent.table).folded] ?? [] }
        return candidates.filter { _, key in
            let named = Name(database: key.parentDatabase.isEmpty ? parent.database : key.parentDatabase, table: key.parentTable)
            // Another spelling means the same table, unless letter case matters or the schema has both tables.
            return named == parent || ignoresCase != false && (tables[named] == nil || tables[parent] == nil)
        }
    }
}
