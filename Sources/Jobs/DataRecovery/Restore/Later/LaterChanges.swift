import BinlogInput
import Common

/// What the log does to the columns and the rows of some tables after the recovery point. The recovery script must keep these changes.
struct LaterChanges: LogVisitor, NameFolding {
    /// The changes of one table.
    struct Table {
        var lineage: ColumnLineage
        /// Nil if it is not needed, or if the log does not show each changed row.
        var rows: RowHistory?
        /// Whether the row events may have more columns than the table, because of an index on an expression.
        var hasHiddenColumns: Bool = false
        var isTruncated: Bool = false
        /// Whether a statement has removed rows without row events, or has given the name to another table.
        var isEmptied: Bool = false
        /// Whether rows were deleted, or may have been.
        var hasDeletes: Bool = false
        /// Whether another connection than the incident's has deleted rows after the incident, or may have.
        var hasDeletesByOthers: Bool = false
        /// Whether the incident's connection has updated rows in the first transaction after the recovery point.
        var isUpdatedByIncident: Bool = false
    }

    /// The memory for the keys of all tables together. Beyond it, the largest ``RowHistory`` is given up.
    static let maxBytes: Int = 256 << 20

    private(set) var tables: [TableName: Table]
    private let maxBytes: Int
    /// At least the sum of ``RowHistory/byteCount`` of all tables.
    private var byteCount: Int = 0
    let ignoresLetterCase: Bool
    /// The transaction that the user has named as the incident; nil for a time.
    private let incident: GTID?
    /// Its connection, if it has deleted rows of the tables. Otherwise it only marks a place in the log.
    private var deletingThread: UInt32?
    private var (gtid, thread): (GTID?, UInt32) = (nil, 0)
    /// The statements of each table that an online schema change has created after the recovery point.
    private var shadows: [TableName: [[ColumnClause]]] = [:]
    private var decoder: RowDecoder = LogScan.makeRowDecoder()
    /// The last transaction that has mapped one of the tables.
    private var mapping: GTID?

    init(of tables: [TableName: Table], ignoresLetterCase: Bool, incident: GTID?, maxBytes: Int = maxBytes) {
        (self.tables, self.ignoresLetterCase, self.incident, self.maxBytes) = (tables, ignoresLetterCase, incident, maxBytes)
    }

    mutating func take(_ query: borrowing QueryEvent, of gtid: GTID, at microseconds: UInt64) {
        (self.gtid, thread) = (gtid, query.threadID)
        guard !query.isFrame else { return }
        guard let effects = TableStatement(query, isMariaDB: false)?.effects else {
            guard !TableStatement.mayConcernTables(query.query), StatementClass(StatementWords(query.query)).mayChangeTables else { return }
            let changed = ChangedTables(of: query, DatabaseRewrite())
            for name in tables.keys where changed.mayInclude(database: name.database, table: name.table) {
                tables[name]?.rows = nil
                tables[name]?.hasDeletes = true
                guard !["INSERT", "UPDATE"].contains(StatementWords(query.query).first) else { continue }
                if gtid == incident { deletingThread = thread }
                if isByOthers { tables[name]?.hasDeletesByOthers = true }
            }
            return
        }
        var statement = [ColumnClause.all(in: query.query.array)].filter { !$0.isEmpty }
        let isTruncation = StatementWords(query.query).first == "TRUNCATE"
        for effect in effects {
            switch effect {
            case .creates(let name) where HarmTracker.isOfTool(name): shadows[folded(name)] = []
            case .alters(let name):
                shadows[folded(name)]? += statement
                alter(folded(name), by: statement)
                statement = []
            case .renames(let name, let newName) where HarmTracker.isOfTool(name):
                // The tool has copied each row. It may have changed the columns before the recovery point.
                let statements = shadows.removeValue(forKey: folded(name))
                alter(folded(newName), by: statements ?? [])
                if statements == nil { tables[folded(newName)]?.rows = nil }
            case .empties(let name):
                empty(folded(name))
                if isTruncation { tables[folded(name)]?.isTruncated = true }
            case .renames(_, let name), .drops(let name): empty(folded(name))
            case .creates(let name): if !StatementOutline(query).isConditional { empty(folded(name)) }
            }
        }
    }

    func take(rowsOf table: TableName, of gtid: GTID, at microseconds: UInt64) {}

    func needsEvent(_ type: EventType, of gtid: GTID) -> Bool { type == .tableMap && !tables.isEmpty || mapping == gtid }

    mutating func take(event: RawSpan, _ type: EventType, _ checksum: ChecksumAlgorithm, of gtid: GTID) throws(CodecError) {
        guard type != .tableMap else {
            let map = try decoder.addTable(event, checksum: checksum)
            if tables[folded(TableName(database: map.database, table: map.table))] != nil { mapping = gtid }
            return
        }
        guard let (head, plan) = try decoder.plan(for: event, checksum: checksum) else { return }
        var rows = try RowReader(event, event: head, plan: plan)
        try add(&rows)
        if byteCount > maxBytes { limitMemory() }
    }

    private mutating func limitMemory() {
        var sizes = tables.compactMapValues(\.rows?.byteCount).sorted { $0.value < $1.value }
        byteCount = sizes.reduce(0) { $0 + $1.value }
        while byteCount > maxBytes, let (name, size) = sizes.popLast() {
            tables[name]?.rows = nil
            byteCount -= size
        }
    }

    private mutating func add(_ rows: inout RowReader) throws(CodecError) {
        let (map, action) = (rows.plan.table, rows.event.action)
        let name = folded(TableName(database: map.database, table: map.table))
        guard var table = tables.removeValue(forKey: name) else { return }
        let formerBytes = table.rows?.byteCount ?? 0
        defer {
            byteCount += (table.rows?.byteCount ?? 0) - formerBytes
            tables[name] = table
        }
        if action == .delete { table.hasDeletes = true }
        if gtid == incident, action == .delete { deletingThread = thread }
        if gtid == incident, action == .update || action == .partialUpdate { table.isUpdatedByIncident = true }
        let columns = table.lineage.columns
        let fits =
            (map.columns.count == columns.count || map.columns.count > columns.count && table.hasHiddenColumns)
            && zip(map.columns, columns).allSatisfy { $0.name == nil || $0.name?.lowercased() == $1.name.lowercased() }
        if action == .delete, isByOthers { table.hasDeletesByOthers = true }
        guard fits, try table.rows?.add(&rows, of: columns, isByOthers: isByOthers) == true else { return table.rows = nil }
    }

    /// Whether the current transaction is after the incident's DELETE, and of another connection.
    private var isByOthers: Bool { deletingThread != nil && (thread != deletingThread || gtid?.tsid != incident?.tsid) }

    private mutating func alter(_ name: TableName, by statements: [[ColumnClause]]) {
        for clauses in statements { tables[name]?.lineage.apply(clauses) }
    }

    private mutating func empty(_ name: TableName) {
        for table in tables.keys where table == name || name.table.isEmpty && table.database == name.database {
            tables[table]?.rows = nil
            tables[table]?.isEmptied = true
        }
    }
}

extension LaterChanges.Table {
    /// - Parameter lost: the columns that the incident has dropped. They cannot identify a row.
    init(_ restored: DefinedTable, lost: [String]) {
        let shape = restored.shape
        self.init(lineage: ColumnLineage(shape.parts.filter(\.isColumn).map(\.name)))
        hasHiddenColumns = shape.parts.contains { !$0.isColumn && $0.text.contains(/KEY .*[(,]\(/) }
        // The literal of a TIMESTAMP depends on the session's time zone, and that of a FLOAT does not equal its value.
        guard let key = restored.uniqueKeys.first(where: { !$0.contains(where: lost.contains) }),
            !key.contains(where: { shape.type(of: $0)?.contains(/^(timestamp|float|double)/) != false })
        else { return }
        rows = RowHistory(
            key: key, hasCascade: restored.keys.contains { $0.onDelete == .cascade },
            unsigned: Set(key.filter { shape.type(of: $0)?.contains(" unsigned") == true }))
    }
}
