import Common
import MySQLWire

extension SQLEvaluator {
    mutating func resultSet(of select: SQLSelect) throws(SQLError) -> SQLResultSet {
        if let table = select.table { return try resultSet(of: select, from: try rows(of: table)) }
        var columns: [SQLResultSet.Column] = []
        var row: [SQLValue] = []
        for item in select.items {
            let value = try value(of: item.expression)
            try charge(item.name.utf8.count + (value.text?.utf8.count ?? 0))
            columns.append(SQLResultSet.Column(name: item.name, kind: kind(of: value)))
            row.append(value)
        }
        var isSelected = select.limit > 0 && select.offset == 0
        if let filter = select.filter {
            let truth = try value(of: filter).truth ?? false
            isSelected = isSelected && truth
        }
        return SQLResultSet(columns: columns, rows: isSelected ? [row] : [])
    }

    private mutating func resultSet(of select: SQLSelect, from table: SQLResultSet) throws(SQLError) -> SQLResultSet {
        defer { row = nil }
        var chosen: [[SQLValue]] = []
        for values in table.rows {
            row = SQLRow(columns: table.columns, values: values)
            if let filter = select.filter, try value(of: filter).truth != true { continue }
            chosen.append(values)
        }
        if select.items.count == 1, case .call("count", [.allColumns]) = select.items[0].expression {
            return SQLResultSet(columns: [.integer(select.items[0].name)], rows: [[.integer(Int64(chosen.count))]])
        }
        var columns: [SQLResultSet.Column] = []
        for item in select.items {
            if case .allColumns = item.expression { columns += table.columns } else { columns.append(.text(item.name)) }
        }
        guard columns.count <= SQLLimits.maxColumns else { throw SQLError(1117, "HY000", "Too many columns") }
        var rows: [[SQLValue]] = []
        for values in chosen.dropFirst(Int(clamping: select.offset)).prefix(Int(clamping: select.limit)) {
            row = SQLRow(columns: table.columns, values: values)
            var result: [SQLValue] = []
            for item in select.items {
                if case .allColumns = item.expression { result += values } else { result.append(try value(of: item.expression)) }
            }
            for value in result { try charge(value.text?.utf8.count ?? 0) }
            rows.append(result)
        }
        // A column has the type of its values.
        for column in columns.indices where rows.contains(where: { kind(of: $0[column]) == .integer }) {
            columns[column].kind = rows.allSatisfy { $0[column] == .null || kind(of: $0[column]) == .integer } ? .integer : .text
        }
        return SQLResultSet(columns: columns, rows: rows)
    }

    /// - Throws: ``tableError(_:)`` for other tables.
    private func rows(of table: [String]) throws(SQLError) -> SQLResultSet {
        let schema = table.count > 1 ? table[table.count - 2] : session.database
        guard ["information_schema", "performance_schema"].contains(schema?.lowercased()) else { throw tableError(table) }
        switch table.last?.lowercased() {
        case "processlist":
            var list = processList
            for column in list.columns.indices { list.columns[column].name = list.columns[column].name.uppercased() }
            return list
        // Monitors ask for them by default, and report an error if there is one.
        case "innodb_cmp", "innodb_cmpmem": return SQLResultSet(columns: [.integer("page_size")], rows: [])
        default: throw tableError(table)
        }
    }

    private func kind(of value: SQLValue) -> SQLResultSet.Column.Kind {
        switch value {
        case .integer, .unsigned: .integer
        case .null, .decimal, .text: .text
        }
    }

    /// A node reports only MySQL's own tables as missing, which monitors expect of some servers. Other tables may exist at the upstream, and a
    /// tool would take them for dropped.
    private func tableError(_ parts: [String]) -> SQLError {
        var parts = parts
        if parts.count == 1 {
            guard let database = session.database else {
                return SQLError(1046, "3D000", "No database selected; this is a Kingbus binlog server, which has no tables")
            }
            parts.insert(database, at: 0)
        }
        let name = parts.joined(separator: ".").prefix(SQLLimits.maxQuotedCharacters)
        let schema: String = parts[parts.count - 2]
        if CatalogQuery.passes(schema: schema, table: parts[parts.count - 1]) {
            guard !facts.getsDefinitions else {
                return .unsupported("this SELECT from '\(name)'; send it as UTF-8 text, without functions, joins, GROUP BY or subqueries")
            }
            return SQLError(
                1227, "42000",
                "Access denied; this is a Kingbus binlog server: to read '\(name)', run kingbus-ctl users definitions USER on")
        }
        guard SQLText.systemDatabases.contains(schema.lowercased()) else {
            return SQLError(
                1142, "42000", "SELECT command denied for table '\(name)'; this is a Kingbus binlog server, which has no table data")
        }
        return SQLError(1146, "42S02", "Table '\(name)' doesn't exist; this is a Kingbus binlog server, which has no tables")
    }
}
