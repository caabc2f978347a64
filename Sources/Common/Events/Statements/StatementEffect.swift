/// What a statement that is logged as text means for the row changes of a binlog.
package enum StatementEffect: Hashable {
    /// It begins, divides or commits a transaction, or changes no rows that a binlog has.
    case none
    /// It undid row changes that are before it in its transaction.
    case undone
    case xa
    /// It changed something that no row event shows.
    case change(ChangeKind)

    package init(_ statement: RawSpan) {
        if statement.spells("BEGIN") || statement.spells("COMMIT") {
            self = .none
            return
        }
        let words = StatementWords(statement)
        guard !words.dependsOnVersion else {
            self = .change(.statement)
            return
        }
        switch words.first {
        case "BEGIN", "START", "COMMIT", "SAVEPOINT", "RELEASE", "FLUSH", "ANALYZE", "OPTIMIZE": self = .none
        // A session variable, as in the output of mysqlbinlog and flashback.
        case "SET" where words[1].isEmpty: self = .none
        case "ROLLBACK": self = .undone
        case "XA": self = .xa
        // Rows of temporary tables are not logged.
        case "CREATE" where words[1] == "TEMPORARY", "DROP" where words[1] == "TEMPORARY": self = .none
        default: self = .change(ChangeKind(words) ?? .statement)
        }
    }
}
