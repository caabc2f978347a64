import BinlogInput
import Common
import Synchronization

/// The tables that gh-ost, pt-online-schema-change and LHM have created for their work. Their changes are not undone: they copy rows of the
/// original table, or repeat its changes. After the swap, undoing them would delete the copied rows, and undo each change twice.
///
/// The planner adds a table before it hands out the first of its changes.
final class ShadowTables: Sendable {
    private let names = Mutex<Set<TableName>>([])

    func contains(_ map: TableMapEvent) -> Bool { names.withLock { $0.contains(TableName(map)) } }

    fileprivate func insert(_ map: TableMapEvent) { names.withLock { _ = $0.insert(TableName(map)) } }
}

extension Planner {
    /// Whether the changes of a table are left out because it is a shadow table. It is then added to ``Plan/shadows``.
    func leavesOutShadow(_ map: TableMapEvent) -> Bool {
        // If the last transactions of a server are taken back, all of its tables must become what they were.
        guard ShadowName.isOfTool(map.table), !options.mode.isRewind, !options.mustBeTail,
            (schema?.history ?? definitions.history).isShadow(database: map.database, table: map.table)
        else { return false }
        plan.shadows.insert(map)
        return true
    }

    func warningOfShadow(_ table: MappedTable) -> String {
        let warning = "changes to \(table.name) are skipped: it is a work table of an online schema change"
        return needsNames || options.mode.comparesRows ? warning : warning + "; if that is still running, apply the binlog afterwards"
    }
}
