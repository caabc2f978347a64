import ClusterAPI
import Common
import HTTPTypes
import LogFormat
import NodeAdmin
import NodeBase
import NodeConsensus
import NodeFailover
import NodeStatus

/// What a person decides about failovers, and what has happened.
struct ControlsAPI: ControlsBackend {
    let committed: CommittedLog
    let failover: Failover
    let proposer: SettingsProposer
    /// The name of this node.
    let node: String
    /// See ``ClusterObserver/replacement``.
    let replacement: @Sendable () -> AlertAnswer?

    func failoverSettingsAnswer() -> FailoverSettingsAnswer { FailoverSettingsAnswer(committed.snapshot.state.settings.failover.policy) }

    func setFailoverSettings(_ change: FailoverSettingsChange) async throws(AdminError) -> FailoverSettingsAnswer {
        try await proposer.change { try $0.failover.apply(change) }
        return failoverSettingsAnswer()
    }

    func maintenanceAnswer() -> MaintenanceListAnswer {
        MaintenanceListAnswer(maintenance: committed.snapshot.state.settings.failover.maintenanceStatuses(at: UnixTime.now.seconds))
    }

    func beginMaintenance(_ request: MaintenanceRequest) async throws(AdminError) -> MaintenanceListAnswer {
        let (view, author) = (failover.view(), ChangeOrigin.current?.author ?? "")
        try await proposer.change { try $0.failover.begin(request, at: view.now, by: author, completeEpoch: view.completeEpoch) }
        var answer = maintenanceAnswer()
        guard let server = request.server.flatMap({ view.settings[$0] }) else { return answer }
        do throws(NodeError) {
            if try await failover.allowPackageUpdate(at: server) {
                answer.note = "until maintenance ends, \(server.name) starts without super_read_only, so that its package can be upgraded"
            }
        } catch { answer.note = "an upgrade of the Debian package on \(server.name) may hang: \(error)" }
        return answer
    }

    func endMaintenance(_ end: MaintenanceEnd) async throws(AdminError) -> MaintenanceListAnswer {
        try await proposer.change { settings in
            if let name = end.server, settings.failover[name] == nil { throw AdminError.unknownServer(name) }
            settings.failover.endMaintenance { $0.server == end.server ?? "" }
        }
        return maintenanceAnswer()
    }

    func testHook(_ request: HookTestRequest) -> HookTestAnswer {
        guard let trial = failover.hookTrial else {
            return HookTestAnswer(node: node, failure: "is not set: the node has no --failover-hook", timeoutSeconds: nil, required: false)
        }
        var answer = HookTestAnswer(node: node, timeoutSeconds: trial.hook.timeoutSeconds, required: trial.hook.isRequired)
        switch trial.progress(of: request.id.value, in: committed.snapshot.state.settings) {
        case .running: answer.running = true
        case .ended(let result): (answer.failure, answer.output) = (result.failure, result.lines)
        }
        return answer
    }

    func historyAnswer() -> HistoryAnswer {
        HistoryAnswer(events: committed.snapshot.state.settings.history.events.map(HistoryEventAnswer.init))
    }
}

extension FailoverSettings {
    /// - Throws: 400 if a value is out of its range, 409 if no server is registered.
    mutating func apply(_ change: FailoverSettingsChange) throws(AdminError) {
        let new = try change.applied(to: policy, check: Self.check)
        guard primary != nil else { throw .noServers }
        policy = new
    }

    /// - Parameters:
    ///   - now: seconds since 1970.
    ///   - completeEpoch: see ``Maintenance/epoch``.
    /// - Throws: 400 if the duration or the reason cannot be used, 404 for an unknown server, 409 if no server is registered, or if it would
    ///   shorten the maintenance of another person.
    mutating func begin(_ request: MaintenanceRequest, at now: UInt64, by author: String, completeEpoch: UInt64) throws(AdminError) {
        let seconds = try Self.check(
            request.duration.seconds, "duration", in: 1...Maintenance.maxSeconds, unit: " seconds (7 days)")
        guard request.reason.utf8.count <= Maintenance.maxReasonBytes, request.reason.contains(where: { !$0.isWhitespace }) else {
            throw .badRequest("\"reason\" must have 1 to \(Maintenance.maxReasonBytes) bytes")
        }
        guard primary != nil else { throw .noServers }
        if let name = request.server, self[name] == nil { throw .unknownServer(name) }
        try checkClone(announcedBy: request)
        let server = request.server ?? ""
        if let present = maintenance(of: server, at: now), present.until > now + seconds, present.author != Self.word(author) {
            throw AdminError(
                .conflict, code: .maintenanceExists,
                message:
                    "\(present.subject) is in maintenance until \(UnixTime.text(present.until)) by \(present.author): \(present.reason)",
                hint: "To shorten another operator's maintenance window, end it first with kingbus-ctl maintenance off.")
        }
        // Another end must not let Kingbus open a primary that has restarted in the meantime.
        let epoch = maintenance(of: server, at: now)?.epoch ?? completeEpoch
        begin(
            Maintenance(
                server: server, since: now, until: now + seconds, reason: request.reason.onOneLine,
                author: Self.word(author), epoch: epoch))
    }

    private static func word(_ author: String) -> String { TerminalText.escaped(author, upTo: HistoryEvent.maxWordBytes) }

    private static func check(_ value: UInt64, _ key: String, in range: ClosedRange<UInt64>, unit: String) throws(AdminError) -> UInt64 {
        guard range.contains(value) else { throw .badRequest("\"\(key)\" must be from \(range.lowerBound) to \(range.upperBound)\(unit)") }
        return value
    }
}

extension HistoryEventAnswer {
    init(_ event: HistoryEvent) {
        func text(_ text: String) -> String? { text.isEmpty ? nil : text }
        self.init(
            number: event.number, time: UnixTime.text(event.time / 1000), kind: Kind(rawValue: event.kind.rawValue), message: event.message,
            subject: text(event.subject), from: text(event.from), to: text(event.to), cause: event.cause.map { Cause($0) },
            epoch: event.epoch, by: text(event.author), seconds: event.duration.map { Double($0) / 1000 })
        if case .failed(let failure) = event.hook { hookFailure = failure }
    }
}
