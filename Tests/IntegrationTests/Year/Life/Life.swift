import Synchronization
import Foundation
import TestSupport

/// Carries out a plan on real servers: the way in, each episode, and the way out. After each of these, the operator must get back to a healthy status
/// that the judge agrees with.
actor Life {
    /// What a life has shown.
    struct Outcome: Sendable {
        /// The life goes on after failed requests, and after a job that cannot be done or has a wrong result. Each other violation is its last one.
        var violations: [Violation] = []
        /// The codes of the alerts and refusals that the operator had to follow.
        var followed: [String] = []
        var commits = 0
        /// The number of passes of the row comparison that have ended, and the true differences that they have found.
        var passes = 0
        var trueAlarms: [String] = []
    }

    let plan: LifePlan
    let site: YearSite
    let shop: YearShop
    let application: Application
    let visitors: Visitors
    let judge: YearJudge
    let rows: RowJudge
    let onCall: Operator
    /// The supervisors, cron, and the judges of pauses and of rows.
    private var background: [Task<Void, Never>] = []
    private var violations: [Violation] = []
    var runsCron = false
    /// Whether a failure is under way that the writes must survive.
    var isJudgingFailure = false

    /// - Parameter logs: the folder that gets the logs if a promise is broken.
    static func live(_ plan: LifePlan, logs: String) async -> Outcome {
        do {
            let site = try await YearSite(plan)
            site.journal.add("\(plan)")
            let outcome = await Life(site).live()
            if !outcome.violations.isEmpty { try site.saveLogs(in: logs) }
            return outcome
        } catch { return Outcome(violations: [Violation(error, otherwise: .broken)]) }
    }

    private init(_ site: YearSite) {
        self.site = site
        plan = site.plan
        shop = YearShop(habits: plan.habits)
        application = Application(shop, at: site)
        visitors = Visitors(of: application, at: site)
        judge = YearJudge(site: site, application: application)
        rows = RowJudge(site: site)
        onCall = Operator(judge, rows: rows)
    }

    private func live() async -> Outcome {
        for service in site.mysqld + site.nodes + [site.proxy] { meanwhile { await service.supervise() } }
        do {
            site.state.withLock { $0.alertsOfPause = plan.alertsOfPause(in: nil) }
            try await makeSite()
            meanwhile { [rows] in await rows.watch() }
            try await comeIn()
            if plan.has(.visitors) { visitors.start() }
            meanwhile { [judge] in if let violation = await judge.watchPauses() { await self.record(violation) } }
            for episode in plan.episodes { try await live(episode) }
            try await rows.finish()
            try await leave()
        } catch {
            record(Violation(error, otherwise: .broken))
            _ = try? await site.shell("kingbus-ctl servers list", as: .ann, within: .seconds(10))
        }
        judgeRequests()
        for violation in await rows.violations { record(violation) }
        application.stop()
        for task in background { task.cancel() }
        await site.stop()
        for task in background { await task.value }
        // A supervisor may have started its server once more.
        await site.stop()
        return Outcome(
            violations: violations, followed: await onCall.followed, commits: application.reported.count,
            passes: await rows.passes, trueAlarms: await rows.trueAlarms)
    }

    /// Runs `work` until the life ends.
    func meanwhile(_ work: @escaping @Sendable () async -> Void) { background.append(Task.detached(operation: work)) }

    func record(_ violation: Violation) {
        site.journal.add("VIOLATION \(violation)")
        violations.append(violation)
    }

    private func judgeRequests() { if let violation = visitors.takeViolation() { record(violation) } }

    // MARK: - An episode

    private func live(_ episode: LifePlan.Episode) async throws {
        site.journal.add("EPISODE \(episode)")
        site.state.withLock { $0.alertsOfPause = plan.alertsOfPause(in: episode) }
        let (early, late) = (episode.changes.filter { !$0.isLate }, episode.changes.filter(\.isLate))
        if !early.isEmpty {
            visitors.beginFault()
            try await make(early)
            try await onCall.reachHealth(notBefore: .now + Operator.noticeTime)
            site.endExcuses()
            visitors.endFault()
        }
        if episode.workloads.contains(.batch) {
            try await runBatch()
            try await onCall.reachHealth()
            judgeRequests()
        }
        let hosts = try await Hosts(of: site)
        if let leader = episode.leader { try await lead(from: hosts.node(leader)) }
        if episode.events.contains(where: { $0.fault == .kill(0, .restoreBackup) }) { try await copyData(of: hosts.server(1)) }
        let work = try await prepare(episode.job, for: episode.person)
        if episode.interruptsWrites { visitors.beginFault() }
        try await make(late)
        let settled = ContinuousClock.now + (late.isEmpty ? .zero : Operator.noticeTime)

        async let first = Self.attempt(work, isDisturbed: !episode.events.isEmpty)
        try await withReaders(episode.workloads, on: hosts.server(1)) { try await strike(episode, at: hosts) }
        var failure = await first
        if let sequel = episode.sequel, failure == nil { try await strike(sequel, notBefore: settled) }
        // Only a fault excuses a failed job. One that was interrupted can leave alerts, whose remedy is to run it again.
        for _ in 0..<(episode.events.isEmpty ? 0 : 2) where failure != nil && failure?.kind != .untrue && failure?.kind != .unnamed {
            site.journal.add("the job has failed: \(failure?.evidence ?? "")")
            Repetition.count(
                "the job \(episode.job.map { "\($0)" } ?? "")",
                after: "a planned fault: \((failure?.evidence ?? "").replacing("\n", with: " ").suffix(160))")
            if work?.leavesAlerts == true { try await waitForServers() } else { try await onCall.reachHealth() }
            failure = await Self.attempt(work, isDisturbed: false)
        }
        if let failure { record(failure) }
        try await onCall.reachHealth(notBefore: settled)
        site.endExcuses()
        if episode.interruptsWrites { visitors.endFault() }
        if episode.events.contains(where: { $0.fault == .restart || $0.fault.isRequest }) { try await onCall.resumeAutomaticFailover() }
        if failure == nil { do { try await work?.check() } catch { record(Violation(error, otherwise: .untrue)) } }
        judgeRequests()
    }

    /// Requests may fail until the new proxy has served one.
    func restartProxy(by signal: Int32, whileDown body: () async throws -> Void = {}) async throws {
        visitors.beginFault()
        defer { visitors.endFault() }
        try await site.proxy.whileDown(by: signal, body)
        let released = ContinuousClock.now
        try await eventually("a commit through the new proxy") { application.hasCommitted(after: released) }
    }

    private static func attempt(_ work: Work?, isDisturbed: Bool) async -> Violation? {
        do {
            try await work?.attempt(isDisturbed)
            return nil
        } catch { return Violation(error, otherwise: .refused) }
    }

    /// Waits until the servers have had time to return.
    private func waitForServers() async throws {
        try await onCall.followHints { status in
            status?.upstream.state == "running"
                && status?.alerts.contains { ["no_primary", "server_returning", "server_unknown"].contains($0.code) } == false
        }
    }

    private func lead(from machine: Int) async throws {
        try await onCall.insist(on: "leader transfer \(site.network.members[machine].address)")
        try await onCall.followHints { $0?.isHealthy == true }
    }

    // MARK: - Settings

    private func make(_ changes: [LifePlan.Change]) async throws {
        for change in changes {
            let roles = try await site.roles()
            for server in change.setting.place == .all ? roles : [roles[change.host]] {
                try await make(change.setting, at: server, primary: roles[0])
            }
        }
    }

    func make(_ setting: ServerSetting, at server: MySQLServer, primary: MySQLServer) async throws {
        site.journal.add("at \(server.name): \(setting.name)")
        // A replica that gets the primary's server_id in the middle of a transaction skips its rest, and MySQL's STOP REPLICA then hangs.
        if setting.name.hasPrefix("server_id=") {
            application.isPaused = true
            try? await eventually(within: .seconds(5)) { application.waiting == 0 }
            try? await server.waitToApply(try await primary.executedGTIDSet(), within: .seconds(10))
        }
        defer { application.isPaused = false }
        if setting.switchesWaitingOff { site.excuseUntilHealthy(server) }
        switch setting.action {
        case nil: break
        case .sql(let sql): try await site.run(sql, on: server)
        case .betweenStopAndStart(let sql): try await site.run(server === primary ? sql : "STOP REPLICA; \(sql); START REPLICA", on: server)
        case .lock(let sql):
            let mark = "SELECT SLEEP(15)"
            meanwhile { [site] in _ = try? await site.run("\(sql); \(mark)", on: server) }
            // A lock that has to wait for another one is as good.
            try? await eventually("the lock", within: .seconds(5)) { try await !server.sessions(running: mark).isEmpty }
        case .newPassword:
            let password = "the next password"
            try await site.run("ALTER USER kingbus IDENTIFIED BY '\(password)'", on: server)
            _ = try site.folder.writePrivate(password, to: "ann/shop/kingbus.password")
            try site.sharePassword(of: .ann)
        case .coveredGTID:
            let rows = try await site.run("FLUSH PRIVILEGES; SELECT @@server_uuid, @@gtid_executed", on: server)
            let own = rows[0][1].split(separator: ",").first { $0.contains(rows[0][0]) } ?? ""
            let number = own.split(separator: ":").dropFirst().first?.split(separator: "-").last ?? ""
            try await site.run("SET gtid_next = '\(rows[0][0]):\(number)'; BEGIN; COMMIT", on: primary)
        }
    }
}
