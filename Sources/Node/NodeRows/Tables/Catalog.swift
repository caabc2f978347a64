import Common

/// Lists the tables of the primary in the order of their names, a few at a time, so that memory does not grow with their number.
struct Catalog {
    enum Entry {
        /// It comes before its tables.
        case database(String)
        case table(TableName, engine: String)
    }

    private static let pageSize = 100
    /// MySQL sorts all tables of a database for each page. That locks none of them, so it may take longer than other reads.
    private static let timeLimit = "/*+ MAX_EXECUTION_TIME(8000) */"
    private static let systemDatabases = SQLText.list(SQLText.systemDatabases)

    /// The last entry that was read from the server; empty names for none.
    private var last: TableName
    /// Whether `last` itself is still to be listed.
    private var includesLast: Bool
    private var hasMoreTables: Bool
    private var page: ArraySlice<Entry> = []

    /// - Parameter first: a table, a database with an empty name for the table, or two empty names for the beginning.
    init(from first: TableName) { (last, includesLast, hasMoreTables) = (first, true, !first.table.isEmpty) }

    /// Nil after the last one.
    mutating func next(at server: ComparedServer) throws(ComparisonFailure) -> Entry? {
        let comparison = includesLast ? ">=" : ">"
        if page.isEmpty, hasMoreTables {
            let rows = try server.texts(
                "SELECT \(Self.timeLimit) TABLE_NAME, ENGINE FROM information_schema.TABLES WHERE TABLE_SCHEMA = \(SQLText.quoted(last.database)) "
                    + "AND TABLE_NAME \(comparison) \(SQLText.quoted(last.table)) AND TABLE_TYPE = 'BASE TABLE' "
                    + "ORDER BY TABLE_NAME LIMIT \(Self.pageSize)")
            page = rows.map { Entry.table(TableName(database: last.database, table: $0[0]), engine: $0[1]) }[...]
            (last.table, includesLast, hasMoreTables) = (rows.last?[0] ?? "", false, rows.count == Self.pageSize)
        }
        if let entry = page.popFirst() { return entry }
        let rows = try server.texts(
            "SELECT \(Self.timeLimit) SCHEMA_NAME FROM information_schema.SCHEMATA WHERE SCHEMA_NAME \(includesLast ? ">=" : ">") "
                + "\(SQLText.quoted(last.database)) AND SCHEMA_NAME NOT IN (\(Self.systemDatabases)) ORDER BY SCHEMA_NAME LIMIT 1")
        guard let database = rows.first?[0] else { return nil }
        (last, includesLast, hasMoreTables) = (TableName(database: database, table: ""), false, true)
        return .database(database)
    }

    /// The objects without rows, as keys such as `["trigger", "shop.audit"]`. Only names count, because the releases print definitions
    /// differently.
    ///
    /// - Parameter database: empty for the accounts.
    static func objects(in database: String, at server: ComparedServer) throws(ComparisonFailure) -> [RowKey] {
        guard !database.isEmpty else {
            return try server.texts("SELECT 'account', CONCAT(User, '@', Host) FROM mysql.user WHERE User NOT LIKE 'mysql.%'")
        }
        let views = [
            ("trigger", "TRIGGERS", "TRIGGER"), ("routine", "ROUTINES", "ROUTINE"), ("event", "EVENTS", "EVENT"),
            ("view", "VIEWS", "TABLE"),
        ]
        let queries = views.map { kind, view, prefix in
            "SELECT '\(kind)', CAST(\(prefix)_NAME AS BINARY) FROM information_schema.\(view) WHERE \(prefix)_SCHEMA = \(SQLText.quoted(database))"
        }
        return try server.texts(queries.joined(separator: " UNION ALL ")).map { [$0[0], "\(database).\($0[1])"] }
    }

    /// InnoDB's estimate of the work of a pass. It reads no table, and makes the server compute no statistics.
    static func estimate(at server: ComparedServer) throws(ComparisonFailure) -> (tables: UInt64, rows: UInt64) {
        let row = try server.texts(
            "SELECT COUNT(*), SUM(n_rows) FROM mysql.innodb_table_stats WHERE database_name NOT IN (\(systemDatabases))"
        ).first
        // Anybody may write to that table.
        return (row.flatMap { UInt64($0[0]) } ?? 0, min(row.flatMap { UInt64($0[1]) } ?? 0, 1 << 50))
    }
}
