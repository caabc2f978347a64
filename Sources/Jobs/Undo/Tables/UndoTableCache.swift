import Common

/// The SQL for the tables of events.
struct UndoTableCache {
    private var maker: UndoTableMaker
    private var known = PlanCache<UndoTable>()

    /// - Parameter comparesAll: See ``UndoColumns/comparesAll``.
    init(comparesAll: Bool) { maker = UndoTableMaker(comparesAll: comparesAll) }

    /// Forgets all tables: their ids have another meaning in another file.
    mutating func removeAll() { known.removeAll() }

    /// The table of an event, prepared for its rows.
    mutating func table(_ plan: (event: RowsEvent, plan: RowPlan)) -> UndoTable {
        let table = known.value(for: plan.plan) { maker.table(plan.plan.table, for: plan.event) }
        table.prepare(for: plan.event)
        return table
    }
}

/// Makes tables that share their ``UndoColumns``. A site with a database for each customer has thousands of tables with the same columns.
struct UndoTableMaker {
    private struct Definition: Hashable {
        let columns: [TableMapEvent.Column]
        let primaryKey: [TableMapEvent.KeyPart]
    }

    private let comparesAll: Bool
    private var known: [Definition: UndoColumns] = [:]
    private var columnCount = 0

    /// - Parameter comparesAll: See ``UndoColumns/comparesAll``.
    init(comparesAll: Bool) { self.comparesAll = comparesAll }

    /// - Parameter map: A TABLE_MAP whose columns have names.
    mutating func table(_ map: TableMapEvent, for event: RowsEvent) -> UndoTable { UndoTable(map, columns(of: map), for: event) }

    private mutating func columns(of map: TableMapEvent) -> UndoColumns {
        // The SQL of an altered table also depends on its later definition.
        guard map.fate == nil else { return UndoColumns(map, comparesAll: comparesAll) }
        let definition = Definition(columns: map.columns, primaryKey: map.primaryKey)
        if let columns = known[definition] { return columns }
        if columnCount >= RowDecoder.maxColumns { (known, columnCount) = ([:], 0) }
        let columns = UndoColumns(map, comparesAll: comparesAll)
        known[definition] = columns
        columnCount += map.columns.count
        return columns
    }
}
