import Common

/// The constraints that a CREATE TABLE or an ALTER TABLE adds and drops. Names of constraints are in lower case.
struct ConstraintChanges {
    /// Bits of sql_mode and of the session's options: `MODE_NO_BACKSLASH_ESCAPES` and `OPTION_NO_FOREIGN_KEY_CHECKS`.
    private static let noBackslashEscapes: UInt64 = 1 << 20
    private static let noForeignKeyChecks: UInt32 = 1 << 26

    private(set) var table = TableName(database: "", table: "")
    /// Whether it is a CREATE TABLE, and whether that has IF NOT EXISTS. Such a statement is logged even if the table exists.
    private(set) var isCreation = false
    private(set) var mayExist = false
    private(set) var checksForeignKeys = true
    private(set) var addedKeys: [ForeignKey] = []
    /// The names of the CHECK and UNIQUE constraints that it adds.
    private(set) var addedOthers: Set<String> = []
    /// The names after DROP FOREIGN KEY, and those after DROP CONSTRAINT, which drops a constraint of any kind.
    private(set) var dropped: [(name: String, isKey: Bool)] = []

    /// The tokens that were not read yet.
    private var tokens: ArraySlice<SQLToken>

    /// Returns nil for other statements, for temporary tables, and if the text cannot be read.
    init?(_ query: borrowing QueryEvent, isMariaDB: Bool) {
        let words = StatementWords(query.query)
        guard query.isComplete, query.errorCode == 0, ["CREATE", "ALTER", "SET"].contains(words.first) else { return nil }
        var hasEscapes = true
        if let state = try? QueryStatusVariables(decoding: query.statusVariables) {
            // MariaDB can log an ALTER TABLE as two events. The second one changes the table, unless it is a rollback.
            if state.alter?.flags.isDisjoint(with: [.startAlter, .rollbackAlter]) == false { return nil }
            hasEscapes = (state.sqlMode ?? 0) & Self.noBackslashEscapes == 0
            checksForeignKeys = (state.options?.rawValue ?? 0) & Self.noForeignKeyChecks == 0
        }
        let mode = SQLTokenizer.Mode(hasEscapes: hasEscapes, isMariaDB: isMariaDB, findsKeywords: false)
        guard let all = try? SQLTokenizer.tokens(of: query.query.array, version: .max, mode: mode) else { return nil }
        tokens = all[...]
        guard readHead(database: query.database.string) else { return nil }
        while !tokens.isEmpty { readClause() }
    }

    private mutating func readHead(database: String) -> Bool {
        // MariaDB's `SET STATEMENT … FOR ALTER TABLE`.
        if skip("set") { while !tokens.isEmpty, !skip("for") { tokens.removeFirst() } }
        isCreation = skip("create")
        guard isCreation || skip("alter") else { return false }
        for word in ["or", "replace", "online", "ignore"] { skip(word) }
        guard skip("table") else { return false }
        mayExist = skipCondition()
        guard let name = takeTableName(database: database) else { return false }
        table = name
        return true
    }

    private mutating func readClause() {
        if skip("drop") {
            let isKey = skip("foreign") && skip("key")
            guard isKey || skip("constraint") else { return }
            skipCondition()
            dropped.append((takeName()?.inLowercase ?? "", isKey))
        } else if skip("constraint") {
            skipCondition()
            let name = ["foreign", "check", "unique", "primary"].contains(word) ? "" : takeName()?.inLowercase ?? ""
            if skip("foreign") { readKey(named: name) } else if word == "check" || word == "unique" { addedOthers.insert(name) }
        } else if skip("foreign") {
            readKey(named: "")
        } else if word == "references" {
            readReference(ForeignKey(name: ""))
        } else {
            tokens.removeFirst()
        }
    }

    /// Reads what follows FOREIGN.
    private mutating func readKey(named name: String) {
        tokens = tokens.drop { $0.kind != .symbol(.openParenthesis) }
        readReference(ForeignKey(name: name, columns: takeNames()))
    }

    private mutating func readReference(_ start: ForeignKey) {
        guard skip("references"), let parent = takeTableName(database: table.database) else { return }
        var key = start
        (key.parentDatabase, key.parentTable, key.parentColumns) = (parent.database, parent.table, takeNames())
        if skip("match") { _ = takeName() }
        while skip("on") {
            let isDelete = takeName()?.inLowercase == "delete"
            var text = takeName()?.uppercased() ?? ""
            if text == "SET" || text == "NO" { text += " \(takeName()?.uppercased() ?? "")" }
            guard let action = ForeignKey.Action(rawValue: text) else { break }
            if isDelete { key.onDelete = action } else { key.onUpdate = action }
        }
        addedKeys.append(key)
    }

    // MARK: - Tokens

    /// The next token in lower case; empty if it is not a word without quotes.
    private var word: String { if case .word(let text, _)? = tokens.first?.kind { text.inLowercase } else { "" } }

    @discardableResult
    private mutating func skip(_ expected: String) -> Bool { word == expected && tokens.popFirst() != nil }

    private mutating func skip(_ symbol: SQLSymbol) -> Bool { tokens.first?.kind == .symbol(symbol) && tokens.popFirst() != nil }

    /// Moves past IF EXISTS or IF NOT EXISTS.
    @discardableResult
    private mutating func skipCondition() -> Bool {
        guard skip("if") else { return false }
        skip("not")
        return skip("exists")
    }

    private mutating func takeName() -> String? {
        switch tokens.popFirst()?.kind {
        // With ANSI_QUOTES, a name looks like a string.
        case .word(let text, _), .quotedName(let text), .string(let text): text
        default: nil
        }
    }

    private mutating func takeTableName(database: String) -> TableName? {
        guard let first = takeName() else { return nil }
        guard skip(.dot) else { return TableName(database: database, table: first) }
        return takeName().map { TableName(database: first, table: $0) }
    }

    /// Reads a list in parentheses, if one follows.
    private mutating func takeNames() -> [String] {
        var names: [String] = []
        guard skip(.openParenthesis) else { return names }
        while !tokens.isEmpty, !skip(.closeParenthesis) { if let name = takeName() { names.append(name) } }
        return names
    }
}
