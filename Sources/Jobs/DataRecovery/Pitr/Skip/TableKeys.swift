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
    init(of table: TableName, on mysql: MySQLSession) throws(ToolError) {
        func columns(of table: TableName) throws(ToolError) -> [[String]] {
            try mysql.rows(
                "SELECT LOWER(column_name), column_key FROM information_schema.columns WHERE table_schema = \(SQLText.quoted(table.database))"
                    + " AND table_name = \(SQLText.quoted(table.table)) ORDER BY ordinal_position")
        }
        let own = try columns(of: table)
        self.init(columns: own.map { $0[0] }, primaryKey: own.indices.filter { own[$0][1] == "PRI" })
        let parts = try mysql.rows(
            """
            SELECT k.table_schema, k.table_name, k.constraint_name, r.delete_rule, r.update_rule, LOWER(k.column_name), \
            LOWER(k.referenced_column_name) FROM information_schema.key_column_usage k JOIN information_schema.referential_constraints r \
            ON r.constraint_schema = k.constraint_schema AND r.constraint_name = k.constraint_name AND r.table_name = k.table_name \
            WHERE k.referenced_table_schema = \(SQLText.quoted(table.database)) AND k.referenced_table_name = \(SQLText.quoted(table.table))
            """)
        for (key, parts) in Dictionary(grouping: parts, by: { Array($0.prefix(5)) }) {
            let child = TableName(database: key[0], table: key[1])
            let names = try columns(of: child).map { $0[0] }
            children.append(
                Child(
                    table: child, columns: parts.compactMap { names.firstIndex(of: $0[5]) },
                    parentColumns: parts.compactMap { self.columns.firstIndex(of: $0[6]) },
                    onDelete: ForeignKey.Action(rawValue: key[3]) ?? .restrict, onUpdate: ForeignKey.Action(rawValue: key[4]) ?? .restrict))
        }
    }
}
