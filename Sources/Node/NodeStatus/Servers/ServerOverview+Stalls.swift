import ClusterAPI
import Common
import LogFormat
import MySQLClient
import NodeBase
import NodeFailover
import NodeUpstream

/// Alerts about commits that wait, that will wait after the next step, or that a bypass lets go on.
extension ServerOverview {
    var primaryState: ClusterView.PrimaryState {
        guard settings.primary != nil else { return .unregistered }
        guard let primary = settings.openPrimary, let facts = view[primary.name].facts, openedServers.isEmpty else { return .unknown }
        // A primary that has restarted during a bypass is closed, and the command opens it again.
        if facts.isReadOnly { return .readOnly }
        guard view.bypasses.isEmpty else { return .bypassed }
        let progress = view[primary.name].progress
        let waits = progress.reasonForWaiting != nil || progress.awaitingSeconds >= ServerProgress.stuckSeconds
        return waits && facts.waitsForACK && !progress.waitsForDisk ? .waiting : .open
    }

    /// `SHOW PROCESSLIST` does not show which session holds a global read lock.
    private static let killOfLockHolder: String =
        "SELECT CONCAT('KILL ', processlist_id) FROM performance_schema.metadata_locks JOIN performance_schema.threads "
        + "ON thread_id = owner_thread_id WHERE object_type = 'GLOBAL' AND lock_type = 'SHARED'"

    /// Why commits do not end at a primary that is open for writes.
    func stall(_ server: RegisteredServer, _ facts: ObservedServer) -> ServerAlert? {
        let progress = view[server.name].progress
        let lockOut = facts.waitingAccountChange.map { "; a waiting \($0) statement also blocks all logins" } ?? ""
        func stuck(_ reason: String, _ hint: String) -> ServerAlert {
            ServerAlert(code: .primaryStuck, predicate: "is the primary, and its commits are blocked: \(reason)\(lockOut)", hint: hint)
        }
        if !isUpstreamStarted, facts.waitsForACK {
            return stuck(
                (progress.reasonForWaiting.map { "\($0), and " } ?? "") + "the upstream is stopped", "Run kingbus-ctl upstream start.")
        }
        guard let reason = progress.reasonForWaiting else { return largeTransaction(progress) }
        if progress.waitsForDisk { return stuck(reason, stuckHint) }
        if facts.waitsForACK, let cause = reasonNotToStore {
            return stuck("\(reason), and \(cause)", "\(AlertAnswer.otherAlertsHint) \(AlertAnswer.bypassHint)")
        }
        if facts.isLocked {
            return stuck(
                reason,
                "If the lock persists, kill the session that holds it, for example a backup that ran FLUSH TABLES WITH READ LOCK. "
                    + "This query on \(server.name) prints the KILL statement: \(Self.killOfLockHolder).")
        }
        let hint = "Unless this is one very large transaction, check the primary's disk, or fail over with kingbus-ctl failover --force."
        return stuck(reason, hint + (facts.isAwaitingACK ? " \(AlertAnswer.bypassHint)" : ""))
    }

    /// Why the cluster acknowledges nothing, as a clause; nil if it can.
    private var reasonNotToStore: String? {
        guard cluster.leader != nil else { return "the cluster has no leader" }
        guard cluster.upstream.state == .running else { return "the leader is not reading the primary's binlog" }
        return cluster.leaderReport?.alerts.contains { $0.has(.diskSpace) } == true ? "the nodes' disks are full" : nil
    }

    /// The primary works, so load balancers and the failover must not take it for stuck.
    private func largeTransaction(_ progress: ServerProgress) -> ServerAlert? {
        guard progress.awaitingSeconds >= ServerProgress.stuckSeconds else { return nil }
        let cause =
            openRun.map { run in
                "the transaction \(run.gtid.map { "\($0)" } ?? "in transit") (\((run.lastOffset - run.offset) / 1_000_000) MB stored)"
            } ?? "earlier transactions that the cluster is still storing"
        return ServerAlert(
            code: .largeTransaction,
            predicate: "is the primary, and all its commits have been blocked for \(progress.awaitingSeconds) s behind \(cause)",
            hint: "Commits resume once the cluster has stored that data. \(AlertAnswer.bypassHint)")
    }

    /// The primary refuses Kingbus's account. Monitoring must tell that from the same at a replica, so it has a code of its own.
    func refusal(_ server: RegisteredServer) -> ServerAlert? {
        guard isPrimary(server), server.name != added, let error = loginFailures[server.name] else { return nil }
        if error.badCertificate != nil {
            return ServerAlert(
                code: .primaryLogin,
                predicate: "is the primary, and new TLS connections to it fail; commits will block once the nodes' existing connections "
                    + "are used up",
                hint: "Do not restart any node or server until this is fixed. \(error.remedy ?? "")")
        }
        guard case .refused = error.code, !error.isTransient else { return nil }
        return ServerAlert(
            code: .primaryLogin,
            predicate: "is the primary and refuses Kingbus's logins; commits will block once the nodes' existing connections are used up",
            hint: "Do not restart any node until this is fixed. \(UpstreamFailure.accountCaution)")
    }

    /// The primary has GTIDs without events, as after the import of a dump.
    func purged(_ server: RegisteredServer, _ facts: ObservedServer) -> ServerAlert? {
        guard server.name != added, !view.log.isEmpty, case let missing = missingEvents(facts), !missing.isEmpty else { return nil }
        return ServerAlert(
            code: .primaryPurged,
            predicate:
                "is the primary and has GTIDs that are not in its binlog, possibly from an imported SQL dump: \(missing.brief); "
                + "their rows do not replicate to any other server",
            hint: "Run kingbus-ctl upstream skip --gtid \(ShellText.word("\(missing)".filter { !$0.isWhitespace })). "
                + "Then re-clone each replica with servers add --clone --from-primary, unless the dump was also imported on it.")
    }

    /// The log of a follower may be behind the primary's own transactions.
    private func missingEvents(_ facts: ObservedServer) -> GTIDSet {
        let missing = facts.purged.subtracting(view.log)
        return missing.subtracting(missing.committed(at: facts.serverUUID))
    }

    /// Automatic failover is on, and would not happen. The limit of changes and a maintenance have their own messages.
    var pausedFailover: AlertAnswer? {
        guard settings.isAutomatic, let primary = settings.openPrimary, let facts = view[primary.name].facts, primary.name != added,
            view.bypasses.isEmpty, !isFailoverInMaintenance, settings.mayChangeAutomatically(at: view.now)
        else { return nil }
        var view = view
        // Otherwise the reason is only that this node's log is some milliseconds behind.
        if facts.weaknesses.isEmpty, missingEvents(facts).isEmpty { view.lossRisk = nil }
        return FailoverDecision(view).reasonNotToReplace.map {
            AlertAnswer(
                code: .failoverPaused, subject: AlertSubject.cluster, message: "Kingbus will not fail over if \(primary.name) fails: \($0)",
                hint: AlertAnswer.otherAlertsHint, variant: .consequence)
        }
    }

    var bypass: AlertAnswer? {
        guard let bypass = view.bypasses.last, let server = decision.server(of: bypass) else { return nil }
        let now = view[server.name].facts?.time ?? view.now
        let end =
            settings.maintenanceOfPrimary(at: view.now) != nil
            ? "The bypass cannot end until maintenance ends."
            : bypass.step == .ending
                ? "The bypass ends when the cluster has caught up."
                : "The bypass ends when the cluster has kept up for a minute"
                    + (bypass.until > now ? ", and not before \(UnixTime.text(bypass.until))" : "")
                    + ". To end it sooner, run kingbus-ctl bypass --end."
        return AlertAnswer(
            code: .bypass, subject: server.name,
            message:
                "commits on \(server.name) can be lost, and there is no automatic failover: a bypass has been active \(bypass.summary)",
            hint: end)
    }

    // MARK: - Other readers of the servers

    /// Each reader of a server, and whether it is a replica that a failover would leave with other rows.
    private var directReaders: [(text: String, reader: DirectReader, isAtRisk: Bool)] {
        let hasCandidates = settings.servers.contains { !isPrimary($0) && $0.priority > 0 && !$0.isLeaving }
        return settings.servers.flatMap { server in
            (readers[server.name] ?? []).map { reader in
                (reader.risk(at: server.name), reader, isPrimary(server) && hasCandidates && !reader.serverUUID.isEmpty)
            }
        }
    }

    var directReplicas: [AlertAnswer] {
        directReaders.filter(\.isAtRisk).map {
            AlertAnswer(code: .directReplica, subject: $0.reader.serverUUID, message: $0.text, hint: $0.reader.advice)
        }
    }

    var readerWarnings: [String] { directReaders.filter { !$0.isAtRisk }.map { "\($0.text). \($0.reader.advice)" } }
}

extension DirectReader {
    /// What can happen to it, as a sentence without a full stop.
    package func risk(at server: String) -> String {
        "\(name) reads directly from \(server) instead of the Kingbus nodes; it will not follow a failover, and may keep transactions "
            + "that are rolled back"
    }
}
