import Common
import MySQLWire

/// The tables into which all deleted rows are inserted once before the run, to prove many together. Each proved part is rolled back.
///
/// In a table without an index, the proof reads all rows, and it would do so for each transaction. Nothing in such a table connects its rows,
/// neither a unique key nor a foreign key. So an INSERT stores the same values whenever it is executed, and the run need not read them again.
struct TrialRun {
    /// About so many rows are read in the time that it takes to insert one and to roll it back.
    private static let readsPerInsert: UInt64 = 200

    private var tables: Set<TableName> = []

    var isEmpty: Bool { tables.isEmpty }

    init() {}

    /// Chooses the tables for which a trial run takes less time than the proofs of their transactions.
    init(_ summary: PlanSummary, on target: Target) throws(ToolError) {
        for (name, deleted) in summary.keylessDeletions where deleted.transactions > 1 {
            let isNamed = "TABLE_SCHEMA=\(SQLText.quoted(name.database)) AND TABLE_NAME=\(SQLText.quoted(name.table))"
            guard try target.query("SELECT 1 FROM information_schema.STATISTICS WHERE \(isNamed) LIMIT 1").rows.isEmpty else { continue }
            // On average, a proof also reads half of the rows that are restored.
            let (enough, restored) = (Self.readsPerInsert * deleted.rows / deleted.transactions, deleted.rows / 2)
            if enough > restored {
                guard try !target.query("SELECT 1 FROM \(name.quoted) LIMIT \(enough - restored), 1").rows.isEmpty else { continue }
            }
            tables.insert(name)
        }
    }

    /// Whether the rows of an event are proved in the trial run.
    func covers(_ source: RowChanges.Source) -> Bool {
        !tables.isEmpty && source.plan.event.action == .delete && tables.contains(source.table.layout.name)
    }
}
