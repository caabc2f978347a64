/// The columns of tables at any position of a binlog, and what happened to the tables later. Both come from the DDL statements, which a binlog
/// contains as text.
///
///     var history = TableHistory(today: schema.tables)
///     if let statement = TableStatement(query, isMariaDB: false) {  // for each QUERY event, in the order of the log
///         history.add(statement, at: order, place: "binlog.000012 at byte 4711")
///     }
///
/// After that, it answers questions about a table in a TABLE_MAP:
///
///     guard history.hasChanged(database: map.database, table: map.table, since: order) else { … }  // most tables never do
///     try history.complete(&map, at: order)  // its columns get the names, labels, signs and charsets of that time
///     switch history.fate(of: map, at: order) { … }  // what happened to the table and each column
///
/// ``change(of:at:)`` combines the first and the last question, for callers that need only the tables that have changed.
///
/// The columns are found in two ways: forward from a CREATE TABLE in the log, and backward from today's schema. If neither way finds them, or
/// the results are different, they are unknown: nothing is guessed.
///
/// Columns are compared without letter case, as servers do. Tables are compared exactly. A server with lower_case_table_names set to 1 or 2 has
/// one table for `Orders` and `orders`, and its statements may use either name. Set `foldsTableNames` for such a server.
///
/// An answer takes more time the more statements have changed the table, so callers should keep it with the table's id.
public struct TableHistory: Sendable {
    /// The most memory, by a rough estimate, for all statements and the columns that they define. If they need more, nothing is known of any
    /// table.
    public static let maxBytes = 128 << 20

    private(set) var statements: [LoggedStatement] = []
    private(set) var lives = TableLineage()
    let today: [TableName: TableSchema]
    private let foldsTableNames: Bool
    /// The new names that RENAME gave to tables, by the same names in lowercase. Empty unless table names are compared without letter case.
    private(set) var spellings: [TableName: TableName] = [:]
    /// Estimated bytes that the statements take in memory.
    private var byteCount = 0
    private let maxBytes: Int

    /// - Parameters:
    ///   - today: The tables that the server has at the end of the log. Tables that are missing here are unknown, not dropped.
    ///   - foldsTableNames: Whether names of databases and tables are compared without letter case.
    ///   - maxBytes: See ``maxBytes``.
    public init(today: [TableSchema] = [], foldsTableNames: Bool = false, maxBytes: Int = Self.maxBytes) {
        self.foldsTableNames = foldsTableNames
        self.maxBytes = maxBytes
        // A dump may create a table twice. The last definition is the valid one.
        self.today = Dictionary(today.map { (Self.name($0.database, $0.name, isFolded: foldsTableNames), $0) }) { $1 }
    }

    /// Adds the next statement of the log.
    ///
    /// - Parameters:
    ///   - order: The statement's position: a number that grows along the log, for statements and TABLE_MAPs alike, such as how many events came
    ///     before.
    ///   - place: Where to find the statement in the binlog: file, byte, GTID.
    public mutating func add(_ statement: TableStatement, at order: UInt64, place: String) {
        guard !isFull else { return }
        let order = max(order, statements.last?.order ?? 0)
        statements.append(LoggedStatement(order: order, place: place, excerpt: statement.excerpt))
        byteCount += statement.byteEstimate + place.utf8.count
        guard !isFull else { return }
        for action in statement.actions {
            if foldsTableNames, case .rename(_, let name, _) = action { spellings[name.folded] = name }
            lives.take(foldsTableNames ? action.folded : action, statements.count - 1, threadID: statement.threadID)
        }
    }

    /// Whether a statement after a position changed the table's columns, its name or its rows, or dropped it. This is cheap.
    ///
    /// If none did, the table had today's schema at that position, provided that the log reaches up to today.
    public func hasChanged(database: String, table: String, since order: UInt64) -> Bool {
        guard let last = statements.last else { return false }
        guard !isFull else { return true }
        guard last.order > order else { return false }
        return lives.hasChanged(name(database, table), after: count(upTo: order))
    }

    /// Fills in what the event does not contain about the table's columns, as they were at that time.
    ///
    /// Each column gets at least its name. It gets the rest unless a later statement makes the old definition unknown.
    ///
    /// - Parameters:
    ///   - map: The event as it was read.
    ///   - order: The event's position, in the numbering of ``add(_:at:place:)``.
    /// - Throws: ``SchemaGap`` if it is not known which columns the table had; the event is left as it was.
    public func complete(_ map: inout TableMapEvent, at order: UInt64) throws(SchemaGap) {
        let layout: TableLayout
        do throws(TableLineage.Gap) { layout = try self.layout(of: map, after: count(upTo: order)) } catch { throw gap(error) }
        for column in layout.columns {
            guard let index = column.origin else { continue }
            column.definition?.apply(to: &map.columns[index])
            if map.columns[index].name == nil { map.columns[index].name = column.name }
        }
        let name = name(map.database, map.table)
        // The key is that of today, if nothing has changed since.
        if !hasChanged(database: map.database, table: map.table, since: order) { schema(of: name)?.applyKey(to: &map) }
    }

    /// What happened to a table that has changed: a statement has changed it since the event, or today's schema does not agree with the event.
    /// Nil for all other tables, which takes little time.
    ///
    /// - Parameters:
    ///   - map: The event as it was read, or completed.
    ///   - order: The event's position.
    public func change(of map: TableMapEvent, at order: UInt64) -> TableFate? {
        let hasChanged = hasChanged(database: map.database, table: map.table, since: order)
        guard hasChanged || schema(of: name(map.database, map.table))?.describes(map) == false else { return nil }
        let fate = fate(of: map, at: order)
        if !hasChanged, case .exists(let today) = fate, today.isSame(as: map) { return nil }
        return fate
    }

    /// The last statement that changed a table; nil if none did.
    ///
    /// - Parameter order: The position at which the table has this name.
    public func lastChange(database: String, table: String, since order: UInt64) -> LoggedStatement? {
        lives.lastChange(of: name(database, table), after: count(upTo: order)).map { statements[$0] }
    }

    /// What happened to a table and its columns.
    ///
    /// - Parameters:
    ///   - map: The event as it was read, or completed.
    ///   - order: The event's position.
    public func fate(of map: TableMapEvent, at order: UInt64) -> TableFate {
        do throws(TableLineage.Gap) { return try fate(of: map, after: count(upTo: order)) } catch { return .unknown(gap(error)) }
    }

    // MARK: - Parts

    /// Whether the statements need more memory than ``maxBytes``. The last one in ``statements`` is the first that was too much.
    var isFull: Bool { byteCount + lives.byteCount > maxBytes }

    /// How many statements the log has up to a position.
    private func count(upTo order: UInt64) -> Int {
        var (low, high) = (0, statements.count)
        while low < high {
            let middle = (low + high) / 2
            if statements[middle].order <= order { low = middle + 1 } else { high = middle }
        }
        return low
    }

    private func gap(_ gap: TableLineage.Gap) -> SchemaGap {
        SchemaGap(reason: gap.reason, statement: gap.statement.map { statements[$0] })
    }

    private static func name(_ database: String, _ table: String, isFolded: Bool) -> TableName {
        let name = TableName(database: database, table: table)
        return isFolded ? name.folded : name
    }

    func name(_ database: String, _ table: String) -> TableName { Self.name(database, table, isFolded: foldsTableNames) }

    func schema(of name: TableName) -> TableSchema? {
        // The text of SHOW CREATE TABLE does not name the table's database.
        today[name] ?? today[TableName(database: "", table: name.table)]
    }
}
