import Common
import Job
import Terminal

/// `recover`: makes a node the only member of a new cluster, with the newest log that the node or the archive has.
package struct RecoverJob: PlannedJob {
    private let plan: RecoverPlan
    private let report: RecoverReport

    /// Reads the data directory and the end of the archive, and finds out which members still answer.
    ///
    /// - Parameter isDryRun: whether a node may still use the directory.
    package init(_ request: RecoverRequest, isDryRun: Bool) async throws(ToolError) {
        let plan = try await blocking { () throws(ToolError) in try RecoverPlan(request) }
        if !isDryRun, !plan.isDone { try RemainingNode.checkIsFree(request.directory) }
        self.plan = plan
        report = RecoverReport(plan: plan, answering: await RemainingNode.answering(of: plan.membersToCall))
    }

    package func propose(in dialogue: Dialogue) throws(ToolError) -> Bool {
        dialogue.show([report.text])
        if dialogue.isJSON { report.warnings.forEach(dialogue.warn) }
        if plan.isDone || dialogue.isJSON && dialogue.isDryRun {
            try dialogue.print(result: report.result(isDone: plan.isDone)) { plan.isDone ? report.doneText : "" }
            return false
        }
        return try dialogue.allows("Makes \(plan.name) the only member of a new cluster in \(plan.request.directory)")
    }

    package func perform(in dialogue: Dialogue) async throws(ToolError) {
        try await blocking { [plan] () throws(ToolError) in try plan.carryOut() }
        try dialogue.print(result: report.result(isDone: true)) { report.doneText }
    }
}
