import Common
import LogFormat
import MySQLWire

/// A statement of a client that the upstream answers.
enum DefinitionQuestion: Hashable, Sendable {
    case show(SQLDefinitionQuery)
    case select(CatalogQuery)

    /// The statement for the upstream, which the node has written.
    var statement: String {
        switch self {
        case .show(let query): query.subject.statement
        case .select(let query): query.statement
        }
    }
}

/// The node's part of a question about definitions.
extension SQLEvaluator {
    /// Reads a statement by the rules of the session. Returns nil if it is not about definitions.
    ///
    /// - Throws: as ``SQLDefinitionQuery/init(parsing:version:sqlMode:database:)``.
    mutating func definitionQuestion(_ text: [UInt8]) throws(SQLError) -> DefinitionQuestion? {
        let mode = try value(of: .systemVariable(nil, "sql_mode")).text ?? ""
        let version: Int = facts.version.number
        if let query = try SQLDefinitionQuery(parsing: text, version: version, sqlMode: mode, database: session.database) {
            return .show(query)
        }
        return CatalogQuery(parsing: text, version: version, sqlMode: mode, database: session.database).map { .select($0) }
    }

    /// Applies the LIKE or WHERE of a SHOW to the upstream's answer. The values keep their bytes.
    mutating func select(from all: ResultSet, by question: DefinitionQuestion) throws(SQLError) -> ResultSet {
        guard case .show(let query) = question, query.like != nil || query.filter != nil else { return all }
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
