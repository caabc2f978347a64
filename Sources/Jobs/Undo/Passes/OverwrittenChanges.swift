import BinlogInput
import Common
import LogFormat

/// Finds the changes that are kept, although they are later than an undone change of the same row. Binlog output would overwrite them,
/// because a server finds the row of an event by its key, and then sets all columns.
///
/// A row is identified by its primary key. If that is unknown, all values identify it: the before image of the next change equals the after
/// image of the undone one.
///
/// It also finds a later INSERT of a deleted row without a key, which the undo would duplicate. Guarded SQL needs only that.
final class OverwrittenChanges {
    private enum Pass {
        case counting, undone, later
    }

    /// Whether the output compares the rows that it changes.
    private let isGuarded: Bool
    private var pass = Pass.counting
    private var rowCount: UInt64 = 0
    /// The identities of undone rows, each with the place of its first change, and a mark for each undone change.
    private var rows: FingerprintTable?
    private var writer = ValueWriter()
    private var bytes = ByteSink(capacity: 1 << 12)
    /// For each table: the place of its first undone change, and whether some image does not identify its row.
    private var tables: [TableName: (order: UInt64, isVague: Bool)] = [:]
    /// For each table: the types of the columns that identify its undone rows. An ALTER TABLE may change them.
    private var shapes: [TableName: Set<[ColumnType]>] = [:]
    private var conflicts: [TableName: (place: EventPlace, isDuplicate: Bool)] = [:]
    private var error: ToolError?

    private init(isGuarded: Bool) { self.isGuarded = isGuarded }

    /// - Returns: A blocker for the first such change of each table.
    static func find(in plan: Plan, _ engine: UndoEngine) throws(ToolError) -> [Verdict.Blocker] {
        let search = OverwrittenChanges(isGuarded: engine.isGuarded)
        try engine.walk(plan, Output(search: search))
        guard search.rowCount > 0 else { return [] }
        // Each row has two identities and a mark.
        search.rows = try FingerprintTable(capacity: 3 * search.rowCount, in: engine.temporaryFolder)
        search.pass = .undone
        try engine.walk(plan, Output(search: search))
        search.pass = .later
        var (unfiltered, later) = (engine, plan)
        unfiltered.rows = RowFilter()
        // Filters may keep some rows of the selected transactions.
        later.units = plan.keptUnits + (engine.rows.isEmpty ? [] : plan.units)
        try unfiltered.walk(later, Output(search: search))
        var blockers: [Verdict.Blocker] = []
        for (table, (place, isDuplicate)) in search.conflicts {
            let reason =
                isDuplicate
                ? "this INSERT into \(table.quoted) is not selected, and has added a row that equals a deleted one, which the undo would duplicate"
                : "this change of \(table.quoted) is not selected, and binlog output would overwrite it with an older row; SQL output and "
                    + "--repair keep later changes"
            blockers.append(
                Verdict.Blocker(
                    gtid: try place.gtid(), file: place.path, position: place.offset,
                    obstacle: Obstacle(reason: reason, isOfLaterChange: true)))
        }
        return blockers
    }

    private func examine(_ event: RawSpan, _ plan: (event: RowsEvent, plan: RowPlan), _ table: UndoTable, at place: EventPlace)
        throws(CodecError)
    {
        if isGuarded, table.isFoundByKey || plan.event.action.kind == .update { return }
        if isGuarded, pass == .later, plan.event.action == .delete { return }
        let (name, order) = (TableName(table.map), place.order)
        let hasBefore = plan.event.hasBefore && table.conditionColumns.allSatisfy { table.beforeIndices[$0] >= 0 }
        let lacksColumns = !table.isFoundByKey && table.conditionColumns.count < table.isNamed.count { $0 }
        let shape = table.conditionColumns.map { table.map.columns[$0].type }
        if pass == .undone { shapes[name, default: []].insert(shape) }
        let isVague = lacksColumns || hasBefore != plan.event.hasBefore || pass == .later && shapes[name] != [shape]
        if pass == .undone { tables[name] = (min(order, tables[name]?.order ?? order), isVague || tables[name]?.isVague == true) }
        let undone = tables[name]
        if pass == .later, undone?.order ?? .max > order || conflicts[name]?.place.order ?? .max < order { return }
        var reader = try RowReader(event, event: plan.event, plan: plan.plan)
        while try reader.next() {
            rowCount += 1
            guard pass != .counting else { continue }
            let before = hasBefore ? identity(of: reader, table, before: true) : nil
            let after = plan.event.hasAfter ? identity(of: reader, table, before: false) : nil
            let mark = Chain(low: (before?.low ?? 0) &+ (after?.high ?? 0) &+ order, high: (before?.high ?? 0) &+ (after?.low ?? 0))
            do throws(ToolError) {
                if pass == .undone {
                    _ = try rows?.update(mark) { _ in }
                    // Without a key, an equal row may be another one.
                    try record(table.isFoundByKey && before != after ? before : nil, at: order)
                    try record(after, at: order)
                    if !table.isFoundByKey, after == nil { try record(before.map(Self.deletion), at: order) }
                    continue
                }
                let isDuplicate = try isUndone(plan.event.action == .insert ? after.map(Self.deletion) : nil, by: order)
                var isSameRow = try isUndone(before, by: order)
                if !isSameRow, table.isFoundByKey, before != after { isSameRow = try isUndone(after, by: order) }
                guard isSameRow || isDuplicate || plan.event.hasBefore && (isVague || undone?.isVague == true), try rows?.find(mark) == nil
                else {
                    continue
                }
                return conflicts[name] = (place, isDuplicate)
            } catch { return self.error = error }
        }
    }

    private func identity(of row: borrowing RowReader, _ table: UndoTable, before isBefore: Bool) -> Chain {
        bytes.removeAll()
        table.writeIdentity(of: row, before: isBefore, &writer, into: &bytes)
        return Chain(digesting: bytes.unsafeBytes.bytes)
    }

    /// Stands for the deletion of a row without a key.
    private static func deletion(of row: Chain) -> Chain { Chain(low: ~row.low, high: row.high) }

    private func record(_ identity: Chain?, at order: UInt64) throws(ToolError) {
        guard let identity else { return }
        _ = try rows?.update(identity) { $0.order = $0.mention == 0 ? order : min($0.order, order) }
    }

    private func isUndone(_ identity: Chain?, by order: UInt64) throws(ToolError) -> Bool {
        guard let identity, let entry = try rows?.find(identity) else { return false }
        return entry.order <= order
    }

    private struct Output: ReversedOutput {
        let search: OverwrittenChanges
        var tables = UndoTableCache(comparesAll: false)
        var place: EventPlace?

        static var takesTables: Bool { false }
        static var skipsRefusedValues: Bool { true }
        mutating func enter(_ format: FileFormat) { tables.removeAll() }
        func beginStatement() {}
        func addTable(_ event: RawSpan, id: UInt64, checksum: ChecksumAlgorithm) {}
        mutating func move(to place: EventPlace) { self.place = place }
        func makeRoom() throws(ToolError) { if let error = search.error { throw error } }
        func endStatement() {}
        func endTransaction() {}
        func finish() throws(ToolError) { try makeRoom() }

        mutating func undo(_ event: RawSpan, _ header: EventHeader, _ plan: (event: RowsEvent, plan: RowPlan)) throws(CodecError) {
            if let place { try search.examine(event, plan, tables.table(plan), at: place) }
        }
    }
}
