import BinlogInput
import Common

/// Whether the inputs have all selected transactions. Otherwise the exit code would say that the whole incident is undone.
extension Preflight {
    /// Judges the gaps in the inputs, after all were read.
    ///
    /// - Parameter refusing: false to accept a gap in the selection, too.
    /// - Throws: `usage` if a selected transaction may be in a gap.
    mutating func checkGaps(refusing: Bool) throws(ToolError) {
        var filter = options.transactions
        // --not-in selects transactions before the inputs, too.
        if options.mustBeTail { filter.since = 0 }
        matches.gaps.finish(selecting: refusing && stop == nil && !options.mustBeTail ? filter : nil)
        for (index, gap) in matches.gaps.found.enumerated() {
            // The target's binlog shows exactly what is selected after the inputs.
            if later.isComplete, gap.place == .end || gap.place == .lag { continue }
            if options.mustBeTail, gap.place == .beginning, gap.gtids == nil { continue }
            // A transaction that a gap has cut is refused with a more exact reason. A repair goes on with the other transactions.
            let isRefused = planner.verdict.outcome == .irreversible && options.mode != .repair
            if refusing, options.positions == nil, !isRefused { try gap.check(against: filter) }
            // A gap before the first selected change, or one whose files were read, hides no later change from binlog output.
            if gap.place == .middle, options.writesBinlog, !options.mustBeTail, index < firstUnreadGap ?? .max { continue }
            if gap.place == .middle, options.needsLaterRows, let path = planner.plan.inputs.last?.path {
                planner.doubtLaterRows("\(gap)", in: path, at: 0)
            } else if gap.place == .middle, !later.isComplete {
                planner.verdict.warn("\(gap): it is unknown whether the same rows or tables were changed there")
            } else if options.mustBeTail, gap.mayBeSelected(by: filter) {
                planner.verdict.warn("\(gap): some of these are missing from the cluster, and are not undone")
            }
        }
    }

    /// - Throws: `usage` if transactions that are named, or that the target's binlog shows, are not in the inputs.
    mutating func checkIsFound() throws(ToolError) {
        guard !options.mustBeTail else { return }
        let advice = "add the missing binlog files, or specify the server as the input; an archive does not have the last few seconds"
        if let count = options.positions?.count, positionCount < count {
            throw ToolError(
                .usage, file: "--position", "the inputs have no transaction at \(count - positionCount) of the \(count) positions",
                hint: advice)
        }
        // A comparison with the newest values covers only the inputs.
        if let missed = planner.firstMissed, options.transactions.included == nil, options.mode != .verify {
            let reason = "the filters also match changes on the server after the end of the inputs (first: \(missed))"
            let hasSince = options.transactions.since != nil
            // An input that is still written is always a moment behind the server. Without an end or a thread, the selection ends with it.
            let isOutdated = matches.gaps.found.contains { $0.place == .lag || $0.place == .end && hasSince }
            guard options.transactions.until == nil, !planner.selectsThreads, !isOutdated else {
                throw ToolError(.usage, file: "the inputs", reason, hint: "\(advice). To exclude these changes, set --until before them")
            }
            if hasSince { planner.verdict.warn("\(reason); they are not undone") }
        }
        try matches.checkGTIDs()
        // A repair has its own message for an empty selection, and a comparison may find nothing to compare.
        if options.mode != .repair, options.mode != .verify { try matches.checkTimes() }
    }
}
