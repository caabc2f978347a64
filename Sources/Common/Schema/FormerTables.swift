/// The definitions that tables had before the first statement of a log, according to the user.
struct FormerTables: Sendable {
    private let tables: [TableName: TableSchema]
    /// By names in lowercase, without names that several tables share. A statement may use another letter case than a dump.
    private let folded: [TableName: TableSchema]

    init(_ tables: [TableSchema]) {
        self.tables = Dictionary(tables.map { (TableName(database: $0.database, table: $0.name), $0) }) { $1 }
        folded = Dictionary(grouping: self.tables) { $0.key.folded }.compactMapValues { $0.count == 1 ? $0[0].value : nil }
    }

    subscript(name: TableName) -> TableLayout? {
        // The text of SHOW CREATE TABLE does not name the table's database.
        let names = [name, TableName(database: "", table: name.table)]
        guard let table = names.lazy.compactMap({ tables[$0] ?? folded[$0.folded] }).first else { return nil }
        return TableLayout(columns: table.withPeriodColumns.columns.map { TableLayout.Column($0) }, charset: table.charset)
    }
}
