import Common
import LogFormat
import MySQLClient
import NodeBase

/// The entry point for each server other than the primary that responds and has no running task. These rules lead to ``ReplicaRules`` for a
/// replica, and to ``RejoinRules`` for a former primary or a held server.
struct ServerRules: ServerRuleList {
    static let rules: [Rule<Self>] = [
        Rule("hold a server whose task needs an operator", \.hold),
        Rule("back off after a failed task") { $0.record.isBackingOff ? .idle : nil },
        Rule("reconcile a replica", \.reconcileReplica),
        Rule("let a former primary rejoin") { $0.server.standing == .member ? nil : RejoinRules($0.decision, $0.server, $0.facts).action },
    ]

    let decision: FailoverDecision
    let server: RegisteredServer
    let facts: ObservedServer

    /// A task has found errant transactions that a client may have seen, or that cannot be rolled back. The hold waits until there is a
    /// primary, because this server may be the only candidate.
    private var hold: Action? {
        let isNeeded = server.standing == .member ? view.settings.openPrimary == nil : decision.mayReturn(server, facts)
        guard let reason = record.evidence.reasonToHold, !isNeeded else { return nil }
        return decision.hold(server, facts, reason, cause: record.evidence.holdCause)
    }

    private var reconcileReplica: Action? {
        server.standing == .member ? ReplicaRules(decision: decision, server: server, facts: facts).action : nil
    }
}

/// The rules for a replica. They hold it if its data may have diverged, and otherwise keep it read-only and replicating from a node.
struct ReplicaRules: ServerRuleList {
    static let rules: [Rule<Self>] = [
        Rule("hold a replica that has skipped transactions", \.holdForGap),
        Rule("hold a replica with a filter", \.holdForFilter),
        Rule("examine and cover a replica's errant transactions", \.coverErrant),
        Rule("examine a candidate's errant transactions", \.examine),
        Rule("let a restored replica rejoin") {
            $0.decision.isRestored($0.server, $0.facts) ? .change(.standing(.fenced, of: $0.name)) : nil
        },
        Rule("make a replica read-only", \.makeReadOnly),
        Rule("repair a replica's applier", \.repairApplier),
        Rule("move a replica to another node") { $0.decision.moveToAnotherNode($0.server, $0.facts) },
        Rule("renew a replica's password") { $0.decision.renewLogin($0.server, $0.facts) },
        Rule("remove a replica's bypass marker") { $0.decision.removeMark(at: $0.name, $0.facts) },
        Rule("restore a replica's settings", \.restore),
        Rule("install a replica's semi-sync plugin", \.installPlugin),
    ]

    let decision: FailoverDecision
    let server: RegisteredServer
    let facts: ObservedServer

    /// The replica had the `server_id` of a primary, and has ignored its transactions. If it got them now, they would overwrite newer rows.
    private var holdForGap: Action? {
        let gap = record.progress.gap
        return gap.isEmpty ? nil : holdForReclone("it has a GTID gap (it skipped transactions and applied later ones): \(gap.brief)")
    }

    /// With a replication filter, the replica gets all GTIDs, but not all rows. It must never become the primary. While a member of
    /// release 0.8.0 keeps the log from storing the mark of ``FailoverDecision/trackRows``, a hold takes its place.
    private var holdForFilter: Action? {
        guard !view.hasLevelNine, server.priority > 0, case let filters = facts.filters, !filters.isEmpty else { return nil }
        return decision.hold(server, facts, RegisteredServer.filterHoldPrefix + "\(filters.problems). \(filters.hint(at: name))")
    }

    /// The replica has errant transactions, and a task examines them in its binlog. If they change no data, the primary covers them with
    /// empty transactions. An example is a cron job's FLUSH PRIVILEGES, which gets a GTID in spite of `super_read_only`. If somebody has
    /// written rows, the task fails, and the replica is held.
    private var coverErrant: Action? {
        guard let primary = view.settings.openPrimary.flatMap({ decision.changeable($0.name) }) else { return nil }
        // After a restore of the cluster, replicas have transactions of the primary that the log has yet to get again.
        let errant = facts.executed.subtracting(view.log).subtracting(primary.executed)
        guard !errant.isEmpty else { return nil }
        // A replica that reads from the primary itself can be ahead of the primary's last response.
        if facts.channel?.sourceUUID == primary.serverUUID, errant == errant.committed(at: primary.serverUUID) { return nil }
        let proof = decision.proveExpendable(errant, at: server, unprovedReason: FailoverDecision.writtenToReplica)
        return proof ?? decision.cover(errant, of: server) ?? .idle
    }

    /// The primary has failed before it could cover a replica's errant transactions. If they change no data, the replica can be promoted.
    private var examine: Action? {
        view.settings.openPrimary == nil || view.isPrimaryUnreachable ? decision.examineErrantTransactions(of: server) : nil
    }

    /// A playbook has switched `read_only` off, because its inventory still lists this server as the primary.
    private var makeReadOnly: Action? {
        !facts.isReadOnly && server.priority > 0 && !decision.isPromotedByHand(name) ? perform(.makeReadOnly) : nil
    }

    /// A corrupt relay log or a lock has stopped the applier. A suspect replica is not repaired, because it must not apply anything.
    private var repairApplier: Action? { server.mayLackRows(facts) ? nil : decision.repairApplier(of: server, facts) }

    /// After RESET PERSIST, the replica would start writable. With semi-sync enabled, its applier would wait for ACKs that nobody sends.
    private var restore: Action? {
        guard facts.isReadOnly, !record.justRanOptionalTask else { return nil }
        return !facts.startsReadOnly || facts.waitsForACK ? perform(.restoreReplica) : nil
    }

    /// An upgrade of MySQL has removed the plugin, without which the replica cannot be promoted. The task restarts the applier, so it waits
    /// while an operator has stopped that, or a backup runs.
    private var installPlugin: Action? {
        let run = facts.startedAt ?? 0
        guard facts.lacksPlugin, server.priority > 0, record.evidence.runWithoutPlugin != run, !facts.hasLock, let channel = facts.channel
        else { return nil }
        return channel.isApplying || channel.hasFailedInitialization ? perform(.installPlugin(inRun: run)) : nil
    }
}
