import Common
import MySQLClient

/// How one restored table gets back into production.
struct TableReturn {
    enum Way: Hashable {
        /// The copy gets the table's name. A table that has it now is set aside under this name.
        case rename(settingAside: TableName?)
        /// The rows whose keys are free are added, of these partitions or of all.
        case merge(partitions: [String])
        /// No row is added. A merge would bring back rows that were deleted on purpose, or double those of a table without a key.
        case none
        /// Another table has the name, and production cannot be asked what is tied to that one.
        case unknown
    }

    /// As it was at the recovery point.
    let restored: DefinedTable
    /// The table that has its name now.
    private(set) var present: DefinedTable?
    /// The table itself, if it has got another name. It still has its triggers and the names of its constraints.
    private(set) var moved: DefinedTable?
    /// The other tables whose foreign keys refer to one of those two.
    private(set) var children: [DefinedTable] = []
    private(set) var way: Way = .none
    /// Whether its rows are merged only because the user has named it. No statement has harmed it, so a DELETE may have.
    private(set) var mergesDeletedRows: Bool = false
    /// These are added if they are missing, and filled.
    private(set) var lostColumns: [String] = []
    /// Whether production has rows that get no values for them.
    var hasNewRows: Bool = false
    /// Whether production was asked. Otherwise ``present`` is what the log suggests.
    let isKnown: Bool

    var name: TableName { restored.name }
    /// Whether the script gives the present table another name.
    var isSetAside: Bool { if case .rename(_?) = way { true } else { false } }
    /// Whether the script changes it.
    var isChanged: Bool { !lostColumns.isEmpty || way != .none && way != .unknown }

    /// - Parameters:
    ///   - isNamed: whether the user has named the table, and not only its database.
    ///   - production: with all its foreign keys; nil if it cannot be asked.
    init(
        of restored: DefinedTable, isNamed: Bool, _ aftermath: Aftermath?, production: (session: MySQLSession, keys: [ServerForeignKey])?
    ) throws(ToolError) {
        self.restored = restored
        let harms = aftermath?.harms(of: restored.name).map(\.kind) ?? []
        let dropped = harms.flatMap { kind -> [String] in if case .columns(let names) = kind { names } else { [] } }.map { $0.lowercased() }
        let lost = restored.shape.parts.filter { $0.isColumn && dropped.contains($0.name.lowercased()) }.map(\.name)
        // A user who may only write the copy cannot see the table.
        let exists = try? production?.session.has(restored.name)
        isKnown = exists != nil
        if let production, let exists {
            try read(from: production.session, keys: production.keys, exists: exists, movedTo: aftermath?.presentName(of: name))
        } else if let aftermath, !aftermath.isFree(name) {
            present = restored
            present?.droppedColumns = Set(lost)
            present?.keys.removeAll { $0.columns.contains(where: lost.contains) }
        }
        guard let present else {
            way = .rename(settingAside: nil)
            return
        }
        guard !harms.contains(.dropped), !harms.contains(.swapped) else {
            way = isKnown ? .rename(settingAside: Self.freeName(for: name, in: production?.session)) : .unknown
            return
        }
        let have = present.shape.parts.filter(\.isColumn).map(\.name)
        lostColumns =
            harms.contains(.columns([])) ? restored.shape.parts.filter { $0.isColumn && !have.contains($0.name) }.map(\.name) : lost
        let partitions = harms.compactMap { kind -> [String]? in if case .partitions(let names) = kind { names } else { nil } }
        if harms.contains(.truncated) || partitions.contains([]) {
            way = .merge(partitions: [])
        } else if !partitions.isEmpty {
            way = .merge(partitions: Set(partitions.joined()).sorted())
        } else if isNamed, lostColumns.isEmpty, !present.uniqueKeys.isEmpty {
            (way, mergesDeletedRows) = (.merge(partitions: []), true)
        }
    }

    private mutating func read(from production: MySQLSession, keys: [ServerForeignKey], exists: Bool, movedTo: TableName?) throws(ToolError)
    {
        func table(_ name: TableName) -> DefinedTable? { try? DefinedTable(TableShape(of: name, in: production), in: production) }
        if exists {
            present = try DefinedTable(try TableShape(of: name, in: production), in: production)
            // Without that privilege, a table seems to have no triggers.
            let seesTriggers = try production.read(Grants.init(of:)).mayHave("TRIGGER", database: name.database, table: name.table)
            if !seesTriggers { present?.triggers = restored.triggers }
        }
        moved = movedTo.flatMap(table)
        let parents = [present?.name, moved?.name].compactMap(\.self)
        children = Set(keys.filter { parents.contains($0.parent) }.map(\.child)).subtracting(parents).sorted().compactMap(table)
    }

    /// `shop.orders_replaced`, with a number if a table has that name.
    private static func freeName(for table: TableName, in production: MySQLSession?) -> TableName {
        var attempt = 1
        while true {
            let name = TableName(
                database: table.database, table: table.table.prefix(50) + "_replaced" + (attempt == 1 ? "" : "_\(attempt)"))
            guard (try? production?.has(name)) == true else { return name }
            attempt += 1
        }
    }
}
