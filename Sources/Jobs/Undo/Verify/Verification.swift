import Common
import LogFormat

/// The state of a comparison of current rows with what changes left.
///
/// If a row was changed several times, only the last change shows the values that it must have. For rows without a key, only the number of
/// equal rows is known. Fingerprints of keys and rows show both, without undoing anything.
final class Verification {
    var known: FingerprintTable
    var fingerprints = Fingerprints()
    let rows = BackwardRows()
    /// The number of compared rows, and of keys that must be free.
    var comparedCount: UInt64 = 0
    var conflictCount: UInt64 = 0
    /// See ``RowProof/Difference/isUncertain``.
    var uncertainCount: UInt64 = 0

    /// - Parameter folder: The folder for the file with the fingerprints, which has no name.
    init(_ summary: PlanSummary, folder: String) throws(ToolError) {
        // An update may mention two keys or rows.
        known = try FingerprintTable(capacity: summary.rowCount * 2, in: folder)
    }

    /// Takes a change of a row without a key. The row that it left must exist, unless undoing later changes creates it.
    func demand(_ row: borrowing RowReader, _ table: UndoTable) throws(ToolError) {
        let old = row.event.hasBefore ? fingerprints.whole(of: row, table, before: true) : nil
        let new = row.event.hasAfter ? fingerprints.whole(of: row, table, before: false) : nil
        guard old != new else { return }
        if let new {
            _ = try known.update(new) { entry in
                entry.requiredCount = max(entry.requiredCount, 1 - entry.rowDelta)
                entry.rowDelta -= 1
            }
        }
        if let old { _ = try known.update(old) { $0.rowDelta += 1 } }
    }

    /// How many rows must exist that are equal to the one that a change left; nil if this was checked before, or there is nothing to check.
    func takeNeed(_ row: borrowing RowReader, _ table: UndoTable) throws(ToolError) -> Int32? {
        guard row.event.hasAfter else { return nil }
        let requiredCount = try known.update(fingerprints.whole(of: row, table, before: false)) { entry in
            defer { entry.requiredCount = 0 }
            return entry.requiredCount
        }.result
        return requiredCount > 0 ? requiredCount : nil
    }

    /// The number of the mention of a key with these values, but with the texts of `spellings` in its columns of text; nil if there was
    /// none.
    func mention(of values: [[UInt8]], _ table: UndoTable, spelled spellings: [[UInt8]]) throws(ToolError) -> UInt64? {
        let key = fingerprints.key(values, table, spellings: spellings)
        return try known.find(key)?.mention
    }

    /// Notes a key. Returns the number of its mention, or nil if a later change has the same key.
    func mention(_ key: Chain) throws(ToolError) -> UInt64? {
        let (isNew, mention) = try known.update(key) { $0.mention == 0 }
        return isNew ? mention : nil
    }
}

/// Finds how many equal rows there must be in tables without a key.
struct DemandCheck: RowCheck {
    let verification: Verification

    func take(_ row: borrowing RowReader, _ table: UndoTable, at place: EventPlace?) throws(ToolError) {
        if !table.isFoundByKey { try verification.demand(row, table) }
    }

    func finish() {}
}
