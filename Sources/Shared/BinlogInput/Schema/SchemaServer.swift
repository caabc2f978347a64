import Common
import MySQLClient
import MySQLWire

/// The server of `--schema URL`.
struct SchemaServer {
    /// A larger schema is a dump with data.
    static let maxBytes = 256 << 20

    let credentials: Credentials
    /// The name of the tool, which the server shows.
    let tool: String

    var binlog: BinlogServer { BinlogServer(credentials, tool: tool) }

    func connect() throws(ClientError) -> MySQLConnection {
        var options = MySQLConnection.Options()
        options.programName = tool
        options.maxResultBytes = Self.maxBytes
        let connection = try MySQLConnection(to: credentials.url, password: credentials.password, options: options)
        // A limit for answers would hide tables and their foreign keys.
        try connection.use(.definitions(lockWaitSeconds: Int(options.answerTimeoutMilliseconds / 1000)))
        return connection
    }
}

extension MySQLConnection {
    /// The definitions that are needed to print the changes that a filter selects: those of its tables, and of the tables whose changes
    /// may cascade to them.
    ///
    /// - Returns: nil if all definitions are needed.
    func databaseSchema(selecting rows: RowFilter, _ rewrite: DatabaseRewrite) throws(ClientError) -> DatabaseSchema? {
        guard !rows.tables.isEmpty || !rows.databases.isEmpty, rewrite.isEmpty else { return nil }
        let plain = rows.tables.compactMap { $0.plainName?.lowercased() }
        let condition = plain.isEmpty || plain.count < rows.tables.count ? "" : " WHERE LOWER(TABLE_NAME) IN (\(SQLText.list(plain)))"
        try query("SET NAMES utf8mb4")
        let list = try query("SELECT TABLE_SCHEMA, TABLE_NAME FROM information_schema.TABLES" + condition)
        var names = Set(list.rows.indices.map(list.tableName).filter { rows.wants(database: $0.database, table: $0.table) })
        while !names.isEmpty {
            let schema = try databaseSchema(of: names)
            let parents = schema.tables.filter { names.contains(TableName(database: $0.database, table: $0.name)) }
                .flatMap(\.foreignKeys).filter { $0.onDelete.changesRows || $0.onUpdate.changesRows }.map(\.parentName)
            if names.isSuperset(of: parents) { return schema.tables.isEmpty ? nil : schema }
            names.formUnion(parents)
        }
        return nil
    }

    /// When each InnoDB table was created, last altered or renamed, in seconds since 1970.
    ///
    /// Each ALTER TABLE of a column sets CREATE_TIME, and information_schema_stats_expiry does not apply to it. RENAME TABLE sets it only
    /// in MySQL 5.7 and MariaDB, where it is the time of the .frm file. Other engines keep it if only that file changes.
    func changeTimes(of names: [TableName]) throws(ClientError) -> [TableName: UInt32] {
        guard !names.isEmpty else { return [:] }
        // In another zone, an hour of each year has two meanings.
        try query("SET NAMES utf8mb4, time_zone='+00:00'")
        let list = try query(
            "SELECT TABLE_SCHEMA, TABLE_NAME, UNIX_TIMESTAMP(CREATE_TIME) FROM information_schema.TABLES WHERE ENGINE = 'InnoDB' "
                + "AND TABLE_SCHEMA IN (\(SQLText.list(Set(names.map(\.database)).sorted()))) "
                + "AND TABLE_NAME IN (\(SQLText.list(Set(names.map(\.table)).sorted())))")
        var times: [TableName: UInt32] = [:]
        for row in list.rows.indices { times[list.tableName(row: row)] = list.text(row: row, column: 2).flatMap { UInt32($0) } }
        var renames: [TableName: UInt32] = [:]
        do { renames = try renameTimes() } catch {
            guard case .server(let code) = error.code, Self.missingDigestErrors.contains(code.rawValue) else { throw error }
        }
        return Dictionary(uniqueKeysWithValues: times.map { ($0.key, max($0.value, renames[$0.key.lowercased] ?? 0)) })
    }

    /// The account lacks the privilege, or the server lacks the database, table or column. Older servers do not need them.
    private static let missingDigestErrors: Set<UInt16> = [1044, 1049, 1054, 1142, 1143, 1146, 1227]

    /// When a statement with a RENAME last named each table, by the names in lower case. The data dictionary does not record that, but
    /// performance_schema has the statements since the server's start.
    private func renameTimes() throws(ClientError) -> [TableName: UInt32] {
        let list = try query(
            "SELECT SCHEMA_NAME, QUERY_SAMPLE_TEXT, FLOOR(UNIX_TIMESTAMP(LAST_SEEN)) "
                + "FROM performance_schema.events_statements_summary_by_digest WHERE COUNT_STAR > SUM_ERRORS "
                + "AND (DIGEST_TEXT LIKE 'RENAME TABLE%' OR DIGEST_TEXT LIKE 'ALTER TABLE % RENAME %')")
        var times: [TableName: UInt32] = [:]
        for row in list.rows.indices {
            guard let time = list.text(row: row, column: 2).flatMap({ UInt32($0) }) else { continue }
            let event = QueryEvent.bytes(of: list.text(row: row, column: 1) ?? "", in: list.text(row: row, column: 0) ?? "")
            let statement = try? TableStatement(QueryEvent(decoding: event.span.bytes, checksum: .none), isMariaDB: false)
            for table in statement?.tables ?? [] {
                let name = TableName(database: table.database, table: table.table).lowercased
                times[name] = max(time, times[name] ?? 0)
            }
        }
        return times
    }
}

extension ResultSet {
    /// The table that the first two columns of a row name.
    fileprivate func tableName(row: Int) -> TableName {
        TableName(database: text(row: row, column: 0) ?? "", table: text(row: row, column: 1) ?? "")
    }
}
