import Common
import MySQLClient

/// A table's definition with all that is tied to it.
struct DefinedTable {
    struct Trigger {
        let name: String
        /// `INSERT`, `UPDATE` or `DELETE`.
        let event: String
        /// See ``StoredObjects/creating(_:_:in:)``.
        let creating: [String]
    }

    let shape: TableShape
    var keys: [ForeignKeyClause]
    /// In the order in which they run.
    var triggers: [Trigger] = []
    /// See ``TableShape/uniqueKeys(of:in:)``.
    let uniqueKeys: [[String]]
    /// Columns of ``shape`` that the table does not have any more.
    var droppedColumns: Set<String> = []

    var name: TableName { shape.name }

    /// The names of its stored columns.
    var columns: [String] { shape.columns.map(\.name).filter { !droppedColumns.contains($0) } }

    init(_ shape: TableShape, in session: MySQLSession) throws(ToolError) {
        (self.shape, keys, uniqueKeys) = (shape, shape.keys, try TableShape.uniqueKeys(of: shape.name, in: session))
        let objects = StoredObjects(in: session)
        for (name, event) in try objects.triggers(of: shape.name) {
            triggers.append(Trigger(name: name, event: event, creating: try objects.creating(.trigger, name, in: shape.name.database)))
        }
    }

    /// The statements that give a table with its name these foreign keys.
    func adding(_ keys: [ForeignKeyClause]) -> [String] { altering(keys.map { "ADD \($0.text)" }) }

    /// The clauses that keep the indexes of foreign keys which are added again. MySQL would build those that it has made itself again,
    /// under other names. It does not after a RENAME.
    func keepingIndexes(of keys: [ForeignKeyClause]) -> [String] {
        let lists = keys.map { " (\($0.columns.map(SQLText.identifier).joined(separator: ",")))" }
        return shape.parts.filter { $0.text.hasPrefix("KEY ") && lists.contains(where: $0.text.hasSuffix) }
            .map { SQLText.identifier($0.name) }.map { "RENAME INDEX \($0) TO \($0)" }
    }

    /// An ALTER TABLE with these clauses; none without them.
    func altering(_ clauses: [String]) -> [String] {
        clauses.isEmpty ? [] : ["ALTER TABLE \(name.quoted) \(clauses.joined(separator: ", "))"]
    }

    func dropping(_ triggers: [Trigger]) -> [String] {
        triggers.map { "DROP TRIGGER IF EXISTS \(TableName(database: name.database, table: $0.name).quoted)" }
    }
}
