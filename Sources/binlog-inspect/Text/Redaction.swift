import Common
import Synchronization

/// What `--redact` hides: the values of some columns, the values in statements, and the hashes of passwords.
final class Redaction: Sendable {
    /// The name that hides only what is always hidden.
    static let passwords = "passwords"
    static let mark = "…"
    /// The tables of the database `mysql` with hashes, and these columns.
    private static let accountTables: Set<String> = ["user", "global_priv", "password_history", "servers"]
    private static let accountColumns: Set<String> = ["authentication_string", "password", "priv", "user_attributes"]
    /// In DDL, strings after these words may be secret, except the names of plugins and accounts.
    private static let secretWords: Set<String> = ["identified", "password", "connection"]
    /// After these words, a definition has a query or a program, with any values.
    private static let bodyWords: Set<String> = ["select", "do", "row", "begin"]
    private static let wordsBeforeNames: Set<String> = ["with", "via", "for"]

    /// In lower case.
    private let columns: Set<String>
    /// The names that hidden columns have had at any time.
    private let found = Mutex<Set<String>>([])

    init(_ names: [String]) {
        columns = Set(names.flatMap { $0.lowercased().split(separator: ",").map(String.init) }).subtracting([Self.passwords])
    }

    /// Whether the first rows of each table had a hidden column, and whether any had.
    private let tables = Mutex<[TableName: (first: Bool, any: Bool)]>([:])

    /// Warnings for names that no printed table has had, and for tables that may have shown a column under a former name.
    var notes: [String] {
        found.withLock { columns.subtracting($0).sorted() }.map { "--redact \($0) matches no column of a selected table" }
            + tables.withLock { $0.filter { !$0.value.first && $0.value.any }.keys.sorted() }.map {
                "--redact has hidden nothing in the first rows of \($0.quoted); if the column had another name then, add that"
            }
    }

    /// For each column of a table, whether it is hidden; empty if none is. One without a name may be any of them.
    func hiddenColumns(of map: TableMapEvent) -> [Bool] {
        let hasAccounts = map.database == "mysql" && Self.accountTables.contains(map.table)
        var today: [TableToday.Column] = []
        if case .exists(let table)? = map.fate { today = table.columns }
        let hidden = map.columns.enumerated().map { index, column in
            let names = [column.name, today.first { $0.origin == index }?.name].compactMap { $0?.lowercased() }
            let isNamed = found.withLock { found in
                if columns.contains("@\(index + 1)") { found.insert("@\(index + 1)") }
                guard names.contains(where: { columns.contains($0) || found.contains($0) }) else {
                    return columns.contains("@\(index + 1)")
                }
                found.formUnion(names)
                return true
            }
            guard column.name != nil else { return isNamed || hasAccounts || columns.contains { !$0.hasPrefix("@") } }
            return isNamed || hasAccounts && names.contains(where: Self.accountColumns.contains)
        }
        let hidesAny = hidden.contains(true)
        tables.withLock { tables in
            let name = TableName(database: map.database, table: map.table)
            tables[name] = (tables[name]?.first ?? hidesAny, tables[name]?.any == true || hidesAny)
        }
        return hidesAny ? hidden : []
    }

    /// A statement without its secrets. One that changes rows ends before its first value, because the text does not show for which column
    /// a value is, and because the end of a string depends on the session's settings.
    ///
    /// - Parameter statement: In UTF-8.
    func hide(in statement: [UInt8]) -> [UInt8] {
        let words = StatementWords(statement.span.bytes)
        guard var hasRows = ChangeKind(words).map({ $0 == .statement }) else { return statement }
        var tokens = SQLTokenizer(statement, version: 999_999, at: 0, keepsOtherEscapes: false)
        var (shown, end, isSecret, lastWord) = ([UInt8](), 0, false, "")
        while let token = try? tokens.next() {
            // A comment may have anything.
            let space = statement[end..<token.start]
            shown += space.allSatisfy { $0 <= UInt8(ascii: " ") } || !hasRows && !isSecret ? space : [UInt8(ascii: " ")]
            var text = statement[token.start..<token.end]
            switch token.kind {
            case .end: return shown
            case .word(let word, _):
                lastWord = word.lowercased()
                isSecret = isSecret || Self.secretWords.contains(lastWord)
                hasRows = hasRows || Self.bodyWords.contains(lastWord) && (words.first == "CREATE" || words.first == "ALTER")
            case .string, .integer, .decimal, .unknown:
                if hasRows { return shown + Self.mark.utf8 }
                let isName = Self.wordsBeforeNames.contains(lastWord) || statement.dropFirst(token.end).first == UInt8(ascii: "@")
                let isNumber = text.allSatisfy { (UInt8(ascii: "0")...UInt8(ascii: "9")).contains($0) }
                if isSecret, !isName, !isNumber { text = ArraySlice("'\(Self.mark)'".utf8) }
                lastWord = ""
            default: break
            }
            shown += text
            end = token.end
        }
        // A quote is not closed.
        return shown + Self.mark.utf8
    }
}
