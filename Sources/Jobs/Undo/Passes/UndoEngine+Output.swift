import BinlogInput
import Common

extension UndoEngine {
    /// Adds the survey for guarded SQL to a plan, and refuses output that would overwrite or duplicate later changes.
    func completeOutput(of plan: inout Plan, _ findings: Findings, _ planner: borrowing Planner, _ verdict: inout Verdict) throws(ToolError)
    {
        guard verdict.outcome == .reversible else { return }
        if plan.keepsLaterRows, writesBinlog || isGuarded && planner.undone.hasKeylessTable {
            for blocker in try OverwrittenChanges.find(in: plan, self) { verdict.add(blocker) }
        }
        guard isGuarded else { return }
        var survey = findings.survey
        if survey.lacksNames || planner.hasAlteredTables { try walk(plan, SurveyOutput { survey = $0 }) }
        func nameToday(_ table: TableName, _ order: UInt64) -> TableName {
            let today = plan.history?.locateRows(database: table.database, table: table.table, since: order)
            return TableName(database: today?.database ?? table.database, table: today?.table ?? table.table)
        }
        for change in planner.undone.firstChanges {
            let table = TableName(database: change.database, table: change.table)
            if schema?.foreignKeys(to: table, at: change.order).keys.isEmpty == false {
                survey.parents.insert(nameToday(table, change.order))
            }
        }
        let log = (schema?.definitions ?? planner.definitions).foreignKeys
        for (changes, order) in plan.references.firstOrders where changes.referenced == .yes && changes.kind != .insert {
            guard !log.knowsKeys(to: changes.table, during: order...order), log.keys(to: changes.table, during: order...order).isEmpty
            else { continue }
            if log.lostTable?.order ?? 0 > order {
                survey.doubtfulParents.insert(nameToday(changes.table, order))
            } else if changes.kind == .delete, schema?.knowsForeignKeys != true {
                survey.flaggedParents.insert(nameToday(changes.table, order))
            }
        }
        survey.restoredRows = try RestoredRows.find(in: plan, survey, self)
        survey.ownRows = try OwnRows.find(in: plan, survey, self).mapValues { ($0.condition, $0.maxCount) }
        plan.survey = survey
    }
}
