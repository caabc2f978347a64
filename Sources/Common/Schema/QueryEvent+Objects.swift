/// The objects of statements that change no table.
extension QueryEvent {
    /// Stands for all databases in ``namedObjects``.
    package static let anyDatabase = "*"

    /// What a GRANT or REVOKE is about, or the trigger's table, view, routine, event or database that a statement creates, alters or drops.
    ///
    /// An empty database is the default one. An empty table stands for all of its database, also if DROP TRIGGER does not name it.
    package var namedObjects: [TableName] {
        let session = TableStatement.Session(self, isMariaDB: true)
        var reader = DefinitionReader(session.utf8(query), mode: session.mode)
        return (try? reader.objects()) ?? []
    }

    /// The account that has run the statement, as `user@host`; nil if the server has not logged it. It does for GRANT and REVOKE.
    package var invoker: String? {
        guard let state = try? QueryStatusVariables(decoding: statusVariables), let user = state.invokerUser?.string, !user.isEmpty
        else { return nil }
        return "\(user)@\(state.invokerHost?.string ?? "")"
    }
}

extension DefinitionReader {
    private static let objectKinds: Set<String> = ["view", "trigger", "procedure", "function", "event", "package", "database", "schema"]
    private static let otherKinds: Set<String> = ["table", "tables", "index", "user", "role", "server", "sequence", "tablespace"]

    fileprivate mutating func objects() throws(SQLError) -> [TableName] {
        try advance()
        guard let verb = word else { return [] }
        if verb == "grant" || verb == "revoke" { return try privilegeLevel().map { [$0] } ?? [] }
        guard ["create", "alter", "drop"].contains(verb) else { return [] }
        // ALGORITHM, DEFINER and SQL SECURITY come first. A definer may be named like a kind.
        var isValue = false
        while !isAtEnd, isValue || !Self.objectKinds.contains(word ?? "") {
            if !isValue, Self.otherKinds.contains(word ?? "") { return [] }
            isValue = isSymbol(.equal)
            try advance()
        }
        let kind = word
        try advance()
        try skip(anyOf: ["if", "not", "exists"])
        var names: [TableName] = []
        while let name = try takeTableName() {
            names.append(name)
            guard isSymbol(.comma) else { break }
            try advance()
        }
        guard let first = names.first else { return [] }
        if kind == "database" || kind == "schema" { return [TableName(database: first.table, table: "")] }
        guard kind == "trigger" else { return names }
        database = first.database
        return [try moveBehind("on") ? try takeTableName() ?? first : TableName(database: first.database, table: "")]
    }

    private mutating func moveBehind(_ word: String) throws(SQLError) -> Bool {
        while !isAtEnd, !isWord(word) { if isSymbol(.openParenthesis) { try skipParentheses() } else { try advance() } }
        return try skip(word)
    }

    /// Reads up to the end of `ON db.table`, `ON db.*` or `ON *.*`. A role and PROXY have none.
    private mutating func privilegeLevel() throws(SQLError) -> TableName? {
        guard try next().word != "proxy", try moveBehind("on") else { return nil }
        if try next().kind != .symbol(.dot) { try skip(anyOf: ["table", "function", "procedure"]) }
        let first = isSymbol(.star) ? nil : name
        try advance()
        guard isSymbol(.dot) else { return TableName(database: "", table: first ?? "") }
        try advance()
        if let first, let name { return TableName(database: first, table: name) }
        // The name of a whole database is a pattern.
        return TableName(database: first.flatMap { $0.contains("%") ? nil : $0.filter { $0 != "\\" } } ?? QueryEvent.anyDatabase, table: "")
    }
}
