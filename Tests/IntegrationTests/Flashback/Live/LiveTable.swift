import TestSupport

/// A row of a ``LiveTable``, as the server shows it.
struct LiveRow: Equatable, Comparable, CustomStringConvertible {
    /// No statement changes `tag`, so it follows a row through changes of its key. `isSound` is 1 if the generated column is right.
    enum Column: Int, CaseIterable { case tag, site, id, a, b, s, u, psite, pid, stamp, isSound }

    /// The columns that statements name.
    static let written: [Column] = [.tag, .site, .id, .a, .b, .s, .u, .psite, .pid]

    var values: [String]

    subscript(column: Column) -> String {
        get { values[column.rawValue] }
        set { values[column.rawValue] = newValue }
    }

    var description: String { "(\(values.joined(separator: ",")))" }
    /// The key of its parent; nil if it refers to none.
    var reference: String? { self[.psite] == "NULL" || self[.pid] == "NULL" ? nil : "\(self[.psite])/\(self[.pid])" }

    /// The columns that differ, without those that the server maintains.
    func differences(from other: LiveRow) -> Set<Column> { Set(Self.written.filter { self[$0] != other[$0] }) }

    static func < (left: LiveRow, right: LiveRow) -> Bool { left.values.lexicographicallyPrecedes(right.values) }
}

/// A random table for a repair under load. All have the same columns, and differ in their keys, triggers and automatic values.
struct LiveTable {
    enum Key: CaseIterable {
        case integer, composite, text, absent

        var type: String { self == .text ? "VARCHAR(40)" : "INT" }
        /// The values of `site` and `id` for the key with a number.
        func site(_ number: Int) -> Int { self == .composite ? number % 2 : 0 }
        func id(_ number: Int) -> String { self == .text ? "'k\(number)'" : "\(self == .composite ? number / 2 : number)" }
    }

    let name: String
    let key: Key
    let hasUnique: Bool
    private let hasStamp: Bool
    private let hasTriggers: Bool
    /// STORED or VIRTUAL.
    private let generated: String?
    /// The highest tag that a statement has used.
    var lastTag = 8

    var hasKey: Bool { key != .absent }
    /// Whether a later change of any column may make a conflict.
    var needsWholeRows: Bool { !hasKey || hasTriggers && generated != nil }

    init(_ name: String, isParent: Bool, _ random: inout SeededGenerator) {
        self.name = name
        key = Key.allCases[random.below(isParent ? 3 : 4)]
        hasUnique = random.oneIn(2)
        hasStamp = random.oneIn(2)
        hasTriggers = random.oneIn(5)
        generated = random.oneIn(3) ? random.pick(["STORED", "VIRTUAL"]) : nil
    }

    /// What identifies a row. Without a primary key, equal rows share it.
    func key(of row: LiveRow) -> String { hasKey ? "\(row[.site])/\(row[.id])" : row[.tag] }

    /// The expressions for the values of a ``LiveRow``. A repair moves the stamp of a row with a key forward.
    var selection: String { "\(Self.names), \(hasKey ? "stamp IS NULL" : "stamp"), \(generated == nil ? "1" : "g <=> a + b")" }
    static let names = LiveRow.written.map { "\($0)" }.joined(separator: ", ")

    /// The statements that create it. Its triggers fail in each session but those of the application.
    func definition(parent: LiveTable?, onDelete rule: String) -> [String] {
        var parts = [
            "tag INT NOT NULL, site INT NOT NULL, id \(key.type) NOT NULL, a INT NOT NULL, b INT",
            generated.map { "g INT AS (a + b) \($0)" }, "s VARCHAR(8), u INT, psite INT, pid \(parent?.key.type ?? "INT")",
            "stamp TIMESTAMP(6) NULL" + (hasStamp ? " DEFAULT CURRENT_TIMESTAMP(6) ON UPDATE CURRENT_TIMESTAMP(6)" : ""),
            hasKey ? "PRIMARY KEY (\(key == .composite ? "site, id" : "id"))" : nil, hasUnique ? "UNIQUE KEY (u)" : nil,
        ]
        if let parent {
            let (own, other) = parent.key == .composite ? ("psite, pid", "site, id") : ("pid", "id")
            let update = rule == "RESTRICT" ? rule : "CASCADE"
            parts.append("FOREIGN KEY (\(own)) REFERENCES \(parent.name) (\(other)) ON DELETE \(rule) ON UPDATE \(update)")
        }
        let body = "IF @application IS NULL THEN SIGNAL SQLSTATE '45000' SET MESSAGE_TEXT = 'a trigger has fired'; END IF"
        return ["CREATE TABLE \(name) (\(parts.compactMap { $0 }.joined(separator: ", "))) CHARSET utf8mb4"]
            + (hasTriggers ? ["INSERT", "UPDATE", "DELETE"] : []).map {
                "CREATE TRIGGER \(name)_\($0.lowercased()) BEFORE \($0) ON \(name) FOR EACH ROW \(body)"
            }
    }
}
