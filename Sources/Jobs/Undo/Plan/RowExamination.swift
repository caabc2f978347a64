import BinlogInput
import Common

/// Finds obstacles to undoing the rows of a table. It finds those that the heads of the events do not show.
final class RowExamination {
    /// What is the same for all tables.
    struct Rules: Sendable {
        var isForSQL: Bool
        /// Whether row events can take the place of SQL, because the rows are written to a server.
        var hasRowEvents: Bool
        var schema: SchemaStore?
        /// See ``UndoEngine/ignoresCascades``.
        var ignoresCascades: Bool
        /// See ``UndoEngine/addedKeys``.
        var addedKeys: ForeignKeyLog?
        /// See ``UndoEngine/usesDefaults``.
        var usesDefaults: Bool
    }

    private let plan: RowPlan
    /// The table's name today, in lower case; nil without ``Rules/hasRowEvents``.
    private let nameForRowEvents: TableName?
    /// See ``Plan/filledBySQL``.
    private let isFilledBySQL: Bool
    private let isMariaDB: Bool
    private let isDescribed: Bool
    private let cascades: Cascades
    /// The table as the schema describes it.
    private let map: TableMapEvent
    private let jsonColumns: Set<Int>
    /// Columns that may hold the end of a row version, if no schema says whether the table is system-versioned.
    private let endColumns: [Int]
    /// Nil until rows with ``jsonColumns`` are examined.
    private var sql: UndoTable?
    /// The heads of events without an obstacle, and whether their rows may have one. All events of a plan have the same columns.
    @exclusivity(unchecked) private var passed: [(action: RowsEvent.Action, flags: RowsEvent.Flags, needsRows: Bool)] = []

    /// - Parameter order: The place in the log of the TABLE_MAP event.
    init(_ plan: RowPlan, at order: UInt64, serverVersion: String, _ rules: Rules) {
        let (isForSQL, schema) = (rules.isForSQL, rules.schema)
        self.plan = plan
        var map = plan.table
        isMariaDB = ServerVersion(parsing: serverVersion).isMariaDB
        isDescribed = if case .same = schema?.match(&map, at: order) { true } else { false }
        let keys = schema?.foreignKeys(to: map, at: order).keys ?? []
        cascades = Cascades(map, keys, in: serverVersion, rules.addedKeys, isIgnored: rules.ignoresCascades)
        self.map = map
        // SQL never writes a generated column, and MySQL 5.7 logs bytes that are not JSON for a virtual one.
        jsonColumns = isForSQL ? Set(map.columns.indices.filter { map.columns[$0].type == .json && !map.columns[$0].isGenerated }) : []
        endColumns = isForSQL && isMariaDB && !isDescribed ? VersionedTable.endColumns(of: map) : []
        map.fate = rules.hasRowEvents && !rules.usesDefaults ? schema?.history?.change(of: plan.table, at: order) : nil
        isFilledBySQL = (map.today?.columns ?? []).contains { [isMariaDB] column in
            guard column.origin == nil else { return false }
            return if case .expression = AddedColumn(column, for: .sql, isMariaDB: isMariaDB).fill { true } else { false }
        }
        if rules.hasRowEvents {
            let today = schema?.history?.locateRows(database: map.database, table: map.table, since: order)
            nameForRowEvents = TableName(database: today?.database ?? map.database, table: today?.table ?? map.table).lowercased
        } else {
            nameForRowEvents = nil
        }
    }

    /// Reports the obstacles to undoing an event. Returns whether it can be reversed.
    func examine(_ bytes: RawSpan, _ event: RowsEvent, _ findings: Findings, _ maker: inout UndoTableMaker) throws(CodecError) -> Bool {
        for head in passed where head.action == event.action && head.flags == event.flags {
            if head.needsRows { try examineRows(bytes, event, cascades.hiddenUpdates(of: event), findings) }
            return true
        }
        if let obstacle = Obstacle.find(event, plan.table, isMariaDB: isMariaDB, isDescribed: isDescribed) {
            findings.block(obstacle)
            return false
        }
        if plan.table.dependsOnTimeZone { findings.zonedTables.insert("`\(plan.table.database)`.`\(plan.table.table)`") }
        if isFilledBySQL, event.action == .delete, let nameForRowEvents { findings.filledBySQL.insert(nameForRowEvents) }
        let found = cascades.find(event)
        for obstacle in found.obstacles { findings.block(obstacle) }
        for warning in found.warnings { findings.warn(warning) }
        for risk in cascades.risksToKeptRows(of: event) { findings.note(riskToKeptRows: risk) }
        let keys = cascades.hiddenUpdates(of: event)
        let needsRows = !keys.isEmpty || !jsonColumns.isEmpty || !endColumns.isEmpty
        if found.obstacles.isEmpty { passed.append((event.action, event.flags, needsRows)) }
        if sql == nil, !jsonColumns.isEmpty { sql = maker.table(map, for: event) }
        if needsRows { try examineRows(bytes, event, keys, findings) }
        return true
    }

    /// Examines each row, and reports each obstacle once for the event.
    private func examineRows(
        _ bytes: RawSpan, _ event: RowsEvent, _ keys: [(column: Int, obstacle: Obstacle)], _ findings: Findings
    ) throws(CodecError) {
        var reported: Set<String> = []
        func report(_ obstacle: Obstacle) { if reported.insert(obstacle.reason).inserted { findings.block(obstacle) } }
        sql?.prepare(for: event)
        var rows = try RowReader(bytes, event: event, plan: plan)
        while try rows.next() {
            for key in keys {
                guard let before = rows.beforeIndex(of: key.column), let after = rows.afterIndex(of: key.column) else { continue }
                if !rows.before(before).isSame(as: rows.after(after)) { report(key.obstacle) }
            }
            for column in jsonColumns where try !hasExactJSON(rows, column) {
                if let nameForRowEvents {
                    findings.inexactStatements[nameForRowEvents, default: []].insert(event.action.undoingStatement)
                    continue
                }
                let name = plan.table.columns[column].name ?? "@\(column + 1)"
                report(
                    Obstacle(
                        reason: "`\(name)` of `\(plan.table.database)`.`\(plan.table.table)` contains a JSON value of a type that "
                            + "SQL cannot reproduce", outputAdvice: "; --repair and binlog output can"))
            }
            if isVersioned(rows) {
                report(
                    Obstacle(
                        reason:
                            "`\(plan.table.database)`.`\(plan.table.table)` appears to be system-versioned, and SQL cannot change its "
                            + "history rows", needsSchema: true, table: TableName(plan.table), outputAdvice: "; binlog output can"))
            }
        }
    }

    /// Whether SQL can create the values of a JSON column that the row's statement needs.
    private func hasExactJSON(_ rows: borrowing RowReader, _ column: Int) throws(CodecError) -> Bool {
        guard let sql else { return true }
        let before = sql.beforeIndices[column]
        let after = sql.afterIndices[column]
        let isCompared = sql.conditionColumns.contains(column) && rows.event.hasAfter
        let isChanged = before >= 0 && after >= 0 && !rows.after(after).isSame(as: rows.before(before))
        if before >= 0, isChanged || !rows.event.hasAfter || isCompared && after < 0 {
            guard try rows.before(before).isExactInSQL() else { return false }
        }
        guard isCompared, after >= 0 else { return true }
        return try rows.after(after).isExactInSQL()
    }

    private func isVersioned(_ rows: borrowing RowReader) -> Bool {
        endColumns.contains { column in
            if let place = rows.beforeIndex(of: column), VersionedTable.isOpenEnd(rows.before(place)) { return true }
            return rows.afterIndex(of: column).map { VersionedTable.isOpenEnd(rows.after($0)) } ?? false
        }
    }
}
