import Common
import Job
import MySQLClient

/// Decides which restored rows of a table the script inserts, and finds those that stay out.
struct RowReturn {
    /// Nil if the script inserts none.
    private(set) var merge: RowMerge?
    /// Finds out directly after the INSERT whether keys were taken since the command.
    private(set) var check: ScriptGuard?
    private(set) var guards: [ScriptGuard] = []
    private(set) var shortfalls: [String] = []
    /// Whether a restored child row could refer to a row that is not its parent, or to none.
    private(set) var endangersChildren: Bool = false
    /// The number of rows to insert; nil if it is not known.
    private(set) var count: UInt64?
    /// The foreign keys whose parents each inserted row has.
    private(set) var checkedKeys: [ForeignKeyClause] = []

    private let table: TableReturn
    private let servers: ScriptServers

    /// - Parameter parents: the decisions for the other tables that it refers to, and whose rows are merged.
    init(of table: TableReturn, partitions: [String], from copy: TableName, parents: [TableName: RowReturn], _ servers: ScriptServers)
        throws(ToolError)
    {
        (self.table, self.servers) = (table, servers)
        guard let present = table.present else { return }
        if let reason = try obstacle(parents: parents, present) {
            (shortfalls, endangersChildren) = (["The script inserts no rows into \(table.name.plain): \(reason)"], true)
            return
        }
        merge = RowMerge(
            table.columnPairs, of: copy, into: table.name, keys: present.uniqueKeys, keyCount: present.shape.uniqueKeyCount,
            partitions: partitions)
        if table.mergesDeletedRows {
            keepFutureDeletes()
            keepLaterDeletes(parents: parents, present)
        }
        guard let merge else { return }
        let restoredCount = servers.count(restored: merge.from.replacing(copy.quoted, with: table.name.quoted))
        count = table.isKnown ? servers.count(merge.free) : table.mergesDeletedRows ? nil : restoredCount
        if count == nil, table.isKnown { refuseUncompared() } else { findConflicts(merge) }
        guard self.merge != nil else { return }
        if merge.isTaken == nil { preventRepetition(merge, restoredCount: restoredCount ?? 0) }
        // The rows of such a child are counted before their parents are back.
        if checkedKeys.contains(where: { parents[$0.parent] != nil }) { count = nil }
        if let count, count > 0 {
            check = ScriptGuard(
                condition: "ROW_COUNT() < \(count)",
                reason:
                    "Some rows of \(table.name.plain) are not restored, because their keys are taken. Run kingbus-ctl restore again, with --into"
            )
        }
        if parents.values.contains(where: { $0.check != nil }) { self.merge?.conditions.append("\(ScriptGuard.variable) IS NULL") }
    }

    /// A query that has failed must not count as one that has found no conflict.
    private mutating func refuseUncompared() {
        (merge, count, endangersChildren) = (nil, nil, true)
        shortfalls.append("The script inserts no rows into \(table.name.plain): \(ScriptServers.failedComparison)")
    }

    /// Why no row can be inserted correctly, with the way on.
    private func obstacle(parents: [TableName: RowReturn], _ present: DefinedTable) throws(ToolError) -> String? {
        if case let unsure = parents.filter(\.value.endangersChildren).keys, !unsure.isEmpty {
            return "rows of its parent \(Wording.list(unsure.map(\.plain))) stay out, so its rows could refer to the wrong parents."
                + " Resolve that, and run the command again."
        }
        if table.isCascaded, table.later?.isEmptied == true {
            return "it was emptied or replaced after the incident. If you need the rows, specify that table in the command."
        }
        if table.mergesDeletedRows, table.hasUnknownDeletes {
            return "other connections may have deleted rows after the incident, and the cluster log does not show which. Undo only the"
                + " incident with flashback, or restore all deleted rows with --until."
        }
        if case let gone = table.unexplainedColumns, !gone.isEmpty {
            return "it no longer has \(Wording.list(gone)), and the cluster log does not show why. Insert the rows from the copy yourself."
        }
        let unfit = try table.unfitColumns(among: table.restored.columns, servers.source)
        return unfit.isEmpty ? nil : TableReturn.advice(unfit: unfit)
    }

    /// The copy also has the rows that the application deletes between the command and the script. These must not come back.
    private mutating func keepFutureDeletes() {
        guard let free = merge?.free, let key = table.matchingKey else { return }
        let values = table.restored.shape.columns.filter { key.contains($0.name) }.map { column -> (value: String, literal: String) in
            let value = "r.\(column.quoted)"
            let bytes = ValueProbe.bytes(of: value, type: table.restored.shape.type(of: column.name) ?? "")
            return column.kind == .number ? (value, value) : (bytes, "QUOTE(\(bytes))")
        }
        let query =
            "SELECT CONCAT('(', \(values.map(\.literal).joined(separator: ", ',', ")), ')') \(free) LIMIT \(RowHistory.maxListedKeys + 1)"
        guard let keys = try? servers.production?.rows(query).map({ $0[0] }) else {
            if let rows = table.later?.rows, !rows.hasCascade, rows.vacated.count <= RowHistory.maxListedKeys {
                merge?.conditions.append(rows.isAmong(rows.vacated))
            }
            return
        }
        if keys.count <= RowHistory.maxListedKeys, !keys.contains(where: { $0.isEmpty || $0.contains("NULL") }) {
            let list = "(\(values.map(\.value).joined(separator: ", "))) IN (\(keys.joined(separator: ",")))"
            merge?.conditions.append(keys.isEmpty ? "FALSE" : list)
        } else if let count = servers.count(free) {
            guards.append(
                ScriptGuard(
                    condition: "(SELECT COUNT(*) \(free)) > \(count)",
                    reason:
                        "Nothing was changed: more rows of \(table.name.plain) were deleted. Stop the deletes, and run kingbus-ctl restore again"
                ))
        }
    }

    /// A row that the application has deleted on purpose, directly or by a cascade, must not come back with those of the incident.
    private mutating func keepLaterDeletes(parents: [TableName: RowReturn], _ present: DefinedTable) {
        if let rows = table.later?.rows, !rows.deletedByOthers.isEmpty {
            let count = rows.deletedByOthers.count
            guard count <= RowHistory.maxListedKeys else {
                (merge, endangersChildren) = (nil, true)
                return shortfalls.append(
                    "The script inserts no rows into \(table.name.plain): other connections have deleted more than"
                        + " \(RowHistory.maxListedKeys) rows since the incident. Undo only the incident with flashback, or restore all"
                        + " deleted rows with --until.")
            }
            merge?.conditions.append("(\(rows.isAmong(rows.deletedByOthers))) IS NOT TRUE")
            shortfalls.append(
                "Other connections have deleted \(Wording.count(UInt64(count), "row", "rows")) of \(table.name.plain) after the incident, and"
                    + " the script does not restore these. If they belong to the incident, specify --until instead of --before.")
        }
        for key in present.keys
        where key.onDelete == .cascade && key.parent != table.name && (table.isCascaded || parents[key.parent] != nil) {
            let columns = key.columns.compactMap { name in table.columnPairs.first { $0.target == name }?.source }.map(SQLText.identifier)
            guard columns.count == key.columns.count else { continue }
            checkedKeys.append(key)
            let alias = "q\(checkedKeys.count)"
            let equal = zip(key.parentColumns, columns).map { "\(alias).\(SQLText.identifier($0)) = r.\($1)" }.joined(separator: " AND ")
            merge?.conditions.append(
                "(\(columns.map { "r.\($0) IS NULL OR " }.joined())EXISTS (SELECT 1 FROM \(key.parent.quoted) \(alias) WHERE \(equal)))")
            merge?.locks.append("\(key.parent.quoted) \(alias) READ")
        }
    }

    /// A restored row whose key is taken is no conflict if the existing row is the same one: it is equal, or it was never deleted.
    private mutating func findConflicts(_ merge: RowMerge) {
        guard let isTaken = merge.isTaken else { return }
        let (name, history) = (table.name.plain, table.mergesDeletedRows ? table.later?.rows : nil)
        let key = table.matchingKey.map { [table.matching($0)] } ?? []
        let equal = table.isSameRow
        func conflicts(unless same: String) -> String {
            "\(merge.from) WHERE (\(isTaken)) AND NOT EXISTS (SELECT 1 FROM \(table.name.quoted) p WHERE \((key + [same]).joined(separator: " AND ")))"
        }
        let reused = history.flatMap {
            $0.key == table.matchingKey && $0.reused.count <= RowHistory.maxListedKeys ? $0.isAmong($0.reused) : nil
        }
        let rows = conflicts(unless: reused.map { "((\($0)) IS NOT TRUE OR \(equal))" } ?? equal)
        let known =
            table.isKnown ? servers.count(rows) : reused.flatMap { servers.count(restored: "FROM \(table.name.quoted) r WHERE \($0)") }
        guard known != nil || !table.isKnown else { return refuseUncompared() }
        if let known, known > 0 {
            endangersChildren = true
            shortfalls.append(
                "\(Wording.count(known, "restored row", "restored rows")) of \(name) \(known == 1 ? "stays" : "stay") out, because a different"
                    + " row has the same key. If both rows are valid, give the one in production a new key, and run the command again. To list the restored ones: SELECT r.* \(rows);"
            )
        }
        guard table.mergesDeletedRows, let later = table.later else { return }
        // Without a DELETE, the user has asked for nothing but the former values.
        let isUpdated = later.isUpdatedByIncident || !later.hasDeletes && !table.isCascaded && history?.updatedColumns.isEmpty == false
        if isUpdated, !table.isKnown || servers.count(conflicts(unless: equal)) != 0 {
            shortfalls.append(
                "The incident has updated rows of \(name), and the script changes no existing row. Undo the UPDATE with flashback --repair,"
                    + " or take the former values from the copy.")
        }
    }

    /// Without a unique key, a second run would insert each row again.
    private mutating func preventRepetition(_ merge: RowMerge, restoredCount: UInt64) {
        let presentCount = servers.count("FROM \(table.name.quoted)") ?? 0
        let hasRow =
            "EXISTS (SELECT 1 FROM (SELECT * \(merge.from) LIMIT 1) r JOIN \(table.name.quoted) p ON \(table.sameValues(in: table.restored.columns)))"
        guard presentCount < restoredCount || servers.count("FROM DUAL WHERE \(hasRow)") != 1 else {
            (self.merge, count) = (nil, nil)
            return shortfalls.append(
                "The script inserts no rows into \(table.name.plain): it has no unique key, and seems to have the restored rows already. If"
                    + " it does not, insert them from the copy.")
        }
        guards.append(
            ScriptGuard(
                condition: "(SELECT COUNT(*) FROM \(table.name.quoted)) >= \(presentCount + restoredCount) AND \(hasRow)",
                reason: "Nothing was changed: \(table.name.plain) already has the restored rows"))
    }
}

/// The servers that the command asks while it writes the recovery script.
struct ScriptServers {
    /// The rest of a sentence if production has a table, and ``count(_:)`` gives no result for it.
    static let failedComparison: String =
        "the query that compares it with its copy has failed. Check that the account can read it and its parents, and run the command again."

    /// Has the restored tables under their own names.
    let source: MySQLSession
    /// Has the present tables and the copies; nil without `--into`.
    let production: MySQLSession?

    /// The number of rows in production; nil if it cannot be asked, or refuses the query.
    ///
    /// - Parameter rows: the clauses from FROM on.
    func count(_ rows: String) -> UInt64? { (try? production?.value("SELECT COUNT(*) \(rows)")).flatMap { UInt64($0) } }

    /// The same for the restored tables.
    func count(restored rows: String) -> UInt64? { (try? source.value("SELECT COUNT(*) \(rows)")).flatMap { UInt64($0) } }
}
