import BinlogInput
import Common

/// What a schema shows about the tables that are undone, and what is not known without one.
extension Planner {
    /// Reports once for each table what prevents SQL for it.
    mutating func checkSQL(_ table: MappedTable, at offset: UInt64, _ input: PlannedInput) {
        // This is checked for every event, and is true for most tables.
        if schema == nil, table.knowsNames, !options.givesNewKeys { return }
        let order = input.place.order(at: offset)
        let found = obstacleToSQL(table, at: order) ?? obstacleToNewKeys(table)
        guard let obstacle = found, undone.blocked.insert(table.name).inserted else { return }
        block(at: offset, input, obstacle)
    }

    private func obstacleToSQL(_ table: MappedTable, at order: UInt64) -> Obstacle? {
        let name = table.name
        guard let schema else {
            if table.knowsNames { return nil }
            return Obstacle(
                reason:
                    "SQL output requires the column names of \(name), which are not in the binlog (binlog_row_metadata was not FULL): "
                    + "add --schema",
                needsSchema: true, table: TableName(table.map), outputAdvice: "; binlog output does not require column names")
        }
        switch table.match {
        case .missing:
            return Obstacle(
                reason:
                    "the schema \(schema.source) does not contain \(name), so its triggers and generated columns are unknown",
                needsSchema: true, table: TableName(table.map))
        case .different(let why):
            return Obstacle(
                reason: "the schema \(schema.source) does not match \(name) at the time of the change: \(why)", needsSchema: true,
                table: TableName(table.map))
        case .unknown(let gap):
            switch schema.history?.fate(of: table.map, at: order) {
            case .dropped, .replaced: return nil
            default: break
            }
            return Obstacle(
                reason: "the schema \(schema.source) does not show which columns \(name) had at that time: "
                    + "\(gap)\(gap.advice(hasSchema: true))",
                needsSchema: true, table: TableName(table.map))
        // If the table does not exist any more, the statements that removed it are judged.
        case .former(nil): return nil
        case .same(let description), .former(let description?):
            // On a target, the statements that would fire a trigger are avoided. Guarded SQL asks the server which triggers it would fire.
            guard let triggers = options.mode.isRewind || options.firesTriggers || options.isGuarded ? [] : description.triggers else {
                return Obstacle(
                    reason: "the account for \(schema.source) cannot see whether \(name) has triggers; grant TRIGGER", needsSchema: true,
                    table: TableName(table.map))
            }
            if !triggers.isEmpty, !options.mode.isOnline {
                return Obstacle(
                    reason:
                        "\(name) has triggers (\(triggers.map { "`\($0)`" }.joined(separator: ", "))), which SQL output would fire again, "
                        + "although the binlog already contains their effects; --repair and binlog output do not fire them")
            }
            if description.isVersioned {
                return Obstacle(
                    reason: "\(name) is system-versioned: SQL cannot change its history rows", outputAdvice: "; binlog output can")
            }
            return nil
        case nil: return nil
        }
    }

    /// Refuses binlog output for a table that unread statements may have altered. A server applies row events by the positions of columns.
    mutating func checkColumns(_ table: MappedTable, at offset: UInt64, _ input: PlannedInput) {
        guard case .different = table.match, schema?.lacksLaterStatements == true, undone.blocked.insert(table.name).inserted,
            let obstacle = obstacleToSQL(table, at: input.place.order(at: offset))
        else { return }
        block(at: offset, input, obstacle)
    }

    /// Binlog output has no GTID events, which name the release that wrote it. MySQL then recognises a generated primary key only if the event
    /// has as many columns as the table. But events do not have the hidden columns of functional indexes.
    mutating func checkGeneratedKey(_ table: MappedTable, at offset: UInt64, _ input: PlannedInput) {
        guard undone.withGeneratedKey.insert(table.name).inserted else { return }
        switch table.match {
        case .same(let description), .former(let description?):
            guard description.mentions.hasFunctionalIndex else { return }
            block(
                at: offset, input,
                "\(table.name) has a generated primary key and a functional index, so MySQL rejects binlog output for it; use SQL output "
                    + "or --repair")
        default:
            verdict.warn(
                "\(table.name) has a generated primary key: if it also has a functional index, MySQL rejects binlog output for it with "
                    + "error 1105 (--schema checks that)")
        }
    }

    /// Why rows of a table cannot come back under new keys.
    private func obstacleToNewKeys(_ table: MappedTable) -> Obstacle? {
        guard options.givesNewKeys else { return nil }
        guard let column = UndoTable.integerKey(of: table.map) else {
            return Obstacle(
                reason:
                    "--no-primary-key requires a primary key of one integer column, but \(table.name) has none, or the binlog does not "
                    + "record it",
                needsSchema: schema == nil && table.map.primaryKey.isEmpty, table: TableName(table.map))
        }
        let name = table.map.columns[column].name ?? ""
        guard let (child, _) = table.foreignKeys.first(where: { $0.key.parentColumns.contains(name) }) else { return nil }
        return Obstacle(reason: "\(child) references `\(name)` of \(table.name), which --no-primary-key would change")
    }

    /// Comments for the head of the output: what could not be found out.
    var notes: [String] {
        if let schema { return schema.isLive ? [] : ["Triggers and foreign keys that \(schema.source) lacks are unknown."] }
        var notes = [
            "Unknown whether tables have triggers: they would fire again, although the binlog already contains their effects.",
            "Unknown whether columns are generated: MySQL rejects values for generated columns (error 3105).",
            "Unknown whether columns with ON UPDATE CURRENT_TIMESTAMP were added later: undoing an UPDATE would change them.",
        ]
        if options.writerZone == nil {
            notes.append(
                "Unknown whether indexes or columns are computed from a TIMESTAMP: without --writer-time-zone, they are computed in UTC."
            )
        }
        if !undone.labelled.isEmpty {
            notes.append(
                "Unknown whether the ENUM and SET columns of \(Self.shown(undone.labelled)) still allow all their former values: a "
                    + "value that was removed becomes ''.")
        }
        if !undone.isEmpty { notes.append("Add --schema to check all of this for \(Self.shown(undone.names)).") }
        return notes
    }

    /// The names of tables, but at most ``maxShownTables`` of them.
    private static func shown(_ tables: Set<String>) -> String {
        let names = tables.sorted()
        let shown = names.prefix(maxShownTables).joined(separator: ", ")
        return names.count > maxShownTables ? "\(shown) and \(names.count - maxShownTables) other tables" : shown
    }

    private static var maxShownTables: Int { 20 }
}
