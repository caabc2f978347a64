import Common

/// What a statement of a dump is about.
enum SQLDumpStatement: Hashable {
    /// It changes only the session.
    case setting
    /// A new server does not need it, or must not get it: DROP, locks, accounts, replication.
    case ignored
    case createDatabase(String)
    case use(String)
    case createTable(TableName)
    case alterTable(TableName)
    /// The rows of a table follow, if it has any.
    case rowsBegin(TableName)
    case rows(TableName)
    /// `LOAD DATA`, with the name of its file, and the place of the text after that name.
    case rowsInFile(String, restAt: Int)
    /// With its definer as SQL.
    case object(StoredObject, definer: String?)
    case other

    /// - Parameters:
    ///   - text: the beginning of the statement.
    ///   - database: the session's.
    ///   - folded: gives a name as the server compares it.
    init(_ text: [UInt8], in database: String, folded: (TableName) -> TableName) {
        var reader = SQLReader(text)
        func table() -> TableName? { reader.takeTable(in: database).map(folded) }
        func databaseName() -> String? { reader.takeName().map { folded(TableName(database: $0, table: "")).database } }
        let verb = reader.word
        reader.advance()
        switch verb {
        case "INSERT", "REPLACE":
            while reader.take("DELAYED", "IGNORE", "INTO") {}
            self = table().map { .rows($0) } ?? .other
        case "SET":
            let isGlobal = reader.take("GLOBAL") || reader.take(.systemVariable) && reader.take("GLOBAL")
            self = isGlobal || reader.take("DEFAULT", "PASSWORD") ? .ignored : .setting
        case "COMMIT": self = .setting
        case "USE": self = databaseName().map { .use($0) } ?? .other
        case "LOCK": self = reader.take("TABLES") ? table().map { .rowsBegin($0) } ?? .ignored : .ignored
        case "LOAD":
            while reader.take("DATA", "LOCAL", "INFILE") {}
            self = if case .string(let file) = reader.kind { .rowsInFile(file, restAt: reader.range.upperBound) } else { .other }
        case "CREATE", "ALTER":
            let head = reader.takeObjectHead()
            switch (verb, head.kind) {
            case ("CREATE", "DATABASE"): self = databaseName().map { .createDatabase($0) } ?? .other
            case ("CREATE", "TABLE"): self = table().map { .createTable($0) } ?? .other
            case (_, "TABLE"):
                self =
                    table().map { reader.take("DISABLE") ? .rowsBegin($0) : reader.take("ENABLE") ? .ignored : .alterTable($0) } ?? .other
            case (_, "USER"), (_, "ROLE"), (_, "TABLESPACE"), (_, "LOGFILE"), (_, "INSTANCE"): self = .ignored
            default:
                guard verb == "CREATE", let kind = StoredObject.Kind(rawValue: head.kind), let name = table() else {
                    self = .other
                    return
                }
                while kind == .trigger, !reader.isAtEnd, !reader.take("ON") { reader.advance() }
                self = .object(StoredObject(kind: kind, name: name, table: kind == .trigger ? table() : nil), definer: head.definer)
            }
        case nil, "DROP", "UNLOCK", "CHANGE", "START", "STOP", "FLUSH", "GRANT", "REVOKE", "ANALYZE", "SELECT", "PREPARE", "EXECUTE",
            "DEALLOCATE":
            self = .ignored
        default: self = .other
        }
    }
}
