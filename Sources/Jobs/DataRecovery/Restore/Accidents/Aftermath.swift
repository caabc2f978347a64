import ClusterAPI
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
    /// The changes of the tables that were followed; nil if their rows could not be read.
    private var later: LaterChanges?
    /// Why the log after the recovery point could not be read. Only an ``add(_:)``ed accident is known then.
    private(set) var failure: ToolError?

    /// - Parameters:
    ///   - next: the first transaction after the recovery point.
    ///   - time: that of the recovery point in microseconds, if the user has given one. The accident may then be somewhat later.
    init(_ selection: TableSelection, ignoresLetterCase: Bool, next: GTID?, time: UInt64?) {
        (self.selection, self.next, self.time) = (selection, next, time)
        tracker = HarmTracker(ignoresLetterCase: ignoresLetterCase)
    }

    /// Reads the log from the recovery point to its end, into a copy of this empty value. A gap in an archive may hide that part of the
    /// log. The restored tables are right without it, so an error is only recorded.
    ///
    /// - Parameters:
    ///   - tables: these are followed in the same pass: see ``changes``.
    ///   - incident: see ``LaterChanges``.
    func reading(
        _ log: RestoreLog, after point: RestoreLog.RecoveryPoint, following tables: [TableName: LaterChanges.Table], incident: GTID?
    ) async -> Aftermath {
        var aftermath = self
        aftermath.later = LaterChanges(of: tables, ignoresLetterCase: log.ignoresLetterCase, incident: incident)
        do throws(ToolError) {
            aftermath = try log.scan(after: point.goal, to: try await log.recoveryPoint(at: .end), with: aftermath)
        } catch {
            (aftermath.later, aftermath.failure) = (nil, error)
        }
        if let accident = point.accident { aftermath.add(accident) }
        return aftermath
    }

    /// What the log does to the tables that were followed; empty if that is not known.
    var changes: [TableName: LaterChanges.Table] { later?.tables ?? [:] }

    /// The harms of a table, in the order of the log.
    func harms(of table: TableName) -> [Harm] {
        ((harms[table] ?? []) + (harms[TableName(database: table.database, table: "")] ?? [])).sorted { $0.place < $1.place }
    }

    func hasDropped(_ database: String) -> Bool { harms[TableName(database: database, table: "")] != nil }

    /// Whether the incident has dropped a selected table, or has given its name to another one.
    func removesTables(of selection: TableSelection) -> Bool { harms.keys.contains { selection.contains($0) && removes($0) } }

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

    func needsEvent(_ type: EventType, of gtid: GTID) -> Bool { later?.needsEvent(type, of: gtid) == true }

    mutating func take(event: RawSpan, _ type: EventType, _ checksum: ChecksumAlgorithm, of gtid: GTID) {
        do { try later?.take(event: event, type, checksum, of: gtid) } catch { later = nil }
    }

    mutating func take(_ query: borrowing QueryEvent, of gtid: GTID, at microseconds: UInt64) {
        if later?.tables.isEmpty == false { later?.take(query, of: gtid, at: microseconds) }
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
            let counts = !HarmTracker.isOfTool(harm.table) || selection.names.contains(harm.table)
            let isFirst =
                counts && selection.contains(harm.table) && time.map { microseconds <= $0 + Self.maxDelayMicroseconds } == true
                && !harms.keys.contains(where: selection.contains)
            guard isFirst || latest.map({ harm.statement.continues($0, byTime: true) }) == true else { continue }
            latest = harm.statement
            // Other tables are kept, too, because a cascade may add them to the selection.
            if counts { harms[harm.table, default: []].append(harm) }
        }
    }
}
