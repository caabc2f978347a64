import ClusterAPI
import Common
import HTTPTypes
import LogFormat
import MySQLClient
import NIOCore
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

    /// Reads the data directory and the archive. This changes nothing, and may take some seconds.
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
    /// For how long after its start a node waits for a server that has responded before the restart.
    private static let returnTime: Duration = .seconds(12)

    private let consensus: Consensus
    private let failover: Failover
    private let mysql: MySQLService
    private let observer: ClusterObserver
    private let claims: FailoverAPI
    private let process: any RecoveringProcess
    private let startedAt: ContinuousClock.Instant = .now
    private var isSurveying: Bool = false
    private var finished: (survey: RecoverySurvey, at: ContinuousClock.Instant)?
    private var isFailureReported: Bool = false
    /// Whether each server has had its time to respond to this process.
    private var hasPolledAll: Bool = false

    init(
        consensus: Consensus, failover: Failover, mysql: MySQLService, observer: ClusterObserver, claims: FailoverAPI,
        process: any RecoveringProcess
    ) {
        (self.consensus, self.failover, self.mysql) = (consensus, failover, mysql)
        (self.observer, self.claims, self.process) = (observer, claims, process)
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
        let skipsSurvey = isRecovered || request.dryRun != true && (request.force == true || request.withoutArchive == true)
        guard let survey = skipsSurvey ? RecoverySurvey() : await awaitSurvey() else { return answer(.planning) }
        addSignOfLife(in: survey, to: &plan)
        guard request.dryRun != true else {
            await add(survey, to: &plan, for: server)
            return answer(isRecovered ? .recovered : .withoutQuorum, plan)
        }
        guard request.force == true || plan.signsOfLife.isEmpty else { throw .regionRuns(plan, isRecovered: isRecovered) }
        guard !isRecovered else { return answer(try await claim(for: server, accepting: request.accepts ?? []) ? .voting : .recovered) }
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
        let pollsAll = isRecovered && !hasPolledAll
        defer { hasPolledAll = isRecovered }
        let polled = before.settings.servers.map(\.name).filter { pollsAll || before[$0].facts != nil || $0 == server.name }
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
        if isRecovered {
            plan.signsOfLife += view.signsOfLife
        } else if plan.signsOfLife.isEmpty {
            plan.signsOfLife = await committingServers().map { "\($0) still commits" }
        }
    }

    /// The servers that commit while this watches them. In a bypass, that says nothing about the nodes.
    private func committingServers() async -> [String] {
        let before = failover.view()
        let writable = before.allFacts.filter { _, facts in
            !facts.isReadOnly && !facts.isReplicating && !before.bypasses.contains { $0.primaryUUID == facts.serverUUID }
        }
        guard !writable.isEmpty else { return [] }
        try? await Task.sleep(for: .seconds(Self.silenceSeconds))
        let after = failover.view()
        return writable.filter { name, earlier in after[name].facts?.executed.isSubset(of: earlier.executed) == false }.keys.sorted()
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
        // The operator may repair the archive and repeat the command at once. An old failure would make that command skip the archive.
        return (finished?.survey.archiveProblem == nil ? finished : finished.take())?.survey
    }

    private func add(_ survey: RecoverySurvey, to plan: inout RecoveryPlan, for wanted: RegisteredServer) async {
        let end = ContinuousClock.now + .seconds(2)
        let own = try? await mysql.search(isOver: { .now >= end }, { try $0.transactions(1, before: $0.end).last?.time })
        plan.lastCommit = [own.map { $0 / 1_000_000 }, survey.archivedAt].compactMap(\.self).max().map(UnixTime.text)
        var view = failover.view()
        view.log.formUnion(survey.taken)
        let decision = FailoverDecision(view)
        let heir = decision.heir(preferring: wanted) ?? wanted.name
        let inherited = view[heir].facts?.executed ?? GTIDSet()
        plan.serversGTIDSet = "\(inherited.subtracting(view.log))"
        (plan.archiveGTIDSet, plan.abandonedGTIDSet) = ("\(survey.taken)", "\(survey.abandoned.subtracting(inherited))")
        // Until the restart, the primary's transactions that only a replica has would seem to be errant.
        if !view.settings.awaitsClaim, let primary = view.settings.openPrimary {
            view.log.formUnion(inherited.committed(at: primary.serverUUID))
        }
        plan.warnings += FailoverDecision(view).consequencesOfClaim(for: heir)
        plan.archiveProblem = survey.archiveProblem
    }

    /// A commit that has just been archived shows that the other region runs, unless its nodes were still heard at that time.
    private func addSignOfLife(in survey: RecoverySurvey, to plan: inout RecoveryPlan) {
        guard let time = survey.archivedAt, let interval = state.settings.archive?.intervalMilliseconds else { return }
        let age = UnixTime.now.seconds - min(UnixTime.now.seconds, time)
        if age <= interval / 1000 + Self.clockMargin, age + Self.clockMargin < plan.silentSeconds ?? .max {
            plan.signsOfLife.append("the archive has a commit from \(age) s ago")
        }
    }

    // MARK: - The claim

    /// Claims the generation. If the server is not the newest one, a switchover to it follows.
    ///
    /// - Returns: false if this node does not lead yet, or still waits for a server.
    /// - Throws: 409 with the code `change_in_progress` if that gives up more than the request accepts.
    private func claim(for wanted: RegisteredServer, accepting warnings: [String]) async throws(AdminError) -> Bool {
        guard consensus.currentRole.isLeader else { return false }
        let decision = FailoverDecision(failover.view())
        // A first login across the distance can be slow. A script would accept the loss of that server's transactions.
        if let notice = decision.silenceNotice, !warnings.contains(notice), .now < startedAt + Self.returnTime { return false }
        let heir = decision.heir(preferring: wanted) ?? wanted.name
        var request = FailoverRequest(to: heir, force: true)
        request.accepts = warnings.joined(separator: "; ")
        return try await claims.claim(request, before: heir == wanted.name ? nil : wanted.name) != nil
    }
}

extension AdminError {
    fileprivate static func regionRuns(_ plan: RecoveryPlan, isRecovered: Bool) -> AdminError {
        let error = plan.refusal(isRecovered: isRecovered)
        return AdminError(.conflict, code: .regionRuns, message: error.message, hint: error.hint)
    }
}
