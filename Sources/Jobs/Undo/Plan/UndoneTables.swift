import BinlogInput
import Common

/// The tables in which something is undone, and what was reported about them.
struct UndoneTables {
    private(set) var names: Set<String> = []
    /// Tables with an ENUM or SET column.
    private(set) var labelled: Set<String> = []
    /// The first change in each table.
    private(set) var firstChanges: [(database: String, table: String, order: UInt64)] = []
    /// The indices in ``firstChanges``, by the database in lower case.
    private var databases: [String: [Int]] = [:]
    /// For each table, the tables to which its foreign keys refer.
    private var parents: [String: [String]] = [:]
    /// Tables in which rows are inserted again or get their old values.
    var refilled: Set<String> = []
    /// Tables in which rows are deleted or get their old values.
    var overwritten: Set<String> = []
    /// Whether the columns of a table differ between the schema and the binlog.
    var hasAlteredTable = false
    /// Whether a table has no known primary key.
    private(set) var hasKeylessTable = false

    // The properties below record what was reported, so that it is reported only once.
    /// Tables with a later change that is not undone.
    var kept: Set<String> = []
    /// Tables whose rows may have lost their parents.
    var orphaned: Set<String> = []
    /// Tables for which an obstacle to SQL output was reported.
    var blocked: Set<String> = []
    /// Tables with a generated primary key that were checked for binlog output.
    var withGeneratedKey: Set<String> = []
    /// Tables that were checked because the current transaction changes them, and the cluster has that transaction.
    var held: Set<String> = []
    var hasReportedForeignKeys = false

    var isEmpty: Bool { names.isEmpty }

    /// Adds a table.
    ///
    /// - Parameter order: the place of the change in the log.
    /// - Returns: Whether it was not there yet.
    mutating func insert(_ table: MappedTable, at order: UInt64) -> Bool {
        guard names.insert(table.name).inserted else { return false }
        if table.map.columns.contains(where: { [.enumeration, .set].contains($0.type) }) { labelled.insert(table.name) }
        if table.map.primaryKey.isEmpty { hasKeylessTable = true }
        databases[table.map.database.lowercased(), default: []].append(firstChanges.count)
        firstChanges.append((table.map.database, table.map.table, order))
        for (child, _) in table.foreignKeys { parents[child, default: []].append(table.name) }
        return true
    }

    /// Removes the tables that were added last.
    mutating func remove(_ last: [String]) {
        names.subtract(last)
        labelled.subtract(last)
        refilled.subtract(last)
        overwritten.subtract(last)
        for change in firstChanges.suffix(last.count) { databases[change.database.lowercased()]?.removeLast() }
        firstChanges.removeLast(last.count)
    }

    /// Whether a statement may have changed one of the tables.
    func mayInclude(_ changed: ChangedTables) -> Bool {
        guard case .named(let names) = changed else { return !isEmpty }
        return names.lazy.flatMap { databases[$0.database.lowercased()] ?? [] }.contains {
            changed.mayInclude(database: firstChanges[$0].database, table: firstChanges[$0].table)
        }
    }

    mutating func beginTransaction() { if !held.isEmpty { held.removeAll(keepingCapacity: true) } }

    /// An undone table that a foreign key connects with another table; nil if none is known.
    func relative(of table: MappedTable) -> String? {
        let children = table.foreignKeys.map(\.child) + table.cascadeTargets.sorted()
        return ((parents[table.name] ?? []) + children).first(where: names.contains)
    }
}

/// The tables that TABLE_MAP events have named, by their ids. An id is valid only in its file.
struct MappedTables {
    private var known = TableCache<MappedTable>(maxCount: RowDecoder.maxTables, maxWeight: RowDecoder.maxColumns)
    /// The ids that the open statement has mapped.
    private var ofStatement = TableIDs()
    /// MariaDB: the ids with rows in the open statement, and whether foreign keys may have changed other rows because of them.
    private var changed = TableIDs()
    private(set) var mayCascade = false
    /// MariaDB: the ids that the open statement has mapped twice, as it does if a foreign key may cascade to a table that it changes itself.
    private(set) var repeated = TableIDs()
    /// MariaDB: whether the open statement has a DELETE that is undone and may have cascaded.
    var undoesDelete = false
    /// MariaDB: the same for an UPDATE.
    var undoesUpdate: Bool = false
    /// Whether the open statement has row events of a cascade.
    var hasLoggedCascade: Bool = false

    mutating func removeAll() { known.removeAll() }
    mutating func find(_ id: UInt64) -> MappedTable? { known.find(id) }
    func isMapped(_ id: UInt64) -> Bool { ofStatement.contains(id) }

    /// Notes that the statement maps a table that is known.
    mutating func map(_ id: UInt64) { if !ofStatement.insert(id) { repeated.insert(id) } }

    mutating func map(_ table: MappedTable, _ id: UInt64) {
        known.insert(table, for: id, weight: table.map.columns.count)
        ofStatement.append(id)
    }

    /// Notes rows of a table.
    mutating func change(_ id: UInt64, mayCascade: Bool) {
        changed.insert(id)
        self.mayCascade = mayCascade
    }

    /// The ids of tables that the statement maps, but does not change.
    var unchanged: [UInt64] { ofStatement.all.filter { !changed.contains($0) } }
    /// Whether there may be such tables. Only tables that are mapped can be changed.
    var hasUnchanged: Bool { changed.count < ofStatement.count }

    mutating func endStatement() {
        ofStatement.removeAll()
        changed.removeAll()
        repeated.removeAll()
        (mayCascade, undoesDelete, undoesUpdate, hasLoggedCascade) = (false, false, false, false)
    }
}
