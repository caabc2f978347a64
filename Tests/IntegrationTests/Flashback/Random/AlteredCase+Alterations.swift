import TestSupport

extension AlteredCase {
    /// The outputs of flashback that may be unable to undo earlier changes because of a statement.
    enum Reach: Comparable {
        case nobody
        /// It finds columns by their places.
        case binlogOutput
        case everybody
    }

    /// What one ALTER TABLE does.
    struct Edit {
        /// What follows the table's name.
        let changes: String
        /// The columns that it adds, drops, renames, moves or defines, by their numbers.
        let columns: Set<Int>
        let reach: Reach

        init(_ changes: String, _ columns: [Int], _ reach: Reach) {
            self.changes = changes
            self.columns = Set(columns)
            self.reach = reach
        }
    }

    /// A statement that altered the table.
    struct Alteration {
        let text: String
        let edit: Edit

        /// The text as messages show it.
        var excerpt: String { text.count > 80 ? "\(text.prefix(80))…" : text }
    }

    mutating func alter(_ edit: Edit) {
        let text = "ALTER TABLE \(table) \(edit.changes)"
        alterations.append(Alteration(text: text, edit: edit))
        add(text)
    }

    /// Adds an alteration of the basic mix.
    mutating func addAlteration(_ random: inout SeededGenerator) {
        let others = alterable
        guard let index = others.randomElement(using: &random) else { return alter(addColumn(&random)) }
        switch Int.random(in: 0..<20, using: &random) {
        case 0...4: alter(addColumn(&random))
        case 5, 6: alter(drop(index, &random))
        case 7, 8: alter(rename(index, &random))
        case 9 where others.count > 1: alter(swapNames(others[0], others[1], &random))
        case 10...12: alter(redefine(index, as: columns[index].column, &random))
        case 13...15: alter(redefine(index, as: columns[index].column.related(on: server, &random), &random))
        case 16: alter(convert(&random))
        case 17: alter(harmlessEdit(&random))
        case 18 where hasKey:
            hasKey = false
            alter(Edit("DROP PRIMARY KEY", [], .everybody))
        case 19 where !isRenamed: renameTable()
        default: alter(addColumn(&random))
        }
    }

    /// A place for a column, in SQL and as an index; usually the end.
    private func place(_ random: inout SeededGenerator) -> (text: String, index: Int) {
        if random.chance(60) { return ("", columns.count) }
        if random.chance(30) { return (" FIRST", 0) }
        let index = Int.random(in: columns.indices, using: &random)
        return (" AFTER \(columns[index].name)", index + 1)
    }

    mutating func addColumn(_ random: inout SeededGenerator) -> Edit {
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
        return Edit("ADD COLUMN \(column.column.definition)\(text)", [column.number], reach)
    }

    mutating func drop(_ index: Int, _ random: inout SeededGenerator) -> Edit {
        let column = columns.remove(at: index)
        guard random.chance(30) else { return Edit("DROP COLUMN \(column.name)", [column.number], .everybody) }
        // The new column may have the same name.
        let new = newColumn(&random)
        columns.append(new)
        return Edit("DROP COLUMN \(column.name), ADD COLUMN \(new.column.definition)", [column.number, new.number], .everybody)
    }

    mutating func rename(_ index: Int, _ random: inout SeededGenerator) -> Edit { rename([(index, newName(&random))], &random) }

    private mutating func swapNames(_ first: Int, _ second: Int, _ random: inout SeededGenerator) -> Edit {
        rename([(first, columns[second].column.name), (second, columns[first].column.name)], &random)
    }

    private mutating func rename(_ names: [(index: Int, name: String)], _ random: inout SeededGenerator) -> Edit {
        let isDefinedAgain = server.isMySQL57 || setting.mix == .wide && random.chance(50)
        let changes = names.map { index, name in
            let former = columns[index].name
            columns[index].column.name = name
            note(columns[index])
            return isDefinedAgain ? "CHANGE \(former) \(columns[index].column.definition)" : "RENAME COLUMN \(former) TO \(name.quotedName)"
        }
        return Edit(changes.joined(separator: ", "), names.map { columns[$0.index].number }, isDefinedAgain ? .everybody : .binlogOutput)
    }

    /// Defines a column again, sometimes at another place.
    mutating func redefine(_ index: Int, as column: RandomColumn, _ random: inout SeededGenerator) -> Edit {
        var new = columns.remove(at: index)
        new.column = column
        let (text, place) = place(&random)
        columns.insert(new, at: text.isEmpty ? index : place)
        return Edit("MODIFY COLUMN \(column.definition)\(text)", [new.number], .everybody)
    }

    func convert(_ random: inout SeededGenerator) -> Edit {
        Edit("CONVERT TO CHARACTER SET \(random.pick(["utf8mb4", "latin1", "utf8mb3"]))", columns.map(\.number), .everybody)
    }

    func harmlessEdit(_ random: inout SeededGenerator) -> Edit { Edit(random.pick(["ADD KEY (k)", "COMMENT='another one'"]), [], .nobody) }

    private mutating func renameTable() {
        let formerName = table
        isRenamed = true
        let text = "RENAME TABLE \(formerName) TO \(table)"
        alterations.append(Alteration(text: text, edit: Edit("", [], .binlogOutput)))
        add(text)
    }

    // MARK: - Refusals

    /// The fault in a refusal; nil if the refusal may be right.
    func fault(ofRefusal reason: String, in database: String) -> String? {
        if reason.hasPrefix("SQL output requires the column names of ") {
            return setting.way == .sql && !isFull ? nil : "refused for a wrong reason"
        }
        guard traits.isDisjoint(with: Trait.opaque) else { return nil }
        guard explains(reason, in: database) else { return "refused for a wrong reason" }
        return mayBeRefused(byName: setting.way.isByName) ? nil : "refused though nothing stands in the way"
    }

    /// Whether an alteration may keep the changes from being undone.
    private func mayBeRefused(byName: Bool) -> Bool {
        let reach = alterations.map(\.edit.reach).max() ?? .nobody
        return byName ? reach == .everybody || !isFull : reach > .nobody
    }

    /// Whether a refusal names a statement that altered this table. If it names a column too, the statement must have altered that column.
    private func explains(_ reason: String, in database: String) -> Bool {
        let named = alterations.filter { reason.contains(": \($0.excerpt) (") }
        guard let end = formerNames.lazy.compactMap({ reason.firstRange(of: "` of `\(database)`.`\($0)`") }).first, reason.hasPrefix("`")
        else { return !named.isEmpty }
        let column = String(reason[reason.index(after: reason.startIndex)..<end.lowerBound])
        let numbers = namesakes[column, default: column == "k" ? [0] : []]
        // Without names and a schema, a refusal has only the column's number.
        if column.hasPrefix("@") { return !named.isEmpty }
        // A generated column may depend on any column that was altered.
        if reason.contains(" is a generated column, ") { return !named.isEmpty }
        return named.contains { !$0.edit.columns.isDisjoint(with: numbers) }
    }
}
