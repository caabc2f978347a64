import BinlogInput
import Common
import Glibc
import Job
import MySQLWire
import Terminal

/// `--repair`: list the candidates, let the user choose, show the plan, and run it.
extension UndoJob {
    func repair(on server: Target) throws(ToolError) -> Outcome {
        var command = RepairCommandLine(arguments)
        var undo = try prepared(engine, for: server)
        var (plan, verdict) = try undo.examine(inputs.isEmpty ? [server.name] : inputs)
        try undo.checkSelection()
        guard verdict.threadAmbiguity == nil else { return refuse(verdict) }
        let walk: Candidates.Walk = { [undo, plan] (take) throws(ToolError) in try undo.walk(plan, CandidateOutput(take: take)) }
        let candidates: Candidates
        do throws(ToolError) { candidates = try Candidates(blocked: Set(verdict.blockers.compactMap(\.gtid)), walk) } catch {
            // An obstacle may also prevent rows from being read.
            guard verdict.outcome != .reversible else { throw error }
            return refuse(verdict)
        }
        guard candidates.total.transactionCount > 0 else {
            guard verdict.outcome == .reversible else { return refuse(verdict) }
            logLine(verdict)
            throw ToolError(
                .usage, file: "--repair", "no row change is selected, so nothing was repaired",
                hint: "use an earlier --since, or fewer filters; times are in UTC without --time-zone, and it is now "
                    + CandidateText.time(UInt64(time(nil))))
        }
        dialogue.show(CandidateText.lines(candidates, now: UInt64(time(nil))))
        let isNamed = engine.namesGTIDs
        if !isNamed { dialogue.show(CandidateText.warnings(candidates)) }
        if !isNamed, !dialogue.isConfirmed { dialogue.show(RepairText.statements(verdict)) }

        var indices: Set<Int>?
        switch isNamed ? .all : try choose(among: candidates, undo) {
        case .nothing: throw RepairJob.declined
        case .all: break
        case .lines(let chosen): indices = chosen
        }
        if !isNamed || hasRelativeTimes {
            let choice = try Choice(indices, of: candidates, walk)
            // With --yes, the filters have selected exactly these transactions, and their obstacles count.
            let isExamined = isNamed || dialogue.isConfirmed
            var narrowed = engine
            let inputs = try select(choice, in: &narrowed, &command, on: server)
            if !isExamined {
                undo = try prepared(narrowed, for: server)
                (plan, verdict) = try undo.examine(inputs)
                if !choice.hasGTIDs { try check(choice, isAllOf: plan, undo) }
            }
        }
        guard verdict.outcome == .reversible else { return refuse(verdict) }
        logLine(verdict)
        return try run(undo, plan, on: server, command)
    }

    /// Asks which lines are meant, if there is somebody to ask.
    private func choose(among candidates: Candidates, _ undo: UndoEngine) throws(ToolError) -> ChoiceAnswer {
        let namesWriter = !engine.rows.threads.isEmpty || engine.startPosition > 0 && engine.stopPosition != nil
        let mayBeApplication = !namesWriter && undo.rows.conditions.allSatisfy(\.isChange) && candidates.total.mayHaveSeveralThreads
        if dialogue.isConfirmed {
            guard mayBeApplication else { return .all }
            let options = candidates.total.hasUnknownThread ? "--gtid" : "--gtid or --thread"
            throw ToolError(
                .usage, file: "--yes",
                "the filters select \(CandidateText.size(candidates.total)), so the application's right writes may be undone, too",
                hint: "name the accident with \(options); or use --repair without --yes, and choose from the list")
        }
        guard dialogue.canAsk else {
            guard !namesWriter, candidates.lines.count > 1 else { return .all }
            dialogue.show(["The plan for line 1 (to choose another line, use a terminal or more filters):"])
            return .lines([0])
        }
        let answer = ChoiceAnswer.ask(lineCount: candidates.lines.count, in: dialogue)
        if answer == .all, mayBeApplication {
            dialogue.show(["That is \(CandidateText.size(candidates.total)). The application's right writes may be among them."])
        }
        return answer
    }

    /// Makes the work and the command select the chosen transactions.
    ///
    /// - Returns: The inputs that have them.
    private func select(
        _ choice: Choice, in undo: inout UndoEngine, _ command: inout RepairCommandLine, on server: Target
    ) throws(ToolError) -> [String] {
        let inputs = inputs.isEmpty ? [server.name] : inputs
        guard !choice.hasGTIDs, let (path, start, stop) = choice.positions else {
            undo.transactions = TransactionFilter(included: choice.gtids)
            undo.transactions.includedMariaDB = choice.mariaDBGTIDs
            (undo.startPosition, undo.stopPosition) = (0, nil)
            command.select(["--gtid", try RepairCommandLine.value(ofGTIDs: choice.gtidText, temporaryFolder: engine.temporaryFolder)])
            return inputs
        }
        // Positions cannot say everything that filters can, so a selection that stands is kept.
        guard !dialogue.isConfirmed else {
            if hasRelativeTimes { command.replaceTimes(with: undo.absoluteTimeArguments) }
            return inputs
        }
        guard oldSchema == nil || path == inputs.first else {
            throw ToolError(
                .usage, file: "--old-schema",
                "it describes the beginning of the inputs, but these transactions have no GTIDs, and are in \(path)",
                hint: "select them with --thread, --where or times, and add --yes")
        }
        let input = ServerInput.argument(forFile: path, of: inputs)
        undo.transactions = TransactionFilter()
        (undo.startPosition, undo.stopPosition) = (start, stop)
        let threads = undo.rows.threads.isEmpty ? choice.threads.sorted() : []
        undo.rows.threads.formUnion(threads)
        command.select(
            ["--start-position", "\(start)", "--stop-position", "\(stop)"] + threads.flatMap { ["--thread", "\($0)"] } + [input],
            removing: self.inputs)
        return [input]
    }

    /// - Throws: if positions select other transactions than the chosen ones.
    private func check(_ choice: Choice, isAllOf plan: Plan, _ undo: UndoEngine) throws(ToolError) {
        var tally = Candidates.Tally()
        try undo.walk(plan, CandidateOutput { tally.add($0) })
        guard choice.spansInputs || (tally.transactionCount, tally.rowCount) != (choice.tally.transactionCount, choice.tally.rowCount)
        else { return }
        throw ToolError(
            .usage, file: "--repair", "these transactions have no GTIDs, and other transactions or the end of a file are between them",
            hint: "choose one line at a time, the latest first; or select them with --thread or --where, and add --yes")
    }

    /// Shows the plan, asks, and repairs.
    private func run(_ undo: UndoEngine, _ plan: Plan, on server: Target, _ command: RepairCommandLine) throws(ToolError) -> Outcome {
        let repair = try RepairJob(undo, plan, on: server, repairSettings, command, logLine: logLine)
        guard repair.obstacles.isEmpty else { return refuse(repair.obstacles) }
        guard try repair.propose(in: dialogue) else { return .done }
        return try repair.perform(in: dialogue).conflicts > 0 ? .conflicts : .done
    }

    private func refuse(_ verdict: Verdict) -> Outcome {
        logLine(verdict)
        if verdict.outcome == .irreversible { logLine(.error, RepairText.refusal(verdict)) }
        return Outcome(verdict.outcome)
    }
}
