import BinlogInput
import Common
import Glibc
import Job
import Terminal

/// `--repair`: list the candidates, let the user choose, show the plan, and run it.
extension UndoJob {
    func repair(on server: Target) throws(ToolError) -> Outcome {
        let log = try RepairLog(of: self, on: server)
        try log.checkBeginning()
        var found = try log.examine(engine)
        try log.checkBeginning(of: found.plan)
        let (undo, verdict, isNamed) = (found.undo, found.verdict, engine.namesTransactions)
        let listedEnd = log.copy.map { (path: $0.files.last?.path ?? "", offset: $0.end) }
        try undo.checkSelection()
        guard verdict.threadAmbiguity == nil else { return refuse(verdict) }
        let walk = found.walk(undo.rows, repairSettings.columns)
        let repaired = isNamed ? [] : try UndoMemory.undoneTransactions(on: server)
        let candidates: Candidates
        do throws(ToolError) {
            candidates = try Candidates(blocked: Set(verdict.blockers.compactMap(\.gtid)), repaired: repaired, walk)
        } catch {
            // An obstacle may also prevent rows from being read.
            guard verdict.outcome != .reversible else { throw error }
            return refuse(verdict)
        }
        guard candidates.total.transactionCount > 0 else {
            guard verdict.outcome == .reversible else { return refuse(verdict) }
            logLine(verdict)
            if verdict.transactionCount > 0 { try repairSettings.columns.check(against: try undo.summary(found.plan).tables) }
            if verdict.transactionCount > 0, case let columns = repairSettings.columns.included, !columns.isEmpty {
                throw ToolError(
                    .usage, file: "--column", "no selected UPDATE changed \(Wording.list(columns)), so nothing was repaired")
            }
            throw ToolError(
                .usage, file: "--repair", "no row changes match the filters, so nothing was repaired",
                hint: "use an earlier --since, or fewer filters; times are in UTC without --time-zone, and it is now "
                    + CandidateText.time(UInt64(time(nil))))
        }
        dialogue.show(CandidateText.lines(candidates, now: UInt64(time(nil))))
        if !isNamed { dialogue.show(CandidateText.warnings(candidates)) }
        if !isNamed, !dialogue.isConfirmed { dialogue.show(RepairText.statements(verdict)) }

        var indices: Set<Int>?
        switch isNamed ? .all : try choose(among: candidates, undo) {
        case .nothing: throw RepairJob.declined
        case .all: break
        case .lines(let chosen): indices = chosen
        }
        try server.reconnectIfLost()
        let choice = try Choice(indices, of: candidates, walk)
        var (narrowed, command) = (engine, RepairCommandLine(arguments))
        if !isNamed || hasRelativeTimes { try select(choice, in: &narrowed, &command) }
        // With --yes, the filters have selected exactly these transactions, and their obstacles count.
        let isExamined = isNamed || dialogue.isConfirmed
        guard !isExamined || verdict.outcome == .reversible else { return refuse(verdict) }
        var scope = try RepairScope(choice, in: found, repairSettings, command, on: server, dialogue)
        if !found.plan.takesRunBack { try scope.settle() }
        let lastLines = try scope.lastLines(widening: RepairCommandLine(arguments))
        if !isExamined || scope.isWidened || scope.settings.columns.included != repairSettings.columns.included {
            // Other transactions that the user has named may have changes in the added tables.
            if isNamed, scope.isWidened { try select(choice, in: &narrowed, &scope.command) }
            narrowed.rows = scope.rows
            if !scope.settings.columns.included.isEmpty { narrowed.selectUpdates() }
            found = try log.examine(narrowed)
            if !choice.hasGTIDs { try check(choice, isAllOf: found, scope.settings.columns) }
        }
        guard found.verdict.outcome == .reversible else { return refuse(found.verdict) }
        logLine(found.verdict)
        let repair = try RepairJob(found.undo, found.plan, on: server, scope.settings, scope.command, logLine: logLine)
        guard repair.obstacles.isEmpty else { return refuse(repair.obstacles) }
        dialogue.show(scope.lines(fate: repair.fateOfInsertedRows))
        // A person who declines the plan needs the wider command, too.
        defer { dialogue.show(lastLines) }
        guard try repair.propose(in: dialogue) else { return .done }
        let counts = try repair.perform(in: dialogue)
        if let reason = repair.lateSchemaChange { return refuse(["\(reason): restart the schema change"], as: .conflicts) }
        let isGoingOn = lookAgain(for: choice, after: listedEnd, in: log)
        return counts.conflicts > 0 || isGoingOn ? .conflicts : .done
    }

    /// Says so if the job that has made the accident still writes.
    ///
    /// - Parameter listedEnd: The end of the log of which the list was made.
    /// - Returns: Whether such transactions are among those that the user has asked for.
    private func lookAgain(for choice: Choice, after listedEnd: (path: String, offset: UInt64)?, in log: RepairLog) -> Bool {
        let isOpen = !engine.namesTransactions && engine.transactions.until == nil
        guard let listedEnd, let last = choice.last, choice.hasSignature, isOpen || choice.tally.transactionCount > 1 else { return false }
        let start = isOpen ? listedEnd : (last.path, last.position + 1)
        var later = engine
        later.transactions = TransactionFilter(excluded: choice.gtids, since: last.time * 1_000_000)
        (later.positions, later.rows.threads, later.showsProgress) = (nil, [], false)
        var (count, time): (UInt64, UInt64) = (0, 0)
        do throws(ToolError) {
            let found = try log.examine(later, addsFiles: false)
            try found.walk(later.rows, repairSettings.columns)({ transaction in
                guard log.copy?.isPlace((transaction.path, transaction.position), atOrAfter: start) == true, choice.isLike(transaction)
                else { return }
                (count, time) = (count + 1, max(time, transaction.time))
            })
        } catch { logLine(.warning, "failed to check for newer transactions of the same kind: \(error)") }
        guard count > 0 else { return false }
        dialogue.show([
            "Not repaired: \(count.counting("later transaction")) of the same kind, the last one at \(CandidateText.time(time)) UTC.",
            "If a faulty job is still writing them, stop it, and then run the repair again with --since.",
        ])
        return isOpen
    }

    /// Asks which lines are meant, if there is somebody to ask.
    private func choose(among candidates: Candidates, _ undo: UndoEngine) throws(ToolError) -> ChoiceAnswer {
        let namesWriter = !engine.rows.threads.isEmpty || engine.startPosition > 0 && engine.stopPosition != nil
        let mayBeApplication = !namesWriter && !undo.rows.conditions.contains(where: \.isOutcome) && candidates.total.mayHaveSeveralThreads
        if dialogue.isConfirmed {
            guard mayBeApplication else { return .all }
            let options = candidates.total.hasUnknownThread ? "--gtid" : "--gtid or --thread"
            let value = undo.rows.conditions.isEmpty ? "" : "; or specify the wrong value with --became"
            throw ToolError(
                .usage, file: "--yes",
                "the filters select \(CandidateText.size(candidates.total)), so legitimate application writes may be undone, too",
                hint: "select the bad transactions with \(options)\(value); or use --repair without --yes, and choose from the list")
        }
        guard dialogue.canAsk else {
            guard !namesWriter, candidates.lines.count > 1 else { return .all }
            dialogue.show(["Plan for line 1 (to choose another line, use a terminal or more filters):"])
            return .lines([0])
        }
        let answer = ChoiceAnswer.ask(lineCount: candidates.lines.count, in: dialogue)
        if answer == .all, mayBeApplication {
            dialogue.show(["That is \(CandidateText.size(candidates.total)). They may include legitimate application writes."])
        }
        return answer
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

    /// - Throws: if positions select other transactions than the chosen ones, as for XA or in two files with one name.
    private func check(_ choice: Choice, isAllOf found: ExaminedLog, _ columns: ColumnChoice) throws(ToolError) {
        var count: UInt64 = 0
        try found.walk(found.undo.rows, columns)({ _ in count += 1 })
        guard count != choice.tally.transactionCount, found.verdict.outcome == .reversible else { return }
        throw ToolError(
            .usage, file: "--repair", "these transactions have no GTIDs, and their binlog positions do not identify them uniquely",
            hint: "select them with --since and --until, --thread or --became, and add --yes")
    }

    private func refuse(_ verdict: Verdict) -> Outcome {
        logLine(verdict)
        if verdict.outcome == .irreversible { logLine(.error, RepairText.refusal(verdict)) }
        return Outcome(verdict.outcome)
    }
}
