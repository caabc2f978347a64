/// What becomes of the values of a table if its rows are copied to another one.
extension TableLayout {
    /// Treats a copy into another table as an ALTER TABLE that defines each column again. Columns are matched by their names.
    func copied(to target: TableLayout, by statement: Int) throws(TableLineage.Gap) -> TableLayout {
        let names = Set(target.columns.map(\.key))
        if let lost = columns.first(where: { !$0.isHidden && !names.contains($0.key) }) {
            let reason = "the table that replaced it has no column `\(lost.name)`"
            throw TableLineage.Gap(reason, by: statement, remedy: isNumbered ? .schema : .none)
        }
        let known = Set(columns.map(\.key))
        var edits = [ColumnEdit(kind: .changeKey)]
        var place = ColumnEdit.Place.first
        for column in target.columns {
            guard let definition = column.definition else {
                throw TableLineage.Gap("the definition of `\(column.name)` is unknown", by: statement)
            }
            var declared = DeclaredColumn(definition)
            declared.hasCharset = true
            declared.isNullable = !column.isMandatory
            // The copy may have given any value to a new column.
            declared.defaultValue = .changing
            edits.append(ColumnEdit(kind: known.contains(column.key) ? .redefine(column.name, declared, place) : .add(declared, place)))
            place = .after(column.name)
        }
        return try TableLineage.Layouts.success(self).applying(TableLineage.Step(statement: statement, edits: .success(edits))).get()
    }

    /// Makes one change of all that statements did to the columns of a copy. While the copy is empty, no value passes its definitions: a
    /// value is converted once, and a new column gets its last default. If a column was also changed after the first rows, it is not known
    /// which definitions a value has passed.
    ///
    /// The ``Past`` must have been removed before the first of these statements was applied.
    ///
    /// - Parameters:
    ///   - original: The columns of the table that was copied.
    ///   - steps: The steps of `copy` that were applied.
    mutating func mergeChanges(from original: TableLayout, to copy: TableLineage.Life, _ steps: ArraySlice<TableLineage.Step>) {
        let edits = steps.map { (statement: $0.statement, all: (try? $0.edits.get()) ?? []) }.filter { !$0.all.isEmpty }
        let lastNewDefault = edits.last { $0.all.contains { if case .setDefault = $0.kind { true } else { false } } }?.statement
        // gh-ost leaves out a column that its one ALTER drops and adds again. pt-online-schema-change and LHM copy it.
        let copiesByName = !copy.isOfGhost || edits.count > 1
        let originals = Dictionary(original.columns.map { ($0.key, $0) }) { first, _ in first }
        let (before, after) = (Set(original.columns.map(\.identity)), Set(columns.map(\.identity)))
        for index in columns.indices {
            var column = columns[index]
            guard let changes = stages?.remove(of: column), var merged = changes.last else { continue }
            let wasEmpty = merged.statement < (copy.filledAfter ?? 0)
            let defined = changes.last { $0.kind.declared != nil }
            if case .converted = merged.kind, let declared = defined?.kind.declared { merged.kind = .defined(declared, column.definition) }
            var isKnown = wasEmpty || changes.count == 1
            if before.contains(column.identity) {
                // A value that fits the first of these definitions is the same whenever it was copied.
                if !isKnown, zip(changes, changes.dropFirst()).allSatisfy({ $1.kind.widens($0.kind) }) {
                    stages?.append(changes[0].kind, by: changes[0].statement, to: column)
                    isKnown = true
                }
            } else if copiesByName, let old = originals[column.key], !after.contains(old.identity) {
                (column.origin, column.addition) = (old.origin, old.addition)
                column.addition?.fill = .changing
                if let origin = old.origin { dropped[origin] = nil }
                isKnown = wasEmpty
            } else if let defined, let declared = defined.kind.declared {
                // The value of SET DEFAULT is not kept. And if the name was that of another column, tools differ in what they copy.
                if column.addition?.fill == .changing, (lastNewDefault ?? -1) >= defined.statement { isKnown = false }
                if originals[column.key] != nil, edits.count > 1 { isKnown = false }
                column.addition?.fill = isKnown ? declared.fill : .changing
                column.addition?.isInCopy = true
            }
            if changes.contains(where: { if case .unknown = $0.kind { true } else { false } }) { isKnown = false }
            columns[index] = column
            stages?.append(merged.kind, by: merged.statement, to: column)
            guard !isKnown else { continue }
            stages?.append(.unknown("depends on how the rows were copied, which is unknown"), by: merged.statement, to: column)
        }
    }
}
