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
/// The rows of a table are followed into the copy that an online schema change puts in its place, if the log shows that they were copied.
///
/// An answer takes much longer than reading a TABLE_MAP, so callers should keep it with the table's id.
public struct TableHistory: Sendable {
    /// The most memory, by a rough estimate, for all statements and the columns that they define. If they need more, nothing is known of any
    /// table.
    public static let maxBytes = 128 << 20

    private(set) var statements: [LoggedStatement] = []
    private(set) var lives = TableLineage()
    private(set) var today: [TableName: TableSchema]
    private var foldsTableNames: Bool
    /// Whether nothing has shown yet if the server ignores the letter case of table names.
    private(set) var mayIgnoreCase = false
    /// If ``mayIgnoreCase``: the history of a server that ignores letter case. There is at most one, and none while all names are in lowercase.
    private(set) var folded: [TableHistory] = []
    /// Whether ``today`` may have a name in lowercase that has capitals in the log, as in a dump from another server.
    private var mayLackCapitals = false
    /// The new names that RENAME gave to tables, by the same names in lowercase. Empty unless table names are compared without letter case.
    private(set) var spellings: [TableName: TableName] = [:]
    /// The last of the ``statements`` with ``StatementClock/usesNamedZone``; -1 if there is none.
    private(set) var lastInNamedZone = -1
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

    /// - Parameters:
    ///   - ignoresCase: Whether the server ignores the letter case of table names. If this is nil and the log does not show it either, every
    ///     answer that depends on it is unknown.
    ///   - expectsCopies: Whether `isCopied` may return true. The first rows of each new table are awaited then.
    ///   - isCopied: Whether the rows of a table were copied to the next table with its name; nil to let the log decide.
    package init(
        today: [TableSchema], ignoresCase: Bool?, expectsCopies: Bool,
        isCopied: @escaping @Sendable (_ database: String, _ table: String) -> Bool?
    ) {
        self.init(today: today, foldsTableNames: ignoresCase ?? false)
        lives.isCopied = isCopied
        lives.awaitsAllRows = expectsCopies
        guard ignoresCase == nil else { return }
        // Two tables whose names differ only in letter case show that it matters.
        mayIgnoreCase = Set(self.today.keys.map(\.folded)).count == self.today.count
        mayLackCapitals = mayIgnoreCase
        if mayIgnoreCase, self.today.keys.contains(where: { $0 != $0.folded }) { folded = [folding] }
    }

    /// The same history for a server that ignores letter case. All names in its statements must be in lowercase.
    private var folding: TableHistory {
        var history = self
        (history.foldsTableNames, history.mayIgnoreCase) = (true, false)
        history.today = Dictionary(today.map { ($0.key.folded, $0.value) }) { $1 }
        return history
    }

    /// Adds the next statement of the log.
    ///
    /// - Parameters:
    ///   - order: The statement's position: a number that grows along the log, for statements and TABLE_MAPs alike, such as how many events came
    ///     before.
    ///   - place: Where to find the statement in the binlog: file, byte, GTID.
    public mutating func add(_ statement: TableStatement, at order: UInt64, place: String) {
        guard !isFull else { return }
        if mayIgnoreCase, statement.showsThatCaseMatters { (mayIgnoreCase, folded) = (false, []) }
        if mayIgnoreCase, folded.isEmpty, statement.actions.contains(where: { $0 != $0.folded }) { folded = [folding] }
        for index in folded.indices { folded[index].add(statement, at: order, place: place) }
        let order = max(order, statements.last?.order ?? 0)
        statements.append(LoggedStatement(order: order, place: place, excerpt: statement.excerpt, clock: statement.clock))
        if statement.clock.usesNamedZone { lastInNamedZone = statements.count - 1 }
        byteCount += statement.byteEstimate + place.utf8.count
        guard !isFull else { return }
        if foldsTableNames { for case .rename(_, let name, _) in statement.actions { spellings[name.folded] = name } }
        lives.take(
            foldsTableNames ? statement.actions.map(\.folded) : statement.actions, statements.count - 1, threadID: statement.threadID)
    }

    /// Adds the trigger that the next statement of the log creates.
    package mutating func add(_ trigger: CopyTrigger) {
        for index in folded.indices { folded[index].add(trigger) }
        let (source, target) = (trigger.source, trigger.target)
        lives.takeTrigger(on: name(source.database, source.table), into: name(target.database, target.table), isOfTool: trigger.isOfTool)
    }

    /// Whether a table that may be a copy has no rows yet. Only then ``addRows(database:table:)`` has an effect.
    package var awaitsRows: Bool { !lives.unfilled.isEmpty || folded.contains(where: \.awaitsRows) }

    /// Adds a TABLE_MAP that is after the last statement.
    package mutating func addRows(database: String, table: String) {
        for index in folded.indices { folded[index].addRows(database: database, table: table) }
        lives.takeRows(of: name(database, table), after: statements.count)
    }

    /// Takes the definitions that tables had before the first statement. It must be called before that statement is added.
    package mutating func begin(with tables: [TableSchema]) {
        let namesakes = Dictionary(grouping: today.values) { $0.name.lowercased() }
        lives.former = FormerTables(tables) { table in
            namesakes[table.name.lowercased(), default: []].filter {
                $0.database.isEmpty || table.database.isEmpty || $0.database.lowercased() == table.database.lowercased()
            }
        }
        for index in folded.indices { folded[index].begin(with: tables) }
    }

    /// Whether a statement after a position changed the table's columns, its name or its rows, or dropped it. This is cheap.
    ///
    /// If none did, the table had today's schema at that position, provided that the log reaches up to today.
    public func hasChanged(database: String, table: String, since order: UInt64) -> Bool {
        guard let last = statements.last else { return false }
        guard !isFull else { return true }
        guard last.order > order else { return false }
        let (one, other) = readings(database, table, at: order)
        return one.hasChanged(database, table, order) || other?.hasChanged(database, table, order) == true
    }

    private func hasChanged(_ database: String, _ table: String, _ order: UInt64) -> Bool {
        isFull || lives.hasChanged(name(database, table), after: count(upTo: order))
    }

    /// Whether an ALTER TABLE after a position has changed no column, but may have copied the rows in a time zone that turns its clocks back.
    /// That is not a change of the table. For other statements, see ``TableToday/mayHaveShiftedTimes``.
    package func wasRebuilt(database: String, table: String, since order: UInt64) -> Bool {
        guard lastInNamedZone >= 0 else { return false }
        let (one, other) = readings(database, table, at: order)
        return one.wasRebuilt(database, table, order) || other?.wasRebuilt(database, table, order) == true
    }

    private func wasRebuilt(_ database: String, _ table: String, _ order: UInt64) -> Bool {
        let position = count(upTo: order)
        guard case .life(let life) = lives.find(name(database, table), after: position) else { return false }
        return lives.lives[life].lastRebuild >= position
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
        let (one, other) = readings(map.database, map.table, at: order)
        if let other, (try? one.completed(map, at: order))?.columns != (try? other.completed(map, at: order))?.columns {
            throw other.caseGap(for: map, at: order)
        }
        map = try one.completed(map, at: order)
    }

    private func completed(_ map: TableMapEvent, at order: UInt64) throws(SchemaGap) -> TableMapEvent {
        var map = map
        let layout: TableLayout
        do throws(TableLineage.Gap) { layout = try self.layout(of: map, after: count(upTo: order)) } catch { throw gap(error) }
        for column in layout.columns {
            guard let index = column.origin else { continue }
            column.definition?.apply(to: &map.columns[index])
            if map.columns[index].name == nil { map.columns[index].name = column.name }
        }
        let name = name(map.database, map.table)
        // The key is that of today, if nothing has changed since.
        if !hasChanged(map.database, map.table, order) { schema(of: name)?.applyKey(to: &map) }
        return map
    }

    /// What happened to a table that has changed: a statement has changed it since the event, or today's schema does not agree with the event.
    /// Nil for all other tables, which takes little time.
    ///
    /// - Parameters:
    ///   - map: The event as it was read, or completed.
    ///   - order: The event's position.
    public func change(of map: TableMapEvent, at order: UInt64) -> TableFate? {
        let hasChanged = hasChanged(database: map.database, table: map.table, since: order)
        if !hasChanged {
            let history = readings(map.database, map.table, at: order).0
            guard history.schema(of: history.name(map.database, map.table))?.describes(map) == false else { return nil }
        }
        let fate = fate(of: map, at: order)
        if !hasChanged, case .exists(let today) = fate, today.isSame(as: map) { return nil }
        return fate
    }

    /// The last statement that changed a table; nil if none did.
    ///
    /// - Parameter order: The position at which the table has this name.
    public func lastChange(database: String, table: String, since order: UInt64) -> LoggedStatement? {
        let (one, other) = readings(database, table, at: order)
        return [one, other].compactMap { $0?.lastChange(database, table, order) }.max { $0.order < $1.order }
    }

    private func lastChange(_ database: String, _ table: String, _ order: UInt64) -> LoggedStatement? {
        let (name, count) = (name(database, table), count(upTo: order))
        switch lives.find(name, after: count) {
        case .unchanged: return nil
        case .none(let statement), .gone(let statement): return statements[statement]
        case .life(let life):
            let last = lives.lives[lives.course(from: lives.stop(at: life, named: name, after: count)).life].lastChange
            return last >= 0 ? statements[last] : nil
        }
    }

    /// What happened to a table and its columns.
    ///
    /// - Parameters:
    ///   - map: The event as it was read, or completed.
    ///   - order: The event's position.
    public func fate(of map: TableMapEvent, at order: UInt64) -> TableFate {
        let (one, other) = readings(map.database, map.table, at: order)
        let fate = one.fate(map, order)
        guard let other, other.fate(map, order) != fate else { return fate }
        return .unknown(other.caseGap(for: map, at: order))
    }

    private func fate(_ map: TableMapEvent, _ order: UInt64) -> TableFate {
        do throws(TableLineage.Gap) { return try fate(of: map, after: count(upTo: order)) } catch { return .unknown(gap(error)) }
    }

    // MARK: - Parts

    /// Whether the statements need more memory than ``maxBytes``. The last one in ``statements`` is the first that was too much.
    var isFull: Bool { byteCount + lives.byteCount > maxBytes }

    /// How many statements the log has up to a position.
    func count(upTo order: UInt64) -> Int { statements.partitionPoint(where: { $0.order > order }) }

    private func gap(_ gap: TableLineage.Gap) -> SchemaGap {
        SchemaGap(reason: gap.reason, statement: gap.statement.map { statements[$0] }, remedy: gap.remedy)
    }

    private static func name(_ database: String, _ table: String, isFolded: Bool) -> TableName {
        let name = TableName(database: database, table: table)
        return isFolded ? name.folded : name
    }

    func name(_ database: String, _ table: String) -> TableName { Self.name(database, table, isFolded: foldsTableNames) }

    func schema(of name: TableName) -> TableSchema? {
        // The text of SHOW CREATE TABLE does not name the table's database.
        func find(_ name: TableName) -> TableSchema? { today[name] ?? today[TableName(database: "", table: name.table)] }
        return find(name) ?? (mayLackCapitals ? find(name.folded) : nil)
    }
}
