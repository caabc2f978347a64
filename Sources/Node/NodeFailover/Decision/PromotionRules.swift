import Common
import LogFormat
import MySQLClient

/// The rules that make the chosen server the primary. ``PrimaryRules`` then make it writable.
struct PromotionRules: ServerRuleList {
    static let rules: [Rule<Self>] = [
        Rule("wait for the chosen server's task") { $0.decision.waitForTask(of: $0.name) },
        Rule("avoid a backup at the chosen server", \.avoidBackup),
        Rule("kill the sessions that block the chosen server", \.endLocks),
        Rule("wait for a lock at the chosen server", \.waitForLock),
        Rule("let the chosen server catch up", \.catchUp),
        Rule("make the other servers read-only") { $0.decision.closeOthers(besides: $0.name) },
        Rule("make the chosen server read-only", \.makeReadOnly),
        Rule("stop replication at the chosen server", \.endReplication),
        Rule("switch semi-synchronous replication off at the chosen server", \.endWaiting),
        Rule("wait for the hook closed", \.waitForHook),
        Rule("note that the reset of a binlog begins", \.beginReset),
        Rule("name the chosen server as the primary") { .change(.open($0.name)) },
    ]

    let decision: FailoverDecision
    let primary: PrimaryStep
    let server: RegisteredServer
    let facts: ObservedServer
    /// The other candidates that have not failed, the best one first.
    let others: [String]

    /// A switchover ends no session at its target. It goes back to the former primary instead.
    private var canGoBack: Bool { view.plannedAge ?? .infinity < FailoverDecision.returnTimeout }
    /// A lock can also keep a replica that a playbook has made writable from becoming read-only.
    private var mayEndLocks: Bool { !decision.isPromotedByHand(name) && !canGoBack && !record.wasRestored }

    /// The other candidates to which it is worth changing. A full server may have caught up sooner, but would not end the outage.
    private var alternatives: [String] {
        guard decision.reasonForNoClients(at: name) == nil, decision.isNear(name) else { return others }
        return others.filter { decision.reasonForNoClients(at: $0) == nil }
    }

    /// The primary fails during the nightly backup of its replica, and another replica can take over at once.
    private var avoidBackup: Action? {
        guard facts.hasLock, mayEndLocks, name != primary.target else { return nil }
        return alternatives.first { decision.hasEverything($0) && decision.changeable($0)?.hasLock == false }.map { .change(.choose($0)) }
    }

    /// A backup or a report blocks the only server that can take over. Writers would wait until it ends.
    private var endLocks: Action? {
        let isLocked = facts.hasLock && record.progress.lockSeconds >= FailoverDecision.blockedSeconds
        let isStalled =
            decision.isStalled(name) && facts.channel?.isApplying == true && !alternatives.contains(where: decision.hasEverything)
        return mayEndLocks && (isLocked || isStalled) ? perform(.endLocks) : nil
    }

    /// A backup has begun just now. A switchover goes back if the lock lasts, and a failover kills its holder then.
    private var waitForLock: Action? {
        let isInSwitchover = facts.isLocked && facts.isReadOnly && canGoBack && name != decision.wayBack
        guard isInSwitchover || facts.hasLock && mayEndLocks && decision.hasEverything(name) else { return nil }
        return .wait(for: "the \(facts.isLocked ? "global read lock" : "backup lock") on \(name) to be released")
    }

    private var catchUp: Action? {
        guard !view.required.isSubset(of: facts.executed) else { return nil }
        return CatchUpRules(decision: decision, server: server, facts: facts, others: others, alternatives: alternatives).action
    }

    /// If performance_schema hides a backup lock, only the failure of STOP REPLICA shows it. No other candidate is left if this is tried again.
    private var endReplication: Action? {
        guard facts.isReplicating else { return nil }
        let isBlocked = mayEndLocks && record.hasFailed && view.stepAge >= Double(FailoverDecision.blockedSeconds)
        return perform(isBlocked ? .endBackupAndReplication : .endReplication)
    }

    /// A playbook has switched `read_only` off. Clients would write there before its commits wait for an ACK. An adopted server keeps its clients.
    private var makeReadOnly: Action? {
        let isAdopted = name == primary.target && decision.isPromotedByHand(name)
        return facts.isReadOnly || isAdopted ? nil : perform(.makeReadOnly)
    }

    /// Somebody has switched it on at this replica. As the primary, it would look as if an operator had made it read-only, and stay so.
    private var endWaiting: Action? {
        guard facts.isReadOnly, !facts.isYetToBeOpened, server.standing == .member else { return nil }
        guard record.wasRestored else { return perform(.restoreReplica) }
        // The last task may have been another one. If this one has no effect, an operator must open the server.
        return view.stepAge < FailoverDecision.returnTimeout ? .wait(for: "\(name) to stop waiting for ACKs") : nil
    }

    /// The last other server was lost before it could cover the GTIDs that this one has rolled back, and an operator has named this one.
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

/// The rules for a chosen server that lacks transactions of the log. It may need a long time to get them, or never get them.
struct CatchUpRules: ServerRuleList {
    static let rules: [Rule<Self>] = [
        Rule("end the chosen server's wait for ACKs", \.endWaiting),
        Rule("fetch the chosen server's relay log again", \.refetchRelayLog),
        Rule("choose a server that catches up sooner", \.chooseFaster),
        Rule("connect the chosen server to the leader", \.connect),
        Rule("wait for the chosen server to catch up") { .wait(for: "\($0.name) to catch up") },
    ]

    /// After this time the server is connected to this node, in seconds.
    private static let receivingTimeout = 1.0

    let decision: FailoverDecision
    let server: RegisteredServer
    let facts: ObservedServer
    /// See ``PromotionRules/others``.
    let others: [String]
    /// Those of them that the application could use, unless the chosen server is unusable too, or lags.
    let alternatives: [String]

    private var channel: ReplicationChannel { facts.channel ?? ReplicationChannel() }
    /// The best other candidate that has everything.
    private var complete: String? { alternatives.first(where: decision.hasEverything) }

    /// Somebody has switched semi-synchronous replication on at this replica. Its applier then waits for ACKs that nobody sends.
    private var endWaiting: Action? { facts.waitsForACK ? perform(.fence) : nil }

    /// A power cut has hit the primary and this replica, and has torn the relay log.
    private var refetchRelayLog: Action? { complete == nil ? decision.refetchRelayLog(at: name, facts) : nil }

    /// Another candidate has caught up meanwhile. If this applier has an error or waits for a lock, even one that lacks transactions is
    /// better: it may only need another source, or a start.
    private var chooseFaster: Action? {
        guard view.stepAge >= ChoiceRules.timeout else { return nil }
        if let complete { return .change(.choose(complete)) }
        if !channel.isApplying, !channel.error.isEmpty { return others.first.map { .change(.choose($0)) } }
        guard facts.isLocked else { return nil }
        return alternatives.first { decision.changeable($0)?.isLocked == false }.map { .change(.choose($0)) }
    }

    /// The server's node has failed together with the primary. Or a leader has died while it changed the source, so that the server does not
    /// receive at all.
    private var connect: Action? {
        guard let address = view.address, view.stepAge >= Self.receivingTimeout || view.sources.lost.contains(channel.source) else {
            return nil
        }
        let isApplierStopped = !channel.isApplying && channel.error.isEmpty
        return !channel.isReceiving || isApplierStopped || channel.source != address ? perform(.receive(from: address)) : nil
    }
}
