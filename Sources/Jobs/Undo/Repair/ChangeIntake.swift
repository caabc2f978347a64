import Common
import LogFormat

/// Prepares each change of a repair for its ``RowJudge``, with all that the log, the options and earlier runs say about it.
final class ChangeIntake {
    enum Outcome {
        case wanted
        /// An earlier run has undone it.
        case remembered
        /// Rollback SQL has undone it, and its table has a key.
        case rolledBack
        /// A trigger has made it, and it stays.
        case ofTrigger
        /// It has changed no chosen column, or an earlier pass has dealt with it.
        case unwanted
    }

    /// What the options say about the columns of a table.
    private struct Columns {
        let table: ChangedTable
        let isWanted: [Bool]
        /// The positions of the columns that may move forward.
        let stamps: [Int]
    }

    /// After so many passes, no change waits for its parent any more. InnoDB cascades through 15 tables.
    private static let maxPasses: Int32 = 16

    private let context: RepairParts.Context
    private let memory: UndoMemory
    private let families: Families?
    private var columns: [TableName: Columns] = [:]
    private var transaction: (number: UInt64, name: UInt64) = (0, 0)
    /// How many changes of rows without a key were counted against later changes of equal rows.
    private var equalRows: [Chain: Int32] = [:]
    private var lastStamp: (value: [UInt8], time: UInt32, offset: Int64?)?
    private var number = 0
    /// From 1.
    private(set) var pass: Int32 = 1
    private var mayPostpone: Bool
    /// The numbers of the changes for this pass, which are all in the first one, and those for the next.
    private var due: RangeSet<Int>?
    private var postponed = RangeSet<Int>()

    /// - Parameter mayPostpone: false for a preview, which has only one pass.
    init(_ context: RepairParts.Context, _ memory: UndoMemory, _ families: Families?, mayPostpone: Bool) {
        (self.context, self.memory, self.families, self.mayPostpone) = (context, memory, families, mayPostpone)
    }

    /// Leaves a change to the next pass.
    func postpone(_ change: RowChanges.Change) throws(ToolError) {
        postponed.insert(contentsOf: change.number..<change.number + 1)
        try families?.postpone(change)
    }

    /// - Returns: false if no change is left for another pass.
    func beginPass() -> Bool {
        guard !postponed.isEmpty else { return false }
        // Rows that refer to each other would wait forever.
        mayPostpone = postponed != due && pass < Self.maxPasses
        (due, postponed, number, pass) = (postponed, RangeSet(), 0, pass + 1)
        memory.beginPass()
        return true
    }

    /// Takes the next change.
    func take(_ change: inout RowChanges.Change, _ images: RowImages) throws(ToolError) -> Outcome {
        change.number = number
        number += 1
        if change.source.transaction != transaction.number, !memory.isEmpty {
            transaction = (change.source.transaction, TransactionNames.digest(context.names[change.source.transaction]))
        }
        let isDue = due?.contains(change.number) ?? true
        if isDue { try families?.reach(change, images) }
        let wasUndone = try memory.take(change.digest, of: transaction.name)
        let changed = change.changed
        // Each pass takes the same from the memory, in the same order.
        let isRolledBack = try context.rollbacks?.cancels(change, images) ?? false
        let outcome = wasUndone ? .remembered : isRolledBack && change.table.layout.hasKey ? .rolledBack : try limit(&change)
        if outcome != .unwanted { try context.later.follow(change, wasUndone: wasUndone || isRolledBack) }
        guard outcome == .wanted else { return isDue ? outcome : .unwanted }
        if change.table.layout.hasKey, !changed.isEmpty { addStamps(to: &change, whichChanged: changed, images) }
        if !memory.isEmpty {
            change.wasOld = true
            for digest in UndoMemory.digests(of: change) where try !memory.take(UndoMemory.ofOldRow(digest), of: transaction.name) {
                change.wasOld = false
            }
        }
        guard isDue else { return .unwanted }
        if change.source.sharesStatement,
            change.table.target.statementsOfTriggers.contains(change.source.plan.event.action.undoingStatement)
        {
            return .ofTrigger
        }
        change.laterOrder = try context.later.obstacle(to: change)
        change.isDeleted = try context.later.hasDeleted(rowOf: change)
        change.isReplaced = change.isDeleted
        if change.laterOrder != nil, try context.later.hasReplaced(rowOf: change) { change.isReplaced = true }
        if isRolledBack {
            // The SQL may have undone an identical change from before the selection instead. Undoing this one twice would be as wrong.
            change.obstacle = .rolledBackWithoutKey
        } else if !change.table.layout.hasKey {
            try countEqualRows(&change)
        }
        try families?.relate(&change, images, mayPostpone: mayPostpone)
        return .wanted
    }

    // MARK: - Columns

    private func columns(of table: ChangedTable) -> Columns {
        let (name, choice) = (table.layout.name, context.settings.columns)
        if let known = columns[name], known.table === table { return known }
        let stamps = (table.layout.identityCount..<table.writtenCount).filter { position in
            table.isMaintained[position] && Stamp.fits(table.layout.map.columns[table.layout.columns[position].index])
                && !choice.names(table.names[position], of: name) && !choice.excludes(table.names[position], of: name)
        }
        let found = Columns(table: table, isWanted: table.names.map { choice.wants($0, of: name) }, stamps: stamps)
        columns[name] = found
        return found
    }

    /// Takes the columns out of an UPDATE that are not chosen, or that an earlier run has put back.
    private func limit(_ change: inout RowChanges.Change) throws(ToolError) -> Outcome {
        let (table, all) = (change.table, change.changed)
        guard change.before != nil, change.after != nil else { return context.settings.columns.included.isEmpty ? .wanted : .unwanted }
        guard !context.settings.columns.isEmpty || !memory.isEmpty else { return .wanted }
        let isWanted = columns(of: table).isWanted
        var (left, hasRemembered) = ([Int](), false)
        for position in all where isWanted[position] {
            let wasUndone =
                memory.isEmpty ? false : try memory.take(UndoMemory.ofColumn(table.names[position], change.digest), of: transaction.name)
            if wasUndone { hasRemembered = true } else { left.append(position) }
        }
        guard left.count < all.count else { return .wanted }
        let name = table.layout.name
        guard left.contains(where: { !table.isMaintained[$0] || context.settings.columns.names(table.names[$0], of: name) }) else {
            return hasRemembered ? .remembered : .unwanted
        }
        (change.changed, change.isPartial) = (left, true)
        if !table.layout.hasKey {
            change.obstacle = .columnsWithoutKey
        } else if all.contains(where: { $0 < table.layout.identityCount && !left.contains($0) }) {
            change.obstacle = .columnsWithNewKey
        }
        return .wanted
    }

    /// - Parameter changed: All columns that the change has changed, also those that are not chosen.
    private func addStamps(to change: inout RowChanges.Change, whichChanged changed: [Int], _ images: RowImages) {
        let (table, time) = (change.table, change.source.header.timestamp)
        guard table.isMaintained.contains(true), let after = change.after else { return }
        func offset(at position: Int) -> Int64? {
            let value = images.value(position, of: after) ?? []
            if lastStamp?.time != time || lastStamp?.value != value { lastStamp = (value, time, Stamp.offset(of: value, at: time)) }
            return lastStamp?.offset
        }
        func isOfServer(_ position: Int) -> Bool { table.target.maintainedColumns.contains(table.names[position]) }
        // If only the time was changed, it is the damage.
        guard change.changed.contains(where: { !table.isMaintained[$0] }) else {
            return change.hasWrongTime = change.changed.contains { !isOfServer($0) && offset(at: $0) == nil }
        }
        // A row event with generated columns needs the whole old row.
        guard change.source.rowEvent == nil || !table.hasGeneratedColumns else { return }
        for position in columns(of: table).stamps {
            let isInUTC = table.layout.map.columns[table.layout.columns[position].index].type == .timestamp2 && isOfServer(position)
            // The age of a value that the change has not written says nothing about a zone.
            guard let offset = isInUTC ? 0 : changed.contains(position) ? offset(at: position) : nil else { continue }
            change.stamps.append(Stamp(position: position, offset: offset))
            change.changed.removeAll { $0 == position }
        }
    }

    // MARK: - Rows without a key

    /// Somebody may have undone the change by hand, or the application may have inserted or deleted an equal row. Only a person can tell.
    private func countEqualRows(_ change: inout RowChanges.Change) throws(ToolError) {
        let key = change.after == nil ? change.key : Chain(low: ~change.key.low, high: change.key.high)
        guard !context.settings.overwrites, equalRows[key, default: 0] < (try context.later.equalRows(after: change)) else { return }
        equalRows[key, default: 0] += 1
        change.obstacle = change.after == nil ? .equalRow : .goneWithoutKey
    }
}
