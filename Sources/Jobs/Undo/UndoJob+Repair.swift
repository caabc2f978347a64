import BinlogInput
import Common
import Glibc
import Job
import Terminal

/// `--repair`: list the candidates, choose among them, plan the repair, and run it.
extension UndoJob {
    func repair(on server: Target) throws(ToolError) -> Outcome {
        let log = try RepairLog(of: self, on: server)

        let list = try list(log, on: server)
        guard let candidates = list.candidates else { return refuse(list.log.verdict) }

        guard let selection = try choose(among: candidates, in: list.log, on: server) else { return refuse(list.log.verdict) }

        switch try plan(selection, listedIn: list.log, log, on: server) {
        case .refused(let outcome): return outcome
        case .ready(let repair): return try run(repair, of: selection, listedUpTo: list.end, in: log)
        }
    }

    // MARK: - List

    /// The transactions that the filters select.
    private struct RepairList {
        let log: ExaminedLog
        /// Nil if the log has an obstacle that leaves nothing to choose from.
        let candidates: Candidates?
        /// Where the server's binlog ended; nil for other inputs.
        let end: (path: String, offset: UInt64)?
    }

    /// Examines the inputs, and prints the list.
    ///
    /// - Throws: `usage` if the filters select nothing.
    private func list(_ log: RepairLog, on server: Target) throws(ToolError) -> RepairList {
        let found = try log.examine(engine)
        try found.undo.checkSelection()
        let candidates = try candidates(in: found, on: server)
        if let candidates {
            dialogue.show(CandidateText.lines(candidates, now: UInt64(time(nil))))
            if !engine.namesTransactions { dialogue.show(CandidateText.warnings(candidates) + RepairText.statements(found.verdict)) }
        }
        return RepairList(log: found, candidates: candidates, end: log.copy.map { ($0.files.last?.path ?? "", $0.end) })
    }

    /// - Returns: Nil if an obstacle hides them.
    private func candidates(in found: ExaminedLog, on server: Target) throws(ToolError) -> Candidates? {
        let verdict = found.verdict
        guard verdict.threadAmbiguity == nil else { return nil }
        let repaired = engine.namesTransactions ? [] : try UndoMemory.undoneTransactions(on: server)
        do throws(ToolError) {
            let walk = found.walk(found.undo.rows, repairSettings.columns)
            let candidates = try Candidates(blocked: Set(verdict.blockers.compactMap(\.gtid)), repaired: repaired, walk)
            if candidates.total.transactionCount > 0 { return candidates }
        } catch {
            // An obstacle may also prevent rows from being read.
            guard verdict.outcome != .reversible else { throw error }
        }
        guard verdict.outcome == .reversible else { return nil }
        logLine(verdict)
        throw try emptySelection(in: found)
    }

    /// The error if no row change is selected.
    private func emptySelection(in found: ExaminedLog) throws(ToolError) -> ToolError {
        if found.verdict.transactionCount > 0 {
            try repairSettings.columns.check(against: try found.undo.summary(found.plan).tables)
            if case let columns = repairSettings.columns.included, !columns.isEmpty {
                return ToolError(.usage, file: "--column", "no selected UPDATE changed \(Wording.list(columns)), so nothing was repaired")
            }
        }
        return ToolError(
            .usage, file: "--repair", "no row changes match the filters, so nothing was repaired",
            hint: "use an earlier --since, or fewer filters; it is now \(CandidateText.time(UInt64(time(nil)))) UTC")
    }

    // MARK: - Plan

    private enum RepairPlan {
        case ready(RepairJob)
        /// The reasons were printed.
        case refused(Outcome)
    }

    /// Examines the selection if it differs from the list, and asks the server about its tables. It changes nothing.
    private func plan(
        _ selection: RepairSelection, listedIn listed: ExaminedLog, _ log: RepairLog, on server: Target
    ) throws(ToolError) -> RepairPlan {
        let scope = selection.scope
        var found = listed
        if let engine = selection.engine {
            found = try log.examine(engine)
            if !selection.choice.hasGTIDs { try check(selection.choice, isAllOf: found, scope.settings.columns) }
        }
        guard found.verdict.outcome == .reversible else { return .refused(refuse(found.verdict)) }
        logLine(found.verdict)
        let repair = try RepairJob(found.undo, found.plan, on: server, scope.settings, scope.command, logLine: logLine)
        guard repair.obstacles.isEmpty else { return .refused(refuse(repair.obstacles)) }
        dialogue.show(scope.lines(fate: repair.fateOfInsertedRows))
        return .ready(repair)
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

    // MARK: - Run

    /// Shows what becomes of the rows, and repairs them if the user agrees.
    private func run(
        _ repair: RepairJob, of selection: RepairSelection, listedUpTo end: (path: String, offset: UInt64)?, in log: RepairLog
    ) throws(ToolError) -> Outcome {
        // A person who declines the plan needs the wider command, too.
        defer { dialogue.show(selection.lastLines) }
        guard try repair.propose(in: dialogue) else { return .done }
        let counts = try repair.perform(in: dialogue)
        if let reason = repair.lateSchemaChange { return refuse(["\(reason): restart the schema change"], as: .conflicts) }
        let mayGoOn = lookAgain(for: selection.choice, after: end, in: log)
        return counts.conflicts > 0 || mayGoOn ? .conflicts : .done
    }

    /// Says so if the job that has made the accident still writes.
    ///
    /// - Parameter listedEnd: The end of the log of which the list was made.
    /// - Returns: Whether such transactions may be among those that the user has asked for.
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
        } catch {
            logLine(.error, "failed to check for newer transactions of the same kind: \(error); run the repair again with --since")
            return isOpen
        }
        guard count > 0 else { return false }
        dialogue.show([
            "Not repaired: \(count.counting("later transaction")) of the same kind, the last one at \(CandidateText.time(time)) UTC.",
            "If a faulty job is still writing them, stop it, and then run the repair again with --since.",
        ])
        return isOpen
    }

    private func refuse(_ verdict: Verdict) -> Outcome {
        logLine(verdict)
        if verdict.outcome == .irreversible { logLine(.error, RepairText.refusal(verdict)) }
        return Outcome(verdict.outcome)
    }
}
