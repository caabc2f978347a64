/// The changes that ALTER TABLE lists, as far as they concern columns, the name or the rows of the table.
struct TableAlteration {
    private(set) var edits: [ColumnEdit] = []
    private(set) var newName: TableName?
    /// Whether rows are removed or added without a row event.
    private(set) var emptiesTable = false
    /// The table of EXCHANGE PARTITION.
    private(set) var exchanged: TableName?
    /// See ``DeclaredColumn/isInPlace``.
    private var isInPlace = false

    /// First words of the table's options, and of the options for how the change is made. Only the charset and the algorithm are used.
    private static let options: Set<String> = [
        "algorithm", "auto_increment", "autoextend_size", "avg_row_length", "char", "character", "charset", "checksum", "collate",
        "comment",
        "compression", "connection", "data", "default", "delay_key_write", "disable", "enable", "encryption", "engine",
        "engine_attribute", "force", "index", "insert_method", "key_block_size", "lock", "max_rows", "min_rows", "pack_keys", "password",
        "row_format", "secondary_engine", "secondary_engine_attribute", "secondary_load", "secondary_unload", "start",
        "stats_auto_recalc", "stats_persistent", "stats_sample_pages", "storage", "table_checksum", "tablespace", "type", "union", "with",
        "without",
    ]
    /// Changes to partitions that do not remove rows.
    private static let partitionWork: Set<String> = [
        "analyze", "check", "coalesce", "optimize", "partition", "rebuild", "remove", "reorganize", "repair",
    ]
    /// Words after a comma that begin the next change. Any other word is another column of ORDER BY.
    private static let verbs: Set<String> = ["add", "alter", "change", "convert", "drop", "modify", "rename"]

    private static let versioning = "the hidden columns of system versioning are unknown"

    /// Reads one change, up to the comma after it.
    mutating func take(_ reader: inout DefinitionReader) throws(SQLError) {
        let verb = reader.word
        switch verb {
        case "add": try takeAddition(&reader)
        case "drop": try takeRemoval(&reader)
        case "modify", "change": try takeDefinition(&reader, renames: verb == "change")
        case "rename": try takeName(&reader)
        case "alter": try takeColumnOption(&reader)
        case "convert": try takeCharset(&reader)
        case "order": try skipOrder(&reader)
        case "truncate", "discard", "import": try takePartitions(&reader)
        case "exchange":
            while !reader.isAtEnd, !reader.isWord("table") { try reader.advance() }
            try reader.skip("table")
            guard let other = try reader.takeTableName() else { throw reader.notUnderstood }
            exchanged = other
            try takePartitions(&reader)
        case let verb? where Self.partitionWork.contains(verb): try skipRest(&reader)
        case let verb? where Self.options.contains(verb): try takeOptions(&reader)
        default:
            // MariaDB's engines have options of their own: NAME=value.
            guard verb != nil, try reader.next().kind == .symbol(.equal) else { throw reader.notUnderstood }
            try takeOptions(&reader)
        }
        if reader.isWord("partition") || reader.isWord("remove") { try skipRest(&reader) }
        guard reader.isAtEnd || reader.isSymbol(.comma) else { throw reader.notUnderstood }
        guard edits.count <= TableLayout.maxEdits else {
            throw reader.unexpected("the statement has more than \(TableLayout.maxEdits) changes")
        }
    }

    /// Ends the statement. Its ALGORITHM may come before or after the columns.
    mutating func finish() {
        for index in edits.indices where isInPlace {
            guard case .redefine(let name, var column, let place) = edits[index].kind, !column.schema.labels.isEmpty else { continue }
            column.isInPlace = true
            edits[index].kind = .redefine(name, column, place)
        }
    }

    // MARK: - Columns

    private mutating func takeAddition(_ reader: inout DefinitionReader) throws(SQLError) {
        try reader.advance()
        let isColumn = try reader.skip("column")
        if !isColumn {
            if reader.isWord("partition") { return try skipRest(&reader) }
            if reader.isWord("system"), try reader.next().word == "versioning" { throw reader.unexpected(Self.versioning) }
            if try reader.beginsKey() { return try skipKey(&reader) }
        }
        let isConditional = try skipCondition(&reader)
        if reader.isSymbol(.openParenthesis) {
            for column in try reader.elements(ofTable: "").columns {
                edits.append(ColumnEdit(kind: .add(column, nil), isConditional: isConditional))
            }
            return
        }
        guard let name = try reader.takeName() else { throw reader.notUnderstood }
        let column = try reader.column(named: name, ofTable: "")
        edits.append(ColumnEdit(kind: .add(column, try takePlace(&reader)), isConditional: isConditional))
    }

    private mutating func takeRemoval(_ reader: inout DefinitionReader) throws(SQLError) {
        try reader.advance()
        let isColumn = try reader.skip("column")
        if !isColumn {
            if reader.isWord("partition") { return try takePartitions(&reader) }
            if reader.isWord("system"), try reader.next().word == "versioning" { throw reader.unexpected(Self.versioning) }
            if try reader.beginsKey() { return try skipKey(&reader) }
        }
        let isConditional = try skipCondition(&reader)
        guard let name = try reader.takeName() else { throw reader.notUnderstood }
        try reader.skip(anyOf: ["restrict", "cascade"])
        edits.append(ColumnEdit(kind: .drop(name), isConditional: isConditional))
    }

    /// Moves past a key or a constraint that is added or dropped. Only the primary key is recorded.
    private mutating func skipKey(_ reader: inout DefinitionReader) throws(SQLError) {
        while !reader.isAtEnd, !reader.isSymbol(.openParenthesis), !reader.isSymbol(.comma), !reader.isWord("primary") {
            try reader.advance()
        }
        if reader.isWord("primary") { edits.append(ColumnEdit(kind: .changeKey)) }
        try reader.skipElement()
    }

    /// MODIFY and CHANGE.
    private mutating func takeDefinition(_ reader: inout DefinitionReader, renames: Bool) throws(SQLError) {
        try reader.advance()
        try reader.skip("column")
        let isConditional = try skipCondition(&reader)
        guard let name = try reader.takeName() else { throw reader.notUnderstood }
        guard let newName = renames ? try reader.takeName() : name else { throw reader.notUnderstood }
        let column = try reader.column(named: newName, ofTable: "")
        edits.append(ColumnEdit(kind: .redefine(name, column, try takePlace(&reader)), isConditional: isConditional))
    }

    /// `FIRST` or `AFTER column`, or nothing.
    private func takePlace(_ reader: inout DefinitionReader) throws(SQLError) -> ColumnEdit.Place? {
        if try reader.skip("first") { return .first }
        guard try reader.skip("after") else { return nil }
        guard let name = try reader.takeName() else { throw reader.notUnderstood }
        return .after(name)
    }

    /// MariaDB's IF EXISTS and IF NOT EXISTS.
    private func skipCondition(_ reader: inout DefinitionReader) throws(SQLError) -> Bool {
        guard reader.isWord("if"), ["not", "exists"].contains(try reader.next().word) else { return false }
        try reader.skip(anyOf: ["if", "not", "exists"])
        return true
    }

    /// `RENAME COLUMN a TO b`, `RENAME INDEX a TO b`, `RENAME TO b`.
    private mutating func takeName(_ reader: inout DefinitionReader) throws(SQLError) {
        try reader.advance()
        if reader.isWord("index") || reader.isWord("key") { return try reader.skipElement() }
        guard try reader.skip("column") else {
            try reader.skip(anyOf: ["to", "as"])
            if reader.isSymbol(.equal) { try reader.advance() }
            guard let name = try reader.takeTableName() else { throw reader.notUnderstood }
            newName = name
            return
        }
        let isConditional = try skipCondition(&reader)
        guard let name = try reader.takeName(), try reader.skip("to"), let newName = try reader.takeName() else {
            throw reader.notUnderstood
        }
        edits.append(ColumnEdit(kind: .rename(name, to: newName), isConditional: isConditional))
    }

    /// `ALTER COLUMN a SET …`, `ALTER INDEX …` and `ALTER CHECK …`.
    private mutating func takeColumnOption(_ reader: inout DefinitionReader) throws(SQLError) {
        try reader.advance()
        let isColumn = try reader.skip("column")
        if !isColumn, try reader.beginsKey() { return try reader.skipElement() }
        let isConditional = try skipCondition(&reader)
        guard let name = try reader.takeName() else { throw reader.notUnderstood }
        if reader.isWord("set"), let option = try reader.next().word, ["visible", "invisible"].contains(option) {
            edits.append(ColumnEdit(kind: .show(name, option == "visible"), isConditional: isConditional))
        } else if try reader.next().word == "default" {
            edits.append(ColumnEdit(kind: .setDefault(name), isConditional: isConditional))
        }
        try reader.skipElement()
    }

    // MARK: - Options

    /// `CONVERT TO CHARACTER SET x COLLATE y`.
    private mutating func takeCharset(_ reader: inout DefinitionReader) throws(SQLError) {
        try reader.advance()
        guard try reader.skip("to"), let charset = try reader.charsetOption() else { throw reader.notUnderstood }
        _ = try reader.charsetOption()
        edits.append(ColumnEdit(kind: .convert(charset)))
    }

    /// Options of the table, which need no comma between them.
    private mutating func takeOptions(_ reader: inout DefinitionReader) throws(SQLError) {
        var found: Charset??
        while !reader.isAtEnd, !reader.isSymbol(.comma), !reader.isWord("partition") {
            if let charset = try reader.charsetOption() {
                found = found ?? charset
            } else if try reader.skip("algorithm") {
                if reader.isSymbol(.equal) { try reader.advance() }
                isInPlace = ["instant", "nocopy", "inplace"].contains(where: reader.isWord)
            } else if reader.isSymbol(.openParenthesis) {
                try reader.skipParentheses()
            } else {
                try reader.advance()
            }
        }
        if let found { edits.append(ColumnEdit(kind: .setCharset(found))) }
    }

    /// Moves past `ORDER BY a, b DESC`, in which a comma does not end the change.
    private func skipOrder(_ reader: inout DefinitionReader) throws(SQLError) {
        repeat {
            try reader.advance()
            try reader.skipElement()
            guard reader.isSymbol(.comma) else { return }
        } while Self.verbs.isDisjoint(with: [try reader.next().word ?? ""])
    }

    /// Reads a change that removes or replaces the rows of partitions or of the whole table. No other change can follow it.
    private mutating func takePartitions(_ reader: inout DefinitionReader) throws(SQLError) {
        emptiesTable = true
        try skipRest(&reader)
    }

    private func skipRest(_ reader: inout DefinitionReader) throws(SQLError) {
        while !reader.isAtEnd { try reader.advance() }
    }
}
