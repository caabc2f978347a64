import TestSupport

/// One table, or a parent and its child, with accidents and with what an application writes before and during their repair.
///
/// Statements have IGNORE, so any of them can run on any rows. What they have done is read from the server.
struct LiveCase {
    struct Statement {
        let table: Int
        let sql: String
        /// Whether it changes rows by descending `id`, and not by `tag`.
        var isDescending = false
    }

    struct Transaction {
        let isAccident: Bool
        let statements: [Statement]
    }

    /// The parent is first.
    private(set) var tables: [LiveTable] = []
    private(set) var setup: [String] = []
    private(set) var before: [Transaction] = []
    private(set) var during: [Transaction] = []
    private var random: SeededGenerator
    private let rule: String
    /// Whether accidents give a row the former key of another one. The model must know the order in which such rows are repaired, and
    /// it does so only for a single run of flashback.
    private let reusesKeys: Bool
    private let logsCascades: Bool

    init(_ name: String, seed: UInt64, on server: TestedServer, isRerun: Bool) {
        random = SeededGenerator(seed: seed)
        rule = random.pick(["RESTRICT", "RESTRICT", "CASCADE", "CASCADE", "SET NULL"])
        reusesKeys = random.oneIn(2) && !isRerun
        logsCascades = server.release?.logsCascades ?? false
        if random.oneIn(2) { tables.append(LiveTable("\(name)_parent", isParent: true, &random)) }
        tables.append(LiveTable(name, isParent: false, &random))
        for (index, table) in tables.enumerated() {
            var rows = (1...table.lastTag).map { row(of: index, tag: $0, key: $0, unique: $0, parent: 1 + $0 % 4) }
            if !table.hasKey, !table.hasUnique { rows += [rows[2], rows[5]] }
            setup += table.definition(parent: index == 1 ? tables[0] : nil, onDelete: rule)
            setup.append("INSERT INTO \(table.name) (\(LiveTable.names)) VALUES \(rows.joined(separator: ", "))")
        }
        var kinds = [true]
        for _ in 0..<random.below(6) { kinds.append(random.oneIn(2)) }
        kinds += [Bool](repeating: false, count: random.below(4))
        before = kinds.map { Transaction(isAccident: $0, statements: $0 ? accident() : write()) }
        during = (0..<random.below(7)).map { _ in Transaction(isAccident: false, statements: write()) }
    }

    // MARK: - Transactions

    private mutating func accident() -> [Statement] {
        if tables.count == 2, rule == "RESTRICT", random.oneIn(6) { return [delete(1, "TRUE"), delete(0, manyRows(of: 0))] }
        return (0..<(random.oneIn(4) ? 2 : 1)).map { _ in wrongStatement(random.below(tables.count)) }
    }

    private mutating func wrongStatement(_ table: Int) -> Statement {
        let rows = random.oneIn(5) ? oneRow(of: table) : manyRows(of: table)
        let cascades = self.cascades(from: table)
        switch random.below(10) {
        case 0...1 where !cascades || logsCascades && !reusesKeys: return delete(table, rows)
        case 2 where !cascades: return update(table, newKey(of: table), rows)
        case 3 where !cascades && reusesKeys && tables[table].key != .text:
            let sql = "UPDATE IGNORE \(tables[table].name) SET id = id + 1 WHERE tag > \(random.below(6)) ORDER BY id DESC, tag"
            return Statement(table: table, sql: sql, isDescending: true)
        case 0...1, 4...5: return insert(table, count: 1 + random.below(7), reusingKeys: reusesKeys)
        case 6: return update(table, table == 1 ? "pid = \(tables[0].key.id(tag(of: 0)))" : random.pick(["u = NULL", "u = u - 1"]), rows)
        default:
            return update(table, random.pick(["a = 0", "a = a + 1", "a = 2, s = 'X'", "b = NULL", "s = 'x'", "u = u + 20, b = 1"]), rows)
        }
    }

    /// A transaction of the application.
    private mutating func write() -> [Statement] {
        let table = random.below(tables.count)
        let row = oneRow(of: table)
        switch random.below(12) {
        case 0...1: return [delete(table, row)]
        case 2...3: return [insert(table, count: 1, reusingKeys: true)]
        case 4: return [update(table, random.oneIn(2) ? newKey(of: table) : "id = \(tables[table].key.id(tag(of: table)))", row)]
        case 5: return [update(table, "a = a + 5", row), update(table, "a = a - 5", row)]
        case 6: return [update(table, "u = \(tag(of: table))", row)]
        case 7...8 where tables.count == 2: return [update(1, "pid = \(tables[0].key.id(tag(of: 0)))", oneRow(of: 1))]
        case 9: return [update(table, "b = \(random.below(100))", manyRows(of: table))]
        default: return [update(table, random.pick(["a = 0", "a = 1", "a = a + 1", "b = 7", "s = 'X'", "s = 'x '", "s = NULL"]), row)]
        }
    }

    // MARK: - Statements

    private func cascades(from table: Int) -> Bool { table == 0 && tables.count == 2 && rule != "RESTRICT" }

    /// A tag, which is also the number of a key. New ones are more likely.
    private mutating func tag(of table: Int) -> Int {
        let last = tables[table].lastTag
        return last - random.below(last > 8 && random.oneIn(2) ? last - 8 : last)
    }

    private mutating func oneRow(of table: Int) -> String { "tag = \(tag(of: table))" }
    private mutating func manyRows(of table: Int) -> String {
        random.oneIn(2) ? "tag > \(random.below(6))" : "tag < \(3 + random.below(7))"
    }

    private mutating func newKey(of table: Int) -> String {
        let number = 1 + random.below(99)
        return tables[table].key == .text ? "id = CONCAT(id, '-\(number)')" : "id = id + \(100 * number)"
    }

    private func update(_ table: Int, _ assignments: String, _ rows: String) -> Statement {
        // If MySQL 9.7 ignores a duplicate key of a parent, it keeps the cascade, and the children have no parent.
        let verb = cascades(from: table) && assignments.hasPrefix("id") ? "UPDATE" : "UPDATE IGNORE"
        return Statement(table: table, sql: "\(verb) \(tables[table].name) SET \(assignments) WHERE \(rows) ORDER BY tag")
    }

    private func delete(_ table: Int, _ rows: String) -> Statement {
        Statement(table: table, sql: "DELETE IGNORE FROM \(tables[table].name) WHERE \(rows) ORDER BY tag")
    }

    private mutating func insert(_ table: Int, count: Int, reusingKeys: Bool) -> Statement {
        let rows = (0..<count).map { _ in
            let new = tables[table].lastTag + 1
            let key = reusingKeys && random.oneIn(2) ? 1 + random.below(new) : new
            let unique = random.oneIn(3) ? 1 + random.below(new) : new
            let text = row(of: table, tag: new, key: key, unique: unique, parent: tag(of: 0))
            tables[table].lastTag = new
            return text
        }
        return Statement(
            table: table, sql: "INSERT IGNORE INTO \(tables[table].name) (\(LiveTable.names)) VALUES \(rows.joined(separator: ", "))")
    }

    private mutating func row(of table: Int, tag: Int, key: Int, unique: Int, parent: Int) -> String {
        let (own, other) = (tables[table].key, tables[0].key)
        let reference = table == 1 ? "\(other.site(parent)), \(random.oneIn(8) ? "NULL" : other.id(parent))" : "NULL, NULL"
        let values = "\(random.below(3)), \(random.below(3)), \(random.pick(["'x'", "'y'", "NULL"]))"
        return "(\(tag), \(own.site(key)), \(own.id(key)), \(values), \(unique), \(reference))"
    }
}
