import Common

/// The obstacles and warnings that only the rows of events show. Each ``WorkUnit`` has its own findings, which are collected from its last
/// event to its first. One more instance has the findings of all work units.
final class Findings: @unchecked Sendable {
    // One thread at a time uses it: the thread that works on the work unit, the thread whose turn it is, and last the one that joined them.

    /// The place of the event that is examined.
    @exclusivity(unchecked) var place: EventPlace?
    /// Tables with rows that are kept because `--where` does not select them.
    var keptTables: Set<String> = []
    /// Whether some transaction has both rows that are undone and rows that are kept.
    private(set) var splitsTransaction: Bool = false
    /// Tables that SQL changes in the ``WriterZone``.
    var zonedTables: Set<String> = []
    /// See ``Plan/inexactStatements``.
    var inexactStatements: [TableName: Set<String>] = [:]
    /// See ``Plan/filledBySQL``.
    var filledBySQL: Set<TableName> = []
    /// For ``UndoEngine/isGuarded`` SQL.
    var survey = ScriptSurvey()
    /// See ``Cascades/risksToKeptRows(of:)``. Each has the place of one event.
    private var risksToKeptRows: [String: EventPlace] = [:]

    @exclusivity(unchecked) private var blockers: [Verdict.Blocker] = []
    /// Blockers that are only counted.
    private var omittedCount = 0
    /// How many blockers of either kind were found up to the end of each work unit.
    private var unitEnds: [(blockers: Int, omitted: Int)] = []
    /// The index of the first blocker that does not have the GTID of its transaction yet.
    @exclusivity(unchecked) private var firstUnnamed = 0
    private var warnings: [String] = []
    @exclusivity(unchecked) private var transactionCount: UInt64 = 0
    @exclusivity(unchecked) private var eventCount: UInt64 = 0
    @exclusivity(unchecked) private var hasEvents = false
    @exclusivity(unchecked) private var hasKeptRows: Bool = false

    func block(_ obstacle: Obstacle) {
        guard blockers.count < Verdict.maxBlockers else { return omittedCount += 1 }
        blockers.append(
            Verdict.Blocker(
                file: place?.path ?? "", position: place?.offset ?? 0, obstacle: obstacle,
                isOfRows: true))
    }

    func warn(_ text: String) { if !warnings.contains(text) { warnings.append(text) } }

    func note(riskToKeptRows risk: String) { risksToKeptRows[risk] = place }

    func noteEvent() {
        eventCount += 1
        hasEvents = true
    }

    /// Notes that rows of the open transaction are not undone.
    func noteKeptRows() { hasKeptRows = true }

    func endTransaction() {
        if hasEvents { transactionCount += 1 }
        if hasEvents, hasKeptRows { splitsTransaction = true }
        (hasEvents, hasKeptRows) = (false, false)
    }

    var hasUnnamed: Bool { firstUnnamed < blockers.count }

    /// Adds the transaction's GTID to the blockers that were found in it.
    func name(_ gtid: String?) {
        for index in firstUnnamed..<blockers.count { blockers[index].gtid = gtid }
        firstUnnamed = blockers.count
    }

    /// Adds what was found in the next work unit.
    func append(_ next: Findings) {
        let room = Verdict.maxBlockers - blockers.count
        blockers += next.blockers.reversed().prefix(room)
        omittedCount += next.omittedCount + max(0, next.blockers.count - room)
        unitEnds.append((blockers.count, omittedCount))
        place = next.place ?? place
        keptTables.formUnion(next.keptTables)
        splitsTransaction = splitsTransaction || next.splitsTransaction
        zonedTables.formUnion(next.zonedTables)
        filledBySQL.formUnion(next.filledBySQL)
        survey.formUnion(next.survey)
        inexactStatements.merge(next.inexactStatements) { $0.union($1) }
        risksToKeptRows.merge(next.risksToKeptRows) { first, _ in first }
        for warning in next.warnings { warn(warning) }
        transactionCount += next.transactionCount
        eventCount += next.eventCount
    }

    /// Adds to a verdict what the undoing may do to later rows that are kept.
    ///
    /// - Parameter areAccepted: Whether that is a warning, and not an obstacle.
    /// - Throws: if an input cannot be read again.
    func reportRisksToKeptRows(to verdict: inout Verdict, areAccepted: Bool) throws(ToolError) {
        for (risk, place) in risksToKeptRows.sorted(by: { $0.key < $1.key }) {
            if areAccepted {
                verdict.warn(risk)
            } else {
                let obstacle = Obstacle(reason: risk, isOfCascade: true, outputAdvice: "; --repair does not change them")
                verdict.add(Verdict.Blocker(gtid: try place.gtid(), file: place.path, position: place.offset, obstacle: obstacle))
            }
        }
    }

    /// Adds to a verdict what was found in all work units.
    ///
    /// - Parameters:
    ///   - undoneCount: the number of work units, from the first one, that earlier runs have undone. Their blockers do not matter.
    ///   - options: those that select rows by their values; nil for none. With them, the planner counts no transactions and events.
    func report(to verdict: inout Verdict, after undoneCount: Int, selectedBy options: String?) {
        let undone = undoneCount > 0 && undoneCount <= unitEnds.count ? unitEnds[undoneCount - 1] : (0, 0)
        // The planner has already reported the obstacles that it found in the heads of events.
        let known = Set(verdict.blockers)
        for blocker in blockers.dropFirst(undone.0) where !known.contains(blocker) { verdict.add(blocker) }
        if omittedCount > undone.1 {
            verdict.add(
                Verdict.Blocker(
                    file: place?.path ?? "", position: place?.offset ?? 0, reason: "\(omittedCount - undone.1) more rows like those above"))
        }
        for warning in warnings { verdict.warn(warning) }
        guard let options else { return }
        verdict.transactionCount = transactionCount
        verdict.rowEventCount = eventCount
        if eventCount == 0 { verdict.warn("no row matches \(options)") }
        if eventCount > 0, !keptTables.isEmpty {
            let tables = keptTables.sorted().joined(separator: ", ")
            verdict.warn("only some of the changes are undone: \(options) does not select all rows of \(tables)")
        }
    }
}
