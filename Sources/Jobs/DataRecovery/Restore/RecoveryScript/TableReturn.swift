import Common
import Job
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
    /// Whether it is restored only because a DELETE cascades to it.
    let isCascaded: Bool
    /// Nil if the log after the recovery point is not known.
    let later: LaterChanges.Table?
    /// Whether other connections than the incident's may have deleted rows, and the log does not show which.
    let hasUnknownDeletes: Bool
    /// The present name of each restored column that the table still has, or has again.
    private(set) var presentNames: [String: String] = [:]
    /// Whether the triggers of ``present`` are those of production. Otherwise they are the restored ones.
    private(set) var seesTriggers: Bool = false
    /// Whether production was asked. Otherwise ``present`` is what the log suggests.
    let isKnown: Bool

    var name: TableName { restored.name }
    /// Whether the script gives the present table another name.
    var isSetAside: Bool { if case .rename(_?) = way { true } else { false } }
    /// Whether the script changes it.
    var isChanged: Bool { !lostColumns.isEmpty || way != .none && way != .unknown }
    /// Whether the script writes into the present table.
    var isWritten: Bool { if case .merge = way { true } else { !lostColumns.isEmpty } }

    /// - Parameters:
    ///   - isNamed: whether the user has named the table, and not only its database.
    ///   - hasIncident: whether the user has named the transaction that has deleted the rows.
    ///   - production: with all its foreign keys; nil if it cannot be asked.
    init(
        of restored: DefinedTable, isNamed: Bool, isCascaded: Bool, _ aftermath: Aftermath?, later: LaterChanges.Table?,
        hasIncident: Bool, production: (session: MySQLSession, keys: [ServerForeignKey])?
    ) throws(ToolError) {
        (self.restored, self.isCascaded, self.later) = (restored, isCascaded, later)
        hasUnknownDeletes = hasIncident && later?.rows == nil && later?.hasDeletesByOthers != false
        let harms = aftermath?.harms(of: restored.name).map(\.kind) ?? []
        let lost = aftermath?.droppedColumns(of: restored.shape) ?? []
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
        findColumns(in: present, lost: lost)
        let all = restored.shape.parts.filter(\.isColumn).map(\.name)
        lostColumns = harms.contains(.columns([])) ? all.filter { presentNames[$0] == nil } : lost
        let partitions = harms.compactMap { kind -> [String]? in if case .partitions(let names) = kind { names } else { nil } }
        if harms.contains(.truncated) || partitions.contains([]) {
            way = .merge(partitions: [])
        } else if !partitions.isEmpty {
            way = .merge(partitions: Set(partitions.joined()).sorted())
        } else if isNamed || isCascaded, lostColumns.isEmpty, !present.uniqueKeys.isEmpty {
            (way, mergesDeletedRows) = (.merge(partitions: []), true)
        }
    }

    private mutating func findColumns(in present: DefinedTable, lost: [String]) {
        let have = present.shape.parts.filter { $0.isColumn && !present.droppedColumns.contains($0.name) }.map(\.name)
        let lineage = isKnown ? later?.lineage : nil
        for name in restored.shape.parts.filter(\.isColumn).map(\.name) where lost.contains(name) || lineage?.dropped.contains(name) != true
        {
            // Production may be ahead of the log, so a column that the log has dropped may exist again.
            let isTaken = lineage?.columns.contains { $0.name.lowercased() == name.lowercased() } == true
            let now = lineage?.column(from: name)?.name ?? (isTaken ? nil : name)
            presentNames[name] = have.first { $0.lowercased() == now?.lowercased() }
        }
    }

    private mutating func read(from production: MySQLSession, keys: [ServerForeignKey], exists: Bool, movedTo: TableName?) throws(ToolError)
    {
        func table(_ name: TableName) -> DefinedTable? { try? DefinedTable(TableShape(of: name, in: production), in: production) }
        if exists {
            present = try DefinedTable(try TableShape(of: name, in: production), in: production)
            // Without that privilege, a table seems to have no triggers.
            seesTriggers = try production.read(Grants.init(of:)).mayHave("TRIGGER", database: name.database, table: name.table)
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

/// The columns of the restored table `r`, and their counterparts in the present table `p`.
extension TableReturn {
    func presentName(of column: String) -> String? { presentNames[column] }

    /// The lost columns that the script adds.
    var addedColumns: [String] {
        lostColumns.filter { name in presentNames[name] == nil && !presentNames.values.contains { $0.lowercased() == name.lowercased() } }
    }

    /// The stored columns that both tables have after the script has added the lost ones.
    var columnPairs: [(source: String, target: String)] {
        let (stored, added) = (present?.columns ?? [], addedColumns)
        return restored.columns.compactMap { name in
            added.contains(name) ? (name, name) : presentNames[name].flatMap { stored.contains($0) ? (name, $0) : nil }
        }
    }

    /// The stored columns that the table lacks, although the log has not dropped them. They may have been renamed.
    var unexplainedColumns: [String] {
        restored.columns.filter { presentNames[$0] == nil && !lostColumns.contains($0) && later?.lineage.dropped.contains($0) != true }
    }

    /// The first restored unique key whose values the present rows still have.
    var matchingKey: [String]? { restored.uniqueKeys.first { $0.allSatisfy { presentNames[$0] != nil && !lostColumns.contains($0) } } }

    /// The condition that both rows have the same key.
    func matching(_ key: [String]) -> String {
        key.map { "p.\(SQLText.identifier(presentNames[$0] ?? $0)) = r.\(SQLText.identifier($0))" }.joined(separator: " AND ")
    }

    /// The condition that both rows are equal in some columns. Those that were lost are left out.
    func sameValues(in names: [String]) -> String {
        let conditions = restored.shape.columns.compactMap { column -> String? in
            guard names.contains(column.name), !lostColumns.contains(column.name), let name = presentNames[column.name], let present
            else { return nil }
            let types = [present.shape.type(of: name), restored.shape.type(of: column.name)]
            let isText = types.contains { $0?.contains(/^(\w*char|\w*text|enum|set)\b/) == true }
            guard types[0] != types[1] || isText && present.shape.textOptions != restored.shape.textOptions else {
                return column.isSame(as: name)
            }
            let values = ["p.\(SQLText.identifier(name))", "r.\(column.quoted)"]
            if isText { return values.map { "CAST(CONVERT(\($0) USING utf8mb4) AS BINARY)" }.joined(separator: " <=> ") }
            return [.number, .float, .time].contains(column.kind) ? values.joined(separator: " <=> ") : column.isSame(as: name)
        }
        return conditions.isEmpty ? "TRUE" : conditions.joined(separator: " AND ")
    }

    /// The condition that two rows with the same key are the same row. It is false if all other columns are gone.
    var isSameRow: String {
        let others = restored.columns.filter { matchingKey?.contains($0) != true }
        return !others.isEmpty && sameValues(in: others) == "TRUE" ? "FALSE" : sameValues(in: restored.columns)
    }

    /// The columns in which MySQL would truncate, round or replace a restored value, each with the definition that it needs.
    func unfitColumns(among names: [String], _ source: MySQLSession) throws(ToolError) -> [(name: String, definition: String)] {
        guard let present else { return [] }
        var unfit: [(name: String, definition: String)] = []
        for column in restored.shape.columns where names.contains(column.name) {
            guard let name = presentNames[column.name], present.columns.contains(name),
                try !ValueProbe(of: restored.shape, in: source, for: present.shape).fits(column, into: name)
            else { continue }
            unfit.append((column.name, "\(SQLText.identifier(name)) \(restored.shape.definition(of: column.name) ?? "")"))
        }
        return unfit
    }

    /// The rest of a sentence about ``unfitColumns(among:_:)``.
    static func advice(unfit: [(name: String, definition: String)]) -> String {
        "MySQL would change restored values, because a column now has a different type. Change it to this definition, and run the command"
            + " again: \(unfit.map(\.definition).joined(separator: ", "))"
    }
}
