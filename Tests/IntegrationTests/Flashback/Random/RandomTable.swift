import TestSupport

/// A random table. Its column `k` is a small integer that statements choose rows by.
struct RandomTable {
    enum Key: CaseIterable {
        case none, single, composite, prefix, uniqueWithNulls, automatic, bytes
    }

    let name: String
    private(set) var columns: [RandomColumn] = []
    private(set) var engine = "InnoDB"
    private let key: Key
    private var keys: [String] = []
    private var partitions = ""
    /// Whether the table may get MySQL's invisible primary key. A partitioned table gets none, and with a functional key too, MySQL cannot
    /// replay its own row events.
    var canHaveInvisibleKey: Bool { partitions.isEmpty && !keys.contains { $0.hasPrefix("KEY ((") } }
    /// Whether MariaDB keeps a hidden column with the hash of a unique key.
    private var hasHashKey = false
    private(set) var hasForeignKey = false
    private var refersToItself = false
    /// Whether MariaDB keeps the old versions of rows.
    private(set) var isVersioned = false

    /// Whether another table's foreign key may refer to `k`, and whether this one may have a foreign key.
    var canBeReferenced: Bool { isPlain && key == .single }
    var canRefer: Bool { isPlain && !hasForeignKey }
    private var isPlain: Bool { engine == "InnoDB" && partitions.isEmpty && !isVersioned }

    /// The columns that a statement can give values to.
    var ordinary: [RandomColumn] { columns.filter { $0.generation == nil } }

    /// Whether statements may use ON DUPLICATE KEY UPDATE. It can crash MySQL 9.7.4 if the table has a foreign key to itself.
    func takesUpserts(on server: TestedServer) -> Bool { !refersToItself || server == .mariadb }

    /// Whether LOAD DATA of `k` alone gives the other columns valid values. A geometry that cannot be NULL gets an invalid one.
    var canBeLoaded: Bool {
        columns.allSatisfy { column in
            switch column.family {
            case .geometry, .vector: column.isNullable
            default: true
            }
        }
    }

    /// Whether CHECKSUM TABLE depends only on the rows. MariaDB also counts hidden bytes of a generated column that is NULL, and MySQL those of
    /// a multi-valued index, which change. MySQL 5.7 counts the addresses of JSON values.
    func hasChecksum(on server: TestedServer) -> Bool {
        if server.isMySQL57 { return columns.allSatisfy { $0.type != "JSON" } }
        return server.isMySQL ? !keys.contains { $0.contains("ARRAY") } : !hasHashKey && columns.allSatisfy { $0.generation == nil }
    }

    /// Whether a statement may give `k` of one row to the next. If rows have no key without NULLs, MySQL replays the rows of an event in
    /// another order (HASH_SCAN) and finds duplicates.
    func canShiftKey(on server: TestedServer) -> Bool { key != .uniqueWithNulls || server == .mariadb }

    private static let names = ["a", "b`c", "select", "é", "x y", "漢", "Z", "m-n", "q?", "%s"]

    init(_ name: String, on server: TestedServer, _ random: inout SeededGenerator) {
        self.name = name
        key = random.pick(Key.allCases)
        let isPartitioned = random.chance(20) && [.none, .single, .composite].contains(key)
        if !isPartitioned, random.chance(8) { engine = "MyISAM" }
        var k = RandomColumn(name: "k", family: .integer(bits: 8, isUnsigned: false), type: "INT")
        k.isNullable = ![.single, .composite, .automatic].contains(key)
        if key == .automatic { k.attributes = " AUTO_INCREMENT" }
        columns = [k]
        let names = Self.names.shuffled(using: &random)
        let count = Int.random(in: 1...7, using: &random)
        for index in 0..<count {
            let name = names[index]
            let isDelicate = random.chance(15)
            columns.append(
                isDelicate ? .delicate(name, on: server, &random) : .make(name, on: server, isPartitioned: isPartitioned, &random))
        }
        addKeys(on: server, isPartitioned: isPartitioned, &random)
        if random.chance(server.isMySQL ? 15 : 30) { addGenerated(names[count...], &random) }
        isVersioned = server == .mariadb && !isPartitioned && random.chance(6)
        if isPartitioned { partitions = Self.partitions(isNullable: k.isNullable, &random) }
    }

    private mutating func addKeys(on server: TestedServer, isPartitioned: Bool, _ random: inout SeededGenerator) {
        let keyable = columns.indices.dropFirst().filter { columns[$0].keyPart != nil }
        switch key {
        case .none: break
        case .single, .automatic: keys.append("PRIMARY KEY (k)")
        case .composite, .prefix:
            guard let other = keyable.first else {
                columns[0].isNullable = false
                keys.append("PRIMARY KEY (k)")
                break
            }
            columns[other].makeMandatory()
            let part = columns[other].keyPart ?? ""
            var parts = key == .composite ? [part, "k"] : [part]
            if case .text(let characters) = columns[other].family, !part.hasSuffix(")"), characters > 5 { parts[0] = "\(part)(4)" }
            keys.append("PRIMARY KEY (\(parts.joined(separator: ", ")))")
        case .bytes:
            columns.append(.binaryKey("id", &random))
            keys.append("PRIMARY KEY (id)")
        case .uniqueWithNulls: keys.append("UNIQUE KEY (k\(keyable.last.flatMap { columns[$0].keyPart }.map { ", \($0)" } ?? ""))")
        }
        if random.chance(30), let other = keyable.last.flatMap({ columns[$0].keyPart }) { keys.append("KEY (\(other))") }
        if engine == "InnoDB", !isPartitioned { addRareKeys(on: server, &random) }
    }

    /// Adds keys for which a server keeps hidden columns.
    private mutating func addRareKeys(on server: TestedServer, _ random: inout SeededGenerator) {
        let texts = columns.filter { if case .text = $0.family { $0.keyPart != nil && $0.type.contains("SET utf8mb4") } else { false } }
        if let text = texts.first, random.chance(4) {
            keys.append("FULLTEXT KEY (\(text.name.quotedName))")
        }
        if server == .mariadb, key != .automatic, let text = texts.last, random.chance(40) {
            keys.append("UNIQUE KEY (\(text.name.quotedName)) USING HASH")
            hasHashKey = true
        }
        guard server.isMySQL8, key != .automatic else { return }
        if random.chance(15) { keys.append("KEY ((k * 2))") }
        if random.chance(15), let json = columns.first(where: { $0.type == "JSON" }) {
            // In a session with another charset, MySQL 8.0 and 8.4 cannot parse this key again if the name is not ASCII.
            guard server == .mysql(.newest) || json.name.allSatisfy(\.isASCII) else { return }
            keys.append("KEY ((CAST(\(json.name.quotedName)->'$.k.l' AS UNSIGNED ARRAY)))")
        }
    }

    private mutating func addGenerated(_ names: ArraySlice<String>, _ random: inout SeededGenerator) {
        // An AUTO_INCREMENT column gets its value too late.
        guard key != .automatic else { return }
        for name in names.prefix(Int.random(in: 1...2, using: &random)) {
            let kept = random.pick(["VIRTUAL", "STORED"])
            let (type, family, expression): (String, RandomColumn.Family, String) = random.pick([
                ("BIGINT", .integer(bits: 64, isUnsigned: false), "k + 1"),
                ("VARCHAR(30)", .text(characters: 30), "CONCAT('é', k)"),
                ("DOUBLE", .double, "k / 3"),
            ])
            columns.append(RandomColumn(name: name, family: family, type: type, generation: "(\(expression)) \(kept)"))
            if engine == "InnoDB", random.chance(30) { keys.append("KEY (\(name.quotedName))") }
        }
    }

    mutating func addForeignKey(to parent: String, onDelete: String, onUpdate: String) {
        hasForeignKey = true
        refersToItself = parent == name
        columns.append(RandomColumn(name: "fk", family: .integer(bits: 8, isUnsigned: false), type: "INT"))
        keys.append("FOREIGN KEY (fk) REFERENCES \(parent.quotedName) (k) ON DELETE \(onDelete) ON UPDATE \(onUpdate)")
    }

    private static func partitions(isNullable: Bool, _ random: inout SeededGenerator) -> String {
        random.pick([
            " PARTITION BY HASH (k) PARTITIONS 3", " PARTITION BY KEY (k) PARTITIONS 4", " PARTITION BY LINEAR HASH (k) PARTITIONS 5",
            " PARTITION BY RANGE (k) (PARTITION p0 VALUES LESS THAN (0), PARTITION p1 VALUES LESS THAN (8), "
                + "PARTITION p2 VALUES LESS THAN (16), PARTITION p3 VALUES LESS THAN MAXVALUE)",
            " PARTITION BY LIST (k % 3) (PARTITION p0 VALUES IN (0\(isNullable ? ", NULL" : "")), PARTITION p1 VALUES IN (1, -1), "
                + "PARTITION p2 VALUES IN (2, -2))",
            " PARTITION BY RANGE (k) SUBPARTITION BY HASH (k) SUBPARTITIONS 2 (PARTITION p0 VALUES LESS THAN (10), "
                + "PARTITION p1 VALUES LESS THAN MAXVALUE)",
        ])
    }

    var definition: String {
        let parts = columns.map(\.definition) + keys
        let options = "ENGINE=\(engine)\(isVersioned ? " WITH SYSTEM VERSIONING" : "")\(partitions)"
        return "CREATE TABLE \(name.quotedName) (\(parts.joined(separator: ", "))) \(options);"
    }

    /// A SELECT of all rows, a line each that begins with the table's name.
    var dump: String {
        let values = columns.map { "IFNULL(\($0.shown),'NULL')" }.joined(separator: ",")
        let (times, history) = isVersioned ? (",ROW_START,ROW_END", " FOR SYSTEM_TIME ALL") : ("", "")
        return "SELECT CONCAT_WS(',',HEX(_utf8mb4'\(name)'),\(values)\(times)) FROM \(name.quotedName)\(history);"
    }
}
