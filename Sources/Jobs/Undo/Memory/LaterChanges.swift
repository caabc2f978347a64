import Common
import LogFormat

/// What the changes that are kept have done to the tables of a repair: for each row and column, the place of the last change in the log.
/// Only this shows that a value was changed away and back.
final class LaterChanges {
    private var table: FingerprintTable

    /// - Parameter capacity: The most values that are recorded.
    init(capacity: UInt64, in folder: String) throws(ToolError) { table = try FingerprintTable(capacity: capacity, in: folder) }

    /// The pseudo-columns for any change of a row, and for its INSERT or a change of its key. A DELETE is only a change of the row.
    private static let anyColumn: UInt64 = 1
    private static let keyColumn: UInt64 = 2
    private static let deletion: UInt64 = 3
    /// The pseudo-column for a selected change that has made a key free. A later INSERT or DELETE of that key is that of another row.
    private static let release: UInt64 = 4
    /// The pseudo-columns that count how many equal rows of a table without a key were added and removed.
    private static let additions: UInt64 = 0
    private static let removals: UInt64 = .max
    /// The pseudo-columns for such a row that a selected change has added or removed.
    private static let selectedAddition: UInt64 = .max - 1
    private static let selectedRemoval: UInt64 = .max - 2
    /// The pseudo-column from which the places of selected changes count.
    private static let selection: UInt64 = 5

    private static func key(_ row: Chain, _ column: UInt64) -> Chain {
        Chain(low: row.low ^ (column &* 0x9E37_79B9_7F4A_7C15), high: row.high)
    }

    private func record(_ row: Chain, _ column: UInt64, at order: UInt64) throws(ToolError) {
        _ = try table.update(Self.key(row, column)) { $0.order = max($0.order, order) }
    }

    private func order(_ row: Chain, _ column: UInt64, after order: UInt64) throws(ToolError) -> UInt64? {
        try table.find(Self.key(row, column)).flatMap { $0.order > order ? $0.order : nil }
    }

    /// Records a change that is kept, unless ``select(_:at:)`` has got it.
    ///
    /// - Parameter columns: The names of the columns that an UPDATE has changed.
    func keep(_ change: RowChanges.Change, columns: [String], at order: UInt64) throws(ToolError) {
        guard try table.find(Self.key(change.key, Self.selection &+ order &+ change.digest)) == nil else { return }
        guard change.table.layout.hasKey else {
            if change.before != nil {
                _ = try table.update(Self.key(change.oldKey, Self.removals)) { $0.rowDelta += 1 }
                try record(change.oldKey, Self.deletion, at: order)
            }
            guard change.after != nil else { return }
            _ = try table.update(Self.key(change.key, Self.additions)) { $0.rowDelta += 1 }
            return try record(change.key, Self.anyColumn, at: order)
        }
        if change.after == nil { return try record(change.key, Self.deletion, at: order) }
        for row in change.key == change.oldKey ? [change.key] : [change.key, change.oldKey] {
            try record(row, Self.anyColumn, at: order)
            if change.before == nil || change.key != change.oldKey { try record(row, Self.keyColumn, at: order) }
        }
        for name in columns { try record(change.key, TransactionNames.digest(name), at: order) }
    }

    /// Records a change that is selected, in a transaction that also has changes that are kept.
    func select(_ change: RowChanges.Change, at order: UInt64) throws(ToolError) {
        try record(change.key, Self.selection &+ order &+ change.digest, at: order)
    }

    /// The place of the last kept change that is in the way of undoing a change; nil if there is none.
    func obstacle(to change: RowChanges.Change) throws(ToolError) -> UInt64? {
        guard change.table.layout.hasKey, let place = change.source.place?.order,
            let last = try order(change.key, Self.anyColumn, after: place)
        else { return nil }
        guard change.before != nil, change.after != nil else {
            // If the application has deleted an inserted row itself, nothing is left to undo.
            return try order(change.key, Self.deletion, after: last) == nil ? last : nil
        }
        var found = try order(change.key, Self.keyColumn, after: place)
        for position in change.changed where !change.table.isMaintained[position] {
            let name = TransactionNames.digest(change.table.names[position])
            found = try order(change.key, name, after: found ?? place) ?? found
        }
        return found
    }

    /// Whether a kept change has deleted the row of a change. ``follow(_:wasUndone:)`` must have got the selected changes after it.
    func hasDeleted(rowOf change: RowChanges.Change) throws(ToolError) -> Bool {
        guard change.table.layout.hasKey, let place = change.source.place?.order, try order(change.key, Self.deletion, after: place) != nil
        else { return false }
        return try order(change.key, Self.release, after: place) == nil
    }

    /// Whether a kept change has given the key of a change to another row. ``follow(_:wasUndone:)`` must have got the selected changes after it.
    func hasReplaced(rowOf change: RowChanges.Change) throws(ToolError) -> Bool {
        guard let place = change.source.place?.order, try order(change.key, Self.keyColumn, after: place) != nil else { return false }
        return try order(change.key, Self.release, after: place) == nil
    }

    /// Records a selected change of a row without a key, after all changes that are kept.
    func selectWithoutKey(_ change: RowChanges.Change) throws(ToolError) {
        if change.after != nil, try count(change.key, Self.additions) > 0 { try record(change.key, Self.selectedAddition, at: 0) }
        if change.before != nil, try count(change.oldKey, Self.removals) > 0 { try record(change.oldKey, Self.selectedRemoval, at: 0) }
    }

    private func count(_ row: Chain, _ column: UInt64) throws(ToolError) -> Int32 { try table.find(Self.key(row, column))?.rowDelta ?? 0 }

    /// For a row without a key: how many equal rows kept changes have added after its DELETE, or removed after another change.
    ///
    /// Additions and removals cancel each other, unless the selection has both, too. They may then be the undo of these two changes.
    func equalRows(after change: RowChanges.Change) throws(ToolError) -> Int32 {
        let (last, same, opposite, selectedOpposite) =
            change.after == nil
            ? (Self.anyColumn, Self.additions, Self.removals, Self.selectedAddition)
            : (Self.deletion, Self.removals, Self.additions, Self.selectedRemoval)
        guard try order(change.key, last, after: change.source.place?.order ?? 0) != nil else { return 0 }
        let found = try count(change.key, same)
        guard try table.find(Self.key(change.key, selectedOpposite)) == nil else { return found }
        return try found - count(change.key, opposite)
    }

    /// Takes a selected change. If it has changed a key, the later changes of its row also count under the old key, for earlier ones.
    ///
    /// - Parameter wasUndone: Whether an earlier run has brought its row back. A later DELETE may then be that of this row.
    func follow(_ change: RowChanges.Change, wasUndone: Bool) throws(ToolError) {
        guard change.table.layout.hasKey, change.after == nil || change.key != change.oldKey, let place = change.source.place?.order
        else { return }
        for column in [Self.deletion, Self.keyColumn] where !wasUndone {
            guard try order(change.oldKey, column, after: place) != nil else { continue }
            try record(change.oldKey, Self.release, at: place)
        }
        guard change.key != change.oldKey, try order(change.key, Self.anyColumn, after: place) != nil else { return }
        for column in [Self.anyColumn, Self.keyColumn] + change.table.names.map(TransactionNames.digest) {
            if let last = try order(change.key, column, after: place) { try record(change.oldKey, column, at: last) }
        }
    }

    /// Whether a kept change has changed a column after a change.
    ///
    /// - Parameter position: An index of ``ChangedTable/names``.
    func hasChanged(_ position: Int, after change: RowChanges.Change) throws(ToolError) -> Bool {
        try order(change.key, TransactionNames.digest(change.table.names[position]), after: change.source.place?.order ?? 0) != nil
    }

    /// The place of the last kept change of a row, for the user.
    func lastChange(of change: RowChanges.Change) throws(ToolError) -> UInt64? {
        let place = change.source.place?.order ?? 0
        if let last = try order(change.key, Self.deletion, after: change.laterOrder ?? place) ?? change.laterOrder { return last }
        return try order(change.key, Self.anyColumn, after: place)
    }
}

/// Passes the changes of some tables on, one by one.
struct ChangeOutput: ReversedOutput, ~Copyable {
    /// Takes a change, and the names of the columns that it has changed as an UPDATE.
    typealias Take = (RowChanges.Change, _ columns: [String]) throws(ToolError) -> Void

    private let take: Take
    private var tables: ChangedTableCache
    private let changes: RowChanges
    private let rows = BackwardRows()
    private var place: EventPlace?
    private var number: UInt64 = 0
    private var isInTransaction = false
    private var failure: ToolError?

    /// - Parameter changes: Has the images of each change while it is passed on.
    init(_ tables: [TableName: TargetTable], in changes: RowChanges = RowChanges(), _ take: @escaping Take) {
        self.changes = changes
        self.tables = ChangedTableCache(tables)
        self.take = take
    }

    static var takesTables: Bool { false }
    static var skipsRefusedValues: Bool { true }
    mutating func enter(_ format: FileFormat) { tables.enterFile() }
    func beginStatement() {}
    func addTable(_ event: RawSpan, id: UInt64, checksum: ChecksumAlgorithm) {}
    func endStatement() {}
    mutating func move(to place: EventPlace) { self.place = place }
    mutating func endTransaction() { isInTransaction = false }
    func makeRoom() throws(ToolError) { if let failure { throw failure } }
    func finish() throws(ToolError) { try makeRoom() }

    mutating func undo(_ event: RawSpan, _ header: EventHeader, _ plan: (event: RowsEvent, plan: RowPlan)) throws(CodecError) {
        if !isInTransaction { number += 1 }
        isInTransaction = true
        guard let (sql, table) = tables.table(plan) else { return }
        let source = RowChanges.Source(table, sql, header, plan, at: place, transaction: number)
        try rows.forEach(of: event, plan) { row in
            guard failure == nil else { return }
            changes.removeAll()
            changes.append(row, of: event, source)
            var columns: [String] = []
            // An image that is not FULL has columns after the change that it does not have before it.
            for index in 0..<(row.event.hasBefore ? row.afterCount : 0) {
                let column = row.after(index).columnIndex
                let before = sql.beforeIndices[column]
                if before < 0 || !row.after(index).isSame(as: row.before(before)) { columns.append(sql.map.columns[column].name ?? "") }
            }
            do throws(ToolError) { try take(changes[0], columns) } catch { failure = error }
        }
    }
}
