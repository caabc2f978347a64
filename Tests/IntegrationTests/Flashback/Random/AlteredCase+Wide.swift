import TestSupport

extension AlteredCase {
    /// What a case of the wide mix can have.
    enum Trait: String, CaseIterable {
        case unaltered = "no alteration"
        case wideLabels = "labels beyond U+FFFF"
        case doublesInJSON = "doubles in JSON"
        case binaryKey = "a binary or BIT key"
        case generated = "a generated column"
        case zone = "a column or index that depends on the time zone"
        case invisibleKey = "an invisible primary key"
        case hashKey = "a unique key with a hidden hash"
        case lowerCaseNames = "lower_case_table_names=1"
        case namesake = "a table whose name differs only in case"
        case inARow = "several alterations in a row"
        case detour = "a change of type and back"
        case ghost = "a swap as by gh-ost"
        case percona = "pt-online-schema-change"

        /// With these, a refusal need not name an ALTER TABLE of the table.
        static let opaque: Set<Trait> = [.zone, .namesake, .ghost, .percona]
    }

    // MARK: - Tables

    mutating func addTraits(_ random: inout SeededGenerator) {
        if setting.hasLowerCaseNames { traits.insert(.lowerCaseNames) }
        if hasKey, random.chance(40) { addBinaryKey(&random) }
        if !hasKey, server.isMySQL8, random.chance(40) { traits.insert(.invisibleKey) }
        if server == .mariadb, random.chance(20) {
            addFixed(RandomColumn(name: "u", family: .text(characters: 20), type: "TEXT CHARACTER SET utf8mb4"))
            keys.append("UNIQUE KEY (u, k)")
            traits.insert(.hashKey)
        }
        // Without a schema, SQL names generated columns, and MySQL refuses that.
        let takesGenerated = setting.way != .sql || !server.isMySQL
        if takesGenerated, random.chance(15) { addGenerated(&random) }
        if random.chance(25) { addTimestamp(takesGenerated: takesGenerated, &random) }
    }

    private mutating func addFixed(_ column: RandomColumn, derivation: String? = nil) {
        var column = numbered(column)
        (column.isFixed, column.derivation) = (true, derivation)
        columns.append(column)
    }

    private mutating func addBinaryKey(_ random: inout SeededGenerator) {
        let column = RandomColumn.binaryKey("id", &random)
        let derivation =
            switch column.family {
            case .bit: "18446744073709551615 - # * 4294967311"
            default: random.pick(["LEFT(UNHEX(SHA2(#, 256)), 16)", "CONCAT(x'ff0027', #, x'2000')"])
            }
        addFixed(column, derivation: derivation)
        keys = ["PRIMARY KEY (id)"]
        let cast = ["BIT(64)": "UNSIGNED", "VARBINARY(20)": "BINARY"][column.type] ?? column.type
        lookups.append("WHERE \(cast == "UNSIGNED" ? "id | 0" : "id") = CAST(\(derivation.replacing("#", with: "k")) AS \(cast))")
        traits.insert(.binaryKey)
    }

    private mutating func addGenerated(_ random: inout SeededGenerator) {
        let kept = random.pick(["VIRTUAL", "STORED"])
        traits.insert(.generated)
        guard random.chance(50) else {
            let expression = "(k % \(TwinTable.distance) / 7e0) \(kept)"
            return addFixed(RandomColumn(name: "g", family: .double, type: "DOUBLE", generation: expression))
        }
        addFixed(RandomColumn(name: "doc", family: .json, type: "JSON"))
        addFixed(RandomColumn(name: "g", family: .json, type: "JSON", generation: "(JSON_EXTRACT(doc, '$.a')) \(kept)"))
    }

    /// Adds a TIMESTAMP whose day depends on the time zone, and usually a column or an index with that day.
    private mutating func addTimestamp(takesGenerated: Bool, _ random: inout SeededGenerator) {
        let times = ["DEFAULT", "'2026-05-01 00:30:00'", "'2026-05-01 23:30:00.5'", "'2026-05-02 07:59:59.999'"]
        addFixed(
            RandomColumn(
                name: "ts", family: .temporal("TIMESTAMP", fraction: 3), type: "TIMESTAMP(3)", attributes: " DEFAULT CURRENT_TIMESTAMP(3)",
                favourites: times))
        // A binlog does not have the values of a functional index, so nothing could show that the zone is wrong.
        let forms = (takesGenerated ? ["STORED", "VIRTUAL"] : []) + (server.isMySQL8 && !setting.hidesZone ? ["index"] : [])
        guard random.chance(80), let form = forms.randomElement(using: &random) else { return }
        traits.insert(.zone)
        if form != "index" { addFixed(RandomColumn(name: "day", family: .date, type: "DATE", generation: "(DATE(ts)) \(form)")) }
        let day = form == "index" ? "DATE(ts)" : "day"
        keys.append("KEY by_day (\(form == "index" ? "(\(day))" : day))")
        lookups += ["04-30", "05-01", "05-02", "09-21", "09-22"].map { "FORCE INDEX (by_day) WHERE \(day) = '2026-\($0)'" }
    }

    // MARK: - Steps

    mutating func addWideSteps(_ random: inout SeededGenerator) {
        guard random.chance(75) else {
            traits.insert(.unaltered)
            for _ in 0..<2 { addChanges(&random) }
            return
        }
        for _ in 0..<random.pick([1, 1, 2]) {
            addChanges(&random)
            let count = random.pick([1, 1, 2, 3])
            if count > 1 { traits.insert(.inARow) }
            for _ in 0..<count { addWideAlteration(&random) }
        }
        if random.chance(30) { addChanges(&random) }
    }

    private mutating func addWideAlteration(_ random: inout SeededGenerator) {
        switch Int.random(in: 0..<20, using: &random) {
        case 0...1 where hasKey: addGhostSwap(&random)
        case 2...3 where hasKey && setting.hasPerconaToolkit: addPerconaRun(&random)
        case 4, 5: addDetour(&random)
        case 6: addColumnWithoutLastingDefault(&random)
        case 7: alter(addColumnWithTime(&random))
        case 8 where !setting.hasLowerCaseNames && !traits.contains(.namesake): addNamesake(&random)
        default: addAlteration(&random)
        }
    }

    /// Gives a column another type, and then one of its first kind again. Values may change on the way.
    private mutating func addDetour(_ random: inout SeededGenerator) {
        guard let index = alterable.randomElement(using: &random) else { return alter(addColumn(&random)) }
        let (number, first) = (columns[index].number, columns[index].column)
        var (between, last) = (first.related(on: server, &random), first)
        if case .text = first.family, random.chance(70) {
            between = RandomColumn(name: first.name, family: .bytes(count: 400), type: "BLOB", isNullable: first.isNullable)
            last.type = first.type.prefix { $0 != " " } + " CHARACTER SET utf8mb4"
        }
        columns[index].column = last
        for column in [between, last] { alter(Edit("MODIFY COLUMN \(column.definition)", [number], .everybody)) }
        traits.insert(.detour)
    }

    /// Adds a column whose default is only for the rows that exist, as migration tools do.
    private mutating func addColumnWithoutLastingDefault(_ random: inout SeededGenerator) {
        let name = newName(&random)
        let column = numbered(RandomColumn(name: name, family: .integer(bits: 32, isUnsigned: false), type: "INT", isNullable: false))
        columns.append(column)
        alter(Edit("ADD COLUMN \(column.column.definition) DEFAULT 12", [column.number], .everybody))
        alter(Edit("ALTER COLUMN \(column.name) \(random.pick(["DROP DEFAULT", "SET DEFAULT 13"]))", [column.number], .everybody))
    }

    private mutating func addColumnWithTime(_ random: inout SeededGenerator) -> Edit {
        let (kind, fraction) = (random.pick(["TIMESTAMP", "DATETIME"]), random.pick([0, 1, 6]))
        let now = "CURRENT_TIMESTAMP(\(fraction))"
        let column = numbered(
            RandomColumn(
                name: newName(&random), family: .temporal(kind, fraction: fraction), type: "\(kind)(\(fraction))", isNullable: false,
                attributes: " DEFAULT \(now)" + (random.chance(50) ? " ON UPDATE \(now)" : "")))
        columns.append(column)
        return Edit("ADD COLUMN \(column.column.definition)", [column.number], .everybody)
    }

    /// Alters another table, whose name differs only in letter case.
    private mutating func addNamesake(_ random: inout SeededGenerator) {
        let other = table.lowercased()
        let statement = random.pick([
            "RENAME TABLE \(other) TO \(other)_other", "ALTER TABLE \(other) CHANGE k other_k BIGINT", "DROP TABLE \(other)",
            "TRUNCATE TABLE \(other)",
        ])
        steps.append(.sql("SET sql_log_bin=0; CREATE TABLE \(other) LIKE \(table); SET sql_log_bin=1;"))
        add(statement)
        traits.insert(.namesake)
    }

    // MARK: - Online schema changes

    /// - Parameter canRename: whether the tool copies the values of a column that gets another name.
    private mutating func onlineEdit(canRename: Bool, _ random: inout SeededGenerator) -> Edit {
        guard let index = alterable.randomElement(using: &random) else { return addColumn(&random) }
        switch Int.random(in: 0..<10, using: &random) {
        case 0...2: return addColumn(&random)
        case 3: return addColumnWithTime(&random)
        case 4: return drop(index, &random)
        case 5, 6: return redefine(index, as: columns[index].column.related(on: server, &random), &random)
        case 7 where canRename: return rename(index, &random)
        case 8: return convert(&random)
        default: return harmlessEdit(&random)
        }
    }

    private mutating func addGhostSwap(_ random: inout SeededGenerator) {
        let meanwhile = random.chance(40) ? change(&random) : nil
        let before = written
        let edit = onlineEdit(canRename: true, &random)
        let shared = written.compactMap { new in before.first { $0.number == new.number }.map { (old: $0.name, new: new.name) } }
        let swap = GhostSwap(table: table, changes: edit.changes, columns: shared)
        // A new column with CURRENT_TIMESTAMP gets the time of the copy. So a row and its twin are copied at one time, after the ALTER.
        let statements = swap.statements(meanwhile: meanwhile)
        let copying = statements.drop { !$0.hasPrefix("insert ") }
        for statement in statements[..<copying.startIndex] { add(statement) }
        add(copying.joined(separator: ";\n"))
        traits.insert(.ghost)
    }

    private mutating func addPerconaRun(_ random: inout SeededGenerator) {
        let edit = onlineEdit(canRename: false, &random)
        steps.append(.percona(table: setting.stored(table), changes: edit.changes))
        traits.insert(.percona)
    }
}
