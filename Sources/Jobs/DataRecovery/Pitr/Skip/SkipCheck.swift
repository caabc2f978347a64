import BinlogInput
import Common
import MySQLClient

/// Finds the first transaction that would bring back a change that `--skip` leaves out.
///
/// A row event has all columns of its row. So after a skipped `UPDATE items SET price = 0`, a sale that changes only `stock` also writes the
/// price 0. A later statement is harmless, because the server executes it with its own rows.
///
/// The scan must have the skipped transactions, and all that follow them or the backup.
struct SkipCheck: LogVisitor, NameFolding {
    /// A transaction that depends on a skipped one.
    struct Conflict {
        let gtid: GTID
        /// What it does, after its GTID in a sentence.
        let reason: String
        /// The skipped transactions after it.
        let laterSkips: GTIDSet
    }

    /// A DELETE or an UPDATE in a table whose children were marked.
    private struct Cascade: Hashable {
        let parent: TableName
        let isDelete: Bool
    }

    /// With more skipped rows, any later UPDATE or DELETE in their table is a conflict. The hashes take about 70 MB.
    static let maxRows: Int = 4_000_000
    /// An ALTER TABLE without these words leaves the positions and values of all columns.
    private static let movingWords: Set<String> = ["FIRST", "AFTER", "DROP", "MODIFY", "CHANGE", "CONVERT"]

    private let plan: PitrPlan
    private let maxRows: Int
    private let readKeys: (TableName) throws(ToolError) -> TableKeys
    private var decoder: RowDecoder = LogScan.makeRowDecoder()
    private var tables: [TableName: SkippedRows] = [:]
    private var keys: [TableName: TableKeys] = [:]
    /// The foreign keys that the log creates, by their parents.
    private var loggedChildren: [TableName: Set<TableKeys.Child>] = [:]
    /// Those of the present transaction. Foreign keys can form a cycle.
    private var cascaded: Set<Cascade> = []
    /// The tables whose columns may have other positions than on the server.
    private var redefined: Set<TableName> = []
    /// The last transaction that has mapped one of ``tables``.
    private var mapping: GTID?
    private var laterSkips: GTIDSet
    private var failure: ToolError?
    private var conflict: Conflict?

    /// - Parameter readKeys: queries the restored server.
    init(_ plan: PitrPlan, maxRows: Int = maxRows, readKeys: @escaping (TableName) throws(ToolError) -> TableKeys) {
        (self.plan, self.maxRows, self.readKeys, laterSkips) = (plan, maxRows, readKeys, plan.skip)
    }

    /// The first conflict; nil if the skipped changes stay out.
    func result() throws(ToolError) -> Conflict? {
        if let failure { throw failure }
        return conflict
    }

    // MARK: - Rows

    func take(rowsOf table: TableName, of gtid: GTID, at microseconds: UInt64) {}

    func needsEvent(_ type: EventType, of gtid: GTID) -> Bool {
        conflict == nil && (plan.skip.contains(gtid) || (type == .tableMap ? !tables.isEmpty : mapping == gtid))
    }

    mutating func take(event: RawSpan, _ type: EventType, _ checksum: ChecksumAlgorithm, of gtid: GTID) throws(CodecError) {
        guard type != .tableMap else {
            if tables[name(of: try decoder.addTable(event, checksum: checksum))] != nil { mapping = gtid }
            return
        }
        guard let found = try decoder.plan(for: event, checksum: checksum) else { return }
        let table = name(of: found.plan.table)
        var rows = try RowReader(event, event: found.event, plan: found.plan)
        guard plan.skip.contains(gtid) else {
            guard let skipped = tables[table], let match = try skipped.match(&rows) else { return }
            let verb = match == .same ? "changes" : "may change"
            return report(gtid, "\(verb) a row of \(table.plainText) that was also changed by --skip, last in \(skipped.gtid)")
        }
        let key = primaryKey(of: found.plan.table)
        var skipped = tables.removeValue(forKey: table) ?? SkippedRows(gtid: gtid)
        try skipped.add(&rows, key: key)
        if tables.values.reduce(skipped.count, { $0 + $1.count }) > maxRows { skipped.forgetRows() }
        tables[table] = skipped
        mark(table, gtid) { _ in }
        guard found.event.hasBefore, !found.event.flags.contains(.showsCascades) else { return }
        guard found.event.hasAfter else { return cascade(from: table, isDelete: true, gtid) }
        for child in children(of: table) where child.onUpdate == .cascade || child.onUpdate == .setNull {
            let referenced = child.parentColumns.isEmpty || redefined.contains(table) ? key : child.parentColumns
            var rows = try RowReader(event, event: found.event, plan: found.plan)
            if try rows.changes(referenced) || referenced.isEmpty { cascade(to: child, isDelete: false, gtid) }
        }
    }

    /// The key that the log or the server has; empty if neither has one for these columns.
    private mutating func primaryKey(of map: TableMapEvent) -> [Int] {
        guard map.primaryKey.isEmpty else { return map.primaryKey.map(\.column) }
        let keys = keys(of: name(of: map))
        return redefined.contains(name(of: map)) || keys.columns.count != map.columns.count ? [] : keys.primaryKey
    }

    // MARK: - Foreign keys

    /// Marks the rows that foreign keys have changed without row events.
    private mutating func cascade(from parent: TableName, isDelete: Bool, _ gtid: GTID) {
        guard cascaded.insert(Cascade(parent: parent, isDelete: isDelete)).inserted else { return }
        for child in children(of: parent) { cascade(to: child, isDelete: isDelete, gtid) }
    }

    private mutating func cascade(to child: TableKeys.Child, isDelete: Bool, _ gtid: GTID) {
        let (table, action) = (folded(child.table), isDelete ? child.onDelete : child.onUpdate)
        guard action == .cascade || action == .setNull else { return }
        // No later transaction can change a deleted row.
        if isDelete, action == .cascade { return cascade(from: table, isDelete: true, gtid) }
        guard action == .setNull else {
            mark(table, gtid) { $0.forgetRows() }
            return cascade(from: table, isDelete: false, gtid)
        }
        let hasColumns = !child.columns.isEmpty && !redefined.contains(table)
        mark(table, gtid) { $0.nulledColumns = hasColumns ? $0.nulledColumns?.union(child.columns) : nil }
    }

    private mutating func children(of table: TableName) -> [TableKeys.Child] {
        keys(of: table).children + loggedChildren[table, default: []]
    }

    // MARK: - Statements

    mutating func take(_ query: borrowing QueryEvent, of gtid: GTID, at microseconds: UInt64) {
        guard conflict == nil else { return }
        let isSkipped = plan.skip.contains(gtid)
        if isSkipped { (laterSkips, cascaded) = (laterSkips.subtracting(GTIDSet(only: gtid)), []) }
        guard !query.isFrame, isSkipped || !tables.isEmpty || TableStatement.mayConcernTables(query.query) else { return }
        let outline = StatementOutline(query)
        guard outline.statementClass != .other else { return takeDML(query, outline, of: gtid) }
        var words: [String] = []
        if outline.object == "TABLE" { query.forEachName { words.append($0.table.uppercased()) } }
        if !isSkipped { addForeignKeys(of: outline, words) }
        let movesColumns = words.contains(where: Self.movingWords.contains)
        for effect in TableStatement(query, isMariaDB: false)?.effects ?? [] {
            if case .alters = effect, !movesColumns { continue }
            if isSkipped { skip(effect, outline, gtid) } else { apply(effect, outline, gtid) }
        }
    }

    /// The log does not show which rows a statement changes. After it, a skipped row may have any key.
    private mutating func takeDML(_ query: borrowing QueryEvent, _ outline: StatementOutline, of gtid: GTID) {
        var names = query.changedTables ?? []
        if names.isEmpty { query.forEachName { names.append($0) } }
        let current = query.database.string
        for table in Set(names.map { folded(TableName(database: $0.database.isEmpty ? current : $0.database, table: $0.table)) }) {
            if plan.skip.contains(gtid) {
                mark(table, gtid) { if outline.verb != "DELETE" { $0.forgetRows() } }
                if outline.verb != "INSERT" { cascade(from: table, isDelete: outline.verb != "UPDATE", gtid) }
            } else if outline.verb != "DELETE", tables[table]?.hasRows == true {
                tables[table]?.forgetRows()
            }
        }
    }

    /// - Parameter words: those of the statement, in capitals. Each key gets the actions of all keys of the statement.
    private mutating func addForeignKeys(of outline: StatementOutline, _ words: [String]) {
        guard let table = outline.name else { return }
        func action(on verb: String) -> ForeignKey.Action {
            words.contains([verb, "SET", "NULL"]) ? .setNull : words.contains([verb, "CASCADE"]) ? .cascade : .restrict
        }
        for parent in outline.parents {
            let child = TableKeys.Child(table: table, onDelete: action(on: "DELETE"), onUpdate: action(on: "UPDATE"))
            loggedChildren[folded(parent), default: []].insert(child)
        }
    }

    /// The server assigns the values of a row event by their positions, whatever its own columns are.
    private mutating func skip(_ effect: TableStatement.Effect, _ outline: StatementOutline, _ gtid: GTID) {
        switch effect {
        case .drops(let name), .empties(let name): mark(folded(name), gtid) { _ in }
        case .renames(_, let name): mark(folded(name), gtid) { $0.fittingColumnCount = 0 }
        case .creates(let name):
            guard !name.table.isEmpty, !redefined.contains(folded(name)) else { return }
            let count = keys(of: folded(name)).columns.count
            mark(folded(name), gtid) { $0.fittingColumnCount = count }
        case .alters(let name):
            let (columns, dropped) = (keys(of: folded(name)).columns, Set(outline.droppedColumns.map { $0.lowercased() }))
            let keepsPositions = !dropped.isEmpty && Set(columns.suffix(dropped.count)) == dropped && !redefined.contains(folded(name))
            mark(folded(name), gtid) { $0.fittingColumnCount = keepsPositions ? columns.count - dropped.count : 0 }
        }
    }

    private mutating func apply(_ effect: TableStatement.Effect, _ outline: StatementOutline, _ gtid: GTID) {
        switch effect {
        case .creates(let name): if !outline.isConditional { redefined.insert(folded(name)) }
        case .drops(let name):
            let name = folded(name)
            tables = tables.filter { name.table.isEmpty ? $0.key.database != name.database : $0.key != name }
            redefined.insert(name)
        case .empties(let name):
            if outline.verb == "TRUNCATE", tables[folded(name)]?.fittingColumnCount == nil { tables[folded(name)] = nil }
        case .alters(let name):
            redefined.insert(folded(name))
            if tables[folded(name)]?.hasRows == true { tables[folded(name)]?.forgetRows() }
            if tables[folded(name)]?.fittingColumnCount != nil { tables[folded(name)]?.fittingColumnCount = 0 }
        case .renames(let name, let newName):
            // An online schema change has copied the primary's rows into the new table.
            if let skipped = tables[folded(newName)] {
                report(gtid, "replaces the table \(newName.plainText), which was changed by --skip, last in \(skipped.gtid)")
            }
            tables[folded(newName)] = tables[folded(name)]
            redefined.formUnion([folded(name), folded(newName)])
        }
    }

    // MARK: - Helpers

    private mutating func mark(_ table: TableName, _ gtid: GTID, _ change: (inout SkippedRows) -> Void) {
        guard plan.filter?.includes(table) ?? true else { return tables[table] = nil }
        change(&tables[table, default: SkippedRows(gtid: gtid)])
        tables[table]?.gtid = gtid
    }

    private mutating func report(_ gtid: GTID, _ reason: String) {
        guard conflict == nil, !plan.server.facts.executed.contains(gtid) else { return }
        conflict = Conflict(gtid: gtid, reason: reason, laterSkips: laterSkips)
    }

    private mutating func keys(of table: TableName) -> TableKeys {
        if keys[table] == nil, failure == nil {
            do { keys[table] = try readKeys(table) } catch { failure = error }
        }
        return keys[table] ?? TableKeys()
    }

    private func name(of map: TableMapEvent) -> TableName { folded(TableName(database: map.database, table: map.table)) }
    var ignoresLetterCase: Bool { plan.server.ignoresLetterCase }
}

extension GTIDSet {
    fileprivate init(only gtid: GTID) {
        self.init()
        insert(gtid)
    }
}
