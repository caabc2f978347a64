import Common
import MySQLWire

extension MySQLConnection {
    private static let systemDatabases = SQLText.list(SQLText.systemDatabases)

    /// The tables that a question to information_schema is about. It may have more than were named.
    private struct Scope {
        /// Nil for all.
        let names: Set<TableName>?

        /// The end of a WHERE clause; empty for all tables.
        func and(_ database: String = "TABLE_SCHEMA", _ table: String = "TABLE_NAME") -> String {
            names == nil ? "" : " AND \(condition(database, table))"
        }

        /// A whole WHERE clause; empty for all tables.
        func clause(_ database: String, _ table: String) -> String { names == nil ? "" : " WHERE \(condition(database, table))" }

        func condition(_ database: String, _ table: String) -> String {
            func list(_ part: (TableName) -> String) -> String { SQLText.list(Set((names ?? []).map(part)).sorted()) }
            return "\(database) IN (\(list(\.database))) AND \(table) IN (\(list(\.table)))"
        }
    }

    /// The tables that the server has now and the user may see, without the server's own tables.
    ///
    /// - Parameter names: the tables that are needed; nil or empty for all. Their parents and children are read, too.
    package func databaseSchema(of names: Set<TableName>? = nil) throws(ClientError) -> DatabaseSchema {
        // Names and labels are sent unchanged, whatever the server's default character set is.
        try query("SET NAMES utf8mb4")
        // A server may hide the primary keys that it has generated, but its binlog has them. MariaDB prints the names in expressions in
        // backticks only with these settings.
        try query(
            "SET @@SESSION.sql_quote_show_create=1, @@SESSION.sql_mode='' "
                + "/*!80030 , @@SESSION.show_gipk_in_create_table_and_information_schema=1 */")
        let scope = try scope(of: names)
        let columns = try query(
            "SELECT TABLE_SCHEMA, TABLE_NAME, COLUMN_NAME, COLUMN_TYPE, CHARACTER_SET_NAME, EXTRA, IS_NULLABLE "
                + "FROM information_schema.COLUMNS WHERE TABLE_SCHEMA NOT IN (\(Self.systemDatabases))\(scope.and()) "
                + "ORDER BY TABLE_SCHEMA, TABLE_NAME, ORDINAL_POSITION")
        let keys = try query(
            "SELECT TABLE_SCHEMA, TABLE_NAME, COLUMN_NAME, SUB_PART FROM information_schema.STATISTICS WHERE INDEX_NAME = 'PRIMARY' "
                + "AND TABLE_SCHEMA NOT IN (\(Self.systemDatabases))\(scope.and()) ORDER BY TABLE_SCHEMA, TABLE_NAME, SEQ_IN_INDEX")
        var tables: [TableSchema] = []
        var places: [[String]: Int] = [:]
        for row in columns.rows.indices {
            let values = (0..<columns.columns.count).map { columns.text(row: row, column: $0) ?? "" }
            // MariaDB sorts names without letter case, so it mixes the columns of `orders` and `Orders`.
            let place = places[[values[0], values[1]]] ?? tables.count
            if place == tables.count {
                places[[values[0], values[1]]] = place
                tables.append(TableSchema(database: values[0], name: values[1]))
            }
            let column = try column(values[2], values[3], of: tables[place], charset: values[4], extra: values[5].uppercased())
            tables[place].columns.append(column)
            if values[6] == "NO" { tables[place].mandatoryColumns.insert(values[2]) }
        }
        for row in keys.rows.indices {
            guard let place = places[[keys.text(row: row, column: 0) ?? "", keys.text(row: row, column: 1) ?? ""]] else { continue }
            let prefix = keys.text(row: row, column: 3).flatMap { Int($0) } ?? 0
            tables[place].primaryKey.append(TableSchema.KeyPart(column: keys.text(row: row, column: 2) ?? "", prefixLength: prefix))
        }
        // information_schema leaves out what the user may not see, without an error.
        let grants = try Grants(of: self)
        try addTriggers(to: &tables, places, grants, scope)
        try addForeignKeys(to: &tables, places, scope)
        try addVersioning(to: &tables, places, scope)
        try addMentions(to: &tables, places, scope)
        let seesAllTables = grants.statementToSeeAllTables == nil
        var schema = DatabaseSchema(tables: tables, knowsForeignKeys: seesAllTables)
        if !seesAllTables { schema.restrictedAccount = grants.account }
        schema.ignoresCase = try query("SELECT @@lower_case_table_names").text(row: 0, column: 0).map { $0 != "0" }
        return schema
    }

    private func scope(of names: Set<TableName>?) throws(ClientError) -> Scope {
        guard let names, !names.isEmpty else { return Scope(names: nil) }
        let named = Scope(names: names)
        let pairs = try texts(
            "SELECT DISTINCT TABLE_SCHEMA, TABLE_NAME, REFERENCED_TABLE_SCHEMA, REFERENCED_TABLE_NAME "
                + "FROM information_schema.KEY_COLUMN_USAGE WHERE REFERENCED_TABLE_NAME IS NOT NULL\(named.and()) "
                + "OR \(named.condition("REFERENCED_TABLE_SCHEMA", "REFERENCED_TABLE_NAME"))")
        let relatives = pairs.flatMap { [TableName(database: $0[0], table: $0[1]), TableName(database: $0[2], table: $0[3])] }
        return Scope(names: names.union(relatives))
    }

    private func addTriggers(to tables: inout [TableSchema], _ places: [[String]: Int], _ grants: Grants, _ scope: Scope)
        throws(ClientError)
    {
        for index in tables.indices where !grants.has("TRIGGER", database: tables[index].database, table: tables[index].name) {
            tables[index].triggers = nil
        }
        let clause = scope.clause("EVENT_OBJECT_SCHEMA", "EVENT_OBJECT_TABLE")
        for row in try texts("SELECT EVENT_OBJECT_SCHEMA, EVENT_OBJECT_TABLE, TRIGGER_NAME FROM information_schema.TRIGGERS" + clause) {
            if let place = places[[row[0], row[1]]] { tables[place].triggers = (tables[place].triggers ?? []) + [row[2]] }
        }
    }

    private func addForeignKeys(to tables: inout [TableSchema], _ places: [[String]: Int], _ scope: Scope) throws(ClientError) {
        let rows = try texts(
            "SELECT k.TABLE_SCHEMA, k.TABLE_NAME, k.CONSTRAINT_NAME, k.COLUMN_NAME, k.REFERENCED_TABLE_SCHEMA, k.REFERENCED_TABLE_NAME, "
                + "k.REFERENCED_COLUMN_NAME, r.DELETE_RULE, r.UPDATE_RULE FROM information_schema.KEY_COLUMN_USAGE k "
                + "JOIN information_schema.REFERENTIAL_CONSTRAINTS r ON r.CONSTRAINT_SCHEMA = k.CONSTRAINT_SCHEMA "
                + "AND r.TABLE_NAME = k.TABLE_NAME AND r.CONSTRAINT_NAME = k.CONSTRAINT_NAME WHERE k.REFERENCED_TABLE_NAME IS NOT NULL"
                + scope.and("k.TABLE_SCHEMA", "k.TABLE_NAME") + scope.and("r.CONSTRAINT_SCHEMA", "r.TABLE_NAME")
                + " ORDER BY k.TABLE_SCHEMA, k.TABLE_NAME, k.CONSTRAINT_NAME, k.ORDINAL_POSITION")
        for row in rows {
            guard let place = places[[row[0], row[1]]] else { continue }
            if tables[place].foreignKeys.last?.name != row[2] {
                var key = ForeignKey(name: row[2], parentDatabase: row[4], parentTable: row[5])
                guard let onDelete = ForeignKey.Action(rawValue: row[7]), let onUpdate = ForeignKey.Action(rawValue: row[8]) else {
                    throw ClientError(.malformed, at: endpoint, "the actions of a foreign key cannot be read: \(row[7]), \(row[8])")
                }
                (key.onDelete, key.onUpdate) = (onDelete, onUpdate)
                tables[place].foreignKeys.append(key)
            }
            let last = tables[place].foreignKeys.count - 1
            tables[place].foreignKeys[last].columns.append(row[3])
            tables[place].foreignKeys[last].parentColumns.append(row[6])
        }
    }

    private func addVersioning(to tables: inout [TableSchema], _ places: [[String]: Int], _ scope: Scope) throws(ClientError) {
        let versioned = "SELECT TABLE_SCHEMA, TABLE_NAME FROM information_schema.TABLES WHERE TABLE_TYPE = 'SYSTEM VERSIONED'"
        for row in try texts(versioned + scope.and()) {
            if let place = places[[row[0], row[1]]] { tables[place].isVersioned = true }
        }
    }

    private func addMentions(to tables: inout [TableSchema], _ places: [[String]: Int], _ scope: Scope) throws(ClientError) {
        let isOfUser = "TABLE_SCHEMA NOT IN (\(Self.systemDatabases))" + scope.and()
        let indexed = try texts(
            "SELECT TABLE_SCHEMA, TABLE_NAME, COLUMN_NAME, INDEX_TYPE = 'HASH' AND NON_UNIQUE = 0 AND SEQ_IN_INDEX = 1 "
                + "FROM information_schema.STATISTICS WHERE \(isOfUser)")
        for row in indexed {
            guard let place = places[[row[0], row[1]]] else { continue }
            if row[2].isEmpty { tables[place].mentions.hasFunctionalIndex = true }
            tables[place].mentions.inIndexes.insert(row[2].lowercased())
            if isMariaDB, row[3] == "1" { tables[place].mentions.hashKeyCount += 1 }
        }
        let checks =
            isMariaDB
            ? "SELECT CONSTRAINT_SCHEMA, TABLE_NAME, CHECK_CLAUSE FROM information_schema.CHECK_CONSTRAINTS"
                + scope.clause("CONSTRAINT_SCHEMA", "TABLE_NAME")
            : "SELECT TABLE_SCHEMA, TABLE_NAME, CHECK_CLAUSE FROM information_schema.CHECK_CONSTRAINTS "
                + "JOIN information_schema.TABLE_CONSTRAINTS USING (CONSTRAINT_SCHEMA, CONSTRAINT_NAME) WHERE CONSTRAINT_TYPE = 'CHECK'"
                + scope.and()
        let sources = [
            "SELECT TABLE_SCHEMA, TABLE_NAME, GENERATION_EXPRESSION FROM information_schema.COLUMNS "
                + "WHERE GENERATION_EXPRESSION <> '' AND \(isOfUser)",
            "SELECT TABLE_SCHEMA, TABLE_NAME, EXPRESSION FROM information_schema.STATISTICS WHERE COLUMN_NAME IS NULL AND \(isOfUser)",
            checks,
        ]
        for source in sources {
            let rows: [[String]]
            do { rows = try texts(source) } catch {
                // A release without the column or the table does not have such expressions either.
                guard case .server(let code) = error.code, Self.unknownNameErrors.contains(code.rawValue) else { throw error }
                continue
            }
            for row in rows {
                if let place = places[[row[0], row[1]]] { tables[place].mentions.add(expression: row[2]) }
            }
        }
    }

    /// ER_BAD_FIELD_ERROR and ER_UNKNOWN_TABLE.
    private static let unknownNameErrors: Set<UInt16> = [1054, 1109]

    /// The rows of an answer as text, with an empty text for NULL.
    private func texts(_ sql: String) throws(ClientError) -> [[String]] {
        let result = try query(sql)
        return result.rows.indices.map { row in result.columns.indices.map { result.text(row: row, column: $0) ?? "" } }
    }

    private func column(
        _ name: String, _ type: String, of table: TableSchema, charset: String, extra: String
    ) throws(ClientError) -> ColumnSchema {
        var column: ColumnSchema
        do { column = try ColumnSchema(name: name, columnType: type) } catch {
            // MySQL 5.7 cuts the type off at a label that is not valid text, as after CONVERT TO CHARACTER SET. SHOW has the whole list.
            let quoted = [table.database, table.name].map(SQLText.identifier).joined(separator: ".")
            let shown = try? texts("SHOW CREATE TABLE \(quoted)").first?.last
            let tables = try? TableSchema.tables(parsing: Array((shown ?? "").utf8))
            guard let whole = tables?.first?.columns.first(where: { $0.name == name }) else {
                throw ClientError(.malformed, at: endpoint, "the type of a column cannot be read: \(error.reason)")
            }
            column = whole
        }
        column.charset = Charset(name: charset)
        column.isVirtual = extra.contains("VIRTUAL GENERATED")
        column.isGenerated = column.isVirtual || extra.contains("STORED GENERATED")
        column.isVisible = !extra.contains("INVISIBLE")
        return column
    }
}
