import BinlogInput
import Common

/// Finds the obstacles to undoing changes in tables that were altered later. It runs after all inputs were read, because only then all
/// alterations are known. It writes nothing.
struct AlterationOutput: ReversedOutput, ~Copyable {
    private let findings: AlterationFindings
    private let history: TableHistory
    /// Tables for which an earlier check has reported an obstacle. They are not examined again.
    private let blockedTables: Set<String>
    /// Whether the undo stops at a row that is missing.
    private let findsRows: Bool
    /// See ``MovedRows/init(_:_:findsRows:keepsEmptying:)``.
    private let keepsEmptying: Bool
    private var migrations: TableMigrations
    private let migrator = RowMigrator()
    private var format: FileFormat?
    private var place: EventPlace?
    /// A value is nil if the table is in ``blockedTables``.
    private var tables = PlanCache<(lost: Obstacle?, moved: MovedRows)?>()

    init(
        _ findings: AlterationFindings, _ migrations: TableMigrations, _ history: TableHistory, blockedTables: Set<String>,
        findsRows: Bool, keepsEmptying: Bool
    ) {
        self.keepsEmptying = keepsEmptying
        self.findsRows = findsRows
        self.findings = findings
        self.history = history
        self.blockedTables = blockedTables
        self.migrations = migrations
    }

    mutating func enter(_ format: FileFormat) {
        self.format = format
        tables.removeAll()
        migrations.enter(format)
    }

    static var takesTables: Bool { false }
    static var takesMigratedRows: Bool { false }
    mutating func beginStatement() {}
    mutating func addTable(_ event: RawSpan, id: UInt64, checksum: ChecksumAlgorithm) {}
    mutating func makeRoom() {}
    mutating func move(to place: EventPlace) { self.place = place }

    mutating func undo(
        _ event: RawSpan, _ header: EventHeader, _ plan: (event: RowsEvent, plan: RowPlan)
    ) throws(CodecError) {
        guard let place, let format, let (lost, moved) = table(plan.plan, at: place.order) else { return }
        for obstacle in [lost].compactMap(\.self) + moved.obstacles(to: plan.event.action) { findings.add(obstacle, at: place) }
        for warning in moved.warnings { findings.warn(warning) }
        guard let migration = migrations.migration(of: plan.plan.table) else { return }
        for (column, refusal) in migration.refusals { findings.add(refusal, of: column, in: migration.former, at: place) }
        try migrator.migrate(event, header, plan, flagsOffset: format.layout.rowFlagsOffset(header.type), by: migration)
        for finding in migrator.findings { findings.add(finding, in: migration.former, at: place) }
    }

    private mutating func table(_ plan: RowPlan, at order: UInt64) -> (lost: Obstacle?, moved: MovedRows)? {
        if let known = tables.find(plan) { return known }
        let map = plan.table
        let isBlocked = blockedTables.contains("`\(map.database)`.`\(map.table)`")
        var table: (lost: Obstacle?, moved: MovedRows)?
        if !isBlocked {
            let rows = history.locateRows(database: map.database, table: map.table, since: order)
            let lost = map.fate.flatMap { fate in
                let cause = history.lastChange(database: map.database, table: map.table, since: order)
                return Self.obstacle(map, fate, rows, hasSchema: findings.hasSchema, cause: cause)
            }
            table = (lost, MovedRows(map, rows, findsRows: findsRows, keepsEmptying: keepsEmptying))
        }
        tables.insert(table, for: plan)
        return table
    }

    /// Why no change of a table can be undone; nil if the table still exists.
    ///
    /// - Parameter cause: The last statement that changed the table.
    private static func obstacle(
        _ map: TableMapEvent, _ fate: TableFate, _ rows: RowsLocation, hasSchema: Bool, cause: LoggedStatement?
    ) -> Obstacle? {
        let name = "`\(map.database)`.`\(map.table)`"
        switch fate {
        case .exists: return nil
        case .dropped(let statement, nil): return Obstacle(reason: "\(name) no longer exists: \(statement)")
        case .dropped(let statement, let other?): return MovedRows.obstacle(to: map, droppedBy: statement, recreatedBy: other)
        case .replaced(let statement): return MovedRows.obstacle(to: map, rows, replacedBy: statement)
        case .unknown(let gap):
            let statement = gap.statement == nil ? cause.map { ": \($0)" } ?? "" : ""
            let advice = gap.advice(hasSchema: hasSchema)
            return Obstacle(
                reason: "cannot determine what happened to \(name): \(gap)\(statement)\(advice)", needsSchema: true, table: TableName(map))
        }
    }

    mutating func endStatement() {}
    mutating func endTransaction() {}
    mutating func finish() {}
}
