import ClusterAPI
import Common
import LogFormat
import MySQLClient
import NodeBase
import NodeFailover

/// Alerts about the registered servers that should replicate from the nodes: replicas, former primaries, and held servers.
extension ServerOverview {
    /// A replica that has applied nothing of its backlog for this long is stalled.
    private static let stalledSeconds: UInt64 = 10
    /// A higher lag raises an alert.
    private static let behindSeconds: UInt64 = 60

    /// The alert about a writable replica or held server, which clients could mistake for the primary.
    func writableAlert(_ server: RegisteredServer, _ facts: ObservedServer) -> ServerAlert? {
        guard !facts.isReadOnly, [.member, .held].contains(server.standing) else { return nil }
        // Kingbus makes a replica read-only right after it was registered.
        guard server.name != justRegistered || !facts.isReplicating else { return nil }
        let name = server.name
        let canBeAdopted = decision.isPromotedByHand(name) && decision.reasonNotToChoose(server, isNamed: true) == nil
        // No other alert reports why a failover waits for the server that it has chosen.
        let obstacle = isChosen(server) ? decision.reasonNotToChoose(server).map { "; its promotion is blocked because \($0)" } : nil
        return ServerAlert(
            code: .serverWritable, predicate: "is writable, but is not the primary" + (obstacle ?? ""),
            hint: (canBeAdopted ? "If it should be the primary, run kingbus-ctl servers adopt \(name). " : "")
                + Remedy(["SET GLOBAL super_read_only = ON"]).hint(at: name))
    }

    /// The first problem of a replica: errant transactions, a wrong source, replication that has stopped, or lag.
    func replicationAlert(_ server: RegisteredServer, _ facts: ObservedServer) -> ServerAlert? {
        let name = server.name
        // The server may replicate from a node whose log is some milliseconds ahead of this node's. So only transactions that the server
        // has committed itself count as errant.
        let errant = facts.executed.subtracting(view.log).committed(at: facts.serverUUID)
        guard errant.isEmpty else {
            return ServerAlert(
                code: .serverUnsuitable, predicate: "has errant transactions: \(errant.brief)\(failureSuffix(at: server))",
                hint: "Kingbus inspects them automatically, except during maintenance. List them with kingbus-ctl servers errant \(name).")
        }
        if let reason = server.reasonToCheck(facts) {
            return ServerAlert(
                code: .serverUnsuitable,
                predicate: "is not used until Kingbus has checked its binlog; \(reason)\(failureSuffix(at: server))",
                hint: "Kingbus checks it automatically, and retries after a failure.", needsCopy: !failureSuffix(at: server).isEmpty)
        }
        guard let channel = facts.channel else { return nil }
        if !channel.sourceUUID.isEmpty, channel.sourceUUID != clusterUUID {
            return ServerAlert(
                code: .serverReplication, predicate: "replicates from \(channel.source) instead of the Kingbus nodes",
                hint: Self.attachHint(server))
        }
        // After `upstream skip`, the cluster has GTIDs without their events. The nodes refuse a replica that still needs those events.
        let skipped = channel.isReceiving ? GTIDSet() : view.log.subtracting(view.required).subtracting(facts.executed)
        if !skipped.isEmpty, !channel.error.isEmpty {
            return ServerAlert(
                code: .serverReplication, predicate: "is missing transactions that the cluster has skipped: \(skipped.brief)",
                hint: Remedy(needsCopy: true).hint(at: name)
                    + " If it already has their rows, run on \(name): SET GLOBAL gtid_purged = '+\(skipped)'; START REPLICA.",
                needsCopy: true)
        }
        // The alert `server_id` has the remedy.
        if view[name].progress.wouldSkipNext, decision.twin(of: name) != nil { return nil }
        if let alert = replicationTLSAlert(channel) { return alert }
        if !channel.isConnected, channel.applierError.isEmpty, let remedy = channel.deniedPortRemedy {
            return ServerAlert(code: .serverReplication, predicate: "is not receiving transactions: \(channel.error)", hint: remedy)
        }
        if decision.canRefetchRelayLog(facts) {
            return ServerAlert(
                code: .serverReplication, predicate: "cannot read its relay log: \(channel.error)\(failureSuffix(at: server))",
                hint: "Kingbus makes the server fetch the relay log's transactions again, except during maintenance. "
                    + "If the error persists, fix the cause and run START REPLICA on that server.")
        }
        if channel.isStoppedByLock {
            return ServerAlert(
                code: .serverReplication, predicate: "is not applying transactions: \(channel.error)\(failureSuffix(at: server))",
                hint: Remedy(["START REPLICA"]).hint(at: name)
                    + " If the applier was changing a non-transactional table, compare that table with the primary's afterwards.")
        }
        guard channel.isConnected, channel.isApplying else {
            let hint =
                if !channel.applierError.isEmpty {
                    pluginHint(for: server, facts) ?? Remedy(needsCopy: true).hint(at: name)
                        + " Or fix the cause on that server and run START REPLICA."
                } else if channel.isRefused {
                    Self.attachHint(server)
                } else if !channel.isReceiving || !channel.isApplying {
                    Remedy(["START REPLICA"]).hint(at: name) + " If replication stops again, reconfigure it with kingbus-ctl attach."
                } else {
                    "If this persists, check that the server can reach the Kingbus nodes."
                }
            let what = channel.isApplying ? "receiving" : "applying"
            return ServerAlert(
                code: .serverReplication, predicate: "is not \(what) transactions" + (channel.error.isEmpty ? "" : ": \(channel.error)"),
                hint: hint, needsCopy: !channel.applierError.isEmpty)
        }
        let progress = view[name].progress
        guard channel.delaySeconds == 0, let lag = progress.lagSeconds(of: facts, behind: view.required) else { return nil }
        guard progress.stalledSeconds >= Self.stalledSeconds || lag > Self.behindSeconds else { return nil }
        // MySQL reports no lag and applies nothing, although transactions are missing: the receiver gets nothing, so the hint restarts it.
        // A restart would not help a server that drops the transactions because of a duplicate server_id.
        let isIdle = channel.lagSeconds == 0 && facts.owned.isEmpty && decision.twin(of: name) == nil
        let stall = progress.stalledSeconds >= Self.stalledSeconds ? " and has made no progress for \(progress.stalledSeconds) s" : ""
        let cause = lagCause(at: name)
        return ServerAlert(
            code: .serverBehind, predicate: "is \(lag) s behind\(stall)" + (cause.map { ": \($0.text)" } ?? ""),
            hint: isIdle
                ? Remedy(["STOP REPLICA", "START REPLICA"]).hint(at: name)
                : cause?.hint ?? "If this persists, check that server for a lock, a large transaction or a slow disk.")
    }

    /// The alert about a former primary that has not rejoined. Its hint depends on what keeps Kingbus from rejoining the server.
    func formerPrimaryAlert(_ server: RegisteredServer, _ facts: ObservedServer) -> ServerAlert? {
        guard server.standing != .held else { return nil }
        if let alert = importedErrantAlert(server, facts) { return alert }
        let failure = failureSuffix(at: server)
        // Some privileges are normally only advice. If a task has failed for a missing privilege, the hint grants them.
        let isDenied = !failure.isEmpty && cluster.failover.isDenied(at: server.name)
        let privileges = isDenied ? advice(in: facts, for: .primary).filter(\.remedy.isForPrimary) : []
        let hasApplierError = facts.channel?.applierError.isEmpty == false
        // The applier may have failed on a row that is rolled back by now, so a restart can be enough. Without a primary, Kingbus does not
        // restart the applier itself.
        let mayBeCured = hasApplierError && decision.needsReset(server)
        let needsCopy = hasApplierError && !mayBeCured && facts.channel?.isStoppedByLock == false
        let isFenced = facts.isReadOnly && !facts.waitsForACK
        let kill = failure.isEmpty || isFenced ? "" : Self.killAdvice(server)
        let hint =
            if needsCopy {
                pluginHint(for: server, facts) ?? Remedy(needsCopy: true).hint(at: server.name)
            } else if mayBeCured {
                Remedy(["START REPLICA SQL_THREAD"]).hint(at: server.name) + " If the applier stops again, re-clone the server."
            } else if let alert = facts.channel.flatMap(replicationTLSAlert) {
                alert.hint
            } else if facts.channel?.isRefused == true {
                Self.attachHint(server)
            } else {
                privileges.isEmpty
                    ? "Kingbus rejoins it as a replica, and retries after a failure.\(kill)" : privileges.hint(at: server.name)
            }
        return ServerAlert(
            code: .serverReturning, predicate: "is a former primary and has not rejoined as a replica yet\(failure)", hint: hint,
            needsCopy: needsCopy)
    }

    /// The alert about a held server. Its hint lists the operator's steps in order.
    func heldAlert(_ server: RegisteredServer) -> ServerAlert? {
        guard server.standing == .held else { return nil }
        let name = server.name
        let reason = server.reason.hasSuffix(".") ? String(server.reason.dropLast()) : server.reason
        // `servers rejoin` discards these transactions, even if the server is held for another reason.
        let errant = server.errant(in: view[name].facts?.executed ?? GTIDSet(), log: view.log).subtracting(server.surplus)
        let first =
            errant.isEmpty ? "" : "Rejoining discards \(errant.brief) on \(name), so first reapply the changes you need on the primary. "
        var steps: [String] = []
        // On a writable server, clients could commit more after the operator has listed the errant transactions, and before the rollback.
        if view[name].facts?.isReadOnly == false { steps.append(Remedy(["SET GLOBAL super_read_only = ON"]).hint(at: name)) }
        if server.isHeldForOwnTransactions { steps.append("List the errant transactions with kingbus-ctl servers errant \(name).") }
        steps.append(first + "When this is resolved, run kingbus-ctl servers rejoin \(name).")
        if server.isHeldForOwnTransactions, settings.openPrimary != nil, !view.isPrimaryUnreachable {
            steps.append(
                "Alternatively, to keep the errant transactions on \(name) only, run kingbus-ctl servers errant \(name) --cover --force. "
                    + "This injects empty transactions on the primary, and needs no re-clone or rollback.")
        }
        return ServerAlert(
            code: .serverHeld, predicate: "is held (excluded from failover until an operator acts): \(reason)",
            hint: steps.joined(separator: " "))
    }

    /// The alert if a server has no replication channel. The primary needs one, too, to rejoin as a replica after a failover.
    func missingChannelAlert(_ server: RegisteredServer, _ facts: ObservedServer) -> ServerAlert? {
        guard facts.channel == nil, settings.servers.count > 1, isPrimary(server) || facts.isReadOnly else { return nil }
        // If Kingbus has a replication login for the servers, it configures the channel itself when a former primary rejoins.
        let isReplica = !isPrimary(server) && server.standing == .member
        guard !hasServerLogin || isReplica else { return nil }
        return ServerAlert(
            code: .serverReplication, predicate: "is not configured to replicate from the Kingbus nodes", hint: Self.attachHint(server))
    }

    private static func attachHint(_ server: RegisteredServer) -> String { "Run \(AlertAnswer.attachCommand(for: server.address))." }
}
