import Common

extension RowFilter {
    /// How much of a statement's changes `--exclude-database` and `--exclude-table` leave out. Views and other objects that are not tables
    /// belong to the database in which the statement was executed.
    package enum Exclusion {
        case nothing, everything
        /// They leave out a part of the changes, or it is not known what they leave out.
        case some
    }

    /// - Parameters:
    ///   - query: A statement. Its default database already has its new name.
    ///   - rewrite: The new names of the databases in its text.
    package func exclusion(of query: borrowing QueryEvent, _ rewrite: DatabaseRewrite = DatabaseRewrite()) -> Exclusion {
        guard !excludedDatabases.isEmpty || !excludedTables.isEmpty else { return .nothing }
        guard query.isComplete else { return .some }
        let database = query.database.string
        let leavesOutDefault = excludes(database: database.utf8)
        guard let tables = query.changedTables else {
            // It is not known which of the names are tables.
            var hasExcluded = false
            var hasOthers = false
            query.forEachName { name in
                if exclusion(of: name, in: database, rewrite) == .nothing { hasOthers = true } else { hasExcluded = true }
            }
            return !hasExcluded ? .nothing : leavesOutDefault && !hasOthers ? .everything : .some
        }
        guard !tables.isEmpty else {
            if leavesOutDefault { sightings.takeStatement(database: database, table: "", of: self) }
            return leavesOutDefault ? .everything : .nothing
        }
        let exclusions = tables.map { exclusion(of: $0, in: database, rewrite) }
        return exclusions.allSatisfy { $0 == .nothing } ? .nothing : exclusions.allSatisfy { $0 == .everything } ? .everything : .some
    }

    private func exclusion(of name: QueryEvent.Name, in database: String, _ rewrite: DatabaseRewrite) -> Exclusion {
        let database = name.database.isEmpty ? database : rewrite.newName(of: name.database) ?? name.database
        sightings.takeStatement(database: database, table: name.table, of: self)
        if excludes(database: database.utf8) { return .everything }
        // It is not known whether the database has tables that are left out.
        if name.table.isEmpty { return excludedTables.isEmpty ? .nothing : .some }
        return excludes(database: database, table: name.table) ? .everything : .nothing
    }
}

/// Whether statements concern the tables of `--database` and `--table`. Letter case is ignored, because a statement has the names as the
/// client wrote them, and some servers ignore their case.
extension RowFilter {
    /// Whether `--database` and `--table` may select a table.
    ///
    /// - Parameter table: empty for any table of the database.
    package func mayInclude(database: String, table: String) -> Bool {
        (databases.isEmpty || databases.contains { $0.nearlyMatches(database) })
            && (tables.isEmpty || tables.contains { $0.nearlyMatches(database: database, table: table) })
    }

    /// Whether a name or a word of a statement may be a table that `--database` and `--table` select.
    package func mayBeNamed(in query: borrowing QueryEvent, _ rewrite: DatabaseRewrite) -> Bool {
        let own = query.database.string
        var isNamed = false
        query.forEachName { name in
            let database = name.database.isEmpty ? own : rewrite.newName(of: name.database) ?? name.database
            isNamed = isNamed || mayInclude(database: database, table: name.table)
        }
        return isNamed
    }

    /// Whether a statement that is logged as text may change a table that `--database` and `--table` select.
    private func mayBeChanged(by query: borrowing QueryEvent, _ rewrite: DatabaseRewrite) -> Bool {
        switch ChangedTables(of: query, rewrite) {
        case .named(let names): names.contains { mayInclude(database: $0.database, table: $0.table) }
        case .unknown: mayBeNamed(in: query, rewrite)
        }
    }

    /// Whether `--table` and `--database` select a DDL statement by the names in its text, in whichever database it was executed. This is
    /// only for showing it: the statement may change other tables, too.
    package func shows(definition query: borrowing QueryEvent, _ rewrite: DatabaseRewrite) -> Bool {
        guard !tables.isEmpty || !databases.isEmpty, conditions.isEmpty else { return false }
        let own = query.database.string
        let objects = query.namedObjects.map { ($0.database.isEmpty ? own : rewrite.newName(of: $0.database) ?? $0.database, $0.table) }
        let isOfObject = objects.contains { $0 == QueryEvent.anyDatabase || mayInclude(database: $0, table: $1) }
        guard isOfObject || objects.isEmpty && mayBeChanged(by: query, rewrite), wants(.ddl) else { return false }
        if case .named(let names) = ChangedTables(of: query, rewrite) { sightings.take(defined: names, of: self) }
        sightings.take(defined: objects, of: self)
        return true
    }

    /// Notes the tables that a statement defines. Their names are right, even if they have no row changes.
    ///
    /// - Parameter query: has the old names of databases.
    package func takeNames(definedBy query: borrowing QueryEvent, _ rewrite: DatabaseRewrite) {
        guard !isEmpty, let tables = TableStatement(query, isMariaDB: true)?.tables else { return }
        let names = tables.map { TableName(database: rewrite.newName(of: $0.database) ?? $0.database, table: $0.table) }
        sightings.take(existing: names, of: self)
    }

    /// Notes DDL that is not printed, if it drops or empties a selected table. The rows that are printed would otherwise seem to exist.
    package func takeHidden(definition query: borrowing QueryEvent, _ rewrite: DatabaseRewrite) {
        if changes.contains(.ddl), ["GRANT", "REVOKE"].contains(StatementWords(query.query).first), query.namedObjects.isEmpty {
            sightings.take(
                .roles,
                "GRANT and REVOKE of roles refer to no table and are skipped (such as: \(shown(query))); "
                    + "to see them, use --type ddl without other filters"
            )
        }
        guard mayRemoveRows(by: query, rewrite) else { return }
        sightings.take(
            .removal,
            "DDL that drops or empties a selected table is skipped (such as: \(query.excerpt)); to see it, use --type ddl without "
                + "--where, --changed and --format sql")
    }

    /// Whether the selected kinds of changes include those that remove rows.
    package var wantsRemovals: Bool { changes.isEmpty || !changes.isDisjoint(with: [.ddl, .delete, .statement]) }

    /// Whether DDL drops or empties a selected table, and ``wantsRemovals``.
    package func mayRemoveRows(by query: borrowing QueryEvent, _ rewrite: DatabaseRewrite) -> Bool {
        let words = StatementWords(query.query)
        guard wantsRemovals, words.first != "CREATE" || words[1] == "OR" || words.dependsOnVersion else { return false }
        let removes = TableStatement(query, isMariaDB: true)?.effects.contains { effect in
            switch effect {
            case .drops(let name), .empties(let name):
                mayInclude(database: rewrite.newName(of: name.database) ?? name.database, table: name.table)
            case .creates, .renames, .alters: false
            }
        }
        guard removes == true else { return false }
        return exclusion(of: query, rewrite) != .everything
    }

    /// Whether a statement without row images may have made a selected change.
    package func mayChangeRows(by query: borrowing QueryEvent, _ rewrite: DatabaseRewrite) -> Bool {
        guard changes != [.ddl], tables.isEmpty && databases.isEmpty || mayBeChanged(by: query, rewrite) else { return false }
        return exclusion(of: query, rewrite) != .everything
    }

    /// Notes a statement without row images that is not printed or counted, if it may have made a selected change.
    package func takeHidden(_ query: borrowing QueryEvent, _ rewrite: DatabaseRewrite) {
        guard !sightings.has(.statement), mayChangeRows(by: query, rewrite) else { return }
        sightings.take(
            .statement,
            "only row changes are shown, but statements without row images may also have changed these tables (such as: \(shown(query))); "
                + "to see them, use --type statement without other filters")
    }

    /// The beginning of a statement for a message.
    package func shown(_ query: borrowing QueryEvent) -> String { hidesValues ? "\(StatementWords(query.query).first) …" : query.excerpt }
}
