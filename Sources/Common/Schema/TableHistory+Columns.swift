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

    private static let droppedUnseen = "the table was dropped since, and the log does not have the statement that created it"

    /// The columns according to the statements of the log and today's schema.
    private func describedLayout(of map: TableMapEvent, after count: Int) throws(TableLineage.Gap) -> TableLayout {
        let name = name(map.database, map.table)
        var forward = Result<TableLayout, TableLineage.Gap>.failure(TableLineage.unseen)
        var backward: Result<TableLayout, TableLineage.Gap>
        switch lives.find(name, after: count) {
        case .unchanged: backward = today(name)
        case .none(let statement): throw TableLineage.Gap("the log does not say who created the table after that", by: statement)
        case .gone(let statement): throw TableLineage.Gap("the log does not say what the table was before that", by: statement)
        case .life(let life):
            forward = lives.lives[life].origin
            for step in lives.lives[life].steps where step.statement < count { forward = forward.applying(step) }
            let path = lives.path(of: life, after: count)
            let last = lives.lives[path.life]
            backward = last.end.map { .failure(TableLineage.Gap(Self.droppedUnseen, by: $0)) } ?? today(last.name)
            for step in path.steps.reversed() { backward = backward.undoing(step) }
        }
        let layout = try Self.agreed(forward, backward)
        do throws(TableLayout.Misfit) { return try layout.fitted(to: map) } catch { throw TableLineage.Gap(error.reason) }
    }

    private func today(_ name: TableName) -> Result<TableLayout, TableLineage.Gap> {
        guard let schema = schema(of: name) else {
            return .failure(TableLineage.Gap(today.isEmpty ? "no schema of today is known" : "the schema of today does not have the table"))
        }
        return .success(TableLayout(columns: schema.withPeriodColumns.columns.map { TableLayout.Column($0) }))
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
