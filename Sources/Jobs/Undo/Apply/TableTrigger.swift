import Common
import MySQLClient

/// What a repair does about triggers: the value of `--triggers`.
package enum TriggerRule: String, CaseIterable, Sendable {
    /// None fires. The rows that they have inserted into an audit trail stay, and their other changes are undone.
    case keep
    /// None fires, and all their changes are undone.
    case undo
    /// They fire for the repair, and all their earlier changes stay.
    case fire
}

/// A trigger on the target, with the tables that its text names.
struct TableTrigger {
    let name: String
    /// INSERT, UPDATE or DELETE.
    let event: String
    /// In lower case.
    private(set) var inserted: Set<TableName> = []
    private(set) var written: Set<TableName> = []
    /// Whether it may write to other tables through a procedure.
    let callsProcedure: Bool

    init(name: String, event: String, body: String, in database: String) {
        (self.name, self.event) = (name, event)
        let text = body.lowercased()
        callsProcedure = text.contains(/\bcall\b/.wordBoundaryKind(.simple))
        let change =
            #/\b(insert|replace|update|delete)(?:\s+(?:low_priority|quick|ignore|into|from)\b)*\s*(`[^`]+`|\b[\w$]+)(?:\s*\.\s*(`[^`]+`|[\w$]+))?/#
        for match in text.matches(of: change.wordBoundaryKind(.simple)) {
            let names = [match.2, match.3].compactMap { $0.map { String($0.filter { $0 != "`" }) } }
            let table = TableName(database: names.count > 1 ? names[0] : database.lowercased(), table: names[names.count - 1])
            written.insert(table)
            if match.1 == "insert" || match.1 == "replace" { inserted.insert(table) }
        }
    }

    /// Asks the target.
    static func all(of table: TableName, on target: Target) throws(ToolError) -> [TableTrigger] {
        try target.session.rows(
            "SELECT TRIGGER_NAME, EVENT_MANIPULATION, ACTION_STATEMENT FROM information_schema.TRIGGERS WHERE "
                + "EVENT_OBJECT_SCHEMA=\(SQLText.quoted(table.database)) AND EVENT_OBJECT_TABLE=\(SQLText.quoted(table.table))"
        ).map { TableTrigger(name: $0[0], event: $0[1], body: $0[2], in: table.database) }
    }

    /// The first word of the statement that undoes a change which fires it.
    var undoingStatement: String { ["INSERT": "DELETE", "DELETE": "INSERT"][event] ?? event }

    /// The table into which an online schema change copies rows with this trigger; nil for other triggers.
    var copy: TableName? { written.filter { ShadowName.isOfTool($0.table) }.min() }
}
