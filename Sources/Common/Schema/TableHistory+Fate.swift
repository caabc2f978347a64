extension TableHistory {
    func fate(of map: TableMapEvent, after count: Int) throws(TableLineage.Gap) -> TableFate {
        try checkFull()
        let firstName = name(map.database, map.table)
        var lastName = firstName
        var stop: TableLineage.Stop?
        var emptied: Int?
        var wasCopied = false
        switch lives.find(lastName, after: count) {
        case .unchanged: break
        case .none(let statement):
            throw TableLineage.Gap("the binlog does not show how the table was created after this statement", by: statement)
        case .gone(let statement): return dropped(by: statement, lastName, after: count)
        case .life(let life):
            let first = lives.stop(at: life, named: firstName, after: count)
            let course = lives.course(from: first)
            if let handover = course.replacement { return .replaced(by: statements[handover.taken]) }
            let table = lives.lives[course.life]
            if let end = table.end { return dropped(by: end, lastName, after: count) }
            let passage = lives.passage(from: first)
            if !passage.legs.isEmpty { stop = first }
            wasCopied = passage.next != nil
            emptied = course.emptyings.values.max()
            lastName = table.name
        }
        let schema = schema(of: lastName)?.withPeriodColumns
        let beginning: TableLayout
        do throws(TableLineage.Gap) { beginning = try layout(of: map, after: count) } catch {
            // The names of the columns are not known. Statements that do not name columns can still be applied.
            guard schema == nil else { throw error }
            beginning = TableLayout(numbered: map)
        }
        var layout = beginning.untouched
        if let stop { layout = try lives.follow(layout, from: stop, today: today).get() }
        if let schema {
            let visible = layout.columns.indices.filter { !layout.columns[$0].isHidden }
            guard visible.map({ layout.columns[$0].key }) == schema.columns.map({ $0.name.lowercased() }) else {
                throw TableLineage.Gap(
                    stop == nil
                        ? "the current schema has different columns, and no DDL in the binlog explains the difference"
                        : "the columns derived from the DDL in the binlog do not match the current schema")
            }
            for (index, column) in zip(visible, schema.columns) {
                layout.columns[index].name = column.name
                layout.columns[index].definition = TableLayout.Column(column).definition
                layout.columns[index].isMandatory = schema.mandatoryColumns.contains(column.name)
            }
        }
        var places = [Int?](repeating: nil, count: map.columns.count)
        for (index, column) in layout.columns.enumerated() { if let origin = column.origin { places[origin] = index } }
        var first = [TableLayout.Column?](repeating: nil, count: map.columns.count)
        for column in beginning.columns { if let origin = column.origin { first[origin] = column } }
        var fates: [ColumnFate] = []
        for (index, column) in map.columns.enumerated() {
            if let place = places[index] {
                fates.append(.kept(kept(column, index, first[index], layout.columns[place], at: place)))
            } else {
                guard let statement = layout.dropped[index] else { throw TableLineage.Gap("column \(index + 1) cannot be tracked") }
                fates.append(.dropped(by: statements[statement]))
            }
        }
        let columns = layout.columns.map { column in
            TableToday.Column(
                name: column.name, definition: column.definition, isMandatory: column.isMandatory,
                redefinedBy: column.redefined.map { statements[$0] }, origin: column.origin,
                addition: column.addition.map { addition in
                    var statement = statements[addition.statement]
                    // Rows get the time at which they are copied, which the ALTER of the empty copy does not show.
                    if addition.isInCopy { statement.clock.seconds = nil }
                    return ColumnAddition(statement: statement, fill: addition.fill)
                },
                stages: layout.stages?.stages(of: column, statements) ?? [])
        }
        var last = firstName == lastName ? TableName(database: map.database, table: map.table) : spellings[lastName] ?? lastName
        if let schema, !schema.database.isEmpty { last = TableName(database: schema.database, table: schema.name) }
        return .exists(
            TableToday(
                database: last.database, table: last.table, emptiedBy: emptied.map { statements[$0] },
                rekeyedBy: layout.rekeyed.map { statements[$0] }, primaryKey: schema?.primaryKey.map(\.column), fates: fates,
                columns: columns, mayHaveShiftedTimes: wasCopied || stop != nil && lastInNamedZone >= count))
    }

    private func dropped(by statement: Int, _ name: TableName, after count: Int) -> TableFate {
        let naming = lives.lastNaming(of: name).flatMap { $0 >= count ? statements[$0] : nil }
        return .dropped(by: statements[statement], recreatedBy: naming)
    }

    /// - Parameters:
    ///   - column: The column in the event, with the index `origin`.
    ///   - first: The column at the time of the event, as far as it is known.
    ///   - last: The column as it is today, with the index `index`.
    private func kept(
        _ column: TableMapEvent.Column, _ origin: Int, _ first: TableLayout.Column?, _ last: TableLayout.Column, at index: Int
    ) -> KeptColumn {
        var kept = KeptColumn(index: index, name: last.name, changes: [])
        func note(_ aspect: ColumnAspect, _ statement: Int?) {
            kept.changes.append(KeptColumn.Change(aspect: aspect, statement: statement.map { statements[$0] }))
        }
        if let moved = last.moved, index != origin { note(.position, moved) }
        if let renamed = last.renamed, first?.name != last.name { note(.name, renamed) }
        if let definition = last.definition {
            let isDisputed = first?.isDisputed ?? false
            guard last.redefined != nil || isDisputed || definition.contradicts(column) else { return kept }
            let change = ColumnChange(from: column, definition: first?.definition, to: definition)
            for aspect in change.aspects { note(aspect, last.redefined) }
            (kept.obstacleToText, kept.obstacleToRow) = (change.obstacleToText, change.obstacleToRow)
            kept.isUndecided = change.isUndecided
        } else if last.redefined != nil {
            note(.type, last.redefined)
            kept.obstacleToText = "its current definition is unknown"
            kept.obstacleToRow = kept.obstacleToText
            kept.isUndecided = true
        }
        return kept
    }
}
