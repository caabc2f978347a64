import Common
import LogFormat

/// `--verify --undone`: compares the current rows on a server with what they were before the first change of each.
///
/// It takes two passes over the changes. The first one counts how often each key is mentioned, so that the second one knows the first
/// change of a row: the last mention. For rows without a key, it counts how many equal rows the undoing adds or removes.
struct UndoneCheck: RowCheck {
    let verification: Verification
    /// Nil in the first pass.
    let proof: RowProof?
    let report: (RowProof.Difference) throws(ToolError) -> Void

    func finish() throws(ToolError) { try compare() }

    func take(_ row: borrowing RowReader, _ table: UndoTable, at place: EventPlace?) throws(ToolError) {
        let old = row.event.hasBefore ? fingerprint(of: row, table, before: true) : nil
        let new = row.event.hasAfter ? fingerprint(of: row, table, before: false) : nil
        guard let proof else {
            if let new, new != old || !table.isFoundByKey { try count(new, adding: -1) }
            if let old { try count(old, adding: 1) }
            return
        }
        while !proof.accepts(table, row.event) { try compare() }
        if let new, new != old || !table.isFoundByKey, let rowDelta = try takeMention(new), table.isFoundByKey || rowDelta < 0 {
            proof.expectAbsent(row, table, at: place)
            verification.comparedCount += 1
        }
        if let old, let rowDelta = try takeMention(old), table.isFoundByKey || rowDelta > 0 {
            proof.expect(row, table, count: table.isFoundByKey ? 1 : Int(rowDelta), at: place)
            verification.comparedCount += 1
        }
        if proof.isFull { try compare() }
    }

    private func fingerprint(of row: borrowing RowReader, _ table: UndoTable, before isBefore: Bool) -> Chain {
        if table.isFoundByKey { return verification.fingerprints.key(of: row, table, before: isBefore) }
        return verification.fingerprints.whole(of: row, table, before: isBefore)
    }

    private func count(_ fingerprint: Chain, adding rows: Int32) throws(ToolError) {
        _ = try verification.known.update(fingerprint) { entry in
            entry.requiredCount += 1
            entry.rowDelta += rows
        }
    }

    /// How many such rows the undoing adds; nil if an earlier change mentions the row, too.
    private func takeMention(_ fingerprint: Chain) throws(ToolError) -> Int32? {
        try verification.known.update(fingerprint) { entry in
            entry.requiredCount -= 1
            return entry.requiredCount == 0 ? entry.rowDelta : nil
        }.result
    }

    private func compare() throws(ToolError) {
        for difference in try proof?.differences() ?? [] { try report(difference) }
    }
}
