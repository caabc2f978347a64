import BinlogInput
import Common
import LogFormat

/// The changes that rollback SQL has undone on the target. The SQL records nothing, but the target's binlog has its row events.
///
/// A later change counts only if it is the exact reverse, and is in ``Plan/scriptEvents``. The reverse alone proves nothing: a returned item
/// also brings a stock back to its old value. If equal changes leave open which one was undone, none counts, and their rows conflict.
/// Changes before the selection are not read. Without a key, one of them may be equal, so ``ChangeIntake`` reports a conflict.
final class ScriptRollbacks {
    /// What is stored for each set of equal changes.
    private enum Fact: UInt64, CaseIterable {
        /// The number of reversals in `rowDelta`, and that of the changes before the last reversal in `requiredCount`.
        case counts
        /// The place of the last reversal.
        case lastReversal
        /// The place of the first change that is undone. The SQL undoes the last one first.
        case firstUndone
        /// It exists if one of the changes is not selected.
        case unselected
    }

    private let scriptEvents: RangeSet<UInt64>
    private var facts: FingerprintTable

    /// Reads the changes of some tables.
    ///
    /// - Returns: nil if the log has no events of rollback SQL.
    init?(_ undo: UndoEngine, _ plan: Plan, _ tables: [TableName: TargetTable], on target: Target) throws(ToolError) {
        guard !plan.scriptEvents.isEmpty else { return nil }
        var (unfiltered, kept) = (undo, plan)
        unfiltered.rows = RowFilter()
        kept.units = plan.keptUnits
        // A repair may have reverted the SQL in turn.
        let names = try unfiltered.names(in: kept)
        let memory = try UndoMemory(of: TransactionNames(), later: names, on: target, temporaryFolder: undo.temporaryFolder)
        var keptCount: UInt64 = 0
        try unfiltered.walk(kept, ChangeOutput(tables) { _, _ in keptCount += 1 })
        scriptEvents = plan.scriptEvents
        facts = try FingerprintTable(capacity: UInt64(Fact.allCases.count) * keptCount, in: undo.temporaryFolder)
        let changes = RowChanges()
        let reversals = ChangeOutput(tables, in: changes) { [self] (change, _) throws(ToolError) in
            guard let order = change.source.place?.order, scriptEvents.contains(order),
                try !memory.take(change.digest, of: TransactionNames.digest(names[change.source.transaction]))
            else { return }
            let reversed = Self.digests(of: change, changes.images).reversed
            _ = try facts.update(Self.key(.counts, reversed)) { $0.rowDelta += 1 }
            _ = try facts.update(Self.key(.lastReversal, reversed)) { $0.order = max($0.order, order) }
        }
        try unfiltered.walk(kept, reversals)
        for (engine, part, isSelected) in [(unfiltered, kept, false), (undo, plan, true)] {
            let output = ChangeOutput(tables, in: changes) { [self] (change, _) throws(ToolError) in
                try count(change, changes.images, isSelected: isSelected)
            }
            try engine.walk(part, output)
        }
    }

    private static func key(_ fact: Fact, _ digest: UInt64) -> Chain {
        Chain(low: digest ^ (fact.rawValue &* 0x9E37_79B9_7F4A_7C15), high: digest)
    }

    /// Identifies a change and its reverse. The SQL keeps a later time in a last-modified column, so these columns are left out.
    private static func digests(of change: RowChanges.Change, _ images: RowImages) -> (own: UInt64, reversed: UInt64) {
        let changed = change.changed.filter { !change.table.isMaintained[$0] }
        return (
            images.digest(before: change.before, after: change.after, identity: change.key, changed: changed),
            images.digest(before: change.after, after: change.before, identity: change.oldKey, changed: changed)
        )
    }

    private func isBeforeReversal(_ order: UInt64, _ digest: UInt64) throws(ToolError) -> Bool {
        try facts.find(Self.key(.lastReversal, digest))?.order ?? 0 > order
    }

    private func count(_ change: RowChanges.Change, _ images: RowImages, isSelected: Bool) throws(ToolError) {
        let digest = Self.digests(of: change, images).own
        guard let order = change.source.place?.order, !scriptEvents.contains(order), try isBeforeReversal(order, digest) else { return }
        var isUndone = false
        _ = try facts.update(Self.key(.counts, digest)) { counts in
            counts.requiredCount += 1
            isUndone = counts.requiredCount <= counts.rowDelta
        }
        if !isSelected {
            _ = try facts.update(Self.key(.unselected, digest)) { _ in }
        } else if isUndone {
            _ = try facts.update(Self.key(.firstUndone, digest)) { $0.order = order }
        }
    }

    /// Whether rollback SQL has undone a change, or has made it to undo another one. Both then count as if they had never happened.
    func cancels(_ change: RowChanges.Change, _ images: RowImages) throws(ToolError) -> Bool {
        guard let order = change.source.place?.order else { return false }
        let (own, reversed) = Self.digests(of: change, images)
        let isOfScript = scriptEvents.contains(order)
        let (original, reversal) = isOfScript ? (reversed, own) : (own, reversed)
        guard let counts = try facts.find(Self.key(.counts, original)), counts.requiredCount >= counts.rowDelta else { return false }
        // More SQL has made the change again.
        if let again = try facts.find(Self.key(.counts, reversal)), again.rowDelta > again.requiredCount { return false }
        let isPartial = counts.requiredCount > counts.rowDelta
        if isPartial, try facts.find(Self.key(.unselected, original)) != nil { return false }
        guard !isOfScript else { return true }
        guard try isBeforeReversal(order, original) else { return false }
        guard isPartial else { return true }
        return try order >= facts.find(Self.key(.firstUndone, original))?.order ?? .max
    }
}
