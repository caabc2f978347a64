import ClusterAPI
import HTTPTypes
import LogFormat
import NodeAdmin
import NodeBase
import NodeConsensus
import NodeFailover
import ServiceLifecycle

/// The change of the primary among the registered servers.
extension Node {
    /// The pause between two checks while a request waits for another primary.
    private static let primaryPollInterval = Duration.milliseconds(50)

    func primaryAnswer(after epoch: UInt64?) async -> PrimaryAnswer {
        let deadline = ContinuousClock.now + AdminLimits.maxWait
        while true {
            let answer = PrimaryAnswer(committed.snapshot.state.settings.failover)
            guard let epoch, answer.epoch <= epoch || answer.server == nil else { return answer }
            // A stopping node still answers its requests, and must not wait for this one.
            guard .now < deadline, !Task.isCancelled, !Task.isShuttingDownGracefully else { return answer }
            try? await Task.sleep(for: Self.primaryPollInterval)
        }
    }

    func changePrimary(_ request: FailoverRequest) async throws(AdminError) -> FailoverAnswer {
        if request.dryRun == true { return try await planFailover(request) }
        guard let primary = committed.snapshot.state.settings.failover.primary else { throw .noServers }
        // If the leader dies before it answers, the client sends the same request again.
        if let epoch = request.epoch?.value, epoch != primary.epoch {
            guard epoch &+ 1 == primary.epoch else {
                throw AdminError(
                    .conflict, code: "version_mismatch", message: "the primary has the epoch \(primary.epoch), not \(epoch)",
                    hint: "It was replaced in the meantime. Check whether it has to be replaced again.")
            }
            return FailoverAnswer(epoch: epoch)
        }
        let isForced = request.force == true
        if primary.step == .open, primary.server == request.to { return FailoverAnswer(epoch: primary.epoch - 1) }
        if primary.step == .leaving, !isForced, request.to ?? primary.target == primary.target {
            return FailoverAnswer(epoch: primary.epoch)
        }
        let overview = serverOverview()
        try overview.check(request)
        let target = request.to ?? ""
        let adopts = overview.decision.wouldAdopt(target)
        guard primary.step == .open || primary.step == .leaving else {
            try await step { settings in
                guard adopts else { return settings.redirectPrimary(to: target, of: primary.epoch) }
                return settings.adoptPrimary(target, of: primary.epoch, at: UnixTime.now.seconds)
            }
            return FailoverAnswer(epoch: primary.epoch - 1)
        }
        let closing = FailoverDecision.Change.close(adopts ? .adoption : .request, target: target, lossRisk: overview.view.lossRisk)
        try await step { settings in
            let now = UnixTime.now.seconds
            guard settings.failover.primary?.epoch == primary.epoch else { return false }
            return isForced ? closing.apply(to: &settings, epoch: primary.epoch, at: now) : settings.leavePrimary(to: target, at: now)
        }
        return FailoverAnswer(epoch: primary.epoch)
    }

    func setFailover(_ change: FailoverChange) async throws(AdminError) -> ServersAnswer {
        try await proposer.change { settings in
            guard settings.failover.primary != nil else { throw AdminError.noServers }
            settings.failover.isAutomatic = change.automatic
        }
        return serversAnswer()
    }

    /// Writes a step of a failover, and returns once it is committed.
    ///
    /// - Parameter change: returns false if the step no longer fits.
    func step(_ change: @escaping @Sendable (inout ClusterSettings) -> Bool) async throws(AdminError) {
        let outcome: Consensus.Outcome
        do { outcome = try await failover.request(change) } catch let error as ClusterSettings.LevelError {
            throw AdminError(error, clusterView().obstacles(to: error.level))
        } catch { throw .unexpected(error, logger) }
        if case .rejected = outcome, consensus.currentRole.isLeader {
            throw AdminError(
                .conflict, code: "change_in_progress", message: "the servers have changed in the meantime",
                hint: "Look at kingbus-ctl servers list, and try again.")
        }
        try AdminError.check(outcome)
    }
}

extension ClusterSettings {
    /// - Throws: 409 if servers are registered: the primary among them is the upstream.
    func checkUpstreamIsFree() throws(AdminError) {
        guard let primary = failover.primary else { return }
        throw AdminError(
            .conflict, code: "servers_registered",
            message: "the upstream is the primary among the registered servers, \(primary.server)",
            hint: """
                Make another server the primary with kingbus-ctl failover --to NAME. To change an address or a password, run \
                kingbus-ctl servers add again.
                """)
    }

    /// - Throws: 409 while the primary is being replaced. If the upstream were started then, the log would get transactions of the primary that is
    ///   being replaced.
    func checkPrimaryIsOpen() throws(AdminError) {
        guard let primary = failover.primary, primary.step != .open else { return }
        throw AdminError(
            .conflict, code: "change_in_progress", message: "the primary is being replaced, which starts the upstream by itself",
            hint: "kingbus-ctl servers list shows what that waits for.")
    }
}
