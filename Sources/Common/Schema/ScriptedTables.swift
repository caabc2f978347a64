extension TableSchema {
    /// An ALTER TABLE of a schema file, and the columns before it.
    struct Revision: Hashable, Sendable {
        var edits: [ColumnEdit]
        var columns: [ColumnSchema]
    }
}

/// The tables that the statements of a schema file have made up to now. A statement about a table that the file does not create has no effect.
struct ScriptedTables {
    /// What an ALTER TABLE does to keys.
    struct KeyChanges {
        /// Empty if the primary key is dropped; nil if it stays.
        var primaryKey: [TableSchema.KeyPart]?
        var added: [ForeignKey] = []
        /// The names of constraints, in lowercase.
        var dropped: Set<String> = []
    }

    private struct Entry {
        var schema: TableSchema

        var name: TableName { TableName(database: schema.database, table: schema.name) }
    }

    /// In the order of their CREATE TABLE; nil for a table that was dropped.
    private var entries: [Entry?] = []
    /// The indexes of the entries: by their names in lowercase, and by the same without the database.
    private var places: [TableName: Set<Int>] = [:]
    private var namesakes: [String: Set<Int>] = [:]
    /// The entries with foreign keys, by the names of their parents in lowercase.
    private var children: [TableName: Set<Int>] = [:]
    /// Triggers and foreign keys that stand before the CREATE TABLE of their table.
    private var earlyTriggers: [(table: TableName, name: String)] = []
    private var earlyKeys: [(table: TableName, key: ForeignKey)] = []
    /// The entry of each trigger.
    private var triggers: [TableName: Int] = [:]
    private var revisionBytes = 0

    /// The tables at the end of the file.
    var tables: [TableSchema] {
        var tables = entries.map { $0?.schema }
        for (table, name) in earlyTriggers { if let index = find(table) { tables[index]?.triggers?.append(name) } }
        for (table, key) in earlyKeys { if let index = find(table) { tables[index]?.foreignKeys.append(key) } }
        return tables.compactMap(\.self)
    }

    // MARK: - Names

    private func findExactly(_ name: TableName) -> Int? { places[name.folded]?.first { entries[$0]?.name == name } }

    /// The table of a statement that fails without one. The statement may use another letter case, and only one of the two may name the
    /// database.
    private func find(_ name: TableName) -> Int? {
        if let index = findExactly(name) { return index }
        let folded = name.folded
        let others = name.database.isEmpty ? namesakes[folded.table] : places[TableName(database: "", table: folded.table)]
        return [places[folded], others].lazy.compactMap { $0?.count == 1 ? $0?.first : nil }.first
    }

    private mutating func list(_ index: Int) {
        guard let entry = entries[index] else { return }
        places[entry.name.folded, default: []].insert(index)
        namesakes[entry.name.folded.table, default: []].insert(index)
        for key in entry.schema.foreignKeys { children[key.parent.folded, default: []].insert(index) }
    }

    private mutating func remove(_ index: Int) {
        guard let name = entries[index]?.name.folded else { return }
        places[name]?.remove(index)
        namesakes[name.table]?.remove(index)
        entries[index] = nil
    }

    // MARK: - Statements

    /// - Parameter keepsExisting: IF NOT EXISTS.
    mutating func create(_ name: TableName, _ definition: TableDefinition, keepsExisting: Bool) {
        create(name, Entry(schema: definition.schema(named: name)), keepsExisting: keepsExisting)
    }

    /// - Parameter model: The table after LIKE; nil if the statement does not show the columns.
    mutating func create(_ name: TableName, like model: TableName?, keepsExisting: Bool) {
        var entry = model.flatMap(find).flatMap { entries[$0] }
        entry?.schema.database = name.database
        entry?.schema.name = name.table
        entry?.schema.foreignKeys = []
        entry?.schema.triggers = []
        create(name, entry, keepsExisting: keepsExisting)
    }

    private mutating func create(_ name: TableName, _ entry: Entry?, keepsExisting: Bool) {
        var entry = entry
        if let index = findExactly(name) {
            if keepsExisting { return }
            // The file defines the table twice, and has not dropped it.
            let triggers = entries[index]?.schema.triggers
            entry?.schema.triggers = triggers
            remove(index)
        }
        entries.append(entry)
        list(entries.count - 1)
    }

    /// - Parameter mayBeMissing: IF EXISTS.
    mutating func drop(_ name: TableName, mayBeMissing: Bool) {
        if let index = mayBeMissing ? findExactly(name) : find(name) { remove(index) }
    }

    mutating func dropDatabase(_ name: String) {
        for index in entries.indices where entries[index]?.schema.database == name { remove(index) }
    }

    mutating func rename(_ name: TableName, to newName: TableName) {
        guard let index = find(name), var entry = entries[index] else { return drop(newName, mayBeMissing: true) }
        let oldName = entry.name
        let newName = newName.database == name.database ? TableName(database: oldName.database, table: newName.table) : newName
        remove(index)
        drop(newName, mayBeMissing: true)
        (entry.schema.database, entry.schema.name) = (newName.database, newName.table)
        entries[index] = entry
        list(index)
        changeKeys(to: oldName, index) { ($0.parentDatabase, $0.parentTable) = (newName.database, newName.table) }
    }

    mutating func addTrigger(_ name: String, on table: TableName) {
        guard let index = find(table) else { return earlyTriggers.append((table, name)) }
        entries[index]?.schema.triggers?.append(name)
        triggers[TableName(database: table.database, table: name)] = index
    }

    mutating func dropTrigger(_ name: TableName) {
        if let index = triggers.removeValue(forKey: name) { entries[index]?.schema.triggers?.removeAll { $0 == name.table } }
    }

    // MARK: - ALTER TABLE

    /// - Throws: if the changes do not fit the table, or if it is not known which columns they make.
    mutating func alter(_ name: TableName, _ edits: [ColumnEdit], _ keys: KeyChanges) throws(TableLayout.Misfit) {
        guard let index = find(name) else {
            earlyKeys += keys.added.map { (name, $0) }
            return
        }
        entries[index]?.schema.foreignKeys.removeAll { keys.dropped.contains($0.name.lowercased()) }
        var key = keys.primaryKey
        for edit in edits {
            switch edit.kind {
            case .add(let column, _), .redefine(_, let column, _):
                if column.isPrimaryKey { key = [TableSchema.KeyPart(column: column.schema.name, prefixLength: 0)] }
            default: break
            }
        }
        if !edits.isEmpty { try alterColumns(of: index, edits) }
        if let key, let columns = entries[index]?.schema.columns {
            let parts = key.map { part in
                let name = columns.first { $0.name.lowercased() == part.column.lowercased() }?.name
                return TableSchema.KeyPart(column: name ?? part.column, prefixLength: part.prefixLength)
            }
            entries[index]?.schema.primaryKey = parts
            entries[index]?.schema.mandatoryColumns.formUnion(parts.map(\.column))
        }
        entries[index]?.schema.foreignKeys += keys.added
        for key in keys.added { children[key.parent.folded, default: []].insert(index) }
    }

    private mutating func alterColumns(of index: Int, _ edits: [ColumnEdit]) throws(TableLayout.Misfit) {
        guard var entry = entries[index].take() else { return }
        let before = entry.schema.columns
        var layout = TableLayout(columns: before.map { TableLayout.Column(name: $0.name, definition: $0) }, charset: entry.schema.charset)
        for (place, column) in before.enumerated() {
            layout.columns[place].origin = place
            layout.columns[place].isMandatory = entry.schema.mandatoryColumns.contains(column.name)
        }
        try layout.apply(edits, by: 0)
        entry.schema.charset = layout.charset
        entry.schema.columns = []
        // The new names of the columns that stay, by their old names in lowercase.
        var names: [String: String] = [:]
        for column in layout.columns {
            guard let definition = column.definition else {
                throw TableLayout.Misfit(reason: "the resulting definition of `\(column.name)` cannot be determined")
            }
            entry.schema.columns.append(definition)
            if let origin = column.origin { names[before[origin].name.lowercased()] = column.name }
        }
        func renamed(_ name: String) -> String { names[name.lowercased()] ?? name }
        entry.schema.primaryKey = entry.schema.primaryKey.compactMap { part in
            names[part.column.lowercased()].map { TableSchema.KeyPart(column: $0, prefixLength: part.prefixLength) }
        }
        entry.schema.mandatoryColumns = Set(layout.columns.filter(\.isMandatory).map(\.name) + entry.schema.primaryKey.map(\.column))
        for place in entry.schema.foreignKeys.indices {
            entry.schema.foreignKeys[place].columns = entry.schema.foreignKeys[place].columns.map(renamed)
        }
        revisionBytes += before.count * MemoryLayout<ColumnSchema>.stride
        if revisionBytes > TableHistory.maxBytes {
            entry.schema.revisions = []
        } else {
            entry.schema.revisions.append(TableSchema.Revision(edits: edits, columns: before))
        }
        entries[index] = entry
        guard before.contains(where: { renamed($0.name) != $0.name }) else { return }
        changeKeys(to: entry.name, index) { $0.parentColumns = $0.parentColumns.map(renamed) }
    }

    /// Changes the foreign keys that refer to the entry `parent`, which has or had the name.
    private mutating func changeKeys(to name: TableName, _ parent: Int, _ change: (inout ForeignKey) -> Void) {
        for child in children[name.folded] ?? [] {
            guard var keys = entries[child]?.schema.foreignKeys else { continue }
            for place in keys.indices where keys[place].parent.folded == name.folded && findExactly(keys[place].parent) ?? parent == parent
            {
                change(&keys[place])
                children[keys[place].parent.folded, default: []].insert(child)
            }
            entries[child]?.schema.foreignKeys = keys
        }
    }
}

extension ForeignKey {
    fileprivate var parent: TableName { TableName(database: parentDatabase, table: parentTable) }
}
