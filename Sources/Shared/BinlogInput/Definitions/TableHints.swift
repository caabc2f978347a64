/// What the user says about the tables of a binlog. It counts more than what a schema or the binlog shows.
package struct TableHints: Sendable {
    /// Whether the server that wrote the binlog ignores the letter case of table names; nil if the user has not said so.
    package var ignoresCase: Bool?
    /// Tables whose rows were copied to the next table with their name, and tables whose rows were not.
    package var copied: [TablePattern] = []
    package var notCopied: [TablePattern] = []

    /// Whether ``DefinitionLog/renames`` are needed.
    package var followsNames = false
    /// Whether ``DefinitionLog/foreignKeys`` are needed.
    package var followsForeignKeys: Bool = true

    package init() {}

    /// Whether the rows of a table were copied to the next table with its name; nil if the user has not said so.
    var isCopied: @Sendable (_ database: String, _ table: String) -> Bool? {
        { database, table in
            if notCopied.contains(where: { $0.matches(database: database, table: table) }) { return false }
            return copied.contains { $0.matches(database: database, table: table) } ? true : nil
        }
    }
}
