import Common
import LogFormat
import MySQLClient

/// The rules that make the chosen server the primary. ``PrimaryRules`` then make it writable.
struct PromotionRules: ServerRuleList {
    static let rules: [Rule<Self>] = [
        Rule("wait for the chosen server's task") { $0.decision.waitForTask(of: $0.name) },
        Rule("avoid or end a backup at the chosen server", \.endBackup),
        Rule("wait for a global read lock in a switchover", \.waitForLock),
        Rule("let the chosen server catch up", \.catchUp),
        Rule("make the other servers read-only") { $0.decision.closeOthers(besides: $0.name) },
        Rule("make the chosen server read-only", \.makeReadOnly),
        Rule("stop replication at the chosen server") { $0.facts.isReplicating ? $0.perform(.endReplication) : nil },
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
    private var mayEndLocks: Bool { facts.isReadOnly && !canGoBack && !record.wasRestored }

    /// The primary fails during the nightly backup of its replica. Writers would wait for the whole backup.
    private var endBackup: Action? {
        guard facts.hasLock, mayEndLocks else { return nil }
        let free = others.first { decision.hasEverything($0) && decision.changeable($0)?.hasLock == false }
        guard let free, name != primary.target else { return perform(.endLocks) }
        return .change(.choose(free))
    }

    /// A backup has begun at the target just after the old primary was closed.
    private var waitForLock: Action? {
        guard facts.isLocked, facts.isReadOnly, canGoBack, name != decision.wayBack else { return nil }
        return .wait(for: "the global read lock on \(name) to be released")
    }

    private var catchUp: Action? {
        guard !view.required.isSubset(of: facts.executed) else { return nil }
        return CatchUpRules(decision: decision, server: server, facts: facts, others: others, mayEndLocks: mayEndLocks).action
    }

    /// A playbook has switched `read_only` off. Clients would write there before its commits wait for an ACK. An adopted server keeps its clients.
    private var makeReadOnly: Action? {
        let isAdopted = name == primary.target && decision.isPromotedByHand(name)
        return facts.isReadOnly || isAdopted ? nil : perform(.makeReadOnly)
    }

    /// Somebody has switched it on at this replica. As the primary, it would look as if an operator had made it read-only, and stay so.
    private var endWaiting: Action? {
        guard facts.isReadOnly, !facts.isYetToBeOpened, server.standing == .member, !record.wasRestored else { return nil }
        return perform(.restoreReplica)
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
        Rule("kill the sessions that block the applier", \.endLocks),
        Rule("connect the chosen server to the leader", \.connect),
        Rule("wait for the chosen server to catch up") { .wait(for: "\($0.name) to catch up") },
    ]

    /// After this time the server is connected to this node, in seconds.
    private static let receivingTimeout = 1.0
    /// If the server applies nothing for this long, the sessions that block its applier are ended, in seconds.
    private static let blockedSeconds: UInt64 = 2

    let decision: FailoverDecision
    let server: RegisteredServer
    let facts: ObservedServer
    /// See ``PromotionRules/others``.
    let others: [String]
    let mayEndLocks: Bool

    private var channel: ReplicationChannel { facts.channel ?? ReplicationChannel() }
    /// The best other candidate that has everything.
    private var complete: String? { others.first(where: decision.hasEverything) }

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
        return others.first { decision.changeable($0)?.isLocked == false }.map { .change(.choose($0)) }
    }

    /// mysqldump has locked a table. Writers would wait for the whole dump.
    private var endLocks: Action? {
        guard record.progress.stalledSeconds >= Self.blockedSeconds, channel.isApplying, mayEndLocks, complete == nil else { return nil }
        return perform(.endLocks)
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
