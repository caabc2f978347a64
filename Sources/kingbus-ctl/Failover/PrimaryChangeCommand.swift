import ArgumentParser
import ClusterAPI
import Common
import Job
import LogFormat

/// A command that promotes another server: `switchover` or `failover`.
protocol PrimaryChangeCommand: CtlCommand {
    var options: PrimaryChangeOptions { get }
    /// Whether the primary is replaced without being made read-only first.
    var force: Bool { get }

    /// - Throws: if the present state of the primary rules this command out.
    func checkPrimary(_ client: AdminClient) async throws(ToolError)
}

struct PrimaryChangeOptions: ParsableArguments {
    @Option(help: ArgumentHelp("The server to promote. (default: the best candidate)", valueName: "name"))
    var to: String?

    @Flag(help: "Change nothing. Show which server would be promoted, why the others would not, and which running writes are in the way.")
    var dryRun = false

    @Flag(help: "Skip the prompt. It appears only on a terminal: for a forced failover, or if the change could harm the application.")
    var yes = false

    @Flag(help: "Before a reboot: move the MySQL primary and the Kingbus leader off this host. Waits for long writes to finish.")
    var away = false

    @Option(
        help: ArgumentHelp("The longest time to wait, such as 500ms, 30s, 5m or 1h. (default: 60s)", valueName: "time"),
        transform: WaitTime.init(typed:))
    var timeout: WaitTime?

    func validate() throws {
        guard !away || !dryRun else { throw ValidationError("--away cannot be combined with --dry-run") }
    }
}

/// The result as `--output json` prints it.
private struct PrimaryChangeResult: Encodable {
    var server: String
    var epoch: UInt64
    var seconds: Double
}

extension PrimaryChangeCommand {
    var to: String? { options.to }

    func run(_ client: AdminClient) async throws(ToolError) -> CtlOutcome { try await changePrimary(client) }

    func changePrimary(_ client: AdminClient) async throws(ToolError) -> CtlOutcome {
        if options.dryRun {
            try await checkPrimary(client)
            return try await showPlan(client)
        }
        let outcome = options.away ? try await prepareNodesForReboot(client) : .success
        var begin = ContinuousClock.now
        let known = try await client.call(API.primary)
        if options.away, try !isOnThisMachine(known) {
            let result = known.server.map { PrimaryChangeResult(server: $0, epoch: known.epoch, seconds: 0) }
            try print(result: result) { "no primary runs on this host\n" }
            return outcome
        }
        try await checkPrimary(client)
        // The request names the epoch from before the question, so it cannot replace a primary that came in the meantime.
        var request = FailoverRequest(to: to, force: force ? true : nil, epoch: known.epoch)
        if force, known.server == nil, await alerts(client).contains(where: { $0.code == AlertCode.recoveryWaits.rawValue }) {
            let plan = try await plan(client)
            try confirmRecovery(plan, in: connection.dialogue)
            // Without a server in the plan, the request gets the refusal, with its hint.
            if let next = plan.next { (request.to, request.accepts) = (next, plan.warning ?? "") }
            begin = .now
        } else if try await confirm(leaving: known.server, in: connection.dialogue, warning: { try? await plan(client).warning }) {
            begin = .now
        }
        if !force, let former = known.server, former != to {
            try await confirmRisks(at: former, lockouts: await lockouts(client, leaving: former), in: connection.dialogue) {
                ((try? await plan(client).writes) ?? []).filter { !options.away || !$0.blocksSwitchover }
            }
            // The primary may have failed while the prompt was open.
            if connection.dialogue.canAsk { try await checkPrimary(client) }
            begin = .now
        }
        var deadline = begin + (options.timeout?.duration ?? .seconds(60))
        let (left, primary, hasMoved) = try await change(request, client, until: &deadline)
        let isChange = left >= known.epoch || known.server == nil
        try await FailoverProgress.waitForWrites(to: primary.name, isNew: isChange, client, until: deadline, report: reportProgress)
        if let failure = FailoverProgress.failure(primary: primary.name, wanted: to, former: isChange ? known.server : nil) {
            throw failure
        }
        try printResult(server: primary.name, epoch: primary.epoch, isChange: isChange, since: begin)
        if hasMoved, let alert = await alerts(client).first(where: { $0.has(.regionAlone) }) { warn(alert.message) }
        return outcome
    }

    func printResult(server: String, epoch: UInt64, isChange: Bool, since begin: ContinuousClock.Instant) throws(ToolError) {
        let seconds = ((ContinuousClock.now - begin) / .milliseconds(10)).rounded() / 100
        try print(result: PrimaryChangeResult(server: server, epoch: epoch, seconds: seconds)) {
            "\(server) is the primary" + (isChange ? "; the change took \(seconds) s\n" : " already\n")
        }
    }

    /// Requests the change, and waits until another server is the primary.
    ///
    /// - Returns: also the epoch that was left, and whether the votes have moved first.
    private func change(_ request: FailoverRequest, _ client: AdminClient, until deadline: inout ContinuousClock.Instant)
        async throws(ToolError) -> (left: UInt64, primary: (name: String, epoch: UInt64), hasMoved: Bool)
    {
        var wait: StatementWait? = options.away ? StatementWait(from: .now, until: deadline) : nil
        while true {
            try await wait?.run(report: reportProgress) { (try? await plan(client).writes) ?? [] }
            let answer: AdminClient.Reply<FailoverAnswer>
            do throws(ToolError) { answer = try await send(request, client, until: &deadline) } catch {
                guard error.has(.noCandidate), await wait?.waitForReplica(at: .now) == true else { throw error }
                continue
            }
            let left = try answer.decoded().epoch
            var progress = FailoverProgress(epoch: left, beganAt: .now)
            do throws(ToolError) {
                let primary = try await progress.waitForPrimary(client, answer.endpoint, until: deadline, report: reportProgress)
                return (left, primary, progress.hasMoved)
            } catch {
                guard progress.isAborted, wait?.beginAgain(at: .now) == true else { throw error }
                reportProgress("\(error.message); trying once more")
            }
        }
    }

    /// Repeats the request while flow control lets the next primary catch up. The leader takes seconds for each such answer.
    private func send(_ request: FailoverRequest, _ client: AdminClient, until deadline: inout ContinuousClock.Instant)
        async throws(ToolError) -> AdminClient.Reply<FailoverAnswer>
    {
        var isFirst = true
        // A change that begins at the last moment must not be reported as timed out.
        defer { if !isFirst { deadline = max(deadline, .now + .seconds(10)) } }
        while true {
            do throws(ToolError) { return try await client.request(API.changePrimary, request) } catch {
                guard error.has(.serverBehind) else { throw error }
                guard .now < deadline else {
                    throw ToolError(
                        .timedOut, "the primary was not changed: \(error.message)",
                        hint: "retry with a longer --timeout, or under less load", apiCode: .serverBehind)
                }
                if exchange(&isFirst, with: false) {
                    report("\(error.message); waiting until it has caught up, while flow control may throttle writes")
                }
            }
        }
    }

    /// Asks before a forced change, but only on a terminal. Elsewhere, `--force` is the consent.
    ///
    /// - Parameters:
    ///   - primary: nil if there is none now.
    ///   - warning: returns that of a dry run.
    /// - Returns: whether a person was asked.
    /// - Throws: if that person declines.
    func confirm(leaving primary: String?, in dialogue: Dialogue, warning: () async -> String?) async throws(ToolError) -> Bool {
        guard force, !options.yes, dialogue.canAsk, to == nil || to != primary else { return false }
        let more = await warning().map { "; \($0)" } ?? ""
        try dialogue.confirm(
            "Forced failover from \(primary ?? "the former primary") to \(to ?? "the best candidate"), "
                + "without the transactions that Kingbus has not received yet\(more)")
        return true
    }

    /// Asks before a recovered cluster takes over the servers. If that gives something up, `--force` alone is not the consent: a script
    /// may have been written for an ordinary failover.
    ///
    /// - Throws: if the user declines, or cannot be asked.
    func confirmRecovery(_ plan: FailoverPlan, in dialogue: Dialogue) throws(ToolError) {
        guard let next = plan.next else { return }
        var dialogue = dialogue
        dialogue.isConfirmed = options.yes
        let sentence = "recovered cluster continues with \(next) as the primary" + (plan.warning.map { "; \($0)" } ?? "")
        _ = try dialogue.allows("The \(sentence)", needsYes: plan.warning != nil)
        if options.yes, plan.warning != nil { warn("the \(sentence)") }
    }

    /// Asks before a switchover would break a running write, such as a migration, or lock the application out. Without a terminal, it
    /// only warns of the latter.
    ///
    /// - Parameters:
    ///   - lockouts: see ``lockouts(among:leaving:next:)``.
    ///   - writes: returns those of a dry run.
    /// - Throws: if the user declines.
    func confirmRisks(at primary: String, lockouts: [String], in dialogue: Dialogue, writes: () async -> [LongWrite])
        async throws(ToolError)
    {
        guard !options.yes, dialogue.canAsk else {
            for line in lockouts { warn(line) }
            return
        }
        let sessions = await writes().map(\.summary)
        let risk = "These running writes on \(primary) would delay the switchover or be killed by it: \(sessions.joined(separator: ", "))"
        let risks = (sessions.isEmpty ? [] : [risk]) + lockouts
        if !risks.isEmpty { try dialogue.confirm(risks.joined(separator: "; ")) }
    }

    /// The alerts which show that clients may not reach the next primary, each as a sentence.
    ///
    /// - Parameter next: the server that a dry run would promote.
    func lockouts(among alerts: [AlertAnswer], leaving primary: String?, next: String? = nil) -> [String] {
        alerts.filter { alert in
            switch AlertCode(rawValue: alert.code) {
            case .proxySilent, .proxyRefused: true
            case .serverLogin: alert.subject != primary && (to == nil || alert.subject == to)
            case .serverAccounts: alert.subject == next
            default: false
            }
        }.map { "the application may be unable to connect to the new primary: \($0.message)" }
    }

    private func lockouts(_ client: AdminClient, leaving primary: String?) async -> [String] {
        let alerts = await alerts(client)
        // A server that locks accounts out ranks lower, so it is usually not the next primary.
        let next = alerts.contains { $0.has(.serverAccounts) } ? try? await plan(client).next : nil
        return lockouts(among: alerts, leaving: primary, next: next)
    }

    private func alerts(_ client: AdminClient) async -> [AlertAnswer] { (try? await client.call(API.status).alerts) ?? [] }

    func plan(_ client: AdminClient) async throws(ToolError) -> FailoverPlan {
        var request = FailoverRequest(to: to, force: force ? true : nil)
        request.dryRun = true
        guard let plan = try await client.call(API.changePrimary, request).plan else {
            throw ToolError(.failure, "the node's response contains no dry-run plan")
        }
        return plan
    }

    private func showPlan(_ client: AdminClient) async throws(ToolError) -> CtlOutcome {
        let plan = try await plan(client)
        try print(result: plan) { plan.text }
        guard plan.next != nil else { return .refused }
        for line in await lockouts(client, leaving: try? await client.call(API.primary).server) { warn(line) }
        return .success
    }
}
