import Common

/// The migrations of the tables of one file that were altered after their changes.
struct TableMigrations {
    let target: TableMigration.Target
    private let knowsZone: Bool
    private var isMariaDB = false
    /// By the ids of the tables.
    private var known = TableCache<TableMigration>(maxCount: RowDecoder.maxTables, maxWeight: RowDecoder.maxColumns)

    /// - Parameter knowsZone: Whether the user has named the time zone in which the rows were written.
    init(for target: TableMigration.Target, knowsZone: Bool) {
        self.target = target
        self.knowsZone = knowsZone
    }

    /// Forgets all tables: their ids have another meaning in another file.
    mutating func enter(_ format: FileFormat) {
        isMariaDB = format.isMariaDB
        known.removeAll()
    }

    /// The migration of a table; nil if its rows are right as they are.
    mutating func migration(of map: TableMapEvent) -> TableMigration? {
        guard let today = map.today else { return nil }
        if let migration = known.find(map.tableID), migration.former == map { return migration.isNeedless ? nil : migration }
        let migration = TableMigration(map, today, for: target, isMariaDB: isMariaDB, knowsZone: knowsZone)
        known.insert(migration, for: map.tableID, weight: map.columns.count)
        return migration.isNeedless ? nil : migration
    }
}
