import ClusterAPI
import HTTPTypes
import LogFormat
import NodeAdmin
import NodeBase
import NodeConsensus
import NodeFailover
import NodeStatus

/// The change of the primary among the registered servers.
struct FailoverAPI: FailoverBackend {
    let consensus: Consensus
    let failover: Failover
    let observer: ClusterObserver
    let proposer: SettingsProposer

    /// How long one request waits for a server to catch up. The node that has passed it on waits for six seconds.
    private static let catchUpTime = Duration.seconds(2)

    private var committed: CommittedLog { consensus.committed }

    func primaryAnswer(after epoch: UInt64?) async -> PrimaryAnswer {
        func read() -> PrimaryAnswer {
            // In this order, a claim in between does not let the primary from before it through.
            let (mayRoute, state) = (consensus.reasonNotToRoute == nil, committed.snapshot.state)
            var answer = PrimaryAnswer(state.settings.failover)
            answer.cluster = "\(state.clusterID)"
            if !mayRoute, answer.step != .none { (answer.server, answer.address, answer.step) = (nil, nil, .closed) }
            return answer
        }
        let first = read()
        guard let epoch else { return first }
        return await observer.serverChanges.value(of: read, until: .now + AdminLimits.maxWait) { answer in
            // A primary that is registered again keeps its epoch, and may have another address.
            let hasMoved = answer.epoch == first.epoch && first.address != nil && answer.address != first.address
            return answer.server != nil && (answer.epoch > epoch || hasMoved)
        }
    }

    func changePrimary(_ request: FailoverRequest) async throws(AdminError) -> FailoverAnswer {
        if request.dryRun == true { return try await planFailover(request) }
        if committed.snapshot.state.settings.failover.awaitsClaim, let answer = try await claim(request) { return answer }
        if request.force != true { try await catchUp(for: request) }
        guard let primary = committed.snapshot.state.settings.failover.primary else { throw .noServers }
        // If the leader dies before it answers, the client sends the same request again.
        if let epoch = request.epoch?.value, epoch != primary.epoch {
            let recovery = committed.snapshot.state.settings.failover.recovery
            guard epoch &+ 1 == primary.epoch || epoch == recovery?.formerEpoch && primary.epoch == recovery?.claimedEpoch else {
                throw AdminError(
                    .conflict, code: .versionMismatch,
                    message: "the request was refused: it expects primary epoch \(epoch), but the current epoch is \(primary.epoch)",
                    hint: "Each primary change starts a new epoch. Check which server is the primary now, and retry only if still needed.")
            }
            return FailoverAnswer(epoch: epoch)
        }
        let isForced = request.force == true
        let move = committed.snapshot.state.settings.failover.regions.move
        if let move, !isForced, request.to == move.server, !failover.view().isPrimaryUnreachable {
            return FailoverAnswer(epoch: primary.epoch)
        }
        if primary.step == .open, primary.server == request.to {
            if move != nil { try await commitStep(overruling: []) { $0.failover.regions.move.take() != nil } }
            // The bypass of a former primary keeps this one from being opened.
            let others = failover.view().bypasses.filter {
                $0.primaryUUID != committed.snapshot.state.settings.failover.openPrimary?.serverUUID
            }
            if !others.isEmpty {
                guard isForced else { throw .bypassRunning }
                try await commitStep(overruling: others) { $0.failover.primary == primary }
            }
            return FailoverAnswer(epoch: primary.epoch - 1)
        }
        if primary.step == .leaving, !isForced, request.to ?? primary.target == primary.target {
            return FailoverAnswer(epoch: primary.epoch)
        }
        let overview = observer.serverOverview()
        try overview.check(request)
        let target = request.to ?? ""
        let adopts = overview.decision.wouldAdopt(target)
        let resettable = overview.settings[target].flatMap { isForced && overview.decision.needsReset($0) ? $0 : nil }
        let overruled = isForced ? overview.view.bypasses : []
        guard primary.step == .open || primary.step == .leaving else {
            try await commitStep(overruling: overruled) { settings in
                if let resettable { settings.allowReset(of: resettable) }
                guard adopts else { return settings.redirectPrimary(to: target, of: primary.epoch) }
                return settings.adoptPrimary(target, of: primary.epoch, at: UnixTime.now.seconds)
            }
            if isForced { failover.waiveHook(in: primary.epoch) }
            return FailoverAnswer(epoch: primary.epoch - 1)
        }
        if overview.movesVotes(for: request) {
            try await commitStep(overruling: []) { settings in
                guard settings.failover.primary == primary, settings.failover.regions.move == nil else { return false }
                settings.failover.regions.move = Regions.Move(to: target, at: UnixTime.now.seconds)
                return true
            }
            return FailoverAnswer(epoch: primary.epoch)
        }
        let closing = FailoverDecision.Change.stopAcknowledging(
            adopts ? .adoption : .request, target: target, lossRisk: overview.view.lossRisk, respondedAt: overview.view.respondedAt)
        try await commitStep(overruling: overruled) { settings in
            let now = UnixTime.now.seconds
            guard settings.failover.primary?.epoch == primary.epoch else { return false }
            if let resettable { settings.allowReset(of: resettable) }
            return isForced ? closing.apply(to: &settings, epoch: primary.epoch, at: now) : settings.leavePrimary(to: target, at: now)
        }
        return FailoverAnswer(epoch: primary.epoch)
    }

    /// Claims the generation of a recovery; nil if the leader has just done that by itself.
    ///
    /// - Parameter successor: the target of a switchover that is to follow.
    func claim(_ request: FailoverRequest, before successor: String? = nil) async throws(AdminError) -> FailoverAnswer? {
        if let name = request.to { await failover.awaitNewResponse(of: name) }
        let overview = observer.serverOverview()
        guard overview.settings.awaitsClaim else { return nil }
        let (server, epoch) = (try overview.heir(for: request), overview.settings.epoch)
        try overview.checkConsent(of: request, toClaimFor: server)
        let (claim, isReset) = (overview.decision.claim(for: server.name), overview.decision.needsReset(server))
        // The switchover needs the end of the heir's bypass, which follows once the log has caught up.
        let ending = overview.view.bypasses.filter { successor != nil && $0.primaryUUID == server.serverUUID }.map { $0.at(.ending) }
        try await proposer.commitStep(of: failover) { settings in
            if isReset { settings.allowReset(of: server) }
            guard claim.apply(to: &settings, epoch: epoch, at: UnixTime.now.seconds) else { return false }
            settings.record(bypasses: ending)
            settings.failover.regions.move = successor.map { Regions.Move(to: $0, at: UnixTime.now.seconds) }
            return true
        }
        return FailoverAnswer(epoch: epoch)
    }

    /// With flow control, slows the writers until the target of a switchover has caught up.
    ///
    /// - Throws: 409 with the code `server_behind` if that takes longer. The writers stay slow only while the client repeats its request.
    private func catchUp(for request: FailoverRequest) async throws(AdminError) {
        guard committed.snapshot.state.settings.failover.policy.targetLagSeconds != nil else { return }
        let end = ContinuousClock.now + Self.catchUpTime
        // A backlog can grow by many seconds between two polls.
        if let name = FailoverDecision(failover.view()).switchoverTarget(named: request.to) { await failover.awaitNewResponse(of: name) }
        while true {
            let overview = observer.serverOverview()
            let (view, decision) = (overview.view, overview.decision)
            guard let primary = view.settings.primary, primary.step == .open, request.epoch?.value ?? primary.epoch == primary.epoch,
                let name = decision.switchoverTarget(named: request.to), decision.mustCatchUp(name)
            else { return }
            try overview.check(request)
            failover.flowControl.prepareSwitchover(to: name)
            guard .now < end, !Task.isCancelled else {
                let time =
                    view[name].progress.reliableCatchUpSeconds(isThrottled: false).map { "\(($0 * 10).rounded() / 10) s" } ?? "more time"
                let cause = overview.lagCause(at: name).map { ": \($0.text)" } ?? ""
                throw AdminError(
                    .conflict, code: .serverBehind, message: "\(name) needs \(time) to apply its backlog\(cause)",
                    hint: "Repeat the request immediately. Flow control may throttle writes in the meantime.")
            }
            try? await Task.sleep(for: .milliseconds(50))
        }
    }

    /// Writes a step. With it, a person gives up the commits that did not wait in these bypasses. Otherwise no other server would be opened.
    private func commitStep(overruling bypasses: [BypassRecord], _ change: @escaping @Sendable (inout ClusterSettings) -> Bool)
        async throws(AdminError)
    {
        let ended = bypasses.map { $0.at(.ended) }
        try await proposer.commitStep(of: failover) { settings in
            settings.record(bypasses: ended)
            if let last = ended.last {
                let name = settings.failover.servers.first { $0.serverUUID == last.primaryUUID }?.name ?? last.primaryUUID
                let gtids = "\(last.primaryUUID):\(last.firstNumber) and later ones"
                settings.addEvent(
                    HistoryEvent(
                        .bypass, "the bypass on \(name) was overridden, and \(gtids) may be lost; it had been active \(last.summary)",
                        subject: name))
            }
            return change(&settings)
        }
    }

    func setFailover(_ change: FailoverChange) async throws(AdminError) -> ServersAnswer {
        try await proposer.change { settings in
            guard settings.failover.primary != nil else { throw AdminError.noServers }
            settings.failover.isAutomatic = change.automatic
        }
        return observer.serverOverview().answer
    }

    /// Answers what a request for another primary would do.
    private func planFailover(_ request: FailoverRequest) async throws(AdminError) -> FailoverAnswer {
        let overview = observer.serverOverview()
        var plan = try overview.plan(for: request)
        if let next = plan.next, let kill = overview.lockWarning(at: next, isForced: request.force == true) {
            plan.warning = [plan.warning, kill].compactMap(\.self).joined(separator: "; ")
        }
        // A forced change waits for no write.
        if request.force != true, let primary = overview.settings.openPrimary {
            do throws(NodeError) {
                plan.writes = try await failover.runningWrites(at: primary).map {
                    LongWrite(id: $0.id, user: $0.user, seconds: $0.seconds, rows: $0.rows, statement: $0.statement)
                }
            } catch { plan.warning = plan.warning ?? "failed to check for long-running writes on the primary: \(error)" }
        }
        var answer = FailoverAnswer(epoch: overview.settings.primary?.epoch ?? 0)
        answer.plan = plan
        return answer
    }
}

extension ServerOverview {
    /// What a failover does to a backup at the next primary; nil if none runs there. A switchover kills no session.
    func lockWarning(at name: String, isForced: Bool) -> String? {
        guard isForced || settings.openPrimary == nil || view.isPrimaryUnreachable, let lock = view[name].facts?.lock else { return nil }
        return "\(name) has \(lock): the session that holds it would be killed, and its backup would fail"
    }
}
