import Common

/// The statements that give a table its dropped columns back, with their values, indexes and constraints.
struct ColumnReturn {
    /// These add the columns that are missing.
    private(set) var adding: [String] = []
    /// These fill them, with the table as `p` and its copy as `r`. Empty if no key leads to the restored rows.
    private(set) var filling: [String] = []
    /// These add the indexes and constraints that have one of the columns. A unique one needs the values first.
    private(set) var completing: [String] = []
    /// The columns that somebody has added again.
    let readded: [String]
    /// The former definitions of those of them that have another type now. MySQL would truncate or round their values, so they get none.
    let unfit: [String]

    private let restored: DefinedTable
    private let present: DefinedTable
    /// The definitions of the present table's columns, by their names.
    private let columns: [String: String]
    /// The columns that get their values back.
    private let returning: [String]

    /// - Parameter hasNewRows: whether the table has rows that get no values. They may break a unique key or a check.
    init(_ lost: [String], of restored: DefinedTable, in present: DefinedTable, from copy: TableName, hasNewRows: Bool) {
        let parts = present.shape.parts.filter { $0.isColumn && !present.droppedColumns.contains($0.name) }
        let columns = Dictionary(parts.map { ($0.name, $0.text) }) { first, _ in first }
        func type(_ definition: String) -> Substring {
            definition[..<(definition.firstRange(of: /\s(NOT NULL|NULL|DEFAULT|COMMENT)\b/)?.lowerBound ?? definition.endIndex)]
        }
        let changed = restored.shape.parts.filter { part in
            part.isColumn && lost.contains(part.name) && columns[part.name].map { type($0) != type(part.text) } == true
        }
        (self.restored, self.present, self.columns, unfit) = (restored, present, columns, changed.map(\.text))
        returning = lost.filter { name in !changed.contains { $0.name == name } }
        readded = returning.filter { columns[$0] != nil }
        add()
        fill(from: copy)
        complete(hasNewRows: hasNewRows)
    }

    private mutating func add() {
        var (clauses, place) = ([String](), "FIRST")
        for part in restored.shape.parts where part.isColumn && (columns[part.name] != nil || returning.contains(part.name)) {
            if columns[part.name] == nil { clauses.append("ADD COLUMN \(part.text) \(place)") }
            place = "AFTER \(SQLText.identifier(part.name))"
        }
        adding = restored.altering(clauses)
    }

    private mutating func fill(from copy: TableName) {
        guard let key = restored.uniqueKeys.first(where: { $0.allSatisfy { columns[$0] != nil && !returning.contains($0) } }) else {
            return
        }
        let tables =
            "\(restored.name.quoted) p JOIN \(copy.quoted) r ON \(key.map(SQLText.identifier).map { "p.\($0) = r.\($0)" }.joined(separator: " AND "))"
        func updating(_ names: [String]) -> String {
            // Otherwise MySQL would give these the time of the repair.
            let stamps = columns.filter { $0.value.contains("ON UPDATE CURRENT_TIMESTAMP") && !names.contains($0.key) }.keys.sorted()
            let values =
                names.map(SQLText.identifier).map { "p.\($0) = r.\($0)" } + stamps.map(SQLText.identifier).map { "p.\($0) = p.\($0)" }
            return "UPDATE \(tables) SET \(values.joined(separator: ", "))"
        }
        let stored = restored.columns.filter(returning.contains)
        if case let missing = stored.filter({ columns[$0] == nil }), !missing.isEmpty { filling.append(updating(missing)) }
        // ADD COLUMN has given all rows the same value. Any other one was written later.
        for name in stored where columns[name] != nil {
            let value = "CAST(p.\(SQLText.identifier(name)) AS BINARY)"
            filling.append("SELECT \(value) INTO @unset FROM \(tables) GROUP BY 1 ORDER BY COUNT(*) DESC LIMIT 1")
            filling.append("\(updating([name])) WHERE \(value) <=> @unset")
        }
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
            guard !present.droppedColumns.isEmpty || namesake?.text != part.text else { continue }
            let added =
                (namesake == nil ? [] : ["DROP \(isCheck ? "CHECK" : "INDEX") \(SQLText.identifier(part.name))"]) + ["ADD \(part.text)"]
            if hasNewRows, !part.text.hasPrefix("KEY "), used.contains(where: required.contains) {
                doubtful += added
            } else {
                clauses += added
            }
        }
        let keys = restored.keys.filter { key in
            key.columns.contains(where: returning.contains) && !present.keys.contains { $0.name == key.name }
        }
        completing =
            restored.altering(clauses) + restored.adding(keys)
            + restored.altering(doubtful).map { "-- Fill in the values of the rows inserted after the incident, and then run: \($0);" }
    }
}
