import Common

/// The tables that were printed with the schema of today, from a log that is read only once. When a table is printed, its later changes are
/// not known yet. If a later statement alters the table, its columns may have been printed wrongly.
struct WatchedTables {
    /// A table as it is in the log, and the columns with which it was printed.
    fileprivate struct Shown {
        var map: TableMapEvent
        var columns: [TableMapEvent.Column]
        var order: UInt64
    }

    /// By the names of database and table in lower case, because statements may use another letter case. Each list is in the order of the log.
    private var shown: [String: [String: [Shown]]] = [:]
    /// The names that these tables have in the log, by the same names in lower case.
    private var spellings: [SchemaStore.Name: Set<SchemaStore.Name>] = [:]
    /// The first statement that altered each table after the schema was read, and its place in the log. The schema does not describe the
    /// table after this statement. If a whole database was changed, the name of the table is empty.
    private var outdated: [SchemaStore.Name: (statement: String, order: UInt64)] = [:]
    /// The estimated size of both.
    private var shownBytes = 0
    private var outdatedBytes = 0
    private let maxBytes: Int
    /// Whether some printed tables are not in ``shown``, because the limit was reached.
    var isIncomplete: Bool { shownBytes > maxBytes }
    /// The first statement that did not fit into ``outdated``. After it, any table may have been altered.
    private var unkept: (statement: String, order: UInt64)?

    /// - Parameter maxBytes: The limit for ``shown``, and for ``outdated``.
    init(maxBytes: Int) { self.maxBytes = maxBytes }

    /// The size of an entry in a dictionary, and of a label without its characters.
    private static let entryBytes = 256
    private static let labelBytes = 48

    /// Takes a statement that is newer than the schema, and the tables that it alters.
    mutating func takeLater(_ statement: String, _ names: [SchemaStore.Name], _ order: UInt64) {
        for name in names where outdated[name.folded] == nil {
            outdatedBytes += Self.entryBytes + statement.utf8.count + name.database.utf8.count + name.table.utf8.count
            guard outdatedBytes <= maxBytes else {
                unkept = unkept ?? (statement, order)
                return
            }
            outdated[name.folded] = (statement, order)
        }
    }

    /// Why the schema may not describe a table; nil if it was not altered.
    func change(of map: TableMapEvent, at order: UInt64) -> String? {
        guard !outdated.isEmpty || unkept != nil else { return nil }
        let names = [map.table, ""].map { SchemaStore.Name(database: map.database, table: $0).folded }
        if let change = names.compactMap({ outdated[$0] }).first(where: { $0.order <= order }) {
            return "the table was altered after the schema was read: \(change.statement)"
        }
        guard let unkept, unkept.order <= order else { return nil }
        return "the table may have been altered after the schema was read, because too many tables changed to track: \(unkept.statement)"
    }

    /// The names of the printed tables of a database. All names are in lower case.
    func names(in database: String) -> [SchemaStore.Name] {
        shown[database, default: [:]].keys.map { SchemaStore.Name(database: database, table: $0) }
    }

    /// The printed tables whose column names are not in the log, in lower case.
    var namelessTables: Set<SchemaStore.Name> {
        let maps = shown.values.flatMap(\.values).joined().map(\.map).filter { $0.columns.contains { $0.name == nil } }
        return Set(maps.map { SchemaStore.Name(database: $0.database, table: $0.table).folded })
    }

    /// Takes a table that was printed.
    mutating func note(_ map: TableMapEvent, shownAs columns: [TableMapEvent.Column], at order: UInt64) {
        let name = SchemaStore.Name(database: map.database, table: map.table).folded
        let place = shown[name.database]?[name.table]?.partitionPoint(where: { $0.order > order }) ?? 0
        // A later statement changes what is known about an earlier time only by way of the times in between. So of two equal records in a
        // row, the later one is enough.
        for index in [place, place - 1] {
            guard shown[name.database]?[name.table].map({ $0.indices.contains(index) && $0[index].isLike(map, columns) }) == true else {
                continue
            }
            if index < place { shown[name.database]?[name.table]?[index].order = order }
            return
        }
        shownBytes += columns.reduce(Self.entryBytes) { sum, column in
            column.labels.reduce(sum + 2 * MemoryLayout<TableMapEvent.Column>.stride) { $0 + Self.labelBytes + $1.count }
        }
        guard !isIncomplete else { return }
        spellings[name, default: []].insert(SchemaStore.Name(database: map.database, table: map.table))
        shown[name.database, default: [:]][name.table, default: []].insert(Shown(map: map, columns: columns, order: order), at: place)
    }

    /// Removes the definitions with which a table was printed and that the last statement shows to be wrong. Returns the first one.
    mutating func takeMisread(
        _ name: SchemaStore.Name, _ history: TableHistory
    ) -> (database: String, table: String, order: UInt64)? {
        guard var all = shown[name.database]?.removeValue(forKey: name.table) else { return nil }
        defer { if !all.isEmpty { shown[name.database]?[name.table] = all } }
        let earliest = all[0].order
        let changed = spellings[name, default: []].map {
            history.firstOrder(changedByLastStatementIn: $0.database, table: $0.table, notBefore: earliest)
        }
        let first = all.partitionPoint(where: { [order = changed.min() ?? earliest] in $0.order >= order })
        let checked = all[first...].map { (shown: $0, isRight: $0.isRight(history)) }
        guard let wrong = checked.first(where: { !$0.isRight })?.shown else { return nil }
        all.replaceSubrange(first..., with: checked.filter(\.isRight).map(\.shown))
        return (wrong.map.database, wrong.map.table, wrong.order)
    }
}

extension WatchedTables.Shown {
    fileprivate func isLike(_ other: TableMapEvent, _ shown: [TableMapEvent.Column]) -> Bool {
        (map.database, map.table) == (other.database, other.table) && map.columns == other.columns && columns == shown
    }

    /// Whether the columns were printed correctly, as far as is known now.
    fileprivate func isRight(_ history: TableHistory) -> Bool {
        var map = map
        do throws(SchemaGap) { try history.complete(&map, at: order) } catch { return false }
        return zip(map.columns, columns).allSatisfy { one, other in
            one.name == other.name && one.labels == other.labels && one.isUnsigned == other.isUnsigned && one.charset == other.charset
                && one.address == other.address && one.fractionDigits == other.fractionDigits
        }
    }
}
