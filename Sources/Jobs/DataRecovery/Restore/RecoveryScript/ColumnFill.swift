import Common
import Job
import MySQLClient

/// The statements that give the rows of a table their values of dropped columns back, with the table as `p` and its copy as `r`.
///
/// A row gets a value only if it is the restored row, and if nobody has written that value since. The log shows both up to now. For the time
/// until the script runs, a row must still be equal in the columns that nobody has updated, and must still have the column's initial value.
struct ColumnFill {
    private(set) var statements: [String] = []
    /// Finds the rows that have changed since the command, and so got no value.
    private(set) var check: ScriptGuard?
    private(set) var shortfalls: [String] = []
    /// Whether production has rows that get no values. They may break a unique key or a check.
    private(set) var leavesRows: Bool = true

    private let table: TableReturn
    private let servers: ScriptServers

    /// - Parameter columns: the restored columns that get their values back.
    init(_ columns: [String], of table: TableReturn, from copy: TableName, _ servers: ScriptServers) throws(ToolError) {
        (self.table, self.servers) = (table, servers)
        // After a TRUNCATE, no row is a restored one.
        guard !columns.isEmpty, table.later?.isTruncated != true else { return }
        guard let key = table.matchingKey else {
            shortfalls = [
                "The script restores no values of \(Wording.list(columns)): no unique key identifies the rows of \(table.name.plain)."
            ]
            return
        }
        let history = table.later?.rows.flatMap { $0.key == key && $0.staleKeys != nil ? $0 : nil }
        let foreign = history?.staleKeys ?? []
        let tables = "\(table.name.quoted) p JOIN \(copy.quoted) r ON \(table.matching(key))"
        let isOwn = history.flatMap { foreign.isEmpty ? nil : "NOT \($0.isAmong(foreign))" } ?? "TRUE"
        // A cascade changes a foreign key without a row event.
        let volatile = history.map { $0.updatedColumns.union(table.restored.keys.filter(\.cascades).flatMap(\.columns)) } ?? []
        let isSame = table.sameValues(in: table.restored.columns.filter { !volatile.contains($0) })
        for column in columns { try fill(column, in: tables, where: [isOwn, isSame].filter { $0 != "TRUE" }, history) }

        let changed = "FROM \(tables) WHERE \(isOwn) AND NOT (\(isSame))"
        guard let count = servers.count(changed) ?? (table.isKnown ? nil : 0) else {
            statements = []
            shortfalls.append("The script restores no values of \(table.name.plain): \(ScriptServers.failedComparison)")
            return
        }
        check = ScriptGuard(
            condition: "(SELECT COUNT(*) \(changed)) > \(count)",
            reason:
                "Some rows of \(table.name.plain) have changed meanwhile, and have no restored values yet. Run kingbus-ctl restore again")
        if count > 0 {
            shortfalls.append(
                "\(Wording.count(count, "row", "rows")) of \(table.name.plain) \(count == 1 ? "gets" : "get") no restored values: the cluster"
                    + " log does not show whether a row was updated, or its key was reused. To list them: SELECT p.*, r.* \(changed);")
        }
        findUnmatchedRows(key, in: copy, history)
        let others =
            "FROM \(table.name.quoted) p WHERE NOT EXISTS (SELECT 1 FROM \(copy.quoted) r WHERE \(table.matching(key)) AND \(isOwn))"
        leavesRows = !shortfalls.isEmpty || table.isKnown && servers.count(others) != 0
    }

    private mutating func fill(_ column: String, in tables: String, where conditions: [String], _ history: RowHistory?) throws(ToolError) {
        guard let present = table.present else { return }
        let readded = table.presentName(of: column)
        let (target, type) = (
            "p.\(SQLText.identifier(readded ?? column))", readded.flatMap(present.shape.type) ?? table.restored.shape.type(of: column) ?? ""
        )
        let definition = readded == nil ? table.restored.shape.definition(of: column) : table.later?.lineage.column(from: column)?.addedAs
        let probe = ValueProbe(of: table.restored.shape, in: servers.source, for: present.shape)
        var initial = try definition.flatMap { text throws(ToolError) in try probe.initialValue(of: text, type: type) }
        var conditions = conditions
        let bytes = ValueProbe.bytes(of: target, type: type)
        if readded != nil {
            // Only a written row can have another value. Otherwise a setting of the session has influenced the ALTER TABLE.
            if let value = initial, let history {
                let others = "FROM \(tables) WHERE \((conditions + ["NOT \(bytes) <=> \(value)"]).joined(separator: " AND "))"
                let all = servers.count("FROM \(tables) WHERE \((["TRUE"] + conditions).joined(separator: " AND "))") ?? 0
                if all > history.written[column]?.count ?? 0, servers.count(others) ?? 0 >= all { initial = nil }
            }
            let kept = (initial == nil ? history?.written[column] : history?.rewritten[column]) ?? []
            if let history, !kept.isEmpty { conditions.append("NOT \(history.isAmong(kept))") }
            if initial == nil, history != nil, definition != nil, kept.count <= RowHistory.maxListedKeys {
                // The rows that nobody has written show a default such as the time of the ALTER TABLE.
                let query =
                    "SELECT DISTINCT QUOTE(\(bytes)) FROM \(tables) WHERE \((["TRUE"] + conditions).joined(separator: " AND ")) LIMIT 2"
                let values = try? servers.production?.rows(query)
                if values?.isEmpty == true { return }
                initial = values?.count == 1 ? values?[0][0] : nil
            }
            guard initial != nil, kept.count <= RowHistory.maxListedKeys else {
                return shortfalls.append(
                    "The script restores no values of \(table.name.plain).\(column): the column was added again, and its default cannot be"
                        + " distinguished from later writes. Take the values that you need from the copy.")
            }
        }
        if let initial { conditions.append("\(bytes) <=> \(initial)") }
        // Otherwise MySQL would give these the time of the repair.
        let parts = present.shape.parts + table.restored.shape.parts.filter { table.addedColumns.contains($0.name) }
        let stamps = Set(
            parts.filter { $0.isColumn && $0.text.contains("ON UPDATE CURRENT_TIMESTAMP") }.map { "p.\(SQLText.identifier($0.name))" })
        let values = ["\(target) = r.\(SQLText.identifier(column))"] + stamps.subtracting([target]).sorted().map { "\($0) = \($0)" }
        statements.append(
            "UPDATE \(tables) SET \(values.joined(separator: ", "))"
                + (conditions.isEmpty ? "" : " WHERE \(conditions.joined(separator: " AND "))"))
    }

    /// A row that was deleted needs no value. One that has got another key, or has NULL in it, gets none.
    private mutating func findUnmatchedRows(_ key: [String], in copy: TableName, _ history: RowHistory?) {
        let followsParent = table.restored.keys.contains {
            $0.text.contains("ON UPDATE CASCADE") && $0.columns.contains(where: key.contains)
        }
        let (rows, count): (String, UInt64?)
        if let history, !followsParent, history.moved.count <= RowHistory.maxListedKeys {
            let condition = key.map { "r.\(SQLText.identifier($0)) IS NULL OR " }.joined() + history.isAmong(history.moved)
            (rows, count) = (
                "FROM \(copy.quoted) r WHERE \(condition)", servers.count(restored: "FROM \(table.name.quoted) r WHERE \(condition)")
            )
        } else {
            rows = "FROM \(copy.quoted) r WHERE NOT EXISTS (SELECT 1 FROM \(table.name.quoted) p WHERE \(table.matching(key)))"
            count = table.way == .none ? servers.count(rows) : nil
        }
        guard let count, count > 0 else { return }
        shortfalls.append(
            "No row of \(table.name.plain) matches the key (\(key.joined(separator: ", "))) of \(Wording.count(count, "restored row", "restored rows"))."
                + " A row whose key was changed gets no restored value. To list the unmatched rows: SELECT r.* \(rows);")
    }
}
