import Common
import Job

/// The statements that give a table its dropped columns back, with their values, indexes and constraints.
struct ColumnReturn {
    /// These add the columns that are missing.
    private(set) var adding: [String] = []
    let fill: ColumnFill
    /// These add the indexes and constraints that have one of the columns. A unique one needs the values first.
    private(set) var completing: [String] = []
    private(set) var shortfalls: [String]

    private let restored: DefinedTable
    private let present: DefinedTable
    /// The present names of the restored columns that the table has.
    private let presentNames: [String: String]
    /// The definitions of these columns today, by their restored names.
    private let columns: [String: String]
    /// The columns that get their values back.
    private let returning: [String]

    init(of table: TableReturn, in present: DefinedTable, from copy: TableName, _ servers: ScriptServers) throws(ToolError) {
        (restored, self.present, presentNames) = (table.restored, present, table.presentNames)
        columns = table.presentNames.compactMapValues(present.shape.definition)
        let unfit = try table.unfitColumns(among: table.lostColumns, servers.source)
        let blocked = table.lostColumns.filter { table.presentName(of: $0) == nil && !table.addedColumns.contains($0) }
        returning = table.lostColumns.filter { name in !blocked.contains(name) && !unfit.contains { $0.name == name } }
        fill = try ColumnFill(table.restored.columns.filter(returning.contains), of: table, from: copy, servers)
        shortfalls =
            fill.shortfalls
            + (unfit.isEmpty ? [] : ["The script does not restore all columns of \(table.name.plain): \(TableReturn.advice(unfit: unfit))"])
            + blocked.map { "Another column of \(table.name.plain) is now named \($0). Rename that column, and run the command again." }
        add()
        complete(hasNewRows: fill.leavesRows)
    }

    private mutating func add() {
        var (clauses, place) = ([String](), "FIRST")
        for part in restored.shape.parts where part.isColumn && (columns[part.name] != nil || returning.contains(part.name)) {
            if columns[part.name] == nil { clauses.append("ADD COLUMN \(renaming(in: part.text)) \(place)") }
            place = "AFTER \(SQLText.identifier(presentNames[part.name] ?? part.name))"
        }
        adding = restored.altering(clauses)
    }

    /// A definition with the present names of the columns in its parentheses.
    private func renaming(in definition: String) -> String {
        let start = definition.firstIndex(of: "(") ?? definition.endIndex
        let rest: Substring = definition[start...].replacing(/'(?:[^']|'')*'|`((?:[^`]|``)*)`/) { match -> String in
            guard let name = match.1, let now = presentNames[SQLText.name(betweenBackticks: String(name))] else { return String(match.0) }
            return SQLText.identifier(now)
        }
        return "\(definition[..<start])\(rest)"
    }

    private mutating func complete(hasNewRows: Bool) {
        let (parts, now) = (restored.shape.parts, present.shape.parts.filter { !$0.isColumn })
        func names(in text: String) -> [String] {
            parts.filter { $0.isColumn && text.drop { $0 != "(" }.contains(SQLText.identifier($0.name)) }.map(\.name)
        }
        let required = parts.filter {
            $0.isColumn && returning.contains($0.name) && !(columns[$0.name] ?? $0.text).contains("DEFAULT NULL")
        }.map(\.name)
        var (clauses, doubtful) = ([String](), [String]())
        for part in parts where !part.isColumn {
            let used = names(in: part.text)
            guard used.contains(where: returning.contains) else { continue }
            // MySQL keeps an index without the dropped column if it has others.
            let isCheck = part.text.hasPrefix("CONSTRAINT ")
            let namesake = now.first {
                $0.name == part.name && (present.droppedColumns.isEmpty || !isCheck && used.contains { columns[$0] != nil })
            }
            guard !present.droppedColumns.isEmpty || namesake?.text != renaming(in: part.text) else { continue }
            let added =
                (namesake == nil ? [] : ["DROP \(isCheck ? "CHECK" : "INDEX") \(SQLText.identifier(part.name))"]) + [
                    "ADD \(renaming(in: part.text))"
                ]
            if hasNewRows, !part.text.hasPrefix("KEY "), used.contains(where: required.contains) {
                doubtful += added
            } else {
                clauses += added
            }
        }
        let keys = restored.keys.filter { key in
            key.columns.contains(where: returning.contains) && !present.keys.contains { $0.name == key.name }
        }
        completing = restored.altering(clauses) + restored.adding(keys)
        shortfalls += restored.altering(doubtful).map {
            "Some rows of \(restored.name.plain) get no restored values, and could violate a constraint. Fill in their values, and then run: \($0);"
        }
    }
}
