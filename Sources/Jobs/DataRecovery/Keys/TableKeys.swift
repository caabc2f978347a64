import Common
import MySQLClient

/// The columns and keys of a table on the restored server. The log has them only with `binlog_row_metadata=FULL`, and no foreign keys.
struct TableKeys {
    /// A foreign key that refers to the table.
    struct Child: Hashable {
        var table: TableName
        /// The positions of its columns in the child, from 0; empty if they are not known.
        var columns: [Int] = []
        /// The positions of the columns that it refers to; empty if they are not known.
        var parentColumns: [Int] = []
        var onDelete: ForeignKey.Action
        var onUpdate: ForeignKey.Action
    }

    /// The names in lower case, in their order; empty if the server does not have the table.
    var columns: [String] = []
    /// The positions of the primary key's columns, from 0.
    var primaryKey: [Int] = []
    var children: [Child] = []
}

extension TableKeys {
    /// Queries the server.
    ///
    /// - Parameter keys: the foreign keys that refer to the table.
    init(of table: TableName, referencedBy keys: [ServerForeignKey], on mysql: MySQLSession) throws(ToolError) {
        func columns(of table: TableName) throws(ToolError) -> [[String]] {
            try mysql.rows(
                "SELECT LOWER(column_name), column_key FROM information_schema.columns WHERE table_schema = \(SQLText.quoted(table.database))"
                    + " AND table_name = \(SQLText.quoted(table.table)) ORDER BY ordinal_position")
        }
        let own = try columns(of: table)
        self.init(columns: own.map { $0[0] }, primaryKey: own.indices.filter { own[$0][1] == "PRI" })
        for key in keys {
            let names = try columns(of: key.child).map { $0[0] }
            let parts = try mysql.rows(
                "SELECT LOWER(column_name), LOWER(referenced_column_name) FROM information_schema.key_column_usage"
                    + " WHERE table_schema = \(SQLText.quoted(key.child.database)) AND table_name = \(SQLText.quoted(key.child.table))"
                    + " AND constraint_name = \(SQLText.quoted(key.name)) AND referenced_column_name IS NOT NULL ORDER BY ordinal_position")
            children.append(
                Child(
                    table: key.child, columns: parts.compactMap { names.firstIndex(of: $0[0]) },
                    parentColumns: parts.compactMap { self.columns.firstIndex(of: $0[1]) }, onDelete: key.onDelete, onUpdate: key.onUpdate))
        }
    }
}
