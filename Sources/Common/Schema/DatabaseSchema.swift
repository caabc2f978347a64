/// The tables of a server or a dump, and whether something about them may be missing.
public struct DatabaseSchema: Hashable, Sendable {
    public var tables: [TableSchema]
    /// Whether all tables that have foreign keys are included.
    public var knowsForeignKeys: Bool
    /// The account that read the schema, if it may not see all tables, as GRANT names it: `'repl'@'%'`. Nil for a file.
    public var restrictedAccount: String?
    /// Whether the server ignores the letter case of the names of databases and tables (lower_case_table_names is 1 or 2). Nil for a file.
    package var ignoresCase: Bool?

    public init(tables: [TableSchema], knowsForeignKeys: Bool) {
        self.tables = tables
        self.knowsForeignKeys = knowsForeignKeys
    }
}
