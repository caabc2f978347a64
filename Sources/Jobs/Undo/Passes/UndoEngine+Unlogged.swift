import BinlogInput
import Common
import MySQLWire

extension UndoEngine {
    /// The ALTER TABLE statements that lead from `--old-schema` to the target's tables, for tables that are refused and that no statement of the
    /// binlog has changed. They were altered with `sql_log_bin=0`.
    func unloggedStatements(for verdict: Verdict) throws(ToolError) -> [String] {
        guard let server, let schema, verdict.outcome != .reversible else { return [] }
        var statements: [String] = []
        for change in schema.unloggedChanges {
            let table = change.today
            guard verdict.needsSchema(for: TableName(database: table.database, table: table.name)) else { continue }
            let name = TableName(database: table.database, table: table.name).quoted
            let lines = (try server.query("SHOW CREATE TABLE \(name)").text(row: 0, column: 1) ?? "").split(separator: "\n")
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
            statements.append("ALTER TABLE \(name) \(edits.joined(separator: ", "))")
        }
        return statements.sorted()
    }
}
