import ClusterAPI
import Common
import LogFormat
import MySQLClient
import NodeFailover

/// Collects the alerts about the registered servers, for `kingbus-ctl status`, `servers list` and the metrics. The other extensions of
/// ``ServerOverview`` detect the single alerts. This one decides which of them apply to a server, and in which order. The status is
/// `healthy` if there is no alert, and that must mean that each condition of a lossless failover was verified. So a server that has not
/// responded raises an alert, too. A hint has one step in each sentence.
extension ServerOverview {
    /// All alerts. Those about the primary come before those about other servers.
    var alerts: [AlertAnswer] {
        guard let primary = settings.primary else { return replicaServerIDAlerts }
        let servers = settings.servers.filter(isPrimary) + settings.servers.filter { !isPrimary($0) }
        let ofServers: [AlertAnswer] = servers.flatMap { server in alerts(about: server).map { $0.answer(about: server.name) } }
        // The log's primary and its view of the servers may be outdated, and so would be all other hints.
        guard !settings.awaitsClaim else { return [recoveryAlert] + [bypassAlert].compactMap(\.self) + ofServers }
        let ofPrimary = [noPrimaryAlert(primary), bypassAlert].compactMap(\.self) + abandonedAlerts
        let ofFailover = [flowControlAlert, pausedFailoverAlert ?? noSuccessorAlert].compactMap(\.self)
        return ofPrimary + ofServers + ofFailover + replicaServerIDAlerts + directReplicaAlerts + hookAlerts
    }

    /// The alerts about one server, with their final hints. A server that is being detached or cloned has only the alert about that.
    func alerts(about server: RegisteredServer) -> [ServerAlert] {
        guard !server.isLeaving else { return [leavingAlert(server)] }
        guard view[server.name].facts?.hasUnfinishedCopy != true else {
            let hint = "If the command is no longer running, run it again: \(Self.cloneCommand(server))"
            let predicate = "is not being managed by Kingbus: a clone to this server has not finished"
            return [ServerAlert(code: .serverOther, predicate: predicate, hint: hint)]
        }
        let ofLog = settings.awaitsClaim ? [] : [rowsAlert(server), stoppedChannelAlert(server)]
        return (detectAlerts(at: server) + ofLog).compactMap(\.self).map { alert in
            var alert = alert
            if mayBeOutdated(alert, about: server) {
                alert.hint =
                    "This node may have missed a failover. Before you change \(server.name), check the status on the leader. "
                    + "If there is no leader, check read_only on all servers."
            } else if !isPrimary(server), alert.needsCopy || alert.code == .serverHeld, hasDonor(for: server) {
                let caveat = cloneCaveat(for: server)
                let purpose = "To re-clone \(server.name) and resume its replication" + (caveat.isEmpty ? " in one step" : "")
                alert.hint += " \(purpose), run \(Self.cloneCommand(server)).\(caveat)"
            }
            return alert
        }
    }

    /// Whether another server could be the donor of a clone. A primary is needed, too: the copy replicates before it is registered.
    private func hasDonor(for server: RegisteredServer) -> Bool {
        settings.openPrimary != nil && !view.isPrimaryUnreachable && !donors(for: server.name).isEmpty
    }

    /// Whether the alert's hint would do harm if this node has missed a failover. A partitioned node still has the former primary as the
    /// primary in its log. Its hints would advise the operator to make the former primary writable, and to make the new primary a replica
    /// again.
    private func mayBeOutdated(_ alert: ServerAlert, about server: RegisteredServer) -> Bool {
        guard !alert.hint.isEmpty, cluster.mayHaveMissedChange(from: settings.openPrimary?.name) else { return false }
        let rivals = apparentPrimaries
        return isPrimary(server) ? alert.code == .primaryClosed || !rivals.isEmpty : rivals.contains { $0.name == server.name }
    }

    /// The servers that are not the primary in this node's log, but look like a new primary: they are writable and do not replicate.
    var apparentPrimaries: [RegisteredServer] {
        settings.servers.filter { other in
            !isPrimary(other) && [.member, .held].contains(other.standing)
                && view[other.name].facts.map { !$0.isReadOnly && !$0.isReplicating } == true
        }
    }

    /// The command that re-clones a server.
    static func cloneCommand(_ server: RegisteredServer) -> String {
        "kingbus-ctl servers add \(server.name) \(ShellText.word(server.url)) --clone"
    }

    private func leavingAlert(_ server: RegisteredServer) -> ServerAlert {
        ServerAlert(
            code: .serverLeaving, predicate: "is being detached from Kingbus and is no longer managed",
            hint: "If the command was interrupted, run kingbus-ctl leave or kingbus-ctl servers remove again. "
                + "To keep the server, run kingbus-ctl servers add \(server.name) \(ShellText.word(server.url)) --yes.")
    }

    /// Runs the checks that apply to the server's role and state. A check that finds nothing yields nil.
    private func detectAlerts(at server: RegisteredServer) -> [ServerAlert?] {
        let suspect = suspectAlert(server)
        guard !settings.awaitsClaim else { return [loginAlert(server), view[server.name].facts.flatMap { unmanagedAlert(server, $0) }] }
        guard view.maintenance(of: server.name) == nil else {
            return alertsInMaintenance(about: server) + [isolationAlert(server), suspect]
        }
        var alerts = [heldAlert(server), loginAlert(server), primaryLoginAlert(server), isolationAlert(server), weakLinkAlert(server)]
        guard let facts = view[server.name].facts else { return alerts + [noResponseAlert(server), suspect] }
        if let alert = unmanagedAlert(server, facts) { return [alert] }
        alerts.append(certificateAlert(server, facts))
        // Its transactions may be the primary's, which the log has yet to read, so nothing shows yet whether they are errant.
        if !isPrimary(server), !isChosen(server), let reason = settings.reasonToCompare(server) {
            guard server.standing != .held else { return alerts + [suspect] }
            let predicate = "gets no transactions, because \(reason)\(failureSuffix(at: server))"
            let hint = "This ends by itself once the cluster has read the primary's transactions."
            return alerts + [ServerAlert(code: .serverReplication, predicate: predicate, hint: hint), suspect]
        }
        // A suspect server must be re-cloned or accepted first. Hints about its transactions and its replication would not help.
        if let suspect {
            guard isPrimary(server) else { return alerts + [suspect, writableAlert(server, facts), settingsAlert(server, facts)] }
            let staysReadOnly = ServerAlert(
                code: .primaryClosed, predicate: "is the primary, but stays read-only because it may be missing rows", hint: suspect.hint)
            alerts.append(facts.isReadOnly ? staysReadOnly : blockedWritesAlert(server, facts))
            return alerts + [suspect, semiSyncAlert(server, facts), settingsAlert(server, facts)]
        }
        let primaryChecks = [blockedWritesAlert, semiSyncAlert, purgedAlert, stoppedEventsAlert]
        let commonChecks = [serverIDAlert, settingsAlert, missingChannelAlert, eventPrivilegesAlert, packageUpdateAlert]
        for check in (isPrimary(server) ? primaryChecks : [writableAlert]) + commonChecks { alerts.append(check(server, facts)) }
        alerts.append(accountsAlert(server, facts))
        if isChosen(server) {
            alerts.append(catchUpAlert(server, facts))
        } else if !isPrimary(server) {
            alerts.append(server.standing == .member ? replicationAlert(server, facts) : formerPrimaryAlert(server, facts))
        }
        return alerts
    }

    /// Why the server that a failover or switchover has chosen does not catch up. Kingbus itself stops the replication of that server once
    /// it has all required transactions. So stopped replication is an alert only if transactions are missing, or if the applier has failed.
    private func catchUpAlert(_ server: RegisteredServer, _ facts: ObservedServer) -> ServerAlert? {
        guard let alert = replicationAlert(server, facts) else { return nil }
        let hasStoppedEarly = alert.code == .serverReplication && !view.required.isSubset(of: facts.executed)
        return alert.code == .serverBehind || hasStoppedEarly || facts.channel?.applierError.isEmpty == false ? alert : nil
    }

    /// Maintenance suppresses most alerts about a server. It does not hide that clients cannot write, or that their commits can be lost.
    private func alertsInMaintenance(about server: RegisteredServer) -> [ServerAlert?] {
        guard let facts = view[server.name].facts else { return isPrimary(server) ? [loginAlert(server), noResponseAlert(server)] : [] }
        if let alert = unmanagedAlert(server, facts) { return isPrimary(server) ? [alert] : [] }
        let ofRole = isPrimary(server) ? [blockedWritesAlert(server, facts), semiSyncAlert(server, facts)] : [writableAlert(server, facts)]
        return ofRole + [packageUpdateAlert(server, facts), isPrimary(server) ? accountsAlert(server, facts) : nil]
    }

    /// Why the leader's last task on a server failed, as the end of a message; empty if no task has failed.
    func failureSuffix(at server: RegisteredServer) -> String {
        server.name == justRegistered ? "" : cluster.failover.problems[server.name].map { "; Kingbus's last attempt: \($0)" } ?? ""
    }
}
