import Common

/// The SQL for the tables of events.
struct UndoTableCache {
    private static let maxTables = 1024

    private let comparesAll: Bool
    private var known: [UInt64: (plan: RowPlan, table: UndoTable)] = [:]
    /// The table of the last event. Most events follow others of the same table.
    private var last: (plan: RowPlan, table: UndoTable)?

    /// - Parameter comparesAll: See ``UndoTable/comparesAll``.
    init(comparesAll: Bool) { self.comparesAll = comparesAll }

    /// Forgets all tables: their ids have another meaning in another file.
    mutating func removeAll() {
        known.removeAll()
        last = nil
    }

    /// The table of an event, prepared for its rows.
    mutating func table(_ plan: (event: RowsEvent, plan: RowPlan)) -> UndoTable {
        if let last, last.plan === plan.plan {
            last.table.prepare(for: plan.event)
            return last.table
        }
        let id = plan.plan.table.tableID
        let table: UndoTable
        if let known = known[id], known.plan === plan.plan {
            table = known.table
        } else {
            if known.count >= Self.maxTables { known.removeAll() }
            table = UndoTable(plan.plan.table, comparesAll: comparesAll)
            known[id] = (plan.plan, table)
        }
        last = (plan.plan, table)
        table.prepare(for: plan.event)
        return table
    }
}
