import Common
import MySQLClient

/// The definition of a table on one server, as far as the comparison of its rows depends on it.
struct ComparedTable: Hashable {
    let name: TableName
    /// Empty if the server has no such table.
    let columns: [ComparedColumn]
    /// The unique indexes by which it can be read in chunks, the primary key first.
    let keys: [TableKey]
    var engine = "InnoDB"
}

extension ComparedTable {
    /// Reads the definition.
    init(_ name: TableName, at server: ComparedServer) throws(ComparisonFailure) {
        self.name = name
        let columns = try Self.columns(of: name, at: server)
        self.columns = columns
        engine = try server.texts("SELECT ENGINE FROM information_schema.TABLES WHERE \(name.condition())").first?[0] ?? ""
        let parts = try server.texts(
            "SELECT INDEX_NAME, COLUMN_NAME, COLLATION, SUB_PART FROM information_schema.STATISTICS WHERE \(name.condition()) "
                + "AND NON_UNIQUE = 0 AND IS_VISIBLE = 'YES' ORDER BY SEQ_IN_INDEX")
        keys = Set(parts.map { $0[0] }).sorted { ($0 == "PRIMARY" ? "" : $0) < ($1 == "PRIMARY" ? "" : $1) }.compactMap { index in
            let rows = parts.filter { $0[0] == index }
            // An expression has no column, and the order of a prefix is not that of the values.
            let usable = rows.filter { $0[3].isEmpty }.compactMap { row in
                columns.first { $0.foldedName == row[1].lowercased() }.map { TableKey.Part(column: $0, isDescending: row[2] == "D") }
            }.filter(\.isUsable)
            return usable.count == rows.count ? TableKey(index: index, parts: usable) : nil
        }
    }

    /// The columns of a table in their order; empty if the server has no such table.
    static func columns(of name: TableName, at server: ComparedServer) throws(ComparisonFailure) -> [ComparedColumn] {
        try server.texts(
            "SELECT \(ComparedColumn.selection) FROM information_schema.COLUMNS WHERE \(name.condition()) ORDER BY ORDINAL_POSITION"
        ).enumerated().map { ComparedColumn($1, place: $0) }
    }

    /// The columns whose values replicate. Each server computes the generated ones itself.
    var storedColumns: [ComparedColumn] { columns.filter { !$0.isGenerated } }

    /// This table's column with the name of another table's.
    func column(like other: ComparedColumn) -> ComparedColumn? { columns.first { $0.foldedName == other.foldedName } }

    /// The tables from which an ON UPDATE CASCADE reaches this one, directly or through others, each with the places of its referenced
    /// columns. Before MySQL 9.6, the binlog lacks the rows that a cascade changes.
    func ancestors(at server: ComparedServer) throws(ComparisonFailure) -> [TableName: Set<Int>] {
        var (found, children) = ([TableName: Set<Int>](), [name])
        while let child = children.popLast() {
            let cascades = try server.texts(
                "SELECT CONSTRAINT_NAME FROM information_schema.REFERENTIAL_CONSTRAINTS WHERE \(child.condition("CONSTRAINT_SCHEMA")) "
                    + "AND UPDATE_RULE = 'CASCADE'")
            guard !cascades.isEmpty else { continue }
            let references = try server.texts(
                "SELECT REFERENCED_TABLE_SCHEMA, REFERENCED_TABLE_NAME, REFERENCED_COLUMN_NAME, CONSTRAINT_NAME "
                    + "FROM information_schema.KEY_COLUMN_USAGE WHERE \(child.condition()) AND REFERENCED_TABLE_NAME IS NOT NULL")
            for row in references where cascades.contains([row[3]]) {
                let parent = TableName(database: row[0], table: row[1])
                if found[parent] == nil { children.append(parent) }
                let referenced = try Self.columns(of: parent, at: server).filter { $0.foldedName == row[2].lowercased() }
                found[parent, default: []].formUnion(referenced.map(\.place))
            }
        }
        return found
    }
}

extension TableName {
    /// Selects this table in a view of information_schema.
    func condition(_ databaseColumn: String = "TABLE_SCHEMA") -> String {
        "\(databaseColumn) = \(SQLText.quoted(database)) AND TABLE_NAME = \(SQLText.quoted(table))"
    }
}
