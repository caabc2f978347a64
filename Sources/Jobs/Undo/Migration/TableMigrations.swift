import Common

/// The migrations of the tables of one file that were altered after their changes.
struct TableMigrations {
    private static let maxTables = 1024

    let target: TableMigration.Target
    private let knowsZone: Bool
    private var isMariaDB = false
    /// By the ids of the tables.
    private var known: [UInt64: TableMigration] = [:]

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
        if known[map.tableID]?.former != map {
            if known.count >= Self.maxTables { known.removeAll() }
            known[map.tableID] = TableMigration(map, today, for: target, isMariaDB: isMariaDB, knowsZone: knowsZone)
        }
        return known[map.tableID].flatMap { $0.isNeedless ? nil : $0 }
    }
}
