import ClusterAPI
import Common
import LogFormat
import MySQLClient
import NodeBase
import NodeFailover

/// Alerts about the primary: there is none, it is unreachable or not writable, its commits are unprotected, or no server could replace it.
extension ServerOverview {
    /// The alert while a failover or switchover has not promoted a server yet.
    func noPrimaryAlert(_ primary: PrimaryStep) -> AlertAnswer? {
        guard settings.openPrimary == nil else { return nil }
        let waitsFor = cluster.failover.waitsFor
        return AlertAnswer(
            code: .noPrimary, subject: AlertSubject.cluster,
            message: "there is no primary: " + (waitsFor.isEmpty ? "a primary change is in progress" : "waiting for \(waitsFor)"),
            hint: "If this persists, the other alerts show why. "
                + (decision.candidateAfterReset.map { "Continue with \(Self.resetCommand(for: $0))" }
                    ?? "To promote a different server, specify it with kingbus-ctl failover --to.\(lastResort)"))
    }

    /// The command for a server that ``FailoverDecision/needsReset(_:)``, and a sentence about its effect.
    static func resetCommand(for name: String) -> String {
        "kingbus-ctl failover --force --to \(name). This deletes the binlog files of \(name), so copy them first if a backup needs them."
    }

    /// Ends a sentence with the command that replaces the current primary.
    private func failoverCommand(isForced: Bool) -> String {
        let options = (isForced ? " --force" : "") + (standbyCandidate.map { " --to \($0)" } ?? "")
        return decision.candidateAfterReset.map(Self.resetCommand) ?? "kingbus-ctl failover\(options).\(lastResort)"
    }

    /// A server of the standby region, if only such servers can be promoted. A command that does not name one is refused then.
    private var standbyCandidate: String? {
        let promotable = settings.servers.filter { !decision.primaryName.contains($0.name) && decision.reasonNotToChoose($0) == nil }
        return promotable.allSatisfy { decision.reasonInRegion(of: $0) != nil } ? promotable.first?.name : nil
    }

    /// Advice with a leading space if servers respond, but `failover --force` would refuse all of them; otherwise empty.
    private var lastResort: String {
        let others = settings.servers.filter { !isPrimary($0) && $0.priority > 0 && view[$0.name].facts != nil }
        guard !others.isEmpty, others.allSatisfy({ decision.reasonNotToChoose($0, isNamed: true) != nil }) else { return "" }
        let held = others.first { $0.isHeldForOwnTransactions && $0.surplus.isEmpty }
        return " No server can be promoted yet: first resolve the alerts of the server that you want to promote."
            + (held.map { " If only \($0.name) is left, see rejoin.md for how to promote it with its errant transactions." } ?? "")
    }

    /// The alert about an unreachable primary. It reports when the failover starts, or why it needs an operator.
    func primaryGoneAlert(_ server: RegisteredServer) -> ServerAlert {
        // The leader chooses by its own polls. A follower may see a candidate that the leader does not, so it shows the leader's reason.
        let waitsFor = cluster.failover.waitsFor
        let showsLeader = cluster.leader != cluster.own.name && view.isPrimaryOverdue && !waitsFor.isEmpty
        let leadersReason = showsLeader ? "the leader \(cluster.leader ?? "") is waiting for \(waitsFor)" : nil
        let reason = decision.reasonOfLoss ?? decision.reasonNotToReplace ?? leadersReason ?? reasonForNoCandidate
        let other = view.lossRisk == nil ? "Or promote" : "If you accept that confirmed commits may be lost, promote"
        // Only `--force` overrides a switchover.
        let command = failoverCommand(isForced: view.lossRisk != nil || settings.primary?.step == .leaving)
        // A running server that blocks all logins also looks unreachable. The leader's `upstream_silent` has the hint for that case.
        let start = cluster.leaderReport?.alerts.contains { $0.has(.upstreamSilent) } == true ? "If it is down, start" : "Start"
        let progress =
            if let reason {
                "Kingbus is not failing over: \(reason)"
            } else if cluster.leader == nil {
                "failover cannot start until the cluster has a leader"
            } else {
                view.isPrimaryOverdue
                    ? "failover is in progress" : "failover starts after \(settings.policy.detectSeconds) s without a response"
            }
        return ServerAlert(
            code: .primaryGone, predicate: "is the primary and is unreachable; " + progress,
            hint: reason == nil ? "" : "\(start) \(server.name) again. \(other) another server with \(command)")
    }

    /// Why an automatic failover has no candidate, as a clause; nil if it has one.
    var reasonForNoCandidate: String? {
        guard decision.automaticCandidates.isEmpty else { return nil }
        if standbyCandidate != nil { return "only a server in the standby region can be promoted" }
        return decision.candidates(besides: decision.primaryName).isEmpty
            ? "no other server can be promoted" : "no other server in the primary's zone can be promoted"
    }

    /// The alert if a quorum of nodes cannot reach the primary, but another node has had contact in the last two seconds. That node
    /// prevents a failover, although most clients may not reach the primary either.
    func isolationAlert(_ server: RegisteredServer) -> ServerAlert? {
        let name = server.name
        guard isPrimary(server), !view.isPrimaryUnreachable else { return nil }
        // The nodes notice a silent host one after the other. A contact from before the silence isolates nothing.
        let recentSeconds = min(2, cluster.own.failover.silentHosts?[name] ?? .infinity)
        guard cluster.isUnreachableForQuorum(name), cluster.quietSeconds(of: name) < recentSeconds else { return nil }
        return ServerAlert(
            code: .primaryIsolated,
            predicate: "is the primary, but is reachable only from \(cluster.members(reaching: name).joined(separator: ", ")); "
                + "Kingbus does not fail over while a node can reach it",
            hint: "Check the network and the firewall on its host. If clients cannot reach it, run kingbus-ctl failover.")
    }

    /// Why clients cannot commit on the primary.
    func blockedWritesAlert(_ server: RegisteredServer, _ facts: ObservedServer) -> ServerAlert? {
        let name = server.name
        if case let forgotten = view[name].progress.forgotten, !forgotten.isEmpty {
            return ServerAlert(
                code: .primaryClosed, predicate: "has lost transactions, possibly through RESET BINARY LOGS AND GTIDS: \(forgotten.brief)",
                hint: "Kingbus cannot store its commits. Promote another server with \(failoverCommand(isForced: true))")
        }
        // A healthy primary commits a transaction only after the cluster has stored it, so a poll can miss the newest ones. They count as
        // lost only if the leader has barred the primary for that reason, or if the primary has not been writable since its start.
        let lost = view.required.subtracting(facts.executed)
        if view.isBarred || facts.isYetToBeMadeWritable, !lost.isEmpty {
            return ServerAlert(
                code: .primaryClosed, predicate: "has lost transactions: \(lost.brief)\(failureSuffix(at: server))",
                hint: "If it does not recover them automatically, promote another server with \(failoverCommand(isForced: true))")
        }
        // The primary has restarted and waits for Kingbus to make it writable, or a switchover has made it read-only.
        if facts.isYetToBeMadeWritable || facts.isReadOnly && settings.primary?.step == .leaving {
            let waiting = cluster.failover.waitsFor.isEmpty ? "" : ": waiting for \(cluster.failover.waitsFor)"
            var hint = missingGrant(server, facts)?.hint(at: name) ?? ""
            if facts.isYetToBeMadeWritable, let maintenance = settings.maintenanceOfPrimary(at: view.now) {
                let command = "kingbus-ctl maintenance off" + (maintenance.server.isEmpty ? "" : " \(maintenance.server)")
                hint = "Kingbus makes it writable when maintenance ends. End maintenance with \(command)."
            }
            return ServerAlert(
                code: .primaryClosed, predicate: "is the primary, but is not writable\(waiting)\(failureSuffix(at: server))", hint: hint)
        }
        // An operator has set this, so Kingbus does not change it.
        if facts.isReadOnly || facts.isOffline {
            let state = facts.isReadOnly ? "read-only" : "in offline mode"
            let variable = facts.isReadOnly ? "read_only" : "offline_mode"
            return ServerAlert(
                code: .primaryClosed, predicate: "is the primary, and \(state)",
                hint: Remedy(["SET GLOBAL \(variable) = OFF"]).hint(at: name), isReadOnlyPrimary: facts.isReadOnly)
        }
        return stuckAlert(server, facts)
    }

    /// The statements that grant Kingbus the privileges to make the primary writable; nil unless that task has failed for a missing
    /// privilege. `super_read_only` refuses a GRANT, too, so the statements switch it off for a moment.
    private func missingGrant(_ server: RegisteredServer, _ facts: ObservedServer) -> Remedy? {
        guard facts.isYetToBeMadeWritable, cluster.failover.isDenied(at: server.name),
            let grant = facts.grants?.statement(for: ["SYSTEM_VARIABLES_ADMIN", "PERSIST_RO_VARIABLES_ADMIN", "CONNECTION_ADMIN"])
        else { return nil }
        return Remedy(
            facts.despiteReadOnly([grant]),
            remark: "Send these statements as one line, because between them commits by users with SUPER do not wait for a semi-sync ACK.")
    }

    /// The alert if the primary can confirm commits without the cluster's ACK. A bypass has its own alert.
    func semiSyncAlert(_ server: RegisteredServer, _ facts: ObservedServer) -> ServerAlert? {
        // Kingbus enables semi-sync right after the server was registered.
        let weaknesses = facts.weaknesses
        guard server.name != justRegistered, view.bypasses.isEmpty, !weaknesses.isEmpty else { return nil }
        return ServerAlert(
            code: .primarySemiSync,
            predicate:
                "is the primary, and its confirmed commits can be lost: \(weaknesses.joined(separator: "; "))\(failureSuffix(at: server))",
            hint: facts.semiSyncReplicas > 1
                ? "Set rpl_semi_sync_replica_enabled = OFF on all other replicas of the primary."
                : settings.maintenanceOfPrimary(at: view.now) != nil
                    ? "Kingbus corrects this automatically when maintenance ends."
                    : "Kingbus corrects this automatically once the cluster has caught up with the primary.")
    }

    /// Why a primary that responds now would not be replaced within seconds if it failed: `--max-per-hour` is reached, or each other server
    /// is unsuitable or lags.
    var noSuccessorAlert: AlertAnswer? {
        guard let primary = settings.openPrimary, !view.isPrimaryUnreachable, !isFailoverInMaintenance else { return nil }
        if settings.isAutomatic, !settings.mayChangeAutomatically(at: view.now),
            let first = settings.automaticChanges.suffix(Int(settings.policy.maxPerHour)).min()
        {
            let minutes = (max(first + FailoverSettings.automaticPeriod, view.now) - view.now + 59) / 60
            return AlertAnswer(
                code: .failoverPaused, subject: AlertSubject.cluster,
                message: "\(settings.policy.limitReached), so automatic failover is paused",
                hint: "Automatic failover resumes in \(minutes) min. If the primary fails before then, run kingbus-ctl failover.")
        }
        let others = settings.servers.filter { $0.name != primary.name }
        // An operator who disables automatic failover and gives all replicas priority 0 does not expect a candidate.
        guard settings.isAutomatic || others.contains(where: { $0.priority > 0 }) else { return nil }
        let candidates =
            settings.isAutomatic ? decision.automaticCandidates : others.filter { decision.reasonNotToChoose($0) == nil }.map(\.name)
        guard !candidates.contains(where: { decision.isNear($0) || decision.isWithinTargetLag($0) }) else { return nil }
        let reasons = others.map { server in
            let lag = "it is more than \(FailoverDecision.nearSeconds) s behind" + (lagCause(at: server.name).map { " (\($0.text))" } ?? "")
            return "\(server.name): \(decision.reasonNotToChoose(server) ?? decision.reasonInPlace(of: server) ?? lag)"
        }
        let lagging = others.filter { decision.reasonNotToChoose($0) == nil && decision.reasonInPlace(of: $0) == nil }
        return AlertAnswer(
            code: .noCandidate, subject: AlertSubject.cluster,
            message: "no server could take over from \(primary.name) within seconds: "
                + (others.isEmpty ? "no other server is registered" : reasons.joined(separator: "; ")),
            hint: (lagging.compactMap { lagCause(at: $0.name) }.first.map { $0.hint + " " } ?? "")
                + "If no other alert shows what to do, register another replica with kingbus-ctl servers add."
                + (settings.policy.crossesZones ? "" : " Or allow other zones with kingbus-ctl failover settings --cross-zones."))
    }
}
