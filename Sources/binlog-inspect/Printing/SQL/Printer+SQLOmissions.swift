import BinlogInput
import Common

/// Ends the SQL before a change of a selected table that the filters omit. The later rows would be applied to a table that differs from the
/// original one.
///
/// `--type`, `--thread` and the filters for transactions omit changes on request, so they cause no stop.
extension Printer {
    /// - Throws: `unsupported` if a statement that is not printed changes the rows, the columns or the name of a selected table.
    mutating func checkOmitted(_ query: borrowing QueryEvent, _ kind: ChangeKind) throws(CodecError) {
        let rows = options.rows
        guard rows.changes.isEmpty || rows.changes.contains(kind), rows.wants(thread: UInt64(query.threadID)), !isEnough else { return }
        guard kind == .statement || isChangeOfTable(query) else { return }
        let isSelected =
            switch ChangedTables(of: query, options.rewrite) {
            case .named(let names):
                names.contains {
                    // Without row images, a statement may have changed a selected table of its database through a view or a trigger.
                    rows.mayInclude(database: $0.database, table: kind == .statement ? "" : $0.table)
                        && !rows.excludes(database: $0.database.utf8)
                        && !rows.excludes(database: $0.database, table: $0.table)
                }
            case .unknown: rows.mayBeNamed(in: query, options.rewrite) && rows.exclusion(of: query, options.rewrite) != .everything
            }
        guard isSelected else { return }
        throw stop(before: "a statement that may change a selected table, and that the filters do not write (\(query.excerpt))")
    }

    /// - Throws: `unsupported` if the script omits a change of a parent table that may have cascaded to a selected table.
    mutating func checkOmitted(_ cascade: TablePrinting.Cascade, of parent: TablePrinting) throws(CodecError) {
        let rows = options.rows
        guard rows.changes.isEmpty, transaction.clientThread.map(rows.wants(thread:)) != false, !isEnough else { return }
        guard !parent.isWanted || !rows.conditions.isEmpty else { return }
        throw stop(before: "a change that the filters do not write (\(cascade.note))")
    }

    /// Whether a statement that ran in a database of `--database` also changes the tables of these databases, and not those of others.
    ///
    /// - Throws: `unsupported` if it changes both.
    mutating func changesSelectedDatabases(_ query: borrowing QueryEvent) throws(CodecError) -> Bool {
        guard !options.rows.databases.isEmpty, case .named(let names) = ChangedTables(of: query, options.rewrite) else { return true }
        let count = names.count { options.rows.mayInclude(database: $0.database, table: $0.table) }
        guard count > 0, count < names.count else { return count == names.count }
        throw stop(before: "a statement that also changes a database which --database omits (\(query.excerpt))")
    }

    /// The error before a change in a database that `--rewrite-db` was probably meant to rename. The script would change the original.
    static func stop(atRule name: String, _ database: String) -> CodecError {
        CodecError(
            .unsupported, at: 0,
            "the SQL ends before a change in the database `\(database)`, which --rewrite-db does not rename, although it has a rule for "
                + "`\(name)`; correct that name, or add --rewrite-db '\(database)->\(database)' to keep the database")
    }

    /// Whether DDL changes the rows, the columns or the name of an existing table. Indexes, options and maintenance do not.
    private func isChangeOfTable(_ query: borrowing QueryEvent) -> Bool {
        let words = StatementWords(query.query)
        // MariaDB's ALTER IGNORE TABLE deletes the rows that violate a new unique key.
        if words.first == "ALTER", words.words.dropFirst().prefix(2).contains("IGNORE") || words[1] == "SEQUENCE" { return true }
        guard let effects = TableStatement(query, isMariaDB: isMariaDB)?.effects, !effects.isEmpty else { return false }
        guard effects.allSatisfy({ if case .creates = $0 { true } else { false } }), words[1] != "OR" else { return true }
        // A new table is empty, like the one that the user has prepared, unless a query fills it.
        var tokens = SQLTokenizer(query.query.array, version: 999_999, at: 0, keepsOtherEscapes: false)
        while let token = try? tokens.next(), token.kind != .end {
            if case .word(let word, _) = token.kind, word.lowercased() == "select" { return true }
        }
        return false
    }

    /// Prints a comment with the GTID of the change, and returns the error.
    private mutating func stop(before change: String) -> CodecError {
        sink.append(transaction.heading)
        sink.append("# The script ends here: the next change of a selected table cannot be written.\n")
        return CodecError(
            .unsupported, at: 0,
            "the SQL ends before \(change); apply its transaction by hand and continue after it, or ignore such changes with "
                + "--type insert,update,delete")
    }
}
