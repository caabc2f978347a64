import TestSupport

/// The random life of a table in the database `life`, and the story of its row with the key 1. The table's last name is `z` and its number.
struct TableLife {
    private enum Step: CaseIterable {
        case note, state, otherRow, newKey, newName, newColumnName, addedColumn, addedLabel, swap
        case statement, truncation, reinsertion, committedXA, rolledBackXA, newFile
    }

    let number: Int
    private(set) var script: [String] = []
    /// The entries of the history, as ``entry(of:)`` writes them.
    private(set) var story: [String] = []
    /// Whether the row is gone without a row event.
    private(set) var hasHiddenEnd = false
    private var table: String
    private var (key, column, note, state) = (1, "note", 0, "open")
    private var labels = ["open", "paid"]

    init(_ number: Int, logsCascades: Bool, _ random: inout SeededGenerator) {
        self.number = number
        let hasParent = random.oneIn(3)
        let steps = (0..<12).map { _ in random.pick(Step.allCases.filter { $0 != .swap || !hasParent }) }
        var names = ["z\(number)"] + (0..<steps.count { $0 == .newName }).map { "t\(number)_\($0)" }
        table = names.removeLast()
        script = [
            "CREATE TABLE p\(number) (id INT PRIMARY KEY)", "INSERT INTO p\(number) VALUES (1)",
            "CREATE TABLE \(table) (id INT PRIMARY KEY, note INT, state \(stateType), parent INT DEFAULT 1"
                + (hasParent ? ", FOREIGN KEY (parent) REFERENCES p\(number) (id) ON DELETE CASCADE)" : ")"),
        ]
        insertRows()
        for (place, step) in steps.enumerated() { take(step, place + 1, &names) }
        guard hasParent else { return }
        script.append("DELETE FROM p\(number)")
        if logsCascades { tell("delete") } else { hasHiddenEnd = true }
    }

    private var stateType: String { "ENUM(\(labels.map { "'\($0)'" }.joined(separator: ",")))" }

    /// - Parameter row: The key before the change.
    private mutating func tell(_ type: String, row: Int? = nil) {
        story.append("\(type) \(table) row=\(row ?? key) id=\(key) \(column)=\(note) state=\(state)")
    }

    private mutating func insertRows() {
        key = 1
        script.append("INSERT IGNORE INTO \(table) (id, \(column), state) VALUES (1, \(note), '\(state)'), (2, 0, 'open')")
        tell("insert")
    }

    private mutating func define(_ statement: String) {
        script.append(statement)
        story.append(statement)
    }

    private mutating func take(_ step: Step, _ place: Int, _ names: inout [String]) {
        let row = "WHERE id=\(key)"
        switch step {
        case .note:
            note = place
            script.append("UPDATE \(table) SET \(column)=\(note) \(row)")
            tell("update")
        case .state:
            state = state == "open" ? "paid" : "open"
            script.append("UPDATE \(table) SET state='\(state)' \(row)")
            tell("update")
        case .otherRow: script.append("UPDATE \(table) SET \(column)=\(place) WHERE id=2")
        case .newKey:
            script.append("UPDATE \(table) SET id=\(100 + place) \(row)")
            tell("update", row: exchange(&key, with: 100 + place))
        case .newName:
            let name = names.removeLast()
            define("RENAME TABLE \(table) TO \(name)")
            table = name
        case .newColumnName:
            define("ALTER TABLE \(table) RENAME COLUMN \(column) TO note\(place)")
            column = "note\(place)"
        case .addedColumn: define("ALTER TABLE \(table) ADD extra\(place) INT FIRST")
        case .addedLabel:
            labels.insert("draft\(place)", at: 0)
            define("ALTER TABLE \(table) MODIFY state \(stateType)")
        case .swap:
            let (copy, columns) = ("_\(table)_gho", "id, \(column), state")
            script += [
                "CREATE TABLE \(copy) LIKE \(table)", "ALTER TABLE \(copy) ADD extra\(place) INT",
                "INSERT INTO \(copy) (\(columns)) SELECT \(columns) FROM \(table)",
            ]
            define("RENAME TABLE \(table) TO _\(table)_del, \(copy) TO \(table)")
            script.append("DROP TABLE _\(table)_del")
        case .statement:
            note = place
            script.append("SET binlog_format=STATEMENT")
            define("UPDATE \(table) SET \(column)=\(note) \(row)")
            script.append("SET binlog_format=ROW")
        case .truncation:
            define("TRUNCATE \(table)")
            insertRows()
        case .reinsertion:
            script.append("DELETE FROM \(table) \(row)")
            tell("delete")
            insertRows()
        case .committedXA, .rolledBackXA:
            let (xid, old, isCommitted) = ("'\(number)-\(place)'", key, step == .committedXA)
            key = 100 + place
            script += ["XA START \(xid)", "UPDATE \(table) SET id=\(key) \(row)", "XA END \(xid)", "XA PREPARE \(xid)"]
            script.append("XA \(isCommitted ? "COMMIT" : "ROLLBACK") \(xid)")
            tell("update", row: old)
            story.append(isCommitted ? "commit" : "rollback")
            if !isCommitted { key = old }
        case .newFile: script.append("FLUSH BINARY LOGS")
        }
    }

    /// The entry for a line of `--history --format json`; nil for the end of an ordinary transaction.
    static func entry(of line: [String: Any]) -> String? {
        let type = line["type"] as? String ?? ""
        guard let values = (line["after"] ?? line["before"]) as? [String: Any] else {
            return line["query"] as? String ?? (line["xid"] != nil && line["prepared"] == nil ? type : nil)
        }
        let names = ["id"] + values.keys.filter { $0.hasPrefix("note") } + ["state"]
        let row = (line["row"] as? [String: Any] ?? [:]).values.map { "\($0)" }.joined(separator: ",")
        return "\(type) \(line["table"] ?? "") row=\(row) " + names.map { "\($0)=\(values[$0] ?? "")" }.joined(separator: " ")
    }
}
