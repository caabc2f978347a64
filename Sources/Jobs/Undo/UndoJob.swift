import BinlogInput
import Common
import Job
import MySQLClient
import Terminal

/// Undoes the row changes of a binlog: all that `flashback` does after it has read its command line.
///
///     var job = UndoJob(UndoEngine(.apply), inputs: ["binlog.000012"], dialogue: Dialogue(tool: "flashback"))
///     job.target = TargetSettings(url: "mysql://admin@db1")
///     let outcome = try job.run()
///
/// `Plan` finds what is to be undone, and `Reversal` reads it backwards. `Output`, `Apply`, `Repair`, `Verify` and `Rewind` do the work of
/// the modes.
package struct UndoJob {
    /// How the job has ended. It has printed the reasons.
    package enum Outcome: Hashable, Sendable {
        case done
        case irreversible
        /// The definitions of tables are needed to decide.
        case undecidable
        /// A repair has left some rows for the user's decision, or the damage goes on.
        case conflicts

        init(_ outcome: Verdict.Outcome) { self = outcome == .reversible ? .done : outcome == .irreversible ? .irreversible : .undecidable }
    }

    /// A refusal shows so many places for one reason. `--check` lists all.
    private static let maxRepeatedReasons = 3
    /// A client waits for each UPDATE of rollback SQL. So many take minutes across a network.
    private static let minSlowUpdates: UInt64 = 100_000

    package var engine: UndoEngine
    /// Files, folders and URLs. A repair without inputs reads its target.
    let inputs: [String]
    /// It must be set exactly if the mode has a target.
    package var target: TargetSettings?
    package var repairSettings = RepairSettings()
    /// Where a repair reads the log, in the place of its inputs; nil without `--cluster`.
    package var clusterLog: ClusterLog?
    /// The file for SQL or a binlog; nil for stdout.
    package var outputFile: String?
    /// Whether ``UndoMode/check`` prints JSON.
    package var printsJSON = false
    /// The dump or server with the tables of today, and that with the tables at the beginning of the inputs.
    package var schema: String?
    package var oldSchema: String?
    /// Whether a table of ``oldSchema`` is also used if it equals that of today.
    package var trustsOldSchema = false
    /// For `--not-in`: asks for the transactions that are kept. All others must be the last ones of the binlog.
    package var keptTransactions: (() throws(ToolError) -> (gtids: GTIDSet, warnings: [String]))?
    /// The command line without the program's name. A repair prints it in the form that continues the run.
    package var arguments: [String] = []
    /// Whether the times in ``arguments`` mean other times later.
    package var hasRelativeTimes = false
    let dialogue: Dialogue

    var mode: UndoMode { engine.mode }

    package init(_ engine: UndoEngine, inputs: [String], dialogue: Dialogue) {
        self.dialogue = dialogue
        self.engine = engine
        self.inputs = inputs
    }

    /// Does the work of the mode.
    ///
    /// - Throws: if an input or the target cannot be used, or the user declines; `conflict` if rows are not as expected, except in a repair.
    package func run() throws(ToolError) -> Outcome {
        guard let target else { return try run(on: nil) }
        if mode.isRewind { return try rewind(target) }
        let server = try connect(to: target, isLogged: target.isLogged)
        do throws(ToolError) { if mode.changesRows, target.isLogged { try server.checkIsPrimary() } } catch {
            // A replica is a good place for a preview.
            guard dialogue.isDryRun else { throw error }
            logLine(.warning, "without --dry-run, the command would be refused: \(error.reason)")
        }
        return mode == .repair ? try repair(on: server) : try run(on: server)
    }

    private func connect(to target: TargetSettings, isLogged: Bool) throws(ToolError) -> Target {
        try Target(
            target.url, uuid: target.uuid, issuer: target.issuer, passwordFile: engine.passwordFile, isLogged: isLogged,
            writerZone: engine.writerZone
        ) {
            logLine(.warning, $0)
        }
    }

    /// The work with the definitions of tables, for one examination of the inputs.
    ///
    /// - Parameter tables: Those that are needed; nil for all.
    func prepared(_ undo: UndoEngine, for server: Target?, tables: Set<TableName>? = nil) throws(ToolError) -> UndoEngine {
        var undo = undo
        (undo.server, undo.targetLogin) = (server, server?.credentials)
        undo.schema = try server?.schema(of: tables, undo.rewrite) { [logLevel = dialogue.logLevel] in
            LogLevel.warning.logLine($0, tool: "flashback", threshold: logLevel)
        }
        if let server, mode.isOnline { undo.rememberedRuns = try RunProgress.remembered(on: server) }
        if let schema { undo.schema = try read(schema: schema, undo.rewrite) }
        if let oldSchema { undo.schema?.former = try read(schema: oldSchema, undo.rewrite) }
        undo.schema?.trustsFormer = trustsOldSchema
        return undo
    }

    /// Checks, writes, applies or verifies.
    private func run(on server: Target?) throws(ToolError) -> Outcome {
        var undo = engine
        if let server, mode == .apply { undo.runs = try RunProgress.all(on: server) }
        if let kept = try keptTransactions?() {
            undo.transactions.excluded = kept.gtids
            undo.mustBeTail = true
            undo.warnings += kept.warnings
        }
        undo = try prepared(undo, for: server)
        // Obstacles to SQL output, such as triggers, do not prevent a comparison.
        if mode.comparesRows { undo.output = .binlog }
        let (plan, examined) = try undo.examine(inputs)
        var verdict = examined
        // A statement that cannot be undone may be the only change of a table.
        if verdict.outcome == .reversible { try undo.checkSelection() }
        if verdict.outcome == .reversible, server == nil, !undo.isPlain {
            do throws(ToolError) {
                try checkTransactionsAreWhole(in: ExaminedLog(undo: undo, plan: plan, verdict: verdict), on: nil)
            } catch {
                // A check writes nothing, and its caller expects a verdict.
                guard mode == .check, error.code == .usage else { throw error }
                verdict.warn(error.reason + (error.hint.map { "; \($0)" } ?? ""))
            }
        }
        logLine(verdict)
        if mode != .check, let advice = VerdictText.advice(verdict, isOfErrant: undo.mustBeTail) { logLine(.error, advice) }
        guard verdict.outcome == .reversible else { return Outcome(verdict.outcome) }
        guard let server else {
            if mode == .write { try write(plan, undo, transactionCount: verdict.transactionCount) }
            return .done
        }
        return mode == .apply
            ? try apply(ExaminedLog(undo: undo, plan: plan, verdict: verdict), on: server) : try verify(plan, undo, on: server)
    }

    private func write(_ plan: Plan, _ undo: UndoEngine, transactionCount: UInt64) throws(ToolError) {
        if let count = plan.survey?.updatedRowCount, count >= Self.minSlowUpdates {
            logLine(.notice, "the SQL has one UPDATE for each of \(count.counting("row")); --repair changes them much faster")
        }
        guard dialogue.isDryRun else { return try undo.write(plan, to: outputFile) }
        if let outputFile {
            // It is removed at once, because it is not finished.
            _ = try OutputFile(path: outputFile, mode: OutputFile.mode(replacing: outputFile, inputs: plan.inputs.map(\.path)))
        }
        // Stdout stays empty, because it may be piped into a client.
        try announce(plan, undo)
        logLine(.notice, "\(transactionCount.counting("transaction")) can be undone; nothing was written")
    }

    private func apply(_ log: ExaminedLog, on server: Target) throws(ToolError) -> Outcome {
        let (plan, undo) = (log.plan, log.undo)
        try announce(plan, undo)
        let job = try ApplyJob(undo, plan, on: server, isDryRun: dialogue.isDryRun, logLine: logLine)
        guard job.obstacles.isEmpty else { return refuse(job.obstacles) }
        try checkTransactionsAreWhole(in: log, on: server)
        guard try job.propose(in: dialogue) else { return .done }
        try job.perform(in: dialogue)
        guard let change = plan.laterChange else { return .done }
        return refuse(
            ["changes made after this run started were not undone (first: \(change)); run the command again to undo them"], as: .conflicts)
    }

    private func verify(_ plan: Plan, _ undo: UndoEngine, on server: Target) throws(ToolError) -> Outcome {
        let (obstacles, isUndecided) = try undo.verify(plan, on: server, report: { print($0.onOneLine) }, logLine: logLine)
        return obstacles.isEmpty ? .done : refuse(obstacles, as: isUndecided ? .undecidable : .irreversible)
    }

    /// Prints how many rows of which tables are selected.
    private func announce(_ plan: Plan, _ undo: UndoEngine) throws(ToolError) {
        var counts: [TableName: UInt64] = [:]
        try undo.walk(plan, CandidateOutput { for change in $0.changes { counts[change.kind.table, default: 0] += change.rowCount } })
        let tables = counts.sorted { ($1.value, $0.key) < ($0.value, $1.key) }.map { "\($0.value.counting("row")) of \($0.key.quoted)" }
        if !tables.isEmpty { logLine(.notice, "changes to undo: \(tables.joined(separator: ", "))") }
    }

    private func read(schema source: String, _ rewrite: DatabaseRewrite) throws(ToolError) -> SchemaStore {
        try SchemaStore(source, passwordFile: engine.passwordFile, tool: "flashback", rewrite: rewrite) {
            [logLevel = dialogue.logLevel] line in
            LogLevel.warning.logLine(line.onOneLine, tool: "flashback", threshold: logLevel)
        }
    }

    private func rewind(_ target: TargetSettings) throws(ToolError) -> Outcome {
        let rewind = try RewindJob(engine, inputs: inputs, logLine: logLine) { (isLogged) throws(ToolError) in
            let server = try connect(to: target, isLogged: isLogged)
            if let id = target.nodeSession { try server.checkSession(id) }
            return server
        }
        if try rewind.propose(in: dialogue) { try rewind.perform(in: dialogue) }
        guard let refusal = rewind.refusal else { return .done }
        if target.nodeSession != nil { writeToStandardError(refusal.record + "\n") }
        logLine(.error, refusal.text)
        return .irreversible
    }

    /// Prints the obstacles, and returns the outcome.
    func refuse(_ obstacles: [String], as outcome: Outcome = .irreversible) -> Outcome {
        for line in obstacles { logLine(.error, line) }
        return outcome
    }

    func logLine(_ verdict: Verdict) {
        if mode == .check { return print(printsJSON ? VerdictText.json(verdict) : VerdictText.text(verdict)) }
        for warning in verdict.warnings { logLine(.warning, warning) }
        for line in VerdictText.lines(verdict, maxRepeats: Self.maxRepeatedReasons) { logLine(.error, line) }
    }

    /// Writes a line to stderr, if the log level allows it. Errors are always written.
    package func logLine(_ level: LogLevel, _ line: String) {
        level.logLine(line, tool: "flashback", threshold: level == .error ? .error : dialogue.logLevel)
    }
}
