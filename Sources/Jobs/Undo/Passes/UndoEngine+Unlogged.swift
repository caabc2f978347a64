import BinlogInput
import Common
import MySQLWire

extension UndoEngine {
    /// An ALTER TABLE that is in no binlog.
    struct UnloggedStatement {
        let table: TableName
        let addedColumns: [String]
        let text: String
    }

    /// Refuses to restore rows without `--use-defaults` if such a statement has added a column. Its default may have been changed since.
    func checkDefaults(of statements: [UnloggedStatement], _ plan: Plan, _ verdict: inout Verdict) throws(ToolError) {
        guard mode.isOnline, !usesDefaults, verdict.outcome == .reversible, let input = plan.inputs.first else { return }
        let undoing = try summary(plan).statements
        for statement in statements where undoing[statement.table]?.contains("INSERT") == true {
            guard let column = statement.addedColumns.first else { continue }
            let reason =
                "`\(column)` of \(statement.table.quoted) was added by a statement that is in no binlog, so its value for the restored "
                + "rows is unknown; add --use-defaults to give them the current default"
            verdict.add(Verdict.Blocker(file: input.path, position: startPosition, reason: reason))
        }
    }

    /// The ALTER TABLE statements that lead from `--old-schema` to the target's tables, for tables that are refused and that no statement of the
    /// binlog has changed. They were altered with `sql_log_bin=0`.
    func unloggedStatements(for verdict: Verdict) throws(ToolError) -> [UnloggedStatement] {
        guard let server, let schema, verdict.outcome != .reversible else { return [] }
        var statements: [UnloggedStatement] = []
        for change in schema.unloggedChanges {
            let table = change.today
            let name = TableName(database: table.database, table: table.name)
            guard verdict.needsSchema(for: name) else { continue }
            let lines = (try server.query("SHOW CREATE TABLE \(name.quoted)").text(row: 0, column: 1) ?? "").split(separator: "\n")
            try server.query("COMMIT")
            var edits = change.dropped.map { "DROP \(SQLText.identifier($0))" }
            for (index, column) in table.columns.enumerated() where change.added.contains(column.name) {
                // It is not known at which time the rows got such a default.
                guard let line = lines.first(where: { $0.hasPrefix("  \(SQLText.identifier(column.name)) ") }),
                    !line.uppercased().contains("DEFAULT CURRENT_TIMESTAMP")
                else { continue }
                let place = index == 0 ? "FIRST" : "AFTER \(SQLText.identifier(table.columns[index - 1].name))"
                edits.append("ADD \(line.dropFirst(2).dropLast(line.hasSuffix(",") ? 1 : 0)) \(place)")
            }
            guard edits.count == change.added.count + change.dropped.count else { continue }
            let text = "ALTER TABLE \(name.quoted) \(edits.joined(separator: ", "))"
            statements.append(UnloggedStatement(table: name, addedColumns: change.added, text: text))
        }
        return statements.sorted { $0.text < $1.text }
    }
}
