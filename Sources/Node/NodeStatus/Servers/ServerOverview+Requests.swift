import ClusterAPI
import Common
import HTTPTypes
import LogFormat
import MySQLClient
import NodeAdmin
import NodeFailover

/// Checks an operator's request for a switchover or failover before the leader records it. The operator then gets an immediate refusal with
/// its reason, instead of a primary change that is stuck. The dry run uses the same checks.
extension ServerOverview {
    /// The highest lag of the candidate in a switchover, in seconds. Writes are blocked until the candidate has caught up.
    private static let maxLag: UInt64 = 1

    /// Throws 404 or 409 with the reason if the request cannot be met now.
    package func check(_ request: FailoverRequest) throws(AdminError) {
        guard let primary = settings.primary else { throw .noServers }
        guard settings.openPrimary != nil || request.to != nil else {
            throw AdminError(
                .conflict, code: .changeInProgress, message: "a primary change is already in progress",
                hint: "kingbus-ctl servers list shows what it is waiting for. To promote a different server, specify it with --to.")
        }
        try checkBypass(request)
        if let name = settings.openPrimary?.name, request.force != true, view.isPrimaryUnreachable, let risk = view.lossRisk {
            throw AdminError(
                .conflict, code: .lacksTransactions, message: "\(name) may have commits that no other server has: \(risk)",
                hint: "Start \(name) again. Or accept their loss with --force.")
        }
        if let target = competingTarget(of: request) {
            throw AdminError(
                .conflict, code: .changeInProgress, message: "a primary change to \(target) is already in progress",
                hint: "kingbus-ctl history shows who requested it. Try again when it has finished.")
        }
        if settings.openPrimary != nil, request.force != true, !view.isPrimaryUnreachable, cannotMakeReadOnly(primary.server) {
            throw AdminError(
                .conflict, code: .serverRefuses, message: "Kingbus cannot make \(primary.server) read-only",
                hint: "kingbus-ctl servers list shows why. kingbus-ctl failover --force proceeds without making it read-only.")
        }
        try checkCandidates(for: request, after: primary)
        if movesVotes(for: request), let name = request.to, let region = settings.regions.region(of: name),
            let reason = cluster.reasonNotToMoveVotes(to: region, for: name)
        {
            throw AdminError(
                .conflict, code: .noMajority, message: "region \(region) cannot take over the votes: \(reason)",
                hint: "\(primary.server) remains the primary. kingbus-ctl status shows the nodes.")
        }
    }

    /// Whether the votes must first move to the target's region. If the primary has failed, writers must not wait for that: the votes then
    /// follow the next primary.
    package func movesVotes(for request: FailoverRequest) -> Bool {
        guard let name = request.to, settings.primary?.step == .open, request.force != true, !view.isPrimaryUnreachable else {
            return false
        }
        return decision.isFarFromVotes(name) && settings.regions.region(of: name) != settings.primaryRegion
    }

    /// Whether a switchover would fail at its first step, which makes the reachable primary read-only.
    private func cannotMakeReadOnly(_ primary: String) -> Bool {
        guard decision.changeable(primary) == nil else { return false }
        // A missing response may only be late. It is an obstacle if logins fail, too.
        guard view[primary].facts != nil else { return loginFailures[primary] != nil }
        // The primary responds, but Kingbus does not manage it now. If it is in maintenance, an operator may still replace it.
        return view.maintenance(of: primary) == nil
    }

    /// Refuses the request if the named server cannot be promoted, or, without a name, if no server can.
    private func checkCandidates(for request: FailoverRequest, after primary: PrimaryStep) throws(AdminError) {
        var wanted = settings.servers.filter { $0.name != primary.server }
        if let name = request.to {
            guard let server = settings[name] else { throw .unknownServer(name) }
            try checkReset(of: server, request)
            wanted = [server]
        }
        guard !wanted.isEmpty else {
            throw AdminError(
                .conflict, code: .noCandidate, message: "no other server is registered", hint: "Add one with kingbus-ctl servers add.")
        }
        let isForced = request.force == true || settings.openPrimary == nil
        let reasons = wanted.compactMap { server in
            reason(notToPromote: server, isForced: isForced, isNamed: request.to != nil).map { "\(server.name): \($0)" }
        }
        guard reasons.count == wanted.count else { return }
        let advice = isForced ? "" : switchoverAdvice(for: wanted) + accountsAdvice(for: wanted)
        throw AdminError(
            .conflict, code: .noCandidate,
            message: "no server can take over from \(settings.openPrimary?.name ?? primary.former): " + reasons.joined(separator: "; "),
            hint: settings.openPrimary.map { "\($0.name) remains the primary.\(advice)" }
                ?? "The primary change in progress continues.")
    }

    /// Requires `--force` for a former primary whose promotion would delete its binlog files. See ``FailoverDecision/needsReset(_:)``.
    private func checkReset(of server: RegisteredServer, _ request: FailoverRequest) throws(AdminError) {
        guard request.force != true, decision.needsReset(server), decision.reasonNotToChoose(server, isNamed: true) == nil else { return }
        throw AdminError(
            .conflict, code: .noCandidate,
            message: "\(server.name) has rolled-back transactions, and there is no primary to inject empty transactions for their GTIDs",
            hint: "If the primary does not return, run \(Self.resetCommand(for: server.name))")
    }

    /// Requires `--force` during a bypass, unless the cluster log already has all commits of the bypass.
    private func checkBypass(_ request: FailoverRequest) throws(AdminError) {
        guard !view.bypasses.isEmpty, request.force != true else { return }
        if let old = settings.openPrimary.flatMap({ view[$0.name].facts }), view.hasStoredBypassCommits(of: old) { return }
        throw .bypassRunning
    }

    /// Why a request could not promote a server now, as a clause; nil if it could. Only a switchover also requires a low lag.
    /// `isForced` means `--force`, or that there is no current primary. `isNamed` means that `--to` names this server.
    func reason(notToPromote server: RegisteredServer, isForced: Bool, isNamed: Bool) -> String? {
        if let reason = decision.reasonNotToChoose(server, isNamed: isForced && isNamed) { return reason }
        if !isNamed, let reason = decision.reasonInRegion(of: server) { return reason }
        guard let primary = settings.openPrimary else { return nil }
        // Lag does not matter for a forced request, or if the primary does not respond: its clients are waiting anyway.
        guard !isForced, view[primary.name].facts != nil else { return decision.obstacleToPromotion(server.name) }
        if let reason = decision.reasonNotToSwitch(to: server) { return reason }
        // With flow control, the switchover first slows the writers until the server has caught up.
        guard !decision.canCatchUp(server.name) else { return nil }
        let record = view[server.name]
        guard let facts = record.facts else { return nil }
        // A stopped applier reports no lag, and writers would be blocked until the switchover is aborted. With a target lag, the server is
        // refused even if it has everything now, because the primary may commit more before it is read-only.
        if facts.channel?.isApplying == false, settings.policy.targetLagSeconds != nil || !view.required.isSubset(of: facts.executed) {
            return "its applier is stopped"
        }
        // If the primary is ahead of the cluster log, this lag is only a lower bound.
        guard let lag = record.progress.lagSeconds(of: facts, behind: view.log) else { return nil }
        // Seconds_Behind_Source is computed from whole seconds, and can be 2 on a replica that lags by less than a second.
        return record.progress.behindSeconds > Self.maxLag || lag > Self.maxLag + 1 ? "it is \(lag) s behind" : nil
    }

    /// The target of a primary change that is already running normally; nil if there is none, or if this request may replace it.
    private func competingTarget(of request: FailoverRequest) -> String? {
        guard let primary = settings.primary else { return nil }
        if let move = settings.regions.move, request.force != true, !view.isPrimaryUnreachable { return move.server }
        // A switchover is making the primary read-only. Only `--force` overrides it.
        if primary.step == .leaving { return request.force == true ? nil : primary.target.isEmpty ? "the best candidate" : primary.target }
        // A server is chosen, and the request names another one. That is allowed if an operator has promoted the other server manually, or
        // if the chosen server is stuck. Otherwise the chosen server is about to be promoted, and the request would have no effect.
        guard primary.step == .chosen, let name = request.to, name != primary.server, !decision.isPromotedByHand(name),
            let chosen = settings[primary.server]
        else { return nil }
        let hasCaughtUp = view[chosen.name].facts.map { view.required.isSubset(of: $0.executed) } == true
        let isStuck = cluster.failover.problems[chosen.name] != nil || decision.reasonNotToChoose(chosen) != nil || !hasCaughtUp
        return isStuck ? nil : chosen.name
    }
}
