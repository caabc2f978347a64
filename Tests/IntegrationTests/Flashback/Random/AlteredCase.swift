import TestSupport

/// A random table that is altered while some of its rows change. Each of these has a twin that no statement changes: once the changes are
/// undone, both are the same again.
struct AlteredCase {
    /// The outputs of flashback that may be unable to undo earlier changes because of a statement.
    enum Reach: Comparable {
        case nobody
        /// It finds columns by their places.
        case binlogOutput
        case everybody
    }

    /// A statement that altered the table.
    private struct Alteration {
        let text: String
        /// The columns that it adds, drops, renames, moves or defines, by their numbers.
        let columns: Set<Int>
        let reach: Reach

        /// The text as messages show it.
        var excerpt: String { text.count > 80 ? "\(text.prefix(80))…" : text }
    }

    private struct Column {
        /// It stays the same when the column is changed.
        let number: Int
        var column: RandomColumn

        var name: String { column.name.quotedName }
    }

    /// The key of a twin is greater by this number.
    private static let twinDistance = 1000
    private static let names = ["a", "b`c", "select", "é", "x y", "漢", "Z", "m-n", "q?"]

    let number: Int
    /// Whether the binlog names the columns.
    let isFull: Bool
    private(set) var creation = ""
    /// Inserts the rows, and a twin for each.
    private(set) var fill: [String] = []
    /// The changes and alterations that follow.
    private(set) var statements: [String] = []

    /// All statements, for messages.
    var script: String { ([creation] + fill + statements).joined(separator: "\n") }

    private let kind: ScriptedServer.Kind
    private var hasKey: Bool
    private var isRenamed = false
    private var columns: [Column] = []
    private var lastNumber = 0
    /// For each name, the numbers of the columns that have ever had it.
    private var namesakes: [String: Set<Int>] = [:]
    private var alterations: [Alteration] = []
    private var rowCount = 4

    init(_ number: Int, on kind: ScriptedServer.Kind, _ random: inout SeededGenerator) {
        self.number = number
        self.kind = kind
        isFull = random.chance(50)
        hasKey = random.chance(70)
        let key = RandomColumn(name: "k", family: .integer(bits: 8, isUnsigned: false), type: "INT", isNullable: false)
        columns = [Column(number: 0, column: key)]
        for _ in 0..<Int.random(in: 1...4, using: &random) { columns.append(newColumn(&random)) }
        let definitions = columns.map(\.column.definition) + (hasKey ? ["PRIMARY KEY (k)"] : [])
        creation = "CREATE TABLE \(table) (\(definitions.joined(separator: ", ")));"
        let others = ordinary.map { ", \($0.name)" }.joined()
        fill = (1...rowCount).map { "INSERT IGNORE INTO \(table) (k\(others)) VALUES (\(values(key: $0, &random)));" }
        fill.append("INSERT IGNORE INTO \(table) (k\(others)) SELECT k + \(Self.twinDistance)\(others) FROM \(table);")
        let metadata = isFull ? "FULL" : kind == .mariadb ? random.pick(["NO_LOG", "MINIMAL"]) : "MINIMAL"
        statements = ["SET GLOBAL binlog_row_metadata=\(metadata);"]
        for _ in 0..<random.pick([1, 1, 2, 3]) {
            for _ in 0..<Int.random(in: 1...2, using: &random) { addChange(&random) }
            addAlteration(&random)
        }
    }

    // MARK: - Names

    /// The current name.
    var table: String { "t\(number)\(isRenamed ? "_new" : "")" }
    /// The names that the table had when its rows changed.
    var formerNames: [String] { ["t\(number)"] + (isRenamed ? [table] : []) }

    /// All but the key, which no statement alters. Another column may be added or moved to its left.
    private var ordinary: [Column] { columns.filter { $0.number > 0 } }

    private mutating func newName(_ random: inout SeededGenerator) -> String {
        let used = Set(columns.map(\.column.name))
        return random.pick(Self.names.filter { !used.contains($0) })
    }

    private mutating func note(_ column: Column) { namesakes[column.column.name, default: []].insert(column.number) }

    private mutating func newColumn(_ random: inout SeededGenerator) -> Column {
        lastNumber += 1
        let name = newName(&random)
        let column = Column(number: lastNumber, column: .make(name, on: kind, isPartitioned: false, &random))
        note(column)
        return column
    }

    // MARK: - Changes of rows

    private func values(key: Int, _ random: inout SeededGenerator) -> String {
        columns.map { $0.number == 0 ? "\(key)" : Self.value($0, &random) }.joined(separator: ", ")
    }

    /// Any value but the empty one of an ENUM, which stands for an invalid value: servers warn when it is put back.
    private static func value(_ column: Column, _ random: inout SeededGenerator) -> String {
        while true {
            let value = column.column.value(&random)
            if value != "''" { return value }
        }
    }

    private mutating func addChange(_ random: inout SeededGenerator) {
        let key = Int.random(in: 1...rowCount, using: &random)
        switch Int.random(in: 0..<5, using: &random) {
        case 0:
            rowCount += 1
            let list = columns.map(\.name).joined(separator: ", ")
            statements.append("INSERT IGNORE INTO \(table) (\(list)) VALUES (\(values(key: rowCount, &random)));")
        case 1...3 where columns.count > 1:
            let column = random.pick(ordinary)
            statements.append("UPDATE IGNORE \(table) SET \(column.name) = \(Self.value(column, &random)) WHERE k = \(key);")
        default: statements.append("DELETE FROM \(table) WHERE k = \(key);")
        }
    }

    // MARK: - Alterations

    private mutating func alter(_ changes: String, _ columns: [Int], _ reach: Reach) {
        let text = "ALTER TABLE \(table) \(changes)"
        alterations.append(Alteration(text: text, columns: Set(columns), reach: reach))
        statements.append("\(text);")
    }

    private mutating func addAlteration(_ random: inout SeededGenerator) {
        let others = columns.indices.filter { columns[$0].number > 0 }
        guard let index = others.randomElement(using: &random) else { return addColumn(&random) }
        switch Int.random(in: 0..<20, using: &random) {
        case 0...4: addColumn(&random)
        case 5, 6: drop(index, &random)
        case 7, 8: rename(index, &random)
        case 9 where others.count > 1: swapNames(others[0], others[1])
        case 10...12: redefine(index, as: columns[index].column, &random)
        case 13...15: redefine(index, as: columns[index].column.related(on: kind, &random), &random)
        case 16: convert(&random)
        case 17: alter(random.pick(["ADD KEY (k)", "COMMENT='another one'"]), [], .nobody)
        case 18 where hasKey:
            hasKey = false
            alter("DROP PRIMARY KEY", [], .everybody)
        case 19 where !isRenamed: renameTable()
        default: addColumn(&random)
        }
    }

    /// A place for a column, in SQL and as an index; usually the end.
    private func place(_ random: inout SeededGenerator) -> (text: String, index: Int) {
        if random.chance(60) { return ("", columns.count) }
        if random.chance(30) { return (" FIRST", 0) }
        let index = Int.random(in: columns.indices, using: &random)
        return (" AFTER \(columns[index].name)", index + 1)
    }

    private mutating func addColumn(_ random: inout SeededGenerator) {
        let (text, index) = place(&random)
        var column = newColumn(&random)
        var reach = Reach.everybody
        if random.chance(60) {
            // Existing rows get the same value as rows that are put back.
            let (type, family, value) = random.pick([
                ("INT", RandomColumn.Family.integer(bits: 8, isUnsigned: false), "7"),
                ("VARCHAR(20) CHARACTER SET utf8mb4", .text(characters: 20), "'é'"), ("DATE", .date, "'2026-11-21'"),
            ])
            column.column = RandomColumn(
                name: column.column.name, family: family, type: type, isNullable: random.chance(50), attributes: " DEFAULT \(value)")
            reach = text.isEmpty ? .nobody : .binlogOutput
        }
        columns.insert(column, at: index)
        alter("ADD COLUMN \(column.column.definition)\(text)", [column.number], reach)
    }

    private mutating func drop(_ index: Int, _ random: inout SeededGenerator) {
        let column = columns.remove(at: index)
        guard random.chance(30) else { return alter("DROP COLUMN \(column.name)", [column.number], .everybody) }
        // The new column may have the same name.
        let new = newColumn(&random)
        columns.append(new)
        alter("DROP COLUMN \(column.name), ADD COLUMN \(new.column.definition)", [column.number, new.number], .everybody)
    }

    private mutating func rename(_ index: Int, _ random: inout SeededGenerator) {
        let name = columns[index].name
        columns[index].column.name = newName(&random)
        note(columns[index])
        alter("RENAME COLUMN \(name) TO \(columns[index].name)", [columns[index].number], .binlogOutput)
    }

    private mutating func swapNames(_ first: Int, _ second: Int) {
        let (one, two) = (columns[first], columns[second])
        (columns[first].column.name, columns[second].column.name) = (two.column.name, one.column.name)
        for index in [first, second] { note(columns[index]) }
        alter(
            "RENAME COLUMN \(one.name) TO \(two.name), RENAME COLUMN \(two.name) TO \(one.name)", [one.number, two.number], .binlogOutput)
    }

    /// Defines a column again, sometimes at another place.
    private mutating func redefine(_ index: Int, as column: RandomColumn, _ random: inout SeededGenerator) {
        var new = columns.remove(at: index)
        new.column = column
        let (text, place) = place(&random)
        columns.insert(new, at: text.isEmpty ? index : place)
        alter("MODIFY COLUMN \(column.definition)\(text)", [new.number], .everybody)
    }

    private mutating func convert(_ random: inout SeededGenerator) {
        alter("CONVERT TO CHARACTER SET \(random.pick(["utf8mb4", "latin1", "utf8mb3"]))", columns.map(\.number), .everybody)
    }

    private mutating func renameTable() {
        let formerName = table
        isRenamed = true
        let text = "RENAME TABLE \(formerName) TO \(table)"
        alterations.append(Alteration(text: text, columns: [], reach: .binlogOutput))
        statements.append("\(text);")
    }

    // MARK: - Rows

    /// Shows each row on a line: the table's number, the key and all else that is in it.
    var dump: String {
        let values = ordinary.map { ", IFNULL(\($0.column.shown), 'NULL')" }.joined()
        return "SELECT CONCAT_WS(',', \(number), k\(values)) FROM \(table);"
    }

    /// The rows of ``dump`` that differ from their twins; nil if there are none.
    ///
    /// - Parameter rows: by their keys.
    func difference(in rows: [Int: String]) -> String? {
        let keys = Set(rows.keys.map { $0 % Self.twinDistance })
        let lines = keys.sorted().compactMap { key -> String? in
            let (row, twin) = (rows[key], rows[key + Self.twinDistance])
            return row == twin ? nil : "row \(key)\nexpected: \(twin ?? "none")\nfound:    \(row ?? "none")"
        }
        return lines.isEmpty ? nil : lines.joined(separator: "\n")
    }

    // MARK: - Refusals

    /// Whether an alteration may keep the changes from being undone.
    func mayBeRefused(byName: Bool) -> Bool {
        let reach = alterations.map(\.reach).max() ?? .nobody
        return byName ? reach == .everybody || !isFull : reach > .nobody
    }

    /// Whether a refusal names a statement that altered this table. If it names a column too, the statement must have altered that column.
    func explains(_ reason: String, in database: String) -> Bool {
        let named = alterations.filter { reason.contains(": \($0.excerpt) (") }
        guard let end = formerNames.lazy.compactMap({ reason.firstRange(of: "` of `\(database)`.`\($0)`") }).first, reason.hasPrefix("`")
        else { return !named.isEmpty }
        let column = String(reason[reason.index(after: reason.startIndex)..<end.lowerBound])
        let numbers = namesakes[column, default: column == "k" ? [0] : []]
        // Without names and a schema, a refusal has only the column's number. A column also moves if another one is added, moved or dropped.
        if column.hasPrefix("@") || reason.contains(" has another position today") { return !named.isEmpty }
        return named.contains { !$0.columns.isDisjoint(with: numbers) }
    }
}
