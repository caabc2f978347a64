/// Reads what a statement does to tables. Nothing is guessed: if a part is not understood, the columns of each table that the statement defines
/// are unknown.
struct TableStatementParser {
    var reader: DefinitionReader
    private(set) var actions: [TableStatement.Action] = []
    /// The tables that the statement creates, alters, renames, truncates or drops, as far as it has been read.
    private var defined: [TableName] = []
    /// Other tables that it changes: temporary tables, tables of indexes, and tables whose rows it changes. A database that it drops is a name
    /// with an empty table. Nil if the syntax does not show the tables.
    private var others: [TableName]? = []
    private let isOracle: Bool
    private let mayShiftTimes: Bool

    /// The tables that the statement changes. Nil if the syntax does not show them, as in an UPDATE of several tables.
    var changed: [TableName]? { others.map { defined + $0 } }

    /// - Parameter text: In UTF-8.
    init(_ text: [UInt8], in session: TableStatement.Session) {
        reader = DefinitionReader(text, mode: session.mode)
        reader.database = session.database
        reader.readsRealAsFloat = session.readsRealAsFloat
        isOracle = session.isOracle
        // MySQL logs the zone of an ALTER TABLE if it has copied a TIMESTAMP. MariaDB copies the instant.
        mayShiftTimes = !session.isMariaDB && session.clock.usesNamedZone
    }

    /// Reads the statement that a reader is at, in a text of many statements.
    ///
    /// - Throws: if it is not understood.
    static func actions(at reader: DefinitionReader) throws(SQLError) -> [TableStatement.Action] {
        var parser = TableStatementParser([], in: TableStatement.Session())
        parser.reader = reader
        try parser.statement()
        return parser.actions
    }

    /// - Parameter unknownReason: A reason, outside of its text, why it is not known what the statement did; nil if there is none.
    mutating func parse(unknownReason: String?) {
        var unknownReason = unknownReason
        do throws(SQLError) {
            try reader.advance()
            try statement()
            if let part = reader.unknownPart { unknownReason = unknownReason ?? DefinitionReader.notUnderstood(part) }
        } catch {
            unknownReason = unknownReason ?? error.message
            if changed == [] { others = nil }
        }
        if let unknownReason { actions = defined.map { .unknown($0, unknownReason) } }
    }

    // MARK: - Statements

    private mutating func statement() throws(SQLError) {
        // MariaDB's SET STATEMENT variable=value FOR statement
        if reader.isWord("set") {
            guard try reader.next().word == "statement" else { return }
            while !reader.isAtEnd, !reader.isWord("for") {
                if reader.isSymbol(.openParenthesis) { try reader.skipParentheses() } else { try reader.advance() }
            }
            try reader.skip("for")
        }
        let verb = reader.word
        try reader.advance()
        switch verb {
        case "create": try create()
        case "alter":
            try reader.skip(anyOf: ["online", "offline", "ignore"])
            if try reader.skip("table") {
                try alterTable()
            } else if try reader.skip("sequence") {
                try reader.skip(anyOf: ["if", "exists"])
                others = try reader.takeTableName().map { [$0] }
            }
        case "drop": try drop()
        case "rename": if reader.isWord("table") || reader.isWord("tables") { try renameTables() }
        case "truncate":
            try reader.skip("table")
            actions = [.empty(try takeTable(), .truncation)]
            try skipWait()
        default:
            others = nil
            others = try tablesOfRows(verb)
        }
        if !actions.isEmpty, !reader.isAtEnd { throw reader.notUnderstood }
    }

    private mutating func create() throws(SQLError) {
        let replaces = try reader.skip("or")
        try reader.skip("replace")
        let isTemporary = try reader.skip("temporary")
        try reader.skip(anyOf: ["online", "offline", "unique", "fulltext", "spatial", "vector"])
        switch reader.word {
        case "table", "sequence":
            let isSequence = reader.isWord("sequence")
            try reader.advance()
            let keepsExisting = try reader.skip("if")
            try reader.skip(anyOf: ["not", "exists"])
            let table = try takeTable()
            if isTemporary {
                actions = [.createTemporary(table)]
                (others, defined) = (defined, [])
            } else if isSequence {
                actions = [.createUnknown(table, "it is a sequence", keepsExisting: keepsExisting)]
            } else {
                actions = [try createTable(table, keepsExisting: keepsExisting)]
                if isOracle { throw reader.unexpected("data types have a different meaning with sql_mode=ORACLE") }
            }
            try skipRest()
        case "database", "schema":
            try reader.advance()
            if reader.isWord("if") { return }
            guard let name = try reader.takeName() else { throw reader.notUnderstood }
            if replaces { dropDatabase(name) } else { actions = [.createDatabase(name)] }
            try skipRest()
        case "index": try takeIndex()
        default: return
        }
    }

    private mutating func drop() throws(SQLError) {
        let isTemporary = try reader.skip("temporary")
        try reader.skip(anyOf: ["online", "offline"])
        switch reader.word {
        case "table", "tables", "sequence":
            repeat {
                try reader.advance()
                try reader.skip(anyOf: ["if", "exists"])
                let table = try takeTable()
                actions.append(isTemporary ? .dropTemporary(table) : .drop(table))
            } while reader.isSymbol(.comma)
            if isTemporary { (others, defined) = (defined, []) }
            try reader.skip(anyOf: ["restrict", "cascade"])
            try skipWait()
        case "database", "schema":
            try reader.advance()
            try reader.skip(anyOf: ["if", "exists"])
            if let name = try reader.takeName() { dropDatabase(name) }
        case "index": try takeIndex()
        default: return
        }
    }

    private mutating func dropDatabase(_ name: String) {
        actions = [.dropDatabase(name)]
        others = [TableName(database: name, table: "")]
    }

    /// Reads the part after INDEX, up to the name of the table.
    private mutating func takeIndex() throws(SQLError) {
        others = nil
        while !reader.isAtEnd, !reader.isWord("on") { try reader.advance() }
        try reader.skip("on")
        others = try reader.takeTableName().map { [$0] }
    }

    private mutating func renameTables() throws(SQLError) {
        var mayBeMissing = false
        repeat {
            try reader.advance()
            if try reader.skip("if") {
                mayBeMissing = true
                try reader.skip("exists")
            }
            let table = try takeTable()
            try skipWait()
            guard try reader.skip("to") else { throw reader.notUnderstood }
            actions.append(.rename(table, to: try takeTable(), mayBeMissing: mayBeMissing))
        } while reader.isSymbol(.comma)
    }

    // MARK: - CREATE TABLE

    /// Reads the part after the table's name.
    private mutating func createTable(_ table: TableName, keepsExisting: Bool) throws(SQLError) -> TableStatement.Action {
        let selects = TableStatement.Action.createUnknown(table, "the columns are defined by a SELECT", keepsExisting: keepsExisting)
        var definition = TableDefinition()
        if reader.isSymbol(.openParenthesis) {
            let next = try reader.next()
            if next.word == "like" {
                try reader.advance()
            } else {
                if Self.beginsQuery(next) { return selects }
                definition = try reader.elements(ofTable: table.table)
            }
        }
        if try reader.skip("like") {
            guard let model = try reader.takeTableName() else { throw reader.notUnderstood }
            return .createLike(table, model, keepsExisting: keepsExisting)
        }
        var isPartitioned = false
        while !reader.isAtEnd {
            if let charset = try reader.charsetOption() {
                definition.charset = definition.charset ?? charset
                continue
            }
            switch reader.word {
            case "as", "select", "table", "values": return selects
            case "with":
                try reader.advance()
                guard reader.isWord("system") else { return selects }
                definition.isVersioned = true
            case "partition": isPartitioned = true
            default: break
            }
            if reader.isSymbol(.openParenthesis) {
                // Parentheses of partitions never contain a query, but may contain other parentheses.
                if !isPartitioned, Self.beginsQuery(try reader.next()) { return selects }
                try reader.skipParentheses()
            } else {
                try reader.advance()
            }
        }
        if definition.columns.isEmpty { throw reader.notUnderstood }
        return .create(table, definition, keepsExisting: keepsExisting)
    }

    /// Whether the first token after an opening parenthesis begins a query.
    private static func beginsQuery(_ token: SQLToken) -> Bool {
        token.kind == .symbol(.openParenthesis) || ["select", "table", "values", "with"].contains(token.word)
    }

    // MARK: - ALTER TABLE

    private mutating func alterTable() throws(SQLError) {
        try reader.skip(anyOf: ["if", "exists"])
        let table = try takeTable()
        try skipWait()
        var alteration = TableAlteration()
        var misfit: SQLError?
        while !reader.isAtEnd {
            do throws(SQLError) { try alteration.take(&reader) } catch {
                misfit = misfit ?? error
                // The rest of the statement may name another table that it changes.
                repeat { try reader.advance() } while !reader.isAtEnd && !reader.isWord("rename") && !reader.isWord("exchange")
            }
            if reader.isSymbol(.comma) { try reader.advance() }
        }
        alteration.finish()
        defined += [alteration.exchanged, alteration.newName].compactMap(\.self)
        if let misfit { throw misfit }
        if isOracle, !alteration.edits.isEmpty { throw reader.unexpected("data types have a different meaning with sql_mode=ORACLE") }
        // Without edits, the statement may still have changed values: see ``TableHistory/wasRebuilt(database:table:since:)``.
        if !alteration.edits.isEmpty || mayShiftTimes { actions.append(.alter(table, alteration.edits)) }
        if let other = alteration.exchanged {
            actions += [.empty(table, .exchange), .empty(other, .exchange)]
        } else if alteration.emptiesTable {
            actions.append(.empty(table, .other))
        }
        if let name = alteration.newName { actions.append(.rename(table, to: name, mayBeMissing: false)) }
    }

    // MARK: - Parts

    private mutating func takeTable() throws(SQLError) -> TableName {
        guard let name = try reader.takeTableName() else { throw reader.notUnderstood }
        defined.append(name)
        return name
    }

    /// MariaDB's `WAIT 5` and `NOWAIT`.
    private mutating func skipWait() throws(SQLError) {
        if try reader.skip("wait") { try reader.advance() }
        try reader.skip("nowait")
    }

    private mutating func skipRest() throws(SQLError) {
        while !reader.isAtEnd { try reader.advance() }
    }
}

// MARK: - Other statements

extension TableStatementParser {
    /// The tables that a statement changes if it is not a definition of tables. Begins at the second word. Nil if the syntax does not show the
    /// tables.
    private mutating func tablesOfRows(_ verb: String?) throws(SQLError) -> [TableName]? {
        switch verb {
        case "grant", "revoke", "flush", "install", "uninstall": return []
        case "analyze", "optimize", "repair":
            try reader.skip(anyOf: ["no_write_to_binlog", "local"])
            guard reader.isWord("table") || reader.isWord("tables") else { return [] }
            var tables: [TableName] = []
            repeat {
                try reader.advance()
                guard let table = try reader.takeTableName() else { return nil }
                tables.append(table)
            } while reader.isSymbol(.comma)
            return tables
        case "insert", "replace":
            try reader.skip(anyOf: ["low_priority", "delayed", "high_priority", "ignore", "into"])
            return try reader.takeTableName().map { [$0] }
        case "update":
            try reader.skip(anyOf: ["low_priority", "ignore"])
            guard let table = try reader.takeTableName(), reader.isWord("set") else { return nil }
            return [table]
        case "delete":
            try reader.skip(anyOf: ["low_priority", "quick", "ignore"])
            guard try reader.skip("from"), let table = try reader.takeTableName() else { return nil }
            return reader.isAtEnd || ["where", "order", "limit", "returning"].contains(reader.word) ? [table] : nil
        default: return nil
        }
    }
}
