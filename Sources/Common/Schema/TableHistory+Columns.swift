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
        throw TableLineage.Gap("the log has more definitions of tables than are kept", by: statements.count - 1)
    }

    /// The columns according to the statements of the log and today's schema.
    private func describedLayout(of map: TableMapEvent, after count: Int) throws(TableLineage.Gap) -> TableLayout {
        let name = name(map.database, map.table)
        var forward = Result<TableLayout, TableLineage.Gap>.failure(TableLineage.unseen)
        let backward: Result<TableLayout, TableLineage.Gap>
        switch lives.find(name, after: count) {
        case .unchanged: backward = today(name).layout
        case .none(let statement): throw TableLineage.Gap("the log does not say who created the table after that", by: statement)
        case .gone(let statement): throw TableLineage.Gap("the log does not say what the table was before that", by: statement)
        case .life(let life):
            forward = lives.forward(life, after: count)
            backward = lives.backward(life, after: count, today: today)
        }
        let layout = try Self.agreed(forward, backward)
        do throws(TableLayout.Misfit) { return try layout.fitted(to: map) } catch { throw TableLineage.Gap(error.reason) }
    }

    /// The columns of a table today.
    func today(_ name: TableName) -> TableLineage.Past {
        guard let schema = schema(of: name) else {
            let reason = today.isEmpty ? "no schema of today is known" : "the schema of today does not have the table"
            return TableLineage.Past(layout: .failure(TableLineage.Gap(reason)))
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
                throw TableLineage.Gap("the statements of the log lead to other columns than the schema of today has")
            }
            for index in layout.columns.indices { layout.columns[index].agree(with: other.columns[index]) }
            return layout
        case (.success(let layout), .failure), (.failure, .success(let layout)): return layout
        case (.failure(let gap), .failure(let other)): throw other.statement == nil ? gap : other
        }
    }
}
