import BinlogInput
import Common
import Glibc
import MySQLClient
import Terminal

/// The two passes over the inputs.
extension UndoEngine {
    /// Finds out what is to be undone, and whether that is possible.
    ///
    /// With a ``server``, the planner also gets all that this server has executed after the inputs, as transactions that are kept.
    func examine(_ inputs: [String]) throws(ToolError) -> (plan: Plan, verdict: Verdict) {
        // --old-schema and --start-position refer to the first file.
        guard inputs.count == 1, schema?.former == nil, startPosition == 0, stopPosition == nil,
            var input = try ServerInput(inputs[0], for: self)
        else {
            var engine = self
            engine.siftsDefinitions = schema == nil && !mode.hasTarget && rewrite.isEmpty && inputs.allSatisfy(InputKind.isReadableTwice)
            var found = try engine.examine(inputs, credentials: nil)
            let unlogged = try unloggedStatements(for: found.verdict)
            // Standard input and pipes cannot be read again.
            if !unlogged.isEmpty, inputs.allSatisfy({ InputKind.isReadableTwice($0) || InputKind(of: $0) == .server }) {
                found = try examine(inputs, credentials: nil, assuming: unlogged.map(\.text))
                try checkDefaults(of: unlogged, found.plan, &found.verdict)
            }
            return (found.plan, found.verdict)
        }
        while true {
            var found = try examine([input.argument], credentials: input.credentials)
            if found.needsEarlierFiles, input.addEarlierFiles() { continue }
            if found.needsEarlierFiles, let advice = input.advice { found.verdict.warn(advice) }
            return (found.plan, found.verdict)
        }
    }

    /// - Parameters:
    ///   - credentials: the login for an input that is a server; nil to look for it.
    ///   - unlogged: statements that the server has executed last, and that are in no binlog.
    ///   - checksInputs: whether inputs that lack a part of the selection are refused. A rewind never refuses them.
    /// - Returns: also whether the files before the inputs might change the result.
    func examine(
        _ inputs: [String], credentials: Credentials?, assuming unlogged: [String] = [], checksInputs: Bool = true
    ) throws(ToolError) -> (plan: Plan, verdict: Verdict, needsEarlierFiles: Bool) {
        // Some obstacles are found only when rows are reversed. So this is done once without an output, by threads that follow the
        // preflight.
        let findings = Findings()
        let queue = WorkQueue()
        func examineWithoutSieve() throws(ToolError) -> (plan: Plan, verdict: Verdict, needsEarlierFiles: Bool) {
            var engine = self
            engine.siftsDefinitions = false
            return try engine.examine(inputs, credentials: credentials, assuming: unlogged, checksInputs: checksInputs)
        }
        var preflight = Preflight(self, hand: queue.add)
        preflight.planner.runs = begunRuns
        for warning in warnings { preflight.planner.verdict.warn(warning) }
        var inputOptions = InputOptions(tool: "flashback")
        inputOptions.passwordFile = passwordFile(for: inputs)
        // The user is asked only once for the password of the server that is both input and target.
        let readsTarget = targetLogin.map { login in inputs.allSatisfy { ServerInput.reads($0, from: login.url) } } ?? false
        inputOptions.credentials = readsTarget ? targetLogin : credentials
        inputOptions.archives = archives
        inputOptions.selection = transactions
        // Changes that are kept matter, too.
        inputOptions.readsAll = true
        inputOptions.needsExactLog = true
        inputOptions.logLine = logLine
        let files = SeekableInputs(inputOptions, temporaryFolder: temporaryFolder, serverCopy: serverCopy?.copy)
        if let schema {
            preflight.later = try followDefinitions(in: inputs, files, schema)
            for statement in unlogged {
                schema.assume(statement)
                preflight.planner.verdict.warn(
                    "no binlog contains the DDL between --old-schema and the current table; assuming: \(statement)")
            }
        } else if !rows.conditions.isEmpty {
            // The threads select rows while the preflight is still reading. All passes must select the same rows, by the same names.
            let firstMeter = definitionMeter(of: InputKind.byteCount(of: inputs, archives))
            defer { firstMeter?.end() }
            files.meter = firstMeter
            let sources = try files.definitionSources(of: inputs)
            preflight.planner.readDefinitions(in: sources, meter: firstMeter)
        }
        if preflight.planner.definitions.lacksStatements { return try examineWithoutSieve() }
        let rules = RowExamination.Rules(
            isForSQL: output == .sql, hasRowEvents: mode.changesRows, schema: schema, ignoresCascades: ignoresCascades,
            addedKeys: addedKeys, usesDefaults: usesDefaults)
        let threads = Threads(threadCount, on: queue, options(preflight.planner.plan)) { [isGuarded] in
            Examination(findings, queue, rules, surveys: isGuarded)
        }
        let meter = showsProgress ? ProgressMeter("flashback: reading", of: InputKind.byteCount(of: inputs, archives)) : nil
        defer { meter?.end() }
        preflight.meter = meter
        files.meter = meter
        do throws(ToolError) {
            for (place, input) in inputs.enumerated() {
                let stop = place == inputs.count - 1 ? stopPosition : nil
                try preflight.read(input, from: place == 0 ? startPosition : 0, to: stop, files)
                try preflight.readFollowing(before: inputs.dropFirst(place + 1).first, files)
            }
            try preflight.readLater()
            try preflight.end()
            rows.sightings.take(existing: (schema?.definitions ?? preflight.planner.definitions).namedTables, of: rows)
            try preflight.checkGaps(refusing: checksInputs && !mode.isRewind)
            if checksInputs { try preflight.checkIsFound() }
            try checkNames(undone: preflight.planner.undone)
        } catch {
            threads.stop()
            throw error
        }
        if preflight.planner.definitions.lacksStatements {
            threads.stop()
            meter?.end()
            return try examineWithoutSieve()
        }
        // A repair reads its inputs several times, and the notice would interrupt its questions.
        if mode != .repair { files.reportCopies() }
        var plan = preflight.planner.plan
        plan.isForCopy = preflight.later.isOfCopy
        plan.laterTables.formUnion(serverCopy?.copy.laterTables ?? [])
        let laterPaths = Set(preflight.later.copy?.files.map(\.path) ?? [])
        plan.inputs.removeAll { laterPaths.contains($0.path) }
        var verdict = preflight.planner.verdict
        for note in rewrite.notes { verdict.warn(note) }
        do throws(ToolError) { try threads.finish() } catch {
            // An obstacle that was found before may also prevent rows from being read.
            guard verdict.outcome != .reversible else { throw error }
            verdict.warn("not all rows could be checked: there may be more changes that cannot be undone")
        }
        try rows.sightings.checkNearMatch(of: rows)
        findings.report(
            to: &verdict, after: preflight.planner.runs?.undoneUnitCount ?? 0,
            selectedBy: rows.conditions.isEmpty ? nil : rows.conditionOptions)
        // A row image without the column was refused before.
        if rows.sightings.hasIncompleteRows, verdict.blockerCount == 0, let input = plan.inputs.first {
            let cause =
                server == nil
                ? "the binlog does not record which integer columns are unsigned; add --schema"
                : "a value is missing from their row images, because binlog_row_image was not FULL"
            verdict.add(
                Verdict.Blocker(
                    file: input.path, position: startPosition, reason: "cannot evaluate \(rows.conditionOptions) for some rows: \(cause)",
                    needsSchema: server == nil))
        }
        if rows.sightings.has(.unsearched), let input = plan.inputs.first {
            let reason = "cannot evaluate \(rows.conditionOptions) for a selected table, because its ENUM or SET labels are not known"
            verdict.add(Verdict.Blocker(file: input.path, position: startPosition, reason: reason, needsSchema: schema == nil))
        }
        for note in rows.sightings.notes(on: rows) { verdict.warn(note) }
        plan.history = schema?.history ?? preflight.planner.definitions.history
        if schema == nil { plan.naming = plan.history }
        let undone = preflight.planner.undone
        if preflight.planner.hasAlteredTables { try examineAltered(plan, &verdict, blockedTables: undone.blocked) }
        for table in schema?.ignoredFormerTables ?? [] where verdict.needsSchema(for: table) {
            let name = table.database.isEmpty ? SQLText.identifier(table.table) : table.quoted
            verdict.warn(
                "--old-schema is ignored for \(name), because it matches the current definition; if the table really had this definition "
                    + "at the start of the inputs, add --trust-old-schema")
        }
        let zoneAdvice =
            output == .sql || mode.comparesRows
            ? "the server's default time zone is used; specify another with --writer-time-zone"
            : "set the same time_zone in the session that applies the output, for example with mysql --init-command"
        for table in findings.zonedTables.sorted() where writerZone == nil {
            verdict.warn(
                "a generated column, index or CHECK constraint of \(table) depends on the time zone in which its rows were written, "
                    + "which the binlog does not record: \(zoneAdvice)")
        }
        // The planner does not know which rows match.
        if !findings.keptTables.isEmpty { (plan.keepsLaterRows, plan.maySplitTransactions) = (true, findings.splitsTransaction) }
        (plan.inexactStatements, plan.filledBySQL) = (findings.inexactStatements, findings.filledBySQL)
        try completeOutput(of: &plan, findings, preflight.planner, &verdict)
        if verdict.transactionCount > 0, !mode.isOnline, !isGuarded {
            // With a target, no output leaves the foreign keys to the server.
            if plan.keepsLaterRows { try findings.reportRisksToKeptRows(to: &verdict, areAccepted: mode.hasTarget || ignoresCascades) }
        }
        try examineCascades(plan, undone, schema?.definitions ?? preflight.planner.definitions, &verdict)
        // These obstacles are only doubts, so a certain one is reported instead.
        if verdict.outcome == .reversible, verdict.transactionCount > 0 {
            let cascade = plan.keepsLaterRows && !ignoresCascades ? preflight.planner.loggedCascade : nil
            if let blocker = cascade ?? preflight.planner.unknownChange { verdict.add(blocker) }
        }
        verdict.sortBlockers(byFile: plan.inputs.map(\.path))
        // The tables of an online schema change are recognised by the statements that have created them.
        let mayBeCopy = undone.firstChanges.contains { $0.table.hasPrefix("_") || $0.table.hasPrefix("lhmn_") }
        let lacksDefinition = verdict.blockers.contains { $0.needsSchema || $0.obstacle.dependsOnCopy }
        return (plan, verdict, preflight.lacksPrepare || mayBeCopy || lacksDefinition)
    }

    /// The earlier runs of the same `--whole-rows` that may have to be continued; nil if there are none.
    private var begunRuns: BegunRuns? {
        // A run that has undone nothing cannot be continued. With --gtid, a command selects the same changes even if the binlog has grown.
        let begun = transactions.includes(nil, mariaDB: nil) ? runs.filter { $0.value.undone > 0 && $0.value.transactions > 0 } : [:]
        guard !begun.isEmpty else { return nil }
        return BegunRuns(counts: Set(begun.values.map(\.transactions))) { plan in
            // If the plan cannot be read, the pass that reads it next reports the error.
            guard let summary = try? summary(plan), let state = begun[summary.run] else { return nil }
            return (summary.run, state.undone >= state.transactions)
        }
    }

    /// Finds out how the schema's tables were altered.
    private func followDefinitions(in inputs: [String], _ files: SeekableInputs, _ schema: SchemaStore) throws(ToolError) -> LaterLog {
        let meter = definitionMeter(of: InputKind.byteCount(of: inputs, archives))
        defer { meter?.end() }
        files.meter = meter
        schema.hints = hints
        if let server { return try followDefinitions(in: inputs, files, schema, upTo: server, meter: meter) }
        schema.follow(try files.definitionSources(of: inputs), selecting: rows, meter: meter, logLine: logLine)
        return LaterLog()
    }

    /// Checks that the names in `--where` and `--rewrite-db` are in the inputs, and that no table is undone which the user meant to leave out.
    private func checkNames(undone: UndoneTables) throws(ToolError) {
        for change in undone.firstChanges {
            guard let (option, pattern) = rows.sightings.misspeltExclusion(ofDatabase: change.database, table: change.table, in: rows)
            else {
                continue
            }
            throw ToolError(
                .usage, file: option,
                "'\(pattern)' does not exclude `\(change.database)`.`\(change.table)`, because letter case and spaces matter",
                hint: "spell the name as shown here to keep the changes to this table, or remove the pattern to undo them")
        }
        if let reason = rows.sightings.obstacle(to: rows) { throw ToolError(.usage, file: rows.conditionOptions, reason) }
        for (name, similar) in rewrite.unmet {
            guard let similar else { continue }
            throw ToolError(
                .usage, file: "--rewrite-db", "there are no changes in database `\(name)`, but there are changes in `\(similar)`",
                hint: "names are case-sensitive")
        }
    }

    /// Checks that each name of a table or database is in the inputs or in the schema. Otherwise the exit code would say that its rows are
    /// as they were. The inputs must have been examined.
    func checkSelection() throws(ToolError) { try rows.sightings.checkNames(in: rows, schema: schema?.tableNames) }

    /// Finds the obstacles to undoing changes in tables that were altered after these changes.
    private func examineAltered(_ plan: Plan, _ verdict: inout Verdict, blockedTables: Set<String>) throws(ToolError) {
        guard let history = plan.history else { return }
        let findings = AlterationFindings(hasSchema: schema != nil, usesDefaults: usesDefaults)
        do throws(ToolError) {
            let migrations = TableMigrations(for: migrationTarget, knowsZone: writerZone != nil)
            try walk(
                plan,
                AlterationOutput(
                    findings, migrations, history, blockedTables: blockedTables, findsRows: mode.hasTarget,
                    keepsEmptying: mode == .repair && !trustsValues))
        } catch {
            // An obstacle that was found before may also prevent rows from being read.
            guard verdict.outcome != .reversible else { throw error }
        }
        try findings.report(to: &verdict)
    }

    /// Writes the changes that undo a plan.
    ///
    /// - Parameter path: a file, which appears when everything is written; nil for stdout.
    func write(_ plan: Plan, to path: String?) throws(ToolError) {
        var file = try OutputFile(path: path, mode: OutputFile.mode(replacing: path, inputs: plan.inputs.map(\.path)))
        let feedsClient = showsProgress && isatty(STDERR_FILENO) == 1 && OutputReader.isMySQLClient
        if feedsClient { file.allowProgressBesidePipe() }
        let keepsLaterRows = plan.keepsLaterRows
        let isShown = showsProgress && (path != nil || feedsClient || !TerminalLine.sharesTerminalWithOutput)
        let byteCount = plan.units.reduce(0) { $0 + UInt64($1.byteCount) }
        let meter = isShown ? ProgressMeter("flashback: undoing", of: byteCount) : nil
        defer { meter?.end() }
        switch output {
        case .sql:
            let guards = plan.survey.map { ScriptGuards($0, plan, self) }
            let file = try SQLFile(file, guards: guards, notes: plan.notes)
            let settings = SQLOutput.Settings(
                keepsLaterRows: keepsLaterRows, givesNewKeys: givesNewKeys, writerZone: writerZone ?? .serverDefault, guards: guards)
            try share(plan, meter) { SQLOutput(file, $0, settings) }
            try file.finish()
        case .binlog:
            let file = BinlogOutputFile(file)
            try share(plan, meter) { BinlogOutput(file, $0, keepsLaterRows: keepsLaterRows) }
            try file.finish(plan.inputs.last?.format)
        }
    }

    /// Distributes a plan to the outputs of several threads, from the last change to the first.
    func share<Output: SharedOutput & ~Copyable>(
        _ plan: Plan, _ meter: ProgressMeter? = nil, _ makeOutput: @escaping @Sendable (WorkQueue) -> Output
    ) throws(ToolError) {
        let queue = WorkQueue(meter)
        for unit in plan.units.reversed() { queue.add(unit) }
        try Threads(threadCount, on: queue, options(plan)) { makeOutput(queue) }.finish()
    }

    /// Gives a plan to an output, from the last change to the first.
    func walk(_ plan: Plan, _ target: consuming some ReversedOutput & ~Copyable) throws(ToolError) {
        var walk = BackwardWalk(target, options(plan))
        try walk.run(plan)
    }

    /// The names of the transactions in a plan.
    func names(in plan: Plan) throws(ToolError) -> TransactionNames {
        let names = TransactionNames()
        try walk(plan, NameOutput(names))
        return names
    }

    /// The size and the identity of a plan.
    ///
    /// - Parameter areJoined: Whether the rows of these tables depend on each other if one transaction has changed them.
    func summary(_ plan: Plan, joining areJoined: @escaping (Set<TableName>) -> Bool = { _ in false }) throws(ToolError) -> PlanSummary {
        let summary = PlanSummary(of: plan)
        try walk(plan, PlanSummaryOutput(summary, areJoined: areJoined))
        return summary
    }

    private var migrationTarget: TableMigration.Target { output == .sql || mode.comparesRows ? .sql : .binlog }

    private func options(_ plan: Plan) -> WalkOptions {
        WalkOptions(
            filter: rows, rewrite: rewrite, schema: schema, history: plan.history, naming: plan.naming, shadows: plan.shadows,
            target: migrationTarget,
            maxMemory: maxMemory / 4 / threadCount,
            temporaryFolder: temporaryFolder, blockBytes: blockBytes, hasWriterZone: writerZone != nil, usesDefaults: usesDefaults,
            undoneOwnTables: undoneOwnTables)
    }
}
