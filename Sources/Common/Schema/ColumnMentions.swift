/// The columns that the expressions and indexes of a table name. All names are in lowercase. There may be other words among them.
package struct ColumnMentions: Hashable, Sendable {
    /// In generated columns, functional indexes and CHECK constraints.
    package var inExpressions: Set<String> = []
    package var inIndexes: Set<String> = []
    package var hasFunctionalIndex = false
    /// The number of MariaDB's long unique keys. Each adds a hidden column.
    package var hashKeyCount = 0

    package init() {}

    /// Takes an expression as `information_schema` shows it, with names in backticks.
    package mutating func add(expression: String) {
        // A tokenizer would fail: MySQL shows each quote with a backslash before it, also one that begins a string.
        let parts = expression.lowercased().replacing("``", with: "\0").split(separator: "`")
        inExpressions.formUnion(parts.map { String($0.replacing("\0", with: "`")) })
    }

    fileprivate mutating func formUnion(_ other: ColumnMentions) {
        inExpressions.formUnion(other.inExpressions)
        inIndexes.formUnion(other.inIndexes)
        hasFunctionalIndex = hasFunctionalIndex || other.hasFunctionalIndex
        hashKeyCount = max(hashKeyCount, other.hashKeyCount)
    }
}

extension TableSchema {
    /// Sets the ``ColumnUse`` of an event's columns.
    ///
    /// - Parameter places: What became of each column of the event: its name in this table, and whether it was defined again since.
    package func markUses(in map: inout TableMapEvent, _ places: [(name: String?, isRedefined: Bool)]) {
        guard !mentions.inExpressions.isEmpty || !mentions.inIndexes.isEmpty else { return }
        let known = Dictionary(columns.map { ($0.name.lowercased(), $0) }) { first, _ in first }
        let hasComputedIndex =
            mentions.hasFunctionalIndex || columns.contains { $0.isVirtual && mentions.inIndexes.contains($0.name.lowercased()) }
        for (index, place) in places.enumerated() {
            let name = place.name?.lowercased() ?? ""
            let column = known[name]
            var use = ColumnUse()
            let isRead = column.map { $0.isGenerated || mentions.inExpressions.contains(name) } ?? !mentions.inExpressions.isEmpty
            // The column may have become a TIMESTAMP since the event: see ``TableMigration``.
            let isTimestamp = map.columns[index].isTimestamp || column?.type == "timestamp"
            if isTimestamp, isRead, !mentions.inExpressions.isEmpty { use.insert(.zoned) }
            if column != nil, !isRead, !mentions.inExpressions.isEmpty { use.insert(.unread) }
            if use.contains(.zoned), hasComputedIndex { use.insert(.zonedInIndex) }
            if mentions.inIndexes.contains(name) { use.insert(.indexed) }
            if let column, column.isGenerated {
                if column.isVirtual { use.insert(.virtual) }
                if !place.isRedefined, !column.isVirtual || use.contains(.indexed) { use.insert(.keptResult) }
            }
            map.columns[index].use.formUnion(use)
        }
    }

    /// Sets the ``mentions`` of tables from the CREATE TABLE, ALTER TABLE, RENAME TABLE and CREATE INDEX statements of a text.
    static func addMentions(in text: [UInt8], to tables: inout [TableSchema]) throws(SQLError) {
        var scanner = MentionScanner(reader: DefinitionReader(text))
        try scanner.scan()
        for index in tables.indices { tables[index].mentions = scanner.found[tables[index].name.lowercased()] ?? ColumnMentions() }
    }
}

/// Finds the parentheses that hold expressions or the parts of an index.
private struct MentionScanner {
    var reader: DefinitionReader
    /// By the names of tables in lowercase, without their databases.
    private(set) var found: [String: ColumnMentions] = [:]

    init(reader: DefinitionReader) { self.reader = reader }

    mutating func scan() throws(SQLError) {
        var isFirst = true
        try reader.advance()
        while reader.token.kind != .end {
            if isFirst, reader.isWord("delimiter") {
                try reader.takeDelimiter()
                continue
            }
            isFirst = reader.isSymbol(.semicolon)
            switch reader.word {
            case "create", "alter": try definition()
            case "rename": try renaming()
            default: try reader.advance()
            }
        }
    }

    /// Reads a statement that begins with CREATE or ALTER, if it is about a table or an index.
    private mutating func definition() throws(SQLError) {
        try reader.advance()
        try reader.skip(anyOf: ["or", "replace", "online", "ignore", "unique"])
        let isIndex = try reader.skip("index")
        while isIndex, !reader.isAtEnd, !reader.isWord("on") { try reader.advance() }
        guard try reader.skip(isIndex ? "on" : "table") else { return }
        try reader.skip(anyOf: ["if", "not", "exists"])
        guard let name = try takeTable() else { return }
        if reader.isSymbol(.openParenthesis), try reader.next().word == "like" { try reader.advance() }
        if try reader.skip("like"), let model = try takeTable() { carry(from: model, to: name) }
        let (mentions, newName) = try statement(isIndex: isIndex)
        found[name, default: ColumnMentions()].formUnion(mentions)
        if let newName { carry(from: name, to: newName) }
    }

    /// Reads a RENAME TABLE.
    private mutating func renaming() throws(SQLError) {
        try reader.advance()
        guard reader.isWord("table") || reader.isWord("tables") else { return }
        repeat {
            try reader.advance()
            try reader.skip(anyOf: ["if", "exists"])
            guard let name = try takeTable() else { return }
            while !reader.isAtEnd, !reader.isWord("to") { try reader.advance() }
            guard try reader.skip("to"), let newName = try takeTable() else { return }
            carry(from: name, to: newName)
        } while reader.isSymbol(.comma)
    }

    private mutating func takeTable() throws(SQLError) -> String? { try reader.takeTableName()?.table.lowercased() }

    /// Both names keep what they have, because a table in another database may have one of them.
    private mutating func carry(from name: String, to other: String) {
        guard let mentions = found[name] else { return }
        found[other, default: ColumnMentions()].formUnion(mentions)
    }

    /// Reads the rest of a statement.
    ///
    /// - Parameter isIndex: Whether the first parentheses hold the parts of an index.
    /// - Returns: What it mentions, and the new name of the table if it has a RENAME.
    private mutating func statement(isIndex: Bool) throws(SQLError) -> (mentions: ColumnMentions, newName: String?) {
        var mentions = ColumnMentions()
        var newName: String?
        var isKey = isIndex
        var isUnique = false
        while !reader.isAtEnd {
            let word = reader.word
            if word == "create" { break }
            if word == "alter" || word == "rename", try reader.next().word == "table" { break }
            if reader.isSymbol(.openParenthesis), isKey {
                try names(into: &mentions, expressionDepth: 2)
                continue
            }
            if reader.isSymbol(.comma) || reader.isSymbol(.closeParenthesis) { (isKey, isUnique) = (false, false) }
            try reader.advance()
            switch word {
            case "as", "check": if reader.isSymbol(.openParenthesis) { try names(into: &mentions, expressionDepth: 1) }
            case "key", "index": isKey = true
            case "unique": (isKey, isUnique) = (true, true)
            case "using": if isUnique, reader.isWord("hash") { mentions.hashKeyCount += 1 }
            case "rename":
                if reader.isWord("column") || reader.isWord("index") || reader.isWord("key") { continue }
                try reader.skip(anyOf: ["to", "as"])
                newName = try takeTable()
            default: break
            }
        }
        return (mentions, newName)
    }

    /// Takes the names in parentheses, and moves past the closing one.
    ///
    /// - Parameter expressionDepth: Names in at least so many parentheses belong to an expression.
    private mutating func names(into mentions: inout ColumnMentions, expressionDepth: Int) throws(SQLError) {
        var depth = 0
        repeat {
            if reader.isSymbol(.openParenthesis) { depth += 1 }
            if reader.isSymbol(.closeParenthesis) { depth -= 1 }
            if let name = reader.name?.lowercased() {
                if depth >= expressionDepth { mentions.inExpressions.insert(name) } else { mentions.inIndexes.insert(name) }
                if expressionDepth > 1, depth >= expressionDepth { mentions.hasFunctionalIndex = true }
            }
            try reader.advance()
        } while depth > 0 && reader.token.kind != .end
    }
}
