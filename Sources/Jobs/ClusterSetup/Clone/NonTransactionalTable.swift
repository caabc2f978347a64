import Common
import MySQLClient

/// A table whose engine stores rows without transactions, as MyISAM does. Neither a clone nor `--single-transaction` covers it.
package struct NonTransactionalTable: CustomStringConvertible, Sendable {
    package let name: TableName
    package let engine: String

    package var description: String { "\(name.database).\(name.table) (\(engine))" }

    /// Those that the session's user may see, without the server's own tables.
    ///
    /// - Throws: ``ToolError`` if the server does not answer.
    package static func all(in session: MySQLSession) throws(ToolError) -> [NonTransactionalTable] {
        try session.rows(
            "SELECT table_schema, table_name, engine FROM information_schema.tables WHERE table_type = 'BASE TABLE' "
                + "AND engine NOT IN ('InnoDB', 'MEMORY', 'BLACKHOLE', 'FEDERATED') "
                + "AND table_schema NOT IN (\(SQLText.list(SQLText.systemDatabases)))"
        ).map { NonTransactionalTable(name: TableName(database: $0[0], table: $0[1]), engine: $0[2]) }
    }
}
