import BinlogInput
import Common

/// The inputs of a repair after one examination.
struct ExaminedLog {
    let undo: UndoEngine
    let plan: Plan
    let verdict: Verdict

    /// Reads the transactions of the plan with other filters for their rows and columns.
    func walk(_ rows: RowFilter, _ columns: ColumnChoice) -> Candidates.Walk {
        var undo = undo
        undo.rows = rows
        return { [undo, plan] (take) throws(ToolError) in try undo.walk(plan, CandidateOutput(columns, take: take)) }
    }
}
