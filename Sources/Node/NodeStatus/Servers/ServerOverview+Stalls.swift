import ClusterAPI
import Common
import LogFormat
import MySQLClient
import NodeBase
import NodeFailover

/// Alerts about a writable primary: blocked commits, a bypass, missing binlog events, or a paused automatic failover.
extension ServerOverview {
    /// What this node's own polls show about the primary. The alert `no_leader` uses it to advise for or against a bypass.
    var primaryState: ClusterView.PrimaryState {
        guard settings.primary != nil else { return .unregistered }
        guard let primary = settings.openPrimary, let facts = view[primary.name].facts, apparentPrimaries.isEmpty else { return .unknown }
        // A primary that restarts during a bypass is read-only, and `kingbus-ctl bypass` makes it writable again.
        if facts.isReadOnly { return .readOnly }
        guard view.bypasses.isEmpty else { return .bypassed }
        let progress = view[primary.name].progress
        let waits = progress.reasonForWaiting != nil || progress.awaitingSeconds >= ServerProgress.stuckSeconds
        return waits && facts.waitsForACK && !progress.waitsForDisk ? .blocked : .writable
    }

    /// `SHOW PROCESSLIST` does not show which session holds a global read lock.
    private static let killOfLockHolder: String =
        "SELECT CONCAT('KILL ', processlist_id) FROM performance_schema.metadata_locks JOIN performance_schema.threads "
        + "ON thread_id = owner_thread_id WHERE object_type = 'GLOBAL' AND lock_type = 'SHARED'"

    /// Why commits are blocked on a writable primary: the cluster sends no ACKs, the primary's disk hangs, or a session holds a lock.
    func stuckAlert(_ server: RegisteredServer, _ facts: ObservedServer) -> ServerAlert? {
        let progress = view[server.name].progress
        let lockOut = facts.waitingAccountChange.map { "; a waiting \($0) statement also blocks all logins" } ?? ""
        func stuck(_ reason: String, _ hint: String) -> ServerAlert {
            ServerAlert(code: .primaryStuck, predicate: "is the primary, and its commits are blocked: \(reason)\(lockOut)", hint: hint)
        }
        if !isUpstreamStarted, facts.waitsForACK {
            let waiting = progress.reasonForWaiting.map { "\($0), and " } ?? ""
            return stuck(waiting + "the upstream is stopped", "Run kingbus-ctl upstream start.")
        }
        guard let reason = progress.reasonForWaiting else { return largeTransactionAlert(progress) }
        if progress.waitsForDisk { return stuck(reason, diskHint) }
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

    /// The hint for a primary whose commits wait for its disk.
    private var diskHint: String {
        let check = "Unless this is one very large transaction, check whether the primary's disk is full or hung"
        guard let limit = settings.policy.stuckSeconds else {
            return "\(check), or fail over with kingbus-ctl failover --force. "
                + "To fail over automatically in this case, set kingbus-ctl failover settings --stuck-after."
        }
        let reason = decision.reasonNotToReplace ?? reasonForNoCandidate
        return reason.map { "\(check). Kingbus will not fail over: \($0)." } ?? "Kingbus fails over once this has lasted \(limit) s."
    }

    /// Why the cluster acknowledges nothing, as a clause; nil if it can.
    private var reasonNotToStore: String? {
        guard cluster.leader != nil else { return "the cluster has no leader" }
        guard cluster.upstream.state == .running else { return "the leader is not reading the primary's binlog" }
        return cluster.leaderReport?.alerts.contains { $0.has(.diskSpace) } == true ? "the nodes' disks are full" : nil
    }

    /// The alert if commits wait for ACKs while the cluster log still grows, as during one very large transaction. It has its own code,
    /// because the primary works: load balancers and the failover must not treat it as stuck.
    private func largeTransactionAlert(_ progress: ServerProgress) -> ServerAlert? {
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

    /// The alert if the primary has GTIDs without binlog events, as after the import of an SQL dump.
    func purgedAlert(_ server: RegisteredServer, _ facts: ObservedServer) -> ServerAlert? {
        let missing = missingEvents(facts)
        guard server.name != justRegistered, !view.log.isEmpty, !missing.isEmpty else { return nil }
        return ServerAlert(
            code: .primaryPurged,
            predicate: "is the primary and has GTIDs that are not in its binlog, possibly from an imported SQL dump: \(missing.brief); "
                + "their rows do not replicate to any other server",
            hint: "Run kingbus-ctl upstream skip --gtid \(ShellText.word("\(missing)".filter { !$0.isWhitespace })). "
                + "Then re-clone each replica with servers add --clone --from-primary, unless the dump was also imported on it. "
                + CloneDonors.condition)
    }

    /// The primary's `gtid_purged` that the cluster log lacks, without the primary's own transactions: a follower's log may only lag.
    private func missingEvents(_ facts: ObservedServer) -> GTIDSet {
        let missing = facts.purged.subtracting(view.log)
        return missing.subtracting(missing.committed(at: facts.serverUUID))
    }

    /// The alert if automatic failover is enabled, but would not run if the primary failed now.
    var pausedFailoverAlert: AlertAnswer? {
        guard settings.isAutomatic, let primary = settings.openPrimary, let facts = view[primary.name].facts else { return nil }
        let hasOwnMessage = !view.bypasses.isEmpty || isFailoverInMaintenance || !settings.mayChangeAutomatically(at: view.now)
        guard primary.name != justRegistered, !hasOwnMessage else { return nil }
        var view = view
        // If semi-sync is intact and no events are missing, the cluster has all confirmed commits. A loss risk then only means that this
        // node's log lags by some milliseconds.
        if facts.weaknesses.isEmpty, missingEvents(facts).isEmpty { view.lossRisk = nil }
        return FailoverDecision(view).reasonNotToReplace.map {
            AlertAnswer(
                code: .failoverPaused, subject: AlertSubject.cluster, message: "Kingbus will not fail over if \(primary.name) fails: \($0)",
                hint: AlertAnswer.otherAlertsHint, variant: .consequence)
        }
    }

    /// The alert during a bypass. Its hint states when the bypass ends.
    var bypassAlert: AlertAnswer? {
        guard let bypass = view.bypasses.last, let server = decision.server(of: bypass) else { return nil }
        let now = view[server.name].facts?.time ?? view.now
        let earliest = bypass.until > now ? ", and not before \(UnixTime.text(bypass.until))" : ""
        let end =
            if settings.maintenanceOfPrimary(at: view.now) != nil {
                "The bypass cannot end until maintenance ends."
            } else if bypass.step == .ending {
                "The bypass ends when the cluster has caught up."
            } else {
                "The bypass ends when the cluster has kept up for a minute" + earliest + ". To end it sooner, run kingbus-ctl bypass --end."
            }
        let message =
            "commits on \(server.name) can be lost, and there is no automatic failover: a bypass has been active \(bypass.summary)"
        return AlertAnswer(code: .bypass, subject: server.name, message: message, hint: end)
    }
}
