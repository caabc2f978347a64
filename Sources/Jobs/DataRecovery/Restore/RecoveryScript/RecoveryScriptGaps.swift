import Common
import Job
import MySQLClient

/// What production will still lack after the script of a ``RecoveryScript``, or may get wrong. Each finding is a line for the user.
struct RecoveryScriptGaps {
    /// What a foreign key does to its child after a DELETE in its parent.
    struct DeleteAction {
        let child: TableName
        let parent: TableName
        let action: ForeignKey.Action
    }

    let script: RecoveryScript
    /// Nil without `--into`. A query that its user may not run gives no line.
    let production: MySQLSession?
    /// The name of each table's copy.
    let copies: [TableName: TableName]

    /// A line for each foreign key whose parents were deleted after the recovery point. The script does not check keys, and deletes no row.
    func orphans() -> [String] {
        let changed = script.tables.filter(\.isChanged)
        return changed.flatMap { table in
            table.restored.keys.filter { key in !changed.contains { $0.name == key.parent } }.compactMap { key in
                let pairs = zip(key.columns.map(SQLText.identifier), key.parentColumns.map(SQLText.identifier))
                let rows =
                    "FROM \(copy(of: table)) r WHERE \(pairs.map { "r.\($0.0) IS NOT NULL AND " }.joined())NOT EXISTS"
                    + " (SELECT 1 FROM \(key.parent.quoted) p WHERE \(pairs.map { "p.\($1) = r.\($0)" }.joined(separator: " AND ")))"
                guard let count = count(rows) else { return nil }
                return
                    "\(Wording.count(count, "restored row", "restored rows")) of \(table.name.plain) \(count == 1 ? "has" : "have") no parent in"
                    + " \(key.parent.plain) anymore (foreign key \(key.name)). The script keeps \(count == 1 ? "it" : "them")."
            }
        }
    }

    /// A line for each table whose rows are merged without some columns, because those were renamed or dropped after the accident.
    func unmergedColumns() -> [String] {
        script.tables.compactMap { table in
            guard case .merge = table.way, let present = table.present?.shape.parts.filter(\.isColumn).map(\.name) else { return nil }
            let gone = table.restored.columns.filter { !present.contains($0) && !table.lostColumns.contains($0) }
            guard !gone.isEmpty else { return nil }
            return
                "\(table.name.plain) no longer has \(Wording.list(gone)), so the script omits these values. If a column was renamed, add"
                + " it to the script's INSERT before you run it."
        }
    }

    /// Lines about the rows that get no value for a dropped column, or perhaps that of another row. Only a key connects them with the copy.
    func mismatchedRows() -> [String] {
        script.tables.flatMap { table -> [String] in
            guard let present = table.present, !table.lostColumns.isEmpty else { return [] }
            let shared = table.restored.shape.columns.filter { present.columns.contains($0.name) && !table.lostColumns.contains($0.name) }
            guard let key = table.restored.uniqueKeys.first(where: { Set($0).isSubset(of: shared.map(\.name)) }) else { return [] }
            let equal = key.map(SQLText.identifier).map { "p.\($0) = r.\($0)" }.joined(separator: " AND ")
            let (name, keyText) = (table.name.plain, key.joined(separator: ", "))
            var lines: [String] = []
            let unmatched = "FROM \(copy(of: table)) r WHERE NOT EXISTS (SELECT 1 FROM \(table.name.quoted) p WHERE \(equal))"
            if case .none = table.way, let count = count(unmatched) {
                lines.append(
                    "No row of \(name) matches the key (\(keyText)) of \(Wording.count(count, "restored row", "restored rows")). If a row's"
                        + " key was changed, the row gets no restored value. To list the unmatched rows: SELECT r.* \(unmatched);")
            }
            let same = shared.map { "CAST(p.\($0.quoted) AS BINARY) <=> CAST(r.\($0.quoted) AS BINARY)" }.joined(separator: " AND ")
            let changed = "FROM \(table.name.quoted) p JOIN \(copy(of: table)) r ON \(equal) WHERE NOT (\(same))"
            if let count = count(changed) {
                lines.append(
                    "\(Wording.count(count, "row", "rows")) of \(name) \(count == 1 ? "has" : "have") changed since the recovery point."
                        + " If a new row reuses the key (\(keyText)) of a deleted row, the script writes the deleted row's values into it."
                        + " Check the changed rows first: SELECT p.*, r.* \(changed);")
            }
            return lines
        }
    }

    /// The tables that a DELETE may have changed together with a merged one. Before MySQL 9.6, the log does not show that. A DROP or
    /// TRUNCATE does not cascade.
    ///
    /// - Parameters:
    ///   - keys: those of the tables that exist at the recovery point.
    ///   - next: the first transaction after the recovery point; nil if there is none.
    /// - Returns: a line about the keys that were set to NULL, and one about the tables that lack rows, with the command that adds them.
    func cascadedTables(_ keys: [DeleteAction], _ request: RestoreRequest, before next: GTID?) -> [String] {
        let parents = script.tables.filter(\.mergesDeletedRows).map(\.name)
        var reached = Set(parents)
        while let key = keys.first(where: { $0.action == .cascade && reached.contains($0.parent) && !reached.contains($0.child) }) {
            reached.insert(key.child)
        }
        var lines: [String] = []
        if case let cleared = Set(keys.filter { $0.action == .setNull && reached.contains($0.parent) }.map(\.child)), !cleared.isEmpty {
            lines.append(
                "A DELETE also set foreign keys to NULL in \(Wording.list(cleared.map(\.plain))). The script does not change existing rows,"
                    + " so take those values from a restored copy of each table.")
        }
        let excluded = TableSelection(names: [], excluded: request.excluded)
        let children = reached.subtracting(parents).filter { child in
            !excluded.excludes(child) && !script.tables.contains { $0.name == child && ($0.isChanged || request.tables.contains(child)) }
        }.sorted()
        guard !children.isEmpty else { return lines }
        return lines + [
            "A DELETE cascades from \(Wording.list(parents.map(\.plain))) to \(Wording.list(children.map(\.plain))), and this script does not"
                + " restore those rows. To include them, run this instead:",
            WiderCommand.text(request.arguments, adding: children, before: next),
        ]
    }

    private func copy(of table: TableReturn) -> String { (copies[table.name] ?? table.name).quoted }

    /// Nil for 0.
    ///
    /// - Parameter rows: the clauses from FROM on.
    private func count(_ rows: String) -> UInt64? {
        (try? production?.value("SELECT COUNT(*) \(rows)")).flatMap { UInt64($0) }.flatMap { $0 == 0 ? nil : $0 }
    }
}
