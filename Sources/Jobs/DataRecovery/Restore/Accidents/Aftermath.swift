import Common

/// What the log does to the selected tables after the recovery point. That decides how each one gets back into production.
struct Aftermath: LogVisitor {
    /// A series that begins later after the time of a recovery point is not the reason for the restore.
    private static let maxDelayMicroseconds: UInt64 = 3_600_000_000

    private let selection: TableSelection
    private let next: GTID?
    private let time: UInt64?
    private var tracker: HarmTracker
    /// The harms of each table and database. Only the series at the recovery point counts, and not later deploys or nightly jobs.
    private var harms: [TableName: [Harm]] = [:]
    /// The last statement of that series.
    private var latest: ScannedStatement?
    private var created: Set<TableName> = []

    /// - Parameters:
    ///   - next: the first transaction after the recovery point.
    ///   - time: that of the recovery point in microseconds, if the user has given one. The accident may then be somewhat later.
    init(_ selection: TableSelection, ignoresLetterCase: Bool, next: GTID?, time: UInt64?) {
        (self.selection, self.next, self.time) = (selection, next, time)
        tracker = HarmTracker(ignoresLetterCase: ignoresLetterCase)
    }

    /// The harms of a table, in the order of the log.
    func harms(of table: TableName) -> [Harm] {
        ((harms[table] ?? []) + (harms[TableName(database: table.database, table: "")] ?? [])).sorted { $0.place < $1.place }
    }

    func hasDropped(_ database: String) -> Bool { harms[TableName(database: database, table: "")] != nil }

    /// Whether the incident has dropped a selected table, or has given its name to another one.
    var removesTables: Bool { harms.keys.contains(where: removes) }

    /// Whether the incident has done so with this table.
    func removes(_ table: TableName) -> Bool { harms(of: table).contains { $0.kind == .dropped || $0.kind == .swapped } }

    /// The columns of a table that the incident has dropped, as far as the log names them.
    func droppedColumns(of shape: TableShape) -> [String] {
        let names = harms(of: shape.name).flatMap { if case .columns(let names) = $0.kind { names } else { [String]() } }
        return shape.parts.filter { part in part.isColumn && names.contains { $0.lowercased() == part.name.lowercased() } }.map(\.name)
    }

    /// The present name of a table that was renamed and still exists.
    func presentName(of table: TableName) -> TableName? { tracker.moved[table].flatMap { tracker.free.contains($0.to) ? nil : $0.to } }

    /// Whether the log shows that no table has this name now.
    func isFree(_ table: TableName) -> Bool {
        tracker.free.contains(table) || hasDropped(table.database) && !created.contains(table)
    }

    /// Adds what a search has found. It has also seen the statements before the recovery point.
    mutating func add(_ accident: Accident) {
        for (table, found) in accident.harms where harms[table] == nil { harms[table] = found }
    }

    func take(rowsOf table: TableName, of gtid: GTID, at microseconds: UInt64) {}

    mutating func take(_ query: borrowing QueryEvent, of gtid: GTID, at microseconds: UInt64) {
        guard let effects = TableStatement(query, isMariaDB: false)?.effects else { return }
        for case .creates(let name) in effects where selection.contains(tracker.folded(name)) { created.insert(tracker.folded(name)) }
        let statement = ScannedStatement(query, of: gtid, at: microseconds)
        var found = tracker.harms(of: effects, by: statement)
        // The tool may have dropped columns from its table before the recovery point.
        for case .renames(let name, let newName) in effects where gtid == next && HarmTracker.isOfTool(name) {
            found.append(Harm(table: tracker.folded(newName), kind: .columns([]), statement: statement, place: 0))
        }
        if gtid == next { latest = statement }
        for harm in found {
            let isSelected = selection.contains(harm.table) && (!HarmTracker.isOfTool(harm.table) || selection.names.contains(harm.table))
            let isFirst = isSelected && harms.isEmpty && time.map { microseconds <= $0 + Self.maxDelayMicroseconds } == true
            guard isFirst || latest.map({ harm.statement.continues($0, byTime: true) }) == true else { continue }
            latest = harm.statement
            if isSelected { harms[harm.table, default: []].append(harm) }
        }
    }
}
