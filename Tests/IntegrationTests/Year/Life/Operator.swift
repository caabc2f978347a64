import Foundation
import TestSupport

/// The person on call. This person does not know the plan, and does only what the manual, alerts and refusals say.
actor Operator {
    /// How long Kingbus may need to notice a change that a person has made.
    static let noticeTime = Duration.seconds(4)
    /// How long the status may be healthy while the judge objects. It is far more than `noticeTime`, because replicas lag on a busy machine.
    private static let maxFalseHealth = Duration.seconds(25).ifQuiet
    /// How long alerts may stay if the operator has nothing more to try.
    private static let maxIdleTime = Duration.seconds(50).ifQuiet
    /// How long one wait may last in all, even if the status keeps changing.
    private static let maxWait = Duration.seconds(isLongRun ? 240 : 600)
    /// How long an alert must stand before the operator follows its steps, or one of its alternatives.
    private static let reactionTime = (steps: Duration.seconds(3), alternative: Duration.seconds(isLongRun ? 12 : 30))
    /// How often the operator follows the same hint.
    private static let maxAttempts = 3
    private static let pollInterval = Duration.milliseconds(700)

    let site: YearSite
    let judge: YearJudge
    private let rows: RowJudge
    /// The copies that hints have asked for before `apply` has ended. Only a cluster with a primary can make them.
    var owedCopies: [MySQLServer]? = []
    /// The servers that cannot be started.
    private(set) var lost: [MySQLServer] = []
    /// Since when each hint of the present alerts stands.
    private var standing: [Hint: ContinuousClock.Instant] = [:]
    private var attempts: [Hint: Int] = [:]
    private var lastComplaints = ""
    private var lastAction = ContinuousClock.now
    /// The codes of the alerts and refusals whose hints the operator has followed.
    private(set) var followed: [String] = []

    init(_ judge: YearJudge, rows: RowJudge) {
        site = judge.site
        self.judge = judge
        self.rows = rows
    }

    // MARK: - Commands

    /// Runs kingbus-ctl until it succeeds: again after an election, and after the steps in the hint of a refusal.
    func insist(on command: String, as person: Person = .ann) async throws {
        attempts = [:]
        var refusals = 0
        while let refusal = try await control(command, as: person) {
            let hint = Hint(refusal.message, refusal.hint)
            refusals += 1
            let hasWay = !hint.ways.isEmpty || Repetition.ofElections.contains(refusal.code)
            guard hasWay, attempts[hint, default: 0] < Self.maxAttempts, refusals < Self.maxAttempts * 3 else {
                throw Violation(.refused, "\(command): [\(refusal.code)] \(refusal.message) -> \(refusal.hint)")
            }
            Repetition.count(Control.name(command.components(separatedBy: " ")), after: refusal.code)
            if hint.ways.isEmpty {
                try await Task.sleep(for: Self.reactionTime.steps)
            } else {
                try await follow(hint, code: refusal.code, message: refusal.message)
            }
        }
    }

    /// - Returns: the error of kingbus-ctl; nil if it has succeeded.
    func control(_ command: String, as person: Person = .ann) async throws -> RefusedRequest? {
        struct Answer: Decodable { var error: RefusedRequest }
        let result = try await site.shell("kingbus-ctl \(command) --output json", as: person)
        guard result.status != .code(0) else { return nil }
        let answer = try? JSONDecoder().decode(Answer.self, from: Data((result.errors.split(separator: "\n").last ?? "").utf8))
        return answer?.error ?? RefusedRequest(code: "failure", message: result.errors, hint: "")
    }

    /// Enables automatic failover again, unless the site runs without it.
    func resumeAutomaticFailover() async throws { if !site.plan.hasManualFailover { try await insist(on: "failover auto on") } }

    // MARK: - Alerts

    /// Runs the `failover` command of an alert if the site has manual failover. Call it only during faults that put no confirmed commit at risk.
    ///
    /// - Throws: `Violation` if Kingbus keeps demanding `--force` for an unreachable primary, with either kind of failover.
    func answerCallForFailover(in status: NodeReport) async throws {
        for alert in status.alerts where ["primary_gone", "primary_closed", "server_suspect"].contains(alert.code) {
            guard let command = alert.advice.failoverCommand, let since = standing[alert.advice] else { continue }
            if alert.code == "primary_gone", command.contains("--force") {
                if since + Self.reactionTime.alternative < .now { throw Violation(.needlessForce, "\(alert.message) -> \(alert.hint)") }
                continue
            }
            let hint = Hint("", "Run kingbus-ctl \(command).")
            guard site.plan.hasManualFailover, since + Self.reactionTime.steps < .now, attempts[hint, default: 0] < Self.maxAttempts
            else { continue }
            try await follow(hint, code: alert.code, message: alert.message)
            standing = [:]
        }
    }

    /// Follows hints until the status is healthy and the judge agrees.
    ///
    /// - Parameter settled: a healthy status before this time does not end the wait.
    /// - Throws: `Violation`.
    func reachHealth(notBefore settled: ContinuousClock.Instant = .now) async throws {
        let (application, end) = (judge.application, ContinuousClock.now + Self.maxWait)
        defer { application.isPaused = false }
        while true {
            application.isPaused = false
            try await followHints(until: end) { $0?.isHealthy == true && settled < .now }
            let began = ContinuousClock.now
            var (lacking, movedAt) = ("", began)
            while try await look()?.isHealthy == true {
                guard let objection = await objection(since: began) else {
                    // So the status was healthy before and after the judge's look.
                    if try await site.shell("kingbus-ctl status", as: .ann).status == .code(0) {
                        return site.journal.add("the judge agrees")
                    }
                    break
                }
                // A replica may be a minute behind without an alert. It must catch up, as the application pauses.
                if objection.kind == .missing, objection.evidence != lacking { (lacking, movedAt) = (objection.evidence, .now) }
                if movedAt + Self.maxFalseHealth < .now || end < .now { throw await judge.commits.loss() ?? objection }
                try await Task.sleep(for: Self.pollInterval)
            }
            guard end > .now else { throw Violation(.stuck, "the status keeps changing: \(lastComplaints)") }
        }
    }

    /// Follows hints until the application commits, although these servers never return.
    ///
    /// - Throws: `Violation`.
    func bringWritesBack(without servers: [MySQLServer]) async throws {
        let (application, began) = (judge.application, ContinuousClock.now)
        lost = servers
        defer { lost = [] }
        try await followHints { _ in application.hasCommitted(after: began) }
        site.journal.add("writes go on without \(servers.map(\.name))")
    }

    private func objection(since began: ContinuousClock.Instant) async -> Violation? {
        guard judge.application.hasCommitted(after: began) else { return Violation(.noCommit, "for \(began.duration(to: .now))") }
        judge.application.isPaused = true
        guard let servers = try? await site.roles() else { return Violation(.writable, "no primary is named") }
        if let objection = await judge.objectionToRoles(of: servers) { return objection }
        return await judge.objection(at: servers + [site.reports].compactMap(\.self))
    }

    /// Follows hints until a condition holds.
    ///
    /// - Throws: `Violation`.
    func followHints(until end: ContinuousClock.Instant = .now + maxWait, _ isDone: @Sendable (NodeReport?) -> Bool) async throws {
        attempts = [:]
        lastAction = .now
        while true {
            let status = try await look()
            if isDone(status) { return }
            guard lastAction + Self.maxIdleTime > .now, end > .now else {
                throw await judge.commits.loss() ?? Violation(lastComplaints == "healthy" ? .noCommit : .stuck, lastComplaints)
            }
            if let status { try await react(to: status) }
            try await Task.sleep(for: Self.pollInterval)
        }
    }

    /// Reads the status; nil if no node answers.
    func look() async throws -> NodeReport? {
        for (name, service) in zip(["kb1", "kb2", "kb3", "kb4", "proxy"], site.nodes + [site.proxy]) {
            if let status = service.crash { throw Violation(.crash, "\(name), \(status): \(site.folder.text("\(name).log").suffix(400))") }
        }
        let status = try? await site.status()
        let complaints = status?.complaints ?? "no answer"
        if complaints.filter(\.isLetter) != lastComplaints.filter(\.isLetter) { site.journal.add("status: \(complaints)") }
        lastComplaints = complaints
        standing = Dictionary((status?.alerts ?? []).map { ($0.advice, standing[$0.advice] ?? .now) }) { first, _ in first }
        return status
    }

    /// Follows the hint of the first alert that has stood long enough.
    private func react(to status: NodeReport) async throws {
        let open = status.alerts.filter { !$0.advice.ways.isEmpty && attempts[$0.advice, default: 0] < Self.maxAttempts }
        let firm = open.filter { !$0.advice.steps.isEmpty }
        for alert in firm.isEmpty ? open : firm {
            // Kingbus needs some time to see that the operator has done something, and more if the same hint has not helped before.
            let again = Self.noticeTime * attempts[alert.advice, default: 0]
            let time = firm.isEmpty ? Self.reactionTime.alternative : Self.reactionTime.steps + again
            guard let since = standing[alert.advice], since + time < .now else { continue }
            try await follow(alert.advice, code: alert.code, message: alert.message)
            standing = [:]
            return
        }
    }

    /// Takes the steps of one way, up to the first that fails. Each attempt takes the next way.
    private func follow(_ hint: Hint, code: String, message: String) async throws {
        let attempt = attempts[hint, default: 0]
        attempts[hint] = attempt + 1
        followed.append(code)
        // The steps can replace the rows that an alarm is about.
        await rows.examineAlarms()
        defer { lastAction = .now }
        let subject = message.split { !$0.isLetter && !$0.isNumber }.lazy.compactMap(site.server(named:)).first
        do {
            for step in hint.ways[attempt % hint.ways.count] {
                site.journal.add("the operator follows \(code): \(step)")
                try await take(step, about: subject)
                // The operator copies with the command that "does the rest".
                if case .copy = step, owedCopies == nil { break }
            }
        } catch let violation as Violation { throw violation } catch { site.journal.add("that has failed: \(error)") }
    }
}

extension Hint {
    /// The steps, and then each alternative.
    fileprivate var ways: [[Step]] { (steps.isEmpty ? [] : [steps]) + alternatives.map { [$0] } }

    /// The command that promotes another server; nil if the hint has none.
    fileprivate var failoverCommand: String? {
        for case .control(let command) in steps + alternatives where command == "failover" || command.hasPrefix("failover --") {
            return command
        }
        return nil
    }
}

extension NodeReport.Alert {
    /// The hint, or the command for one that leaves the choice to a person.
    fileprivate var advice: Hint {
        switch code {
        case "consumer_purged": Hint("", "Run kingbus-ctl consumers remove cdc.")
        case "disk_space":
            Hint("", "If it stays, run kingbus-ctl consumers remove cdc. Or run kingbus-ctl purge --keep-bytes 4MiB --force.")
        case _ where code.hasPrefix("drill_"): Hint("", "Run kingbus-ctl \(Operator.drill).")
        default: Hint(message, hint)
        }
    }
}
