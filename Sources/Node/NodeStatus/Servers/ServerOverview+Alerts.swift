import ClusterAPI
import Common
import LogFormat
import MySQLClient
import MySQLWire
import NodeBase
import NodeFailover
import NodeUpstream

/// What is wrong with the registered servers. The list of alerts is empty only if each condition of the promise was seen to hold. So a
/// server that has not answered raises an alert, too.
///
/// A hint has one step in each sentence.
extension ServerOverview {
    /// A replica that has applied nothing for this long, in seconds, stands still.
    private static let stalledSeconds: UInt64 = 10
    /// A replica whose lag is more than this, in seconds, does not keep up.
    private static let behindSeconds: UInt64 = 60

    var alerts: [AlertAnswer] {
        guard let primary = settings.primary else { return readerAlerts }
        let servers = settings.servers.filter(isPrimary) + settings.servers.filter { !isPrimary($0) }
        let ofServers: [AlertAnswer] = servers.flatMap { server in alerts(about: server).map { $0.answer(about: server.name) } }
        let successor = [flowControl, pausedFailover ?? missingSuccessor].compactMap(\.self)
        return [missingPrimary(primary), bypass].compactMap(\.self) + ofServers + successor + readerAlerts + directReplicas + hookAlerts
    }

    func alerts(about server: RegisteredServer) -> [ServerAlert] {
        guard !server.isLeaving else { return [leaving(server)] }
        guard view[server.name].facts?.hasUnfinishedCopy != true else {
            return [
                ServerAlert(
                    code: .serverOther, predicate: "is not being managed by Kingbus: a clone to this server has not finished",
                    hint: "If the command is no longer running, run it again: \(Self.clone(server))")
            ]
        }
        return causes(at: server).map { alert in
            var alert = alert
            if mayBeOutdated(alert, about: server) {
                alert.hint =
                    "This node may have missed a failover. Before you change \(server.name), check the status on the leader. "
                    + "If there is no leader, check read_only on all servers."
            } else if !isPrimary(server), alert.needsCopy || alert.code == .serverHeld, hasDonor(for: server) {
                alert.hint += " To re-clone \(server.name) and resume its replication in one step, run \(Self.clone(server))."
            }
            return alert
        }
    }

    /// Whether another server could give its data. A clone also needs a primary, because the copy replicates before it is registered.
    private func hasDonor(for server: RegisteredServer) -> Bool {
        guard let primary = settings.openPrimary, !view.isPrimarySilent else { return false }
        return settings.servers.contains { other in
            other.name != server.name && other.standing == .member && !other.mayLackRows(view[other.name].facts)
                && (other.name == primary.name || view[other.name].facts != nil)
        }
    }

    /// A node that has missed a failover would advise to open the former primary, and to make the new one a replica again.
    private func mayBeOutdated(_ alert: ServerAlert, about server: RegisteredServer) -> Bool {
        guard !alert.hint.isEmpty, cluster.mayHaveMissedChange(from: settings.openPrimary?.name) else { return false }
        let opened = openedServers
        return isPrimary(server) ? alert.code == .primaryClosed || !opened.isEmpty : opened.contains { $0.name == server.name }
    }

    /// The other servers that look as a primary does after a failover.
    var openedServers: [RegisteredServer] {
        settings.servers.filter { other in
            !isPrimary(other) && [.member, .held].contains(other.standing)
                && view[other.name].facts.map { !$0.isReadOnly && !$0.isReplicating } == true
        }
    }

    static func clone(_ server: RegisteredServer) -> String {
        "kingbus-ctl servers add \(server.name) \(ShellText.word(server.url)) --clone"
    }

    /// What to do if the server has been set up again.
    private static func successor(_ server: RegisteredServer) -> String {
        "To replace it with an empty server, run \(clone(server)) --login ADMIN."
    }

    private func leaving(_ server: RegisteredServer) -> ServerAlert {
        ServerAlert(
            code: .serverLeaving, predicate: "is being detached from Kingbus and is no longer managed",
            hint: "If the command was interrupted, run kingbus-ctl leave or kingbus-ctl servers remove again. "
                + "To keep the server, run kingbus-ctl servers add \(server.name) \(ShellText.word(server.url)) --yes.")
    }

    private func causes(at server: RegisteredServer) -> [ServerAlert] {
        guard view.maintenance(of: server.name) == nil else {
            return (alertsInMaintenance(about: server) + [isolated(server), suspect(server)]).compactMap(\.self)
        }
        var alerts = [held(server), login(server), refusal(server), isolated(server), weakLink(server, view[server.name].facts)]
        guard let facts = view[server.name].facts else { return (alerts + [unknown(server), suspect(server)]).compactMap(\.self) }
        if let alert = other(server, facts) { return [alert] }
        alerts.append(expiringCertificate(server, facts))
        // The hints about its transactions and its replication would not help.
        if let alert = suspect(server) {
            if isPrimary(server), facts.isReadOnly {
                alerts.append(
                    ServerAlert(
                        code: .primaryClosed, predicate: "is the primary, but stays read-only because it may be missing rows",
                        hint: alert.hint))
            } else if isPrimary(server) {
                alerts.append(writes(server, facts))
            }
            alerts += [alert, isPrimary(server) ? waiting(server, facts) : writable(server, facts), wrongSettings(server, facts)]
            return alerts.compactMap(\.self)
        }
        alerts +=
            isPrimary(server)
            ? [writes(server, facts), waiting(server, facts), purged(server, facts), stoppedEvents(server, facts)]
            : [writable(server, facts)]
        alerts += [serverID(server, facts), wrongSettings(server, facts), channel(server, facts), eventPrivileges(server, facts)]
        alerts.append(waitingPackage(server, facts))
        if !isPrimary(server), settings.primary?.server != server.name || settings.primary?.step == .closed {
            alerts.append(server.standing == .member ? replication(server, facts) : returning(server, facts))
        } else if !isPrimary(server), let alert = replication(server, facts) {
            // The change waits for the chosen server to catch up. Kingbus then ends its replication, which needs no alert.
            let isStopped = alert.code == .serverReplication && !view.required.isSubset(of: facts.executed)
            if alert.code == .serverBehind || isStopped || facts.channel?.applierError.isEmpty == false { alerts.append(alert) }
        }
        return alerts.compactMap(\.self)
    }

    /// Maintenance does not hide that clients cannot write, or that their commits can be lost.
    private func alertsInMaintenance(about server: RegisteredServer) -> [ServerAlert?] {
        guard let facts = view[server.name].facts else { return isPrimary(server) ? [login(server), unknown(server)] : [] }
        if let alert = other(server, facts) { return isPrimary(server) ? [alert] : [] }
        return (isPrimary(server) ? [writes(server, facts), waiting(server, facts)] : [writable(server, facts)]) + [
            waitingPackage(server, facts)
        ]
    }

    /// The last failure of a task for a server, as the end of a message.
    func failure(at server: RegisteredServer) -> String {
        server.name == added ? "" : cluster.failover.problems[server.name].map { "; Kingbus's last attempt: \($0)" } ?? ""
    }

    // MARK: - The primary

    private func missingPrimary(_ primary: PrimaryStep) -> AlertAnswer? {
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

    /// Ends a sentence with the command that replaces the open primary.
    private func failoverCommand(isForced: Bool) -> String {
        decision.candidateAfterReset.map(Self.resetCommand) ?? "kingbus-ctl failover\(isForced ? " --force" : "").\(lastResort)"
    }

    /// Sentences with a leading space if `failover` would find no server; otherwise empty.
    private var lastResort: String {
        let others = settings.servers.filter { !isPrimary($0) && $0.priority > 0 && view[$0.name].facts != nil }
        guard !others.isEmpty, others.allSatisfy({ decision.reasonNotToChoose($0, isNamed: true) != nil }) else { return "" }
        let held = others.first { $0.isHeldForOwnTransactions && $0.surplus.isEmpty }
        return " No server can be promoted yet: first resolve the alerts of the server that you want to promote."
            + (held.map { " If only \($0.name) is left, see rejoin.md for how to promote it with its errant transactions." } ?? "")
    }

    private func gone(_ server: RegisteredServer) -> ServerAlert {
        // Only the leader's own answers count for its choice.
        let (waitsFor, isLeader) = (cluster.failover.waitsFor, cluster.leader == cluster.own.name)
        let leaders =
            isLeader || !view.isPrimaryOverdue || waitsFor.isEmpty ? nil : "the leader \(cluster.leader ?? "") is waiting for \(waitsFor)"
        let reason =
            decision.reasonOfLoss ?? decision.reasonNotToReplace ?? leaders
            ?? (decision.automaticCandidates.isEmpty ? Self.noCandidate(decision) : nil)
        let other = view.lossRisk == nil ? "Or promote" : "If you accept that confirmed commits may be lost, promote"
        let command = failoverCommand(isForced: view.lossRisk != nil)
        // A server that runs and lets nobody in looks the same. The leader's alert has the way out of that.
        let start = cluster.leaderReport?.alerts.contains { $0.has(.upstreamSilent) } == true ? "If it is down, start" : "Start"
        let later = "failover starts after \(settings.policy.detectSeconds) s without a response"
        return ServerAlert(
            code: .primaryGone,
            predicate: "is the primary and is unreachable; "
                + (reason.map { "Kingbus is not failing over: \($0)" }
                    ?? (cluster.leader == nil
                        ? "failover cannot start until the cluster has a leader"
                        : view.isPrimaryOverdue ? "failover is in progress" : later)),
            hint: reason == nil
                ? "" : "\(start) \(server.name) again. \(other) another server with \(command)")
    }

    /// Why no server would be chosen without a person, as a clause.
    static func noCandidate(_ decision: FailoverDecision) -> String {
        decision.candidates(besides: decision.primaryName).isEmpty
            ? "no other server can be promoted" : "no other server in the primary's zone can be promoted"
    }

    /// A primary that is not replaced because some node still reaches it. Most clients may not.
    private func isolated(_ server: RegisteredServer) -> ServerAlert? {
        let name = server.name
        guard isPrimary(server), !view.isPrimarySilent, cluster.isSilentForMost(name), cluster.quietSeconds(of: name) < 2 else {
            return nil
        }
        return ServerAlert(
            code: .primaryIsolated,
            predicate:
                "is the primary, but is reachable only from \(cluster.members(reaching: name).joined(separator: ", ")); "
                + "Kingbus does not fail over while a node can reach it",
            hint: "Check the network and the firewall on its host. If clients cannot reach it, run kingbus-ctl failover.")
    }

    /// Why clients cannot commit at the primary.
    private func writes(_ server: RegisteredServer, _ facts: ObservedServer) -> ServerAlert? {
        let name = server.name
        if case let forgotten = view[name].progress.forgotten, !forgotten.isEmpty {
            return ServerAlert(
                code: .primaryClosed, predicate: "has lost transactions, possibly through RESET BINARY LOGS AND GTIDS: \(forgotten.brief)",
                hint: "Kingbus cannot store its commits. Promote another server with \(failoverCommand(isForced: true))")
        }
        let lost = view.required.subtracting(facts.executed)
        if view.isBarred || facts.isYetToBeOpened, !lost.isEmpty {
            return ServerAlert(
                code: .primaryClosed, predicate: "has lost transactions: \(lost.brief)\(failure(at: server))",
                hint: "If it does not recover them automatically, promote another server with \(failoverCommand(isForced: true))")
        }
        if facts.isYetToBeOpened || facts.isReadOnly && settings.primary?.step == .leaving {
            let waitsFor = cluster.failover.waitsFor
            return ServerAlert(
                code: .primaryClosed,
                predicate:
                    "is the primary, but is not writable\(waitsFor.isEmpty ? "" : ": waiting for \(waitsFor)")\(failure(at: server))",
                hint: settings.maintenanceOfPrimary(at: view.now).flatMap { maintenance in
                    let command = "kingbus-ctl maintenance off" + (maintenance.server.isEmpty ? "" : " \(maintenance.server)")
                    return facts.isYetToBeOpened ? "Kingbus makes it writable when maintenance ends. End maintenance with \(command)." : nil
                } ?? missingGrant(server, facts)?.hint(at: name) ?? "")
        }
        // A person has done this, so Kingbus does not change it.
        if facts.isReadOnly || facts.isOffline {
            let (state, variable) = facts.isReadOnly ? ("read-only", "read_only") : ("in offline mode", "offline_mode")
            return ServerAlert(
                code: .primaryClosed, predicate: "is the primary, and \(state)",
                hint: Remedy(["SET GLOBAL \(variable) = OFF"]).hint(at: name), isReadOnlyPrimary: facts.isReadOnly)
        }
        return stall(server, facts)
    }

    /// Nil unless the opening has failed for a privilege that Kingbus's user lacks. A closed server refuses a GRANT, too.
    private func missingGrant(_ server: RegisteredServer, _ facts: ObservedServer) -> Remedy? {
        guard facts.isYetToBeOpened, cluster.failover.isDenied(at: server.name),
            let grant = facts.grants?.statement(for: ["SYSTEM_VARIABLES_ADMIN", "PERSIST_RO_VARIABLES_ADMIN", "CONNECTION_ADMIN"])
        else { return nil }
        return Remedy(
            facts.despiteReadOnly([grant]),
            remark: "Send these statements as one line, because between them commits by users with SUPER do not wait for a semi-sync ACK.")
    }

    /// Why commits at the primary do not wait for the cluster.
    private func waiting(_ server: RegisteredServer, _ facts: ObservedServer) -> ServerAlert? {
        // Kingbus switches semi-synchronous replication on right after the server was registered.
        guard server.name != added, view.bypasses.isEmpty, case let weaknesses = facts.weaknesses, !weaknesses.isEmpty else { return nil }
        return ServerAlert(
            code: .primarySemiSync,
            predicate:
                "is the primary, and its confirmed commits can be lost: \(weaknesses.joined(separator: "; "))\(failure(at: server))",
            hint: facts.semiSyncReplicas > 1
                ? "Set rpl_semi_sync_replica_enabled = OFF on all other replicas of the primary."
                : settings.maintenanceOfPrimary(at: view.now) != nil
                    ? "Kingbus corrects this automatically when maintenance ends."
                    : "Kingbus corrects this automatically once the cluster has caught up with the primary.")
    }

    /// Why the primary would not be replaced within seconds, although a person expects that.
    private var missingSuccessor: AlertAnswer? {
        guard let primary = settings.openPrimary, !view.isPrimarySilent, !isFailoverInMaintenance else { return nil }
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
        guard settings.isAutomatic || others.contains(where: { $0.priority > 0 }),
            !(settings.isAutomatic ? decision.automaticCandidates : decision.candidates(besides: [primary.name])).contains(
                where: { decision.isNear($0) || decision.isWithinTargetLag($0) })
        else { return nil }
        let reasons = others.map { server in
            let lag = "it is more than \(FailoverDecision.nearSeconds) s behind" + (lagCause(at: server.name).map { " (\($0.text))" } ?? "")
            return "\(server.name): \(decision.reasonNotToChoose(server) ?? decision.zoneToStayIn(server) ?? lag)"
        }
        let lagging = others.filter { decision.reasonNotToChoose($0) == nil && decision.zoneToStayIn($0) == nil }
        return AlertAnswer(
            code: .noCandidate, subject: AlertSubject.cluster,
            message: "no server could take over from \(primary.name) within seconds: "
                + (others.isEmpty ? "no other server is registered" : reasons.joined(separator: "; ")),
            hint: (lagging.compactMap { lagCause(at: $0.name) }.first.map { $0.hint + " " } ?? "")
                + "If no other alert shows what to do, register another replica with kingbus-ctl servers add."
                + (settings.policy.crossesZones ? "" : " Or allow other zones with kingbus-ctl failover settings --cross-zones."))
    }

    // MARK: - Any server

    private func held(_ server: RegisteredServer) -> ServerAlert? {
        guard server.standing == .held else { return nil }
        let name = server.name
        let reason = server.reason.hasSuffix(".") ? String(server.reason.dropLast()) : server.reason
        // A person who lets it rejoin gives these up, whatever it was held for.
        let surplus = server.errant(in: view[name].facts?.executed ?? GTIDSet(), log: view.log).subtracting(server.surplus)
        let first =
            surplus.isEmpty ? "" : "Rejoining discards \(surplus.brief) on \(name), so first reapply the changes you need on the primary. "
        var steps = [first + "When this is resolved, run kingbus-ctl servers rejoin \(name)."]
        if server.isHeldForOwnTransactions {
            steps.insert("List the errant transactions with kingbus-ctl servers errant \(name).", at: 0)
        }
        if server.isHeldForOwnTransactions, settings.openPrimary != nil, !view.isPrimarySilent {
            steps.append(
                "Alternatively, to keep the errant transactions on \(name) only, run kingbus-ctl servers errant \(name) --cover --force. "
                    + "This injects empty transactions on the primary, and needs no re-clone or rollback.")
        }
        // Otherwise its clients would commit more between the operator's look and the rollback.
        if view[name].facts?.isReadOnly == false { steps.insert(Remedy(["SET GLOBAL super_read_only = ON"]).hint(at: name), at: 0) }
        return ServerAlert(
            code: .serverHeld, predicate: "is held (excluded from failover until an operator acts): \(reason)",
            hint: steps.joined(separator: " "))
    }

    private func login(_ server: RegisteredServer) -> ServerAlert? {
        let name = server.name
        guard name != added, let error = loginFailures[name] else {
            if server.standing == .member, settings.primary?.server != name, view[name].facts?.isOffline == true {
                return ServerAlert(
                    code: .serverLogin, predicate: "has offline_mode=ON and refuses client connections",
                    hint: Remedy(["SET GLOBAL offline_mode = OFF"]).hint(at: name))
            }
            guard view[name].facts?.hasFreeConnection == false else { return nil }
            return ServerAlert(code: .serverLogin, predicate: "has reached max_connections", hint: fullHint(server))
        }
        guard !error.isDiskFull else {
            return ServerAlert(
                code: .serverLogin, predicate: "cannot respond to Kingbus because its disk is full: \(error.reason)",
                hint: "Free space on the disks of its data directory and its tmpdir.")
        }
        let hint =
            switch error.code {
            case .refused(.accessDenied), .refused(.accessDeniedNoPassword):
                (server.standing == .member && !isPrimary(server)
                    ? "\(AlertAnswer.snapshotHint(for: server.address)) Otherwise run" : "Run")
                    + " kingbus-ctl servers add \(name) \(ShellText.word(server.url)) --password-file FILE."
                    + (server.standing == .member
                        ? "" : " If the password was changed while the server was away, it keeps the old password until it replicates.")
                    + (isPrimary(server)
                        ? " \(UpstreamFailure.passwordCaution)" : view[name].facts != nil ? "" : " \(Self.successor(server))")
            case .refused(.accountLocked) where isPrimary(server): accountHint(server, "ACCOUNT UNLOCK")
            case .refused(.passwordExpired) where isPrimary(server):
                "In the following statement, replace the dots with the account's current password. "
                    + accountHint(server, "IDENTIFIED BY '…' PASSWORD EXPIRE NEVER")
            case .refused(.tooManyConnections): fullHint(server)
            case .tls where error.hint != nil: error.remedy ?? ""
            case .refused(.hostBlocked): ConnectErrors.remedy.hint(at: name)
            default:
                "If this persists, check the Kingbus account on that server, and read the server's error log."
                    + (isPrimary(server) ? " \(UpstreamFailure.accountCaution)" : "")
                    + (error.code == .silent ? Self.killAdvice(server) : "")
            }
        return ServerAlert(code: .serverLogin, predicate: "does not accept logins from Kingbus: \(error.reason)", hint: hint)
    }

    /// The statement stays out of the binlog. Otherwise it would wait for an ACK, and block all logins.
    ///
    /// - Parameter change: the end of an ALTER USER.
    private func accountHint(_ primary: RegisteredServer, _ change: String) -> String {
        let user = SQLText.quoted((try? MySQLURL(parsing: primary.url).user) ?? "")
        let account = view[primary.name].facts?.grants?.account ?? user
        return Remedy(["SET sql_log_bin = 0", "ALTER USER \(account) \(change)"]).hint(at: primary.name)
            + " Kingbus logs in again within a minute. To make this change on the replicas, or on a server that is read-only after a "
            + "restart, see runbook-risks.md."
    }

    /// A sentence with a leading space for a former primary that may still be open; otherwise empty. Without a default role, Kingbus cannot end
    /// a CREATE USER that waits there and blocks all logins. A shutdown would report the waiting commits.
    private static func killAdvice(_ server: RegisteredServer) -> String {
        [.left, .fenced].contains(server.standing)
            ? " If it is running but all logins hang, kill \(server.name) with SIGKILL and restart it." : ""
    }

    private func fullHint(_ server: RegisteredServer) -> String {
        let canLeave = isPrimary(server) && loginFailures[server.name] == nil && decision.hasSwitchoverTarget
        return "If this persists, log in to \(server.name) as an administrator, and kill sessions or raise max_connections. "
            + "Kill administrators' sessions first: Kingbus needs the connection that MySQL reserves for administrators."
            + (canLeave ? " Or move the application to another server with kingbus-ctl switchover." : "")
    }

    /// The alert about a server that has not answered this node.
    private func unknown(_ server: RegisteredServer) -> ServerAlert? {
        let name = server.name
        if isPrimary(server), view.isPrimarySilent { return gone(server) }
        guard loginFailures[name] == nil else { return nil }
        guard cluster.members(reaching: name).isEmpty else {
            return ServerAlert(
                code: .serverUnknown, predicate: "has not responded to \(cluster.own.name) in the last few seconds",
                hint: "If this persists, check the network between the node and the server, and the server's load.")
        }
        return ServerAlert(
            code: .serverUnsuitable, predicate: "is unreachable",
            hint: "Start \(name) again.\(Self.killAdvice(server)) "
                + "If it is permanently gone, remove it with kingbus-ctl servers remove \(name). "
                + Self.successor(server))
    }

    /// The alert about a server that Kingbus does not change.
    private func other(_ server: RegisteredServer, _ facts: ObservedServer) -> ServerAlert? {
        guard let reason = server.reasonToLeaveAlone(facts) else { return nil }
        let name = server.name
        var steps = isPrimary(server) && !facts.isGroupMember ? ["Run kingbus-ctl failover --force."] : []
        // With the same server_id it skips what the registered server has committed.
        let hasSkipped = !facts.isGroupMember && !view.required.subtracting(facts.executed).committed(at: server.serverUUID).isEmpty
        if hasSkipped { steps.append(Remedy(needsCopy: true).hint(at: name)) }
        steps.append("Run kingbus-ctl servers remove \(name).")
        if !facts.isGroupMember {
            steps.append("Run kingbus-ctl servers add \(name) \(ShellText.word(server.url)) --password-file FILE --yes.")
        }
        return ServerAlert(
            code: .serverOther, predicate: "is not being managed by Kingbus: \(reason)", hint: steps.joined(separator: " "),
            needsCopy: hasSkipped)
    }

    private func serverID(_ server: RegisteredServer, _ facts: ObservedServer) -> ServerAlert? {
        // Only one of the two has to change.
        guard let twin = decision.twin(of: server.name), !isPrimary(server),
            twin == settings.openPrimary?.name || twin < server.name || view[twin].facts == nil
        else { return nil }
        return ServerAlert(
            code: .serverID, predicate: "has the same server_id as \(twin), so each skips the other's transactions",
            hint: facts.newServerID.hint(at: server.name))
    }

    /// What the table of requirements has found, without advice.
    private func wrongSettings(_ server: RegisteredServer, _ facts: ObservedServer) -> ServerAlert? {
        let role = role(of: server)
        // Kingbus sets some variables itself while it undoes transactions.
        guard server.standing != .undoing, facts["init_connect"].flatMap(ExclusiveWrites.Note.find) == nil else { return nil }
        var findings = facts.findings(for: role, .obstacle).filter { server.standing != .held || !$0.remedy.needsCopy }
        let hasObstacles = !findings.isEmpty
        findings += facts.findings(for: role, .warning)
        if server.name != added { findings += facts.findings(for: role, .restored).filter { !facts.wrongSemiSyncSettings.contains($0) } }
        if !isPrimary(server), server.standing == .member, server.name != added, facts.waitsForACK, facts.isReplicating {
            let name = facts.name(of: Requirement.semiSyncSwitch)
            findings.append(
                Finding(name, "its applier waits for a semi-sync ACK on each transaction", Remedy(["SET PERSIST \(name) = OFF"])))
        }
        let lowerCase = "lower_case_table_names"
        if let own = facts[lowerCase], let wanted = settings.openPrimary.flatMap({ view[$0.name].facts?[lowerCase] }), own != wanted {
            findings.append(
                Finding(lowerCase, is: own, Remedy(remark: "Reinitialize the server with \(lowerCase)=\(wanted) to match the primary.")))
        }
        guard !findings.isEmpty else { return nil }
        let (hint, needsCopy) = (findings.hint(at: server.name), findings.contains(where: \.remedy.needsCopy))
        guard hasObstacles, !isPrimary(server) else {
            let syncs = findings.contains { ObservedServer.syncVariables.contains($0.name) }
            let risk = syncs ? "; it can lose rows in a power failure, so it must be re-cloned after any crash" : ""
            return ServerAlert(
                code: .serverSettings, predicate: "has settings that put commits at risk: \(findings.problems)\(risk)", hint: hint,
                needsCopy: needsCopy)
        }
        return ServerAlert(
            code: .serverUnsuitable, predicate: "cannot be promoted: \(findings.problems)",
            hint: hint + " If it should never be promoted, set its priority to 0 with kingbus-ctl servers add.", needsCopy: needsCopy)
    }

    /// The primary needs these settings, too, for the time after a failover.
    private func channel(_ server: RegisteredServer, _ facts: ObservedServer) -> ServerAlert? {
        guard facts.channel == nil, settings.servers.count > 1, isPrimary(server) || facts.isReadOnly else { return nil }
        // Kingbus gives them to a former primary when it lets that replicate.
        guard !hasServerLogin || !isPrimary(server) && server.standing == .member else { return nil }
        return ServerAlert(
            code: .serverReplication, predicate: "is not configured to replicate from the Kingbus nodes",
            hint: Self.attach(server))
    }

    private static func attach(_ server: RegisteredServer) -> String { "Run \(AlertAnswer.attachCommand(for: server.address))." }

    // MARK: - Replicas and former primaries

    private func writable(_ server: RegisteredServer, _ facts: ObservedServer) -> ServerAlert? {
        guard !facts.isReadOnly, server.name != added || !facts.isReplicating, [.member, .held].contains(server.standing) else {
            return nil
        }
        let name = server.name
        let canBeAdopted = decision.isPromotedByHand(name) && decision.reasonNotToChoose(server, isNamed: true) == nil
        // No other alert says why a change waits for the server that it has chosen.
        let obstacle = isChosen(server) ? decision.reasonNotToChoose(server).map { "; its promotion is blocked because \($0)" } : nil
        return ServerAlert(
            code: .serverWritable, predicate: "is writable, but is not the primary" + (obstacle ?? ""),
            hint: (canBeAdopted ? "If it should be the primary, run kingbus-ctl servers adopt \(name). " : "")
                + Remedy(["SET GLOBAL super_read_only = ON"]).hint(at: name))
    }

    private func replication(_ server: RegisteredServer, _ facts: ObservedServer) -> ServerAlert? {
        let name = server.name
        // This node's log may be some milliseconds behind the one from which the server replicates.
        let errant = facts.executed.subtracting(view.log).committed(at: facts.serverUUID)
        guard errant.isEmpty else {
            return ServerAlert(
                code: .serverUnsuitable,
                predicate: "has errant transactions: \(errant.brief)\(failure(at: server))",
                hint: "Kingbus inspects them automatically, except during maintenance. List them with kingbus-ctl servers errant \(name).")
        }
        if let reason = server.reasonToCheck(facts) {
            return ServerAlert(
                code: .serverUnsuitable, predicate: "is not used until Kingbus has checked its binlog; \(reason)\(failure(at: server))",
                hint: "Kingbus checks it automatically, and retries after a failure.", needsCopy: !failure(at: server).isEmpty)
        }
        guard let channel = facts.channel else { return nil }
        if !channel.sourceUUID.isEmpty, channel.sourceUUID != clusterUUID {
            return ServerAlert(
                code: .serverReplication, predicate: "replicates from \(channel.source) instead of the Kingbus nodes",
                hint: Self.attach(server))
        }
        if !channel.isReceiving, case let skipped = view.log.subtracting(view.required).subtracting(facts.executed), !skipped.isEmpty,
            !channel.error.isEmpty
        {
            return ServerAlert(
                code: .serverReplication, predicate: "is missing transactions that the cluster has skipped: \(skipped.brief)",
                hint: Remedy(needsCopy: true).hint(at: name)
                    + " If it already has their rows, run on \(name): SET GLOBAL gtid_purged = '+\(skipped)'; START REPLICA.",
                needsCopy: true)
        }
        if let alert = failingTLS(channel) { return alert }
        if decision.canRefetchRelayLog(facts) {
            return ServerAlert(
                code: .serverReplication, predicate: "cannot read its relay log: \(channel.error)\(failure(at: server))",
                hint: "Kingbus makes the server fetch the relay log's transactions again, except during maintenance. "
                    + "If the error persists, fix the cause and run START REPLICA on that server.")
        }
        guard channel.isConnected, channel.isApplying else {
            let hint =
                !channel.applierError.isEmpty
                ? Remedy(needsCopy: true).hint(at: name) + " Or fix the cause on that server and run START REPLICA."
                : channel.isRefused
                    ? Self.attach(server)
                    : !channel.isReceiving || !channel.isApplying
                        ? Remedy(["START REPLICA"]).hint(at: name) + " If replication stops again, reconfigure it with kingbus-ctl attach."
                        : "If this persists, check that the server can reach the Kingbus nodes."
            let what = channel.isApplying ? "receiving" : "applying"
            return ServerAlert(
                code: .serverReplication,
                predicate: "is not \(what) transactions" + (channel.error.isEmpty ? "" : ": \(channel.error)"), hint: hint,
                needsCopy: !channel.applierError.isEmpty)
        }
        let progress = view[name].progress
        guard channel.delaySeconds == 0, let lag = progress.lagSeconds(of: facts, behind: view.required)
        else {
            return nil
        }
        guard progress.stalledSeconds >= Self.stalledSeconds || lag > Self.behindSeconds else { return nil }
        let isIdle = channel.lagSeconds == 0 && facts.owned.isEmpty && decision.twin(of: name) == nil
        let stall = progress.stalledSeconds >= Self.stalledSeconds ? " and has made no progress for \(progress.stalledSeconds) s" : ""
        let cause = lagCause(at: name)
        return ServerAlert(
            code: .serverBehind, predicate: "is \(lag) s behind\(stall)" + (cause.map { ": \($0.text)" } ?? ""),
            hint: isIdle
                ? Remedy(["STOP REPLICA", "START REPLICA"]).hint(at: name)
                : cause?.hint ?? "If this persists, check that server for a lock, a large transaction or a slow disk.")
    }

    private func returning(_ server: RegisteredServer, _ facts: ObservedServer) -> ServerAlert? {
        guard server.standing != .held else { return nil }
        let failure = failure(at: server)
        // Advice has become necessary.
        let isDenied = !failure.isEmpty && cluster.failover.isDenied(at: server.name)
        let privileges = isDenied ? facts.findings(for: .primary, .advice).filter(\.remedy.isForPrimary) : []
        let hasApplierError = facts.channel?.applierError.isEmpty == false
        // The error may be from a row that is rolled back now. Without a primary, Kingbus does not start the applier again.
        let mayBeCured = hasApplierError && decision.needsReset(server)
        let needsCopy = hasApplierError && !mayBeCured
        let kill = failure.isEmpty || facts.isReadOnly && !facts.waitsForACK ? "" : Self.killAdvice(server)
        let hint =
            if needsCopy {
                Remedy(needsCopy: true).hint(at: server.name)
            } else if mayBeCured {
                Remedy(["START REPLICA SQL_THREAD"]).hint(at: server.name) + " If the applier stops again, re-clone the server."
            } else if let alert = facts.channel.flatMap(failingTLS) {
                alert.hint
            } else if facts.channel?.isRefused == true {
                Self.attach(server)
            } else {
                privileges.isEmpty
                    ? "Kingbus rejoins it as a replica, and retries after a failure.\(kill)" : privileges.hint(at: server.name)
            }
        return ServerAlert(
            code: .serverReturning, predicate: "is a former primary and has not rejoined as a replica yet\(failure)", hint: hint,
            needsCopy: needsCopy)
    }

    // MARK: - Replicas that are not registered

    /// The readers of all nodes that have the `server_id` of the upstream or of a registered server.
    ///
    /// MySQL stops a replica whose source has its number. With Kingbus in between, the replica drops these transactions without an error.
    private var readerAlerts: [AlertAnswer] {
        var owners = settings.servers.compactMap { server in
            view[server.name].serverID.map { (name: server.name, serverID: $0, serverUUID: server.serverUUID) }
        }
        if settings.servers.isEmpty, let id = cluster.upstream.serverID, let uuid = cluster.upstream.serverUUID {
            owners = [("the upstream", id, uuid)]
        }
        return cluster.replicas.compactMap { reader in
            // A reader without a server_uuid is not a MySQL server.
            guard let uuid = reader.serverUUID, !settings.servers.contains(where: { $0.serverUUID == uuid }),
                let owner = owners.first(where: { $0.serverID == reader.serverID && $0.serverUUID != uuid })
            else { return nil }
            return AlertAnswer(
                code: .replicaServerID, subject: reader.address,
                message:
                    "the replica at \(reader.address) has the same server_id (\(owner.serverID)) as \(owner.name), "
                    + "so it skips that server's transactions",
                hint:
                    "Give the replica a unique server_id and restart its replication. If it has applied later transactions, re-clone it."
            )
        }
    }
}
