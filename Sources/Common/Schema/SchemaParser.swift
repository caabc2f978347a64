extension TableSchema {
    /// Reads the tables that the CREATE TABLE statements of a dump create. The text is the output of mysqldump, mariadb-dump or SHOW CREATE
    /// TABLE.
    ///
    /// The database is the one before the table's name, or that of the last USE. Triggers and foreign keys are included if the text creates
    /// them, too. Statements that alter, rename or drop tables are applied in their order, as in a file of migrations. Everything else is skipped.
    ///
    /// - Throws: ``CodecError`` if a quote or a comment is not closed, if a CREATE TABLE is not one that a server prints, or if it is not known
    ///   what a statement does to the tables.
    public static func tables(parsing text: [UInt8]) throws(CodecError) -> [TableSchema] {
        var parser = SchemaParser(text)
        do {
            var tables = try parser.tables()
            try addMentions(in: text, to: &tables)
            return tables
        } catch {
            throw CodecError(.invalid, at: parser.reader.token.start, error.message)
        }
    }
}

extension ColumnSchema {
    /// A column of a type as `information_schema.columns` has it in COLUMN_TYPE: `int unsigned`, `enum('a','b')`.
    public init(name: String, columnType: String) throws(CodecError) {
        var reader = DefinitionReader(Array(columnType.utf8))
        do {
            try reader.advance()
            self = try reader.column(named: name, ofTable: "").schema
        } catch { throw CodecError(.invalid, at: 0, "`\(name)` \(columnType): \(error.message)") }
    }
}

/// Reads the tables out of a dump, or out of a file of migrations.
private struct SchemaParser {
    var reader: DefinitionReader
    private let text: [UInt8]
    private var made = ScriptedTables()
    /// The names of the procedures that alter tables, in lowercase.
    private var alteringProcedures: Set<String> = []
    /// Whether a string since the last EXECUTE contains a statement that alters a table.
    private var hasQuotedChange = false

    init(_ text: [UInt8]) {
        self.text = text
        reader = DefinitionReader(text)
    }

    mutating func tables() throws(SQLError) -> [TableSchema] {
        // The first word of the current statement; nil between statements.
        var verb: String?
        try reader.advance()
        while reader.token.kind != .end {
            let (word, start) = (reader.word, reader.token.start)
            if try takeStatement(word, isFirst: verb == nil) {
                verb = nil
                continue
            }
            if verb == nil { verb = word ?? "" }
            if case .string(let string) = reader.token.kind, ["set", "select", "prepare", "execute"].contains(verb) {
                hasQuotedChange = hasQuotedChange || Self.mayAlter(string)
            }
            if verb == "execute", hasQuotedChange { throw refusal(at: start, "it executes dynamic SQL") }
            if reader.isSymbol(.semicolon) { verb = nil }
            try reader.advance()
        }
        return made.tables
    }

    /// Reads the statement that begins here, if it matters. The output of SHOW CREATE TABLE has other words before a statement, and no `;`.
    ///
    /// - Parameter isFirst: Whether the last statement has ended.
    private mutating func takeStatement(_ word: String?, isFirst: Bool) throws(SQLError) -> Bool {
        let start = reader.token.start
        switch word {
        case "create": try create()
        case "alter", "drop", "rename": return try change()
        case "use" where isFirst:
            try reader.advance()
            if let name = reader.name { reader.database = name }
            return false
        case "delimiter" where isFirst: try reader.takeDelimiter()
        case "call" where isFirst:
            try reader.advance()
            guard let name = try reader.takeTableName(), alteringProcedures.contains(name.table.lowercased()) else { return true }
            throw refusal(at: start, "it calls a procedure that alters tables")
        default: return false
        }
        return true
    }

    /// The error for a statement that may change tables in an unknown way.
    private func refusal(at start: Int, _ reason: String) -> SQLError {
        let lineStart = text[..<start].lastIndex { $0 == UInt8(ascii: "\n") || $0 == UInt8(ascii: ";") }.map { $0 + 1 } ?? 0
        let statement = text[lineStart...].prefix(2 * StatementExcerpt.maxBytes).prefix { $0 != UInt8(ascii: ";") }.drop(
            while: \.isSQLSpace)
        let line = 1 + text[..<start].count { $0 == UInt8(ascii: "\n") }
        let excerpt = StatementExcerpt.text(of: Array(statement), SQLTokenizer.Mode())
        return reader.unexpected("cannot apply the statement at line \(line) (\(reason)): \(excerpt)")
    }

    private static func mayAlter(_ text: String) -> Bool {
        let words = text.lowercased().split(whereSeparator: \.isWhitespace)
        return zip(words, words.dropFirst()).contains { ($0 == "alter" || $0 == "rename") && $1 == "table" }
    }

    // MARK: - CREATE

    private mutating func create() throws(SQLError) {
        try reader.advance()
        let kind = try reader.skipToKindOfObject()
        guard ["table", "trigger", "procedure", "function", "event"].contains(kind) else { return }
        try reader.advance()
        switch kind {
        case "table": try table()
        case "trigger":
            guard let (name, table) = try reader.triggerHead() else { return }
            made.addTrigger(name, on: table)
            _ = try skipProgram()
        default:
            try reader.skip(anyOf: ["if", "not", "exists"])
            // A privilege such as CREATE EVENT, or a title, has no parameters and no schedule.
            guard let name = try reader.takeTableName(), reader.isSymbol(.openParenthesis) || reader.isWord("on") else { return }
            if try skipProgram() { alteringProcedures.insert(name.table.lowercased()) }
        }
    }

    /// Reads the table whose name begins here.
    private mutating func table() throws(SQLError) {
        let keepsExisting = reader.isWord("if")
        try reader.skip(anyOf: ["if", "not", "exists"])
        guard let name = try reader.takeTableName() else { return }
        if reader.isSymbol(.openParenthesis), try reader.next().word == "like" { try reader.advance() }
        guard reader.isSymbol(.openParenthesis) else {
            let model = try reader.skip("like") ? try reader.takeTableName() : nil
            return made.create(name, like: model, keepsExisting: keepsExisting)
        }
        var definition = try reader.elements(ofTable: name.table)
        while !reader.isAtEnd, !reader.isSymbol(.star), !["create", "alter", "drop", "rename"].contains(reader.word) {
            if let charset = try reader.charsetOption() {
                definition.charset = definition.charset ?? charset
            } else {
                if reader.isWord("versioning") { definition.isVersioned = true }
                try reader.advance()
            }
        }
        made.create(name, definition, keepsExisting: keepsExisting)
    }

    /// Moves past the rest of a trigger, a routine or an event. Their statements do not run when they are created.
    ///
    /// - Returns: Whether one of these statements may alter a table.
    private mutating func skipProgram() throws(SQLError) -> Bool {
        var (depth, alters) = (0, false)
        var previous: String?
        let delimiter = reader.delimiter
        while reader.token.kind != .end {
            let token = reader.token
            var isLast = depth <= 0 && reader.isSymbol(.semicolon)
            if let delimiter { isLast = reader.tokenBytes.elementsEqual(delimiter) }
            // The output of SHOW CREATE TRIGGER has nothing at its end.
            if delimiter == nil, depth <= 0, reader.isWord("create") { break }
            let word = previous == "." ? nil : token.word
            if case .string(let string) = token.kind, Self.mayAlter(string) { alters = true }
            if word == "table", previous == "alter" || previous == "rename" { alters = true }
            // Only BEGIN and CASE are counted, because IF and REPEAT are also functions.
            if word == "begin" || word == "case" && previous != "end" { depth += 1 }
            if word == "end" { depth -= 1 }
            if previous == "end", ["if", "loop", "while", "repeat"].contains(word) { depth += 1 }
            previous = reader.isSymbol(.dot) ? "." : word
            try reader.advance()
            if isLast { break }
        }
        return alters
    }

    // MARK: - ALTER, DROP and RENAME

    /// Applies the statement that begins here; returns false if it is not about tables or triggers.
    private mutating func change() throws(SQLError) -> Bool {
        let (beginning, verb) = (reader, reader.word)
        var head = reader
        try head.advance()
        try head.skip(anyOf: ["online", "offline", "ignore"])
        let kind = head.word
        guard kind == "table" || kind == "tables" || verb == "drop" && ["database", "schema", "trigger"].contains(kind) else {
            return false
        }
        try head.advance()
        let mayBeMissing = head.isWord("if")
        try head.skip(anyOf: ["if", "exists"])
        let name = try head.takeTableName()
        reader = head
        if kind == "trigger" {
            if let name { made.dropTrigger(name) }
            return true
        }
        let actions: [TableStatement.Action]
        let keys: ScriptedTables.KeyChanges
        do throws(SQLError) {
            actions = try TableStatementParser.actions(at: beginning)
            keys = try keyChanges(in: name?.database ?? "")
        } catch { throw refusal(at: beginning.token.start, error.message) }
        if verb == "alter", let name {
            let edits = actions.flatMap { if case .alter(_, let edits) = $0 { edits } else { [ColumnEdit]() } }
            do throws(TableLayout.Misfit) { try made.alter(name, edits, keys) } catch {
                throw refusal(at: beginning.token.start, error.reason)
            }
        }
        for action in actions {
            switch action {
            case .rename(let name, let newName, _): made.rename(name, to: newName)
            case .drop(let name): made.drop(name, mayBeMissing: mayBeMissing)
            case .dropDatabase(let name): made.dropDatabase(name)
            default: break
            }
        }
        return true
    }

    /// Reads the rest of a statement, for the keys that it adds and drops.
    private mutating func keyChanges(in database: String) throws(SQLError) -> ScriptedTables.KeyChanges {
        var changes = ScriptedTables.KeyChanges()
        var constraint = ""
        while !reader.isAtEnd {
            if try reader.skip("drop") {
                if try reader.skip("primary") {
                    changes.primaryKey = changes.primaryKey ?? []
                } else if reader.isWord("foreign") || reader.isWord("constraint") {
                    try reader.skip(anyOf: ["foreign", "constraint", "key", "if", "exists"])
                    if let name = reader.name { changes.dropped.insert(name.lowercased()) }
                }
            } else if reader.isWord("foreign") {
                var key = try reader.foreignKey(named: constraint)
                if key.parentDatabase.isEmpty { key.parentDatabase = database }
                changes.added.append(key)
                constraint = ""
            } else if reader.isWord("primary") {
                // Without a list of columns, it is a part of a column's definition.
                try reader.advance()
                try reader.skip(anyOf: ["key", "using", "btree", "hash"])
                if reader.isSymbol(.openParenthesis) { changes.primaryKey = try reader.primaryKey() }
            } else if try reader.skip("constraint") {
                constraint = reader.isWord("foreign") ? "" : reader.name ?? ""
            } else {
                if reader.isSymbol(.comma) { constraint = "" }
                try reader.advance()
            }
        }
        return changes
    }
}
