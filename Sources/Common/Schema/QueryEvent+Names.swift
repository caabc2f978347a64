/// Information from the text of any statement.
///
/// Comments are skipped, except `/*! … */` and `/*M! … */`, whose content servers execute.
extension QueryEvent {
    /// A table as a statement names it.
    public struct Name: Hashable, Sendable {
        /// Empty if the statement does not name one, and so means its default database.
        public let database: String
        /// Empty for all tables of the database.
        public let table: String

        init(_ name: TableName) {
            database = name.database
            table = name.table
        }
    }

    private var textSession: TableStatement.Session {
        var session = TableStatement.Session(self, isMariaDB: true)
        session.database = ""
        return session
    }

    /// The tables that the statement changes, including the new names of renamed tables. Nil if the syntax does not show them, as in an UPDATE
    /// of several tables. Triggers and foreign keys may change other tables.
    public var changedTables: [Name]? {
        let session = textSession
        var parser = TableStatementParser(session.utf8(query), in: session)
        parser.parse(unknownReason: nil)
        return parser.changed?.map { Name($0) }
    }

    /// Calls `body` with every name and word of the text, whether it is a database, a table or a column. If another name and a dot come before
    /// it, that name is passed as its database.
    public func forEachName(_ body: (Name) -> Void) {
        let session = textSession
        var reader = DefinitionReader(session.utf8(query), mode: session.mode)
        // The text after a quote that is not closed has no names.
        try? reader.forEachName { body(Name($0)) }
    }

    /// The beginning of the statement for a message: on one line, and without passwords.
    public var excerpt: String {
        let session = textSession
        let head = query.extracting(0..<min(query.byteCount, 2 * StatementExcerpt.maxBytes))
        return StatementExcerpt.text(of: session.utf8(head), session.mode)
    }
}

extension DefinitionReader {
    fileprivate mutating func forEachName(_ body: (TableName) -> Void) throws(SQLError) {
        var qualifier = ""
        try advance()
        while token.kind != .end {
            var found: String?
            if case .string = token.kind {} else { found = try takeName() }
            guard let name = found else {
                qualifier = ""
                try advance()
                continue
            }
            body(TableName(database: qualifier, table: name))
            qualifier = ""
            guard isSymbol(.dot) else { continue }
            qualifier = name
            try advance()
            // `shop.*`
            if isSymbol(.star) { body(TableName(database: name, table: "")) }
        }
    }
}
