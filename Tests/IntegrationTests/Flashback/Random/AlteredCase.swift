import TestSupport

/// A random table that is altered while some of its rows change. Each of these has a twin that no statement changes: once the changes are
/// undone, both are the same again.
struct AlteredCase {
    /// The kinds of tables and statements that cases have.
    enum Mix: String {
        /// Plain tables in UTC, and one ALTER TABLE after each few changes. Shares of different releases of Kingbus are compared with it, so
        /// it must stay as it is.
        case basic
        /// Also everything that ``Trait`` lists, and tables that are not altered.
        case wide
    }

    /// What all cases of a batch have in common.
    struct Setting {
        let server: TestedServer
        let mix: Mix
        let way: AlteredBatch.Way
        let hasLowerCaseNames: Bool
        let hasPerconaToolkit: Bool
        /// Whether the rows are written in another time zone than the undo uses.
        let hidesZone: Bool

        /// The name of a database or table as the server stores it.
        func stored(_ name: String) -> String { hasLowerCaseNames ? name.lowercased() : name }
    }

    enum Step {
        case sql(String)
        /// A run of pt-online-schema-change.
        case percona(table: String, changes: String)

        var text: String {
            switch self {
            case .sql(let text): text
            case .percona(let table, let changes): "-- pt-online-schema-change of \(table): \(changes)"
            }
        }
    }

    struct Column {
        /// It stays the same when the column is changed.
        let number: Int
        var column: RandomColumn
        /// Whether no statement alters it.
        var isFixed = false
        /// For a key: its value in the row whose `k` is `#`.
        var derivation: String?

        var name: String { column.name.quotedName }
    }

    private static let names = ["a", "b`c", "select", "é", "x y", "漢", "Z", "m-n", "q?"]

    let number: Int
    let setting: Setting
    /// Whether the binlog names the columns.
    let isFull: Bool
    /// Creates the table.
    private(set) var creation: [String] = []
    /// Inserts the rows, and a twin for each.
    private(set) var fill = ""
    /// The changes and alterations that follow.
    var steps: [Step] = []
    var traits: Set<Trait> = []
    /// Conditions that find rows through an index.
    var lookups: [String] = []

    var columns: [Column] = []
    /// The keys as CREATE TABLE has them.
    var keys: [String] = []
    /// Whether it has a primary key that statements can name.
    var hasKey: Bool
    var isRenamed = false
    var alterations: [Alteration] = []
    /// For each name, the numbers of the columns that have ever had it.
    private(set) var namesakes: [String: Set<Int>] = [:]
    private var lastNumber = 0
    private var rowCount = 4

    var server: TestedServer { setting.server }
    /// All statements, for messages.
    var script: String { (creation + [fill] + steps.map(\.text)).joined(separator: "\n") }

    init(_ number: Int, _ setting: Setting, _ random: inout SeededGenerator) {
        self.number = number
        self.setting = setting
        isFull = random.chance(50) && !setting.server.isMySQL57
        hasKey = random.chance(70)
        let key = RandomColumn(name: "k", family: .integer(bits: 8, isUnsigned: false), type: "INT", isNullable: false)
        columns = [Column(number: 0, column: key, isFixed: true, derivation: "#")]
        keys = hasKey ? ["PRIMARY KEY (k)"] : []
        for _ in 0..<Int.random(in: 1...(setting.mix == .basic ? 4 : 3), using: &random) { columns.append(newColumn(&random)) }
        if setting.mix == .wide { addTraits(&random) }
        addCreation(&random)
        let metadata = isFull ? "FULL" : server == .mariadb ? random.pick(["NO_LOG", "MINIMAL"]) : "MINIMAL"
        if !server.isMySQL57 { steps = [.sql("SET GLOBAL binlog_row_metadata=\(metadata);")] }
        guard setting.mix == .basic else {
            addWideSteps(&random)
            return
        }
        for _ in 0..<random.pick([1, 1, 2, 3]) {
            addChanges(&random)
            addAlteration(&random)
        }
    }

    private mutating func addCreation(_ random: inout SeededGenerator) {
        creation = ["CREATE TABLE \(table) (\((columns.map(\.column.definition) + keys).joined(separator: ", ")));"]
        if traits.contains(.invisibleKey) {
            creation = ["SET sql_generate_invisible_primary_key=ON;"] + creation + ["SET sql_generate_invisible_primary_key=OFF;"]
        }
        // INSERT … SELECT cannot make the twins: on MySQL 5.7 it changes a TIMESTAMP whose local time has two meanings.
        let rows =
            (1...rowCount).flatMap { key in
                var same = random
                return [values(key: key + TwinTable.distance, &same), values(key: key, &random)]
            }
        fill = "\(insert(rows));"
    }

    // MARK: - Names

    private var firstName: String { "\(setting.mix == .basic ? "t" : "T")\(number)" }
    /// The current name.
    var table: String { firstName + (isRenamed ? "_moved" : "") }
    /// The names that the table had when its rows changed, as the server stores them.
    var formerNames: [String] { ([firstName] + (isRenamed ? [table] : [])).map(setting.stored) }

    var twins: TwinTable { TwinTable(name: setting.stored(table), lookups: lookups) }

    /// The places of the columns that statements may alter. Another column may be added or moved to the left of the others.
    var alterable: [Int] { columns.indices.filter { !columns[$0].isFixed } }
    /// The columns that statements give values to.
    var written: [Column] { columns.filter { $0.column.generation == nil } }

    func newName(_ random: inout SeededGenerator) -> String {
        let used = Set(columns.map(\.column.name))
        return random.pick(Self.names.filter { !used.contains($0) })
    }

    mutating func note(_ column: Column) { namesakes[column.column.name, default: []].insert(column.number) }

    mutating func numbered(_ column: RandomColumn) -> Column {
        lastNumber += 1
        let column = Column(number: lastNumber, column: column)
        note(column)
        return column
    }

    mutating func newColumn(_ random: inout SeededGenerator) -> Column {
        let name = newName(&random)
        guard setting.mix == .wide, random.chance(35) else { return numbered(.make(name, on: server, isPartitioned: false, &random)) }
        let column = RandomColumn.delicate(name, on: server, &random)
        if column.hasWideLabels { traits.insert(.wideLabels) }
        if case .json = column.family { traits.insert(.doublesInJSON) }
        return numbered(column)
    }

    // MARK: - Changes of rows

    /// Adds a statement. In the wide mix each has another time, so that a default of CURRENT_TIMESTAMP shows which one gave the value.
    mutating func add(_ statement: String) {
        let clock = setting.mix == .wide ? "SET timestamp=\(RandomZone.now + number * 200 + steps.count * 2).25; " : ""
        steps.append(.sql("\(clock)\(statement);"))
    }

    private func insert(_ rows: [String]) -> String {
        "INSERT IGNORE INTO \(table) (\(written.map(\.name).joined(separator: ", "))) VALUES \(rows.joined(separator: ", "))"
    }

    private func values(key: Int, _ random: inout SeededGenerator) -> String {
        "(\(written.map { Self.value($0, key: key, &random) }.joined(separator: ", ")))"
    }

    /// Any value but the empty one of an ENUM, which stands for an invalid value: servers warn when it is put back.
    private static func value(_ column: Column, key: Int, _ random: inout SeededGenerator) -> String {
        if let derivation = column.derivation { return derivation.replacing("#", with: "\(key)") }
        while true {
            let value = column.column.value(&random)
            if value != "''" { return value }
        }
    }

    mutating func addChanges(_ random: inout SeededGenerator) {
        for _ in 0..<Int.random(in: 1...2, using: &random) { add(change(&random).statement) }
    }

    /// A statement that changes one row, and the `k` of that row.
    mutating func change(_ random: inout SeededGenerator) -> (statement: String, key: Int) {
        let key = Int.random(in: 1...rowCount, using: &random)
        let others = written.filter { $0.number > 0 }
        switch Int.random(in: 0..<5, using: &random) {
        case 0:
            rowCount += 1
            return (insert([values(key: rowCount, &random)]), rowCount)
        case 1...3 where !others.isEmpty:
            let column = random.pick(others)
            let value = Self.value(column, key: key + TwinTable.distance / 2, &random)
            return ("UPDATE IGNORE \(table) SET \(column.name) = \(value) WHERE k = \(key)", key)
        default: return ("DELETE FROM \(table) WHERE k = \(key)", key)
        }
    }
}
