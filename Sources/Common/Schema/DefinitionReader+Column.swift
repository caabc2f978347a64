extension DefinitionReader {
    /// The largest number after a type. No server accepts more.
    private static let maxNumber = UInt64(UInt32.max)

    /// Attributes that do not affect a column's values.
    private static let plainAttributes: Set<String> = [
        "not", "signed", "binary", "generated", "always", "virtual", "visible", "enforced", "secondary", "serial",
        "with", "without", "system", "versioning",
    ]
    /// Attributes that are followed by a value, with or without `=`.
    private static let valuedAttributes: Set<String> = [
        "comment", "column_format", "storage", "engine_attribute", "secondary_engine_attribute", "srid", "ref_system_id",
    ]

    /// Reads a column's definition, which begins with its type at the current token. Stops at what follows the definition: a comma, a closing
    /// parenthesis, or the column's place (FIRST or AFTER).
    mutating func column(named name: String, ofTable table: String) throws(SQLError) -> DeclaredColumn {
        var definition = try type(ofColumn: name, table)
        var isStored = false
        attributes: while !isAtEnd, !isSymbol(.comma), !isSymbol(.closeParenthesis) {
            if let charset = try charsetOption() {
                definition.setCharset(charset)
                continue
            }
            switch word {
            case "first", "after", "partition", "remove": break attributes
            case "unsigned", "zerofill": definition.schema.isUnsigned = true
            case "ascii": definition.setCharset(.latin1)
            case "unicode": definition.setCharset(.ucs2)
            case "byte": definition.setCharset(.binary)
            case "primary", "key": definition.isPrimaryKey = true
            case "not":
                if try next().word == "null" {
                    definition.isNullable = false
                    try advance()
                }
            case "null": definition.isNullable = true
            case "auto_increment": definition.setNumbered()
            case "unique":
                try advance()
                try skip("key")
                continue
            case "as":
                try advance()
                definition.schema.isGenerated = true
                // MariaDB stores the time when a row version begins and ends in columns that are AS ROW START and AS ROW END.
                if isWord("row") {
                    isStored = true
                    try advance()
                } else if isSymbol(.openParenthesis) {
                    try skipParentheses()
                    continue
                }
            case "stored", "persistent": isStored = true
            case "invisible": definition.schema.isVisible = false
            case "default":
                try advance()
                try takeDefault(of: &definition)
                continue
            case "on":
                // ON UPDATE CURRENT_TIMESTAMP
                try advance()
                try skip("update")
                try skipValue()
                continue
            case "references":
                var key = ForeignKey(name: "", columns: [name])
                try reference(of: &key)
                definition.parent = key
                continue
            case "constraint":
                try advance()
                if !isWord("check") { try advance() }
                continue
            case "check":
                try advance()
                if isSymbol(.openParenthesis) { try skipParentheses() }
                continue
            case "compressed":
                // MariaDB's COMPRESSED=zlib
                definition.isCompressed = true
                try advance()
                if isSymbol(.equal) {
                    try advance()
                    try advance()
                }
                continue
            case let word? where Self.valuedAttributes.contains(word):
                try advance()
                if isSymbol(.equal) { try advance() }
            case let word? where Self.plainAttributes.contains(word): break
            default:
                // MariaDB's engines have options of their own: NAME=value.
                if word != nil, try next().kind == .symbol(.equal) {
                    try advance()
                    try advance()
                } else {
                    noteUnknownPart()
                }
                if isSymbol(.openParenthesis) {
                    try skipParentheses()
                    continue
                }
            }
            if token.kind != .end { try advance() }
        }
        definition.schema.isVirtual = definition.schema.isGenerated && !isStored
        return definition
    }

    /// Reads `CHARACTER SET x`, `CHARSET=x` or `COLLATE x`. Returns nil if none of them begins here, and `.some(nil)` if the charset is not
    /// known.
    mutating func charsetOption() throws(SQLError) -> Charset?? {
        let isCollation = isWord("collate")
        if isWord("character") || isWord("char") {
            guard try next().word == "set" else { return nil }
            try advance()
        } else if !isWord("charset"), !isCollation {
            return nil
        }
        try advance()
        if isSymbol(.equal) { try advance() }
        guard let name else { throw unexpected("expected a character set name") }
        try advance()
        return .some(isCollation ? Charset(collationName: name) : Charset(name: name))
    }

    // MARK: - Types

    private mutating func type(ofColumn name: String, _ table: String) throws(SQLError) -> DeclaredColumn {
        guard let first = word else { throw unexpected("expected a data type for `\(name)` in `\(table)`") }
        try advance()
        var charset: Charset?
        var type = first
        switch first {
        case "national", "nchar", "nvarchar", "char", "character":
            type = first == "nvarchar" ? "varchar" : "char"
            if first.hasPrefix("n") { charset = .utf8mb3 }
            if first == "national" || first == "nchar", word?.hasPrefix("varchar") == true { type = "varchar" }
            if first == "national" || type == "varchar", word?.hasPrefix("varchar") == true || isWord("char") || isWord("character") {
                try advance()
            }
            if try skip("varying") { type = "varchar" }
        case "long":
            if try skip("varbinary") { type = "long varbinary" }
            try skip(anyOf: ["varchar", "varcharacter"])
        case "double": try skip("precision")
        case "real" where readsRealAsFloat: type = "float"
        default: break
        }
        var column = ColumnSchema(name: name, type: ColumnSchema.shownTypes[type] ?? type)
        if isSymbol(.openParenthesis) {
            repeat {
                try advance()
                switch token.kind {
                case .string(let label): column.labels.append(label)
                case .integer(let number) where column.type != "enum" && column.type != "set":
                    column.numbers.append(Int(min(number, Self.maxNumber)))
                default: noteUnknownPart()
                }
                try advance()
            } while isSymbol(.comma)
            guard isSymbol(.closeParenthesis) else { throw unexpected("invalid data type for `\(name)` in `\(table)`") }
            try advance()
        }
        column.setDefaultNumbers(isMariaDB: isMariaDB)
        if first == "serial" { column.isUnsigned = true }
        var definition = DeclaredColumn(column)
        if first == "serial" { definition.setNumbered() }
        if let charset { definition.setCharset(charset) }
        if column.type == "longtext", type == "json" { definition.setCharset(.utf8mb4) }
        return definition
    }
}

extension DeclaredColumn {
    fileprivate mutating func setNumbered() {
        isNumbered = true
        defaultValue = .changing
    }

    fileprivate mutating func setCharset(_ charset: Charset?) {
        // COLLATE may come before CHARACTER SET, and names the same charset.
        schema.charset = schema.charset ?? charset
        hasCharset = true
    }
}

extension ColumnSchema {
    /// Adds the default numbers of the type, or removes the numbers if they do not affect the values.
    fileprivate mutating func setDefaultNumbers(isMariaDB: Bool) {
        switch type {
        case "tinyint", "smallint", "mediumint", "int", "bigint", "year": numbers = []
        case "decimal": numbers = [numbers.first ?? 10, numbers.count > 1 ? numbers[1] : 0]
        case "bit", "char", "binary": if numbers.isEmpty { numbers = [1] }
        case "time", "datetime", "timestamp": if numbers == [0] { numbers = [] }
        case "float" where numbers.count == 1:
            // FLOAT(p) names the precision in bits.
            if numbers[0] > 24 { type = "double" }
            numbers = []
        case "vector" where !isMariaDB && numbers.isEmpty: numbers = [2048]
        case "json" where isMariaDB: type = "longtext"
        default: break
        }
    }
}
