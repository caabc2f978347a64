/// A trigger that repeats the changes of its table in another table, as in an online schema change.
package struct CopyTrigger: Hashable, Sendable {
    /// The table that has the trigger, and the table that the trigger writes to.
    private(set) var source: TableName
    private(set) var target: TableName
    /// Whether the trigger has a name from pt-online-schema-change or LHM. These tools create the target with the definition of the source.
    let isOfTool: Bool

    /// Reads a CREATE TRIGGER; nil for other statements and other triggers.
    package init?(_ query: borrowing QueryEvent, isMariaDB: Bool) {
        guard query.errorCode == 0, TableStatement.mayConcernTables(query.query) else { return nil }
        self.init(query.query, in: TableStatement.Session(query, isMariaDB: isMariaDB))
    }

    init?(_ text: RawSpan, in session: TableStatement.Session) {
        var reader = DefinitionReader(session.utf8(text), mode: session.mode)
        reader.database = session.database
        do throws(SQLError) {
            try reader.advance()
            guard try reader.skip("create"), try reader.skipToKindOfObject() == "trigger" else { return nil }
            try reader.advance()
            guard let (name, source) = try reader.triggerHead() else { return nil }
            self.source = source
            isOfTool = name.hasPrefix("pt_osc_") || name.hasPrefix("lhmt_")
            // The first trigger of a tool may be the one that deletes. For other triggers, only new rows show that rows are copied.
            while reader.token.kind != .end, !reader.isWord("into"), !(isOfTool && reader.isWord("from")) { try reader.advance() }
            guard reader.token.kind != .end else { return nil }
            try reader.advance()
            reader.database = source.database
            guard let target = try reader.takeTableName() else { return nil }
            self.target = target
        } catch { return nil }
    }

    /// The same trigger with other names of databases.
    package func renamingDatabases(_ newName: (String) -> String) -> CopyTrigger {
        var trigger = self
        trigger.source.database = newName(source.database)
        trigger.target.database = newName(target.database)
        return trigger
    }
}

extension DefinitionReader {
    /// Moves past OR REPLACE and the definer after CREATE.
    ///
    /// - Returns: The next word, which names the kind of object that is created.
    mutating func skipToKindOfObject() throws(SQLError) -> String? {
        try skip(anyOf: ["or", "replace"])
        if isWord("definer") {
            let kinds = ["trigger", "procedure", "function", "event", "view", "sql", "aggregate"]
            while !isAtEnd, !kinds.contains(where: isWord) { try advance() }
        }
        return word
    }

    /// Reads the part after CREATE TRIGGER, up to the name of its table.
    mutating func triggerHead() throws(SQLError) -> (name: String, table: TableName)? {
        try skip(anyOf: ["if", "not", "exists"])
        guard let trigger = try takeTableName() else { return nil }
        while !isAtEnd, !isWord("on") { try advance() }
        // A trigger is in its table's database.
        let defaultDatabase = database
        defer { database = defaultDatabase }
        database = trigger.database
        guard try skip("on"), let table = try takeTableName() else { return nil }
        return (trigger.table, table)
    }
}
