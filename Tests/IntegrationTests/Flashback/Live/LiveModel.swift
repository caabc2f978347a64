/// A line of the file of conflicts.
struct LiveConflict: Decodable {
    struct Value: Decodable {
        let text: String

        init(from decoder: any Decoder) throws {
            let value = try decoder.singleValueContainer()
            text = try (try? value.decode(Int.self)).map { "\($0)" } ?? value.decode(String.self)
        }
    }

    let table: String
    let gtid: String
    let reason: String
    let key: [String: Value?]
    let old: [String: Value?]?
    let wrong: [String: Value?]?
    let overwritten: Bool

    func isOf(_ change: LiveHistory.Change) -> Bool {
        func isSame(_ values: [String: Value?]?, _ row: LiveRow?, in columns: [LiveRow.Column] = LiveRow.written) -> Bool {
            guard let values, let row else { return values == nil && row == nil }
            return columns.allSatisfy { column in values["\(column)"].map { $0?.text ?? "NULL" } == row[column] }
        }
        return gtid == change.gtid && !overwritten && isSame(old, change.before) && isSame(wrong, change.after)
            && isSame(key, change.after ?? change.before, in: [.id])
    }
}

/// Says whether a repair has done to the rows of a case what the manual promises, at whatever moments it came to them.
///
/// Each change that is listed needs a cause. The others must explain all that flashback has written: each is undone once, newest first,
/// at a moment when the row allows it.
struct LiveModel {
    private let history: LiveHistory
    private var changes: [LiveHistory.Change] { history.changes }
    private var tables: [LiveTable] { history.test.tables }
    /// Places in the history's changes.
    private(set) var listed: Set<Int> = []
    var repaired: [Int] { changes.indices.filter { changes[$0].gtid != nil && !listed.contains($0) } }

    /// - Parameter conflicts: Those of the last run of flashback, for all cases.
    /// - Throws: `WrongResult` for the first broken promise.
    init(checking history: LiveHistory, _ conflicts: [LiveConflict]) throws {
        self.history = history
        for (table, name) in tables.map(\.name).enumerated() {
            for conflict in conflicts where conflict.table == name {
                let index = changes.indices.first { changes[$0].table == table && !listed.contains($0) && conflict.isOf(changes[$0]) }
                guard let index else { throw wrong("a line for \(name) and \(conflict.gtid) is of no selected change, or is there twice") }
                listed.insert(index)
            }
        }
        for index in listed.sorted(by: >) where !together(with: index).contains(where: { listed.contains($0) && hasCause($0) }) {
            throw wrong("listed without a cause (\(conflicts.first { $0.isOf(changes[index]) }?.reason ?? "")): \(changes[index])")
        }
        for index in listed where hasSeveralStatements(index) && !listed.isSuperset(of: together(with: index)) {
            throw wrong("its transaction is undone in part: \(changes[index])")
        }
        for index in repaired where tables[changes[index].table].hasKey {
            let change = changes[index]
            let later = listed.filter { $0 > index }.map { changes[$0] }
            if later.contains(where: { $0.table == change.table && $0.tag == change.tag && $0.oldKey == change.newKey }) {
                throw wrong("not listed, though a later change of its row is: \(change)")
            }
        }
        for state in history.gaps.map(\.to) where tables.count == 2 {
            let parents = Set(state[0].map(tables[0].key(of:)))
            for row in state[1] where row.reference.map(parents.contains) == false { throw wrong("\(row) has lost its parent") }
        }
        for table in tables.indices {
            for keys in groups(of: table) { try explain(keys, of: table) }
        }
    }

    private func wrong(_ text: String) -> WrongResult {
        let lines = listed.sorted().map { "-- listed in \(tables[changes[$0].table].name): \(changes[$0])" }
        return WrongResult(description: ([text] + history.script + lines).joined(separator: "\n"))
    }

    // MARK: - Listed changes

    private func hasSeveralStatements(_ index: Int) -> Bool {
        changes.contains { $0.gtid == changes[index].gtid && $0.step != changes[index].step }
    }

    /// The changes whose conflict may hold one back. A server may log a cascade like several statements.
    private func together(with index: Int) -> [Int] {
        let all = changes.indices.filter { changes[$0].gtid == changes[index].gtid }
        return hasSeveralStatements(index) || all.contains { changes[$0].table != changes[index].table } ? all : [index]
    }

    /// Whether a later change that stays can have been in the way.
    private func hasCause(_ index: Int) -> Bool {
        let (change, table) = (changes[index], tables[changes[index].table])
        let isUpdate = change.before != nil && change.after != nil
        func restores(_ column: LiveRow.Column) -> Bool { change.after == nil || change.columns.contains(column) }
        return changes.indices.contains { place in
            let other = changes[place]
            guard place > index, other.gtid == nil || listed.contains(place), other.gtid != change.gtid || !hasSeveralStatements(index)
            else { return false }
            if other.table < change.table {
                // The parent is gone.
                return restores(.pid) && other.oldKey != nil && other.oldKey != other.newKey && other.oldKey == change.before?.reference
            }
            if other.table > change.table {
                // A child needs the key.
                return change.newKey != nil && change.newKey != change.oldKey && other.after?.reference == change.newKey
            }
            if table.hasUnique, restores(.u), let value = change.before?[.u], value != "NULL", other.after?[.u] == value {
                if other.tag != change.tag { return true }
            }
            guard other.tag == change.tag || !other.keys.isDisjoint(with: change.keys) else { return false }
            return other.gtid != nil || !isUpdate || table.needsWholeRows || other.oldKey != other.newKey
                || !other.columns.isDisjoint(with: change.columns)
        }
    }

    // MARK: - Repaired changes

    /// All keys of a table. Those between which a repair moves a row are together.
    private func groups(of table: Int) -> [Set<String>] {
        var groups: [Set<String>] = []
        let seen = Set(history.gaps.flatMap { $0.from[table] + $0.to[table] }.map(tables[table].key(of:)))
        let moves = repaired.map { changes[$0] }.filter { $0.table == table }.map(\.keys)
        for keys in seen.sorted().map({ Set([$0]) }) + moves {
            let joined = groups.filter { !$0.isDisjoint(with: keys) }.reduce(keys) { $0.union($1) }
            groups = groups.filter { $0.isDisjoint(with: keys) } + [joined]
        }
        return groups
    }

    /// Looks for a way to spread the repairs of some rows over the gaps between the application's transactions.
    private func explain(_ keys: Set<String>, of table: Int) throws {
        let due = Array(repaired.filter { changes[$0].table == table && !changes[$0].keys.isDisjoint(with: keys) }.reversed())
        func rows(_ state: LiveHistory.State) -> [LiveRow] { state[table].filter { keys.contains(tables[table].key(of: $0)) }.sorted() }
        // How many of them can have been done by now.
        var counts: Set<Int> = [0]
        for gap in history.gaps {
            let goal = rows(gap.to)
            var open = counts.map { (count: $0, rows: rows(gap.from)) }
            counts = []
            while let (count, present) = open.popLast() {
                if present.sorted() == goal { counts.insert(count) }
                if count < due.count { open += outcomes(undoing: due[count], in: present).map { (count: count + 1, rows: $0) } }
            }
        }
        guard !counts.contains(due.count) else { return }
        let text = counts.isEmpty ? "flashback has written what it must not" : "a change is neither repaired nor listed"
        let lines =
            due.map { "not listed: \(changes[$0])\(isOverwritten($0) ? ", which the application has written since" : "")" }
            + history.gaps.map { "between two transactions: \(rows($0.from)) → \(rows($0.to))" }
        throw wrong((["\(tables[table].name): \(text)"] + lines).joined(separator: "\n"))
    }

    /// Whether the binlog shows that the application has written the values of a change since, even if they are the same again.
    private func isOverwritten(_ index: Int) -> Bool {
        let change = changes[index]
        return tables[change.table].hasKey
            && changes[index...].contains { other in
                guard other.gtid == nil, other.isKnown, other.table == change.table, other.tag == change.tag else { return false }
                return change.before == nil || other.after == nil || !other.columns.isDisjoint(with: change.columns)
            }
    }

    /// What some rows can be after a change is counted as done; nothing if it is a conflict.
    private func outcomes(undoing index: Int, in rows: [LiveRow]) -> [[LiveRow]] {
        let (change, table) = (changes[index], tables[changes[index].table])
        let place = rows.firstIndex { table.hasKey ? table.key(of: $0) == change.newKey : $0 == change.after }
        let atOldKey = rows.first { table.hasKey ? table.key(of: $0) == change.oldKey : $0 == change.before }
        var result = rows
        switch (change.before, change.after) {
        case (nil, nil): return []
        case (let before?, nil):
            guard table.hasKey, let atOldKey else { return [rows + [before]] }
            return atOldKey.differences(from: before).isEmpty ? [rows] : []
        case (nil, let after?):
            guard let place else { return rows.contains { table.key(of: $0) == change.newKey } ? [] : [rows] }
            return result.remove(at: place).differences(from: after).isEmpty && !isOverwritten(index) ? [result] : []
        case (let before?, let after?):
            let (columns, moves) = (change.columns, change.oldKey != change.newKey)
            let hasOldValues = atOldKey?.differences(from: before).isDisjoint(with: columns) ?? false
            let unwritten = columns.isEmpty || hasOldValues && (place == nil || table.hasKey && !moves) ? [rows] : []
            guard let place, rows[place].differences(from: after).isDisjoint(with: columns), !isOverwritten(index),
                !moves || atOldKey == nil
            else { return unwritten }
            for column in columns { result[place][column] = before[column] }
            if result[place][.stamp] == after[.stamp] { result[place][.stamp] = before[.stamp] }
            return unwritten + [result]
        }
    }
}
