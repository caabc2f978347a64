import BinlogInput
import Common

/// Finds the row events to which ``CascadeDoubts`` apply. It writes nothing.
private struct CascadeOutput: ReversedOutput, ~Copyable {
    /// What determines the doubts about an event, besides its table.
    private struct Situation: Hashable {
        var kind: RowsEvent.Action
        var epoch: Int
    }

    private let judge: CascadeDoubts
    private let references: References
    private let report: (Obstacle, EventPlace) -> Void
    private var isMariaDB = false
    private var place: EventPlace?
    /// The tables by their ids. Each doubt has the positions of its columns.
    private var tables: [UInt64: (plan: RowPlan, doubts: [Situation: [(obstacle: Obstacle, columns: [Int])]])] = [:]

    init(_ judge: CascadeDoubts, _ references: References, report: @escaping (Obstacle, EventPlace) -> Void) {
        self.judge = judge
        self.references = references
        self.report = report
    }

    static var takesTables: Bool { false }
    static var takesMigratedRows: Bool { false }

    mutating func enter(_ format: FileFormat) {
        isMariaDB = format.isMariaDB
        tables.removeAll()
    }

    mutating func move(to place: EventPlace) { self.place = place }

    mutating func undo(_ event: RawSpan, _ header: EventHeader, _ plan: (event: RowsEvent, plan: RowPlan)) throws(CodecError) {
        guard let place, plan.event.mayCascade(isMariaDB: isMariaDB) else { return }
        let kind = plan.event.action.kind
        for (obstacle, columns) in doubts(about: plan.plan, kind, at: place.order) {
            if kind == .update, try !Self.changes(columns, event, plan) { continue }
            report(obstacle, place)
        }
    }

    private mutating func doubts(about plan: RowPlan, _ kind: RowsEvent.Action, at order: UInt64) -> [(obstacle: Obstacle, columns: [Int])]
    {
        let (id, situation) = (plan.table.tableID, Situation(kind: kind, epoch: judge.log.epoch(at: order)))
        if tables[id]?.plan !== plan { tables[id] = (plan, [:]) }
        if let known = tables[id]?.doubts[situation] { return known }
        let map = plan.table
        var changes = References.Changes(table: TableName(map), kind: kind, referenced: map.hasReferencedFlag ? .yes : .unknown)
        if !map.hasReferencedFlag, references.firstOrders[changes] == nil { changes.referenced = .no }
        let doubts = judge.doubts(about: changes, during: order...order, isMariaDB: isMariaDB).map { doubt in
            guard !doubt.isOfOtherColumns else { return (obstacle: doubt.obstacle, columns: referableColumns(of: map)) }
            if kind == .update, doubt.columns.isEmpty, map.primaryKey.isEmpty, judge.options.isBlind {
                var obstacle = doubt.obstacle
                obstacle.reason = "no primary key is known, so each changed column counts as a key: \(obstacle.reason)"
                return (obstacle: obstacle, columns: referableColumns(of: map))
            }
            let named = doubt.columns.compactMap { name in map.columns.firstIndex { $0.name?.lowercased() == name.lowercased() } }
            // Without its name, any column may be the referenced one.
            let columns = named.count < doubt.columns.count ? Array(map.columns.indices) : named
            return (obstacle: doubt.obstacle, columns: doubt.columns.isEmpty ? map.primaryKey.map(\.column) : columns)
        }
        tables[id]?.doubts[situation] = doubts
        return doubts
    }

    /// The columns outside of the primary key to which a foreign key can refer. It needs an index.
    private func referableColumns(of map: TableMapEvent) -> [Int] {
        map.columns.indices.filter { index in
            let column = map.columns[index]
            let knowsIndexes = judge.options.schema != nil && column.name != nil
            return !map.primaryKey.contains { $0.column == index }
                && (knowsIndexes ? column.use.contains(.indexed) : ![.blob, .json, .geometry].contains(column.type))
        }
    }

    private static func changes(_ columns: [Int], _ event: RawSpan, _ plan: (event: RowsEvent, plan: RowPlan)) throws(CodecError) -> Bool {
        var rows = try RowReader(event, event: plan.event, plan: plan.plan)
        while !columns.isEmpty, try rows.next() {
            for column in columns {
                guard let before = rows.beforeIndex(of: column), let after = rows.afterIndex(of: column) else { continue }
                if !rows.before(before).isSame(as: rows.after(after)) { return true }
            }
        }
        return false
    }

    func beginStatement() {}
    func addTable(_ event: RawSpan, id: UInt64, checksum: ChecksumAlgorithm) {}
    func makeRoom() {}
    func endStatement() {}
    func endTransaction() {}
    func finish() {}
}

extension UndoEngine {
    /// Whether nothing asks a server for its foreign keys before rows are written.
    var isBlind: Bool { !mode.hasTarget && !isGuarded }

    /// The keys that the log has added to the schema; nil in a rewind, which judges all keys of the schema alike.
    var addedKeys: ForeignKeyLog? { mode.isRewind ? nil : schema?.definitions?.foreignKeys }

    /// Finds the changes that foreign keys outside of today's schema may have cascaded. The rows are read only if a table is suspected.
    func examineCascades(_ plan: Plan, _ undone: UndoneTables, _ definitions: DefinitionLog, _ verdict: inout Verdict) throws(ToolError) {
        guard verdict.transactionCount > 0 else { return }
        let judge = CascadeDoubts(options: self, log: definitions.foreignKeys, keepsLaterRows: plan.keepsLaterRows)
        let isMariaDB = plan.units.allSatisfy(\.format.isMariaDB)
        let inserts = undone.firstChanges.map { change in
            (
                References.Changes(table: TableName(database: change.database, table: change.table), kind: .insert, referenced: .no),
                change.order
            )
        }
        let suspects = (plan.references.firstOrders.map { ($0.key, $0.value) } + inserts).filter { changes, order in
            !judge.doubts(about: changes, during: order...UInt64.max, isMariaDB: isMariaDB).isEmpty
        }
        for warning in warningsOfCascades(plan, judge, isMariaDB: isMariaDB) { verdict.warn(warning) }
        guard !suspects.isEmpty else { return }
        // The walk goes backwards, so the first event of each obstacle remains.
        var places: [Obstacle: EventPlace] = [:]
        do throws(ToolError) { try walk(plan, CascadeOutput(judge, plan.references) { places[$0] = $1 }) } catch {
            // An obstacle that was found before may also prevent rows from being read.
            guard verdict.outcome != .reversible else { throw error }
        }
        for (obstacle, place) in places.sorted(by: { ($0.value.order, $0.key.reason) < ($1.value.order, $1.key.reason) }) {
            if ignoresCascades {
                verdict.warn(obstacle.reason)
            } else {
                verdict.add(Verdict.Blocker(gtid: try place.gtid(), file: place.path, position: place.offset, obstacle: obstacle))
            }
        }
    }

    /// What remains unknown about `--plain`. A refusal would stop each undo in such a table.
    private func warningsOfCascades(_ plan: Plan, _ judge: CascadeDoubts, isMariaDB: Bool) -> [String] {
        guard isBlind, isPlain, schema?.knowsForeignKeys != true else { return [] }
        let isOpen = plan.references.firstOrders.contains { changes, order in
            guard changes.kind != .insert || plan.keepsLaterRows, !judge.log.knowsKeys(to: changes.table, during: order...order) else {
                return false
            }
            // On MariaDB, the planner has judged the tables to which a DELETE may have cascaded.
            return isMariaDB ? changes.kind != .delete : schema?.isLive == false
        }
        guard isOpen else { return [] }
        return ["foreign key cascades are not undone: it is unknown whether such foreign keys exist (\(Cascades.advice(schema)))"]
    }
}
