import TestSupport

/// An accident in a small database whose application goes on writing: the same for the same seed.
///
/// Keys have few values, so that statements often meet. All other values are new, so a value shows which statement wrote it.
struct BusyCase {
    /// What a foreign key does to the children.
    enum Action: String, CaseIterable {
        case restrict = "RESTRICT", cascade = "CASCADE", setNull = "SET NULL"
    }

    /// A statement, and whether a foreign key may carry it on to the children.
    struct Write {
        let sql: String
        var mayCascade: Bool = false
    }

    let database: String
    let server: TestedServer
    /// From `child.parent` to `parent.id`.
    let foreignKey: (onDelete: Action, onUpdate: Action)?
    let trigger: (table: BusyTable, event: BusyChange.Event, target: BusyTable)?
    /// Whether the binlog has column names and primary keys.
    let hasNames: Bool
    /// Whether SQL and binlog output get `--schema`.
    let hasSchema: Bool
    private let itemsHaveKey: Bool
    /// The statements of each bad transaction.
    private(set) var accident: [[Write]] = []
    /// The application's writes before the output is generated, and after it.
    private(set) var earlyWrites: [Write] = []
    private(set) var lateWrites: [Write] = []

    private var random: SeededGenerator
    private var lastValue = 1000
    /// The keys that the accident names. Most later writes go to these.
    private var targets: [(table: BusyTable, key: Int)] = []

    private static let written: [BusyTable] = [.parent, .child, .item]
    private static let rowsPerTable = 4

    init(seed: UInt64, on server: TestedServer) {
        var random = SeededGenerator(seed: seed, on: server)
        database = "busy\(seed)"
        self.server = server
        foreignKey = random.chance(70) ? (random.pick(Action.allCases), random.pick(Action.allCases)) : nil
        trigger =
            random.chance(30) ? (random.pick(Self.written), random.pick(BusyChange.Event.allCases), random.pick([.total, .trail])) : nil
        hasNames = !server.isMySQL57 && random.chance(75)
        hasSchema = !hasNames || random.chance(25)
        itemsHaveKey = random.chance(70)
        self.random = random
        for _ in 0...self.random.below(3) {
            let count = self.random.pick([1, 1, 2, 3])
            accident.append((0..<count).map { _ in makeMistake() })
        }
        for _ in 0..<self.random.below(3) { earlyWrites += makeLaterWrites() }
        for _ in 0..<self.random.below(3) { lateWrites += makeLaterWrites() }
    }

    func hasKey(_ table: BusyTable) -> Bool { table == .item ? itemsHaveKey : table != .trail }

    /// Whether the binlog lacks the rows that a foreign key changes.
    var hidesCascades: Bool { server.release?.logsCascades != true }

    var summary: String {
        let key = foreignKey.map { "ON DELETE \($0.onDelete.rawValue) ON UPDATE \($0.onUpdate.rawValue)" } ?? "none"
        let trigger = trigger.map { "\($0.event.rawValue) on \($0.table) writes to \($0.target)" } ?? "none"
        return "foreign key: \(key); trigger: \(trigger); column names: \(hasNames); --schema: \(hasSchema); key of item: \(itemsHaveKey)"
    }

    // MARK: - Tables

    /// Makes the database. The last parent has no children.
    var creation: [String] {
        var lines = ["CREATE DATABASE \(database);", "USE \(database);"]
        for table in BusyTable.allCases {
            var parts = ["id INT NOT NULL, serial INT AUTO_INCREMENT, a INT, b INT, parent INT, KEY (serial)"]
            if hasKey(table) { parts.append("PRIMARY KEY (id)") }
            if table == .child, let (onDelete, onUpdate) = foreignKey {
                parts.append("FOREIGN KEY (parent) REFERENCES parent (id) ON DELETE \(onDelete.rawValue) ON UPDATE \(onUpdate.rawValue)")
            }
            lines.append("CREATE TABLE \(table) (\(parts.joined(separator: ", ")));")
        }
        for table in Self.written {
            let rows = (1...Self.rowsPerTable).map { "(\($0), \(10 + $0), \(20 + $0), \(table == .child ? "\(max(1, $0 - 1))" : "NULL"))" }
            lines.append("INSERT INTO \(table) (id, a, b, parent) VALUES \(rows.joined(separator: ", "));")
        }
        lines.append("INSERT INTO total (id, a) VALUES (1, 0);")
        if let (table, event, target) = trigger {
            let row = event == .delete ? "OLD" : "NEW"
            let body = target == .total ? "UPDATE total SET a = a + \(row).a" : "INSERT INTO trail (id, a) VALUES (\(row).id, \(row).a)"
            lines.append("CREATE TRIGGER fired AFTER \(event.rawValue) ON \(table) FOR EACH ROW \(body);")
        }
        if !server.isMySQL57 { lines.append("SET GLOBAL binlog_row_metadata=\(hasNames ? "FULL" : "MINIMAL");") }
        return lines
    }

    var drop: String { "DROP DATABASE IF EXISTS \(database);" }

    // MARK: - Statements

    private mutating func makeMistake() -> Write {
        let table = random.pick(Self.written)
        let key = 1 + random.below(Self.rowsPerTable)
        let keys = random.chance(35) ? [key, key % Self.rowsPerTable + 1] : [key]
        let condition = "id IN (\(keys.map(String.init).joined(separator: ", ")))"
        let kind = random.below(10)
        if kind < 2 {
            let key = random.pick([key, 5, 6])
            targets.append((table, key))
            return insert(key, into: table, parent: 1 + random.below(6))
        }
        targets += keys.map { (table, $0) }
        switch kind {
        case 2...4: return delete(from: table, where: condition)
        case 5:
            targets += keys.map { (table, $0 + 10) }
            return changeKey(in: table, by: 10, where: condition)
        case 6 where table == .child:
            return Write(sql: "UPDATE child SET parent = \(1 + random.below(6)), a = \(makeValue()) WHERE \(condition);")
        default: return Write(sql: "UPDATE \(table) SET a = \(makeValue()) WHERE \(condition);")
        }
    }

    private mutating func makeLaterWrites() -> [Write] {
        let (table, key) = random.chance(75) ? random.pick(targets) : (random.pick(Self.written), 1 + random.below(6))
        let condition = "id = \(key)"
        switch random.below(10) {
        case 0, 1: return [Write(sql: "UPDATE \(table) SET a = \(makeValue()) WHERE \(condition);")]
        case 2...4: return [Write(sql: "UPDATE \(table) SET b = \(makeValue()) WHERE \(condition);")]
        case 5: return [delete(from: table, where: condition)]
        case 6: return [delete(from: table, where: condition), insert(key, into: table, parent: 1 + random.below(4))]
        case 7: return [random.chance(50) ? changeKey(in: table, by: 20, where: condition) : delete(from: .parent, where: condition)]
        default: return [insert(7 + random.below(3), into: .child, parent: key)]
        }
    }

    private mutating func insert(_ key: Int, into table: BusyTable, parent: Int) -> Write {
        let values = "\(key), \(makeValue()), \(makeValue()), \(table == .child ? "\(parent)" : "NULL")"
        return Write(sql: "INSERT INTO \(table) (id, a, b, parent) VALUES (\(values));")
    }

    private func delete(from table: BusyTable, where condition: String) -> Write {
        Write(
            sql: "DELETE FROM \(table) WHERE \(condition);", mayCascade: table == .parent && foreignKey?.onDelete ?? .restrict != .restrict)
    }

    private mutating func changeKey(in table: BusyTable, by step: Int, where condition: String) -> Write {
        Write(
            sql: "UPDATE \(table) SET id = id + \(step), a = \(makeValue()) WHERE \(condition);",
            mayCascade: table == .parent && foreignKey?.onUpdate ?? .restrict != .restrict)
    }

    private mutating func makeValue() -> Int {
        lastValue += 1
        return lastValue
    }
}
