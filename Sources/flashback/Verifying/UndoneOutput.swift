import Common
import ToolArguments

/// `--verify --undone`: compares the current rows on a server with what they were before the first change of each.
///
/// It takes two passes over the changes. The first one counts how often each key is mentioned, so that the second one knows the first
/// change of a row: the last mention. For rows without a key, it counts how many equal rows the undoing adds or removes.
struct UndoneOutput: ReversedOutput, ~Copyable {
    private let verification: Verification
    /// Nil in the first pass.
    private let proof: RowProof?
    private let survey: Survey
    private let report: (RowProof.Difference) throws(ToolError) -> Void
    private var line = ProgressLine()
    private var tables = UndoTableCache(comparesAll: true)
    private var failure: ToolError?
    private var place: EventPlace?
    private var rowCount: UInt64 = 0

    /// - Parameter proof: Nil for the first pass.
    init(
        _ verification: Verification, _ survey: Survey, proof: RowProof?, report: @escaping (RowProof.Difference) throws(ToolError) -> Void
    ) {
        self.verification = verification
        self.survey = survey
        self.proof = proof
        self.report = report
    }

    mutating func enter(_ format: FileFormat) { tables.removeAll() }
    mutating func beginStatement() {}
    mutating func addTable(_ event: RawSpan, _ map: TableMapEvent, checksum: ChecksumAlgorithm) {}
    mutating func move(to place: EventPlace) { self.place = place }
    mutating func endStatement() {}
    mutating func endTransaction() {}

    mutating func makeRoom() throws(ToolError) {
        if let failure { throw failure }
        guard proof != nil else { return }
        line.show(
            "\(rowCount) of \(survey.rowCount) rows, \(verification.conflictCount) differ", done: rowCount,
            left: survey.rowCount - min(rowCount, survey.rowCount), "rows")
    }

    mutating func finish() throws(ToolError) {
        if let failure { throw failure }
        try compare()
        TerminalLine.clear()
    }

    mutating func undo(
        _ event: RawSpan, _ header: EventHeader, _ plan: (event: RowsEvent, plan: RowPlan)
    ) throws(CodecError) {
        let table = tables.table(plan)
        try verification.rows.forEach(of: event, plan) { row in
            guard failure == nil else { return }
            rowCount += 1
            do throws(ToolError) { try take(row, table) } catch { failure = error }
        }
    }

    private func take(_ row: borrowing RowReader, _ table: UndoTable) throws(ToolError) {
        let old = row.event.hasBefore ? fingerprint(of: row, table, before: true) : nil
        let new = row.event.hasAfter ? fingerprint(of: row, table, before: false) : nil
        guard let proof else {
            if let new, new != old || !table.isFoundByKey { try count(new, adding: -1) }
            if let old { try count(old, adding: 1) }
            return
        }
        while !proof.accepts(table, row.event) { try compare() }
        if let new, new != old || !table.isFoundByKey, let balance = try takeMention(new), table.isFoundByKey || balance < 0 {
            proof.expectAbsent(row, table, at: place)
            verification.comparedCount += 1
        }
        if let old, let balance = try takeMention(old), table.isFoundByKey || balance > 0 {
            proof.expect(row, table, count: table.isFoundByKey ? 1 : Int(balance), at: place)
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
            entry.need += 1
            entry.balance += rows
        }
    }

    /// How many such rows the undoing adds; nil if an earlier change mentions the row, too.
    private func takeMention(_ fingerprint: Chain) throws(ToolError) -> Int32? {
        try verification.known.update(fingerprint) { entry in
            entry.need -= 1
            return entry.need == 0 ? entry.balance : nil
        }.result
    }

    private func compare() throws(ToolError) {
        for difference in try proof?.differences() ?? [] { try report(difference) }
    }
}
