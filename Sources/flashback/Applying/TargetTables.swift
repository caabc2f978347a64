import Common
import MySQLWire

/// Checks whether changes can be undone in the target's tables.
struct TargetTables {
    /// Why changes cannot be undone; one line for each table.
    private(set) var obstacles: [String] = []
    /// The statements that would fire a trigger, for each table with such statements.
    private(set) var triggered: [TableName: Set<String>] = [:]

    /// Queries the target.
    ///
    /// - Parameters:
    ///   - tables: With the names of their columns in the binlog.
    ///   - changes: Whether they are changed, and not only read.
    init(_ tables: [TableName: Set<String>], on target: Target, changes: Bool) throws(ToolError) {
        for (name, columns) in tables.sorted(by: { $0.key < $1.key }) {
            if let reason = try Self.obstacle(name, columns, on: target, changes: changes) {
                obstacles.append("\(name.quoted) \(reason.text)\(reason.advice)")
            } else if changes, let trigger = try Self.triggers(of: name, on: target).first {
                obstacles.append(
                    "\(name.quoted) has triggers there (`\(trigger.name)`), which would fire again, although the rows already hold their "
                        + "effects: --output binlog does not fire them")
            }
        }
    }

    /// Queries the target for a ``Rewind``. Triggers are not obstacles then; see ``triggered``.
    init(avoidingTriggersIn survey: Survey, on target: Target) throws(ToolError) {
        for (name, columns) in survey.tables.sorted(by: { $0.key < $1.key }) {
            if let reason = try Self.obstacle(name, columns, on: target, changes: true) {
                obstacles.append("\(name.quoted) \(reason.text)")
            }
            let firing = survey.statements[name, default: []].intersection(try Self.triggers(of: name, on: target).map(\.statement))
            if !firing.isEmpty { triggered[name] = firing }
        }
    }

    private static func obstacle(
        _ name: TableName, _ columns: Set<String>, on target: Target, changes: Bool
    ) throws(ToolError) -> (text: String, advice: String)? {
        let isNamed = "TABLE_SCHEMA=\(Target.quoted(name.database)) AND TABLE_NAME=\(Target.quoted(name.table))"
        let table = try target.query(
            "SELECT t.TABLE_TYPE, t.ENGINE, e.TRANSACTIONS FROM information_schema.TABLES t LEFT JOIN information_schema.ENGINES e "
                + "ON e.ENGINE=t.ENGINE WHERE \(isNamed)")
        guard let type = table.text(row: 0, column: 0) else { return ("does not exist there, or the user may not see it", "") }
        guard type == "BASE TABLE" else { return ("is not an ordinary table there (\(type))", "") }
        let engine = table.text(row: 0, column: 1) ?? "unknown"
        guard !changes || table.text(row: 0, column: 2) == "YES" else {
            return ("is a table of \(engine), which cannot roll changes back", ": undo its changes with the output of --output")
        }
        let found = try target.query("SELECT COLUMN_NAME FROM information_schema.COLUMNS WHERE \(isNamed)")
        let names = found.rows.indices.map { found.text(row: $0, column: 0) ?? "" }
        return columns.subtracting(names).min().map { ("does not have the column `\($0)` there", "") }
    }

    /// The triggers of a table that the user may see, each with the statement that fires it.
    private static func triggers(of name: TableName, on target: Target) throws(ToolError) -> [(name: String, statement: String)] {
        let found = try target.query(
            "SELECT TRIGGER_NAME, EVENT_MANIPULATION FROM information_schema.TRIGGERS WHERE "
                + "EVENT_OBJECT_SCHEMA=\(Target.quoted(name.database)) AND EVENT_OBJECT_TABLE=\(Target.quoted(name.table)) ORDER BY TRIGGER_NAME"
        )
        return found.rows.indices.map { (found.text(row: $0, column: 0) ?? "", found.text(row: $0, column: 1) ?? "") }
    }
}
