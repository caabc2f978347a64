import BinlogInput
import Common
import LogFormat

/// The cases in which a row's values allow an undoing, but the target's binlog speaks against it. `--repair --trust-values` passes them.
struct HistoryCheck {
    private let undo: UndoEngine
    private let plan: Plan
    private let summary: PlanSummary
    private let tables: TargetTables
    private let target: Target
    private let executed: Target.Executed

    /// Queries the target.
    init(_ undo: UndoEngine, _ plan: Plan, _ summary: PlanSummary, _ tables: TargetTables, on target: Target) throws(ToolError) {
        (self.undo, self.plan, self.summary, self.tables, self.target) = (undo, plan, summary, tables, target)
        executed = try target.executed()
    }

    /// The tables in which a change can be undone twice, or without having happened, and no key shows it.
    private var keyless: [TableName: TargetTable] { tables.tables.filter { !$0.value.hasKey } }

    /// Why `--repair` must not begin; one line for each cause.
    ///
    /// - Parameter names: Those of the plan.
    func obstaclesToRepair(_ names: TransactionNames) throws(ToolError) -> [String] {
        let way = "add --trust-values"
        if let name = plan.isForCopy && names.count > 0 ? names[UInt64(names.count)] : lacking(among: names) {
            return [unexecuted(name, way: way)]
        }
        // Only an UPDATE and an INSERT leave values that can be changed away and back.
        let statements = plan.laterStatements.filter { summary.statements[$0.key]?.isDisjoint(with: ["UPDATE", "DELETE"]) == false }
        return try statements.sorted { $0.key < $1.key }.map { name, statement in
            "a later statement without row images may have written the same values into \(name.quoted) as the selected transactions did: "
                + "\(statement); to repair all rows that still have the wrong values, even rows that this statement wrote, \(way)"
        } + reversals(way: way)
    }

    /// Why `--whole-rows` must not begin. It compares whole rows, which is enough for tables with a key.
    func obstaclesToApply() throws(ToolError) -> [String] {
        guard !keyless.isEmpty else { return [] }
        let way = "use --repair with --trust-values"
        if let name = lacking(among: try undo.names(in: plan)) { return [unexecuted(name, way: way)] }
        return try reversals(way: way) + rolledBackTables()
    }

    /// Finds the tables without a key in which rollback SQL has undone selected changes.
    private func rolledBackTables() throws(ToolError) -> [String] {
        guard let rollbacks = try ScriptRollbacks(undo, plan, keyless, on: target) else { return [] }
        var found: Set<TableName> = []
        let changes = RowChanges()
        let output = ChangeOutput(keyless, in: changes) { (change, _) throws(ToolError) in
            if try rollbacks.cancels(change, changes.images) { found.insert(change.table.layout.name) }
        }
        try undo.walk(plan, output)
        return found.sorted().map { name in
            "\(name.quoted) has no primary key, and rollback SQL has already undone selected changes to it: omit --whole-rows to undo "
                + "only the others"
        }
    }

    /// The first transaction that the target has certainly not executed.
    private func lacking(among names: TransactionNames) -> String? {
        stride(from: UInt64(names.count), to: 0, by: -1).first { executed.lacks(names[$0], mayBeCopy: plan.isForCopy) }.map { names[$0] }
    }

    private func unexecuted(_ name: String, way: String) -> String {
        "the binlog of \(target.name) does not show that the server executed \(name): run the command on the server that did, or "
            + "exclude the transaction with --exclude-gtid; if this server is a copy that contains the transaction's changes, \(way)"
    }

    /// Finds later transactions of other servers that have reversed a change in a table without a key. A run on a former primary leaves
    /// nothing else if the binlog filters have left out its record.
    private func reversals(way: String) throws(ToolError) -> [String] {
        guard !keyless.isEmpty, !plan.keptUnits.isEmpty else { return [] }
        // Applications often delete or correct a wrong row themselves. That is a reason for doubt only if the target has such filters, too.
        let isOfAllKinds = target.filtersProgress()
        var first = try FingerprintTable(capacity: summary.rowCount, in: undo.temporaryFolder)
        func key(_ change: RowChanges.Change, isReversed: Bool) -> Chain {
            let (before, after) = (change.before == nil ? nil : change.oldKey, change.after == nil ? nil : change.key)
            let (from, to) = isReversed ? (after, before) : (before, after)
            return Chain(low: (from?.low ?? 0) &* 3 &+ (to?.low ?? 0), high: (from?.high ?? 0) &* 3 &+ (to?.high ?? 0))
        }
        // The walk goes backwards, so the earliest of equal changes is the last one.
        try undo.walk(
            plan,
            ChangeOutput(keyless) { (change, _) throws(ToolError) in
                guard isOfAllKinds || change.after == nil else { return }
                _ = try first.update(key(change, isReversed: true)) { $0.order = change.source.place?.order ?? 0 }
            })
        var (unfiltered, kept) = (undo, plan)
        unfiltered.rows = RowFilter()
        kept.units = plan.keptUnits
        var found: [TableName: (first: UInt64, last: UInt64)] = [:]
        try unfiltered.walk(
            kept,
            ChangeOutput(keyless) { (change, _) throws(ToolError) in
                guard change.source.header.serverID != executed.serverID, let entry = try first.find(key(change, isReversed: false)),
                    entry.order < change.source.place?.order ?? 0
                else { return }
                let (name, number) = (change.table.layout.name, change.source.transaction)
                found[name] = (number, found[name]?.last ?? number)
            })
        guard !found.isEmpty else { return [] }
        let names = try unfiltered.names(in: kept)
        return found.sorted { $0.key < $1.key }.map { name, numbers in
            let gtids = names[numbers.first] + (numbers.first == numbers.last ? "" : " up to \(names[numbers.last])")
            return "\(name.quoted) has no primary key, and another server already reverted selected changes to it in \(gtids): if an "
                + "earlier flashback run reverted them, also select that run's transactions, so that nothing is undone twice; if the "
                + "application reverted them, \(way)"
        }
    }
}
