import ClusterAPI
import Common
import HTTPTypes
import LogFormat
import NodeAdmin
import NodeBase
import NodeConsensus
import NodeFailover
import NodeServing
import NodeStatus

/// What ``RegionRecovery`` needs from the process: `recover` on the node's own data directory.
package protocol RecoveringProcess: Sendable {
    /// Why this process could not recover at its start; nil if it has not tried, or has succeeded.
    var failure: String? { get }

    /// Adds what the data directory and the archive have to a plan. This changes nothing, and may take some seconds.
    func survey() async -> RecoverySurvey

    /// Restarts in a moment, as the only member of a new cluster.
    func restart(withoutArchive: Bool) async
}

/// What a recovery would take from the archive, and leave out of the node's log.
package struct RecoverySurvey: Sendable {
    package var taken: GTIDSet = GTIDSet()
    package var abandoned: GTIDSet = GTIDSet()
    /// The archive's last commit in seconds since 1970; nil unless the archive is newer than the node.
    package var archivedAt: UInt64?
    package var archiveProblem: String?

    package init() {}
}

/// `POST /v1/recovery`: the steps of `failover --region-lost` at one node.
///
///     without_quorum ── restart ──▶ recovered ── claim ──▶ voting
///
/// The stage follows from the node's log, so a repeated command continues where the last one ended.
actor RegionRecovery {
    /// A running node reports once a second.
    private static let silenceSeconds: Double = 2.2
    /// The client waits for ten seconds.
    private static let surveyTime: Duration = .seconds(4)
    /// The clocks of the regions may differ by this much, in seconds.
    private static let clockMargin: UInt64 = 5

    private let consensus: Consensus
    private let failover: Failover
    private let mysql: MySQLService
    private let observer: ClusterObserver
    private let proposer: SettingsProposer
    private let process: any RecoveringProcess
    private var isSurveying: Bool = false
    private var finished: (survey: RecoverySurvey, at: ContinuousClock.Instant)?
    private var isFailureReported: Bool = false

    init(
        consensus: Consensus, failover: Failover, mysql: MySQLService, observer: ClusterObserver, proposer: SettingsProposer,
        process: any RecoveringProcess
    ) {
        (self.consensus, self.failover, self.mysql) = (consensus, failover, mysql)
        (self.observer, self.proposer, self.process) = (observer, proposer, process)
    }

    private var state: LogState { consensus.committed.snapshot.state }

    func respond(to request: RecoveryRequest) async throws(AdminError) -> RecoveryAnswer {
        if let alert = observer.replacement ?? (observer.isRemoved() ? AlertAnswer(removed: observer.name) : nil) {
            throw AdminError(.serviceUnavailable, code: .noLeader, message: alert.message, hint: alert.hint)
        }
        let settings = state.settings.failover
        guard let server = settings[request.to] else { throw .unknownServer(request.to) }
        guard let region = settings.regions.region(of: server.name), let lost = settings.regions.other(than: region) else {
            throw .badRequest("the cluster has no regions", hint: "If it has lost its quorum for good, see kingbus-ctl recover --help.")
        }
        func answer(_ stage: RecoveryAnswer.Stage, _ plan: RecoveryPlan? = nil) -> RecoveryAnswer {
            var answer = RecoveryAnswer(node: observer.name, stage: stage, index: state.index)
            answer.plan = plan
            return answer
        }
        guard settings.regions.region(of: observer.name) == region else { return answer(.otherRegion) }
        let latest = (try? await consensus.loop.submit { [consensus] in consensus.latestState }.get()) ?? state
        let isRecovered = latest.settings.failover.awaitsClaim
        // The nodes may be between two leaders. But a change of the members that is not committed may have given the votes away.
        let isSettled = latest.membership == state.membership || consensus.currentRole.leaderName.flatMap(settings.regions.region) == region
        guard isRecovered || !isSettled || !observer.clusterView().hasQuorum(in: region) else { return answer(.voting) }

        var plan = RecoveryPlan(region: region, lostRegion: lost)
        try await watch(for: &plan, before: server, isRecovered: isRecovered)
        if !isRecovered, !isSettled || latest.membership.isJoint || latest.settings.failover.regions.move != nil {
            plan.warnings.append("the votes were moving, so region \(lost) may have a quorum and confirm commits until it hears of this")
        }
        guard request.dryRun != true else {
            guard let survey = isRecovered ? RecoverySurvey() : await awaitSurvey() else { return answer(.planning) }
            await add(survey, to: &plan)
            return answer(isRecovered ? .recovered : .withoutQuorum, plan)
        }
        guard request.force == true || plan.signsOfLife.isEmpty else { throw .regionRuns(lost, signs: plan.signsOfLife) }
        guard !isRecovered else { return answer(try await claim(for: server) ? .voting : .recovered) }
        if let failure = process.failure, !exchange(&isFailureReported, with: true) {
            throw AdminError(.conflict, code: .nodeRefused, message: "\(observer.name) could not recover: \(failure)", hint: "Try again.")
        }
        await process.restart(withoutArchive: request.withoutArchive == true)
        return answer(.withoutQuorum)
    }

    // MARK: - The plan

    /// Polls the servers, and listens for the other region.
    ///
    /// - Throws: 409 if the server could not become the primary. The node must not leave its cluster then.
    private func watch(for plan: inout RecoveryPlan, before server: RegisteredServer, isRecovered: Bool) async throws(AdminError) {
        let (begin, before, lost) = (ContinuousClock.now, failover.view(), plan.lostRegion)
        // A node that has just restarted has not polled any server yet.
        let polled = before.settings.servers.map(\.name).filter { isRecovered || before[$0].facts != nil || $0 == server.name }
        await withDiscardingTaskGroup { [failover] group in
            for name in polled { group.addTask { await failover.awaitNewResponse(of: name) } }
        }
        var silence = observer.clusterView().silentSeconds(of: lost)
        while let seconds = silence, seconds < Self.silenceSeconds, .seconds(seconds) > .now - begin, !Task.isCancelled {
            try? await Task.sleep(for: .milliseconds(50))
            silence = observer.clusterView().silentSeconds(of: lost)
        }
        let view = failover.view()
        if let reason = FailoverDecision(view).reasonNeverToInherit(from: server) {
            throw AdminError(
                .conflict, code: isRecovered && view[server.name].facts == nil ? .notReady : .noCandidate,
                message: "\(server.name) cannot become the primary: \(reason)",
                hint: "Correct that, or specify another server in \(plan.region).")
        }
        plan.silentSeconds = silence.map { UInt64($0) }
        if silence ?? .infinity < Self.silenceSeconds { plan.signsOfLife.append("its nodes still report to \(observer.name)") }
        plan.signsOfLife += isRecovered ? view.signsOfLife : []
        for (name, facts) in view.allFacts.sorted(by: { $0.key < $1.key }) where view.settings.regions.region(of: name) == lost {
            guard !facts.isReadOnly, let earlier = before[name].facts, !facts.executed.isSubset(of: earlier.executed) else { continue }
            plan.signsOfLife.append("\(name) still commits")
        }
    }

    /// Nil while the store is slow. The survey continues for the next request.
    private func awaitSurvey() async -> RecoverySurvey? {
        let end = ContinuousClock.now + Self.surveyTime
        if finished.map({ .now - $0.at > Self.surveyTime }) == true { finished = nil }
        if finished == nil, !exchange(&isSurveying, with: true) {
            Task {
                let survey = await process.survey()
                (finished, isSurveying) = ((survey, .now), false)
            }
        }
        while isSurveying, .now < end, (try? await Task.sleep(for: .milliseconds(20))) != nil {}
        return finished?.survey
    }

    private func add(_ survey: RecoverySurvey, to plan: inout RecoveryPlan) async {
        let end = ContinuousClock.now + .seconds(2)
        let own = try? await mysql.search(isOver: { .now >= end }, { try $0.transactions(1, before: $0.end).last?.time })
        plan.lastCommit = [own.map { $0 / 1_000_000 }, survey.archivedAt].compactMap(\.self).max().map(UnixTime.text)
        let atServers = failover.view().allFacts.values.reduce(GTIDSet()) { $0.union($1.executed) }
        plan.serversGTIDSet = "\(atServers.subtracting(state.executed).subtracting(survey.taken))"
        (plan.archiveGTIDSet, plan.abandonedGTIDSet) = ("\(survey.taken)", "\(survey.abandoned.subtracting(atServers))")
        plan.archiveProblem = survey.archiveProblem
        guard let time = survey.archivedAt, let interval = state.settings.archive?.intervalMilliseconds else { return }
        let age = UnixTime.now.seconds - min(UnixTime.now.seconds, time)
        if age <= interval / 1000 + Self.clockMargin, age + Self.clockMargin < plan.silentSeconds ?? .max {
            plan.signsOfLife.append("the archive has a commit from \(age) s ago")
        }
    }

    // MARK: - The claim

    /// Claims the generation. If the server is not the newest one, a switchover to it follows.
    ///
    /// - Returns: false if this node does not lead yet.
    private func claim(for wanted: RegisteredServer) async throws(AdminError) -> Bool {
        let overview = observer.serverOverview()
        guard consensus.currentRole.isLeader, overview.settings.awaitsClaim else { return false }
        let heir = try overview.heir(for: FailoverRequest(to: overview.decision.heir(preferring: wanted) ?? wanted.name, force: true))
        let (claim, epoch) = (overview.decision.claim(for: heir.name), overview.settings.epoch)
        // Nobody has been asked about that.
        guard !overview.decision.needsReset(heir) else {
            throw AdminError(.conflict, code: .noCandidate, message: overview.recoveryAlert.message, hint: overview.recoveryAlert.hint)
        }
        try await proposer.commitStep(of: failover) { settings in
            let now = UnixTime.now.seconds
            guard claim.apply(to: &settings, epoch: epoch, at: now) else { return false }
            if heir.name != wanted.name { settings.failover.regions.move = Regions.Move(to: wanted.name, at: now) }
            return true
        }
        return true
    }
}

extension AdminError {
    fileprivate static func regionRuns(_ region: String, signs: [String]) -> AdminError {
        let error = RecoveryPlan.refusal(ofLost: region, signs: signs)
        return AdminError(.conflict, code: .regionRuns, message: error.message, hint: error.hint)
    }
}
