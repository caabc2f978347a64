import Common
import LogFormat
import MySQLWire

/// The node's part of a question about definitions.
extension SQLEvaluator {
    /// Reads a statement by the rules of the session. Returns nil if it is not about definitions.
    ///
    /// - Throws: as ``SQLDefinitionQuery/init(parsing:version:sqlMode:database:)``.
    mutating func definitionQuery(_ text: [UInt8]) throws(SQLError) -> SQLDefinitionQuery? {
        let mode = try value(of: .systemVariable(nil, "sql_mode")).text ?? ""
        return try SQLDefinitionQuery(parsing: text, version: facts.version.number, sqlMode: mode, database: session.database)
    }

    /// Applies the query's LIKE or WHERE to the upstream's answer. The values keep their bytes.
    mutating func select(from all: ResultSet, by query: SQLDefinitionQuery) throws(SQLError) -> ResultSet {
        guard query.like != nil || query.filter != nil else { return all }
        var result = ResultSet(columns: all.columns)
        var ignoresCase = true
        switch query.subject {
        case .databases, .tables:
            ignoresCase = facts.upstream["lower_case_table_names"] != "0"
            if let like = query.like { result.columns[0].name += " (\(like))" }
        case .createTable, .columns, .indexes, .catalogEntry: break
        }
        let columns = all.columns.map { SQLResultSet.Column.text($0.name) }
        for bytes in all.rows {
            let values = bytes.map { $0.map { SQLValue.text(String(decoding: $0, as: UTF8.self)) } ?? .null }
            if let like = query.like, try !matches(values[0].text ?? "", like, "\\", ignoresCase: ignoresCase) { continue }
            row = SQLRow(columns: columns, values: values)
            if let filter = query.filter, try value(of: filter).truth != true { continue }
            result.rows.append(bytes)
        }
        return result
    }
}
