/// What a DDL statement does to tables: their columns, their names, their rows.
///
///     guard let statement = TableStatement(query, isMariaDB: false) else { continue }  // it changes no table
///
/// The statements are described in the manuals of MySQL ("ALTER TABLE Statement", "CREATE TABLE Statement") and MariaDB.
public struct TableStatement: Hashable, Sendable {
    /// A change to one table, or to a database with all its tables. A statement may have several actions, which are applied in their order.
    enum Action: Hashable, Sendable {
        /// - keepsExisting: IF NOT EXISTS.
        case create(TableName, TableDefinition, keepsExisting: Bool)
        case createLike(TableName, TableName, keepsExisting: Bool)
        /// A new table whose columns the statement does not contain. The text is the reason.
        case createUnknown(TableName, String, keepsExisting: Bool)
        /// Without edits, it is a rebuild: see ``TableHistory/wasRebuilt(database:table:since:)``.
        case alter(TableName, [ColumnEdit])
        /// - mayBeMissing: IF EXISTS.
        case rename(TableName, to: TableName, mayBeMissing: Bool)
        case drop(TableName)
        /// Rows were removed or added without a row event.
        case empty(TableName, Emptying)
        /// It is not known what the statement did to the table. The text is the reason.
        case unknown(TableName, String)
        case dropDatabase(String)
        /// The database did not exist before, so it has no tables.
        case createDatabase(String)
        case createTemporary(TableName)
        case dropTemporary(TableName)

        /// The tables whose columns, names or rows it changes.
        var tables: [TableName] {
            switch self {
            case .alter(let name, let edits): edits.isEmpty ? [] : [name]
            case .create(let name, _, _), .createLike(let name, _, _), .createUnknown(let name, _, _), .drop(let name),
                .empty(let name, _), .unknown(let name, _):
                [name]
            case .rename(let name, let newName, _): [name, newName]
            case .dropDatabase, .createDatabase, .createTemporary, .dropTemporary: []
            }
        }

        /// The same action with all names in lowercase.
        var folded: Action { renamed { $0.folded } }

        /// The same action with other names. The name of a database is passed as a ``TableName`` with an empty table.
        func renamed(_ new: (TableName) -> TableName) -> Action {
            func newDatabase(_ name: String) -> String { new(TableName(database: name, table: "")).database }
            return switch self {
            case .create(let name, let definition, let keeps): .create(new(name), definition, keepsExisting: keeps)
            case .createLike(let name, let model, let keeps): .createLike(new(name), new(model), keepsExisting: keeps)
            case .createUnknown(let name, let reason, let keeps): .createUnknown(new(name), reason, keepsExisting: keeps)
            case .alter(let name, let edits): .alter(new(name), edits)
            case .rename(let name, let newName, let mayBeMissing): .rename(new(name), to: new(newName), mayBeMissing: mayBeMissing)
            case .drop(let name): .drop(new(name))
            case .empty(let name, let kind): .empty(new(name), kind)
            case .unknown(let name, let reason): .unknown(new(name), reason)
            case .dropDatabase(let name): .dropDatabase(newDatabase(name))
            case .createDatabase(let name): .createDatabase(newDatabase(name))
            case .createTemporary(let name): .createTemporary(new(name))
            case .dropTemporary(let name): .dropTemporary(new(name))
            }
        }

        var isRebuild: Bool { if case .alter(_, let edits) = self { edits.isEmpty } else { false } }

        /// How many changes of columns it has. They are kept in memory.
        var editCount: Int { if case .alter(_, let edits) = self { edits.count } else { 0 } }
    }

    /// How a statement removes or adds rows without row events.
    enum Emptying: Hashable, Sendable {
        /// TRUNCATE TABLE.
        case truncation
        /// EXCHANGE PARTITION: rows move between two tables.
        case exchange
        /// Partitions are dropped or truncated, or a tablespace is discarded or imported.
        case other
    }

    /// The beginning of its text in UTF-8, on one line and without passwords.
    public let excerpt: String
    let threadID: UInt32
    let clock: StatementClock
    private(set) var actions: [Action]
    private let textByteCount: Int

    /// Reads a QUERY event's statement; nil if it changes no table's columns, name or rows.
    ///
    /// If a statement is not understood, the result is not nil: the columns of the tables that it names are unknown from then on.
    public init?(_ query: borrowing QueryEvent, isMariaDB: Bool) {
        self.init(orRebuild: query, isMariaDB: isMariaDB)
        if isOnlyRebuild { return nil }
    }

    /// Also reads an ALTER TABLE that matters only for ``TableHistory/wasRebuilt(database:table:since:)``.
    package init?(orRebuild query: borrowing QueryEvent, isMariaDB: Bool) {
        // Nearly every statement of a binlog is a BEGIN.
        guard Self.mayConcernTables(query.query) else { return nil }
        // MariaDB can write an ALTER TABLE as two events. The second one changes the table, unless it is a rollback.
        if let state = try? QueryStatusVariables(decoding: query.statusVariables), let flags = state.alter?.flags,
            !flags.isDisjoint(with: [.startAlter, .rollbackAlter])
        {
            return nil
        }
        var unknownReason: String?
        if !query.isComplete { unknownReason = "only the beginning of the statement is available" }
        if query.errorCode != 0 { unknownReason = "the statement failed with error \(query.errorCode)" }
        self.init(query.query, in: Session(query, isMariaDB: isMariaDB), unknownReason: unknownReason)
    }

    /// - Parameter unknownReason: Why it is not known what the statement did to the tables that it names; nil if its text shows it.
    init?(_ text: RawSpan, in session: Session, unknownReason: String? = nil) {
        guard Self.mayConcernTables(text) else { return nil }
        let isTooLong = text.byteCount > SQLLimits.maxStatementBytes
        let bytes = session.utf8(text.extracting(0..<min(text.byteCount, SQLLimits.maxStatementBytes)))
        var parser = TableStatementParser(bytes, in: session)
        parser.parse(unknownReason: isTooLong ? "the statement is longer than \(SQLLimits.maxStatementBytes >> 20) MiB" : unknownReason)
        guard !parser.actions.isEmpty else { return nil }
        actions = parser.actions
        threadID = session.threadID
        clock = session.clock
        excerpt = StatementExcerpt.text(of: bytes, session.mode)
        textByteCount = bytes.count
    }

    /// Whether it changes no table's columns, name or rows.
    package var isOnlyRebuild: Bool { actions.allSatisfy { $0.isRebuild } }

    /// The old and the new name of each column that it renames, in lower case.
    package var renamedColumns: [Set<String>] {
        var pairs: [Set<String>] = []
        for case .alter(_, let edits) in actions {
            for edit in edits {
                if case .rename(let old, let new) = edit.kind { pairs.append([old.inLowercase, new.inLowercase]) }
                if case .redefine(let old, let new, _) = edit.kind { pairs.append([old.inLowercase, new.schema.name.inLowercase]) }
            }
        }
        return pairs.filter { $0.count == 2 }
    }

    /// The same statement with other names of databases.
    public func renamingDatabases(_ newName: (String) -> String) -> TableStatement {
        var statement = self
        statement.actions = actions.map { $0.renamed { TableName(database: newName($0.database), table: $0.table) } }
        return statement
    }

    /// Whether it changes the columns, the name or the rows of a table, or drops its database.
    public func concerns(database: String, table: String) -> Bool {
        let name = TableName(database: database, table: table)
        return actions.contains { action in
            if case .dropDatabase(database) = action { true } else { action.tables.contains(name) }
        }
    }

    /// The tables that it names.
    public var tables: [(database: String, table: String)] { actions.flatMap(\.tables).map { ($0.database, $0.table) } }

    /// The databases that it drops or creates.
    public var databases: [String] {
        actions.compactMap { action in
            switch action {
            case .dropDatabase(let name), .createDatabase(let name): name
            default: nil
            }
        }
    }

    /// Estimated bytes that the statement takes in memory, without the columns of the tables.
    var byteEstimate: Int { 512 + actions.reduce(0) { $0 + 512 * $1.editCount } + textByteCount }

    // MARK: - Text

    /// The first words of statements that can change tables; SET is for MariaDB's `SET STATEMENT … FOR …`.
    private static let firstWords = ["create", "alter", "drop", "rename", "truncate", "set"].map { packed($0.utf8) }

    /// Up to eight letters as a number, in small letters.
    private static func packed(_ letters: some Sequence<UInt8>) -> UInt64 { letters.reduce(0) { $0 << 8 | UInt64($1 | 0x20) } }

    /// Whether the first word is that of a statement that can change tables. The text is not copied.
    public static func mayConcernTables(_ text: RawSpan) -> Bool {
        var at = 0
        func byte(_ distance: Int) -> UInt8 { at + distance < text.byteCount ? text.byte(at: at + distance) : 0 }
        while at < text.byteCount {
            switch byte(0) {
            case let space where space.isSQLSpace: at += 1
            case UInt8(ascii: "/") where byte(1) == UInt8(ascii: "*"):
                // The statement may be inside a version comment of MySQL or MariaDB.
                if byte(2) == UInt8(ascii: "!") || byte(2) == UInt8(ascii: "M") && byte(3) == UInt8(ascii: "!") { return true }
                at += 2
                while at < text.byteCount, byte(0) != UInt8(ascii: "*") || byte(1) != UInt8(ascii: "/") { at += 1 }
                at += 2
            case UInt8(ascii: "#"), UInt8(ascii: "-"): while at < text.byteCount, byte(0) != UInt8(ascii: "\n") { at += 1 }
            default:
                var count = 0
                while count < 8, (byte(count) | 0x20) &- 0x61 < 26 { count += 1 }
                return firstWords.contains((0..<count).reduce(0) { $0 << 8 | UInt64(byte($1) | 0x20) })
            }
        }
        return false
    }
}
