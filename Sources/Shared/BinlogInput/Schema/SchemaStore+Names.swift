extension SchemaStore {
    /// The tables, for ``FilterMatches/checkNames(in:tableOption:schema:)``.
    package var tableNames: (source: String, hasTable: ((_ database: String, _ table: String) -> Bool) -> Bool) { (source, hasTable) }
}
