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

    /// A name of `--redact`.
    private struct Column {
        /// It and the other names that such a column has had at any time, in lower case.
        var names: Set<String>
        /// Whether a printed table has had it.
        var isFound = false
        /// Whether a warning has named it.
        var isReported = false
    }

    private let columns: Mutex<[String: Column]>
    /// Whether the first rows of each table had a hidden column, and whether any had.
    private let tables = Mutex<[TableName: (first: Bool, any: Bool)]>([:])

    init(_ names: [String]) {
        let typed = Set(names.flatMap { $0.lowercased().split(separator: ",").map(String.init) }).subtracting([Self.passwords])
        columns = Mutex(Dictionary(uniqueKeysWithValues: typed.map { ($0, Column(names: [$0])) }))
    }

    /// Hides each column under its other names, too. As with the typed names, this holds in all tables: an online schema change renames a
    /// column in a copy of its table.
    ///
    /// - Parameter renames: see ``TableStatement/renamedColumns``.
    func follow(_ renames: some Collection<Set<String>>) {
        columns.withLock { columns in
            for (typed, var column) in columns {
                while let pair = renames.first(where: { $0.intersection(column.names).count == 1 }) { column.names.formUnion(pair) }
                columns[typed] = column
            }
        }
    }

    /// Warnings for the names that no printed table has had so far. Each name is in one warning of a run.
    ///
    /// - Parameters:
    ///   - place: what was searched, such as "a selected table".
    ///   - present: the names of its columns, in lower case; nil for those of the printed tables.
    func takeWarnings(about place: String, having present: Set<String>? = nil) -> [String] {
        columns.withLock { columns in
            let missing = columns.filter { typed, column in
                !column.isFound && !column.isReported && present.map { !typed.hasPrefix("@") && $0.isDisjoint(with: column.names) } != false
            }
            for typed in missing.keys { columns[typed]?.isReported = true }
            return missing.keys.sorted().map { "--redact \($0) matches no column of \(place)" }
        }
    }

    /// Whether the rows of a table were selected.
    var hasSeenTable: Bool { tables.withLock { !$0.isEmpty } }

    /// The warnings at the end: also for tables that may have shown a column under a former name.
    var notes: [String] {
        takeWarnings(about: "a selected table")
            + tables.withLock { $0.filter { !$0.value.first && $0.value.any }.keys.sorted() }.map {
                "--redact masked nothing in the first rows of \($0.quoted); if the column had a different name then, add that name"
            }
    }

    /// For each column of a table, whether it is hidden; empty if none is. One without a name may be any of them.
    func hiddenColumns(of map: TableMapEvent) -> [Bool] {
        let hasAccounts = map.database == "mysql" && Self.accountTables.contains(map.table)
        var today: [TableToday.Column] = []
        if case .exists(let table)? = map.fate { today = table.columns }
        let hidden = columns.withLock { columns in
            map.columns.enumerated().map { index, column in
                let names = [column.name, today.first { $0.origin == index }?.name].compactMap { $0?.lowercased() }
                var isNamed = false
                for (typed, wanted) in columns where typed == "@\(index + 1)" || !wanted.names.isDisjoint(with: names) {
                    isNamed = true
                    columns[typed]?.isFound = true
                    if !typed.hasPrefix("@") { columns[typed]?.names.formUnion(names) }
                }
                guard column.name != nil else { return isNamed || hasAccounts || columns.keys.contains { !$0.hasPrefix("@") } }
                return isNamed || hasAccounts && names.contains(where: Self.accountColumns.contains)
            }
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
        // The number of open parentheses in the head of a procedure or a function. Its body needs no BEGIN, and follows the parameters.
        var routineDepth: Int?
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
                if ["procedure", "function"].contains(lastWord), words.first == "CREATE" { routineDepth = routineDepth ?? 0 }
            case .symbol(.openParenthesis): routineDepth? += 1
            case .symbol(.closeParenthesis):
                routineDepth? -= 1
                hasRows = hasRows || routineDepth == 0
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
