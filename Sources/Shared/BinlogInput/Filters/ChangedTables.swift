import Common

/// The tables that a statement changes, as far as its text shows. Foreign keys and triggers may change others.
package enum ChangedTables {
    /// A table without a name stands for all tables of its database.
    case named([(database: String, table: String)])
    case unknown

    /// - Parameters:
    ///   - query: A statement whose default database has its new name.
    ///   - rewrite: The new names of the databases in its text.
    package init(of query: borrowing QueryEvent, _ rewrite: DatabaseRewrite) {
        // If a DDL statement is incomplete, the missing part may name more tables. A statement that changes rows names its table at the
        // beginning.
        let isReadable = query.isComplete || !TableStatement.mayConcernTables(query.query)
        guard isReadable, let names = query.changedTables else {
            self = .unknown
            return
        }
        let database = query.database.string
        self = .named(
            names.map { name in
                (name.database.isEmpty ? database : rewrite.newName(of: name.database) ?? name.database, name.table)
            })
    }

    /// Whether a table may be one of them. Letter case is ignored, because some servers ignore it.
    package func mayInclude(database: String, table: String) -> Bool {
        guard case .named(let names) = self else { return true }
        return names.contains { name in
            name.database.lowercased() == database.lowercased() && (name.table.isEmpty || name.table.lowercased() == table.lowercased())
        }
    }
}
