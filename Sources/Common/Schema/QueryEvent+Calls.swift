/// What a statement may run in addition to its own text.
extension QueryEvent {
    /// Keywords that stand before a parenthesis, and common functions of the server. A stored function with such a name can only be called
    /// with its database.
    private static let builtIn: Set<String> = [
        "and", "between", "in", "not", "or", "partition", "set", "value", "values", "where", "abs", "cast", "coalesce", "concat",
        "concat_ws", "convert", "curdate", "current_timestamp", "curtime", "date", "date_add", "date_format", "date_sub", "floor",
        "from_unixtime", "greatest", "if", "ifnull", "least", "length", "lower", "md5", "name_const", "now", "nullif", "round", "sysdate",
        "unhex", "unix_timestamp", "upper", "utc_timestamp", "uuid",
    ]
    /// Words after the name of the table whose rows a statement changes.
    private static let clauses: Set<String> = ["order", "returning", "set", "value", "values", "where"]

    /// Whether the statement has a SELECT, as in CREATE TABLE … SELECT. True if its text cannot be read.
    package var hasSelect: Bool { hasToken { reader in reader.isWord("select") } }

    /// Whether an INSERT, REPLACE, UPDATE or DELETE may call a stored function: it calls a function that is not known here, or it reads other
    /// tables, which may be views that call one. True if its text is incomplete or cannot be read.
    package var mayCallStoredFunction: Bool {
        var isAfterTable = false
        var isQualified = false
        // Whether a parenthesis after the last token would be a call of a function that is not known.
        var isUnknownName = false
        return !isComplete
            || hasToken { reader in
                let isOpening = reader.isSymbol(.openParenthesis)
                if reader.isWord("select") || reader.isWord("table") || isOpening && isUnknownName { return true }
                let word = reader.word ?? ""
                if isOpening || Self.clauses.contains(word) { isAfterTable = true }
                isUnknownName = isAfterTable && reader.name != nil && (isQualified || !Self.builtIn.contains(word))
                isQualified = reader.isSymbol(.dot)
                return false
            }
    }

    /// Whether a token meets a condition, or the text cannot be read.
    private func hasToken(where condition: (DefinitionReader) -> Bool) -> Bool {
        let session = TableStatement.Session(self, isMariaDB: true)
        var reader = DefinitionReader(session.utf8(query), mode: session.mode)
        repeat {
            do { try reader.advance() } catch { return true }
            if condition(reader) { return true }
        } while reader.token.kind != .end
        return false
    }
}
