import BinlogInput
import ClusterAPI
import Common
import Job
import MySQLClient
import MySQLWire
import Terminal

/// What the user wants from `pitr`.
package struct PitrRequest {
    let time: TypedTime?
    let until: String?
    let timeZone: String?
    let before: GTID?
    let toEnd: Bool
    let skip: [GTIDSet]
    let database: [String]
    let acceptErrant: [GTIDSet]
    let workers: Int
    let noSync: Bool
    let isRun: Bool
    let abort: Bool
    let dialogue: Dialogue

    package init(
        time: TypedTime?, until: String?, timeZone: String?, before: GTID?, toEnd: Bool, skip: [GTIDSet], database: [String],
        acceptErrant: [GTIDSet], workers: Int, noSync: Bool, isRun: Bool, abort: Bool, dialogue: Dialogue
    ) {
        self.time = time
        self.until = until
        self.timeZone = timeZone
        self.before = before
        self.toEnd = toEnd
        self.skip = skip
        self.database = database
        self.acceptErrant = acceptErrant
        self.workers = workers
        self.noSync = noSync
        self.isRun = isRun
        self.abort = abort
        self.dialogue = dialogue
    }

    /// The plan shows what so many of the skipped transactions are.
    private static let maxShownSkips = 10
    /// A killed command keeps its lock until its last statement ends.
    private static let lockSeconds = 10
    /// From this number of transactions on, the command reports that it reads them.
    private static let manyTransactions: UInt64 = 100_000

    package func run(on mysql: MySQLConnection, _ source: LogSource, login: () throws(ToolError) -> LogSource.Login) async throws(ToolError)
    {
        let restored = try read(mysql)
        guard !abort else { return try abortRecovery(of: restored, mysql) }
        let client = source.client
        let status: StatusAnswer = try await client.get("/v1/status").decoded()
        let registered = status.hasServers ? try await client.get("/v1/servers").decoded(ServersAnswer.self).servers : []
        try restored.check(in: status, registered: registered, log: try status.set(status.executedGTIDSet))
        try restored.check(ServerSessions(of: mysql))
        let events = try ask { () throws(ClientError) in try ScheduledEvents(of: mysql) }
        try events.check(on: restored)

        let account = try source.login(or: login)
        let nodes = PitrNodes(ports: status.mysqlPorts, clusterUUID: status.serverUUID, user: account.user, password: account.password)
        let cut = try await cut(at: time, after: restored.facts.executed, client)
        try source.checkReplay(after: restored.facts.executed, to: cut)
        let log = try nodes.log()
        try restored.check(lowerCaseTableNames: log.lowerCaseTableNames)
        try restored.check(release: log.release)
        var plan = try plan(for: restored, to: cut, at: time, beforeCut: try status.set(cut.gtidSetBefore), log)
        var report = PitrReport(plan, server: mysql.endpoint, cut: cut, skipped: await describe(plan.skip, client))
        guard !plan.isAtCut else {
            if isRun { report.executedGTIDSet = restored.facts.executed.compactText }
            try dialogue.print(result: report) { report.cutText }
            return
        }

        let node = try nodes.node(for: plan)
        let forecast = try forecast(plan, mysql, try nodes.scan(at: node), log)
        plan.filteredOut = plan.filter?.otherDatabaseStatements(in: forecast.survey) ?? GTIDSet()
        try forecast.check(systemTimeZone: log.systemTimeZone)
        for warning in restored.warnings(at: mysql.endpoint, readingFrom: node, log) + forecast.warnings { dialogue.warn(warning) }
        if !plan.skip.isEmpty {
            dialogue.warn(
                "with --skip, the server has other rows than the cluster's servers under the same GTIDs; do not use it as their replica")
        }
        report.add(forecast.survey, statements: plan.beginning(from: node, user: nodes.user, password: nil))
        report.missingTables = missingTables(forecast, nodes, at: node, log)
        if !dialogue.isJSON { dialogue.write((report.cutText + (isRun ? "" : report.statementText))) }
        if isRun {
            if let time, try !dialogue.confirm(warning: time.doubt) { try forecast.check(unconfirmed: time) }
            report.executedGTIDSet = try await recover(plan, mysql, nodes, from: node, client).compactText
            report.events = events
            try addResults(to: &report, restored, mysql)
        } else if let doubt = time?.doubt {
            dialogue.warn(doubt)
        }
        try dialogue.print(result: report) { isRun ? report.resultText : "" }
    }

    // MARK: - The plan

    /// If the server is to be changed, this first makes sure that no other command works on it.
    private func read(_ mysql: MySQLConnection) throws(ToolError) -> RestoredServer {
        let locking = "SELECT GET_LOCK('\(PitrPlan.channel)', \(Self.lockSeconds))"
        if isRun || abort, try ask({ () throws(ClientError) in try mysql.query(locking) }).text(row: 0, column: 0) != "1" {
            throw .refusal(
                "another kingbus-ctl pitr works on it",
                "wait for it, or end it; SELECT IS_USED_LOCK('\(PitrPlan.channel)') shows its connection there")
        }
        return try ask { () throws(ClientError) in try RestoredServer(of: mysql) }
    }

    private func ask<Value>(_ question: () throws(ClientError) -> Value) throws(ToolError) -> Value {
        do { return try question() } catch { throw ToolError(server: error) }
    }

    private func cut(at time: TypedTime?, after executed: GTIDSet, _ client: AdminClient) async throws(ToolError) -> LocateAnswer {
        let target: LocateTarget = time.map { .time($0.microseconds) } ?? before.map { .gtid($0) } ?? .end
        let cut: LocateAnswer = try await client.locate(target, after: executed).decoded()
        guard cut.transaction != nil || toEnd else {
            throw .refusal(
                "the log has no transaction at or after that time" + (cut.previous.map { "; its last one is from \($0.time)" } ?? ""),
                "check --time-zone (\(timeZone ?? "UTC")), or use --to-end")
        }
        return cut
    }

    private func plan(
        for restored: RestoredServer, to cut: LocateAnswer, at time: TypedTime?, beforeCut: GTIDSet, _ log: PitrNodes.Log
    ) throws(ToolError) -> PitrPlan {
        let names = Set(database.map { restored.ignoresLetterCase ? $0.lowercased() : $0 }).sorted()
        let plan = PitrPlan(
            server: restored, before: try cut.transaction.map(Self.gtid(of:)), goal: toEnd ? beforeCut.union(log.executed) : beforeCut,
            skip: skip.reduce(GTIDSet()) { $0.union($1) }, workers: workers, isWithoutSync: noSync,
            filter: names.isEmpty ? nil : ReplayFilter(databases: names), acceptedErrant: acceptErrant.reduce(GTIDSet()) { $0.union($1) })
        if let note = restored.note, note.before != plan.before, let until, TimeText.isTimeOfDay(until) {
            throw .refusal(
                "an unfinished recovery has another cut, and \(until) may mean another day now",
                "go on with \(note.cutOption), or give the date")
        }
        do { try plan.check(log: log.executed.union(beforeCut), purged: log.purged) } catch {
            // A forgotten --time-zone moves the cut by hours, or to the day before.
            var error = error
            if let time, let next = cut.transaction {
                error.hint = [error.hint, "the cut at \(time.understood) is before \(next.gtid) of \(next.time)"].compactMap(\.self)
                    .joined(separator: "; ")
            }
            throw error
        }
        return plan
    }

    private static func gtid(of transaction: LocatedTransaction) throws(ToolError) -> GTID {
        do { return try GTID(parsing: transaction.gtid) } catch { throw ToolError(.failure, "the cut's GTID cannot be read: \(error)") }
    }

    /// The first transactions of a set. Purged ones are left out.
    private func describe(_ gtids: GTIDSet, _ client: AdminClient) async -> [LocatedTransaction] {
        var found: [LocatedTransaction] = []
        for gtid in gtids.all.prefix(Self.maxShownSkips) {
            if let transaction = try? await client.locate(.gtid(gtid)).decoded(LocateAnswer.self).transaction { found.append(transaction) }
        }
        return found
    }

    private func forecast(
        _ plan: PitrPlan, _ mysql: MySQLConnection, _ scan: LogScan, _ log: PitrNodes.Log
    ) throws(ToolError) -> PitrForecast {
        let (ignoresCase, filter) = (plan.server.ignoresLetterCase, plan.filter)
        let contents = try ask { () throws(ClientError) in
            try ServerContents(of: mysql, ignoresLetterCase: ignoresCase, readsReferences: filter != nil)
        }
        if plan.missing.count >= Self.manyTransactions, !dialogue.isJSON {
            let text = "reading the statements of \(Wording.transactions(plan.missing.count))"
            dialogue.report(text)
        }
        var survey = LogSurvey(ignoresLetterCase: ignoresCase)
        survey.concerns = { filter?.includes($0) ?? true }
        // The purged ones that the server lacks are after the cut.
        try scan.read(after: plan.server.facts.executed.union(plan.skip).union(log.purged), before: plan.before, into: &survey)
        return PitrForecast(plan: plan, survey: survey, contents: contents)
    }

    /// The primary's tables that the server will lack, although the log does not create them after the cut; nil if that is not known.
    private func missingTables(
        _ forecast: PitrForecast, _ nodes: PitrNodes, at node: HostPort, _ log: PitrNodes.Log
    ) -> [String]? {
        let ignoresCase = forecast.plan.server.ignoresLetterCase
        guard let all = nodes.primaryTables(at: node, in: forecast.contents.databases, ignoresLetterCase: ignoresCase) else { return nil }
        var missing = forecast.lacking(of: all)
        if !missing.isEmpty {
            var later = LogSurvey(ignoresLetterCase: ignoresCase)
            let excluded = forecast.plan.goal.subtracting(forecast.plan.skip).union(log.purged)
            guard (try? nodes.scan(at: node).read(after: excluded, before: nil, into: &later)) != nil else { return nil }
            missing.subtract(later.created)
        }
        return missing.sorted().map(\.plainText)
    }

    // MARK: - Changing the server

    private func recover(
        _ plan: PitrPlan, _ mysql: MySQLConnection, _ nodes: PitrNodes, from node: HostPort, _ client: AdminClient
    ) async throws(ToolError) -> GTIDSet {
        let signals = StopSignals()
        defer { signals.release() }
        let run = PitrRun(plan: plan, mysql: mysql, nodes: nodes, logLevel: dialogue.logLevel) { StopSignals.areCaught }
        do throws(ToolError) { return try await run.run(from: node) } catch {
            guard !StopSignals.areCaught, let failure = ApplierFailure(on: mysql, plan.server.dialect), failure.maySkip,
                let gtid = failure.gtid,
                let found = try? await client.locate(.gtid(gtid)).decoded(LocateAnswer.self).transaction
            else { throw error }
            var (error, skip) = (error, plan.skip)
            skip.insert(gtid)
            error.hint =
                (error.hint.map { "\($0); " } ?? "") + "only if you can do without all of the transaction (\(found.summary)),"
                + " leave it out with --skip \(skip.compactText)"
            throw error
        }
    }

    /// The log may have dropped the command's account, so a question that fails is only a warning.
    private func addResults(to report: inout PitrReport, _ restored: RestoredServer, _ mysql: MySQLConnection) throws(ToolError) {
        do throws(ClientError) {
            report.events = try ScheduledEvents(of: mysql)
            report.preparedXA = try mysql.preparedTransactions()
        } catch {
            dialogue.warn(
                "the recovery has ended, but its prepared XA transactions and disabled events cannot be listed (error \(error.shortText));"
                    + " the log may have changed this user; run XA RECOVER there as another one")
        }
        // One can have run after the first check, and before the server was read-only.
        try report.events.check(on: restored)
    }

    private func abortRecovery(of restored: RestoredServer, _ mysql: MySQLConnection) throws(ToolError) {
        var report = PitrAbortReport(server: mysql.endpoint, executedGTIDSet: restored.facts.executed.compactText)
        if let note = restored.note {
            let plan = PitrPlan(server: restored, before: note.before, goal: GTIDSet(), skip: note.skipped, filter: note.filter)
            if restored.ownChannel?.isApplying == true { mysql.cancelBlockedAppliers() }
            try mysql.execute(recovery: plan.aborting)
            let executed = try ask { () throws(ClientError) in try PitrWatch.Sample(of: mysql, restored.dialect) }.executed
            (report.isAborted, report.executedGTIDSet) = (true, executed.compactText)
            report.skippedGTIDSet = note.skipped.intersection(executed).compactText
        }
        try dialogue.print(result: report) { report.text }
    }
}

extension ClientError {
    /// MySQL's text for a missing privilege can speak of damaged data, so an error of the server is only its number.
    fileprivate var shortText: String { if case .server(let number) = code { "\(number.rawValue)" } else { reason } }
}
