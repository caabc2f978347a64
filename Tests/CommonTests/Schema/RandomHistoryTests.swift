import TestSupport
import Testing

@testable import Common

/// Tables as a server would have them after random statements. Each table and each column has a number that it keeps.
private struct TableModel {
    struct Column {
        var id: Int
        var name: String
        var type: String
    }

    struct Table {
        var id: Int
        var columns: [Column]

        var definitions: String { columns.map { "`\($0.name)` \($0.type)" }.joined(separator: ", ") }
    }

    private static let types = [
        "INT", "INT UNSIGNED", "BIGINT", "VARCHAR(10)", "VARCHAR(100)", "TEXT", "DATETIME(3)", "ENUM('x','y')", "ENUM('x','z','y')",
        "SET('p','q')",
    ]

    private(set) var tables: [String: Table] = [:]
    private var lastID = 0
    private var generator: SeededGenerator

    init(seed: UInt64) { generator = SeededGenerator(seed: seed) }

    private mutating func chance(_ one: Int) -> Bool { generator.next() % UInt64(one) == 0 }

    private mutating func pick<Element>(_ elements: [Element]) -> Element { elements[Int.random(in: elements.indices, using: &generator)] }

    private mutating func column(unlike names: [String]) -> Column {
        lastID += 1
        return Column(id: lastID, name: pick((0..<60).map { "c\($0)" }.filter { !names.contains($0) }), type: pick(Self.types))
    }

    /// Changes something, and returns the statement that does it.
    mutating func step() -> String {
        let names = tables.keys.sorted()
        let free = ["t", "u", "v", "w"].filter { tables[$0] == nil }
        if names.isEmpty || !free.isEmpty && chance(8) {
            let name = pick(free)
            lastID += 1
            var table = Table(id: lastID, columns: [])
            for _ in 0..<Int.random(in: 1...4, using: &generator) { table.columns.append(column(unlike: table.columns.map(\.name))) }
            tables[name] = table
            return "CREATE TABLE \(name) (\(table.definitions)) CHARSET=utf8mb4"
        }
        let name = pick(names)
        if chance(12) {
            tables[name] = nil
            return "DROP TABLE \(name)"
        }
        if !free.isEmpty, chance(10) {
            let newName = pick(free)
            tables[newName] = tables.removeValue(forKey: name)
            return "RENAME TABLE \(name) TO \(newName)"
        }
        if names.count > 1, chance(10) {
            let other = pick(names.filter { $0 != name })
            (tables[name], tables[other]) = (tables[other], tables[name])
            return "RENAME TABLE \(name) TO x, \(other) TO \(name), x TO \(other)"
        }
        return "ALTER TABLE \(name) " + (chance(3) ? place(in: name) : edits(of: name).joined(separator: ", "))
    }

    /// Adds or modifies one column with FIRST or AFTER.
    private mutating func place(in name: String) -> String {
        var columns = tables[name]?.columns ?? []
        defer { tables[name]?.columns = columns }
        let isNew = chance(2)
        let column = isNew ? column(unlike: columns.map(\.name)) : columns.remove(at: Int.random(in: columns.indices, using: &generator))
        let verb = isNew ? "ADD" : "MODIFY"
        guard !columns.isEmpty, !chance(3) else {
            columns.insert(column, at: 0)
            return "\(verb) \(column.name) \(column.type) FIRST"
        }
        let index = Int.random(in: columns.indices, using: &generator)
        columns.insert(column, at: index + 1)
        return "\(verb) \(column.name) \(column.type) AFTER \(columns[index].name)"
    }

    /// Changes of different columns, none of which moves another one. No name is used twice.
    private mutating func edits(of name: String) -> [String] {
        var columns = tables[name]?.columns ?? []
        defer { tables[name]?.columns = columns }
        var edits: [String] = []
        var used = columns.map(\.name)
        for index in columns.indices.reversed() where chance(3) {
            let old = columns[index]
            let new = column(unlike: used)
            used.append(new.name)
            switch Int.random(in: 0..<4, using: &generator) {
            case 0 where columns.count > 1:
                columns.remove(at: index)
                edits.append("DROP COLUMN \(old.name)")
            case 1:
                columns[index].name = new.name
                edits.append("RENAME COLUMN \(old.name) TO \(new.name)")
            case 2:
                (columns[index].name, columns[index].type) = (new.name, new.type)
                edits.append("CHANGE \(old.name) \(new.name) \(new.type)")
            default:
                columns[index].type = new.type
                edits.append("MODIFY \(old.name) \(new.type)")
            }
        }
        if edits.isEmpty || chance(3) {
            let new = column(unlike: used)
            columns.append(new)
            edits.append("ADD \(new.name) \(new.type)")
        }
        return edits
    }
}

@Suite struct RandomHistoryTests {
    /// The numbers of questions that the history could answer, and could not.
    private struct Score {
        var known = 0
        var unknown = 0
    }

    /// - Parameters:
    ///   - skipped: Statements that are older than the log.
    ///   - knowsToday: Whether there is a schema of today.
    private static func check(seed: UInt64, skipped: Int, knowsToday: Bool) throws -> Score {
        var model = TableModel(seed: seed)
        var statements: [String] = []
        var moments: [[String: TableModel.Table]] = []
        for _ in 0..<30 {
            statements.append(model.step())
            moments.append(model.tables)
        }
        let today = model.tables
        let schema = today.map { "CREATE TABLE \($0.key) (\($0.value.definitions)) CHARSET=utf8mb4;" }.joined()
        var log = try SchemaLog(today: knowsToday ? schema : "")
        for statement in statements.dropFirst(skipped) { log.add(statement) }
        var score = Score()
        for (order, tables) in moments.dropFirst(skipped).enumerated() {
            for (name, table) in tables {
                let map = try TableMapEvent.mapping(name, table.definitions, isFull: seed % 3 == 0)
                let context = Comment(rawValue: "seed \(seed), `\(name)` after \(statements[order + skipped])")
                check(map, of: table, at: UInt64(order + 1), log, context, &score)
                checkFate(of: map, table, at: UInt64(order + 1), log, today, context, &score)
            }
        }
        return score
    }

    private static func check(
        _ map: TableMapEvent, of table: TableModel.Table, at order: UInt64, _ log: SchemaLog, _ context: Comment, _ score: inout Score
    ) {
        var completed = map
        guard (try? log.history.complete(&completed, at: order)) != nil else {
            score.unknown += 1
            return
        }
        score.known += 1
        for (column, truth) in zip(completed.columns, table.columns) {
            #expect(column.name == truth.name, context)
            let labels = column.labels.map { "'" + String(decoding: $0, as: UTF8.self) + "'" }.joined(separator: ",")
            #expect(labels.isEmpty || truth.type.hasSuffix("(\(labels))"), context)
        }
    }

    private static func checkFate(
        of map: TableMapEvent, _ table: TableModel.Table, at order: UInt64, _ log: SchemaLog, _ today: [String: TableModel.Table],
        _ context: Comment, _ score: inout Score
    ) {
        let last = today.first { $0.value.id == table.id }
        switch log.history.fate(of: map, at: order) {
        case .unknown: score.unknown += 1
        case .dropped:
            score.known += 1
            #expect(last == nil, context)
        case .replaced:
            score.known += 1
            #expect(last?.key != map.table, context)
        case .exists(let now):
            score.known += 1
            #expect(now.table == last?.key, context)
            let columns = last?.value.columns ?? []
            #expect(now.columns.map(\.name) == columns.map(\.name), context)
            guard now.columns.count == columns.count else { return }
            for (fate, column) in zip(now.fates, table.columns) {
                switch fate {
                case .dropped: #expect(!columns.contains { $0.id == column.id }, context)
                case .kept(let kept):
                    #expect(columns[kept.index].id == column.id, context)
                    let isTold = kept.obstacleToText != nil || !Set(kept.changes.map(\.aspect)).isSubset(of: [.name, .position])
                    #expect(isTold || columns[kept.index].type == column.type, context)
                }
            }
        }
    }

    @Test(.enabled(if: runsAllTests))
    func `Of tables that the log creates everything is known, and right`() throws {
        for seed in 0..<UInt64(16) {
            let score = try Self.check(seed: seed, skipped: 0, knowsToday: seed % 2 == 0)
            #expect(score.known > 0 && score.unknown == 0, "seed \(seed)")
        }
    }

    @Test func `Of older tables some things are known, and nothing is wrong`() throws {
        var known = 0
        for seed in 100..<UInt64(116) { known += try Self.check(seed: seed, skipped: 15, knowsToday: true).known }
        #expect(known > 0)
    }
}
