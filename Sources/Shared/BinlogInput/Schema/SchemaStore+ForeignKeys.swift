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
        var found = ForeignKeysToTable()
        guard !keys.isEmpty else { return found }
        let today = history?.locateRows(database: map.database, table: map.table, since: order)
        let name = Name(database: today?.database ?? map.database, table: today?.table ?? map.table)
        found.keys = keys(to: name).map { ($0.child.shown, $0.key) }
        var parents = [name]
        while let parent = parents.popLast() {
            for (child, key) in keys(to: parent) where key.onDelete.changesRows || key.onUpdate.changesRows {
                if found.cascadeTargets.insert(child.shown).inserted { parents.append(child) }
            }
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
