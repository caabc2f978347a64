import BinlogInput
import Common
import Job
import Terminal

/// What a repair undoes, after all questions are answered.
struct RepairSelection {
    let choice: Choice
    let scope: RepairScope
    /// Selects exactly these changes; nil if the user's filters do.
    let engine: UndoEngine?
    /// See ``RepairScope/lastLines(widening:)``.
    let lastLines: [String]
}

/// The second step of a repair: which transactions are undone, and which of their changes.
///
/// A person answers each open question. If ``Dialogue/offersChoices`` is false, an open question is an error instead.
extension UndoJob {
    /// - Returns: Nil if the filters select exactly these transactions, and one of them cannot be undone.
    func choose(among candidates: Candidates, in listed: ExaminedLog, on server: Target) throws(ToolError) -> RepairSelection? {
        let isNamed = engine.namesTransactions
        let lines = isNamed ? nil : try chooseLines(among: candidates, in: listed)
        try server.reconnectIfLost()
        let choice = try Choice(lines, of: candidates, listed.walk(listed.undo.rows, repairSettings.columns))
        var (narrowed, command) = (engine, RepairCommandLine(arguments))
        if !isNamed || hasRelativeTimes { try select(choice, in: &narrowed, &command) }
        // Unless a person has chosen from the list, the filters have selected exactly these transactions, and their obstacles count.
        let isExamined = isNamed || !dialogue.offersChoices
        guard !isExamined || listed.verdict.outcome == .reversible else { return nil }

        var scope = try RepairScope(choice, in: listed, repairSettings, command, on: server, dialogue)
        if !listed.plan.takesRunBack { try scope.settle() }
        let lastLines = try scope.lastLines(widening: RepairCommandLine(arguments))
        guard !isExamined || scope.isWidened || scope.settings.columns.included != repairSettings.columns.included else {
            return RepairSelection(choice: choice, scope: scope, engine: nil, lastLines: lastLines)
        }
        // Other transactions that the user has named may have changes in the added tables.
        if isNamed, scope.isWidened { try select(choice, in: &narrowed, &scope.command) }
        narrowed.rows = scope.rows
        if !scope.settings.columns.included.isEmpty { narrowed.selectUpdates() }
        return RepairSelection(choice: choice, scope: scope, engine: narrowed, lastLines: lastLines)
    }

    /// For `--whole-rows` and for output, which offer no choices.
    ///
    /// - Throws: `usage` if the filters select only a part of a transaction, unless the user has said that the rest stays.
    func checkTransactionsAreWhole(in log: ExaminedLog, on server: Target?) throws(ToolError) {
        guard !repairSettings.excludesRest, log.undo.rows.cutsTransactions, log.plan.maySplitTransactions, !log.plan.takesRunBack else {
            return
        }
        // All transactions are chosen, so they need no list.
        let choice = try Choice(nil, of: try Candidates(blocked: []) { _ in }, log.walk(log.undo.rows, ColumnChoice()))
        try RepairScope(choice, in: log, repairSettings, RepairCommandLine(arguments), on: server, dialogue).checkIsWhole()
    }

    /// - Returns: Places in the list; nil for all transactions.
    private func chooseLines(among candidates: Candidates, in listed: ExaminedLog) throws(ToolError) -> Set<Int>? {
        let namesWriter = !engine.rows.threads.isEmpty || engine.startPosition > 0 && engine.stopPosition != nil
        let namesValue = listed.undo.rows.conditions.contains(where: \.isOutcome)
        let mayBeApplication = !namesWriter && !namesValue && candidates.total.mayHaveSeveralThreads
        guard dialogue.offersChoices else {
            guard mayBeApplication else { return nil }
            throw try severalWriters(among: candidates, in: listed)
        }
        switch ChoiceAnswer.ask(lineCount: candidates.lines.count, in: dialogue) {
        case .nothing: throw RepairJob.declined
        case .lines(let chosen): return chosen
        case .all:
            if mayBeApplication {
                dialogue.show(["That is \(CandidateText.size(candidates.total)). They may include legitimate application writes."])
            }
            return nil
        }
    }

    /// Prints the command for the first line, and returns the error if nobody can choose among the changes of several connections.
    private func severalWriters(among candidates: Candidates, in listed: ExaminedLog) throws(ToolError) -> ToolError {
        let first = try Choice([0], of: candidates, listed.walk(listed.undo.rows, repairSettings.columns))
        var command = RepairCommandLine(arguments)
        command.select(try first.options(temporaryFolder: engine.temporaryFolder) + ["--dry-run"])
        dialogue.show(["To see the plan for line 1:", "    " + command.askingText])
        let options = candidates.total.hasUnknownThread ? "--gtid" : "--gtid or --thread"
        let value = listed.undo.rows.conditions.isEmpty ? "" : "; or specify the wrong value with --became"
        return ToolError(
            .usage, file: "--repair",
            "the filters select \(CandidateText.size(candidates.total)), so legitimate application writes may be undone, too",
            hint: "select the bad transactions with \(options)\(value); or choose from the list on a terminal, without --yes")
    }

    /// Makes the work and the command select the chosen transactions.
    private func select(_ choice: Choice, in undo: inout UndoEngine, _ command: inout RepairCommandLine) throws(ToolError) {
        // Standard input has no name for its positions, so a selection that stands is kept.
        guard choice.hasGTIDs || !dialogue.isConfirmed else {
            if hasRelativeTimes { command.replaceTimes(with: undo.absoluteTimeArguments) }
            return
        }
        (undo.transactions, undo.startPosition, undo.stopPosition) = (TransactionFilter(), 0, nil)
        undo.positions = choice.hasGTIDs ? nil : choice.positions
        if choice.hasGTIDs { (undo.transactions.included, undo.transactions.includedMariaDB) = (choice.gtids, choice.mariaDBGTIDs) }
        command.select(try choice.options(temporaryFolder: engine.temporaryFolder))
    }
}
