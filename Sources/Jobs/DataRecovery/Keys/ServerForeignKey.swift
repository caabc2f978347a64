import Common
import MySQLClient

/// A foreign key of a server.
struct ServerForeignKey: Hashable {
    let name: String
    let child: TableName
    let parent: TableName
    /// Whether a change of the parent deletes or changes rows of the child.
    let cascades: Bool
    let onDelete: ForeignKey.Action
    var onUpdate: ForeignKey.Action = .restrict
    /// Its definition, if that was read.
    var clause: String?

    /// All keys that the session may see.
    static func all(in session: MySQLSession) throws(ToolError) -> [ServerForeignKey] {
        try session.rows(
            "SELECT constraint_name, constraint_schema, table_name, unique_constraint_schema, referenced_table_name, update_rule, delete_rule"
                + " FROM information_schema.referential_constraints"
        ).map { row in
            ServerForeignKey(
                name: row[0], child: TableName(database: row[1], table: row[2]), parent: TableName(database: row[3], table: row[4]),
                cascades: row[5...].contains { $0 == "CASCADE" || $0.hasPrefix("SET") },
                onDelete: ForeignKey.Action(rawValue: row[6]) ?? .restrict, onUpdate: ForeignKey.Action(rawValue: row[5]) ?? .restrict)
        }
    }
}
