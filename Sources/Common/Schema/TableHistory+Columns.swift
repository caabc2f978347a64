extension TableHistory {
    /// The columns that a table had at the time of an event. The origin of each column is its index in the event.
    func layout(of map: TableMapEvent, after count: Int) throws(TableLineage.Gap) -> TableLayout {
        try checkFull()
        do throws(TableLineage.Gap) { return try describedLayout(of: map, after: count) } catch {
            guard let layout = TableLayout(named: map) else { throw error }
            return layout
        }
    }

    func checkFull() throws(TableLineage.Gap) {
        guard isFull else { return }
        throw TableLineage.Gap("the binlog has too many table definitions to track", by: statements.count - 1)
    }

    /// The columns according to the statements of the log and today's schema.
    private func describedLayout(of map: TableMapEvent, after count: Int) throws(TableLineage.Gap) -> TableLayout {
        let name = name(map.database, map.table)
        var forward = Result<TableLayout, TableLineage.Gap>.failure(TableLineage.unseen)
        let backward: Result<TableLayout, TableLineage.Gap>
        switch lives.find(name, after: count) {
        case .unchanged: backward = today(name).layout
        case .none(let statement):
            throw TableLineage.Gap("the binlog does not show how the table was created after this statement", by: statement)
        case .gone(let statement):
            throw TableLineage.Gap("the binlog does not show the table's definition before this statement", by: statement)
        case .life(let life):
            forward = lives.forward(life, after: count)
            var past = lives.backward(life, after: count, today: today)
            past = past.flatMap { layout in Result { () throws(TableLineage.Gap) in try layout.placed(by: map) } }
            let earlier = lives.lives[life].steps[..<lives.lives[life].stepCount(before: count)]
            if case .failure = forward { past = past.map { $0.recalling(earlier) } }
            backward = past
        }
        var layout = try Self.agreed(forward, backward)
        // No statement names the hashes of MariaDB's long unique keys.
        let extra = map.columns.dropFirst(layout.columns.count)
        let hashes = extra.allSatisfy { $0.use.contains(.hash) } ? extra.compactMap(\.name) : schema(of: name)?.hashColumnNames ?? []
        if hashes.count == extra.count { layout.columns += hashes.map { TableLayout.Column(TableSchema.hidden($0)) } }
        do throws(TableLayout.Misfit) { return try layout.fitted(to: map) } catch { throw TableLineage.Gap(error.reason) }
    }

    /// The columns of a table today.
    func today(_ name: TableName) -> TableLineage.Past {
        guard let schema = schema(of: name) else {
            let reason = today.isEmpty ? "the current schema is unknown" : "the table is not in the current schema"
            return TableLineage.Past(layout: .failure(TableLineage.Gap(reason, remedy: .schema)))
        }
        let layout = TableLayout(columns: schema.withPeriodColumns.columns.map { TableLayout.Column($0) })
        return TableLineage.Past(layout: .success(layout), revisions: schema.isVersioned ? [] : schema.revisions[...])
    }

    /// Combines the columns that were found forward and backward. If only one way has found them, they are used.
    private static func agreed(
        _ forward: Result<TableLayout, TableLineage.Gap>, _ backward: Result<TableLayout, TableLineage.Gap>
    ) throws(TableLineage.Gap) -> TableLayout {
        switch (forward, backward) {
        case (.success(var layout), .success(let other)):
            guard layout.columns.map(\.key) == other.columns.map(\.key) else {
                throw TableLineage.Gap("the columns derived from the DDL in the binlog do not match the current schema")
            }
            for index in layout.columns.indices { layout.columns[index].agree(with: other.columns[index]) }
            return layout
        case (.success(let layout), .failure), (.failure, .success(let layout)): return layout
        case (.failure(let gap), .failure(let other)): throw other.statement == nil ? gap : other
        }
    }
}

extension TableLayout {
    /// How many earlier statements are searched for each TABLE_MAP. Without a limit, that time would grow with the log.
    private static let maxRecalledSteps = 64

    /// The same columns. One whose definition is not known gets it from the last earlier statement that has defined it.
    fileprivate func recalling(_ steps: ArraySlice<TableLineage.Step>) -> TableLayout {
        var layout = self
        // The columns that are sought, by the names that they have after the step.
        var sought = Dictionary(columns.indices.filter { columns[$0].definition == nil }.map { (columns[$0].key, $0) }) { $1 }
        for step in steps.suffix(Self.maxRecalledSteps).reversed() {
            guard !sought.isEmpty, case .success(let edits) = step.edits else { break }
            if edits.contains(where: { if case .convert = $0.kind { true } else { $0.isConditional } }) { break }
            var renamed: [String: Int] = [:]
            for edit in edits {
                switch edit.kind {
                case .add(let declared, _), .redefine(_, let declared, _):
                    guard let index = sought.removeValue(forKey: declared.schema.name.lowercased()) else { continue }
                    var schema = declared.column(inTableOf: nil)
                    schema.name = columns[index].name
                    if !schema.isUnsettled { layout.columns[index].definition = schema }
                case .rename(let name, let newName): renamed[name.lowercased()] = sought.removeValue(forKey: newName.lowercased())
                default: break
                }
            }
            sought.merge(renamed) { $1 }
        }
        return layout
    }
}
