/// The part of `CREATE TABLE name (…) …` after the name.
struct TableDefinition: Hashable, Sendable {
    var columns: [DeclaredColumn] = []
    var primaryKey: [TableSchema.KeyPart] = []
    var foreignKeys: [ForeignKey] = []
    /// The default charset of the table; nil if the statement does not name one, or if it is not known.
    var charset: Charset?
    /// WITH SYSTEM VERSIONING.
    var isVersioned = false

    func schema(named name: TableName) -> TableSchema {
        var table = TableSchema(
            database: name.database, name: name.table, columns: columns.map { $0.column(inTableOf: charset) }, primaryKey: primaryKey)
        table.mandatoryColumns = Set(columns.filter(\.isMandatory).map(\.schema.name) + primaryKey.map(\.column))
        table.charset = charset
        table.foreignKeys = foreignKeys
        for index in foreignKeys.indices where foreignKeys[index].parentDatabase.isEmpty {
            table.foreignKeys[index].parentDatabase = name.database
        }
        table.isVersioned = isVersioned
        return table
    }
}

extension DefinitionReader {
    /// The first words of a table's elements that are not columns.
    private static let keywords: Set<String> = [
        "primary", "key", "index", "unique", "fulltext", "spatial", "constraint", "foreign", "check", "like",
    ]
    /// These words begin such an element only if one of the listed words follows. Otherwise they are names of columns.
    private static let conditionalKeywords: [String: Set<String>] = [
        "period": ["for"], "vector": ["index", "key"], "system": ["versioning"],
    ]

    /// Whether a key, a constraint or another element of a table begins here that is not a column.
    func beginsKey() throws(SQLError) -> Bool {
        guard let word else { return false }
        if Self.keywords.contains(word) { return true }
        guard let others = Self.conditionalKeywords[word], let second = try next().word else { return false }
        return others.contains(second)
    }

    /// Reads the elements of a table from the opening parenthesis on, and moves past the closing one.
    mutating func elements(ofTable table: String) throws(SQLError) -> TableDefinition {
        var definition = TableDefinition()
        repeat {
            try advance()
            try element(of: &definition, table)
        } while isSymbol(.comma)
        guard isSymbol(.closeParenthesis) else { throw unexpected("expected ')' after the columns of `\(table)`") }
        try advance()
        return definition
    }

    private mutating func element(of definition: inout TableDefinition, _ table: String) throws(SQLError) {
        if try beginsKey() {
            var constraint = ""
            if try skip("constraint"), let name, !["foreign", "primary", "check", "unique"].contains(word) {
                constraint = name
                try advance()
            }
            if isWord("primary") { definition.primaryKey = try primaryKey() }
            if isWord("foreign") { definition.foreignKeys.append(try foreignKey(named: constraint)) }
            return try skipElement()
        }
        guard let name = try takeName() else { throw unexpected("expected a column name in `\(table)`") }
        let column = try column(named: name, ofTable: table)
        if let parent = column.parent { definition.foreignKeys.append(parent) }
        if column.isPrimaryKey { definition.primaryKey = [TableSchema.KeyPart(column: name, prefixLength: 0)] }
        definition.columns.append(column)
        guard definition.columns.count <= TableMapEvent.maxColumns else {
            throw unexpected("more than \(TableMapEvent.maxColumns) columns in `\(table)`")
        }
    }

    /// The columns of `PRIMARY KEY (…)`.
    mutating func primaryKey() throws(SQLError) -> [TableSchema.KeyPart] {
        while !isSymbol(.openParenthesis) {
            if token.kind == .end || isSymbol(.comma) { return [] }
            try advance()
        }
        var parts: [TableSchema.KeyPart] = []
        repeat {
            try advance()
            guard let column = name else { throw unexpected("expected a column name in a primary key") }
            try advance()
            var prefix = 0
            if isSymbol(.openParenthesis) {
                try advance()
                if case .integer(let length) = token.kind { prefix = Int(clamping: length) }
                try advance()
                try advance()
            }
            parts.append(TableSchema.KeyPart(column: column, prefixLength: prefix))
            while isWord("asc") || isWord("desc") { try advance() }
        } while isSymbol(.comma)
        guard isSymbol(.closeParenthesis) else { throw unexpected("expected ')' after the primary key columns") }
        try advance()
        return parts
    }
}
