import BinlogInput
import Common

extension UndoEngine {
    /// Adds the survey for guarded SQL to a plan, or refuses binlog output that would overwrite later changes.
    func completeOutput(of plan: inout Plan, _ findings: Findings, _ planner: borrowing Planner, _ verdict: inout Verdict) throws(ToolError)
    {
        guard verdict.outcome == .reversible else { return }
        if writesBinlog, !planner.undone.kept.isEmpty || !findings.keptTables.isEmpty {
            for blocker in try OverwrittenChanges.find(in: plan, self) { verdict.add(blocker) }
        }
        guard isGuarded else { return }
        var survey = findings.survey
        if survey.lacksNames || planner.hasAlteredTables { try walk(plan, SurveyOutput { survey = $0 }) }
        for change in planner.undone.firstChanges {
            let table = TableName(database: change.database, table: change.table)
            guard schema?.foreignKeys(to: table, at: change.order).keys.isEmpty == false else { continue }
            let today = plan.history?.locateRows(database: change.database, table: change.table, since: change.order)
            survey.parents.insert(TableName(database: today?.database ?? change.database, table: today?.table ?? change.table))
        }
        plan.survey = survey
    }
}
