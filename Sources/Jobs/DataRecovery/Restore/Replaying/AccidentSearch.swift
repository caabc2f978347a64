import Common

/// Finds the last DROP, TRUNCATE or dropped partition of the selected tables.
///
/// If several names are selected, each has its last accident, and the earliest of those is the one before which all tables are whole.
struct AccidentSearch: LogVisitor {
    private let selection: TableSelection
    private let ignoresLetterCase: Bool
    /// The last accident of each selected name, with its place in the log.
    private var last: [TableName: (place: Int, removal: LogAnalysis.Removal)] = [:]
    /// What is dropped now. `DROP TABLE IF EXISTS` is logged also if there is no such table.
    private var gone: Set<TableName> = []
    private var count = 0
    /// The last statement that has taken a selected name from its table, without giving it to another one.
    private(set) var renaming: ScannedStatement?

    init(_ selection: TableSelection, ignoresLetterCase: Bool) {
        self.selection = selection
        self.ignoresLetterCase = ignoresLetterCase
    }

    /// With one selected table or database that it names.
    var accident: LogAnalysis.Removal? { last.values.min { $0.place < $1.place }?.removal }

    func take(rowsOf table: TableName, of gtid: GTID, at microseconds: UInt64) {}

    mutating func take(_ query: borrowing QueryEvent, of gtid: GTID, at microseconds: UInt64) {
        guard let statement = TableStatement(query, isMariaDB: false) else { return }
        take(statement.effects, of: ScannedStatement(query, of: gtid, at: microseconds))
    }

    mutating func take(_ effects: [TableStatement.Effect], of statement: ScannedStatement) {
        count += 1
        var renamed: Set<TableName> = []
        for effect in effects {
            switch effect {
            case .creates(let name): gone.remove(folded(name))
            case .empties(let name): note(folded(name), statement)
            case .drops(let name) where selection.contains(folded(name)):
                if gone.insert(folded(name)).inserted { note(folded(name), statement) }
                if name.table.isEmpty { gone.formUnion(selection.names.filter { $0.database == folded(name).database }) }
            case .renames(let name, let newName):
                gone.remove(folded(newName))
                renamed.remove(folded(newName))
                renamed.insert(folded(name))
            case .drops, .alters: break
            }
        }
        if renamed.contains(where: selection.names.contains) { renaming = statement }
    }

    private mutating func note(_ name: TableName, _ statement: ScannedStatement) {
        for selected in selection.names where TableSelection(names: [selected]).contains(name) {
            // An online schema change drops its own tables. After a DROP DATABASE, an application may drop tables while it sets itself up again.
            let isMinor = selected.table.isEmpty && !name.table.isEmpty
            let isOfTool = ShadowName.isOfTool(name.table) || name.table.contains(/^_.*_(old|del)$/)
            guard !isMinor || !isOfTool && last[selected]?.removal.tables != [selected] else { continue }
            // The table was gone before its database was dropped.
            guard name == selected || isMinor || !gone.contains(selected) else { continue }
            last[selected] = (count, LogAnalysis.Removal(statement: statement, tables: [name]))
        }
    }

    private func folded(_ name: TableName) -> TableName { ignoresLetterCase ? name.lowercased : name }
}
