/// Finds out whether the schema of today is in fact older than statements of the log.
extension TableHistory {
    /// Each TABLE_MAP may look back over so many statements, so they must not grow with the log.
    private static let maxComparedSteps = 64

    /// A statement about a table whose effect today's schema does not have; nil if the schema contradicts none.
    ///
    /// - Parameter order: The position at which the table has this name.
    package func statementMissingInSchema(database: String, table: String, at order: UInt64) -> LoggedStatement? {
        guard !isFull else { return nil }
        let history = readings(database, table, at: order).0
        return history.statementMissingInSchema(history.name(database, table), after: count(upTo: order)).map { statements[$0] }
    }

    private func statementMissingInSchema(_ name: TableName, after count: Int) -> Int? {
        guard case .life(let index) = lives.find(name, after: count), case let life = lives.lives[index], life.end == nil,
            case .success(var layout) = today(life.name).layout
        else { return nil }
        // The former columns of a table are then known from the log, or found to contradict the schema.
        if lives.hasChanged(name, after: count), case .success = lives.forward(index, after: count) { return nil }
        if let birth = life.birth, case .success(let latest) = life.latest {
            // A server may add columns that no statement names, and a statement after the end of the log may have renamed some.
            let shared = Set(latest.columns.map(\.key)).intersection(layout.columns.map(\.key))
            let (logged, dumped) = (latest.columns.map(\.key), layout.columns.map(\.key))
            let isShifted = zip(logged, dumped).contains { $0 != $1 && (shared.contains($0) || shared.contains($1)) }
            if logged.filter(shared.contains) != dumped.filter(shared.contains) || shared.count < logged.count && isShifted {
                return life.steps.last?.statement ?? birth
            }
            let isRedefined = latest.columns.contains { column in
                layout.columns.contains { $0.key == column.key && $0.definition?.readsValuesUnlike(column.definition) == true }
            }
            if isRedefined { return life.steps.last?.statement ?? birth }
        }
        for step in life.steps.suffix(Self.maxComparedSteps).reversed() {
            guard case .success(let edits) = step.edits else { return nil }
            guard layout.mayResult(from: edits) else { return step.statement }
            guard !edits.contains(where: \.isConditional) else { return nil }
            var earlier = layout
            do { try earlier.undo(edits, by: step.statement) } catch { continue }
            layout = earlier
        }
        return nil
    }
}

extension TableLayout {
    /// Whether the table can have these columns after the changes of one ALTER TABLE. A column that is missing may have been renamed
    /// after the end of the log, unless it still has its former name.
    fileprivate func mayResult(from edits: [ColumnEdit]) -> Bool {
        // The new names, and the columns that the changes after the current one add or move.
        var names: Set<String> = []
        var placed: Set<String> = []
        func has(_ name: String) -> Bool { columns.contains { $0.key == name.lowercased() } }
        for edit in edits.reversed() {
            switch edit.kind {
            case .add(let declared, let place), .redefine(_, let declared, let place):
                let key = declared.schema.name.lowercased()
                names.insert(key)
                if !edit.isConditional, case .redefine(let former, _, _) = edit.kind, !has(key), has(former) { return false }
                if !edit.isConditional, let column = columns.first(where: { $0.key == key }) {
                    guard column.definition?.readsValuesUnlike(declared.schema) != true,
                        place.map({ mayHave(key, at: $0, ignoring: placed) }) ?? true
                    else { return false }
                }
                if place != nil { placed.insert(key) }
            case .rename(let former, let name):
                names.insert(name.lowercased())
                if !edit.isConditional, !has(name), has(former) { return false }
            default: break
            }
        }
        return edits.allSatisfy { edit in
            guard case .drop(let name) = edit.kind, !names.contains(name.lowercased()) else { return true }
            return !has(name)
        }
    }

    /// - Parameter moved: Columns that got their places later.
    private func mayHave(_ key: String, at place: ColumnEdit.Place, ignoring moved: Set<String>) -> Bool {
        let keys = columns.filter { $0.misplacement == nil && !moved.contains($0.key) }.map(\.key)
        guard let index = keys.firstIndex(of: key) else { return true }
        guard case .after(let name) = place else { return index == 0 }
        return keys.firstIndex(of: name.lowercased()).map { $0 + 1 == index } ?? true
    }
}

extension ColumnSchema {
    /// Whether the same bytes of a row are certainly another value with another definition: by their sign, or by the list of values.
    /// More values at the end of this list do not change the others.
    fileprivate func readsValuesUnlike(_ other: ColumnSchema?) -> Bool {
        guard let other, type == other.type else { return false }
        if Self.integerBytes[type] != nil { return isUnsigned != other.isUnsigned }
        // A server changes the spaces at the end of a value, and may show other characters than ASCII as `?`.
        func isPlain(_ label: String) -> Bool { label.utf8.allSatisfy { $0 > 0x20 && $0 < 0x7f && $0 != UInt8(ascii: "?") } }
        return labels.count < other.labels.count || zip(labels, other.labels).contains { $0 != $1 && isPlain($0) && isPlain($1) }
    }
}
