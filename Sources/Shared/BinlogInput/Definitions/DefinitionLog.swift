import Common

/// The statements of a log that define tables, and the files that hold them.
///
///     var log = DefinitionLog(today: schema)
///     let file = log.begin("binlog.000012")
///     log.take(query, isMariaDB: false, at: 4711, gtid: nil)
///     log.history.fate(of: map, at: file.order(at: 815))
package struct DefinitionLog: Sendable {
    package private(set) var history: TableHistory
    /// Empty unless ``TableHints/followsForeignKeys`` is set.
    package private(set) var foreignKeys = ForeignKeyLog()
    private let followsForeignKeys: Bool
    /// Nil unless ``TableHints/followsNames`` is set.
    package private(set) var renames: TableRenames?
    /// ``TableStatement/renamedColumns`` of all statements.
    package private(set) var renamedColumns: Set<Set<String>> = []
    /// ``TableStatement/tables`` of all statements.
    package private(set) var namedTables: Set<TableName> = []
    /// The names that tables have lost by a RENAME, each with the place just before the first such statement.
    private(set) var renamedTables: [TableName: UInt64] = [:]
    /// The new names of databases.
    private let rewrite: DatabaseRewrite
    private let mayIgnoreCase: Bool
    /// Whether CREATE and DROP are left out in the databases that have the new names.
    var ignoresNewCopies = false
    /// Nil to take all statements. Databases must not get new names.
    package var sieve: DefinitionSieve?
    /// Whether the log must be read again without a ``sieve``.
    package var lacksStatements: Bool { sieve?.hasSkippedTooMuch == true }
    /// The place of each file, by its name from ``InputName/normal(_:)``.
    private var places: [String: FilePlace] = [:]
    /// The file that is being read, and its path.
    private var current: (place: FilePlace, path: String) = (FilePlace(number: 0), "")

    /// - Parameter tables: the tables of the server at the end of the log; empty if they are not known.
    package init(today tables: [TableSchema] = [], rewrite: DatabaseRewrite = DatabaseRewrite(), hints: TableHints = TableHints()) {
        self.rewrite = rewrite
        followsForeignKeys = hints.followsForeignKeys
        renames = hints.followsNames ? TableRenames() : nil
        mayIgnoreCase = hints.ignoresCase != false
        history = TableHistory(
            today: tables, ignoresCase: hints.ignoresCase, expectsCopies: !hints.copied.isEmpty, isCopied: hints.isCopied)
    }

    /// See ``TableHistory/begin(with:)``.
    func beginning(with tables: [TableSchema]) -> DefinitionLog {
        var log = self
        log.history.begin(with: tables)
        return log
    }

    /// Begins the next file, or one that was read before.
    @discardableResult
    package mutating func begin(_ path: String) -> FilePlace {
        let name = InputName.normal(path)
        let place = places[name] ?? FilePlace(number: places.count)
        places[name] = place
        current = (place, path)
        return place
    }

    /// The place of a file in the log. A file that was not read counts as the last one.
    package func place(of path: String) -> FilePlace { places[InputName.normal(path)] ?? .end }

    /// Takes a statement of the file that was begun last.
    ///
    /// - Returns: Whether it changed the columns, the name or the rows of a table, or the ``sieve`` has skipped it.
    @discardableResult
    package mutating func take(
        _ query: borrowing QueryEvent, isMariaDB: Bool, at offset: UInt64, gtid: @autoclosure () -> String?
    ) -> Bool {
        let isolated = sieve == nil ? nil : IsolatedDefinition(query, rewrite)
        if let isolated, sieve?.skips(isolated) == true {
            if followsForeignKeys, isolated.createsTable { foreignKeys.takeCreation(withoutKeysOf: isolated.name) }
            return true
        }
        let statement = TableStatement(orRebuild: query, isMariaDB: isMariaDB)
        if isolated == nil, let statement { sieve?.take(statement, of: query) }
        if ignoresNewCopies, let statement, ["CREATE", "DROP"].contains(StatementWords(query.query).first),
            (statement.tables.map(\.database) + statement.databases).contains(where: rewrite.isNewName)
        {
            return false
        }
        if followsForeignKeys, TableStatement.mayConcernTables(query.query) {
            var keys = exchange(&foreignKeys, with: ForeignKeyLog())
            keys.take(
                query, isMariaDB: isMariaDB, effects: statement.map(renamed)?.effects ?? [], at: order(at: offset), newName: newName,
                place: place(at: offset, gtid: gtid()))
            foreignKeys = keys
        }
        guard let statement else {
            if let trigger = CopyTrigger(query, isMariaDB: isMariaDB) {
                sieve?.take(trigger: query)
                take(trigger)
            }
            return false
        }
        take(renamed(statement), at: offset, gtid: gtid())
        return !statement.isOnlyRebuild
    }

    /// The statement with the new names of databases.
    func renamed(_ statement: TableStatement) -> TableStatement {
        rewrite.isEmpty ? statement : statement.renamingDatabases(newName)
    }

    private func newName(of database: String) -> String {
        if let name = rewrite.newName(of: database) { return name }
        // `Shop` is `shop` only if the server ignores letter case. The history decides that, so the new name differs in letter case, too.
        return (mayIgnoreCase ? rewrite.newName(of: database.lowercased())?.uppercased() : nil) ?? database
    }

    /// - Parameter trigger: has the old names of databases.
    mutating func take(_ trigger: CopyTrigger) { history.add(trigger.renamingDatabases(newName)) }

    /// Takes a TABLE_MAP that is after the last statement. It may show that an online schema change copies rows.
    ///
    /// - Parameter map: has the new name of its database.
    package mutating func take(_ map: TableMapEvent) {
        if history.awaitsRows { history.addRows(database: map.database, table: map.table) }
    }

    /// Like ``take(_:)``, for the names in a TABLE_MAP with the old name of its database.
    mutating func takeRows(database: String, table: String) { history.addRows(database: newName(of: database), table: table) }

    /// - Parameter statement: has the new names of databases.
    mutating func take(_ statement: TableStatement, at offset: UInt64, gtid: String?) {
        renamedColumns.formUnion(statement.renamedColumns)
        namedTables.formUnion(statement.tables.map { TableName(database: $0.database, table: $0.table) })
        for case .renames(let name, _) in statement.effects where renamedTables[name] == nil {
            renamedTables[name] = order(at: max(offset, 1) - 1)
        }
        renames?.take(statement, at: current.place.order(at: offset))
        history.add(statement, at: current.place.order(at: offset), place: place(at: offset, gtid: gtid))
    }

    /// Describes a position in the current file for the user.
    func place(at offset: UInt64, gtid: String?) -> String { "\(current.path) at byte \(offset)" + (gtid.map { ", \($0)" } ?? "") }

    /// The order of a position in the current file.
    func order(at offset: UInt64) -> UInt64 { current.place.order(at: offset) }
}

/// The place of a file among all files of a log. It gives the order of events in different files.
package struct FilePlace: Hashable, Sendable {
    /// The bits of an order that hold the offset in the file. Binlogs are smaller than that.
    private static let offsetBits: UInt64 = 44
    private static let maxNumber = UInt64.max >> offsetBits

    private let number: UInt64

    /// - Parameter number: increases along the log.
    init(number: Int) { self.number = min(UInt64(number), Self.maxNumber) }

    /// After all files that are known.
    package static let end = FilePlace(number: .max)

    /// The order of an event at an offset of the file, for `TableHistory`.
    package func order(at offset: UInt64) -> UInt64 { number << Self.offsetBits | min(offset, 1 << Self.offsetBits - 1) }
}
