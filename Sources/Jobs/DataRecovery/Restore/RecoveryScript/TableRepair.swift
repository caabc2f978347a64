import Common
import MySQLClient

/// What the script writes into the tables that stay in production, and what it checks first.
struct TableRepair {
    private(set) var columns: ColumnReturn?
    private(set) var rows: RowReturn?
    private(set) var guards: [ScriptGuard] = []
    private(set) var shortfalls: [String] = []

    /// Decides for all tables that the script changes. A parent comes before its children.
    ///
    /// - Parameter copy: gives the name of a table's copy.
    static func all(of tables: [TableReturn], copy: (TableName) -> TableName, _ servers: ScriptServers) throws(ToolError)
        -> [(table: TableReturn, repair: TableRepair)]
    {
        var (waiting, done) = (tables.filter(\.isChanged), [(table: TableReturn, repair: TableRepair)]())
        func parents(of table: TableReturn) -> Set<TableName> { Set(table.present?.keys.map(\.parent) ?? []).subtracting([table.name]) }
        while !waiting.isEmpty {
            let names = Set(waiting.map(\.name))
            let table = waiting.remove(at: waiting.firstIndex { parents(of: $0).isDisjoint(with: names) } ?? 0)
            var merged: [TableName: RowReturn] = [:]
            for (parent, repair) in done where parents(of: table).contains(parent.name) { merged[parent.name] = repair.rows }
            done.append((table, try TableRepair(of: table, from: copy(table.name), parents: merged, servers)))
        }
        return done
    }

    private init(of table: TableReturn, from copy: TableName, parents: [TableName: RowReturn], _ servers: ScriptServers) throws(ToolError) {
        guard let present = table.present else {
            guards = [.isFree(table.name)]
            return
        }
        guard table.isWritten else {
            let tied = ([present, table.moved].compactMap(\.self) + table.children).flatMap(\.keys).filter { $0.parent == table.name }
            guards = [.hasOnlyChildren(table.name, keyCount: tied.count)]
            return
        }
        // Without production, the restored definition is all that is known.
        let definitions = table.isKnown ? servers.production ?? servers.source : servers.source
        if !table.isKnown, let lineage = table.later?.lineage, table.restored.columns.contains(where: { table.hasMoved($0, lineage) }) {
            shortfalls = [
                "The script does not change \(table.name.plain): its columns were renamed, dropped or added again since the incident. Add"
                    + " --into with an account that can read that table."
            ]
            return
        }
        if !table.lostColumns.isEmpty { columns = try ColumnReturn(of: table, in: present, from: copy, servers) }
        if case .merge(let partitions) = table.way {
            rows = try RowReturn(of: table, partitions: partitions, from: copy, parents: parents, servers)
        }
        shortfalls = (columns?.shortfalls ?? []) + (rows?.shortfalls ?? [])
        let events = (rows?.merge == nil ? [] : ["INSERT"]) + (columns == nil ? [] : ["UPDATE"])
        guard !events.isEmpty else { return }
        guards = [
            try .hasColumns(table.presentNames.values.sorted(), of: table.name, asIn: definitions),
            try .hasTriggers(on: events, of: table.name, asIn: table.seesTriggers ? definitions : servers.source),
        ]
        guards += rows?.guards ?? []
    }
}

extension TableReturn {
    /// Whether the log has renamed or dropped a column that the incident has not dropped, or has added one again that it has.
    fileprivate func hasMoved(_ column: String, _ lineage: ColumnLineage) -> Bool {
        let now = lineage.column(from: column)
        return lostColumns.contains(column) ? now != nil : now?.name != column || now?.addedAs != nil
    }
}
