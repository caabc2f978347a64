import BinlogInput
import Common
import LogFormat

/// Keeps children with their parents, if a repair has changes of both.
///
/// A foreign key only shows that some row has the parent's key. If the parent cannot come back because a stranger has taken its key, the
/// children must not come back either. So a child waits until its parent is decided, also if the log has them in the other order.
final class Families {
    /// The columns of a foreign key in one of its two tables.
    private struct Side {
        /// See ``RowImages/reference(_:of:to:)``.
        let parent: [UInt8]
        let positions: [Int]
    }

    private let tables: Set<TableName>
    private var sides: [TableName: (table: ChangedTable, ofChild: [Side], ofParent: [Side])] = [:]
    /// By parent and transaction: how many changes that bring the parent back are still to come, and whether its INSERT stays.
    private var parents: FingerprintTable

    /// Reads the changes of the parents.
    ///
    /// - Parameter later: nil if later changes are overwritten.
    /// - Returns: nil if no foreign key connects selected tables.
    init?(_ undo: UndoEngine, _ plan: Plan, _ targets: TargetTables, _ summary: PlanSummary, later: LaterChanges?) throws(ToolError) {
        let tables = Set(targets.tables.keys.map(\.lowercased))
        let parentTables = targets.tables.filter { _, table in
            table.children.contains { tables.contains(TableName(database: $0.table.database, table: $0.table.name).lowercased) }
        }
        guard let keyCount = parentTables.values.map(\.children.count).max() else { return nil }
        self.tables = tables
        parents = try FingerprintTable(capacity: 2 * summary.rowCount * UInt64(keyCount), in: undo.temporaryFolder)
        let changes = RowChanges()
        let output = ChangeOutput(parentTables, in: changes) { [self] (change, _) throws(ToolError) in
            try count(1, parents: references(of: change, isParent: true, changes.images), in: change)
            guard change.before == nil, let after = change.after, try later?.obstacle(to: change) != nil else { return }
            for side in sides(of: change.table).ofParent {
                guard let parent = changes.images.reference(side.positions, of: after, to: side.parent) else { continue }
                _ = try parents.update(Self.key(parent, change)) { $0.requiredCount = 1 }
            }
        }
        try undo.walk(plan, output)
    }

    private static func key(_ parent: Chain, _ change: RowChanges.Change) -> Chain {
        Chain(low: parent.low &+ change.source.transaction &* 0x9E37_79B9_7F4A_7C15, high: parent.high)
    }

    private func sides(of table: ChangedTable) -> (table: ChangedTable, ofChild: [Side], ofParent: [Side]) {
        if let known = sides[table.layout.name], known.table === table { return known }
        func side(_ key: ForeignKey, _ columns: [String], other: TableName) -> Side? {
            let positions = columns.compactMap(table.position)
            guard positions.count == columns.count, tables.contains(other.lowercased) else { return nil }
            let parent = ([key.parentDatabase, key.parentTable] + key.parentColumns).joined(separator: "\0").lowercased()
            return Side(parent: Array(parent.utf8), positions: positions)
        }
        let found = (
            table,
            table.target.parents.compactMap { side($0, $0.columns, other: TableName(database: $0.parentDatabase, table: $0.parentTable)) },
            table.target.children.compactMap { side($1, $1.parentColumns, other: TableName(database: $0.database, table: $0.name)) }
        )
        sides[table.layout.name] = found
        return found
    }

    /// The keys that the undoing of a change brings back.
    private func references(of change: RowChanges.Change, isParent: Bool, _ images: RowImages) -> [Chain] {
        guard let before = change.before else { return [] }
        let sides = sides(of: change.table)
        let restored = (isParent ? sides.ofParent : sides.ofChild).filter {
            change.after == nil || $0.positions.contains(where: change.changed.contains)
        }
        return Array(Set(restored.compactMap { images.reference($0.positions, of: before, to: $0.parent) }))
    }

    private func count(_ delta: Int32, parents keys: [Chain], in change: RowChanges.Change) throws(ToolError) {
        for key in keys { _ = try parents.update(Self.key(key, change)) { $0.rowDelta += delta } }
    }

    /// Notes that a pass has come to a change, with all its columns.
    func reach(_ change: RowChanges.Change, _ images: RowImages) throws(ToolError) {
        try count(-1, parents: references(of: change, isParent: true, images), in: change)
    }

    /// Notes that the next pass will come to a change again.
    func postpone(_ change: RowChanges.Change) throws(ToolError) { try count(1, parents: change.provides, in: change) }

    /// Gives a change its relatives, and an obstacle if its parent is one.
    ///
    /// - Parameter mayPostpone: Whether another pass can follow.
    func relate(_ change: inout RowChanges.Change, _ images: RowImages, mayPostpone: Bool) throws(ToolError) {
        let provides = references(of: change, isParent: true, images)
        change.provides = provides
        change.needs = references(of: change, isParent: false, images).filter { !provides.contains($0) }
        // The whole of a small transaction is in one part.
        guard change.obstacle == nil, !change.source.isIndivisible else { return }
        for parent in change.needs where mayPostpone {
            if try parents.find(Self.key(parent, change))?.rowDelta ?? 0 > 0 { change.obstacle = .postponed }
        }
        guard change.before == nil, let after = change.after else { return }
        for side in sides(of: change.table).ofChild {
            guard let parent = images.reference(side.positions, of: after, to: side.parent) else { continue }
            if try parents.find(Self.key(parent, change))?.requiredCount == 1 { change.obstacle = .parentConflict }
        }
    }
}
