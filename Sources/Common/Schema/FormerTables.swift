/// The definitions that tables had before the first statement of a log, according to the user.
struct FormerTables: Sendable {
    private let tables: [TableName: TableSchema]
    /// By names in lowercase, without names that several tables share. A statement may use another letter case than a dump.
    private let folded: [TableName: TableSchema]

    /// The tables that have the same columns today.
    private let unchanged: Set<TableName>

    /// - Parameter today: The definition that a table has at the end of the log.
    init(_ tables: [TableSchema], today: (TableSchema) -> [TableSchema] = { _ in [] }) {
        let same = tables.filter { table in
            today(table).contains { $0.mandatoryColumns == table.mandatoryColumns && table.columns.isDeclared(like: $0.columns) }
        }
        unchanged = Set(same.map { TableName(database: $0.database, table: $0.name).folded })
        self.tables = Dictionary(tables.map { (TableName(database: $0.database, table: $0.name), $0) }) { $1 }
        folded = Dictionary(grouping: self.tables) { $0.key.folded }.compactMapValues { $0.count == 1 ? $0[0].value : nil }
    }

    /// Whether the user's definition of a table is also that of today.
    func isOfToday(_ name: TableName) -> Bool {
        unchanged.contains(name.folded) || unchanged.contains(TableName(database: "", table: name.table).folded)
    }

    subscript(name: TableName) -> TableLayout? {
        // The text of SHOW CREATE TABLE does not name the table's database.
        let names = [name, TableName(database: "", table: name.table)]
        guard let table = names.lazy.compactMap({ tables[$0] ?? folded[$0.folded] }).first else { return nil }
        return TableLayout(columns: table.withPeriodColumns.columns.map { TableLayout.Column($0) }, charset: table.charset)
    }
}

extension [ColumnSchema] {
    /// Whether the columns are the same, as far as both descriptions show. A server and a dump describe them in different ways.
    func isDeclared(like others: [ColumnSchema]) -> Bool {
        elementsEqual(others) { one, other in
            one.name == other.name && one.fullType == other.fullType && one.labels == other.labels
                && one.charset ?? other.charset == other.charset ?? one.charset
        }
    }
}
