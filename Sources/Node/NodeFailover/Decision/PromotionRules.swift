import Common
import LogFormat
import MySQLClient

/// The rules that prepare the chosen server of a failover or switchover, and then name it as the primary in the log. ``ChoiceRules`` call
/// them while that server responds and can be promoted. ``PrimaryRules`` make it writable afterwards.
struct PromotionRules: ServerRuleList {
    static let rules: [Rule<Self>] = [
        Rule("wait for the chosen server's task") { $0.decision.waitForTask(of: $0.name) },
        Rule("avoid a backup at the chosen server", \.avoidBackup),
        Rule("kill the sessions that block the chosen server", \.killLockHolders),
        Rule("wait for a lock at the chosen server", \.waitForLock),
        Rule("let the chosen server catch up", \.catchUp),
        Rule("make the other servers read-only") { $0.decision.makeOthersReadOnly(besides: $0.name) },
        Rule("make the chosen server read-only", \.makeReadOnly),
        Rule("stop replication at the chosen server", \.stopReplication),
        Rule("disable semi-sync at the chosen server", \.disableSemiSync),
        Rule("wait for the hook closed", \.waitForHook),
        Rule("record that the reset of a binlog begins", \.beginReset),
        Rule("name the chosen server as the primary") { .change(.promote($0.name)) },
    ]

    let decision: FailoverDecision
    let primary: PrimaryStep
    let server: RegisteredServer
    let facts: ObservedServer
    /// The other candidates that have not failed, the best one first.
    let others: [String]

    /// Whether this is a switchover that can still revert to the former primary.
    private var canRevert: Bool { view.switchoverAge ?? .infinity < FailoverDecision.revertTimeout }
    /// Whether Kingbus may kill sessions that block the server; it pauses after each attempt. A switchover reverts instead. A manually
    /// promoted server keeps its clients. A replica that a playbook has only made writable does not, as a lock can keep it writable.
    private var mayKillSessions: Bool { !decision.isPromotedByHand(name) && !canRevert && !record.justRanOptionalTask }

    /// The other candidates that are worth changing to. A server that the application could not use, for example at `max_connections`,
    /// would not end the outage. Such a server counts only if the chosen server is unusable, too, or lags far behind. A server whose rows
    /// differ counts only as ``FailoverDecision/substitutes(for:among:)`` allows.
    private var alternatives: [String] {
        let substitutes = decision.substitutes(for: name, among: others)
        guard decision.reasonForNoClients(at: name) == nil, decision.isNear(name) else { return substitutes }
        return substitutes.filter { decision.reasonForNoClients(at: $0) == nil }
    }

    /// The primary fails during the nightly backup of its replica, and another replica can take over at once.
    private var avoidBackup: Action? {
        guard facts.hasLock, mayKillSessions, name != primary.target else { return nil }
        return alternatives.first { decision.hasCaughtUp($0) && decision.changeable($0)?.hasLock == false }.map { .change(.choose($0)) }
    }

    /// A backup or a report blocks the chosen server, and writers would wait until it ends. Kingbus kills the blocking sessions if a global
    /// read lock or backup lock has lasted for some seconds, or if the applier is stalled and no alternative has caught up.
    private var killLockHolders: Action? {
        let isLocked = facts.hasLock && record.progress.lockSeconds >= FailoverDecision.blockedSeconds
        let isStalled = decision.isStalled(name) && facts.channel?.isApplying == true && !alternatives.contains(where: decision.hasCaughtUp)
        return mayKillSessions && (isLocked || isStalled) ? perform(.killLockHolders) : nil
    }

    /// A backup has just taken its lock, and may release it at once. If the lock lasts, a switchover reverts to the former primary, and a
    /// failover kills the holder. A failover waits here only after the server has caught up.
    private var waitForLock: Action? {
        let isInSwitchover = facts.isLocked && facts.isReadOnly && canRevert && name != decision.fallbackPrimary
        guard isInSwitchover || facts.hasLock && mayKillSessions && decision.hasCaughtUp(name) else { return nil }
        return .wait(for: "the \(facts.isLocked ? "global read lock" : "backup lock") on \(name) to be released")
    }

    private var catchUp: Action? {
        guard !view.required.isSubset(of: facts.executed) else {
            // After a recovery, its relay log may be the only copy of confirmed commits.
            let isApplying = view.settings.isInheriting && !facts.unapplied.isSubset(of: view.log)
            return isApplying ? .wait(for: "\(name) to apply its relay log") : nil
        }
        return CatchUpRules(decision: decision, server: server, facts: facts, others: others, alternatives: alternatives).action
    }

    /// If performance_schema hides a backup lock, only the failure of STOP REPLICA shows the lock. A server with a failed task stays chosen
    /// only if no other candidate is left. So the next attempt may kill the clients.
    private var stopReplication: Action? {
        guard facts.isReplicating else { return nil }
        let isBlocked = mayKillSessions && record.hasFailed && view.stepAge >= Double(FailoverDecision.blockedSeconds)
        return perform(isBlocked ? .killBackupAndStopReplication : .stopReplication)
    }

    /// A playbook has switched `read_only` off, so clients could write before commits wait for an ACK. An adopted server keeps its clients.
    private var makeReadOnly: Action? { facts.isReadOnly || decision.isAdoptedTarget(name) ? nil : perform(.makeReadOnly) }

    /// Somebody has enabled semi-sync at this replica. A read-only primary with semi-sync enabled looks as if an operator had made it
    /// read-only, so Kingbus would never make it writable after the promotion.
    private var disableSemiSync: Action? {
        guard facts.isReadOnly, !facts.isYetToBeMadeWritable, server.standing == .member else { return nil }
        guard record.justRanOptionalTask else { return perform(.restoreReplica) }
        // The optional task that has just ended may have been a different one, so wait and try again. If disabling semi-sync has no effect
        // for too long, the server is promoted anyway, and an operator must make it writable.
        return view.stepAge < FailoverDecision.revertTimeout ? .wait(for: "\(name) to stop waiting for ACKs") : nil
    }

    /// This server has rolled back transactions, and the last primary was lost before it could commit empty transactions with their GTIDs.
    /// An operator has named this server with `--force`, so its binlog is reset; see ``FailoverDecision/needsReset(_:)``.
    private var beginReset: Action? {
        decision.needsReset(server) ? .change(.beginReset(of: name, keeping: facts.executed.subtracting(server.surplus))) : nil
    }

    /// The operator's hook powers the former primary off, or moves an address away from it.
    private var waitForHook: Action? {
        if let failure = view.hookFailure {
            return .wait(for: "the hook 'closed' to succeed (it \(failure)), or for kingbus-ctl failover --to \(name) --force")
        }
        return view.waitsForHook ? .wait(for: "the hook 'closed'") : nil
    }
}

/// The rules for a chosen server that lacks transactions of the log. ``PromotionRules`` call them. The server may need a long time to catch
/// up, or never do so. These rules remove what blocks its replication, or choose a faster candidate.
struct CatchUpRules: ServerRuleList {
    static let rules: [Rule<Self>] = [
        Rule("stop the chosen server's wait for ACKs", \.disableSemiSync),
        Rule("repair the chosen server's applier", \.repairApplier),
        Rule("choose a server that catches up sooner", \.chooseFaster),
        Rule("connect the chosen server to the leader", \.connect),
        Rule("wait for the chosen server to catch up") { .wait(for: "\($0.name) to catch up") },
    ]

    /// If the server still lacks transactions after this time, it is pointed at the leader, in seconds.
    private static let receivingTimeout = 1.0

    let decision: FailoverDecision
    let server: RegisteredServer
    let facts: ObservedServer
    /// See ``PromotionRules/others`` and ``PromotionRules/alternatives``.
    let others: [String]
    let alternatives: [String]

    private var channel: ReplicationChannel { facts.channel ?? ReplicationChannel() }
    /// The best other candidate that has all required transactions.
    private var caughtUp: String? { alternatives.first(where: decision.hasCaughtUp) }

    /// Somebody has enabled semi-sync at this replica. Its applier then waits for ACKs that nobody sends. The fence ends that wait.
    private var disableSemiSync: Action? { facts.waitsForACK ? perform(.fence) : nil }

    /// A corrupt relay log or a lock has stopped this replica's applier. It is repaired now only if no alternative has caught up.
    private var repairApplier: Action? { caughtUp == nil ? decision.repairApplier(of: server, facts) : nil }

    /// The chosen server has not caught up in time, and another candidate has. If its applier has stopped with an error or waits for a
    /// global read lock, even a candidate that lacks transactions is better: that one may only need another source, or START REPLICA.
    private var chooseFaster: Action? {
        guard view.stepAge >= ChoiceRules.timeout else { return nil }
        if let caughtUp { return .change(.choose(caughtUp)) }
        if !channel.isApplying, !channel.error.isEmpty { return others.first.map { .change(.choose($0)) } }
        guard facts.isLocked else { return nil }
        return alternatives.first { decision.changeable($0)?.isLocked == false }.map { .change(.choose($0)) }
    }

    /// The node from which the server replicates has failed together with the primary. Or an earlier leader died while it changed the
    /// server's source, and left replication stopped. In both cases the server is pointed at this node.
    private var connect: Action? {
        let isDue = view.stepAge >= Self.receivingTimeout || view.sources.lost.contains(channel.source)
        guard isDue, let address = view.address else { return nil }
        let isApplierStopped = !channel.isApplying && channel.error.isEmpty
        return !channel.isReceiving || isApplierStopped || channel.source != address ? perform(.receive(from: address)) : nil
    }
}
