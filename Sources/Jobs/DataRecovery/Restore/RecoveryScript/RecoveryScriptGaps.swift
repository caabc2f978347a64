import Common
import Job
import MySQLClient

/// What production will still lack after the script of a ``RecoveryScript``. Each finding is a line for the user.
struct RecoveryScriptGaps {
    let script: RecoveryScript
    /// A query that the user of `--into` may not run gives no line.
    let servers: ScriptServers
    /// Gives the name of a table's copy.
    let copy: (TableName) -> TableName

    /// A line for each foreign key whose parents were deleted after the recovery point. The script does not check keys, and deletes no row.
    func orphans() -> [String] {
        let changed = script.tables.filter { $0.way != .none && $0.way != .unknown }
        return script.repairs.flatMap { table, repair in
            table.restored.keys.filter { key in
                !changed.contains { $0.name == key.parent } && repair.rows?.checkedKeys.contains { $0.name == key.name } != true
            }.compactMap { key in
                guard let rows = returningRows(of: table, repair, through: key) else { return nil }
                let pairs = zip(key.columns.map(SQLText.identifier), key.parentColumns.map(SQLText.identifier))
                let orphans =
                    "FROM \(rows) r WHERE \(pairs.map { "r.\($0.0) IS NOT NULL AND " }.joined())NOT EXISTS"
                    + " (SELECT 1 FROM \(key.parent.quoted) p WHERE \(pairs.map { "p.\($1) = r.\($0)" }.joined(separator: " AND ")))"
                guard let count = servers.count(orphans), count > 0 else { return nil }
                return
                    "\(Wording.count(count, "restored row", "restored rows")) of \(table.name.plain) \(count == 1 ? "has" : "have") no parent in"
                    + " \(key.parent.plain) anymore (foreign key \(key.name)). The script keeps \(count == 1 ? "it" : "them")."
            }
        }
    }

    /// The restored rows whose values of a foreign key the script writes, as a table for FROM; nil if there are none.
    private func returningRows(of table: TableReturn, _ repair: TableRepair, through key: ForeignKeyClause) -> String? {
        guard table.isWritten else { return copy(table.name).quoted }
        if let merge = repair.rows?.merge { return "(SELECT r.* \(merge.free))" }
        guard key.columns.contains(where: table.lostColumns.contains), let unique = table.matchingKey else { return nil }
        return "(SELECT r.* FROM \(copy(table.name).quoted) r JOIN \(table.name.quoted) p ON \(table.matching(unique)))"
    }

    /// Lines about the tables, rows, values and objects that the script leaves out.
    ///
    /// - Parameter named: the tables that the user has named.
    func omissions(named: [TableName]) -> [String] {
        var lines = script.repairs.flatMap(\.repair.shortfalls)
        for table in script.tables {
            let name = table.name.plain
            if table.way == .unknown {
                lines.append(
                    "A different table is now named \(name). To get a script that swaps the two, add --into with an account that can read it."
                )
            } else if !table.isChanged, table.isCascaded || named.contains(table.name) && table.later?.hasDeletes != false {
                lines.append("\(name) has no unique key, so the script cannot find its missing rows. Take them from the copy.")
            }
            let left = (table.moved?.triggers.map(\.name) ?? []).filter { name in !table.restored.triggers.contains { $0.name == name } }
            if !left.isEmpty, let moved = table.moved, table.isChanged {
                lines.append("The copy of \(name) does not have the triggers \(Wording.list(left)). They stay on \(moved.name.plain).")
            }
        }
        let views = script.objects.filter { $0.creating.allSatisfy { $0.hasPrefix("--") } }.map(\.object.text)
        return lines
            + (views.isEmpty
                ? [] : ["The script does not create \(Wording.list(views)). Add --database for each database that a view reads."])
    }

    /// The tables that a DELETE has changed together with a merged one, and that the script does not repair.
    ///
    /// - Parameters:
    ///   - keys: those of the tables that exist at the recovery point.
    ///   - next: the first transaction after the recovery point; nil if there is none.
    /// - Returns: a line about the keys that were set to NULL, and one about the tables that lack rows, with the command that adds them.
    func cascadedTables(_ keys: [CascadeSearch.DeleteAction], _ request: RestoreRequest, before next: GTID?) -> [String] {
        let parents = script.repairs.filter { table, repair in
            table.mergesDeletedRows && !table.isCascaded && table.later?.hasDeletes != false && repair.rows?.count != 0
        }.map(\.table.name)
        let reached = CascadeSearch.reached(from: parents, by: keys)
        var lines: [String] = []
        if case let cleared = Set(keys.filter { $0.action == .setNull && reached.contains($0.parent) }.map(\.child)), !cleared.isEmpty {
            lines.append(
                "A DELETE also set foreign keys to NULL in \(Wording.list(cleared.map(\.plain))). The script does not change existing rows,"
                    + " so take those values from a restored copy of each table.")
        }
        let excluded = TableSelection(names: [], excluded: request.excluded)
        let children = reached.subtracting(parents).filter { child in
            !excluded.excludes(child)
                && !script.tables.contains { $0.name == child && ($0.isChanged || $0.isCascaded || request.tables.contains(child)) }
        }.sorted()
        guard !children.isEmpty else { return lines }
        return lines + [
            "A DELETE cascades from \(Wording.list(parents.map(\.plain))) to \(Wording.list(children.map(\.plain))), and this script does not"
                + " restore those rows. To include them, run this instead:",
            WiderCommand.text(request.arguments, adding: children, before: next),
        ]
    }
}
