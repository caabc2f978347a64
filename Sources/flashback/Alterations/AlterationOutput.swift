import BinlogInput
import Common
import ToolArguments

/// The obstacles to undoing changes in tables that were altered after these changes. Each obstacle is reported once, at the first change
/// that it affects.
final class AlterationFindings {
    fileprivate var obstacles: [String: (obstacle: Obstacle, place: EventPlace)] = [:]
    fileprivate var warnings: Set<String> = []

    func report(to verdict: inout Verdict) throws(ToolError) {
        let sorted = obstacles.values.sorted { ($0.place.order, $0.obstacle.reason) < ($1.place.order, $1.obstacle.reason) }
        for (obstacle, place) in sorted {
            verdict.add(
                Verdict.Blocker(
                    gtid: try place.gtid(), file: place.path, position: place.offset, reason: obstacle.reason,
                    needsSchema: obstacle.needsSchema))
        }
        for warning in warnings.sorted() { verdict.warn(warning) }
    }
}

/// Finds the obstacles to undoing changes in tables that were altered later. It runs after all inputs were read, because only then all
/// alterations are known. It writes nothing.
struct AlterationOutput: ReversedOutput, ~Copyable {
    private let findings: AlterationFindings
    private let output: AlteredTable.Output
    private let history: TableHistory
    /// Tables for which an earlier check has reported an obstacle. They are not examined again.
    private let blockedTables: Set<String>
    /// Whether the undo stops at a row that is missing.
    private let findsRows: Bool
    private var format: FileFormat?
    /// Tables whose columns the server finds by the names in events, as newer versions of MariaDB do.
    private var tablesFoundByName: Set<UInt64> = []
    private var place: EventPlace?
    /// The tables by their ids. `table` is nil if there is nothing to examine: the table was not altered, or is in ``blockedTables``.
    private var tables: [UInt64: (plan: RowPlan, table: (altered: AlteredTable, moved: MovedRows)?)] = [:]

    init(
        _ findings: AlterationFindings, for output: AlteredTable.Output, _ history: TableHistory, blockedTables: Set<String>,
        findsRows: Bool
    ) {
        self.findsRows = findsRows
        self.findings = findings
        self.output = output
        self.history = history
        self.blockedTables = blockedTables
    }

    mutating func enter(_ format: FileFormat) {
        self.format = format
        tables.removeAll()
        tablesFoundByName.removeAll()
    }

    mutating func beginStatement() {}

    mutating func addTable(_ event: RawSpan, _ map: TableMapEvent, checksum: ChecksumAlgorithm) {
        guard let format, format.isMariaDB, map.fate != nil else { return }
        // `map` may have its names from the schema. So the event itself is read here.
        let byteCount = format.layout.tableIDByteCount(.tableMap)
        let event = try? TableMapEvent(decoding: event, checksum: checksum, tableIDByteCount: byteCount, isMariaDB: true)
        if event?.columns.first?.name != nil { tablesFoundByName.insert(map.tableID) } else { tablesFoundByName.remove(map.tableID) }
    }

    mutating func makeRoom() {}
    mutating func move(to place: EventPlace) { self.place = place }

    mutating func undo(
        _ event: RawSpan, _ header: EventHeader, _ plan: (event: RowsEvent, plan: RowPlan)
    ) throws(CodecError) {
        guard let place, let (table, moved) = table(plan.plan, at: place.order) else { return }
        for obstacle in try table.obstacles(to: plan.event, of: event, plan.plan) + moved.obstacles(to: plan.event.action) {
            findings.obstacles[obstacle.reason] = (obstacle, place)
        }
        findings.warnings.formUnion(moved.warnings)
    }

    private mutating func table(_ plan: RowPlan, at order: UInt64) -> (altered: AlteredTable, moved: MovedRows)? {
        let id = plan.table.tableID
        if let known = tables[id], known.plan === plan { return known.table }
        let map = plan.table
        let isBlocked = blockedTables.contains("`\(map.database)`.`\(map.table)`")
        let table =
            isBlocked
            ? nil
            : map.fate.map { fate in
                let cause = history.lastChange(database: map.database, table: map.table, since: order)
                let rows = history.whereabouts(database: map.database, table: map.table, since: order)
                let altered = AlteredTable(map, fate, for: output, isFoundByName: tablesFoundByName.contains(id), cause: cause)
                return (altered: altered, moved: MovedRows(map, rows, findsRows: findsRows))
            }
        tables[id] = (plan, table)
        return table
    }

    mutating func endStatement() {}
    mutating func endTransaction() {}
    mutating func finish() {}
}
