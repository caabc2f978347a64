import BinlogInput
import Common

/// Whether a statement that is logged as text may have changed tables that the filters select.
///
/// The text of a statement that changes rows is not enough: its table may be a view or have triggers, and it may call stored functions.
/// The binlog has no events for what these change. MySQL logs all databases in which the statement may write; MariaDB does not.
enum StatementReach {
    /// - Parameter assumption: what is not known, for a warning; nil for DDL.
    case otherTables(assumption: String?)
    /// - Parameter advice: for the end of the refusal; empty if the statement names a selected table.
    case selectedTables(advice: String)

    private static let foreignKeys = "no foreign key cascaded their changes to the selected tables"
    /// Servers do not let users create triggers in this database.
    static let systemDatabase = "mysql"

    init(of query: borrowing QueryEvent, _ kind: ChangeKind, _ options: UndoEngine) throws(CodecError) {
        let (rows, rewrite) = (options.rows, options.rewrite)
        let isExcluded = rows.exclusion(of: query, rewrite) == .everything
        let databases = try Self.databases(of: query, rewrite)
        guard kind != .ddl else {
            let isElsewhere = databases?.contains { rows.wants(database: $0.utf8) } == false
            let isOther = isExcluded || isElsewhere || Self.definesOtherTables(query, rows, rewrite)
            self = isOther ? .otherTables(assumption: nil) : .selectedTables(advice: "")
            return
        }
        if databases?.contains(where: { rows.wants(database: $0.utf8) && rows.mayInclude(database: $0, table: "") }) == false {
            self = .otherTables(assumption: Self.foreignKeys)
        } else if isExcluded {
            self = .otherTables(
                assumption: "no trigger, view, stored function or foreign key propagated their changes to the selected tables")
        } else {
            self = Self.reach(byTextOf: query, loggedDatabases: databases, options)
        }
    }

    /// The databases in which the statement may write, with their new names; nil if the server has not logged them.
    static func databases(of query: borrowing QueryEvent, _ rewrite: DatabaseRewrite) throws(CodecError) -> [String]? {
        var names: [String] = []
        try QueryStatusVariables(decoding: query.statusVariables).forEachUpdatedDatabase { name in
            let name = name.string
            names.append(rewrite.newName(of: name) ?? name)
        }
        return names.isEmpty ? nil : names
    }

    /// Judges a statement that changes rows by the table that it names.
    private static func reach(byTextOf query: borrowing QueryEvent, loggedDatabases: [String]?, _ options: UndoEngine) -> StatementReach {
        guard case .named(let names) = ChangedTables(of: query, options.rewrite), names.count == 1, let (database, table) = names.first,
            !options.rows.mayInclude(database: database, table: table)
        else { return .selectedTables(advice: "") }
        let caveat: String
        if !query.isChecksum, let other = loggedDatabases?.first(where: { $0.lowercased() != database.lowercased() }) {
            caveat = "the binlog records that it may write to `\(other)`"
        } else if query.mayCallStoredFunction, !query.isChecksum {
            caveat = "it may call a stored function"
        } else if database == systemDatabase {
            return .otherTables(assumption: foreignKeys)
        } else if let schema = options.schema {
            if schema.hasTableWithoutTriggers(database: database, table: table) {
                return .otherTables(assumption: "these tables had no triggers at that time, as in the schema, and that " + foreignKeys)
            }
            caveat = "the schema does not confirm that this table has a primary key and no triggers"
        } else {
            caveat = "only --schema shows whether this is a view or has triggers"
        }
        return .selectedTables(
            advice:
                " (it targets another table, but \(caveat); if it changed no selected table, add --exclude-table '\(database).\(table)')")
    }

    /// Whether a definition cannot concern the selected tables.
    private static func definesOtherTables(_ query: borrowing QueryEvent, _ rows: RowFilter, _ rewrite: DatabaseRewrite) -> Bool {
        // If a definition is too long to be read, its rest may name them.
        guard !rows.tables.isEmpty || !rows.databases.isEmpty, query.isComplete || !TableStatement.mayConcernTables(query.query) else {
            return false
        }
        if IsolatedDefinition(query, rewrite)?.mayBeSelected(by: rows) == false { return true }
        let words = StatementWords(query.query)
        guard !words.first.isEmpty, !words.dependsOnVersion else { return false }
        if case .named(let names) = ChangedTables(of: query, rewrite), !names.isEmpty,
            !names.contains(where: { rows.mayInclude(database: $0.database, table: $0.table) }), !rows.mayBeNamed(in: query, rewrite)
        {
            return true
        }
        // A statement that drops or replaces a whole database names none of its tables.
        let isOfDatabase = words.words.contains("DATABASE") || words.words.contains("SCHEMA")
        if isOfDatabase, words.first == "DROP" || words[2] == "REPLACE" { return false }
        let names = rows.tables.map(\.plainName)
        guard !names.isEmpty, !names.contains(nil) else { return false }
        let named = Set(query.query.string.lowercased().split { !($0.isASCII && ($0.isLetter || $0.isNumber) || $0 == "_" || $0 == "$") })
        return names.allSatisfy { name in !named.contains(name?.lowercased()[...] ?? "") }
    }
}

extension QueryEvent {
    /// Whether pt-table-checksum has run the statement. It reads one table with built-in functions, and writes only its result.
    var isChecksum: Bool {
        guard isComplete, StatementWords(query).first == "REPLACE" else { return false }
        let text = query.string
        return ["checksum table", "checksum chunk", "past lower chunk", "past upper chunk"].contains { text.hasSuffix("/*\($0)*/") }
    }
}
